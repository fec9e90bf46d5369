PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "seaql_migrations" ( "version" varchar NOT NULL PRIMARY KEY, "applied_at" integer NOT NULL );
INSERT INTO seaql_migrations VALUES('m20261202_000001_create_idempotency_key',1798255736);
INSERT INTO seaql_migrations VALUES('m20261202_000002_create_reservation',1798255736);
INSERT INTO seaql_migrations VALUES('m20261202_000003_create_api_token',1798255736);
INSERT INTO seaql_migrations VALUES('m20261202_000004_create_job_run',1798255736);
INSERT INTO seaql_migrations VALUES('m20261202_000005_create_attempt_journal',1798255736);
INSERT INTO seaql_migrations VALUES('m20261202_000006_create_operator_action',1798255736);
INSERT INTO seaql_migrations VALUES('m20261202_000007_sort_text_by_its_bytes',1798255736);
INSERT INTO seaql_migrations VALUES('m20261217_000008_create_booking_reference',1798255736);
INSERT INTO seaql_migrations VALUES('m20261217_000009_add_trace',1798255736);
INSERT INTO seaql_migrations VALUES('m20261217_000010_create_api_token_use',1798255736);
INSERT INTO seaql_migrations VALUES('m20261220_000014_create_daily_count',1798255736);
INSERT INTO seaql_migrations VALUES('m20261220_000015_add_client_reference',1798255736);
INSERT INTO seaql_migrations VALUES('m20261220_000016_create_webhook',1798255736);
INSERT INTO seaql_migrations VALUES('m20261220_000017_check_by_function',1798255736);
INSERT INTO seaql_migrations VALUES('m20261220_000018_write_events_by_statement',1798255736);
INSERT INTO seaql_migrations VALUES('m20261220_000019_index_cancelled_reservations',1798255736);
INSERT INTO seaql_migrations VALUES('m20261225_000020_find_tables_beside_triggers',1798255736);
INSERT INTO seaql_migrations VALUES('m20261225_000021_drop_hash_indexes',1798255736);
INSERT INTO seaql_migrations VALUES('m20261225_000025_create_booking_system',1798255736);
INSERT INTO seaql_migrations VALUES('m20261225_000027_keep_events_of_disabled_webhooks',1798255736);
INSERT INTO seaql_migrations VALUES('m20261225_000029_add_extras',1798255736);
INSERT INTO seaql_migrations VALUES('m20261225_000031_add_mapping',1798255736);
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
    expires_at_ms       integer, trace text,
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
INSERT INTO idempotency_key VALUES(X'44d792d4482af1ca5fb1bc73e36d2e0240e70981cae1b493058f6311bc0af1e6','acme','createReservation',1,X'bce8d119b09934c3fdf9b004ef322e6336032ac77344628108eb3e5d32feff91',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2b064-fa6a-7643-97b0-0c15dd98e549','01a2b064-fa6a-7643-97b0-0c15dd98e549','completed',1,'79634c34-683d-4942-94b1-e18dbe67977c',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2b064-fa6a-7643-97b0-0c15dd98e549','"ee4d239c4ebddecb7ed0631aebd7ed52"',X'7b226964223a2230316132623036342d666136612d373634332d393762302d306331356464393865353439222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d643335396433636235626336222c22637265617465645f6174223a22323032362d31322d32365430333a32383a35372e3435365a222c22757064617465645f6174223a22323032362d31322d32365430333a32383a35372e3435365a227d',1798255737456,1798255737474,2109295737474,NULL);
INSERT INTO idempotency_key VALUES(X'9cbf7d1bb5d2494a3e1337d075ee3bb8f51ea29f620832c28f98247d3376ac87','acme','changeReservation',1,X'0f2847b8a74b532427921062bdbbc8af3f342ddd2849f7c5a37cffc56139b9f0',X'7b227175616e74697479223a337d',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90227d','01a2b064-fa6a-7643-97b0-0c15dd98e549','01a2b064-fa90-72ab-a2b0-881366705c8a','completed',1,'bce553fb-e7e9-4938-80e6-b414271b949b',NULL,NULL,NULL,NULL,0,200,'application/json',NULL,'"9539f1dd0b88010a733c8db1a261aea2"',X'7b226964223a2230316132623036342d666136612d373634332d393762302d306331356464393865353439222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d643335396433636235626336222c22637265617465645f6174223a22323032362d31322d32365430333a32383a35372e3435365a222c22757064617465645f6174223a22323032362d31322d32365430333a32383a35372e3438395a227d',1798255737489,1798255737503,2109295737503,NULL);
INSERT INTO idempotency_key VALUES(X'a6f1dafd2fbfd9bfd909004190a03e0c7e89673ec44bcb9b3403b76bccc6df64','acme','createReservation',1,X'1b4c005100a04d3bfe8a242072b98b5d8d325f6b8651d6bd95bad9dd9f645848',X'7b226974656d5f636f6465223a22524f4f4d2d313032222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2b064-faa8-7697-8f56-a9b1bd5b6318','01a2b064-faa8-7697-8f56-a9b1bd5b6318','completed',1,'7771cab5-d32f-43ab-97f5-0a2136b6e14b',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2b064-faa8-7697-8f56-a9b1bd5b6318','"bed48db0dca5588c82bbe1cadcb84319"',X'7b226964223a2230316132623036342d666161382d373639372d386635362d613962316264356236333138222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313032222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d306565323330306161303233222c22637265617465645f6174223a22323032362d31322d32365430333a32383a35372e3531395a222c22757064617465645f6174223a22323032362d31322d32365430333a32383a35372e3531395a227d',1798255737519,1798255737527,2109295737527,NULL);
INSERT INTO idempotency_key VALUES(X'3970873c439a7181885d1680624c23b83b043a227f8684da857c33388b9142a3','acme','cancelReservation',1,X'628a57edee0d047ba4364d86c304ab95c879785c1102347feb55e1c1aef53011',X'6e756c6c',NULL,'01a2b064-faa8-7697-8f56-a9b1bd5b6318','01a2b064-fac6-7211-9cfe-04d1ec0b5b15','completed',1,'a58fde2a-7977-4a9f-bc09-ac98877c82f7',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798255737544,1798255737633,2109295737633,NULL);
INSERT INTO idempotency_key VALUES(X'510dfdb3a11f6216df326732197054babe260d176d32ac7d03afc7df30d9ff27','acme','createReservation',1,X'42624da2cbe987f023e258aaca73a75aa504101ba2310168ce53a07a92a2051a',X'7b226974656d5f636f6465223a22534f4c442d4f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2b064-fc1c-73bf-bddb-b2a7876a296e','01a2b064-fc1c-73bf-bddb-b2a7876a296e','completed',1,'ca4f129c-cb3d-4eab-b8b7-7dd1f6a5eea2',NULL,NULL,NULL,NULL,0,422,'application/problem+json',NULL,NULL,X'7b2274797065223a222f70726f626c656d732f626f6f6b696e672d72656a6563746564222c227469746c65223a22426f6f6b696e672072656a6563746564222c22737461747573223a3432322c2264657461696c223a2254686520626f6f6b696e672073797374656d20726566757365642074686973207265717565737420666f7220676f6f642e2053656e64696e6720697420616761696e206769766573207468697320616e7377657220616761696e2e222c22696e7374616e6365223a222f7265736572766174696f6e732f30316132623036342d666331632d373362662d626464622d623261373837366132393665222c22636f6465223a22626f6f6b696e672d72656a6563746564222c227265747279223a226e65766572222c22726561736f6e223a22736f6c645f6f7574222c22726561736f6e5f74657874223a22546865206974656d20697320736f6c64206f75742e227d',1798255737885,1798255737895,2109295737895,NULL);
INSERT INTO idempotency_key VALUES(X'5aff4fde66bb26436024ee0d3f773cddd283bb9e2aaf16849f2dd13c12f469a2','acme','createReservation',1,X'0ff1378920149b29d7c3b6e05456e2ce139cfcc1c644b4f1c5b3b0e04a23e7bb',X'7b226974656d5f636f6465223a2244524f50222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2b064-fc30-70d7-a2e4-0ed7d57daf26','01a2b064-fc30-70d7-a2e4-0ed7d57daf26','outcome_unknown',2,'d1224aaf-3636-4f9d-b2da-14ce3313ca7c',NULL,NULL,1798255737912,NULL,1,NULL,NULL,NULL,NULL,NULL,1798255737905,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a8cb308c25f80ceb9aa97ddf0a3d6c0e8f1e1a4296c4c67f46bba3dc638f5f9c','acme','createReservation',1,X'7b5c9f7443ecfebcec994f14f164eccb6d48d6827436d44189f2ff175f0a71cc',X'7b226974656d5f636f6465223a2254494d454f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2b064-fc4a-70ec-b545-0862035a5333','01a2b064-fc4a-70ec-b545-0862035a5333','released',2,'d1224aaf-3636-4f9d-b2da-14ce3313ca7c',NULL,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798255737938,NULL,2109295742204,NULL);
INSERT INTO idempotency_key VALUES(X'afc6bcf0ec0e2cecb57db683ecba501668ef3486c30d415859a6b6e2171f4aa0','acme','createReservation',1,X'0eff9b0cfeac11aff6eedc0a29d7168ac2b74b522892dde2820e5f201d464746',X'7b22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313034222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2b065-0d12-7283-814a-657a9dabb987','01a2b065-0d12-7283-814a-657a9dabb987','completed',1,'5ee476d5-8eb7-43d3-991c-ff457a482bd0',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2b065-0d12-7283-814a-657a9dabb987','"668b020f5055b93c19cc9d1595a3a6b5"',X'7b226964223a2230316132623036352d306431322d373238332d383134612d363537613964616262393837222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313034222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d663037623633623036373939222c22637265617465645f6174223a22323032362d31322d32365430333a32393a30322e3233325a222c22757064617465645f6174223a22323032362d31322d32365430333a32393a30322e3233325a227d',1798255742232,1798255742250,2109295742250,NULL);
INSERT INTO idempotency_key VALUES(X'c9a4fe9287d2146e78945bf3d0744f0815180fe9945bf5ca9db9d78d6d34cd74','acme','createReservation',1,X'b99784d5ceccac76e5fb9761acad88635f6f7e5ac1a52075ee743f85968df7c9',X'7b22636c69656e745f7265666572656e6365223a226f726465722d756e6b6e6f776e222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a2244524f50222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2b065-0d38-7465-a347-43701f2fff39','01a2b065-0d38-7465-a347-43701f2fff39','outcome_unknown',2,'374273cf-ad6c-472f-a9b4-d151806a945b',NULL,NULL,1798255742271,NULL,1,NULL,NULL,NULL,NULL,NULL,1798255742265,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'2b3e522acedaf1592b731da74c3bedad7f7a93f552c37b7a8a4759bb733831c9','acme','createReservation',1,X'e11a5ba736cc57a28bd36d8ac2354c618be6cb2bd3c07e5983021d270c18bf17',X'7b22636c69656e745f7265666572656e6365223a226f726465722d3137222c226974656d5f636f6465223a22524f4f4d2d313033222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2b065-0e50-75c6-a21c-3c1f14840abf','01a2b065-0e50-75c6-a21c-3c1f14840abf','completed',1,'bd39a40f-d1f6-42cc-bd4c-73d76e7174d8',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2b065-0e50-75c6-a21c-3c1f14840abf','"e5d5f3bc90383505f5cd8cdc4a86d01c"',X'7b226964223a2230316132623036352d306535302d373563362d613231632d336331663134383430616266222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313033222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d3137222c22626f6f6b696e675f6964223a22424b2d626135353262633664333836222c22637265617465645f6174223a22323032362d31322d32365430333a32393a30322e3534375a222c22757064617465645f6174223a22323032362d31322d32365430333a32393a30322e3534375a227d',1798255742547,1798255742558,2109295742558,NULL);
INSERT INTO idempotency_key VALUES(X'ab89189a4cda9dc3bd3640feb96077b3fd1cc886877fc666bad1594925ecc8bd','acme','createReservation',1,X'd87c29dd964785ee6433564c5a468d1540687788714e4707c14a36577b39b2ce',X'7b226974656d5f636f6465223a22534c4f572d3630222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2b065-0e67-7479-a12c-c35df0237652','01a2b065-0e67-7479-a12c-c35df0237652','in_progress',1,'282b0eb2-2261-4f3b-b935-e6b7e1e4b365',1798255772571,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798255742571,NULL,NULL,NULL);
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
    updated_at_ms integer NOT NULL, client_reference text DEFAULT '', extras text,
    CONSTRAINT reservation_status CHECK (status IN ('confirmed', 'cancelled')),
    CONSTRAINT reservation_quantity CHECK (quantity BETWEEN 1 AND 2147483647),
    CONSTRAINT reservation_period CHECK (starts_at_us IS NULL OR ends_at_us IS NULL OR ends_at_us > starts_at_us),
    CONSTRAINT reservation_version CHECK (version >= 1)
) STRICT;
INSERT INTO reservation VALUES('01a2b064-fa6a-7643-97b0-0c15dd98e549','acme','confirmed','ROOM-101',3,'花子',NULL,NULL,'late, "quiet"','BK-d359d3cb5bc6',2,NULL,1798255737456,1798255737489,NULL,NULL);
INSERT INTO reservation VALUES('01a2b064-faa8-7697-8f56-a9b1bd5b6318','acme','cancelled','ROOM-102',1,'花子',NULL,NULL,'late, "quiet"','BK-0ee2300aa023',2,NULL,1798255737519,1798255737544,NULL,NULL);
INSERT INTO reservation VALUES('01a2b065-0d12-7283-814a-657a9dabb987','acme','confirmed','ROOM-104',1,'花子',NULL,NULL,'late, "quiet"','BK-f07b63b06799',1,NULL,1798255742232,1798255742232,'order-booked','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}');
INSERT INTO reservation VALUES('01a2b065-0e50-75c6-a21c-3c1f14840abf','acme','confirmed','ROOM-103',1,'花子',NULL,NULL,'late, "quiet"','BK-ba552bc6d386',1,NULL,1798255742547,1798255742547,'order-17',NULL);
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
INSERT INTO api_token VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be','acme','client',1798255736220,NULL);
CREATE TABLE job_run (
    job             text PRIMARY KEY NOT NULL,
    last_success_ms integer NOT NULL,
    worker          text NOT NULL
) STRICT;
INSERT INTO job_run VALUES('release-stale-leases',1798255742438,'26572-bf5859f7');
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
INSERT INTO attempt_journal VALUES(1798255737881791539,'01a2b064-fa6a-7643-97b0-0c15dd98e549',1,'attempt','completed',201,13,1798255737630,'26495-06ce65db','f0b380ea547ee023',NULL);
INSERT INTO attempt_journal VALUES(1798255737881791540,'01a2b064-fa90-72ab-a2b0-881366705c8a',1,'attempt','completed',200,13,1798255737659,'26495-06ce65db','cd191a529190cb02',NULL);
INSERT INTO attempt_journal VALUES(1798255737881791541,'01a2b064-faa8-7697-8f56-a9b1bd5b6318',1,'attempt','completed',201,12,1798255737690,'26495-06ce65db','cc5e4a4c70d09764',NULL);
INSERT INTO attempt_journal VALUES(1798255737881791542,'01a2b064-fac6-7211-9cfe-04d1ec0b5b15',1,'cancel','done',200,4,1798255737786,'26495-06ce65db',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798255738135561523,'01a2b064-fac6-7211-9cfe-04d1ec0b5b15',1,'attempt','completed',NULL,251,1798255737879,'26495-06ce65db','0366990f95adcbe2',NULL);
INSERT INTO attempt_journal VALUES(1798255738135561524,'01a2b064-fc1c-73bf-bddb-b2a7876a296e',1,'book','refused',409,3,1798255737895,'26495-06ce65db',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798255738135561525,'01a2b064-fc1c-73bf-bddb-b2a7876a296e',1,'attempt','completed',NULL,5,1798255737898,'26495-06ce65db','af1cf6840b4823e9',NULL);
INSERT INTO attempt_journal VALUES(1798255738135561526,'01a2b064-fc30-70d7-a2e4-0ed7d57daf26',1,'book','unknown: the connection broke',NULL,2,1798255737915,'26495-06ce65db',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798255738135561527,'01a2b064-fc30-70d7-a2e4-0ed7d57daf26',1,'attempt','pending',NULL,5,1798255737917,'26495-06ce65db','0ff07280b793f659',NULL);
INSERT INTO attempt_journal VALUES(1798255742112522783,'01a2b064-fc4a-70ec-b545-0862035a5333',2,'attempt','pending',NULL,6,1798255742078,'26551-6c3d429a',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798255742112522784,'01a2b064-fc30-70d7-a2e4-0ed7d57daf26',2,'attempt','pending',NULL,16,1798255742084,'26551-6c3d429a',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798255742212938013,'01a2b064-fc4a-70ec-b545-0862035a5333',1,'book','unknown: no response in time',NULL,4002,1798255741951,'26495-06ce65db',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798255742212938014,'01a2b064-fc4a-70ec-b545-0862035a5333',1,'attempt','pending',NULL,4011,1798255741961,'26495-06ce65db','7c18654b840db0eb',NULL);
INSERT INTO attempt_journal VALUES(1798255742456303701,'01a2b065-0d38-7465-a347-43701f2fff39',2,'attempt','pending',NULL,5,1798255742431,'26572-bf5859f7',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798255742496508069,'01a2b065-0d12-7283-814a-657a9dabb987',1,'attempt','completed',201,20,1798255742255,'26495-06ce65db','a221107c1f67190a',NULL);
INSERT INTO attempt_journal VALUES(1798255742496508070,'01a2b065-0d38-7465-a347-43701f2fff39',1,'book','unknown: the connection broke',NULL,7,1798255742280,'26495-06ce65db',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798255742496508071,'01a2b065-0d38-7465-a347-43701f2fff39',1,'attempt','pending',NULL,11,1798255742283,'26495-06ce65db','17424426f8f9ecea',NULL);
INSERT INTO attempt_journal VALUES(1798255742808570797,'01a2b065-0e50-75c6-a21c-3c1f14840abf',1,'attempt','completed',201,12,1798255742564,'26495-06ce65db','523ff09d19dde651',NULL);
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
INSERT INTO operator_action VALUES(1798255742205117009,1798255742205,'01a2b064-fc4a-70ec-b545-0862035a5333','acme',2,'not booked','sample','operator');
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
INSERT INTO api_token_use VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be',-5045269821615894089,1798255737462);
CREATE TABLE daily_count (
                    day   integer NOT NULL,
                    name  text  NOT NULL,
                    count integer NOT NULL,
                    PRIMARY KEY (day, name)
                ) STRICT;
INSERT INTO daily_count VALUES(20813,'bookings',4);
INSERT INTO daily_count VALUES(20813,'cancellations',1);
INSERT INTO daily_count VALUES(20813,'changes',1);
INSERT INTO daily_count VALUES(20813,'refusals/sold_out',1);
INSERT INTO daily_count VALUES(20813,'unknown outcomes',3);
INSERT INTO daily_count VALUES(20813,'unknown outcomes settled/not carried out, said an operator',1);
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
INSERT INTO webhook VALUES(1,'acme','http://127.0.0.1:18412/events','whsec_sPVb7Bu2tza4kTU9+DDJUtSx/Flxq/nzskrMKYXlc3c=',NULL,NULL,0,1798255742532,NULL,NULL);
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
INSERT INTO webhook_event VALUES(1,1,'reservation.confirmed','createReservation','01a2b065-0e50-75c6-a21c-3c1f14840abf','01a2b065-0e50-75c6-a21c-3c1f14840abf','order-17',1798255742558,0,1798255742558,NULL,NULL);
CREATE TABLE IF NOT EXISTS "booking_system" ( "id" integer NOT NULL PRIMARY KEY, "origin" text NOT NULL , mapping text) STRICT;
INSERT INTO booking_system VALUES(1,'http://127.0.0.1:18411',NULL);
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('webhook_event',1);
INSERT INTO sqlite_sequence VALUES('webhook',1);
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
COMMIT;
