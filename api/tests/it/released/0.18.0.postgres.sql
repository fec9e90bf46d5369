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
    found_booking text
);
ALTER TABLE ONLY public.idempotency_key ALTER COLUMN request SET STATISTICS 0;
ALTER TABLE ONLY public.idempotency_key ALTER COLUMN change_to SET STATISTICS 0;
ALTER TABLE ONLY public.idempotency_key ALTER COLUMN answer_body SET STATISTICS 0;
ALTER TABLE ONLY public.idempotency_key ALTER COLUMN unchecked_refusal SET STATISTICS 0;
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
    earlier_versions text,
    differences text,
    differences_version bigint,
    note_changed_at_ms bigint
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
INSERT INTO public.api_token VALUES ('\x0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be', 'acme', 'client', 1799185471945, NULL, 'listed');
INSERT INTO public.api_token_use VALUES ('\x0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be', -1205711136311684146, 1799185475646);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799185475918011349, '01a2e7cf-a832-732c-8ef5-6cefdb9b21a0', 1, 'attempt', 'completed', 201, 11, 1799185475671, '7107-57bc9246', '55db5f7f757483f1', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799185475918011350, '01a2e7cf-a858-7335-bff2-99456ec26c33', 1, 'attempt', 'completed', 201, 8, 1799185475690, '7107-57bc9246', 'c31d9acd82b45c96', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799185475918011351, '01a2e7cf-a86c-7189-a1e5-2629e358ce76', 1, 'book', 'refused', 409, 4, 1799185475704, '7107-57bc9246', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799185475918011352, '01a2e7cf-a86c-7189-a1e5-2629e358ce76', 1, 'attempt', 'completed', NULL, 7, 1799185475707, '7107-57bc9246', '88b7284ca93c2fb5', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799185475918011353, '01a2e7cf-a87d-72fe-812f-2df7da1e61e4', 1, 'book', 'unknown: the connection broke', NULL, 4, 1799185475720, '7107-57bc9246', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799185475918011354, '01a2e7cf-a87d-72fe-812f-2df7da1e61e4', 1, 'attempt', 'pending', NULL, 7, 1799185475723, '7107-57bc9246', '7eb14e84c41df43d', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799185485989715195, '01a2e7cf-a88d-7253-ba8e-2089767fc8a0', 1, 'book', 'unknown: no response in time', NULL, 10002, 1799185485734, '7107-57bc9246', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799185485989715196, '01a2e7cf-a88d-7253-ba8e-2089767fc8a0', 1, 'attempt', 'pending', NULL, 10012, 1799185485744, '7107-57bc9246', '61e5e970925e0e83', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799185485989715197, '01a2e7cf-cfc1-7628-a4d1-84425d6e08ea', 1, 'attempt', 'completed', 200, 10, 1799185485781, '7107-57bc9246', '7583f74aa9ae1906', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799185485989715198, '01a2e7cf-cfd7-7349-993d-0f297bc5445e', 1, 'attempt', 'completed', 200, 15, 1799185485807, '7107-57bc9246', 'cbbde13424cb6580', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799185485989715199, '01a2e7cf-cff6-72dc-9900-4f696f864ed4', 1, 'attempt', 'completed', 201, 8, 1799185485835, '7107-57bc9246', 'a024c27d0a8a52d3', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799185485989715200, '01a2e7cf-d00c-74de-8909-c7cec92dcc0a', 1, 'book', 'unknown: the connection broke', NULL, 3, 1799185485846, '7107-57bc9246', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799185485989715201, '01a2e7cf-d00c-74de-8909-c7cec92dcc0a', 1, 'attempt', 'pending', NULL, 4, 1799185485847, '7107-57bc9246', '6e070b4e0791384d', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799185485989715202, '01a2e7cf-d018-704a-9b2b-0f41c87ec854', 1, 'attempt', 'completed', 201, 6, 1799185485860, '7107-57bc9246', 'c399aa12a21bbea5', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799185485989715203, '01a2e7cf-d032-75e8-b144-db6f928c9cac', 1, 'attempt', 'completed', 200, 15, 1799185485894, '7107-57bc9246', '13720f0f1e01f34c', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799185486152081765, '01a2e7cf-a88d-7253-ba8e-2089767fc8a0', 2, 'attempt', 'pending', NULL, 45, 1799185486097, '7223-a37d9eee', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799185486152081766, '01a2e7cf-d00c-74de-8909-c7cec92dcc0a', 2, 'attempt', 'pending', NULL, 53, 1799185486106, '7223-a37d9eee', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799185486152081767, '01a2e7cf-a87d-72fe-812f-2df7da1e61e4', 2, 'attempt', 'pending', NULL, 66, 1799185486119, '7223-a37d9eee', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1799185486739282978, '01a2e7cf-d285-7447-801a-8c07c7ab9ee2', 1, 'attempt', 'completed', 201, 14, 1799185486497, '7107-57bc9246', '1c8a6718df4e5734', NULL);
INSERT INTO public.booking_system VALUES (1, 'http://127.0.0.1:18211', NULL);
INSERT INTO public.closed_order VALUES ('\x5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d', 'acme', 'order-cancelled', 1799185485862, 1, NULL, 1, NULL);
INSERT INTO public.closed_order VALUES ('\xd14243be793f9faaf5586feeb5186da0cca1772210e4b163c5f110577a1a4803', 'acme', 'order-closed', 1799185485901, 1, NULL, 1, NULL);
INSERT INTO public.daily_count VALUES (20823, 'refusals/sold_out', 1);
INSERT INTO public.daily_count VALUES (20823, 'cancellations', 2);
INSERT INTO public.daily_count VALUES (20823, 'changes', 1);
INSERT INTO public.daily_count VALUES (20823, 'unknown outcomes', 3);
INSERT INTO public.daily_count VALUES (20823, 'unknown outcomes settled/not carried out, said an operator', 1);
INSERT INTO public.daily_count VALUES (20823, 'bookings', 5);
INSERT INTO public.idempotency_key VALUES ('\x44d792d4482af1ca5fb1bc73e36d2e0240e70981cae1b493058f6311bc0af1e6', 'acme', 'createReservation', 1, '\xbce8d119b09934c3fdf9b004ef322e6336032ac77344628108eb3e5d32feff91', '\x7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2e7cf-a832-732c-8ef5-6cefdb9b21a0', '01a2e7cf-a832-732c-8ef5-6cefdb9b21a0', 'completed', 1, '7b871b80-5339-444f-be69-1f05be3a9980', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2e7cf-a832-732c-8ef5-6cefdb9b21a0', '"953957ee5df20789dcef45951a94bbb7"', '\x7b226964223a2230316132653763662d613833322d373332632d386566352d366365666462396232316130222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d363063313563653537363964222c22637265617465645f6174223a22323032372d30312d30355432313a34343a33352e3634385a222c22757064617465645f6174223a22323032372d30312d30355432313a34343a33352e3634385a227d', 1799185475648, 1799185475665, 2110225475665, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\xa6f1dafd2fbfd9bfd909004190a03e0c7e89673ec44bcb9b3403b76bccc6df64', 'acme', 'createReservation', 1, '\x1b4c005100a04d3bfe8a242072b98b5d8d325f6b8651d6bd95bad9dd9f645848', '\x7b226974656d5f636f6465223a22524f4f4d2d313032222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2e7cf-a858-7335-bff2-99456ec26c33', '01a2e7cf-a858-7335-bff2-99456ec26c33', 'completed', 1, 'f56172ad-ba84-4722-91cd-992965918f22', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2e7cf-a858-7335-bff2-99456ec26c33', '"fb7ae85ecf6801b2c768bf76a3028242"', '\x7b226964223a2230316132653763662d613835382d373333352d626666322d393934353665633236633333222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313032222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d343238373538316331353765222c22637265617465645f6174223a22323032372d30312d30355432313a34343a33352e3637365a222c22757064617465645f6174223a22323032372d30312d30355432313a34343a33352e3637365a227d', 1799185475676, 1799185475685, 2110225475685, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x510dfdb3a11f6216df326732197054babe260d176d32ac7d03afc7df30d9ff27', 'acme', 'createReservation', 1, '\x42624da2cbe987f023e258aaca73a75aa504101ba2310168ce53a07a92a2051a', '\x7b226974656d5f636f6465223a22534f4c442d4f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2e7cf-a86c-7189-a1e5-2629e358ce76', '01a2e7cf-a86c-7189-a1e5-2629e358ce76', 'completed', 1, 'ddc26ece-070f-494b-8fa9-48ed97b823f8', NULL, NULL, NULL, NULL, 0, 422, 'application/problem+json', NULL, NULL, '\x7b2274797065223a222f70726f626c656d732f626f6f6b696e672d72656a6563746564222c227469746c65223a22426f6f6b696e672072656a6563746564222c22737461747573223a3432322c2264657461696c223a2254686520626f6f6b696e672073797374656d20726566757365642074686973207265717565737420666f7220676f6f642e2053656e64696e6720697420616761696e206769766573207468697320616e7377657220616761696e2e222c22696e7374616e6365223a222f7265736572766174696f6e732f30316132653763662d613836632d373138392d613165352d323632396533353863653736222c22636f6465223a22626f6f6b696e672d72656a6563746564222c227265747279223a226e65766572222c22726561736f6e223a22736f6c645f6f7574222c22726561736f6e5f74657874223a22546865206974656d20697320736f6c64206f75742e227d', 1799185475695, 1799185475703, 2110225475703, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x9cbf7d1bb5d2494a3e1337d075ee3bb8f51ea29f620832c28f98247d3376ac87', 'acme', 'changeReservation', 1, '\xf8484d4f81bcbca2224704afe0c9273298fb20c88bc15ba3de010d8541f85682', '\x7b227175616e74697479223a337d', '\x7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90227d', '01a2e7cf-a832-732c-8ef5-6cefdb9b21a0', '01a2e7cf-cfc1-7628-a4d1-84425d6e08ea', 'completed', 1, 'efcd3460-1623-46f8-897a-b0d8dce4d993', NULL, NULL, NULL, NULL, 0, 200, 'application/json', NULL, '"81914fa8eea3cb80cbb6e234450b6a65"', '\x7b226964223a2230316132653763662d613833322d373332632d386566352d366365666462396232316130222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d363063313563653537363964222c22637265617465645f6174223a22323032372d30312d30355432313a34343a33352e3634385a222c22757064617465645f6174223a22323032372d30312d30355432313a34343a34352e3736365a227d', 1799185485766, 1799185485777, 2110225485777, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\xa0010321d3195506635bd23697b2b94b81f7c14cec137240a49717a6113ddf02', 'acme', 'cancelReservation', 1, '\x0f52df4d1acfe627748766fb916fd243a7e1e5b30fee9193cb8ad284e810036b', '\x6e756c6c', NULL, '01a2e7cf-a858-7335-bff2-99456ec26c33', '01a2e7cf-cfd7-7349-993d-0f297bc5445e', 'completed', 1, '1f734703-3b9f-499e-bb6d-3ee166dc8eb0', NULL, NULL, NULL, NULL, 0, 204, NULL, NULL, NULL, '\x', 1799185485786, 1799185485801, 2110225485801, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\xafc6bcf0ec0e2cecb57db683ecba501668ef3486c30d415859a6b6e2171f4aa0', 'acme', 'createReservation', 1, '\x0eff9b0cfeac11aff6eedc0a29d7168ac2b74b522892dde2820e5f201d464746', '\x7b22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313034222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2e7cf-cff6-72dc-9900-4f696f864ed4', '01a2e7cf-cff6-72dc-9900-4f696f864ed4', 'completed', 1, '3132aa1d-1879-4357-883b-a8b2bbbfd49b', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2e7cf-cff6-72dc-9900-4f696f864ed4', '"2e9b12f9259fdcc288bb31cf8d58cc83"', '\x7b226964223a2230316132653763662d636666362d373264632d393930302d346636393666383634656434222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313034222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d663836346633363766326133222c22637265617465645f6174223a22323032372d30312d30355432313a34343a34352e3832315a222c22757064617465645f6174223a22323032372d30312d30355432313a34343a34352e3832315a227d', 1799185485821, 1799185485831, 2110225485831, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d', 'acme', 'createReservation', 1, '\x4921730fdc2fc9b157b7555fdc5dfc9d608e57401494abda838615bc9f8e9d0b', '\x7b22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313035222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2e7cf-d018-704a-9b2b-0f41c87ec854', '01a2e7cf-d018-704a-9b2b-0f41c87ec854', 'completed', 1, 'b802b03b-094f-48ff-a773-74b09f266fed', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2e7cf-d018-704a-9b2b-0f41c87ec854', '"77371817b89ad246ffdc3af260095ae7"', '\x7b226964223a2230316132653763662d643031382d373034612d396232622d306634316338376563383534222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313035222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d376562396236343834653332222c22637265617465645f6174223a22323032372d30312d30355432313a34343a34352e3834395a222c22757064617465645f6174223a22323032372d30312d30355432313a34343a34352e3834395a227d', 1799185485849, 1799185485856, 2110225485856, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x2f4ed2c9371b00373fb20f94fa66cb59aa267a43d46e393b6d6aad013c6a4f43', 'acme', 'cancelReservation', 1, '\x77d666e27263512658526814fe810258d9c5a5e283b1a5381920b040bd196014', '\x6e756c6c', NULL, '01a2e7cf-d018-704a-9b2b-0f41c87ec854', '01a2e7cf-d032-75e8-b144-db6f928c9cac', 'completed', 1, 'b06ce357-5f1a-41f1-bc48-14673e19c27d', NULL, NULL, NULL, NULL, 0, 204, NULL, NULL, NULL, '\x', 1799185485875, 1799185485891, 2110225485891, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x5aff4fde66bb26436024ee0d3f773cddd283bb9e2aaf16849f2dd13c12f469a2', 'acme', 'createReservation', 1, '\x0ff1378920149b29d7c3b6e05456e2ce139cfcc1c644b4f1c5b3b0e04a23e7bb', '\x7b226974656d5f636f6465223a2244524f50222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2e7cf-a87d-72fe-812f-2df7da1e61e4', '01a2e7cf-a87d-72fe-812f-2df7da1e61e4', 'outcome_unknown', 2, '2af7c93e-d72e-43c9-9404-5662a02c3f74', NULL, NULL, 1799185475714, NULL, 1, NULL, NULL, NULL, NULL, NULL, 1799185475711, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\xa8cb308c25f80ceb9aa97ddf0a3d6c0e8f1e1a4296c4c67f46bba3dc638f5f9c', 'acme', 'createReservation', 1, '\x7b5c9f7443ecfebcec994f14f164eccb6d48d6827436d44189f2ff175f0a71cc', '\x7b226974656d5f636f6465223a2254494d454f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2e7cf-a88d-7253-ba8e-2089767fc8a0', '01a2e7cf-a88d-7253-ba8e-2089767fc8a0', 'released', 2, '2af7c93e-d72e-43c9-9404-5662a02c3f74', NULL, NULL, NULL, NULL, 0, NULL, NULL, NULL, NULL, NULL, 1799185475727, NULL, 2110225486340, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\xc9a4fe9287d2146e78945bf3d0744f0815180fe9945bf5ca9db9d78d6d34cd74', 'acme', 'createReservation', 1, '\xb99784d5ceccac76e5fb9761acad88635f6f7e5ac1a52075ee743f85968df7c9', '\x7b22636c69656e745f7265666572656e6365223a226f726465722d756e6b6e6f776e222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a2244524f50222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2e7cf-d00c-74de-8909-c7cec92dcc0a', '01a2e7cf-d00c-74de-8909-c7cec92dcc0a', 'outcome_unknown', 2, '2af7c93e-d72e-43c9-9404-5662a02c3f74', NULL, NULL, 1799185485840, NULL, 1, NULL, NULL, NULL, NULL, NULL, 1799185485838, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x2b3e522acedaf1592b731da74c3bedad7f7a93f552c37b7a8a4759bb733831c9', 'acme', 'createReservation', 1, '\xe11a5ba736cc57a28bd36d8ac2354c618be6cb2bd3c07e5983021d270c18bf17', '\x7b22636c69656e745f7265666572656e6365223a226f726465722d3137222c226974656d5f636f6465223a22524f4f4d2d313033222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2e7cf-d285-7447-801a-8c07c7ab9ee2', '01a2e7cf-d285-7447-801a-8c07c7ab9ee2', 'completed', 1, '2c6be0d8-e27a-4241-9652-087f0a9ba329', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2e7cf-d285-7447-801a-8c07c7ab9ee2', '"35663f8c4f0843790cc230c2922b6cfc"', '\x7b226964223a2230316132653763662d643238352d373434372d383031612d386330376337616239656532222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313033222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d3137222c22626f6f6b696e675f6964223a22424b2d383062373162613833663438222c22637265617465645f6174223a22323032372d30312d30355432313a34343a34362e3437385a222c22757064617465645f6174223a22323032372d30312d30355432313a34343a34362e3437385a227d', 1799185486478, 1799185486488, 2110225486488, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\xab89189a4cda9dc3bd3640feb96077b3fd1cc886877fc666bad1594925ecc8bd', 'acme', 'createReservation', 1, '\xd87c29dd964785ee6433564c5a468d1540687788714e4707c14a36577b39b2ce', '\x7b226974656d5f636f6465223a22534c4f572d3630222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2e7cf-d2a3-7073-9145-a8f5dcf76032', '01a2e7cf-d2a3-7073-9145-a8f5dcf76032', 'in_progress', 1, '78ff4ec6-d473-49bc-8dc5-3dee243d7804', 1799185516501, NULL, NULL, NULL, 0, NULL, NULL, NULL, NULL, NULL, 1799185486501, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x568daaf83eff9ffd94e954bfe1cf1445f8b077a0d5fa5ff40cf709bf434ada75', 'acme', 'createReservation', 1, '\xc3cea9e136f478204460033dc8697ee84470950bb0a1834abcd77a6f2c6d67dc', '\x7b226974656d5f636f6465223a22524f4f4d2d313036222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2e7cf-d691-72c5-8d36-57d85083be91', '01a2e7cf-d691-72c5-8d36-57d85083be91', 'in_progress', 1, '796509e8-2173-45e2-b129-3080cc461a6c', 1799185517506, NULL, NULL, NULL, 0, NULL, NULL, NULL, NULL, NULL, 1799185487506, NULL, NULL, NULL, 1, 1, NULL, NULL, 1799185487509, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.job_run VALUES ('release-stale-leases', 1799185486147, '7223-a37d9eee');
INSERT INTO public.operator_action OVERRIDING SYSTEM VALUE VALUES (1799185486346477772, 1799185486346, '01a2e7cf-a88d-7253-ba8e-2089767fc8a0', 'acme', 2, 'not booked', 'sample', 'uid 0');
INSERT INTO public.reservation VALUES ('01a2e7cf-a832-732c-8ef5-6cefdb9b21a0', 'acme', 'confirmed', 'ROOM-101', 3, '花子', NULL, NULL, 'late, "quiet"', 'BK-60c15ce5769d', 2, NULL, 1799185475648, 1799185485766, NULL, NULL, 1, 1, 1799185485775, '[1,1799185475648,1,null,null]', NULL, 2, NULL);
INSERT INTO public.reservation VALUES ('01a2e7cf-a858-7335-bff2-99456ec26c33', 'acme', 'cancelled', 'ROOM-102', 1, '花子', NULL, NULL, 'late, "quiet"', 'BK-4287581c157e', 2, NULL, 1799185475676, 1799185485786, NULL, NULL, NULL, NULL, NULL, '[1,1799185475676,1,null,null]', NULL, NULL, NULL);
INSERT INTO public.reservation VALUES ('01a2e7cf-cff6-72dc-9900-4f696f864ed4', 'acme', 'confirmed', 'ROOM-104', 1, '花子', NULL, NULL, 'late, "quiet"', 'BK-f864f367f2a3', 1, NULL, 1799185485821, 1799185485821, 'order-booked', '{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}', NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.reservation VALUES ('01a2e7cf-d018-704a-9b2b-0f41c87ec854', 'acme', 'cancelled', 'ROOM-105', 1, '花子', NULL, NULL, 'late, "quiet"', 'BK-7eb9b6484e32', 2, NULL, 1799185485849, 1799185485875, 'order-cancelled', '{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}', NULL, NULL, NULL, '[1,1799185485849,1,null,null]', NULL, NULL, NULL);
INSERT INTO public.reservation VALUES ('01a2e7cf-d285-7447-801a-8c07c7ab9ee2', 'acme', 'confirmed', 'ROOM-103', 1, '花子', NULL, NULL, 'late, "quiet"', 'BK-80b71ba83f48', 1, NULL, 1799185486478, 1799185486478, 'order-17', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000001_create_idempotency_key', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000002_create_reservation', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000003_create_api_token', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000004_create_job_run', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000005_create_attempt_journal', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000006_create_operator_action', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000007_sort_text_by_its_bytes', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261217_000008_create_booking_reference', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261217_000009_add_trace', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261217_000010_create_api_token_use', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000014_create_daily_count', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000015_add_client_reference', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000016_create_webhook', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000017_check_by_function', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000018_write_events_by_statement', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000019_index_cancelled_reservations', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000020_find_tables_beside_triggers', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000021_drop_hash_indexes', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000025_create_booking_system', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000027_keep_events_of_disabled_webhooks', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000029_add_extras', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000031_add_mapping', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000033_add_unsent_mark', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000034_create_closed_order', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000035_index_events_of_orders', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000036_index_starts', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000040_add_changed_members', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000041_add_doubted_reference', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000042_add_accepted', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000044_count_events_of_refreshes', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000045_create_failed_cancellation', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000046_index_orders_to_review', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000048_add_earlier_versions', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261228_000050_create_server_settings', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261228_000051_create_broken_promise', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261228_000052_create_waiting_key', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261229_000053_add_retry_accepted_for', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261229_000054_add_responses_to_check', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20261230_000058_create_origin_change', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20270104_000060_add_token_source', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20270104_000063_keep_guests_out_of_statistics', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20270104_000064_index_events_by_state', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20270104_000067_create_key_is_free', 1799185471);
INSERT INTO public.seaql_migrations VALUES ('m20270104_000069_add_differences', 1799185471);
INSERT INTO public.server_settings VALUES (1, 'http', 0, 0, 10000, 60000, 311040000000, 86400000, 300000);
INSERT INTO public.webhook OVERRIDING SYSTEM VALUE VALUES (1, 'acme', 'http://127.0.0.1:49065/events', 'whsec_s+3rV7gkNa/rS9xE5y11csejnbEM658ZD5hw0eNiLt0=', NULL, NULL, 1, 1799185486447, NULL, NULL);
INSERT INTO public.webhook_event OVERRIDING SYSTEM VALUE VALUES (1, 1, 'reservation.confirmed', 'createReservation', '01a2e7cf-d285-7447-801a-8c07c7ab9ee2', '01a2e7cf-d285-7447-801a-8c07c7ab9ee2', 'order-17', 1799185486488, 0, 1799185486488, NULL, NULL);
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
CREATE INDEX webhook_event_age_idx ON public.webhook_event USING btree (webhook_id, created_at_ms) WHERE (next_attempt_at_ms IS NOT NULL);
CREATE INDEX webhook_event_delivered_idx ON public.webhook_event USING btree (created_at_ms) WHERE (delivered_at_ms IS NOT NULL);
CREATE INDEX webhook_event_due_idx ON public.webhook_event USING btree (webhook_id, next_attempt_at_ms) WHERE (next_attempt_at_ms IS NOT NULL);
CREATE INDEX webhook_event_given_up_idx ON public.webhook_event USING btree (webhook_id) WHERE ((next_attempt_at_ms IS NULL) AND (delivered_at_ms IS NULL));
CREATE INDEX webhook_event_order_idx ON public.webhook_event USING btree (webhook_id, reservation_id COLLATE "C", id) WHERE (next_attempt_at_ms IS NOT NULL);
CREATE INDEX webhook_event_reference_idx ON public.webhook_event USING btree (webhook_id, client_reference COLLATE "C", id) WHERE ((next_attempt_at_ms IS NOT NULL) AND (client_reference IS NOT NULL));
CREATE INDEX webhook_event_waiting_idx ON public.webhook_event USING btree (id) WHERE (next_attempt_at_ms IS NOT NULL);
CREATE TRIGGER reservation_client_reference BEFORE INSERT ON public.reservation FOR EACH ROW WHEN ((new.client_reference = ''::text)) EXECUTE FUNCTION public.reservation_client_reference();
CREATE TRIGGER webhook_count BEFORE INSERT ON public.webhook FOR EACH STATEMENT EXECUTE FUNCTION public.webhook_count();
CREATE TRIGGER webhook_event AFTER UPDATE ON public.idempotency_key REFERENCING OLD TABLE AS keys_before NEW TABLE AS keys_after FOR EACH STATEMENT EXECUTE FUNCTION public.webhook_event();
CREATE TRIGGER webhook_event_count BEFORE INSERT ON public.webhook_event FOR EACH STATEMENT WHEN ((pg_trigger_depth() = 0)) EXECUTE FUNCTION public.webhook_event_count();
CREATE TRIGGER webhook_watch AFTER INSERT OR DELETE OR UPDATE OF account ON public.webhook FOR EACH ROW EXECUTE FUNCTION public.webhook_watch();
ALTER TABLE public.webhook ENABLE ALWAYS TRIGGER webhook_watch;
