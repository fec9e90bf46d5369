SELECT pg_catalog.set_config('search_path', '', false);
CREATE FUNCTION public.idempotency_key_is_valid(digest bytea, operation text, fingerprint bytea, change_to bytea, reservation_id text, reference text, state text, attempt bigint, lease_token text, lease_until_ms bigint, lease_ended_at_ms bigint, next_look_at_ms bigint, looks bigint, answer_status bigint, answer_content_type text, answer_body bytea, completed_at_ms bigint, expires_at_ms bigint) RETURNS boolean
    LANGUAGE plpgsql IMMUTABLE
    AS $$ BEGIN RETURN ((((state = 'completed'::text) = (answer_status IS NOT NULL)) AND ((state = 'completed'::text) = (answer_body IS NOT NULL)) AND ((state = 'completed'::text) = (completed_at_ms IS NOT NULL)) AND ((answer_status IS NULL) OR ((answer_status >= 200) AND (answer_status <= 499))) AND ((answer_status IS NULL) OR (answer_status = 204) OR ((answer_content_type IS NOT NULL) AND (length(answer_body) > 0))))) AND (((attempt >= 1) AND (looks >= 0))) AND (((operation = 'changeReservation'::text) = (change_to IS NOT NULL))) AND (((length(digest) = 32) AND (length(fingerprint) = 32))) AND ((((state = 'completed'::text) AND (expires_at_ms IS NOT NULL)) OR ((state = 'released'::text) AND ((expires_at_ms IS NULL) = (next_look_at_ms IS NOT NULL))) OR ((state = ANY (ARRAY['in_progress'::text, 'outcome_unknown'::text])) AND (expires_at_ms IS NULL)))) AND (((state <> 'in_progress'::text) OR ((lease_token IS NOT NULL) AND (lease_until_ms IS NOT NULL)))) AND (((lease_ended_at_ms IS NULL) OR (state = 'in_progress'::text))) AND (((lease_until_ms IS NULL) OR (lease_token IS NOT NULL))) AND (((next_look_at_ms IS NULL) OR (state = ANY (ARRAY['released'::text, 'outcome_unknown'::text])))) AND (((state <> ALL (ARRAY['completed'::text, 'released'::text])) OR (lease_until_ms IS NULL))) AND ((operation = ANY (ARRAY['createReservation'::text, 'changeReservation'::text, 'cancelReservation'::text]))) AND (((operation = 'createReservation'::text) = (reference = reservation_id))) AND ((state = ANY (ARRAY['in_progress'::text, 'completed'::text, 'released'::text, 'outcome_unknown'::text]))); END $$;
CREATE FUNCTION public.key_is_free(own bytea, other bytea) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
    DECLARE
        locked text := pg_advisory_xact_lock(hashtextextended(encode(least(own, other), 'hex'), 1));
    BEGIN
        PERFORM FROM idempotency_key WHERE digest = other;
        RETURN NOT FOUND;
    END $$;
CREATE FUNCTION public.order_is_locked(wanted bytea) RETURNS boolean
    LANGUAGE plpgsql
    AS $$ BEGIN
        IF current_setting('transaction_isolation') <> 'read committed' THEN
            RAISE 'closing an order needs default_transaction_isolation = read committed';
        END IF;
        PERFORM pg_advisory_xact_lock(hashtextextended(encode(wanted, 'hex'), 0));
        RETURN true;
    END $$;
CREATE FUNCTION public.order_is_open(wanted bytea) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
    DECLARE
        locked text := pg_advisory_xact_lock_shared(hashtextextended(encode(wanted, 'hex'), 0));
    BEGIN
        PERFORM FROM closed_order WHERE digest = wanted;
        RETURN NOT FOUND;
    END $$;
CREATE FUNCTION public.reservation_client_reference() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$ BEGIN
            PERFORM set_config('search_path', pronamespace::regnamespace || ', pg_temp', true)
                FROM pg_trigger JOIN pg_proc ON pg_proc.oid = tgfoid WHERE tgrelid = TG_RELID AND tgname = TG_NAME;
             BEGIN
                    NEW.client_reference := (SELECT convert_from(request, 'UTF8')::json ->> 'client_reference'
                        FROM idempotency_key WHERE reference COLLATE "C" = NEW.id);
                    RETURN NEW;
                END ; END$$;
CREATE FUNCTION public.reservation_is_valid(status text, quantity bigint, starts_at_us bigint, ends_at_us bigint, version bigint) RETURNS boolean
    LANGUAGE plpgsql IMMUTABLE
    AS $$ BEGIN RETURN (((starts_at_us IS NULL) OR (ends_at_us IS NULL) OR (ends_at_us > starts_at_us))) AND (((quantity >= 1) AND (quantity <= 2147483647))) AND ((status = ANY (ARRAY['confirmed'::text, 'cancelled'::text]))) AND ((version >= 1)); END $$;
CREATE FUNCTION public.webhook_count() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$ BEGIN
            PERFORM set_config('search_path', pronamespace::regnamespace || ', pg_temp', true)
                FROM pg_trigger JOIN pg_proc ON pg_proc.oid = tgfoid WHERE tgrelid = TG_RELID AND tgname = TG_NAME;
             BEGIN
                    PERFORM setval('webhook_id_seq', last.id) FROM (SELECT max(id) AS id FROM webhook) AS last
                        WHERE last.id > (SELECT last_value FROM webhook_id_seq);
                    RETURN NULL;
                END ; END$$;
CREATE FUNCTION public.webhook_event() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$ BEGIN
            PERFORM set_config('search_path', pronamespace::regnamespace || ', pg_temp', true)
                FROM pg_trigger JOIN pg_proc ON pg_proc.oid = tgfoid WHERE tgrelid = TG_RELID AND tgname = TG_NAME;
             BEGIN
                        IF EXISTS (SELECT FROM keys_after JOIN webhook USING (account)) THEN
                            PERFORM setval('webhook_event_id_seq', last.id) FROM (SELECT max(id) AS id FROM webhook_event) AS last
                                WHERE last.id > (SELECT last_value FROM webhook_event_id_seq);
                            INSERT INTO webhook_event
    (webhook_id, event_type, operation, reservation_id, key_id, client_reference, created_at_ms, next_attempt_at_ms)
    SELECT id, CASE
            WHEN key.state = 'outcome_unknown' THEN 'reservation.outcome_unknown'
            WHEN key.state = 'released' THEN 'reservation.not_booked'
            WHEN key.answer_status = 201 THEN 'reservation.confirmed'
            WHEN key.answer_status = 200 THEN 'reservation.changed'
            WHEN key.answer_status = 204 THEN 'reservation.cancelled'
            ELSE 'reservation.rejected'
        END, key.operation, key.reservation_id, key.reference, CASE
            WHEN key.operation <> 'createReservation'
            THEN (SELECT NULLIF(client_reference, '') FROM reservation WHERE reservation.id COLLATE "C" = key.reservation_id)
            WHEN position(convert_to('{"client_reference":', 'UTF8') IN key.request) = 1 THEN convert_from(key.request, 'UTF8')::json ->> 'client_reference'
        END, (extract(epoch FROM statement_timestamp()) * 1000)::bigint, (extract(epoch FROM statement_timestamp()) * 1000)::bigint
    FROM webhook, keys_after AS key JOIN keys_before AS before USING (digest) WHERE webhook.account = key.account AND key.state <> 'in_progress' AND (key.state <> 'released' OR key.next_look_at_ms IS NULL)
    AND (key.state <> before.state OR (key.state = 'released' AND before.next_look_at_ms IS NOT NULL));
                        END IF;
                        RETURN NULL;
                    END ; END$$;
CREATE FUNCTION public.webhook_event_count() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$ BEGIN
        PERFORM set_config('search_path', pronamespace::regnamespace || ', pg_temp', true)
            FROM pg_trigger JOIN pg_proc ON pg_proc.oid = tgfoid
            WHERE tgrelid = TG_RELID AND tgname = TG_NAME;
        PERFORM setval('webhook_event_id_seq', last.id)
            FROM (SELECT max(id) AS id FROM webhook_event) AS last, webhook_event_id_seq AS counter
            WHERE last.id > counter.last_value - (NOT counter.is_called)::int;
        RETURN NULL;
    END $$;
CREATE FUNCTION public.webhook_watch() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET lock_timeout TO '2s'
    AS $$ BEGIN
            PERFORM set_config('search_path', pronamespace::regnamespace || ', pg_temp', true)
                FROM pg_trigger JOIN pg_proc ON pg_proc.oid = tgfoid WHERE tgrelid = TG_RELID AND tgname = TG_NAME;
             BEGIN
                        IF TG_OP <> 'DELETE' THEN
                            CREATE OR REPLACE TRIGGER webhook_event AFTER UPDATE ON idempotency_key
    REFERENCING OLD TABLE AS keys_before NEW TABLE AS keys_after FOR EACH STATEMENT EXECUTE FUNCTION webhook_event();
                        ELSIF NOT EXISTS (SELECT FROM webhook) THEN
                            LOCK TABLE idempotency_key IN ACCESS EXCLUSIVE MODE;
                            IF NOT EXISTS (SELECT FROM webhook) THEN
                                DROP TRIGGER IF EXISTS webhook_event ON idempotency_key;
                            END IF;
                        END IF;
                        RETURN NULL;
                    EXCEPTION WHEN lock_not_available THEN
                        IF TG_OP <> 'DELETE' THEN RAISE; END IF;
                        RETURN NULL;
                    END ; END$$;
CREATE TABLE public.api_token (
    token_sha256 bytea NOT NULL,
    account text NOT NULL,
    role text NOT NULL,
    created_at_ms bigint NOT NULL,
    revoked_at_ms bigint,
    source text,
    CONSTRAINT api_token_account CHECK (((length(account) >= 1) AND (length(account) <= 128))),
    CONSTRAINT api_token_digest CHECK ((length(token_sha256) = 32)),
    CONSTRAINT api_token_role CHECK ((role = ANY (ARRAY['client'::text, 'operator'::text]))),
    CONSTRAINT api_token_source CHECK ((source = ANY (ARRAY['command'::text, 'listed'::text, 'unlisted'::text])))
);
CREATE TABLE public.api_token_use (
    token_sha256 bytea NOT NULL,
    process bigint NOT NULL,
    last_used_at_ms bigint NOT NULL
);
CREATE TABLE public.attempt_journal (
    id bigint NOT NULL,
    reference text NOT NULL,
    attempt bigint NOT NULL,
    what text NOT NULL,
    result text NOT NULL,
    status bigint,
    duration_ms bigint NOT NULL,
    at_ms bigint NOT NULL,
    worker text NOT NULL,
    request_id text,
    unclaimed bytea
);
ALTER TABLE public.attempt_journal ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.attempt_journal_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.booking_reference (
    id bigint NOT NULL,
    reference text NOT NULL,
    reservation_id text NOT NULL,
    created_at_ms bigint NOT NULL
);
ALTER TABLE public.booking_reference ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.booking_reference_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.booking_system (
    id integer NOT NULL,
    origin text NOT NULL,
    mapping text
);
CREATE TABLE public.broken_promise (
    digest bytea NOT NULL,
    account text NOT NULL,
    operation text NOT NULL,
    reference text NOT NULL,
    attempt bigint NOT NULL,
    reservation_id text NOT NULL,
    item_code text,
    client_reference text,
    order_digest bytea,
    claimed_at_ms bigint NOT NULL,
    broken_at_ms bigint NOT NULL
);
CREATE TABLE public.closed_order (
    digest bytea NOT NULL,
    account text NOT NULL,
    client_reference text NOT NULL,
    closed_at_ms bigint NOT NULL,
    closings bigint DEFAULT 1 NOT NULL,
    next_check_at_ms bigint,
    reviewed_closings bigint DEFAULT 0 NOT NULL,
    last_closed_at_ms bigint
);
CREATE TABLE public.daily_count (
    day bigint NOT NULL,
    name text NOT NULL COLLATE pg_catalog."C",
    count bigint NOT NULL
);
CREATE TABLE public.failed_cancellation (
    reservation_id text NOT NULL COLLATE pg_catalog."C",
    after_action_ms bigint NOT NULL,
    at_ms bigint NOT NULL,
    cause text NOT NULL,
    detail text
);
ALTER TABLE ONLY public.failed_cancellation ALTER COLUMN detail SET STATISTICS 0;
CREATE TABLE public.idempotency_key (
    digest bytea NOT NULL,
    account text NOT NULL,
    operation text NOT NULL,
    fingerprint_version bigint NOT NULL,
    fingerprint bytea NOT NULL,
    request bytea NOT NULL,
    change_to bytea,
    reservation_id text NOT NULL,
    reference text NOT NULL,
    state text NOT NULL,
    attempt bigint NOT NULL,
    lease_token text,
    lease_until_ms bigint,
    lease_ended_at_ms bigint,
    maybe_sent_until_ms bigint,
    next_look_at_ms bigint,
    looks bigint DEFAULT 0 NOT NULL,
    answer_status bigint,
    answer_content_type text,
    answer_location text,
    answer_etag text,
    answer_body bytea,
    created_at_ms bigint NOT NULL,
    completed_at_ms bigint,
    expires_at_ms bigint,
    trace text,
    unsent_attempt bigint,
    unsent_version bigint,
    unsent_failed_at_ms bigint,
    doubted_reference text,
    accepted_at_ms bigint,
    unsent_item text,
    parked_at_ms bigint,
    obstacle text,
    was_pending bigint,
    unchecked_refusal text,
    found_booking text,
    refusal_words text,
    retry_until_ms bigint,
    unsent_cause text,
    unsent_order bytea,
    unsent_rejections bigint
);
ALTER TABLE ONLY public.idempotency_key ALTER COLUMN request SET STATISTICS 0;
ALTER TABLE ONLY public.idempotency_key ALTER COLUMN change_to SET STATISTICS 0;
ALTER TABLE ONLY public.idempotency_key ALTER COLUMN answer_body SET STATISTICS 0;
ALTER TABLE ONLY public.idempotency_key ALTER COLUMN unchecked_refusal SET STATISTICS 0;
ALTER TABLE ONLY public.idempotency_key ALTER COLUMN refusal_words SET STATISTICS 0;
CREATE TABLE public.job_run (
    job text NOT NULL,
    last_success_ms bigint NOT NULL,
    worker text NOT NULL
);
CREATE TABLE public.operator_action (
    id bigint NOT NULL,
    at_ms bigint NOT NULL,
    reference text NOT NULL,
    account text NOT NULL,
    attempt bigint NOT NULL,
    said text NOT NULL,
    reason text NOT NULL,
    operator text NOT NULL,
    CONSTRAINT operator_action_reason CHECK ((length(reason) > 0))
);
ALTER TABLE public.operator_action ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.operator_action_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.origin_change (
    id bigint NOT NULL,
    origin text NOT NULL,
    changed_at_ms bigint NOT NULL
);
CREATE TABLE public.origin_period (
    began_at_ms bigint NOT NULL,
    found_in_ms bigint,
    confirmed_id text
);
CREATE TABLE public.reservation (
    id text NOT NULL,
    account text NOT NULL,
    status text NOT NULL,
    item_code text NOT NULL,
    quantity bigint NOT NULL,
    reserved_by text NOT NULL,
    starts_at_us bigint,
    ends_at_us bigint,
    note text,
    booking_id text NOT NULL,
    version bigint DEFAULT 1 NOT NULL,
    busy_until_ms bigint,
    created_at_ms bigint NOT NULL,
    updated_at_ms bigint NOT NULL,
    client_reference text DEFAULT ''::text,
    extras text,
    noted_changes bigint,
    changed_members bigint,
    changed_at_ms bigint,
    earlier_versions text,
    differences text,
    differences_version bigint,
    note_changed_at_ms bigint,
    confirmed_at_ms bigint
);
ALTER TABLE ONLY public.reservation ALTER COLUMN reserved_by SET STATISTICS 0;
ALTER TABLE ONLY public.reservation ALTER COLUMN note SET STATISTICS 0;
ALTER TABLE ONLY public.reservation ALTER COLUMN extras SET STATISTICS 0;
CREATE TABLE public.seaql_migrations (
    version character varying NOT NULL,
    applied_at bigint NOT NULL
);
CREATE TABLE public.server_settings (
    id bigint NOT NULL,
    booking_protocol text NOT NULL,
    booking_idempotent bigint NOT NULL,
    booking_lookup bigint NOT NULL,
    booking_timeout_ms bigint NOT NULL,
    absent_after_ms bigint NOT NULL,
    key_retention_ms bigint NOT NULL,
    booking_key_retention_ms bigint NOT NULL,
    retry_accepted_for_ms bigint,
    booking_partial_patch bigint,
    booking_statuses text,
    deadline_after_202_ms bigint,
    mapping_absent_after_ms bigint
);
CREATE TABLE public.standing_booking (
    reservation_id text NOT NULL COLLATE pg_catalog."C",
    closings bigint NOT NULL,
    is_refused bigint NOT NULL,
    listed_at_ms bigint
);
CREATE TABLE public.waiting_key (
    digest bytea NOT NULL,
    reference text NOT NULL,
    booking_id text NOT NULL,
    since_ms bigint NOT NULL,
    slow_from_ms bigint NOT NULL,
    list_at_ms bigint NOT NULL,
    answered_until_ms bigint,
    absent_since_ms bigint,
    withdrawn_at_ms bigint,
    refused_wish_ms bigint,
    adjusted text
);
CREATE TABLE public.webhook (
    id bigint NOT NULL,
    account text NOT NULL,
    url text NOT NULL,
    secret text NOT NULL,
    old_secret text,
    old_secret_until_ms bigint,
    allows_private bigint NOT NULL,
    created_at_ms bigint NOT NULL,
    disabled_at_ms bigint,
    paused_until_ms bigint,
    disabled_by_move_at_ms bigint
);
CREATE TABLE public.webhook_event (
    id bigint NOT NULL,
    webhook_id bigint NOT NULL,
    event_type text NOT NULL,
    operation text NOT NULL,
    reservation_id text NOT NULL,
    key_id text NOT NULL,
    client_reference text,
    created_at_ms bigint NOT NULL,
    attempts bigint DEFAULT 0 NOT NULL,
    next_attempt_at_ms bigint,
    delivered_at_ms bigint,
    last_answer text
);
ALTER TABLE public.webhook_event ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.webhook_event_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
ALTER TABLE public.webhook ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.webhook_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.withdrawal (
    reservation_id text NOT NULL COLLATE pg_catalog."C",
    account text NOT NULL,
    wished_at_ms bigint NOT NULL,
    next_check_at_ms bigint NOT NULL
);
INSERT INTO public.api_token VALUES ('\x0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be', 'acme', 'client', 1799524343093, NULL, 'listed');
INSERT INTO public.api_token_use VALUES ('\x0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be', -6221565721439789077, 1799524343438);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799524343711605377, '01a2fc02-5e89-7647-94fe-5fa08081e866', 1, 'attempt', 'completed', 201, 15, 1799524343466, '10552-7fa69b30', 'a945ca5043fd46ca', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799524343711605378, '01a2fc02-5ec2-7157-8887-c80b1eafe8db', 1, 'attempt', 'completed', 201, 8, 1799524343508, '10552-7fa69b30', '62dc11480bbeb8fa', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799524343711605379, '01a2fc02-5ee5-7261-bdd3-38185c2d2a2c', 1, 'book', 'refused', 409, 4, 1799524343539, '10552-7fa69b30', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799524343711605380, '01a2fc02-5ee5-7261-bdd3-38185c2d2a2c', 1, 'attempt', 'completed', NULL, 8, 1799524343542, '10552-7fa69b30', '62ececce03f85128', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799524343711605381, '01a2fc02-5f0a-75f2-ab8d-0eb447ede122', 1, 'book', 'unknown: the connection broke', NULL, 4, 1799524343576, '10552-7fa69b30', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799524343711605382, '01a2fc02-5f0a-75f2-ab8d-0eb447ede122', 1, 'attempt', 'pending', NULL, 9, 1799524343580, '10552-7fa69b30', 'f13d86fb2ce7e5c1', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799524353864955726, '01a2fc02-5f30-7756-b753-7adc35ff8dad', 1, 'book', 'unknown: no response in time', NULL, 10003, 1799524353612, '10552-7fa69b30', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799524353864955727, '01a2fc02-5f30-7756-b753-7adc35ff8dad', 1, 'attempt', 'pending', NULL, 10020, 1799524353630, '10552-7fa69b30', '104738c8e608f29c', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799524353864955728, '01a2fc02-8684-77c5-ae5e-dea6da4bfe59', 1, 'attempt', 'completed', 200, 17, 1799524353699, '10552-7fa69b30', 'a4d5e4d5201e568f', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799524353864955729, '01a2fc02-86b5-752b-8ca7-32f2f066c4bb', 1, 'attempt', 'completed', 200, 9, 1799524353738, '10552-7fa69b30', '877a5882fd6e55db', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799524353864955730, '01a2fc02-86d9-7352-b272-d12066bb226a', 1, 'attempt', 'completed', 201, 11, 1799524353780, '10552-7fa69b30', 'e4fcb797bc6597b4', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799524353864955731, '01a2fc02-8702-75d8-895d-0eec4101559d', 1, 'book', 'unknown: the connection broke', NULL, 3, 1799524353807, '10552-7fa69b30', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799524353864955732, '01a2fc02-8702-75d8-895d-0eec4101559d', 1, 'attempt', 'pending', NULL, 5, 1799524353809, '10552-7fa69b30', 'b8f9cf1a19de81f0', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799524353864955733, '01a2fc02-871e-7015-a883-e0dda8f6477f', 1, 'attempt', 'completed', 201, 8, 1799524353839, '10552-7fa69b30', '68011a21cf788a12', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799524354132766300, '01a2fc02-874e-76f8-9174-09cdc7f43228', 1, 'attempt', 'completed', 200, 9, 1799524353884, '10552-7fa69b30', 'b787d5829bf33b17', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799524354325596729, '01a2fc02-5f30-7756-b753-7adc35ff8dad', 2, 'attempt', 'pending', NULL, 30, 1799524354257, '10600-5a316f53', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799524354325596730, '01a2fc02-5f0a-75f2-ab8d-0eb447ede122', 2, 'attempt', 'pending', NULL, 45, 1799524354271, '10600-5a316f53', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799524354325596731, '01a2fc02-8702-75d8-895d-0eec4101559d', 2, 'attempt', 'pending', NULL, 46, 1799524354273, '10600-5a316f53', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799524355112950679, '01a2fc02-8b1f-76fe-a8f0-74edf2d1328b', 1, 'attempt', 'completed', 201, 13, 1799524354869, '10552-7fa69b30', '8ee1b2a40fe4b21e', NULL);
INSERT INTO public.booking_system VALUES (1, 'http://127.0.0.1:18201', NULL);
INSERT INTO public.closed_order VALUES ('\x5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d', 'acme', 'order-cancelled', 1799524353854, 1, NULL, 1, NULL);
INSERT INTO public.closed_order VALUES ('\xd14243be793f9faaf5586feeb5186da0cca1772210e4b163c5f110577a1a4803', 'acme', 'order-closed', 1799524353904, 1, NULL, 1, NULL);
INSERT INTO public.daily_count VALUES (20827, 'refusals/sold_out', 1);
INSERT INTO public.daily_count VALUES (20827, 'cancellations', 2);
INSERT INTO public.daily_count VALUES (20827, 'changes', 1);
INSERT INTO public.daily_count VALUES (20827, 'unknown outcomes', 3);
INSERT INTO public.daily_count VALUES (20827, 'unknown outcomes settled/not carried out, said an operator', 1);
INSERT INTO public.daily_count VALUES (20827, 'bookings', 5);
INSERT INTO public.idempotency_key VALUES ('\x44d792d4482af1ca5fb1bc73e36d2e0240e70981cae1b493058f6311bc0af1e6', 'acme', 'createReservation', 1, '\xbce8d119b09934c3fdf9b004ef322e6336032ac77344628108eb3e5d32feff91', '\x7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2fc02-5e89-7647-94fe-5fa08081e866', '01a2fc02-5e89-7647-94fe-5fa08081e866', 'completed', 1, '9f6b1170-ea34-452d-a2fa-d1fc53bb185f', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2fc02-5e89-7647-94fe-5fa08081e866', '"ee3b22118015309e05ff94d02e47ceb7"', '\x7b226964223a2230316132666330322d356538392d373634372d393466652d356661303830383165383636222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d626132356635313266303564222c22637265617465645f6174223a22323032372d30312d30395431393a35323a32332e3434335a222c22757064617465645f6174223a22323032372d30312d30395431393a35323a32332e3434335a227d', 1799524343443, 1799524343459, 2110564343459, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\xa6f1dafd2fbfd9bfd909004190a03e0c7e89673ec44bcb9b3403b76bccc6df64', 'acme', 'createReservation', 1, '\x1b4c005100a04d3bfe8a242072b98b5d8d325f6b8651d6bd95bad9dd9f645848', '\x7b226974656d5f636f6465223a22524f4f4d2d313032222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2fc02-5ec2-7157-8887-c80b1eafe8db', '01a2fc02-5ec2-7157-8887-c80b1eafe8db', 'completed', 1, '6f3008e8-47dc-4ae0-9e3f-0757b32d9840', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2fc02-5ec2-7157-8887-c80b1eafe8db', '"30e992f3fb9293e017adb1cb97c0361e"', '\x7b226964223a2230316132666330322d356563322d373135372d383838372d633830623165616665386462222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313032222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d333333633632393734336336222c22637265617465645f6174223a22323032372d30312d30395431393a35323a32332e3439335a222c22757064617465645f6174223a22323032372d30312d30395431393a35323a32332e3439335a227d', 1799524343493, 1799524343502, 2110564343502, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x510dfdb3a11f6216df326732197054babe260d176d32ac7d03afc7df30d9ff27', 'acme', 'createReservation', 1, '\x42624da2cbe987f023e258aaca73a75aa504101ba2310168ce53a07a92a2051a', '\x7b226974656d5f636f6465223a22534f4c442d4f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2fc02-5ee5-7261-bdd3-38185c2d2a2c', '01a2fc02-5ee5-7261-bdd3-38185c2d2a2c', 'completed', 1, 'e64c957f-e72a-457d-94ba-b98de4a430fb', NULL, NULL, NULL, NULL, 0, 422, 'application/problem+json', NULL, NULL, '\x7b2274797065223a222f70726f626c656d732f626f6f6b696e672d72656a6563746564222c227469746c65223a22426f6f6b696e672072656a6563746564222c22737461747573223a3432322c2264657461696c223a2254686520626f6f6b696e672073797374656d20726566757365642074686973207265717565737420666f7220676f6f642e2053656e64696e6720697420616761696e206769766573207468697320616e7377657220616761696e2e222c22696e7374616e6365223a222f7265736572766174696f6e732f30316132666330322d356565352d373236312d626464332d333831383563326432613263222c22636f6465223a22626f6f6b696e672d72656a6563746564222c227265747279223a226e65766572222c22726561736f6e223a22736f6c645f6f7574222c22726561736f6e5f74657874223a22546865206974656d20697320736f6c64206f75742e227d', 1799524343528, 1799524343536, 2110564343536, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x433b9cfdc7b3fbaf69c746151e61346fcf0cb332b033b0d783a641dadce68164', 'acme', 'cancelReservation', 1, '\xc753a65a66ebc670d3f707c8ef4676613ac136f92cd3d309b8aad31732d74bfc', '\x6e756c6c', NULL, '01a2fc02-5ec2-7157-8887-c80b1eafe8db', '01a2fc02-86b5-752b-8ca7-32f2f066c4bb', 'completed', 1, '03a0b7bf-ed98-4fcd-ad19-08561bf63e94', NULL, NULL, NULL, NULL, 0, 204, NULL, NULL, NULL, '\x', 1799524353721, 1799524353731, 2110564353731, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x2c2ea140cd289ced05e11f8d0c23e5a871bf5581c88753ac5cd9ac6a70036555', 'acme', 'changeReservation', 1, '\xd1661891a6094d3913cd36515eec37433c9b89939087b243e42bc1dc270863a6', '\x7b227175616e74697479223a337d', '\x7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90227d', '01a2fc02-5e89-7647-94fe-5fa08081e866', '01a2fc02-8684-77c5-ae5e-dea6da4bfe59', 'completed', 1, '1d42c639-3289-43d0-83af-37932de24721', NULL, NULL, NULL, NULL, 0, 200, 'application/json', NULL, '"67b5b50bc7e845719e863338fe18f06a"', '\x7b226964223a2230316132666330322d356538392d373634372d393466652d356661303830383165383636222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d626132356635313266303564222c22637265617465645f6174223a22323032372d30312d30395431393a35323a32332e3434335a222c22757064617465645f6174223a22323032372d30312d30395431393a35323a33332e3637345a227d', 1799524353674, 1799524353692, 2110564353692, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\xafc6bcf0ec0e2cecb57db683ecba501668ef3486c30d415859a6b6e2171f4aa0', 'acme', 'createReservation', 1, '\x0eff9b0cfeac11aff6eedc0a29d7168ac2b74b522892dde2820e5f201d464746', '\x7b22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313034222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2fc02-86d9-7352-b272-d12066bb226a', '01a2fc02-86d9-7352-b272-d12066bb226a', 'completed', 1, '79a593b6-cd7a-4f7e-b095-2620d135e045', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2fc02-86d9-7352-b272-d12066bb226a', '"894637622af90e00b8ff65c035fd8c07"', '\x7b226964223a2230316132666330322d383664392d373335322d623237322d643132303636626232323661222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313034222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d653966626565313162373037222c22637265617465645f6174223a22323032372d30312d30395431393a35323a33332e3736305a222c22757064617465645f6174223a22323032372d30312d30395431393a35323a33332e3736305a227d', 1799524353760, 1799524353773, 2110564353773, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d', 'acme', 'createReservation', 1, '\x4921730fdc2fc9b157b7555fdc5dfc9d608e57401494abda838615bc9f8e9d0b', '\x7b22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313035222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2fc02-871e-7015-a883-e0dda8f6477f', '01a2fc02-871e-7015-a883-e0dda8f6477f', 'completed', 1, 'ab65f055-753a-4166-a632-ebe39a698c7f', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2fc02-871e-7015-a883-e0dda8f6477f', '"fddf0026c5eb6953498a3cd8d1ef0ec2"', '\x7b226964223a2230316132666330322d383731652d373031352d613838332d653064646138663634373766222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313035222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d343730643762653964343737222c22637265617465645f6174223a22323032372d30312d30395431393a35323a33332e3832345a222c22757064617465645f6174223a22323032372d30312d30395431393a35323a33332e3832345a227d', 1799524353824, 1799524353833, 2110564353833, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x3672bcfe5b6919db5978133822b61c401574dfe16ce5bb1be650d5ee55ef0b52', 'acme', 'cancelReservation', 1, '\xc04c74c113a64ada84e201cadc17ac3adf632912b18af001c557b61c1991b999', '\x6e756c6c', NULL, '01a2fc02-871e-7015-a883-e0dda8f6477f', '01a2fc02-874e-76f8-9174-09cdc7f43228', 'completed', 1, '2d5f2fa7-ab0f-49d4-b7a7-bd3d074c04f7', NULL, NULL, NULL, NULL, 0, 204, NULL, NULL, NULL, '\x', 1799524353871, 1799524353881, 2110564353881, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x5aff4fde66bb26436024ee0d3f773cddd283bb9e2aaf16849f2dd13c12f469a2', 'acme', 'createReservation', 1, '\x0ff1378920149b29d7c3b6e05456e2ce139cfcc1c644b4f1c5b3b0e04a23e7bb', '\x7b226974656d5f636f6465223a2244524f50222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2fc02-5f0a-75f2-ab8d-0eb447ede122', '01a2fc02-5f0a-75f2-ab8d-0eb447ede122', 'outcome_unknown', 2, '02d30687-78c1-4260-aeba-5f98c05548c1', NULL, NULL, 1799524343570, NULL, 1, NULL, NULL, NULL, NULL, NULL, 1799524343565, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\xa8cb308c25f80ceb9aa97ddf0a3d6c0e8f1e1a4296c4c67f46bba3dc638f5f9c', 'acme', 'createReservation', 1, '\x7b5c9f7443ecfebcec994f14f164eccb6d48d6827436d44189f2ff175f0a71cc', '\x7b226974656d5f636f6465223a2254494d454f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2fc02-5f30-7756-b753-7adc35ff8dad', '01a2fc02-5f30-7756-b753-7adc35ff8dad', 'released', 2, '02d30687-78c1-4260-aeba-5f98c05548c1', NULL, NULL, NULL, NULL, 0, NULL, NULL, NULL, NULL, NULL, 1799524343602, NULL, 2110564354669, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\xc9a4fe9287d2146e78945bf3d0744f0815180fe9945bf5ca9db9d78d6d34cd74', 'acme', 'createReservation', 1, '\xb99784d5ceccac76e5fb9761acad88635f6f7e5ac1a52075ee743f85968df7c9', '\x7b22636c69656e745f7265666572656e6365223a226f726465722d756e6b6e6f776e222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a2244524f50222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2fc02-8702-75d8-895d-0eec4101559d', '01a2fc02-8702-75d8-895d-0eec4101559d', 'outcome_unknown', 2, '02d30687-78c1-4260-aeba-5f98c05548c1', NULL, NULL, 1799524353799, NULL, 1, NULL, NULL, NULL, NULL, NULL, 1799524353796, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x8d1d297c41e946da8167e0fe480974c847515ed8168a8a91c4e4fd1566d24772', 'acme', 'createReservation', 1, '\xe11a5ba736cc57a28bd36d8ac2354c618be6cb2bd3c07e5983021d270c18bf17', '\x7b22636c69656e745f7265666572656e6365223a226f726465722d3137222c226974656d5f636f6465223a22524f4f4d2d313033222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2fc02-8b1f-76fe-a8f0-74edf2d1328b', '01a2fc02-8b1f-76fe-a8f0-74edf2d1328b', 'completed', 1, '81dbef7d-8de5-44b9-8de9-d9dc328eb225', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2fc02-8b1f-76fe-a8f0-74edf2d1328b', '"6f60cc666251d76d1640500999acb723"', '\x7b226964223a2230316132666330322d386231662d373666652d613866302d373465646632643133323862222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313033222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d3137222c22626f6f6b696e675f6964223a22424b2d303736353339306134336635222c22637265617465645f6174223a22323032372d30312d30395431393a35323a33342e3835335a222c22757064617465645f6174223a22323032372d30312d30395431393a35323a33342e3835335a227d', 1799524354853, 1799524354862, 2110564354862, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\xab89189a4cda9dc3bd3640feb96077b3fd1cc886877fc666bad1594925ecc8bd', 'acme', 'createReservation', 1, '\xd87c29dd964785ee6433564c5a468d1540687788714e4707c14a36577b39b2ce', '\x7b226974656d5f636f6465223a22534c4f572d3630222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2fc02-8b48-75bb-a089-d3dcf2094633', '01a2fc02-8b48-75bb-a089-d3dcf2094633', 'in_progress', 1, '3ac006a8-6df8-4c81-8b3c-ef9c439b5873', 1799524384892, NULL, NULL, NULL, 0, NULL, NULL, NULL, NULL, NULL, 1799524354892, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x568daaf83eff9ffd94e954bfe1cf1445f8b077a0d5fa5ff40cf709bf434ada75', 'acme', 'createReservation', 1, '\xc3cea9e136f478204460033dc8697ee84470950bb0a1834abcd77a6f2c6d67dc', '\x7b226974656d5f636f6465223a22524f4f4d2d313036222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2fc02-8f37-7051-a1d6-4dd171b2d804', '01a2fc02-8f37-7051-a1d6-4dd171b2d804', 'in_progress', 1, 'ed772c75-2ef8-42fe-85e3-966cbd674b97', 1799524385897, NULL, NULL, NULL, 0, NULL, NULL, NULL, NULL, NULL, 1799524355897, NULL, NULL, NULL, 1, 1, NULL, NULL, 1799524355903, 'ROOM-106', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '\x568daaf83eff9ffd94e954bfe1cf1445f8b077a0d5fa5ff40cf709bf434ada75', NULL);
INSERT INTO public.job_run VALUES ('release-stale-leases', 1799524354320, '10600-5a316f53');
INSERT INTO public.operator_action OVERRIDING SYSTEM VALUE VALUES (1799524354676426883, 1799524354676, '01a2fc02-5f30-7756-b753-7adc35ff8dad', 'acme', 2, 'not booked', 'sample', 'uid 0');
INSERT INTO public.reservation VALUES ('01a2fc02-5e89-7647-94fe-5fa08081e866', 'acme', 'confirmed', 'ROOM-101', 3, '花子', NULL, NULL, 'late, "quiet"', 'BK-ba25f512f05d', 2, NULL, 1799524343443, 1799524353674, NULL, NULL, 1, 1, 1799524353689, '[1,1799524343443,1,null,null]', NULL, 2, NULL, NULL);
INSERT INTO public.reservation VALUES ('01a2fc02-5ec2-7157-8887-c80b1eafe8db', 'acme', 'cancelled', 'ROOM-102', 1, '花子', NULL, NULL, 'late, "quiet"', 'BK-333c629743c6', 2, NULL, 1799524343493, 1799524353721, NULL, NULL, NULL, NULL, NULL, '[1,1799524343493,1,null,null]', NULL, NULL, NULL, NULL);
INSERT INTO public.reservation VALUES ('01a2fc02-86d9-7352-b272-d12066bb226a', 'acme', 'confirmed', 'ROOM-104', 1, '花子', NULL, NULL, 'late, "quiet"', 'BK-e9fbee11b707', 1, NULL, 1799524353760, 1799524353760, 'order-booked', '{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.reservation VALUES ('01a2fc02-871e-7015-a883-e0dda8f6477f', 'acme', 'cancelled', 'ROOM-105', 1, '花子', NULL, NULL, 'late, "quiet"', 'BK-470d7be9d477', 2, NULL, 1799524353824, 1799524353871, 'order-cancelled', '{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}', NULL, NULL, NULL, '[1,1799524353824,1,null,null]', NULL, NULL, NULL, NULL);
INSERT INTO public.reservation VALUES ('01a2fc02-8b1f-76fe-a8f0-74edf2d1328b', 'acme', 'confirmed', 'ROOM-103', 1, '花子', NULL, NULL, 'late, "quiet"', 'BK-0765390a43f5', 1, NULL, 1799524354853, 1799524354853, 'order-17', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000001_create_idempotency_key', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000002_create_reservation', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000003_create_api_token', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000004_create_job_run', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000005_create_attempt_journal', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000006_create_operator_action', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000007_sort_text_by_its_bytes', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261217_000008_create_booking_reference', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261217_000009_add_trace', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261217_000010_create_api_token_use', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000014_create_daily_count', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000015_add_client_reference', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000016_create_webhook', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000017_check_by_function', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000018_write_events_by_statement', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000019_index_cancelled_reservations', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000020_find_tables_beside_triggers', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000021_drop_hash_indexes', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000025_create_booking_system', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000027_keep_events_of_disabled_webhooks', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000029_add_extras', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000031_add_mapping', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000033_add_unsent_mark', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000034_create_closed_order', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000035_index_events_of_orders', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000036_index_starts', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000040_add_changed_members', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000041_add_doubted_reference', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000042_add_accepted', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000044_count_events_of_refreshes', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000045_create_failed_cancellation', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000046_index_orders_to_review', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000048_add_earlier_versions', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261228_000050_create_server_settings', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261228_000051_create_broken_promise', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261228_000052_create_waiting_key', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261229_000053_add_retry_accepted_for', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261229_000054_add_responses_to_check', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20261230_000058_create_origin_change', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20270104_000060_add_token_source', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20270104_000063_keep_guests_out_of_statistics', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20270104_000064_index_events_by_state', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20270104_000067_create_key_is_free', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20270104_000069_add_differences', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20270105_000070_create_origin_period', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20270105_000072_add_change_settings', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20270105_000074_add_refusal_words', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20270105_000076_add_deadline', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20270105_000078_narrow_indexes', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20270108_000080_speed_up_order_is_open', 1799524342);
INSERT INTO public.seaql_migrations VALUES ('m20270108_000081_add_mapping_absent_after', 1799524342);
INSERT INTO public.server_settings VALUES (1, 'http', 0, 0, 10000, 60000, 311040000000, 86400000, 86400000, 0, '', 86400000, NULL);
INSERT INTO public.webhook OVERRIDING SYSTEM VALUE VALUES (1, 'acme', 'http://127.0.0.1:18202/events', 'whsec_ISZ6Aehk3MeaVS9SHwAOAEoaYYCqGdfEV7NGgXWfXoQ=', NULL, NULL, 1, 1799524354818, NULL, NULL, NULL);
INSERT INTO public.webhook_event OVERRIDING SYSTEM VALUE VALUES (1, 1, 'reservation.confirmed', 'createReservation', '01a2fc02-8b1f-76fe-a8f0-74edf2d1328b', '01a2fc02-8b1f-76fe-a8f0-74edf2d1328b', 'order-17', 1799524354862, 0, 1799524354862, NULL, NULL);
SELECT pg_catalog.setval('public.attempt_journal_id_seq', 1, false);
SELECT pg_catalog.setval('public.booking_reference_id_seq', 1, false);
SELECT pg_catalog.setval('public.operator_action_id_seq', 1, false);
SELECT pg_catalog.setval('public.webhook_event_id_seq', 1, true);
SELECT pg_catalog.setval('public.webhook_id_seq', 1, true);
ALTER TABLE ONLY public.api_token
    ADD CONSTRAINT api_token_pkey PRIMARY KEY (token_sha256);
ALTER TABLE ONLY public.api_token_use
    ADD CONSTRAINT api_token_use_pkey PRIMARY KEY (token_sha256, process);
ALTER TABLE ONLY public.attempt_journal
    ADD CONSTRAINT attempt_journal_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.booking_reference
    ADD CONSTRAINT booking_reference_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.booking_system
    ADD CONSTRAINT booking_system_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.broken_promise
    ADD CONSTRAINT broken_promise_pkey PRIMARY KEY (digest);
ALTER TABLE ONLY public.closed_order
    ADD CONSTRAINT closed_order_pkey PRIMARY KEY (digest);
ALTER TABLE ONLY public.daily_count
    ADD CONSTRAINT daily_count_pkey PRIMARY KEY (day, name);
ALTER TABLE ONLY public.failed_cancellation
    ADD CONSTRAINT failed_cancellation_pkey PRIMARY KEY (reservation_id, after_action_ms);
ALTER TABLE public.idempotency_key
    ADD CONSTRAINT idempotency_key_is_valid CHECK (public.idempotency_key_is_valid(digest, operation, fingerprint, change_to, reservation_id, reference, state, attempt, lease_token, lease_until_ms, lease_ended_at_ms, next_look_at_ms, looks, answer_status, answer_content_type, answer_body, completed_at_ms, expires_at_ms)) NOT VALID;
ALTER TABLE ONLY public.idempotency_key
    ADD CONSTRAINT idempotency_key_pkey PRIMARY KEY (digest);
ALTER TABLE ONLY public.operator_action
    ADD CONSTRAINT operator_action_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.origin_change
    ADD CONSTRAINT origin_change_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.origin_period
    ADD CONSTRAINT origin_period_pkey PRIMARY KEY (began_at_ms);
ALTER TABLE public.reservation
    ADD CONSTRAINT reservation_is_valid CHECK (public.reservation_is_valid(status, quantity, starts_at_us, ends_at_us, version)) NOT VALID;
ALTER TABLE ONLY public.server_settings
    ADD CONSTRAINT server_settings_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.standing_booking
    ADD CONSTRAINT standing_booking_pkey PRIMARY KEY (reservation_id);
ALTER TABLE ONLY public.waiting_key
    ADD CONSTRAINT waiting_key_pkey PRIMARY KEY (digest);
ALTER TABLE ONLY public.webhook_event
    ADD CONSTRAINT webhook_event_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.webhook
    ADD CONSTRAINT webhook_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.withdrawal
    ADD CONSTRAINT withdrawal_pkey PRIMARY KEY (reservation_id);
CREATE INDEX attempt_journal_at_idx ON public.attempt_journal USING btree (at_ms);
CREATE INDEX attempt_journal_reference_idx ON public.attempt_journal USING btree (reference);
CREATE INDEX booking_reference_reservation_idx ON public.booking_reference USING btree (reservation_id);
CREATE INDEX closed_order_check_idx ON public.closed_order USING btree (next_check_at_ms) WHERE (next_check_at_ms IS NOT NULL);
CREATE INDEX closed_order_review_idx ON public.closed_order USING btree (closed_at_ms) WHERE ((next_check_at_ms IS NULL) AND (reviewed_closings < closings));
CREATE INDEX idempotency_key_expiry_idx ON public.idempotency_key USING btree (expires_at_ms) WHERE (expires_at_ms IS NOT NULL);
CREATE INDEX idempotency_key_lease_idx ON public.idempotency_key USING btree (lease_until_ms) WHERE (state = 'in_progress'::text);
CREATE INDEX idempotency_key_look_idx ON public.idempotency_key USING btree (next_look_at_ms) WHERE (next_look_at_ms IS NOT NULL);
CREATE UNIQUE INDEX idempotency_key_one_change_c_idx ON public.idempotency_key USING btree (reservation_id COLLATE "C") WHERE ((operation <> 'createReservation'::text) AND (state = ANY (ARRAY['in_progress'::text, 'outcome_unknown'::text])));
CREATE UNIQUE INDEX idempotency_key_reference_c_idx ON public.idempotency_key USING btree (reference COLLATE "C");
CREATE INDEX idempotency_key_rejected_idx ON public.idempotency_key USING btree (lease_until_ms) WHERE ((unsent_attempt = attempt) AND ((state = 'in_progress'::text) IS TRUE) AND (unsent_rejections IS NOT NULL));
CREATE INDEX idempotency_key_sent_idx ON public.idempotency_key USING btree (lease_until_ms) WHERE (((unsent_attempt = attempt) IS NOT TRUE) AND ((state = 'in_progress'::text) IS TRUE));
CREATE INDEX idempotency_key_unknown_idx ON public.idempotency_key USING btree (state) WHERE (state = 'outcome_unknown'::text);
CREATE INDEX idempotency_key_unsent_age_idx ON public.idempotency_key USING btree (COALESCE(unsent_rejections, (0)::bigint), created_at_ms) WHERE ((unsent_attempt = attempt) AND ((state = 'in_progress'::text) IS TRUE));
CREATE INDEX idempotency_key_unsent_item_idx ON public.idempotency_key USING btree (((unsent_rejections IS NULL)), unsent_item COLLATE "C", lease_until_ms) WHERE ((unsent_attempt = attempt) AND ((state = 'in_progress'::text) IS TRUE) AND (unsent_item IS NOT NULL));
CREATE INDEX idempotency_key_unsent_limit_idx ON public.idempotency_key USING btree (retry_until_ms) WHERE ((unsent_attempt = attempt) AND ((state = 'in_progress'::text) IS TRUE) AND (retry_until_ms IS NOT NULL));
CREATE INDEX idempotency_key_unsent_order_idx ON public.idempotency_key USING btree (unsent_order) WHERE ((unsent_attempt = attempt) AND ((state = 'in_progress'::text) IS TRUE) AND ((operation = 'createReservation'::text) IS TRUE));
CREATE UNIQUE INDEX job_run_job_c_idx ON public.job_run USING btree (job COLLATE "C");
ALTER TABLE ONLY public.job_run REPLICA IDENTITY USING INDEX job_run_job_c_idx;
CREATE INDEX operator_action_reference_idx ON public.operator_action USING btree (reference);
CREATE INDEX reservation_account_c_idx ON public.reservation USING btree (account COLLATE "C", id COLLATE "C") WHERE (id <> ''::text);
CREATE INDEX reservation_cancelled_idx ON public.reservation USING btree (account COLLATE "C", id COLLATE "C") WHERE (status = 'cancelled'::text);
CREATE INDEX reservation_client_reference_idx ON public.reservation USING btree (account COLLATE "C", client_reference COLLATE "C", id COLLATE "C") WHERE (client_reference <> ''::text);
CREATE UNIQUE INDEX reservation_id_c_idx ON public.reservation USING btree (id COLLATE "C");
ALTER TABLE ONLY public.reservation REPLICA IDENTITY USING INDEX reservation_id_c_idx;
CREATE INDEX reservation_start_idx ON public.reservation USING btree (account COLLATE "C", starts_at_us, id COLLATE "C") WHERE (starts_at_us IS NOT NULL);
CREATE UNIQUE INDEX seaql_migrations_version_c_idx ON public.seaql_migrations USING btree (version COLLATE "C");
ALTER TABLE ONLY public.seaql_migrations REPLICA IDENTITY USING INDEX seaql_migrations_version_c_idx;
CREATE INDEX standing_booking_listed_idx ON public.standing_booking USING btree (listed_at_ms) WHERE (listed_at_ms IS NOT NULL);
CREATE INDEX webhook_event_age_idx ON public.webhook_event USING btree (webhook_id, created_at_ms) WHERE (next_attempt_at_ms IS NOT NULL);
CREATE INDEX webhook_event_delivered_idx ON public.webhook_event USING btree (created_at_ms) WHERE (delivered_at_ms IS NOT NULL);
CREATE INDEX webhook_event_due_idx ON public.webhook_event USING btree (webhook_id, next_attempt_at_ms) WHERE (next_attempt_at_ms IS NOT NULL);
CREATE INDEX webhook_event_given_up_idx ON public.webhook_event USING btree (webhook_id) WHERE ((next_attempt_at_ms IS NULL) AND (delivered_at_ms IS NULL));
CREATE INDEX webhook_event_order_idx ON public.webhook_event USING btree (webhook_id, reservation_id COLLATE "C", id) WHERE (next_attempt_at_ms IS NOT NULL);
CREATE INDEX webhook_event_reference_idx ON public.webhook_event USING btree (webhook_id, client_reference COLLATE "C", id) WHERE ((next_attempt_at_ms IS NOT NULL) AND (client_reference IS NOT NULL));
CREATE TRIGGER reservation_client_reference BEFORE INSERT ON public.reservation FOR EACH ROW WHEN ((new.client_reference = ''::text)) EXECUTE FUNCTION public.reservation_client_reference();
CREATE TRIGGER webhook_count BEFORE INSERT ON public.webhook FOR EACH STATEMENT EXECUTE FUNCTION public.webhook_count();
CREATE TRIGGER webhook_event AFTER UPDATE ON public.idempotency_key REFERENCING OLD TABLE AS keys_before NEW TABLE AS keys_after FOR EACH STATEMENT EXECUTE FUNCTION public.webhook_event();
CREATE TRIGGER webhook_event_count BEFORE INSERT ON public.webhook_event FOR EACH STATEMENT WHEN ((pg_trigger_depth() = 0)) EXECUTE FUNCTION public.webhook_event_count();
CREATE TRIGGER webhook_watch AFTER INSERT OR DELETE OR UPDATE OF account ON public.webhook FOR EACH ROW EXECUTE FUNCTION public.webhook_watch();
ALTER TABLE public.webhook ENABLE ALWAYS TRIGGER webhook_watch;
