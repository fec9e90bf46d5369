PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "seaql_migrations" ( "version" varchar NOT NULL PRIMARY KEY, "applied_at" integer NOT NULL );
INSERT INTO seaql_migrations VALUES('m20261202_000001_create_idempotency_key',1799090512);
INSERT INTO seaql_migrations VALUES('m20261202_000002_create_reservation',1799090512);
INSERT INTO seaql_migrations VALUES('m20261202_000003_create_api_token',1799090512);
INSERT INTO seaql_migrations VALUES('m20261202_000004_create_job_run',1799090512);
INSERT INTO seaql_migrations VALUES('m20261202_000005_create_attempt_journal',1799090512);
INSERT INTO seaql_migrations VALUES('m20261202_000006_create_operator_action',1799090512);
INSERT INTO seaql_migrations VALUES('m20261202_000007_sort_text_by_its_bytes',1799090512);
INSERT INTO seaql_migrations VALUES('m20261217_000008_create_booking_reference',1799090512);
INSERT INTO seaql_migrations VALUES('m20261217_000009_add_trace',1799090512);
INSERT INTO seaql_migrations VALUES('m20261217_000010_create_api_token_use',1799090512);
INSERT INTO seaql_migrations VALUES('m20261220_000014_create_daily_count',1799090512);
INSERT INTO seaql_migrations VALUES('m20261220_000015_add_client_reference',1799090512);
INSERT INTO seaql_migrations VALUES('m20261220_000016_create_webhook',1799090512);
INSERT INTO seaql_migrations VALUES('m20261220_000017_check_by_function',1799090512);
INSERT INTO seaql_migrations VALUES('m20261220_000018_write_events_by_statement',1799090512);
INSERT INTO seaql_migrations VALUES('m20261220_000019_index_cancelled_reservations',1799090512);
INSERT INTO seaql_migrations VALUES('m20261225_000020_find_tables_beside_triggers',1799090512);
INSERT INTO seaql_migrations VALUES('m20261225_000021_drop_hash_indexes',1799090512);
INSERT INTO seaql_migrations VALUES('m20261225_000025_create_booking_system',1799090512);
INSERT INTO seaql_migrations VALUES('m20261225_000027_keep_events_of_disabled_webhooks',1799090512);
INSERT INTO seaql_migrations VALUES('m20261225_000029_add_extras',1799090512);
INSERT INTO seaql_migrations VALUES('m20261225_000031_add_mapping',1799090512);
INSERT INTO seaql_migrations VALUES('m20261226_000033_add_unsent_mark',1799090512);
INSERT INTO seaql_migrations VALUES('m20261226_000034_create_closed_order',1799090512);
INSERT INTO seaql_migrations VALUES('m20261226_000035_index_events_of_orders',1799090512);
INSERT INTO seaql_migrations VALUES('m20261226_000036_index_starts',1799090512);
INSERT INTO seaql_migrations VALUES('m20261226_000040_add_changed_members',1799090512);
INSERT INTO seaql_migrations VALUES('m20261226_000041_add_doubted_reference',1799090513);
INSERT INTO seaql_migrations VALUES('m20261226_000042_add_accepted',1799090513);
INSERT INTO seaql_migrations VALUES('m20261226_000044_count_events_of_refreshes',1799090513);
INSERT INTO seaql_migrations VALUES('m20261226_000045_create_failed_cancellation',1799090513);
INSERT INTO seaql_migrations VALUES('m20261226_000046_index_orders_to_review',1799090513);
INSERT INTO seaql_migrations VALUES('m20261226_000048_add_earlier_versions',1799090513);
INSERT INTO seaql_migrations VALUES('m20261228_000050_create_server_settings',1799090513);
INSERT INTO seaql_migrations VALUES('m20261228_000051_create_broken_promise',1799090513);
INSERT INTO seaql_migrations VALUES('m20261228_000052_create_waiting_key',1799090513);
INSERT INTO seaql_migrations VALUES('m20261229_000053_add_retry_accepted_for',1799090513);
INSERT INTO seaql_migrations VALUES('m20261229_000054_add_responses_to_check',1799090513);
INSERT INTO seaql_migrations VALUES('m20261230_000058_create_origin_change',1799090513);
CREATE TABLE idempotency_key (
    digest              blob PRIMARY KEY NOT NULL,
    account             text NOT NULL,
    operation           text NOT NULL,
    fingerprint_version integer NOT NULL,
    fingerprint         blob NOT NULL,
    request             blob NOT NULL,
    change_to           blob,
    reservation_id      text NOT NULL,
    reference           text NOT NULL,
    state               text NOT NULL,
    attempt             integer NOT NULL,
    lease_token         text,
    lease_until_ms      integer,
    lease_ended_at_ms   integer,
    maybe_sent_until_ms integer,
    next_look_at_ms     integer,
    looks               integer NOT NULL DEFAULT 0,
    answer_status       integer,
    answer_content_type text,
    answer_location     text,
    answer_etag         text,
    answer_body         blob,
    created_at_ms       integer NOT NULL,
    completed_at_ms     integer,
    expires_at_ms       integer, trace text, unsent_attempt integer, unsent_version integer, unsent_failed_at_ms integer, doubted_reference text, accepted_at_ms integer, unsent_item text, parked_at_ms integer, obstacle text, was_pending integer, unchecked_refusal text,
    CONSTRAINT idempotency_key_digest CHECK (length(digest) = 32 AND length(fingerprint) = 32),
    CONSTRAINT idempotency_key_operation CHECK (operation IN ('createReservation', 'changeReservation', 'cancelReservation')),
    CONSTRAINT idempotency_key_change CHECK ((operation = 'changeReservation') = (change_to IS NOT NULL)),
    CONSTRAINT idempotency_key_reference CHECK ((operation = 'createReservation') = (reference = reservation_id)),
    CONSTRAINT idempotency_key_state CHECK (state IN ('in_progress', 'completed', 'released', 'outcome_unknown')),
    CONSTRAINT idempotency_key_attempt CHECK (attempt >= 1 AND looks >= 0),
    CONSTRAINT idempotency_key_lease CHECK (state <> 'in_progress' OR (lease_token IS NOT NULL AND lease_until_ms IS NOT NULL)),
    CONSTRAINT idempotency_key_no_lease CHECK (state NOT IN ('completed', 'released') OR lease_until_ms IS NULL),
    CONSTRAINT idempotency_key_lease_owner CHECK (lease_until_ms IS NULL OR lease_token IS NOT NULL),
    CONSTRAINT idempotency_key_lease_ended CHECK (lease_ended_at_ms IS NULL OR state = 'in_progress'),
    CONSTRAINT idempotency_key_answer CHECK (
        (state = 'completed') = (answer_status IS NOT NULL)
        AND (state = 'completed') = (answer_body IS NOT NULL)
        AND (state = 'completed') = (completed_at_ms IS NOT NULL)
        AND (answer_status IS NULL OR answer_status BETWEEN 200 AND 499)
        AND (answer_status IS NULL OR answer_status = 204 OR (answer_content_type IS NOT NULL AND length(answer_body) > 0))),
    CONSTRAINT idempotency_key_expiry CHECK (
        (state = 'completed' AND expires_at_ms IS NOT NULL)
        OR (state = 'released' AND (expires_at_ms IS NULL) = (next_look_at_ms IS NOT NULL))
        OR (state IN ('in_progress', 'outcome_unknown') AND expires_at_ms IS NULL)),
    CONSTRAINT idempotency_key_look CHECK (next_look_at_ms IS NULL OR state IN ('released', 'outcome_unknown'))
) STRICT;
INSERT INTO idempotency_key VALUES(X'76ad1b31733913c6b3ac403b37bdfbaa83ded314d045736874c29e2b7be9dcdf','local','createReservation',1,X'bce8d119b09934c3fdf9b004ef322e6336032ac77344628108eb3e5d32feff91',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e226-a4f3-7627-bcaa-db227d182330','01a2e226-a4f3-7627-bcaa-db227d182330','completed',1,'d1a51872-ebfc-4f6f-b5c7-07e1ccaaa68c',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2e226-a4f3-7627-bcaa-db227d182330','"a05e640434d31615144773ef2c1e83d9"',X'7b226964223a2230316132653232362d613466332d373632372d626361612d646232323764313832333330222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d346539636139303465343036222c22637265617465645f6174223a22323032372d30312d30345431393a32313a35332e3134375a222c22757064617465645f6174223a22323032372d30312d30345431393a32313a35332e3134375a227d',1799090513147,1799090513159,2110130513159,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'8f765afa4125dc60a440a4759fe373a2adb6d5e83a65efd51741c700ac65a371','local','createReservation',1,X'1b4c005100a04d3bfe8a242072b98b5d8d325f6b8651d6bd95bad9dd9f645848',X'7b226974656d5f636f6465223a22524f4f4d2d313032222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e226-a50d-7715-92e2-45ad4682307d','01a2e226-a50d-7715-92e2-45ad4682307d','completed',1,'7464c59b-5a1c-4ba5-b3dc-5b8e913fc56f',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2e226-a50d-7715-92e2-45ad4682307d','"993eba51bea81eabed78aa81da5651b9"',X'7b226964223a2230316132653232362d613530642d373731352d393265322d343561643436383233303764222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313032222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d386238383932353630316130222c22637265617465645f6174223a22323032372d30312d30345431393a32313a35332e3136365a222c22757064617465645f6174223a22323032372d30312d30345431393a32313a35332e3136365a227d',1799090513166,1799090513183,2110130513183,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'1884366bbba1e0fd9472d8c1b22507d12377bec53c6ca08bee37e76179c59080','local','createReservation',1,X'42624da2cbe987f023e258aaca73a75aa504101ba2310168ce53a07a92a2051a',X'7b226974656d5f636f6465223a22534f4c442d4f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e226-a528-7364-a04a-02b695aad5af','01a2e226-a528-7364-a04a-02b695aad5af','completed',1,'81a20c83-8763-47d5-9585-03b24d9c442a',NULL,NULL,NULL,NULL,0,422,'application/problem+json',NULL,NULL,X'7b2274797065223a222f70726f626c656d732f626f6f6b696e672d72656a6563746564222c227469746c65223a22426f6f6b696e672072656a6563746564222c22737461747573223a3432322c2264657461696c223a2254686520626f6f6b696e672073797374656d20726566757365642074686973207265717565737420666f7220676f6f642e2053656e64696e6720697420616761696e206769766573207468697320616e7377657220616761696e2e222c22696e7374616e6365223a222f7265736572766174696f6e732f30316132653232362d613532382d373336342d613034612d303262363935616164356166222c22636f6465223a22626f6f6b696e672d72656a6563746564222c227265747279223a226e65766572222c22726561736f6e223a22736f6c645f6f7574222c22726561736f6e5f74657874223a22546865206974656d20697320736f6c64206f75742e227d',1799090513194,1799090513200,2110130513200,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'dbab8a06445c636160a496ddf3b9e30fc4cf12cd7742fdd59e9d3380819fd67f','local','createReservation',1,X'0ff1378920149b29d7c3b6e05456e2ce139cfcc1c644b4f1c5b3b0e04a23e7bb',X'7b226974656d5f636f6465223a2244524f50222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e226-a53a-76ef-ae9b-4f178a05290b','01a2e226-a53a-76ef-ae9b-4f178a05290b','in_progress',1,'a87a84d5-130e-4edb-a4b2-338919f19c6b',1799090513216,1799090513216,1799090513214,NULL,0,NULL,NULL,NULL,NULL,NULL,1799090513211,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5c0b7056d4e72b632ee7249699e34a0d037f7e25566c0f8c65d928bea10f3fea','local','createReservation',1,X'7b5c9f7443ecfebcec994f14f164eccb6d48d6827436d44189f2ff175f0a71cc',X'7b226974656d5f636f6465223a2254494d454f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e226-a543-75a9-a4f7-8af227f7050d','01a2e226-a543-75a9-a4f7-8af227f7050d','in_progress',1,'7fad4f18-c407-479c-a218-b05859cd6eee',1799090523224,1799090523224,1799090513223,NULL,0,NULL,NULL,NULL,NULL,NULL,1799090513220,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'cea3c32d8c33a4274271fff471ce015e3ddade93fc39d168aa3dd51ab8e978e8','local','changeReservation',1,X'a85eac0a343d5e4746824c068f038605f4ecd6a5d5f43a8fd3fcb0aabb7edc1a',X'7b227175616e74697479223a337d',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90227d','01a2e226-a4f3-7627-bcaa-db227d182330','01a2e226-cc5f-76fa-ac1f-ac7d60ac38e2','completed',1,'ad8f80e1-65fc-453c-86b3-369d358d852c',NULL,NULL,NULL,NULL,0,200,'application/json',NULL,'"e94341bc98c5de6e540cf94f23be088b"',X'7b226964223a2230316132653232362d613466332d373632372d626361612d646232323764313832333330222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d346539636139303465343036222c22637265617465645f6174223a22323032372d30312d30345431393a32313a35332e3134375a222c22757064617465645f6174223a22323032372d30312d30345431393a32323a30332e3233325a227d',1799090523232,1799090523239,2110130523239,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5e2e36578c8304a298f4e295b07e344642ae630a948c6c5ee37d332c4e1a37f5','local','cancelReservation',1,X'9b66f837af200ffb12f4fcd8e13460561f45d8b2fef4ac78db8d67f548e08641',X'6e756c6c',NULL,'01a2e226-a50d-7715-92e2-45ad4682307d','01a2e226-cc6c-75d6-ae84-08238ce8d799','completed',1,'37f63593-cbf0-4c3f-8e93-1d141a30a2e4',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1799090523245,1799090523249,2110130523249,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
CREATE TABLE reservation (
    id            text PRIMARY KEY NOT NULL,
    account       text NOT NULL,
    status        text NOT NULL,
    item_code     text NOT NULL,
    quantity      integer NOT NULL,
    reserved_by   text NOT NULL,
    starts_at_us  integer,
    ends_at_us    integer,
    note          text,
    booking_id    text NOT NULL,
    version       integer NOT NULL DEFAULT 1,
    busy_until_ms integer,
    created_at_ms integer NOT NULL,
    updated_at_ms integer NOT NULL, client_reference text DEFAULT '', extras text, noted_changes integer, changed_members integer, changed_at_ms integer, earlier_versions text,
    CONSTRAINT reservation_status CHECK (status IN ('confirmed', 'cancelled')),
    CONSTRAINT reservation_quantity CHECK (quantity BETWEEN 1 AND 2147483647),
    CONSTRAINT reservation_period CHECK (starts_at_us IS NULL OR ends_at_us IS NULL OR ends_at_us > starts_at_us),
    CONSTRAINT reservation_version CHECK (version >= 1)
) STRICT;
INSERT INTO reservation VALUES('01a2e226-a4f3-7627-bcaa-db227d182330','local','confirmed','ROOM-101',3,'花子',NULL,NULL,'late, "quiet"','BK-4e9ca904e406',2,NULL,1799090513147,1799090523232,NULL,NULL,1,1,1799090523239,'[1,1799090513147,1,null,null]');
INSERT INTO reservation VALUES('01a2e226-a50d-7715-92e2-45ad4682307d','local','cancelled','ROOM-102',1,'花子',NULL,NULL,'late, "quiet"','BK-8b88925601a0',2,NULL,1799090513166,1799090523245,NULL,NULL,NULL,NULL,NULL,'[1,1799090513166,1,null,null]');
CREATE TABLE api_token (
    token_sha256  blob PRIMARY KEY NOT NULL,
    account       text NOT NULL,
    role          text NOT NULL,
    created_at_ms integer NOT NULL,
    revoked_at_ms integer,
    CONSTRAINT api_token_digest CHECK (length(token_sha256) = 32),
    CONSTRAINT api_token_account CHECK (length(account) BETWEEN 1 AND 128),
    CONSTRAINT api_token_role CHECK (role IN ('client', 'operator'))
) STRICT;
CREATE TABLE job_run (
    job             text PRIMARY KEY NOT NULL,
    last_success_ms integer NOT NULL,
    worker          text NOT NULL
) STRICT;
CREATE TABLE attempt_journal (
                    id          integer PRIMARY KEY,
                    reference   text NOT NULL,
                    attempt     integer NOT NULL,
                    what        text NOT NULL,
                    result      text NOT NULL,
                    status      integer,
                    duration_ms integer NOT NULL,
                    at_ms       integer NOT NULL,
                    worker      text NOT NULL
                , request_id text, unclaimed blob) STRICT;
INSERT INTO attempt_journal VALUES(1799090513410490123,'01a2e226-a4f3-7627-bcaa-db227d182330',1,'attempt','completed',201,11,1799090513162,'18140-261b7e44','1c170808823bdc9a',NULL);
INSERT INTO attempt_journal VALUES(1799090513410490124,'01a2e226-a50d-7715-92e2-45ad4682307d',1,'attempt','completed',201,18,1799090513188,'18140-261b7e44','25fa7a2dee7b3351',NULL);
INSERT INTO attempt_journal VALUES(1799090513410490125,'01a2e226-a528-7364-a04a-02b695aad5af',1,'book','refused',409,1,1799090513200,'18140-261b7e44',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799090513410490126,'01a2e226-a528-7364-a04a-02b695aad5af',1,'attempt','completed',NULL,5,1799090513204,'18140-261b7e44','799daafba475432c',NULL);
INSERT INTO attempt_journal VALUES(1799090513410490127,'01a2e226-a53a-76ef-ae9b-4f178a05290b',1,'book','unknown: the connection broke',NULL,2,1799090513216,'18140-261b7e44',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799090513410490128,'01a2e226-a53a-76ef-ae9b-4f178a05290b',1,'attempt','pending',NULL,4,1799090513218,'18140-261b7e44','614700287c3735bd',NULL);
CREATE TABLE operator_action (
                    id        integer PRIMARY KEY,
                    at_ms     integer NOT NULL,
                    reference text NOT NULL,
                    account   text NOT NULL,
                    attempt   integer NOT NULL,
                    said      text NOT NULL,
                    reason    text NOT NULL,
                    operator  text NOT NULL,
                    CONSTRAINT operator_action_reason CHECK (length(reason) > 0)
                ) STRICT;
CREATE TABLE booking_reference (
                    id             integer PRIMARY KEY,
                    reference      text NOT NULL,
                    reservation_id text NOT NULL,
                    created_at_ms  integer NOT NULL
                ) STRICT;
CREATE TABLE api_token_use (
                token_sha256    blob NOT NULL,
                process         integer NOT NULL,
                last_used_at_ms integer NOT NULL,
                PRIMARY KEY (token_sha256, process)
            ) STRICT;
CREATE TABLE daily_count (
                    day   integer NOT NULL,
                    name  text  NOT NULL,
                    count integer NOT NULL,
                    PRIMARY KEY (day, name)
                ) STRICT;
INSERT INTO daily_count VALUES(20822,'bookings',2);
INSERT INTO daily_count VALUES(20822,'refusals/sold_out',1);
CREATE TABLE webhook (
        id                  integer PRIMARY KEY AUTOINCREMENT,
        account             text NOT NULL,
        url                 text NOT NULL,
        secret              text NOT NULL,
        old_secret          text,
        old_secret_until_ms integer,
        allows_private      integer NOT NULL,
        created_at_ms       integer NOT NULL,
        disabled_at_ms      integer,
        paused_until_ms     integer
    ) STRICT;
CREATE TABLE webhook_event (
        id                 integer PRIMARY KEY AUTOINCREMENT,
        webhook_id         integer NOT NULL,
        event_type         text NOT NULL,
        operation          text NOT NULL,
        reservation_id     text NOT NULL,
        key_id             text NOT NULL,
        client_reference   text,
        created_at_ms      integer NOT NULL,
        attempts           integer NOT NULL DEFAULT 0,
        next_attempt_at_ms integer,
        delivered_at_ms    integer,
        last_answer        text
    ) STRICT;
CREATE TABLE IF NOT EXISTS "booking_system" ( "id" integer NOT NULL PRIMARY KEY, "origin" text NOT NULL , mapping text) STRICT;
INSERT INTO booking_system VALUES(1,'http://127.0.0.1:50591',NULL);
CREATE TABLE closed_order (
        digest           blob PRIMARY KEY NOT NULL,
        account          text NOT NULL,
        client_reference text NOT NULL,
        closed_at_ms     integer NOT NULL,
        closings         integer NOT NULL DEFAULT 1,
        next_check_at_ms integer
    , reviewed_closings integer NOT NULL DEFAULT 0, last_closed_at_ms integer) STRICT;
CREATE TABLE failed_cancellation (
        reservation_id  text  NOT NULL,
        after_action_ms integer NOT NULL,
        at_ms           integer NOT NULL,
        cause           text NOT NULL,
        detail          text,
        PRIMARY KEY (reservation_id, after_action_ms)
    ) STRICT;
CREATE TABLE standing_booking (
        reservation_id text  PRIMARY KEY NOT NULL,
        closings       integer NOT NULL,
        is_refused     integer NOT NULL,
        listed_at_ms   integer
    ) STRICT;
CREATE TABLE server_settings (
    id                       integer PRIMARY KEY NOT NULL,
    booking_protocol         text NOT NULL,
    booking_idempotent       integer NOT NULL,
    booking_lookup           integer NOT NULL,
    booking_timeout_ms       integer NOT NULL,
    absent_after_ms          integer NOT NULL,
    key_retention_ms         integer NOT NULL,
    booking_key_retention_ms integer NOT NULL
, retry_accepted_for_ms integer) STRICT;
INSERT INTO server_settings VALUES(1,'http',0,0,10000,60000,311040000000,86400000,300000);
CREATE TABLE broken_promise (
    digest           blob PRIMARY KEY NOT NULL,
    account          text NOT NULL,
    operation        text NOT NULL,
    reference        text NOT NULL,
    attempt          integer NOT NULL,
    reservation_id   text NOT NULL,
    item_code        text,
    client_reference text,
    order_digest     blob,
    claimed_at_ms    integer NOT NULL,
    broken_at_ms     integer NOT NULL
) STRICT;
CREATE TABLE waiting_key (
    digest            blob PRIMARY KEY NOT NULL,
    reference         text NOT NULL,
    booking_id        text NOT NULL,
    since_ms          integer NOT NULL,
    slow_from_ms      integer NOT NULL,
    list_at_ms        integer NOT NULL,
    answered_until_ms integer,
    absent_since_ms   integer,
    withdrawn_at_ms   integer,
    refused_wish_ms   integer
, adjusted text) STRICT;
CREATE TABLE withdrawal (
    reservation_id   text  PRIMARY KEY NOT NULL,
    account          text NOT NULL,
    wished_at_ms     integer NOT NULL,
    next_check_at_ms integer NOT NULL
) STRICT;
CREATE TABLE origin_change (
    id            integer PRIMARY KEY NOT NULL,
    origin        text NOT NULL,
    changed_at_ms integer NOT NULL
) STRICT;
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('webhook_event',0);
CREATE UNIQUE INDEX idempotency_key_reference_idx ON idempotency_key (reference);
CREATE UNIQUE INDEX idempotency_key_one_change_idx ON idempotency_key (reservation_id) WHERE operation <> 'createReservation' AND state IN ('in_progress', 'outcome_unknown');
CREATE INDEX idempotency_key_lease_idx ON idempotency_key (lease_until_ms) WHERE state = 'in_progress';
CREATE INDEX idempotency_key_look_idx ON idempotency_key (next_look_at_ms) WHERE next_look_at_ms IS NOT NULL;
CREATE INDEX idempotency_key_unknown_idx ON idempotency_key (state) WHERE state = 'outcome_unknown';
CREATE INDEX idempotency_key_expiry_idx ON idempotency_key (expires_at_ms) WHERE expires_at_ms IS NOT NULL;
CREATE INDEX reservation_account_idx ON reservation (account, id);
CREATE INDEX attempt_journal_reference_idx ON attempt_journal (reference);
CREATE INDEX attempt_journal_at_idx ON attempt_journal (at_ms);
CREATE INDEX operator_action_reference_idx ON operator_action (reference);
CREATE INDEX booking_reference_reservation_idx ON booking_reference (reservation_id);
CREATE INDEX reservation_client_reference_idx ON reservation (account, client_reference, id) WHERE client_reference <> '';
CREATE TRIGGER reservation_client_reference AFTER INSERT ON reservation WHEN NEW.client_reference = '' BEGIN
                        UPDATE reservation SET client_reference =
                            (SELECT json_extract(CAST(request AS text), '$.client_reference') FROM idempotency_key WHERE reference = NEW.id)
                        WHERE id = NEW.id;
                    END;
CREATE INDEX webhook_event_waiting_idx ON webhook_event (id) WHERE next_attempt_at_ms IS NOT NULL;
CREATE INDEX webhook_event_due_idx ON webhook_event (webhook_id, next_attempt_at_ms) WHERE next_attempt_at_ms IS NOT NULL;
CREATE INDEX webhook_event_order_idx ON webhook_event (webhook_id, reservation_id , id) WHERE next_attempt_at_ms IS NOT NULL;
CREATE INDEX reservation_cancelled_idx ON reservation (account, id) WHERE status = 'cancelled';
CREATE TRIGGER webhook_event AFTER UPDATE ON idempotency_key WHEN NEW.state <> 'in_progress' AND (NEW.state <> 'released' OR NEW.next_look_at_ms IS NULL)
    AND (NEW.state <> OLD.state OR (NEW.state = 'released' AND OLD.next_look_at_ms IS NOT NULL)) BEGIN INSERT INTO webhook_event
    (webhook_id, event_type, operation, reservation_id, key_id, client_reference, created_at_ms, next_attempt_at_ms)
    SELECT id, CASE
            WHEN NEW.state = 'outcome_unknown' THEN 'reservation.outcome_unknown'
            WHEN NEW.state = 'released' THEN 'reservation.not_booked'
            WHEN NEW.answer_status = 201 THEN 'reservation.confirmed'
            WHEN NEW.answer_status = 200 THEN 'reservation.changed'
            WHEN NEW.answer_status = 204 THEN 'reservation.cancelled'
            ELSE 'reservation.rejected'
        END, NEW.operation, NEW.reservation_id, NEW.reference, CASE
            WHEN NEW.operation <> 'createReservation'
            THEN (SELECT NULLIF(client_reference, '') FROM reservation WHERE reservation.id  = NEW.reservation_id)
            WHEN instr(NEW.request, CAST('{"client_reference":' AS blob)) = 1 THEN json_extract(CAST(NEW.request AS text), '$.client_reference')
        END, CAST(round(unixepoch('subsec') * 1000) AS INTEGER), CAST(round(unixepoch('subsec') * 1000) AS INTEGER)
    FROM webhook WHERE account = NEW.account; END;
CREATE INDEX closed_order_check_idx ON closed_order (next_check_at_ms)
        WHERE next_check_at_ms IS NOT NULL;
CREATE INDEX webhook_event_reference_idx ON webhook_event (webhook_id, client_reference , id) WHERE next_attempt_at_ms IS NOT NULL AND client_reference IS NOT NULL;
CREATE INDEX reservation_start_idx ON reservation (account , starts_at_us, id ) WHERE starts_at_us IS NOT NULL;
CREATE INDEX standing_booking_listed_idx ON standing_booking (listed_at_ms)
        WHERE listed_at_ms IS NOT NULL;
CREATE INDEX closed_order_review_idx ON closed_order (closed_at_ms) WHERE next_check_at_ms IS NULL AND reviewed_closings < closings;
COMMIT;
