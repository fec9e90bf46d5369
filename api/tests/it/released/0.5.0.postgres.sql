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
CREATE TABLE public.closed_order (
    digest bytea NOT NULL,
    account text NOT NULL,
    client_reference text NOT NULL,
    closed_at_ms bigint NOT NULL,
    closings bigint DEFAULT 1 NOT NULL,
    next_check_at_ms bigint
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
    trace text,
    unsent_attempt bigint,
    unsent_version bigint,
    unsent_failed_at_ms bigint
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
    extras text,
    noted_changes bigint,
    changed_members bigint,
    changed_at_ms bigint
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
INSERT INTO public.api_token VALUES ('\x0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be', 'acme', 'client', 1798313091556, NULL);
INSERT INTO public.api_token_use VALUES ('\x0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be', 4512183763739085699, 1798313092359);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798313092632868350, '01a2b3d0-24fd-75ef-997a-25061de3110d', 1, 'attempt', 'completed', 201, 15, 1798313092385, '7469-7acdd455', '2ec231c7dd2f97e2', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798313092632868351, '01a2b3d0-2551-7317-ba8c-aca1a210e4b0', 1, 'attempt', 'completed', 200, 13, 1798313092459, '7469-7acdd455', 'c3f8f58889df175c', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798313092632868352, '01a2b3d0-258f-723a-9b7e-ccfc66bad9c7', 1, 'attempt', 'completed', 201, 16, 1798313092521, '7469-7acdd455', 'a29f3616589cc90f', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798313092632868353, '01a2b3d0-25cf-71f9-b7aa-319da50f591b', 1, 'attempt', 'completed', 200, 10, 1798313092580, '7469-7acdd455', '44f76c2e60a46e59', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798313092632868354, '01a2b3d0-2601-7415-9c7a-a1078215204a', 1, 'book', 'refused', 409, 5, 1798313092626, '7469-7acdd455', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798313092632868355, '01a2b3d0-2601-7415-9c7a-a1078215204a', 1, 'attempt', 'completed', NULL, 8, 1798313092629, '7469-7acdd455', 'ece90fd8e363bfb9', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798313092906646412, '01a2b3d0-2626-7271-831a-9a06ef987bd6', 1, 'book', 'unknown: the connection broke', NULL, 4, 1798313092655, '7469-7acdd455', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798313092906646413, '01a2b3d0-2626-7271-831a-9a06ef987bd6', 1, 'attempt', 'pending', NULL, 5, 1798313092656, '7469-7acdd455', '4bbd23424920e00d', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798313096948413640, '01a2b3d0-264c-7027-b962-97b1f5c6aa43', 1, 'book', 'unknown: no response in time', NULL, 4002, 1798313096690, '7469-7acdd455', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798313096948413641, '01a2b3d0-264c-7027-b962-97b1f5c6aa43', 1, 'attempt', 'pending', NULL, 4005, 1798313096693, '7469-7acdd455', 'd6d81644d4b61c5e', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798313096948413642, '01a2b3d0-3641-77d0-a0c2-7386a0c8759a', 1, 'attempt', 'completed', 201, 20, 1798313096814, '7469-7acdd455', 'f6eca147d1bc706f', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798313096948413643, '01a2b3d0-36ad-7020-8894-810785741572', 1, 'book', 'unknown: the connection broke', NULL, 9, 1798313096897, '7469-7acdd455', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798313096948413644, '01a2b3d0-36ad-7020-8894-810785741572', 1, 'attempt', 'pending', NULL, 14, 1798313096901, '7469-7acdd455', 'eb50c41a3cb9e4dd', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798313097271038472, '01a2b3d0-3706-760d-86c3-3bfcfc51726d', 1, 'attempt', 'completed', 201, 27, 1798313097022, '7469-7acdd455', '44cc557f36ca3bf5', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798313097271038473, '01a2b3d0-378b-71ef-bf20-3b706b339951', 1, 'attempt', 'completed', 200, 40, 1798313097153, '7469-7acdd455', '0813fbfabe3d8535', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798313098496117849, '01a2b3d0-264c-7027-b962-97b1f5c6aa43', 2, 'attempt', 'pending', NULL, 11, 1798313098428, '7798-5cf2d48a', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798313098496117850, '01a2b3d0-2626-7271-831a-9a06ef987bd6', 2, 'attempt', 'pending', NULL, 14, 1798313098429, '7798-5cf2d48a', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798313098496117851, '01a2b3d0-36ad-7020-8894-810785741572', 2, 'attempt', 'pending', NULL, 50, 1798313098472, '7798-5cf2d48a', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798313099100275464, '01a2b3d0-3e44-74be-b10e-488770a3ca6f', 1, 'attempt', 'completed', 201, 26, 1798313098864, '7469-7acdd455', 'ca27f52bae5dcd66', NULL);
INSERT INTO public.booking_system VALUES (1, 'http://127.0.0.1:18411', NULL);
INSERT INTO public.closed_order VALUES ('\x5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d', 'acme', 'order-cancelled', 1798313097078, 1, NULL);
INSERT INTO public.closed_order VALUES ('\xd14243be793f9faaf5586feeb5186da0cca1772210e4b163c5f110577a1a4803', 'acme', 'order-closed', 1798313097194, 1, NULL);
INSERT INTO public.daily_count VALUES (20813, 'changes', 1);
INSERT INTO public.daily_count VALUES (20813, 'refusals/sold_out', 1);
INSERT INTO public.daily_count VALUES (20813, 'cancellations', 2);
INSERT INTO public.daily_count VALUES (20813, 'unknown outcomes', 3);
INSERT INTO public.daily_count VALUES (20813, 'unknown outcomes settled/not carried out, said an operator', 1);
INSERT INTO public.daily_count VALUES (20813, 'bookings', 5);
INSERT INTO public.idempotency_key VALUES ('\x44d792d4482af1ca5fb1bc73e36d2e0240e70981cae1b493058f6311bc0af1e6', 'acme', 'createReservation', 1, '\xbce8d119b09934c3fdf9b004ef322e6336032ac77344628108eb3e5d32feff91', '\x7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2b3d0-24fd-75ef-997a-25061de3110d', '01a2b3d0-24fd-75ef-997a-25061de3110d', 'completed', 1, '7fbaaf39-1e66-4373-9703-af1086df5365', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2b3d0-24fd-75ef-997a-25061de3110d', '"92b599e19ca25f5b2276d0501cedc2c0"', '\x7b226964223a2230316132623364302d323466642d373565662d393937612d323530363164653331313064222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d363231633963373363346436222c22637265617465645f6174223a22323032362d31322d32365431393a32343a35322e3335365a222c22757064617465645f6174223a22323032362d31322d32365431393a32343a35322e3335365a227d', 1798313092356, 1798313092378, 2109353092378, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x9cbf7d1bb5d2494a3e1337d075ee3bb8f51ea29f620832c28f98247d3376ac87', 'acme', 'changeReservation', 1, '\xb305a4144512936a47cc9a8c5fca83440cfbe3c02b016326e75e8b23d4245715', '\x7b227175616e74697479223a337d', '\x7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90227d', '01a2b3d0-24fd-75ef-997a-25061de3110d', '01a2b3d0-2551-7317-ba8c-aca1a210e4b0', 'completed', 1, 'a4b5bdc2-00b6-4a93-9d76-2ff99d64f890', NULL, NULL, NULL, NULL, 0, 200, 'application/json', NULL, '"1881d8ba988c9d3fee7c114dca99c346"', '\x7b226964223a2230316132623364302d323466642d373565662d393937612d323530363164653331313064222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d363231633963373363346436222c22637265617465645f6174223a22323032362d31322d32365431393a32343a35322e3335365a222c22757064617465645f6174223a22323032362d31322d32365431393a32343a35322e3433355a227d', 1798313092435, 1798313092453, 2109353092453, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\xa6f1dafd2fbfd9bfd909004190a03e0c7e89673ec44bcb9b3403b76bccc6df64', 'acme', 'createReservation', 1, '\x1b4c005100a04d3bfe8a242072b98b5d8d325f6b8651d6bd95bad9dd9f645848', '\x7b226974656d5f636f6465223a22524f4f4d2d313032222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2b3d0-258f-723a-9b7e-ccfc66bad9c7', '01a2b3d0-258f-723a-9b7e-ccfc66bad9c7', 'completed', 1, 'b48714f9-c5e6-49bc-829f-a8a6548e0eaa', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2b3d0-258f-723a-9b7e-ccfc66bad9c7', '"b79b9d75240f956a76c7d68d12ba6d82"', '\x7b226964223a2230316132623364302d323538662d373233612d396237652d636366633636626164396337222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313032222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d323764633236613466363461222c22637265617465645f6174223a22323032362d31322d32365431393a32343a35322e3439375a222c22757064617465645f6174223a22323032362d31322d32365431393a32343a35322e3439375a227d', 1798313092497, 1798313092514, 2109353092514, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\xd7599cf89d52ed6d551372273ce7e371f8b9dcdd6fe5621c33ce999d11fbc2d7', 'acme', 'cancelReservation', 1, '\xcd0272597223cff14f17637e0341a54cc1d2ef654024e252f7123dbe7db232d0', '\x6e756c6c', NULL, '01a2b3d0-258f-723a-9b7e-ccfc66bad9c7', '01a2b3d0-25cf-71f9-b7aa-319da50f591b', 'completed', 1, '4e12d9b2-96d3-4a46-8cd4-7f4877554ada', NULL, NULL, NULL, NULL, 0, 204, NULL, NULL, NULL, '\x', 1798313092564, 1798313092574, 2109353092574, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x510dfdb3a11f6216df326732197054babe260d176d32ac7d03afc7df30d9ff27', 'acme', 'createReservation', 1, '\x42624da2cbe987f023e258aaca73a75aa504101ba2310168ce53a07a92a2051a', '\x7b226974656d5f636f6465223a22534f4c442d4f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2b3d0-2601-7415-9c7a-a1078215204a', '01a2b3d0-2601-7415-9c7a-a1078215204a', 'completed', 1, 'c65a1859-5eaf-4f38-8801-bac3b3f0ac52', NULL, NULL, NULL, NULL, 0, 422, 'application/problem+json', NULL, NULL, '\x7b2274797065223a222f70726f626c656d732f626f6f6b696e672d72656a6563746564222c227469746c65223a22426f6f6b696e672072656a6563746564222c22737461747573223a3432322c2264657461696c223a2254686520626f6f6b696e672073797374656d20726566757365642074686973207265717565737420666f7220676f6f642e2053656e64696e6720697420616761696e206769766573207468697320616e7377657220616761696e2e222c22696e7374616e6365223a222f7265736572766174696f6e732f30316132623364302d323630312d373431352d396337612d613130373832313532303461222c22636f6465223a22626f6f6b696e672d72656a6563746564222c227265747279223a226e65766572222c22726561736f6e223a22736f6c645f6f7574222c22726561736f6e5f74657874223a22546865206974656d20697320736f6c64206f75742e227d', 1798313092614, 1798313092623, 2109353092623, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\xafc6bcf0ec0e2cecb57db683ecba501668ef3486c30d415859a6b6e2171f4aa0', 'acme', 'createReservation', 1, '\x0eff9b0cfeac11aff6eedc0a29d7168ac2b74b522892dde2820e5f201d464746', '\x7b22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313034222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2b3d0-3641-77d0-a0c2-7386a0c8759a', '01a2b3d0-3641-77d0-a0c2-7386a0c8759a', 'completed', 1, 'f0737d6b-1b61-4841-a1f9-30aba551e0b6', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2b3d0-3641-77d0-a0c2-7386a0c8759a', '"65e7ccd9ce9319105615340a6164859e"', '\x7b226964223a2230316132623364302d333634312d373764302d613063322d373338366130633837353961222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313034222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d323137383735376363396637222c22637265617465645f6174223a22323032362d31322d32365431393a32343a35362e3738385a222c22757064617465645f6174223a22323032362d31322d32365431393a32343a35362e3738385a227d', 1798313096788, 1798313096807, 2109353096807, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d', 'acme', 'createReservation', 1, '\x4921730fdc2fc9b157b7555fdc5dfc9d608e57401494abda838615bc9f8e9d0b', '\x7b22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313035222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2b3d0-3706-760d-86c3-3bfcfc51726d', '01a2b3d0-3706-760d-86c3-3bfcfc51726d', 'completed', 1, 'a3283cd3-4816-45f3-ba71-d5774782ef28', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2b3d0-3706-760d-86c3-3bfcfc51726d', '"6a5edba98a7f90d254eb62a3ac63870a"', '\x7b226964223a2230316132623364302d333730362d373630642d383663332d336266636663353137323664222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313035222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d373539376138343563636632222c22637265617465645f6174223a22323032362d31322d32365431393a32343a35362e3938365a222c22757064617465645f6174223a22323032362d31322d32365431393a32343a35362e3938365a227d', 1798313096986, 1798313097016, 2109353097016, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\xafeaa4782a2ba755a011c8b4ed3905465d213e64d1647540214539bb02c31f65', 'acme', 'cancelReservation', 1, '\x429af3255166270b78a14adaeda6e3ec4721474b3651bec31442ef7609bdc319', '\x6e756c6c', NULL, '01a2b3d0-3706-760d-86c3-3bfcfc51726d', '01a2b3d0-378b-71ef-bf20-3b706b339951', 'completed', 1, '801dc920-2efd-4a31-a852-5845d99bf79a', NULL, NULL, NULL, NULL, 0, 204, NULL, NULL, NULL, '\x', 1798313097104, 1798313097140, 2109353097140, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x5aff4fde66bb26436024ee0d3f773cddd283bb9e2aaf16849f2dd13c12f469a2', 'acme', 'createReservation', 1, '\x0ff1378920149b29d7c3b6e05456e2ce139cfcc1c644b4f1c5b3b0e04a23e7bb', '\x7b226974656d5f636f6465223a2244524f50222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2b3d0-2626-7271-831a-9a06ef987bd6', '01a2b3d0-2626-7271-831a-9a06ef987bd6', 'outcome_unknown', 2, 'cb4d7553-9a07-4e04-b873-51ca88a93a8e', NULL, NULL, 1798313092649, NULL, 1, NULL, NULL, NULL, NULL, NULL, 1798313092647, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\xa8cb308c25f80ceb9aa97ddf0a3d6c0e8f1e1a4296c4c67f46bba3dc638f5f9c', 'acme', 'createReservation', 1, '\x7b5c9f7443ecfebcec994f14f164eccb6d48d6827436d44189f2ff175f0a71cc', '\x7b226974656d5f636f6465223a2254494d454f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2b3d0-264c-7027-b962-97b1f5c6aa43', '01a2b3d0-264c-7027-b962-97b1f5c6aa43', 'released', 2, 'cb4d7553-9a07-4e04-b873-51ca88a93a8e', NULL, NULL, NULL, NULL, 0, NULL, NULL, NULL, NULL, NULL, 1798313092686, NULL, 2109353098611, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\xc9a4fe9287d2146e78945bf3d0744f0815180fe9945bf5ca9db9d78d6d34cd74', 'acme', 'createReservation', 1, '\xb99784d5ceccac76e5fb9761acad88635f6f7e5ac1a52075ee743f85968df7c9', '\x7b22636c69656e745f7265666572656e6365223a226f726465722d756e6b6e6f776e222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a2244524f50222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2b3d0-36ad-7020-8894-810785741572', '01a2b3d0-36ad-7020-8894-810785741572', 'outcome_unknown', 2, 'cb4d7553-9a07-4e04-b873-51ca88a93a8e', NULL, NULL, 1798313096886, NULL, 1, NULL, NULL, NULL, NULL, NULL, 1798313096884, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x2b3e522acedaf1592b731da74c3bedad7f7a93f552c37b7a8a4759bb733831c9', 'acme', 'createReservation', 1, '\xe11a5ba736cc57a28bd36d8ac2354c618be6cb2bd3c07e5983021d270c18bf17', '\x7b22636c69656e745f7265666572656e6365223a226f726465722d3137222c226974656d5f636f6465223a22524f4f4d2d313033222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2b3d0-3e44-74be-b10e-488770a3ca6f', '01a2b3d0-3e44-74be-b10e-488770a3ca6f', 'completed', 1, '6f3a1e5a-c026-455d-90c0-30f2c53365dd', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2b3d0-3e44-74be-b10e-488770a3ca6f', '"9d0e7bd817bca8b4fee32ac5147747f8"', '\x7b226964223a2230316132623364302d336534342d373462652d623130652d343838373730613363613666222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313033222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d3137222c22626f6f6b696e675f6964223a22424b2d653164663165623963396236222c22637265617465645f6174223a22323032362d31322d32365431393a32343a35382e3832365a222c22757064617465645f6174223a22323032362d31322d32365431393a32343a35382e3832365a227d', 1798313098826, 1798313098844, 2109353098844, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\xab89189a4cda9dc3bd3640feb96077b3fd1cc886877fc666bad1594925ecc8bd', 'acme', 'createReservation', 1, '\xd87c29dd964785ee6433564c5a468d1540687788714e4707c14a36577b39b2ce', '\x7b226974656d5f636f6465223a22534c4f572d3630222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2b3d0-3eac-75c8-aa14-c74075c040dc', '01a2b3d0-3eac-75c8-aa14-c74075c040dc', 'in_progress', 1, '8d05b584-1542-4d66-9514-fc65d004db9c', 1798313128930, NULL, NULL, NULL, 0, NULL, NULL, NULL, NULL, NULL, 1798313098930, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\x568daaf83eff9ffd94e954bfe1cf1445f8b077a0d5fa5ff40cf709bf434ada75', 'acme', 'createReservation', 1, '\xc3cea9e136f478204460033dc8697ee84470950bb0a1834abcd77a6f2c6d67dc', '\x7b226974656d5f636f6465223a22524f4f4d2d313036222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2b3d0-3f0f-71b5-b3e9-afba675d6f99', '01a2b3d0-3f0f-71b5-b3e9-afba675d6f99', 'in_progress', 1, 'c1a49b43-f162-4cd7-bcc0-e938b295f0ef', 1798313129025, NULL, NULL, NULL, 0, NULL, NULL, NULL, NULL, NULL, 1798313099025, NULL, NULL, NULL, 1, 1, NULL);
INSERT INTO public.job_run VALUES ('release-stale-leases', 1798313098488, '7798-5cf2d48a');
INSERT INTO public.operator_action OVERRIDING SYSTEM VALUE VALUES (1798313098619538276, 1798313098619, '01a2b3d0-264c-7027-b962-97b1f5c6aa43', 'acme', 2, 'not booked', 'sample', 'operator');
INSERT INTO public.reservation VALUES ('01a2b3d0-24fd-75ef-997a-25061de3110d', 'acme', 'confirmed', 'ROOM-101', 3, '花子', NULL, NULL, 'late, "quiet"', 'BK-621c9c73c4d6', 2, NULL, 1798313092356, 1798313092435, NULL, NULL, 1, 1, 1798313092452);
INSERT INTO public.reservation VALUES ('01a2b3d0-258f-723a-9b7e-ccfc66bad9c7', 'acme', 'cancelled', 'ROOM-102', 1, '花子', NULL, NULL, 'late, "quiet"', 'BK-27dc26a4f64a', 2, NULL, 1798313092497, 1798313092564, NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.reservation VALUES ('01a2b3d0-3641-77d0-a0c2-7386a0c8759a', 'acme', 'confirmed', 'ROOM-104', 1, '花子', NULL, NULL, 'late, "quiet"', 'BK-2178757cc9f7', 1, NULL, 1798313096788, 1798313096788, 'order-booked', '{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}', NULL, NULL, NULL);
INSERT INTO public.reservation VALUES ('01a2b3d0-3706-760d-86c3-3bfcfc51726d', 'acme', 'cancelled', 'ROOM-105', 1, '花子', NULL, NULL, 'late, "quiet"', 'BK-7597a845ccf2', 2, NULL, 1798313096986, 1798313097104, 'order-cancelled', '{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}', NULL, NULL, NULL);
INSERT INTO public.reservation VALUES ('01a2b3d0-3e44-74be-b10e-488770a3ca6f', 'acme', 'confirmed', 'ROOM-103', 1, '花子', NULL, NULL, 'late, "quiet"', 'BK-e1df1eb9c9b6', 1, NULL, 1798313098826, 1798313098826, 'order-17', NULL, NULL, NULL, NULL);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000001_create_idempotency_key', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000002_create_reservation', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000003_create_api_token', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000004_create_job_run', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000005_create_attempt_journal', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000006_create_operator_action', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000007_sort_text_by_its_bytes', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261217_000008_create_booking_reference', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261217_000009_add_trace', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261217_000010_create_api_token_use', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000014_create_daily_count', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000015_add_client_reference', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000016_create_webhook', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000017_check_by_function', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000018_write_events_by_statement', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000019_index_cancelled_reservations', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000020_find_tables_beside_triggers', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000021_drop_hash_indexes', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000025_create_booking_system', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000027_keep_events_of_disabled_webhooks', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000029_add_extras', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261225_000031_add_mapping', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000033_add_unsent_mark', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000034_create_closed_order', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000035_index_events_of_orders', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000036_index_starts', 1798313091);
INSERT INTO public.seaql_migrations VALUES ('m20261226_000040_add_changed_members', 1798313091);
INSERT INTO public.webhook OVERRIDING SYSTEM VALUE VALUES (1, 'acme', 'http://127.0.0.1:18412/events', 'whsec_LF77Yc1pQ1CTO8CLFyqvOtpj7lxqhZRj3BddZX8jMDU=', NULL, NULL, 1, 1798313098755, NULL, NULL);
INSERT INTO public.webhook_event OVERRIDING SYSTEM VALUE VALUES (1, 1, 'reservation.confirmed', 'createReservation', '01a2b3d0-3e44-74be-b10e-488770a3ca6f', '01a2b3d0-3e44-74be-b10e-488770a3ca6f', 'order-17', 1798313098844, 0, 1798313098844, NULL, NULL);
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
ALTER TABLE ONLY public.closed_order
    ADD CONSTRAINT closed_order_pkey PRIMARY KEY (digest);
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
CREATE INDEX closed_order_check_idx ON public.closed_order USING btree (next_check_at_ms) WHERE (next_check_at_ms IS NOT NULL);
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
CREATE INDEX webhook_event_due_idx ON public.webhook_event USING btree (webhook_id, next_attempt_at_ms) WHERE (next_attempt_at_ms IS NOT NULL);
CREATE INDEX webhook_event_order_idx ON public.webhook_event USING btree (webhook_id, reservation_id COLLATE "C", id) WHERE (next_attempt_at_ms IS NOT NULL);
CREATE INDEX webhook_event_reference_idx ON public.webhook_event USING btree (webhook_id, client_reference COLLATE "C", id) WHERE ((next_attempt_at_ms IS NOT NULL) AND (client_reference IS NOT NULL));
CREATE INDEX webhook_event_waiting_idx ON public.webhook_event USING btree (id) WHERE (next_attempt_at_ms IS NOT NULL);
CREATE TRIGGER reservation_client_reference BEFORE INSERT ON public.reservation FOR EACH ROW WHEN ((new.client_reference = ''::text)) EXECUTE FUNCTION public.reservation_client_reference();
CREATE TRIGGER webhook_count BEFORE INSERT ON public.webhook FOR EACH STATEMENT EXECUTE FUNCTION public.webhook_count();
CREATE TRIGGER webhook_event AFTER UPDATE ON public.idempotency_key REFERENCING OLD TABLE AS keys_before NEW TABLE AS keys_after FOR EACH STATEMENT EXECUTE FUNCTION public.webhook_event();
CREATE TRIGGER webhook_watch AFTER INSERT OR DELETE OR UPDATE OF account ON public.webhook FOR EACH ROW EXECUTE FUNCTION public.webhook_watch();
ALTER TABLE public.webhook ENABLE ALWAYS TRIGGER webhook_watch;
