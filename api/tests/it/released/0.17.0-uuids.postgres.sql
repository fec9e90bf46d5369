SELECT pg_catalog.set_config('search_path', '', false);
CREATE FUNCTION public.idempotency_key_is_valid(digest bytea, operation text, fingerprint bytea, change_to bytea, reservation_id text, reference text, state text, attempt bigint, lease_token text, lease_until_ms bigint, lease_ended_at_ms bigint, next_look_at_ms bigint, looks bigint, answer_status bigint, answer_content_type text, answer_body bytea, completed_at_ms bigint, expires_at_ms bigint) RETURNS boolean
    LANGUAGE plpgsql IMMUTABLE
    AS $$ BEGIN RETURN ((((state = 'completed'::text) = (answer_status IS NOT NULL)) AND ((state = 'completed'::text) = (answer_body IS NOT NULL)) AND ((state = 'completed'::text) = (completed_at_ms IS NOT NULL)) AND ((answer_status IS NULL) OR ((answer_status >= 200) AND (answer_status <= 499))) AND ((answer_status IS NULL) OR (answer_status = 204) OR ((answer_content_type IS NOT NULL) AND (length(answer_body) > 0))))) AND (((attempt >= 1) AND (looks >= 0))) AND (((operation = 'changeReservation'::text) = (change_to IS NOT NULL))) AND (((length(digest) = 32) AND (length(fingerprint) = 32))) AND ((((state = 'completed'::text) AND (expires_at_ms IS NOT NULL)) OR ((state = 'released'::text) AND ((expires_at_ms IS NULL) = (next_look_at_ms IS NOT NULL))) OR ((state = ANY (ARRAY['in_progress'::text, 'outcome_unknown'::text])) AND (expires_at_ms IS NULL)))) AND (((state <> 'in_progress'::text) OR ((lease_token IS NOT NULL) AND (lease_until_ms IS NOT NULL)))) AND (((lease_ended_at_ms IS NULL) OR (state = 'in_progress'::text))) AND (((lease_until_ms IS NULL) OR (lease_token IS NOT NULL))) AND (((next_look_at_ms IS NULL) OR (state = ANY (ARRAY['released'::text, 'outcome_unknown'::text])))) AND (((state <> ALL (ARRAY['completed'::text, 'released'::text])) OR (lease_until_ms IS NULL))) AND ((operation = ANY (ARRAY['createReservation'::text, 'changeReservation'::text, 'cancelReservation'::text]))) AND (((operation = 'createReservation'::text) = (reference = reservation_id))) AND ((state = ANY (ARRAY['in_progress'::text, 'completed'::text, 'released'::text, 'outcome_unknown'::text]))); END $$;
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
    AS $$ BEGIN
        PERFORM pg_advisory_xact_lock_shared(hashtextextended(encode(wanted, 'hex'), 0));
        RETURN NOT EXISTS (SELECT FROM closed_order WHERE digest = wanted);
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
    CONSTRAINT api_token_account CHECK (((length(account) >= 1) AND (length(account) <= 128))),
    CONSTRAINT api_token_digest CHECK ((length(token_sha256) = 32)),
    CONSTRAINT api_token_role CHECK ((role = ANY (ARRAY['client'::text, 'operator'::text])))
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
    unchecked_refusal text
);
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
    earlier_versions text
);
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
    retry_accepted_for_ms bigint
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
    paused_until_ms bigint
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
INSERT INTO public.api_token VALUES ('\x0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be', 'acme', 'client', 1799090784148, NULL);
INSERT INTO public.api_token_use VALUES ('\x0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be', 4770990211345434209, 1799090784215);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799090784477165239, '01a2e22a-c7d4-7370-87a5-9721fc8a139b', 1, 'attempt', 'completed', 201, 10, 1799090784229, '31048-86e7c5a4', '3705f04dea5ecd98', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799090784477165240, '01a2e22a-c7e5-738f-87b3-a8816a4ea55b', 1, 'attempt', 'completed', 200, 2, 1799090784237, '31048-86e7c5a4', '88d2ee66a46ef7ca', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799090784477165241, '01a2e22a-c7e9-71ce-a0ca-8c07635dfe3e', 1, 'attempt', 'completed', 201, 1, 1799090784240, '31048-86e7c5a4', 'ed02f447044b73e3', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799090784477165242, '01a2e22a-c7ed-77cf-8af8-6f4424ac6a77', 1, 'attempt', 'completed', 201, 1, 1799090784243, '31048-86e7c5a4', 'ab72da70e473f703', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799090784477165243, '01a2e22a-c7f0-7797-8886-4d08051c34ed', 1, 'book', 'unknown', 500, 0, 1799090784246, '31048-86e7c5a4', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799090784477165244, '01a2e22a-c7f0-7797-8886-4d08051c34ed', 1, 'attempt', 'pending', NULL, 1, 1799090784246, '31048-86e7c5a4', '27c836741399956d', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799090787305554157, '01a2e22a-c7f0-7797-8886-4d08051c34ed', 2, 'attempt', 'pending', NULL, 7, 1799090787290, '31215-cab9f326', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799090787390601055, '01a2e22a-d428-74d1-9c4a-6ddf2dc07206', 1, 'attempt', 'completed', 201, 2, 1799090787372, '31048-86e7c5a4', 'e9d62fbbf68db1b4', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799090787390601056, '01a2e22a-d42d-70d0-9db2-47a9605806a8', 1, 'attempt', 'completed', 201, 1, 1799090787377, '31048-86e7c5a4', 'f4057c7ea96fd1ff', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799090787390601057, '01a2e22a-d431-72ef-8193-c801bbf72a3d', 1, 'attempt', 'completed', 201, 1, 1799090787380, '31048-86e7c5a4', '21d463515226e54c', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799090787390601058, '01a2e22a-d434-7205-8a49-885ea9fca355', 1, 'attempt', 'completed', 201, 1, 1799090787383, '31048-86e7c5a4', 'b86f48d58ffc9c5e', NULL);
INSERT INTO public.booking_system VALUES (1, 'http://127.0.0.1:58231', NULL);
INSERT INTO public.closed_order VALUES ('\xb1d821fed79b58a17b39dc4bff06319dbfb4af7b63bab21b0e81fadcf46023b8', 'acme', '6E03978E-40D5-43E8-BC93-6894A57F9324', 1799090787384, 1, NULL, 1, NULL);
INSERT INTO public.daily_count VALUES (20822, 'changes', 1);
INSERT INTO public.daily_count VALUES (20822, 'unknown outcomes', 1);
INSERT INTO public.daily_count VALUES (20822, 'unknown outcomes settled/not carried out, said an operator', 1);
INSERT INTO public.daily_count VALUES (20822, 'bookings', 7);
INSERT INTO public.idempotency_key VALUES ('\x843775884a5138810d73667f9cf288b56117524b65daf83e259a3e3393fcbd99', 'acme', 'createReservation', 1, '\x76953a499d7daa8db182258bf54393848072f08c990ad2eefd4c806cff03fc04', '\x7b226974656d5f636f6465223a22524f4f4d2d31222c226e6f7465223a226c617465222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2e22a-c7d4-7370-87a5-9721fc8a139b', '01a2e22a-c7d4-7370-87a5-9721fc8a139b', 'completed', 1, '89157aac-b4fd-452f-98ff-32854a38a07b', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2e22a-c7d4-7370-87a5-9721fc8a139b', '"ef915a0ae70eeee8fbd8e0ece605599c"', '\x7b226964223a2230316132653232612d633764342d373337302d383761352d393732316663386131333962222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d31222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c617465222c22626f6f6b696e675f6964223a22424b2d31222c22637265617465645f6174223a22323032372d30312d30345431393a32363a32342e3231345a222c22757064617465645f6174223a22323032372d30312d30345431393a32363a32342e3231345a227d', 1799090784214, 1799090784223, 2110130784223, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x04c7bbb11c6a2acfa3744ae8d0cae6d0d93154191f9fbf97b1fb1ea370f442d1', 'acme', 'changeReservation', 1, '\x7120020a6e3587323419781fa1627eaba401c7afdfcfdb71b1d4c644ecc3848f', '\x7b22656e64735f6174223a6e756c6c2c226e6f7465223a6e756c6c2c227175616e74697479223a322c227374617274735f6174223a6e756c6c7d', '\x7b226974656d5f636f6465223a22524f4f4d2d31222c227175616e74697479223a322c2272657365727665645f6279223a22e88ab1e5ad90227d', '01a2e22a-c7d4-7370-87a5-9721fc8a139b', '01a2e22a-c7e5-738f-87b3-a8816a4ea55b', 'completed', 1, 'c98fa7dc-8560-43e5-9a71-435e81e77583', NULL, NULL, NULL, NULL, 0, 200, 'application/json', NULL, '"aaecd3e140d01639d3df1d1ba0725dec"', '\x7b226964223a2230316132653232612d633764342d373337302d383761352d393732316663386131333962222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d31222c227175616e74697479223a322c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a6e756c6c2c22626f6f6b696e675f6964223a22424b2d31222c22637265617465645f6174223a22323032372d30312d30345431393a32363a32342e3231345a222c22757064617465645f6174223a22323032372d30312d30345431393a32363a32342e3233305a227d', 1799090784230, 1799090784232, 2110130784232, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\xf56bcc5a0d6b80b1f1e2d0c74d6c1bad74aba4d38deb4a978f3a4f9b9ff3e963', 'acme', 'createReservation', 1, '\x76953a499d7daa8db182258bf54393848072f08c990ad2eefd4c806cff03fc04', '\x7b226974656d5f636f6465223a22524f4f4d2d31222c226e6f7465223a226c617465222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2e22a-c7e9-71ce-a0ca-8c07635dfe3e', '01a2e22a-c7e9-71ce-a0ca-8c07635dfe3e', 'completed', 1, '785df763-3cb5-431f-b5d1-1d45370bb358', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2e22a-c7e9-71ce-a0ca-8c07635dfe3e', '"d62b4f03a84814a3daa9012a6c9b0b15"', '\x7b226964223a2230316132653232612d633765392d373163652d613063612d386330373633356466653365222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d31222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c617465222c22626f6f6b696e675f6964223a22424b2d32222c22637265617465645f6174223a22323032372d30312d30345431393a32363a32342e3233355a222c22757064617465645f6174223a22323032372d30312d30345431393a32363a32342e3233355a227d', 1799090784235, 1799090784236, 2110130784236, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x1e2fb3d55565841b980eb1f536affe9c583959d7efa462dd3e116699fb035fbc', 'acme', 'createReservation', 1, '\x76953a499d7daa8db182258bf54393848072f08c990ad2eefd4c806cff03fc04', '\x7b226974656d5f636f6465223a22524f4f4d2d31222c226e6f7465223a226c617465222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2e22a-c7ed-77cf-8af8-6f4424ac6a77', '01a2e22a-c7ed-77cf-8af8-6f4424ac6a77', 'completed', 1, 'be5b97fd-780a-4a89-9870-e662260e3a20', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2e22a-c7ed-77cf-8af8-6f4424ac6a77', '"d0864f1566372c6f60040e72eba513d5"', '\x7b226964223a2230316132653232612d633765642d373763662d386166382d366634343234616336613737222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d31222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c617465222c22626f6f6b696e675f6964223a22424b2d33222c22637265617465645f6174223a22323032372d30312d30345431393a32363a32342e3233385a222c22757064617465645f6174223a22323032372d30312d30345431393a32363a32342e3233385a227d', 1799090784238, 1799090784239, 2110130784239, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x75f3b358e197db7bc7100428afe7a4d90417a03d1e369c3c099b1f2987e7f6e9', 'acme', 'createReservation', 1, '\x76953a499d7daa8db182258bf54393848072f08c990ad2eefd4c806cff03fc04', '\x7b226974656d5f636f6465223a22524f4f4d2d31222c226e6f7465223a226c617465222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2e22a-c7f0-7797-8886-4d08051c34ed', '01a2e22a-c7f0-7797-8886-4d08051c34ed', 'released', 2, 'd3f68029-18cb-4551-9644-37447735c54f', NULL, NULL, NULL, NULL, 0, NULL, NULL, NULL, NULL, NULL, 1799090784241, NULL, 2110130787356, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x8181f6680a23d8d9c0ed2444daa159a0f90cedaa8231bb62d677d396d55b083e', 'acme', 'createReservation', 1, '\x76953a499d7daa8db182258bf54393848072f08c990ad2eefd4c806cff03fc04', '\x7b226974656d5f636f6465223a22524f4f4d2d31222c226e6f7465223a226c617465222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2e22a-d428-74d1-9c4a-6ddf2dc07206', '01a2e22a-d428-74d1-9c4a-6ddf2dc07206', 'completed', 1, '53b3ed73-f43d-4aaa-9cfb-c66d9bfed042', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2e22a-d428-74d1-9c4a-6ddf2dc07206', '"43bf7a7564b9437bcdbd3354a5e15fb3"', '\x7b226964223a2230316132653232612d643432382d373464312d396334612d366464663264633037323036222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d31222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c617465222c22626f6f6b696e675f6964223a22424b2d34222c22637265617465645f6174223a22323032372d30312d30345431393a32363a32372e3336395a222c22757064617465645f6174223a22323032372d30312d30345431393a32363a32372e3336395a227d', 1799090787369, 1799090787371, 2110130787371, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x4632bdfdee0ee8572c2b85c74d2790ef7e61b09a540d37630b732aa2fe1d7f3f', 'acme', 'createReservation', 1, '\xae2c451523ceee079ebcc5eca318a0b91607e054b129627afc333d49a74c6f53', '\x7b22636c69656e745f7265666572656e6365223a2234453033393738452d343044352d343345382d424339332d363839344135374639333234222c226974656d5f636f6465223a22524f4f4d2d31222c226e6f7465223a226c617465222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2e22a-d42d-70d0-9db2-47a9605806a8', '01a2e22a-d42d-70d0-9db2-47a9605806a8', 'completed', 1, '7e67f030-30d2-46c2-85d2-18a3e6638a6c', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2e22a-d42d-70d0-9db2-47a9605806a8', '"52cf304d65a02d73a67c42e8ccd501b1"', '\x7b226964223a2230316132653232612d643432642d373064302d396462322d343761393630353830366138222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d31222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c617465222c22636c69656e745f7265666572656e6365223a2234453033393738452d343044352d343345382d424339332d363839344135374639333234222c22626f6f6b696e675f6964223a22424b2d35222c22637265617465645f6174223a22323032372d30312d30345431393a32363a32372e3337355a222c22757064617465645f6174223a22323032372d30312d30345431393a32363a32372e3337355a227d', 1799090787375, 1799090787376, 2110130787376, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\xeaab3fb081e6f3629bf4a96127fe30e553db783149db183ad9be0c9be022ed36', 'acme', 'createReservation', 1, '\x6fb54e529127e792d3eb78daad17451533fdb2897b150b79ab856a91a789363e', '\x7b22636c69656e745f7265666572656e6365223a2235453033393738452d343044352d343345382d424339332d363839344135374639333234222c226974656d5f636f6465223a22524f4f4d2d31222c226e6f7465223a226c617465222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2e22a-d431-72ef-8193-c801bbf72a3d', '01a2e22a-d431-72ef-8193-c801bbf72a3d', 'completed', 1, '93d43dbe-8357-4f12-892a-e7fd738a822a', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2e22a-d431-72ef-8193-c801bbf72a3d', '"3f83f336aff865d3a2fb8c5ac4eed914"', '\x7b226964223a2230316132653232612d643433312d373265662d383139332d633830316262663732613364222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d31222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c617465222c22636c69656e745f7265666572656e6365223a2235453033393738452d343044352d343345382d424339332d363839344135374639333234222c22626f6f6b696e675f6964223a22424b2d36222c22637265617465645f6174223a22323032372d30312d30345431393a32363a32372e3337385a222c22757064617465645f6174223a22323032372d30312d30345431393a32363a32372e3337385a227d', 1799090787378, 1799090787380, 2110130787380, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x5353359b35ce280425b06061204141ec5649b4aa425030d83fb25d62f01b50bf', 'acme', 'createReservation', 1, '\x96265912af0ea4b55cb05d8d797f713fa497c3a9079c359835a92aba3391e254', '\x7b22636c69656e745f7265666572656e6365223a2235653033393738652d343064352d343365382d626339332d363839346135376639333234222c226974656d5f636f6465223a22524f4f4d2d31222c226e6f7465223a226c617465222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2e22a-d434-7205-8a49-885ea9fca355', '01a2e22a-d434-7205-8a49-885ea9fca355', 'completed', 1, 'ef555d9c-460d-42e9-93a0-35264089cca5', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2e22a-d434-7205-8a49-885ea9fca355', '"88c3ac5dd568950bbadb9b6777bd718c"', '\x7b226964223a2230316132653232612d643433342d373230352d386134392d383835656139666361333535222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d31222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c617465222c22636c69656e745f7265666572656e6365223a2235653033393738652d343064352d343365382d626339332d363839346135376639333234222c22626f6f6b696e675f6964223a22424b2d37222c22637265617465645f6174223a22323032372d30312d30345431393a32363a32372e3338315a222c22757064617465645f6174223a22323032372d30312d30345431393a32363a32372e3338315a227d', 1799090787381, 1799090787383, 2110130787383, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.job_run VALUES ('release-stale-leases', 1799090787304, '31215-cab9f326');
INSERT INTO public.operator_action OVERRIDING SYSTEM VALUE VALUES (1799090787358454066, 1799090787358, '01a2e22a-c7f0-7797-8886-4d08051c34ed', 'acme', 2, 'not booked', 'sample', 'uid 0');
INSERT INTO public.reservation VALUES ('01a2e22a-c7d4-7370-87a5-9721fc8a139b', 'acme', 'confirmed', 'ROOM-1', 2, '花子', NULL, NULL, NULL, 'BK-1', 2, NULL, 1799090784214, 1799090784230, NULL, NULL, 1, 9, 1799090784232, '[1,1799090784214,1,null,null]');
INSERT INTO public.reservation VALUES ('01a2e22a-c7e9-71ce-a0ca-8c07635dfe3e', 'acme', 'confirmed', 'ROOM-1', 1, '花子', NULL, NULL, 'late', 'BK-2', 1, NULL, 1799090784235, 1799090784235, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.reservation VALUES ('01a2e22a-c7ed-77cf-8af8-6f4424ac6a77', 'acme', 'confirmed', 'ROOM-1', 1, '花子', NULL, NULL, 'late', 'BK-3', 1, NULL, 1799090784238, 1799090784238, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.reservation VALUES ('01a2e22a-d428-74d1-9c4a-6ddf2dc07206', 'acme', 'confirmed', 'ROOM-1', 1, '花子', NULL, NULL, 'late', 'BK-4', 1, NULL, 1799090787369, 1799090787369, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.reservation VALUES ('01a2e22a-d42d-70d0-9db2-47a9605806a8', 'acme', 'confirmed', 'ROOM-1', 1, '花子', NULL, NULL, 'late', 'BK-5', 1, NULL, 1799090787375, 1799090787375, '4E03978E-40D5-43E8-BC93-6894A57F9324', NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.reservation VALUES ('01a2e22a-d431-72ef-8193-c801bbf72a3d', 'acme', 'confirmed', 'ROOM-1', 1, '花子', NULL, NULL, 'late', 'BK-6', 1, NULL, 1799090787378, 1799090787378, '5E03978E-40D5-43E8-BC93-6894A57F9324', NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.reservation VALUES ('01a2e22a-d434-7205-8a49-885ea9fca355', 'acme', 'confirmed', 'ROOM-1', 1, '花子', NULL, NULL, 'late', 'BK-7', 1, NULL, 1799090787381, 1799090787381, '5e03978e-40d5-43e8-bc93-6894a57f9324', NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000001_create_idempotency_key', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000002_create_reservation', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000003_create_api_token', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000004_create_job_run', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000005_create_attempt_journal', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000006_create_operator_action', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000007_sort_text_by_its_bytes', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261217_000008_create_booking_reference', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261217_000009_add_trace', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261217_000010_create_api_token_use', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000014_create_daily_count', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000015_add_client_reference', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000016_create_webhook', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000017_check_by_function', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000018_write_events_by_statement', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000019_index_cancelled_reservations', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000020_find_tables_beside_triggers', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000021_drop_hash_indexes', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000025_create_booking_system', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000027_keep_events_of_disabled_webhooks', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000029_add_extras', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000031_add_mapping', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000033_add_unsent_mark', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000034_create_closed_order', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000035_index_events_of_orders', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000036_index_starts', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000040_add_changed_members', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000041_add_doubted_reference', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000042_add_accepted', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000044_count_events_of_refreshes', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000045_create_failed_cancellation', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000046_index_orders_to_review', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000048_add_earlier_versions', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261228_000050_create_server_settings', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261228_000051_create_broken_promise', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261228_000052_create_waiting_key', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261229_000053_add_retry_accepted_for', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261229_000054_add_responses_to_check', 1799090784);
INSERT INTO public.seaql_migrations VALUES ('m20261230_000058_create_origin_change', 1799090784);
INSERT INTO public.server_settings VALUES (1, 'http', 0, 0, 1000, 1000, 311040000000, 86400000, 300000);
SELECT pg_catalog.setval('public.attempt_journal_id_seq', 1, false);
SELECT pg_catalog.setval('public.booking_reference_id_seq', 1, false);
SELECT pg_catalog.setval('public.operator_action_id_seq', 1, false);
SELECT pg_catalog.setval('public.webhook_event_id_seq', 1, false);
SELECT pg_catalog.setval('public.webhook_id_seq', 1, false);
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
CREATE INDEX idempotency_key_unknown_idx ON public.idempotency_key USING btree (state) WHERE (state = 'outcome_unknown'::text);
CREATE UNIQUE INDEX job_run_job_c_idx ON public.job_run USING btree (job COLLATE "C");
ALTER TABLE ONLY public.job_run REPLICA IDENTITY USING INDEX job_run_job_c_idx;
CREATE INDEX operator_action_reference_idx ON public.operator_action USING btree (reference);
CREATE INDEX reservation_account_c_idx ON public.reservation USING btree (account COLLATE "C", id COLLATE "C");
CREATE INDEX reservation_cancelled_idx ON public.reservation USING btree (account COLLATE "C", id COLLATE "C") WHERE (status = 'cancelled'::text);
CREATE INDEX reservation_client_reference_idx ON public.reservation USING btree (account COLLATE "C", client_reference COLLATE "C", id COLLATE "C") WHERE (client_reference <> ''::text);
CREATE UNIQUE INDEX reservation_id_c_idx ON public.reservation USING btree (id COLLATE "C");
ALTER TABLE ONLY public.reservation REPLICA IDENTITY USING INDEX reservation_id_c_idx;
CREATE INDEX reservation_start_idx ON public.reservation USING btree (account COLLATE "C", starts_at_us, id COLLATE "C") WHERE (starts_at_us IS NOT NULL);
CREATE UNIQUE INDEX seaql_migrations_version_c_idx ON public.seaql_migrations USING btree (version COLLATE "C");
ALTER TABLE ONLY public.seaql_migrations REPLICA IDENTITY USING INDEX seaql_migrations_version_c_idx;
CREATE INDEX standing_booking_listed_idx ON public.standing_booking USING btree (listed_at_ms) WHERE (listed_at_ms IS NOT NULL);
CREATE INDEX webhook_event_due_idx ON public.webhook_event USING btree (webhook_id, next_attempt_at_ms) WHERE (next_attempt_at_ms IS NOT NULL);
CREATE INDEX webhook_event_order_idx ON public.webhook_event USING btree (webhook_id, reservation_id COLLATE "C", id) WHERE (next_attempt_at_ms IS NOT NULL);
CREATE INDEX webhook_event_reference_idx ON public.webhook_event USING btree (webhook_id, client_reference COLLATE "C", id) WHERE ((next_attempt_at_ms IS NOT NULL) AND (client_reference IS NOT NULL));
CREATE INDEX webhook_event_waiting_idx ON public.webhook_event USING btree (id) WHERE (next_attempt_at_ms IS NOT NULL);
CREATE TRIGGER reservation_client_reference BEFORE INSERT ON public.reservation FOR EACH ROW WHEN ((new.client_reference = ''::text)) EXECUTE FUNCTION public.reservation_client_reference();
CREATE TRIGGER webhook_count BEFORE INSERT ON public.webhook FOR EACH STATEMENT EXECUTE FUNCTION public.webhook_count();
CREATE TRIGGER webhook_event_count BEFORE INSERT ON public.webhook_event FOR EACH STATEMENT WHEN ((pg_trigger_depth() = 0)) EXECUTE FUNCTION public.webhook_event_count();
CREATE TRIGGER webhook_watch AFTER INSERT OR DELETE OR UPDATE OF account ON public.webhook FOR EACH ROW EXECUTE FUNCTION public.webhook_watch();
ALTER TABLE public.webhook ENABLE ALWAYS TRIGGER webhook_watch;
