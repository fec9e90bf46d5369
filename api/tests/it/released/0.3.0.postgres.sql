SELECT pg_catalog.set_config('search_path', '', false);
CREATE FUNCTION public.idempotency_key_is_valid(digest bytea, operation text, fingerprint bytea, change_to bytea, reservation_id text, reference text, state text, attempt bigint, lease_token text, lease_until_ms bigint, lease_ended_at_ms bigint, next_look_at_ms bigint, looks bigint, answer_status bigint, answer_content_type text, answer_body bytea, completed_at_ms bigint, expires_at_ms bigint) RETURNS boolean
    LANGUAGE plpgsql IMMUTABLE
    AS $$ BEGIN RETURN ((((state = 'completed'::text) = (answer_status IS NOT NULL)) AND ((state = 'completed'::text) = (answer_body IS NOT NULL)) AND ((state = 'completed'::text) = (completed_at_ms IS NOT NULL)) AND ((answer_status IS NULL) OR ((answer_status >= 200) AND (answer_status <= 499))) AND ((answer_status IS NULL) OR (answer_status = 204) OR ((answer_content_type IS NOT NULL) AND (length(answer_body) > 0))))) AND (((attempt >= 1) AND (looks >= 0))) AND (((operation = 'changeReservation'::text) = (change_to IS NOT NULL))) AND (((length(digest) = 32) AND (length(fingerprint) = 32))) AND ((((state = 'completed'::text) AND (expires_at_ms IS NOT NULL)) OR ((state = 'released'::text) AND ((expires_at_ms IS NULL) = (next_look_at_ms IS NOT NULL))) OR ((state = ANY (ARRAY['in_progress'::text, 'outcome_unknown'::text])) AND (expires_at_ms IS NULL)))) AND (((state <> 'in_progress'::text) OR ((lease_token IS NOT NULL) AND (lease_until_ms IS NOT NULL)))) AND (((lease_ended_at_ms IS NULL) OR (state = 'in_progress'::text))) AND (((lease_until_ms IS NULL) OR (lease_token IS NOT NULL))) AND (((next_look_at_ms IS NULL) OR (state = ANY (ARRAY['released'::text, 'outcome_unknown'::text])))) AND (((state <> ALL (ARRAY['completed'::text, 'released'::text])) OR (lease_until_ms IS NULL))) AND ((operation = ANY (ARRAY['createReservation'::text, 'changeReservation'::text, 'cancelReservation'::text]))) AND (((operation = 'createReservation'::text) = (reference = reservation_id))) AND ((state = ANY (ARRAY['in_progress'::text, 'completed'::text, 'released'::text, 'outcome_unknown'::text]))); END $$;
CREATE FUNCTION public.reservation_client_reference() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO '$user', 'public'
    AS $$ BEGIN
                    NEW.client_reference := (SELECT convert_from(request, 'UTF8')::json ->> 'client_reference'
                        FROM idempotency_key WHERE reference COLLATE "C" = NEW.id);
                    RETURN NEW;
                END $$;
CREATE FUNCTION public.reservation_is_valid(status text, quantity bigint, starts_at_us bigint, ends_at_us bigint, version bigint) RETURNS boolean
    LANGUAGE plpgsql IMMUTABLE
    AS $$ BEGIN RETURN (((starts_at_us IS NULL) OR (ends_at_us IS NULL) OR (ends_at_us > starts_at_us))) AND (((quantity >= 1) AND (quantity <= 2147483647))) AND ((status = ANY (ARRAY['confirmed'::text, 'cancelled'::text]))) AND ((version >= 1)); END $$;
CREATE FUNCTION public.webhook_count() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO '$user', 'public'
    AS $$ BEGIN
                    PERFORM setval('webhook_id_seq', last.id) FROM (SELECT max(id) AS id FROM webhook) AS last
                        WHERE last.id > (SELECT last_value FROM webhook_id_seq);
                    RETURN NULL;
                END $$;
CREATE FUNCTION public.webhook_event() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO '$user', 'public'
    AS $$ BEGIN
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
    FROM webhook, keys_after AS key JOIN keys_before AS before USING (digest) WHERE webhook.account = key.account AND disabled_at_ms IS NULL AND key.state <> 'in_progress' AND (key.state <> 'released' OR key.next_look_at_ms IS NULL)
    AND (key.state <> before.state OR (key.state = 'released' AND before.next_look_at_ms IS NOT NULL));
                        END IF;
                        RETURN NULL;
                    END $$;
CREATE FUNCTION public.webhook_watch() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO '$user', 'public'
    SET lock_timeout TO '2s'
    AS $$ BEGIN
                        IF TG_OP = 'INSERT' THEN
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
                        IF TG_OP = 'INSERT' THEN RAISE; END IF;
                        RETURN NULL;
                    END $$;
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
    client_reference text DEFAULT ''::text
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
INSERT INTO public.api_token VALUES ('\x0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be', 'acme', 'client', 1798224445987, NULL);
INSERT INTO public.api_token_use VALUES ('\x0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be', 4555499153170287168, 1798224447470);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798224447755585924, '01a2ae87-87e7-70c9-89bd-bd007b82fb68', 1, 'attempt', 'completed', 201, 49, 1798224447536, '727-cf116341', 'fc5902db41763511', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798224448543391860, '01a2ae87-8b08-758b-86db-eb55f585e787', 1, 'attempt', 'completed', 200, 6, 1798224448281, '727-cf116341', '2f2f5e681c25e0f2', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798224448543391861, '01a2ae87-8b74-7353-acd4-8989044c1151', 1, 'attempt', 'completed', 201, 15, 1798224448398, '727-cf116341', '566535913c5e7580', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798224449475010828, '01a2ae87-8ec2-7020-99ba-5c505d9e3c42', 1, 'attempt', 'completed', 200, 6, 1798224449227, '727-cf116341', '96b82b0f738eef1d', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798224449475010829, '01a2ae87-8f03-70be-a963-ecf42f98082b', 1, 'book', 'refused', 409, 0, 1798224449286, '727-cf116341', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798224449475010830, '01a2ae87-8f03-70be-a963-ecf42f98082b', 1, 'attempt', 'completed', NULL, 1, 1798224449287, '727-cf116341', 'fa87887f3f3bc6d5', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798224449475010831, '01a2ae87-8f61-72ea-8e5c-d1022578b88a', 1, 'book', 'unknown: the connection broke', NULL, 12, 1798224449392, '727-cf116341', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798224449475010832, '01a2ae87-8f61-72ea-8e5c-d1022578b88a', 1, 'attempt', 'pending', NULL, 15, 1798224449395, '727-cf116341', '3698568009fdaf4c', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798224453707860147, '01a2ae87-8fa3-738a-ad79-8ae8817685c3', 1, 'book', 'unknown: no response in time', NULL, 4001, 1798224453456, '727-cf116341', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798224453707860148, '01a2ae87-8fa3-738a-ad79-8ae8817685c3', 1, 'attempt', 'pending', NULL, 4002, 1798224453457, '727-cf116341', '4c2f0e25260e6f47', NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798224456660850041, '01a2ae87-8fa3-738a-ad79-8ae8817685c3', 2, 'attempt', 'pending', NULL, 18, 1798224456622, '1290-1e995647', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798224456660850042, '01a2ae87-8f61-72ea-8e5c-d1022578b88a', 2, 'attempt', 'pending', NULL, 31, 1798224456635, '1290-1e995647', NULL, NULL);
INSERT INTO public.attempt_journal OVERRIDING SYSTEM VALUE VALUES (1798224461148618335, '01a2ae87-bc43-7768-9593-1efbb3cba9e7', 1, 'attempt', 'completed', 201, 32, 1798224460920, '727-cf116341', '0d032b59effe9e40', NULL);
INSERT INTO public.daily_count VALUES (20812, 'changes', 1);
INSERT INTO public.daily_count VALUES (20812, 'cancellations', 1);
INSERT INTO public.daily_count VALUES (20812, 'refusals/sold_out', 1);
INSERT INTO public.daily_count VALUES (20812, 'unknown outcomes', 2);
INSERT INTO public.daily_count VALUES (20812, 'unknown outcomes settled/not carried out, said an operator', 1);
INSERT INTO public.daily_count VALUES (20812, 'bookings', 3);
INSERT INTO public.idempotency_key VALUES ('\x44d792d4482af1ca5fb1bc73e36d2e0240e70981cae1b493058f6311bc0af1e6', 'acme', 'createReservation', 1, '\xbce8d119b09934c3fdf9b004ef322e6336032ac77344628108eb3e5d32feff91', '\x7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2ae87-87e7-70c9-89bd-bd007b82fb68', '01a2ae87-87e7-70c9-89bd-bd007b82fb68', 'completed', 1, '261b9694-7d06-4de7-a9f0-a0d3a4f6b771', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2ae87-87e7-70c9-89bd-bd007b82fb68', '"9715b44e8c8bb32a792477d4a6861e26"', '\x7b226964223a2230316132616538372d383765372d373063392d383962642d626430303762383266623638222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d656464323638396435383632222c22637265617465645f6174223a22323032362d31322d32355431383a34373a32372e3437335a222c22757064617465645f6174223a22323032362d31322d32355431383a34373a32372e3437335a227d', 1798224447473, 1798224447520, 2109264447520, NULL);
INSERT INTO public.idempotency_key VALUES ('\x9cbf7d1bb5d2494a3e1337d075ee3bb8f51ea29f620832c28f98247d3376ac87', 'acme', 'changeReservation', 1, '\x404b86873516fec194a4451a844914dfab3a9c1f6ac7374c9f6f1a5e2c115d36', '\x7b227175616e74697479223a337d', '\x7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90227d', '01a2ae87-87e7-70c9-89bd-bd007b82fb68', '01a2ae87-8b08-758b-86db-eb55f585e787', 'completed', 1, '7021f768-3ceb-41ec-ba94-9be46bf57b43', NULL, NULL, NULL, NULL, 0, 200, 'application/json', NULL, '"f388a2e3dcf0cab458014af1c2eaca01"', '\x7b226964223a2230316132616538372d383765372d373063392d383962642d626430303762383266623638222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d656464323638396435383632222c22637265617465645f6174223a22323032362d31322d32355431383a34373a32372e3437335a222c22757064617465645f6174223a22323032362d31322d32355431383a34373a32382e3236365a227d', 1798224448266, 1798224448273, 2109264448273, NULL);
INSERT INTO public.idempotency_key VALUES ('\xa6f1dafd2fbfd9bfd909004190a03e0c7e89673ec44bcb9b3403b76bccc6df64', 'acme', 'createReservation', 1, '\x1b4c005100a04d3bfe8a242072b98b5d8d325f6b8651d6bd95bad9dd9f645848', '\x7b226974656d5f636f6465223a22524f4f4d2d313032222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2ae87-8b74-7353-acd4-8989044c1151', '01a2ae87-8b74-7353-acd4-8989044c1151', 'completed', 1, 'bf3a30f3-43a8-449a-8389-cbceb96e897a', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2ae87-8b74-7353-acd4-8989044c1151', '"dc1c0c0f34fe9e1904b9841eb5e026e5"', '\x7b226964223a2230316132616538372d386237342d373335332d616364342d383938393034346331313531222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313032222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d386135333139663239366266222c22637265617465645f6174223a22323032362d31322d32355431383a34373a32382e3337335a222c22757064617465645f6174223a22323032362d31322d32355431383a34373a32382e3337335a227d', 1798224448373, 1798224448383, 2109264448383, NULL);
INSERT INTO public.idempotency_key VALUES ('\x09cac4b8ce7c33a9faabfed7741df43af952940c4d1d062985e32706a45cd0fe', 'acme', 'cancelReservation', 1, '\x1653bab222d296c0c8fd1d515bc8616363a6ee587f2ec9302c7755653cdd44fd', '\x6e756c6c', NULL, '01a2ae87-8b74-7353-acd4-8989044c1151', '01a2ae87-8ec2-7020-99ba-5c505d9e3c42', 'completed', 1, 'f312e707-c17a-43a3-bdef-bbd614a5dee1', NULL, NULL, NULL, NULL, 0, 204, NULL, NULL, NULL, '\x', 1798224449219, 1798224449226, 2109264449226, NULL);
INSERT INTO public.idempotency_key VALUES ('\x510dfdb3a11f6216df326732197054babe260d176d32ac7d03afc7df30d9ff27', 'acme', 'createReservation', 1, '\x42624da2cbe987f023e258aaca73a75aa504101ba2310168ce53a07a92a2051a', '\x7b226974656d5f636f6465223a22534f4c442d4f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2ae87-8f03-70be-a963-ecf42f98082b', '01a2ae87-8f03-70be-a963-ecf42f98082b', 'completed', 1, 'b3b368c6-ede6-4038-9974-4b016399fddb', NULL, NULL, NULL, NULL, 0, 422, 'application/problem+json', NULL, NULL, '\x7b2274797065223a222f70726f626c656d732f626f6f6b696e672d72656a6563746564222c227469746c65223a22426f6f6b696e672072656a6563746564222c22737461747573223a3432322c2264657461696c223a2254686520626f6f6b696e672073797374656d20726566757365642074686973207265717565737420666f7220676f6f642e2053656e64696e6720697420616761696e206769766573207468697320616e7377657220616761696e2e222c22696e7374616e6365223a222f7265736572766174696f6e732f30316132616538372d386630332d373062652d613936332d656366343266393830383262222c22636f6465223a22626f6f6b696e672d72656a6563746564222c227265747279223a226e65766572222c22726561736f6e223a22736f6c645f6f7574222c22726561736f6e5f74657874223a22546865206974656d20697320736f6c64206f75742e227d', 1798224449284, 1798224449286, 2109264449286, NULL);
INSERT INTO public.idempotency_key VALUES ('\x5aff4fde66bb26436024ee0d3f773cddd283bb9e2aaf16849f2dd13c12f469a2', 'acme', 'createReservation', 1, '\x0ff1378920149b29d7c3b6e05456e2ce139cfcc1c644b4f1c5b3b0e04a23e7bb', '\x7b226974656d5f636f6465223a2244524f50222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2ae87-8f61-72ea-8e5c-d1022578b88a', '01a2ae87-8f61-72ea-8e5c-d1022578b88a', 'outcome_unknown', 2, 'a8348ce5-1788-450f-b44c-05a3d3a6bfaa', NULL, NULL, 1798224449382, NULL, 1, NULL, NULL, NULL, NULL, NULL, 1798224449378, NULL, NULL, NULL);
INSERT INTO public.idempotency_key VALUES ('\xa8cb308c25f80ceb9aa97ddf0a3d6c0e8f1e1a4296c4c67f46bba3dc638f5f9c', 'acme', 'createReservation', 1, '\x7b5c9f7443ecfebcec994f14f164eccb6d48d6827436d44189f2ff175f0a71cc', '\x7b226974656d5f636f6465223a2254494d454f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2ae87-8fa3-738a-ad79-8ae8817685c3', '01a2ae87-8fa3-738a-ad79-8ae8817685c3', 'released', 2, 'a8348ce5-1788-450f-b44c-05a3d3a6bfaa', NULL, NULL, NULL, NULL, 0, NULL, NULL, NULL, NULL, NULL, 1798224449451, NULL, 2109264460660, NULL);
INSERT INTO public.idempotency_key VALUES ('\x2b3e522acedaf1592b731da74c3bedad7f7a93f552c37b7a8a4759bb733831c9', 'acme', 'createReservation', 1, '\xe11a5ba736cc57a28bd36d8ac2354c618be6cb2bd3c07e5983021d270c18bf17', '\x7b22636c69656e745f7265666572656e6365223a226f726465722d3137222c226974656d5f636f6465223a22524f4f4d2d313033222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2ae87-bc43-7768-9593-1efbb3cba9e7', '01a2ae87-bc43-7768-9593-1efbb3cba9e7', 'completed', 1, '750ec4d9-55c1-49c4-a683-6364f9ad79e2', NULL, NULL, NULL, NULL, 0, 201, 'application/json', '/reservations/01a2ae87-bc43-7768-9593-1efbb3cba9e7', '"91ce491d4591f1b809ddf06259a875fa"', '\x7b226964223a2230316132616538372d626334332d373736382d393539332d316566626233636261396537222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313033222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d3137222c22626f6f6b696e675f6964223a22424b2d666533373030313162363534222c22637265617465645f6174223a22323032362d31322d32355431383a34373a34302e3838345a222c22757064617465645f6174223a22323032362d31322d32355431383a34373a34302e3838345a227d', 1798224460884, 1798224460904, 2109264460904, NULL);
INSERT INTO public.idempotency_key VALUES ('\xab89189a4cda9dc3bd3640feb96077b3fd1cc886877fc666bad1594925ecc8bd', 'acme', 'createReservation', 1, '\xd87c29dd964785ee6433564c5a468d1540687788714e4707c14a36577b39b2ce', '\x7b226974656d5f636f6465223a22534c4f572d3630222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d', NULL, '01a2ae87-c481-750c-9ab0-807a9ababf92', '01a2ae87-c481-750c-9ab0-807a9ababf92', 'in_progress', 1, 'c081adaa-8afc-4e5e-bc51-c8444f4a7125', 1798224492980, NULL, NULL, NULL, 0, NULL, NULL, NULL, NULL, NULL, 1798224462980, NULL, NULL, NULL);
INSERT INTO public.job_run VALUES ('release-stale-leases', 1798224459888, '1420-e833fe4e');
INSERT INTO public.operator_action OVERRIDING SYSTEM VALUE VALUES (1798224460669633349, 1798224460669, '01a2ae87-8fa3-738a-ad79-8ae8817685c3', 'acme', 2, 'not booked', 'the booking system has none', 'uid 0');
INSERT INTO public.reservation VALUES ('01a2ae87-87e7-70c9-89bd-bd007b82fb68', 'acme', 'confirmed', 'ROOM-101', 3, '花子', NULL, NULL, 'late, "quiet"', 'BK-edd2689d5862', 2, NULL, 1798224447473, 1798224448266, NULL);
INSERT INTO public.reservation VALUES ('01a2ae87-8b74-7353-acd4-8989044c1151', 'acme', 'cancelled', 'ROOM-102', 1, '花子', NULL, NULL, 'late, "quiet"', 'BK-8a5319f296bf', 2, NULL, 1798224448373, 1798224449219, NULL);
INSERT INTO public.reservation VALUES ('01a2ae87-bc43-7768-9593-1efbb3cba9e7', 'acme', 'confirmed', 'ROOM-103', 1, '花子', NULL, NULL, 'late, "quiet"', 'BK-fe370011b654', 1, NULL, 1798224460884, 1798224460884, 'order-17');
INSERT INTO public.seaql_migrations VALUES ('m20261202_000001_create_idempotency_key', 1798224445);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000002_create_reservation', 1798224445);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000003_create_api_token', 1798224445);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000004_create_job_run', 1798224445);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000005_create_attempt_journal', 1798224445);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000006_create_operator_action', 1798224445);
INSERT INTO public.seaql_migrations VALUES ('m20261202_000007_sort_text_by_its_bytes', 1798224445);
INSERT INTO public.seaql_migrations VALUES ('m20261217_000008_create_booking_reference', 1798224445);
INSERT INTO public.seaql_migrations VALUES ('m20261217_000009_add_trace', 1798224445);
INSERT INTO public.seaql_migrations VALUES ('m20261217_000010_create_api_token_use', 1798224445);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000014_create_daily_count', 1798224445);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000015_add_client_reference', 1798224445);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000016_create_webhook', 1798224445);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000017_check_by_function', 1798224445);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000018_write_events_by_statement', 1798224445);
INSERT INTO public.seaql_migrations VALUES ('m20261220_000019_index_cancelled_reservations', 1798224445);
INSERT INTO public.webhook OVERRIDING SYSTEM VALUE VALUES (1, 'acme', 'http://127.0.0.1:42021/events', 'whsec_MOljOxdgbflkqVdqer8R8z+x/6FyVHixnwgKjaOYqHc=', NULL, NULL, 0, 1798224460804, NULL, NULL);
INSERT INTO public.webhook_event OVERRIDING SYSTEM VALUE VALUES (1, 1, 'reservation.confirmed', 'createReservation', '01a2ae87-bc43-7768-9593-1efbb3cba9e7', '01a2ae87-bc43-7768-9593-1efbb3cba9e7', 'order-17', 1798224460904, 0, 1798224460904, NULL, NULL);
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
CREATE INDEX idempotency_key_change_hash_idx ON public.idempotency_key USING hash (reservation_id) WHERE ((operation <> 'createReservation'::text) AND (state = ANY (ARRAY['in_progress'::text, 'outcome_unknown'::text])));
CREATE INDEX idempotency_key_expiry_idx ON public.idempotency_key USING btree (expires_at_ms) WHERE (expires_at_ms IS NOT NULL);
CREATE INDEX idempotency_key_lease_idx ON public.idempotency_key USING btree (lease_until_ms) WHERE (state = 'in_progress'::text);
CREATE INDEX idempotency_key_look_idx ON public.idempotency_key USING btree (next_look_at_ms) WHERE (next_look_at_ms IS NOT NULL);
CREATE UNIQUE INDEX idempotency_key_one_change_c_idx ON public.idempotency_key USING btree (reservation_id COLLATE "C") WHERE ((operation <> 'createReservation'::text) AND (state = ANY (ARRAY['in_progress'::text, 'outcome_unknown'::text])));
CREATE UNIQUE INDEX idempotency_key_reference_c_idx ON public.idempotency_key USING btree (reference COLLATE "C");
CREATE INDEX idempotency_key_reference_hash_idx ON public.idempotency_key USING hash (reference);
CREATE INDEX idempotency_key_unknown_idx ON public.idempotency_key USING btree (state) WHERE (state = 'outcome_unknown'::text);
CREATE UNIQUE INDEX job_run_job_c_idx ON public.job_run USING btree (job COLLATE "C");
ALTER TABLE ONLY public.job_run REPLICA IDENTITY USING INDEX job_run_job_c_idx;
CREATE INDEX operator_action_reference_idx ON public.operator_action USING btree (reference);
CREATE INDEX reservation_account_c_idx ON public.reservation USING btree (account COLLATE "C", id COLLATE "C");
CREATE INDEX reservation_cancelled_idx ON public.reservation USING btree (account COLLATE "C", id COLLATE "C") WHERE (status = 'cancelled'::text);
CREATE INDEX reservation_client_reference_idx ON public.reservation USING btree (account COLLATE "C", client_reference COLLATE "C", id COLLATE "C") WHERE (client_reference <> ''::text);
CREATE UNIQUE INDEX reservation_id_c_idx ON public.reservation USING btree (id COLLATE "C");
ALTER TABLE ONLY public.reservation REPLICA IDENTITY USING INDEX reservation_id_c_idx;
CREATE INDEX reservation_id_hash_idx ON public.reservation USING hash (id);
CREATE UNIQUE INDEX seaql_migrations_version_c_idx ON public.seaql_migrations USING btree (version COLLATE "C");
ALTER TABLE ONLY public.seaql_migrations REPLICA IDENTITY USING INDEX seaql_migrations_version_c_idx;
CREATE INDEX webhook_event_due_idx ON public.webhook_event USING btree (webhook_id, next_attempt_at_ms) WHERE (next_attempt_at_ms IS NOT NULL);
CREATE INDEX webhook_event_order_idx ON public.webhook_event USING btree (webhook_id, reservation_id COLLATE "C", id) WHERE (next_attempt_at_ms IS NOT NULL);
CREATE INDEX webhook_event_waiting_idx ON public.webhook_event USING btree (id) WHERE (next_attempt_at_ms IS NOT NULL);
CREATE TRIGGER reservation_client_reference BEFORE INSERT ON public.reservation FOR EACH ROW WHEN ((new.client_reference = ''::text)) EXECUTE FUNCTION public.reservation_client_reference();
CREATE TRIGGER webhook_count BEFORE INSERT ON public.webhook FOR EACH STATEMENT EXECUTE FUNCTION public.webhook_count();
CREATE TRIGGER webhook_event AFTER UPDATE ON public.idempotency_key REFERENCING OLD TABLE AS keys_before NEW TABLE AS keys_after FOR EACH STATEMENT EXECUTE FUNCTION public.webhook_event();
CREATE TRIGGER webhook_watch AFTER INSERT OR DELETE ON public.webhook FOR EACH ROW EXECUTE FUNCTION public.webhook_watch();
ALTER TABLE public.webhook ENABLE ALWAYS TRIGGER webhook_watch;
