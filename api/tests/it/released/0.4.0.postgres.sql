SELECT pg_catalog.set_config('search_path', '', false);
CREATE FUNCTION public.idempotency_key_is_valid(digest bytea, operation text, fingerprint bytea, change_to bytea, reservation_id text, reference text, state text, attempt bigint, lease_token text, lease_until_ms bigint, lease_ended_at_ms bigint, next_look_at_ms bigint, looks bigint, answer_status bigint, answer_content_type text, answer_body bytea, completed_at_ms bigint, expires_at_ms bigint) RETURNS boolean
    LANGUAGE plpgsql IMMUTABLE
    AS $$ BEGIN RETURN ((((state = 'completed'::text) = (answer_status IS NOT NULL)) AND ((state = 'completed'::text) = (answer_body IS NOT NULL)) AND ((state = 'completed'::text) = (completed_at_ms IS NOT NULL)) AND ((answer_status IS NULL) OR ((answer_status >= 200) AND (answer_status <= 499))) AND ((answer_status IS NULL) OR (answer_status = 204) OR ((answer_content_type IS NOT NULL) AND (length(answer_body) > 0))))) AND (((attempt >= 1) AND (looks >= 0))) AND (((operation = 'changeReservation'::text) = (change_to IS NOT NULL))) AND (((length(digest) = 32) AND (length(fingerprint) = 32))) AND ((((state = 'completed'::text) AND (expires_at_ms IS NOT NULL)) OR ((state = 'released'::text) AND ((expires_at_ms IS NULL) = (next_look_at_ms IS NOT NULL))) OR ((state = ANY (ARRAY['in_progress'::text, 'outcome_unknown'::text])) AND (expires_at_ms IS NULL)))) AND (((state <> 'in_progress'::text) OR ((lease_token IS NOT NULL) AND (lease_until_ms IS NOT NULL)))) AND (((lease_ended_at_ms IS NULL) OR (state = 'in_progress'::text))) AND (((lease_until_ms IS NULL) OR (lease_token IS NOT NULL))) AND (((next_look_at_ms IS NULL) OR (state = ANY (ARRAY['released'::text, 'outcome_unknown'::text])))) AND (((state <> ALL (ARRAY['completed'::text, 'released'::text])) OR (lease_until_ms IS NULL))) AND ((operation = ANY (ARRAY['createReservation'::text, 'changeReservation'::text, 'cancelReservation'::text]))) AND (((operation = 'createReservation'::text) = (reference = reservation_id))) AND ((state = ANY (ARRAY['in_progress'::text, 'completed'::text, 'released'::text, 'outcome_unknown'::text]))); END $$;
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
CREATE TABLE public.daily_count (
    day bigint NOT NULL,
    name text NOT NULL COLLATE pg_catalog."C",
    count bigint NOT NULL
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
    trace text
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
    extras text
);
CREATE TABLE public.seaql_migrations (
    version character varying NOT NULL,
    applied_at bigint NOT NULL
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
INSERT INTO public.api_token VALUES ('\x0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be', 'acme', 'client', 1798255744936, NULL);
INSERT INTO public.api_token_use VALUES ('\x0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be', 8336955276802244831, 1798255746123);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798255746389691842, '01a2b065-1c46-74ae-974c-c3849cad646b', 1, 'attempt', 'completed', 201, 13, 1798255746142, '26676-82f136f6', '8ee5f5577f642c8b', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798255746389691843, '01a2b065-1c67-70b2-b1ae-a528e9f023cc', 1, 'attempt', 'completed', 200, 22, 1798255746179, '26676-82f136f6', '1b7e39d6eeb0a6a2', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798255746389691844, '01a2b065-1c88-7586-8ce2-3ac41cd2658a', 1, 'attempt', 'completed', 201, 11, 1798255746202, '26676-82f136f6', '4c30af6d4230fb54', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798255746389691845, '01a2b065-1ca3-7353-ac20-36ba889c180c', 1, 'attempt', 'completed', 200, 15, 1798255746235, '26676-82f136f6', '77656f994278222a', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798255746389691846, '01a2b065-1cbc-7026-84ba-b0360dd48bd6', 1, 'book', 'refused', 409, 5, 1798255746263, '26676-82f136f6', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798255746389691847, '01a2b065-1cbc-7026-84ba-b0360dd48bd6', 1, 'attempt', 'completed', NULL, 7, 1798255746265, '26676-82f136f6', '89212642bd13da09', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798255746389691848, '01a2b065-1cdf-764d-8c64-28fba0b8ff66', 1, 'book', 'unknown: the connection broke', NULL, 14, 1798255746297, '26676-82f136f6', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798255746389691849, '01a2b065-1cdf-764d-8c64-28fba0b8ff66', 1, 'attempt', 'pending', NULL, 18, 1798255746300, '26676-82f136f6', '7cfab551ae79e5ee', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798255750572506065, '01a2b065-1d00-7363-be82-ac9ef4e8629c', 1, 'book', 'unknown: no response in time', NULL, 4004, 1798255750313, '26676-82f136f6', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798255750572506066, '01a2b065-1d00-7363-be82-ac9ef4e8629c', 1, 'attempt', 'pending', NULL, 4006, 1798255750315, '26676-82f136f6', 'd92f88325cd84521', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798255750634126752, '01a2b065-1d00-7363-be82-ac9ef4e8629c', 2, 'attempt', 'pending', NULL, 14, 1798255750562, '27107-cdb26778', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798255750634126753, '01a2b065-1cdf-764d-8c64-28fba0b8ff66', 2, 'attempt', 'pending', NULL, 48, 1798255750595, '27107-cdb26778', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798255751220099217, '01a2b065-2f51-7349-92f1-03719882e9c2', 2, 'attempt', 'pending', NULL, 13, 1798255751193, '27133-cc42b2c9', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798255751236425564, '01a2b065-2f2b-7340-a7f3-c27799e73a8a', 1, 'attempt', 'completed', 201, 13, 1798255750982, '26676-82f136f6', '429a213af6af3a64', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798255751236425565, '01a2b065-2f51-7349-92f1-03719882e9c2', 1, 'book', 'unknown: the connection broke', NULL, 4, 1798255751003, '26676-82f136f6', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798255751236425566, '01a2b065-2f51-7349-92f1-03719882e9c2', 1, 'attempt', 'pending', NULL, 6, 1798255751005, '26676-82f136f6', 'a2ba5b53f5ba4462', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798255751736913934, '01a2b065-311c-71e5-b9f1-e32a4de7ca5a', 1, 'attempt', 'completed', 201, 29, 1798255751501, '26676-82f136f6', 'cf6adcb15e3bc873', NULL);
INSERT INTO public.booking_system VALUES (1, 'http://127.0.0.1:18421', NULL);
INSERT INTO public.daily_count VALUES (20813, 'cancellations', 1);
INSERT INTO public.daily_count VALUES (20813, 'changes', 1);
INSERT INTO public.daily_count VALUES (20813, 'refusals/sold_out', 1);
INSERT INTO public.daily_count VALUES (20813, 'unknown outcomes settled/not carried out, said an operator', 1);
INSERT INTO public.daily_count VALUES (20813, 'unknown outcomes', 3);
INSERT INTO public.daily_count VALUES (20813, 'bookings', 4);
INSERT INTO public.idempotency_key VALUES ('\x44d792d4482af1ca5fb1bc73e36d2e0240e70981cae1b493058f6311bc0af1e6', 'acme', 'createReservation', 1, '\xbce8d119b09934c3fdf9b004ef322e6336032ac77344628108eb3e5d32feff91', '\x7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2b065-1c46-74ae-974c-c3849cad646b', '01a2b065-1c46-74ae-974c-c3849cad646b', 'completed', 1, 'f76b220c-5fbd-4a07-a5a1-89cdf637181a', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2b065-1c46-74ae-974c-c3849cad646b', '"ae9691f46779f1aa4fe0064840675b02"', '\x7b226964223a2230316132623036352d316334362d373461652d393734632d633338343963616436343662222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d396137323861633231326165222c22637265617465645f6174223a22323032362d31322d32365430333a32393a30362e3132355a222c22757064617465645f6174223a22323032362d31322d32365430333a32393a30362e3132355a227d', 1798255746125, 1798255746138, 2109295746138, NULL);
INSERT INTO public.idempotency_key VALUES ('\x9cbf7d1bb5d2494a3e1337d075ee3bb8f51ea29f620832c28f98247d3376ac87', 'acme', 'changeReservation', 1, '\x3d8044028ca807d816d1219b5f8104d1467903bc84e34f8fedb1f9c1993c93fe', '\x7b227175616e74697479223a337d', '\x7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90227d', '01a2b065-1c46-74ae-974c-c3849cad646b', '01a2b065-1c67-70b2-b1ae-a528e9f023cc', 'completed', 1, '5fb1f58f-6514-4ba3-818e-407308af8cc9', NULL, NULL, NULL, NULL, 0, 200, 'application/json', NULL, '"4d28bec2c9827ac3f0f20a867b81f9fd"', '\x7b226964223a2230316132623036352d316334362d373461652d393734632d633338343963616436343662222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d396137323861633231326165222c22637265617465645f6174223a22323032362d31322d32365430333a32393a30362e3132355a222c22757064617465645f6174223a22323032362d31322d32365430333a32393a30362e3135335a227d', 1798255746153, 1798255746176, 2109295746176, NULL);
INSERT INTO public.idempotency_key VALUES ('\xa6f1dafd2fbfd9bfd909004190a03e0c7e89673ec44bcb9b3403b76bccc6df64', 'acme', 'createReservation', 1, '\x1b4c005100a04d3bfe8a242072b98b5d8d325f6b8651d6bd95bad9dd9f645848', '\x7b226974656d5f636f6465223a22524f4f4d2d313032222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2b065-1c88-7586-8ce2-3ac41cd2658a', '01a2b065-1c88-7586-8ce2-3ac41cd2658a', 'completed', 1, 'd8b17179-a064-4c42-990d-7ee612101e37', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2b065-1c88-7586-8ce2-3ac41cd2658a', '"39265d95937b9647539fb9be538b0b3f"', '\x7b226964223a2230316132623036352d316338382d373538362d386365322d336163343163643236353861222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313032222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d363631666661333630356262222c22637265617465645f6174223a22323032362d31322d32365430333a32393a30362e3138375a222c22757064617465645f6174223a22323032362d31322d32365430333a32393a30362e3138375a227d', 1798255746187, 1798255746196, 2109295746196, NULL);
INSERT INTO public.idempotency_key VALUES ('\x10a0bfb84d86b6e0f00f3b5073e8154bcf979d7cf0522156f65e07bc81abadac', 'acme', 'cancelReservation', 1, '\x48896438616e946883a438931ac186855eb7dcfa6c8f20818769da9142ea831f', '\x6e756c6c', NULL, '01a2b065-1c88-7586-8ce2-3ac41cd2658a', '01a2b065-1ca3-7353-ac20-36ba889c180c', 'completed', 1, '82d5fd98-7cc7-4d34-919d-a750a7620995', NULL, NULL, NULL, NULL, 0, 204, NULL, NULL, NULL, '\x', 1798255746216, 1798255746232, 2109295746232, NULL);
INSERT INTO public.idempotency_key VALUES ('\x510dfdb3a11f6216df326732197054babe260d176d32ac7d03afc7df30d9ff27', 'acme', 'createReservation', 1, '\x42624da2cbe987f023e258aaca73a75aa504101ba2310168ce53a07a92a2051a', '\x7b226974656d5f636f6465223a22534f4c442d4f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2b065-1cbc-7026-84ba-b0360dd48bd6', '01a2b065-1cbc-7026-84ba-b0360dd48bd6', 'completed', 1, '23688239-cf11-42a4-b8b9-43c43963716a', NULL, NULL, NULL, NULL, 0, 422, 'application/problem+json', NULL, NULL, '\x7b2274797065223a222f70726f626c656d732f626f6f6b696e672d72656a6563746564222c227469746c65223a22426f6f6b696e672072656a6563746564222c22737461747573223a3432322c2264657461696c223a2254686520626f6f6b696e672073797374656d20726566757365642074686973207265717565737420666f7220676f6f642e2053656e64696e6720697420616761696e206769766573207468697320616e7377657220616761696e2e222c22696e7374616e6365223a222f7265736572766174696f6e732f30316132623036352d316362632d373032362d383462612d623033363064643438626436222c22636f6465223a22626f6f6b696e672d72656a6563746564222c227265747279223a226e65766572222c22726561736f6e223a22736f6c645f6f7574222c22726561736f6e5f74657874223a22546865206974656d20697320736f6c64206f75742e227d', 1798255746251, 1798255746261, 2109295746261, NULL);
INSERT INTO public.idempotency_key VALUES ('\x5aff4fde66bb26436024ee0d3f773cddd283bb9e2aaf16849f2dd13c12f469a2', 'acme', 'createReservation', 1, '\x0ff1378920149b29d7c3b6e05456e2ce139cfcc1c644b4f1c5b3b0e04a23e7bb', '\x7b226974656d5f636f6465223a2244524f50222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2b065-1cdf-764d-8c64-28fba0b8ff66', '01a2b065-1cdf-764d-8c64-28fba0b8ff66', 'outcome_unknown', 2, '771dc6c2-0201-47cf-877f-8c63c7adf5e6', NULL, NULL, 1798255746283, NULL, 1, NULL, NULL, NULL, NULL, NULL, 1798255746273, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\xa8cb308c25f80ceb9aa97ddf0a3d6c0e8f1e1a4296c4c67f46bba3dc638f5f9c', 'acme', 'createReservation', 1, '\x7b5c9f7443ecfebcec994f14f164eccb6d48d6827436d44189f2ff175f0a71cc', '\x7b226974656d5f636f6465223a2254494d454f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2b065-1d00-7363-be82-ac9ef4e8629c', '01a2b065-1d00-7363-be82-ac9ef4e8629c', 'released', 2, '771dc6c2-0201-47cf-877f-8c63c7adf5e6', NULL, NULL, NULL, NULL, 0, NULL, NULL, NULL, NULL, NULL, 1798255746305, NULL, 2109295750906, NULL);
INSERT INTO public.idempotency_key VALUES ('\xafc6bcf0ec0e2cecb57db683ecba501668ef3486c30d415859a6b6e2171f4aa0', 'acme', 'createReservation', 1, '\x0eff9b0cfeac11aff6eedc0a29d7168ac2b74b522892dde2820e5f201d464746', '\x7b22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313034222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2b065-2f2b-7340-a7f3-c27799e73a8a', '01a2b065-2f2b-7340-a7f3-c27799e73a8a', 'completed', 1, 'c7600d60-7b3a-4c35-b5e9-437460d0883e', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2b065-2f2b-7340-a7f3-c27799e73a8a', '"fb82a437a67c6eb445d247daff831dd3"', '\x7b226964223a2230316132623036352d326632622d373334302d613766332d633237373939653733613861222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313034222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d366536623933366466623661222c22637265617465645f6174223a22323032362d31322d32365430333a32393a31302e3936315a222c22757064617465645f6174223a22323032362d31322d32365430333a32393a31302e3936315a227d', 1798255750961, 1798255750978, 2109295750978, NULL);
INSERT INTO public.idempotency_key VALUES ('\xc9a4fe9287d2146e78945bf3d0744f0815180fe9945bf5ca9db9d78d6d34cd74', 'acme', 'createReservation', 1, '\xb99784d5ceccac76e5fb9761acad88635f6f7e5ac1a52075ee743f85968df7c9', '\x7b22636c69656e745f7265666572656e6365223a226f726465722d756e6b6e6f776e222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a2244524f50222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2b065-2f51-7349-92f1-03719882e9c2', '01a2b065-2f51-7349-92f1-03719882e9c2', 'outcome_unknown', 2, 'fa0cb42c-68a2-4c91-8610-81f4dbf5ea27', NULL, NULL, 1798255750998, NULL, 1, NULL, NULL, NULL, NULL, NULL, 1798255750995, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x2b3e522acedaf1592b731da74c3bedad7f7a93f552c37b7a8a4759bb733831c9', 'acme', 'createReservation', 1, '\xe11a5ba736cc57a28bd36d8ac2354c618be6cb2bd3c07e5983021d270c18bf17', '\x7b22636c69656e745f7265666572656e6365223a226f726465722d3137222c226974656d5f636f6465223a22524f4f4d2d313033222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2b065-311c-71e5-b9f1-e32a4de7ca5a', '01a2b065-311c-71e5-b9f1-e32a4de7ca5a', 'completed', 1, '0b4bf3d1-3afb-4ac8-a22d-16117c899cbb', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2b065-311c-71e5-b9f1-e32a4de7ca5a', '"0650c45e8c502bcb1a9d4947d54d7fbb"', '\x7b226964223a2230316132623036352d333131632d373165352d623966312d653332613464653763613561222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313033222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d3137222c22626f6f6b696e675f6964223a22424b2d356431663633303161336362222c22637265617465645f6174223a22323032362d31322d32365430333a32393a31312e3436385a222c22757064617465645f6174223a22323032362d31322d32365430333a32393a31312e3436385a227d', 1798255751468, 1798255751487, 2109295751487, NULL);
INSERT INTO public.idempotency_key VALUES ('\xab89189a4cda9dc3bd3640feb96077b3fd1cc886877fc666bad1594925ecc8bd', 'acme', 'createReservation', 1, '\xd87c29dd964785ee6433564c5a468d1540687788714e4707c14a36577b39b2ce', '\x7b226974656d5f636f6465223a22534c4f572d3630222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2b065-3152-749d-bbcb-6c8e424c21d1', '01a2b065-3152-749d-bbcb-6c8e424c21d1', 'in_progress', 1, 'd205fba7-6fed-49cd-a194-811b31d54984', 1798255781511, NULL, NULL, NULL, 0, NULL, NULL, NULL, NULL, NULL, 1798255751511, NULL, NULL, NULL);
INSERT INTO public.job_run VALUES ('release-stale-leases', 1798255751205, '27133-cc42b2c9');
INSERT INTO public.operator_action OVERRIDING SYSTEM VALUE VALUES (1798255750912376123, 1798255750912, '01a2b065-1d00-7363-be82-ac9ef4e8629c', 'acme', 2, 'not booked', 'sample', 'operator');
INSERT INTO public.reservation VALUES ('01a2b065-1c46-74ae-974c-c3849cad646b', 'acme', 'confirmed', 'ROOM-101', 3, '花子', NULL, NULL, 'late, "quiet"', 'BK-9a728ac212ae', 2, NULL, 1798255746125, 1798255746153, NULL, NULL);
INSERT INTO public.reservation VALUES ('01a2b065-1c88-7586-8ce2-3ac41cd2658a', 'acme', 'cancelled', 'ROOM-102', 1, '花子', NULL, NULL, 'late, "quiet"', 'BK-661ffa3605bb', 2, NULL, 1798255746187, 1798255746216, NULL, NULL);
INSERT INTO public.reservation VALUES ('01a2b065-2f2b-7340-a7f3-c27799e73a8a', 'acme', 'confirmed', 'ROOM-104', 1, '花子', NULL, NULL, 'late, "quiet"', 'BK-6e6b936dfb6a', 1, NULL, 1798255750961, 1798255750961, 'order-booked', '{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}');
INSERT INTO public.reservation VALUES ('01a2b065-311c-71e5-b9f1-e32a4de7ca5a', 'acme', 'confirmed', 'ROOM-103', 1, '花子', NULL, NULL, 'late, "quiet"', 'BK-5d1f6301a3cb', 1, NULL, 1798255751468, 1798255751468, 'order-17', NULL);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000001_create_idempotency_key', 1798255744);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000002_create_reservation', 1798255744);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000003_create_api_token', 1798255744);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000004_create_job_run', 1798255744);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000005_create_attempt_journal', 1798255744);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000006_create_operator_action', 1798255744);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000007_sort_text_by_its_bytes', 1798255744);
INSERT INTO public.seaql_migrations VALUES ('m20261217_000008_create_booking_reference', 1798255744);
INSERT INTO public.seaql_migrations VALUES ('m20261217_000009_add_trace', 1798255744);
INSERT INTO public.seaql_migrations VALUES ('m20261217_000010_create_api_token_use', 1798255744);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000014_create_daily_count', 1798255744);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000015_add_client_reference', 1798255744);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000016_create_webhook', 1798255744);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000017_check_by_function', 1798255744);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000018_write_events_by_statement', 1798255744);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000019_index_cancelled_reservations', 1798255744);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000020_find_tables_beside_triggers', 1798255744);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000021_drop_hash_indexes', 1798255744);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000025_create_booking_system', 1798255744);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000027_keep_events_of_disabled_webhooks', 1798255744);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000029_add_extras', 1798255744);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000031_add_mapping', 1798255744);
INSERT INTO public.webhook OVERRIDING SYSTEM VALUE VALUES (1, 'acme', 'http://127.0.0.1:18422/events', 'whsec_Yh6RLoFIR99GDGb5e99OFGtRUPfdr/XELqvxn5S1hKw=', NULL, NULL, 0, 1798255751421, NULL, NULL);
INSERT INTO public.webhook_event OVERRIDING SYSTEM VALUE VALUES (1, 1, 'reservation.confirmed', 'createReservation', '01a2b065-311c-71e5-b9f1-e32a4de7ca5a', '01a2b065-311c-71e5-b9f1-e32a4de7ca5a', 'order-17', 1798255751487, 0, 1798255751487, NULL, NULL);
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
ALTER TABLE ONLY public.daily_count
    ADD CONSTRAINT daily_count_pkey PRIMARY KEY (day, name);
ALTER TABLE public.idempotency_key
    ADD CONSTRAINT idempotency_key_is_valid CHECK (public.idempotency_key_is_valid(digest, operation, fingerprint, change_to, reservation_id, reference, state, attempt, lease_token, lease_until_ms, lease_ended_at_ms, next_look_at_ms, looks, answer_status, answer_content_type, answer_body, completed_at_ms, expires_at_ms)) NOT VALID;
ALTER TABLE ONLY public.idempotency_key
    ADD CONSTRAINT idempotency_key_pkey PRIMARY KEY (digest);
ALTER TABLE ONLY public.operator_action
    ADD CONSTRAINT operator_action_pkey PRIMARY KEY (id);
ALTER TABLE public.reservation
    ADD CONSTRAINT reservation_is_valid CHECK (public.reservation_is_valid(status, quantity, starts_at_us, ends_at_us, version)) NOT VALID;
ALTER TABLE ONLY public.webhook_event
    ADD CONSTRAINT webhook_event_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.webhook
    ADD CONSTRAINT webhook_pkey PRIMARY KEY (id);
CREATE INDEX attempt_journal_at_idx ON public.attempt_journal USING btree (at_ms);
CREATE INDEX attempt_journal_reference_idx ON public.attempt_journal USING btree (reference);
CREATE INDEX booking_reference_reservation_idx ON public.booking_reference USING btree (reservation_id);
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
CREATE UNIQUE INDEX seaql_migrations_version_c_idx ON public.seaql_migrations USING btree (version COLLATE "C");
ALTER TABLE ONLY public.seaql_migrations REPLICA IDENTITY USING INDEX seaql_migrations_version_c_idx;
CREATE INDEX webhook_event_due_idx ON public.webhook_event USING btree (webhook_id, next_attempt_at_ms) WHERE (next_attempt_at_ms IS NOT NULL);
CREATE INDEX webhook_event_order_idx ON public.webhook_event USING btree (webhook_id, reservation_id COLLATE "C", id) WHERE (next_attempt_at_ms IS NOT NULL);
CREATE INDEX webhook_event_waiting_idx ON public.webhook_event USING btree (id) WHERE (next_attempt_at_ms IS NOT NULL);
CREATE TRIGGER reservation_client_reference BEFORE INSERT ON public.reservation FOR EACH ROW WHEN ((new.client_reference = ''::text)) EXECUTE FUNCTION public.reservation_client_reference();
CREATE TRIGGER webhook_count BEFORE INSERT ON public.webhook FOR EACH STATEMENT EXECUTE FUNCTION public.webhook_count();
CREATE TRIGGER webhook_event AFTER UPDATE ON public.idempotency_key REFERENCING OLD TABLE AS keys_before NEW TABLE AS keys_after FOR EACH STATEMENT EXECUTE FUNCTION public.webhook_event();
CREATE TRIGGER webhook_watch AFTER INSERT OR DELETE OR UPDATE OF account ON public.webhook FOR EACH ROW EXECUTE FUNCTION public.webhook_watch();
ALTER TABLE public.webhook ENABLE ALWAYS TRIGGER webhook_watch;
