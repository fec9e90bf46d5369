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
INSERT INTO seaql_migrations VALUES('m20261226_000033_add_unsent_mark',1799090513);
INSERT INTO seaql_migrations VALUES('m20261226_000034_create_closed_order',1799090513);
INSERT INTO seaql_migrations VALUES('m20261226_000035_index_events_of_orders',1799090513);
INSERT INTO seaql_migrations VALUES('m20261226_000036_index_starts',1799090513);
INSERT INTO seaql_migrations VALUES('m20261226_000040_add_changed_members',1799090513);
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
INSERT INTO idempotency_key VALUES(X'44d792d4482af1ca5fb1bc73e36d2e0240e70981cae1b493058f6311bc0af1e6','acme','createReservation',1,X'bce8d119b09934c3fdf9b004ef322e6336032ac77344628108eb3e5d32feff91',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e226-a4f5-723a-9d78-2e2cd1191bd0','01a2e226-a4f5-723a-9d78-2e2cd1191bd0','completed',1,'6b8dc796-65e0-4e66-92bb-4cac764c774a',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2e226-a4f5-723a-9d78-2e2cd1191bd0','"08c6fafa5e5d222ca59957b1f15d6a3a"',X'7b226964223a2230316132653232362d613466352d373233612d396437382d326532636431313931626430222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d396634303836643432386233222c22637265617465645f6174223a22323032372d30312d30345431393a32313a35332e3134375a222c22757064617465645f6174223a22323032372d30312d30345431393a32313a35332e3134375a227d',1799090513147,1799090513163,2110130513163,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a6f1dafd2fbfd9bfd909004190a03e0c7e89673ec44bcb9b3403b76bccc6df64','acme','createReservation',1,X'1b4c005100a04d3bfe8a242072b98b5d8d325f6b8651d6bd95bad9dd9f645848',X'7b226974656d5f636f6465223a22524f4f4d2d313032222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e226-a514-701a-a619-416d0b028e4e','01a2e226-a514-701a-a619-416d0b028e4e','completed',1,'40b314cd-205c-462b-ad2e-7ff38acf8629',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2e226-a514-701a-a619-416d0b028e4e','"8b77d356418966208ed3a473f5a4b8d7"',X'7b226964223a2230316132653232362d613531342d373031612d613631392d343136643062303238653465222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313032222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d623162383666366538653438222c22637265617465645f6174223a22323032372d30312d30345431393a32313a35332e3137375a222c22757064617465645f6174223a22323032372d30312d30345431393a32313a35332e3137375a227d',1799090513177,1799090513185,2110130513185,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'510dfdb3a11f6216df326732197054babe260d176d32ac7d03afc7df30d9ff27','acme','createReservation',1,X'42624da2cbe987f023e258aaca73a75aa504101ba2310168ce53a07a92a2051a',X'7b226974656d5f636f6465223a22534f4c442d4f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e226-a526-70a6-829f-0c83f1828c5b','01a2e226-a526-70a6-829f-0c83f1828c5b','completed',1,'f3f95e51-8ae5-4b1e-80d9-04aaaff98f51',NULL,NULL,NULL,NULL,0,422,'application/problem+json',NULL,NULL,X'7b2274797065223a222f70726f626c656d732f626f6f6b696e672d72656a6563746564222c227469746c65223a22426f6f6b696e672072656a6563746564222c22737461747573223a3432322c2264657461696c223a2254686520626f6f6b696e672073797374656d20726566757365642074686973207265717565737420666f7220676f6f642e2053656e64696e6720697420616761696e206769766573207468697320616e7377657220616761696e2e222c22696e7374616e6365223a222f7265736572766174696f6e732f30316132653232362d613532362d373061362d383239662d306338336631383238633562222c22636f6465223a22626f6f6b696e672d72656a6563746564222c227265747279223a226e65766572222c22726561736f6e223a22736f6c645f6f7574222c22726561736f6e5f74657874223a22546865206974656d20697320736f6c64206f75742e227d',1799090513192,1799090513201,2110130513201,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5aff4fde66bb26436024ee0d3f773cddd283bb9e2aaf16849f2dd13c12f469a2','acme','createReservation',1,X'0ff1378920149b29d7c3b6e05456e2ce139cfcc1c644b4f1c5b3b0e04a23e7bb',X'7b226974656d5f636f6465223a2244524f50222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e226-a539-7088-a19e-dac51bd0ab91','01a2e226-a539-7088-a19e-dac51bd0ab91','outcome_unknown',2,'affaa658-fb81-4da7-b14e-edef06688f4b',NULL,NULL,1799090513214,NULL,1,NULL,NULL,NULL,NULL,NULL,1799090513212,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a8cb308c25f80ceb9aa97ddf0a3d6c0e8f1e1a4296c4c67f46bba3dc638f5f9c','acme','createReservation',1,X'7b5c9f7443ecfebcec994f14f164eccb6d48d6827436d44189f2ff175f0a71cc',X'7b226974656d5f636f6465223a2254494d454f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e226-a545-70c0-854e-8b065bdaf324','01a2e226-a545-70c0-854e-8b065bdaf324','released',2,'affaa658-fb81-4da7-b14e-edef06688f4b',NULL,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1799090513222,NULL,2110130523494,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'9cbf7d1bb5d2494a3e1337d075ee3bb8f51ea29f620832c28f98247d3376ac87','acme','changeReservation',1,X'74b7387913be441530113552998dd0d50e81ee0caae21e9842e9b5a1f131709c',X'7b227175616e74697479223a337d',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90227d','01a2e226-a4f5-723a-9d78-2e2cd1191bd0','01a2e226-cc61-74be-86ab-c254a6544746','completed',1,'fd0767ea-a8cb-4a5d-b344-a9f557261dea',NULL,NULL,NULL,NULL,0,200,'application/json',NULL,'"0574ba711daafb01c8dde7957c901dc9"',X'7b226964223a2230316132653232362d613466352d373233612d396437382d326532636431313931626430222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d396634303836643432386233222c22637265617465645f6174223a22323032372d30312d30345431393a32313a35332e3134375a222c22757064617465645f6174223a22323032372d30312d30345431393a32323a30332e3233345a227d',1799090523234,1799090523241,2110130523241,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'105c931d8d64b75f6dd61732f50c52ba0898c2a04a0685e6fb6dc51dca027b4b','acme','cancelReservation',1,X'ca8dbd238ddff3032c53023324598fa0345938812aa905d8f7d7c15f35d20fa4',X'6e756c6c',NULL,'01a2e226-a514-701a-a619-416d0b028e4e','01a2e226-cc6f-7010-9985-41f5c188fc15','completed',1,'d7dfd713-9a55-4d98-aae3-7b4a59b2be2d',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1799090523248,1799090523256,2110130523256,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'afc6bcf0ec0e2cecb57db683ecba501668ef3486c30d415859a6b6e2171f4aa0','acme','createReservation',1,X'0eff9b0cfeac11aff6eedc0a29d7168ac2b74b522892dde2820e5f201d464746',X'7b22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313034222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e226-cc7d-73dd-8609-4475e08ae387','01a2e226-cc7d-73dd-8609-4475e08ae387','completed',1,'c5abac45-6390-4dfc-afbe-ea60fc11c0ed',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2e226-cc7d-73dd-8609-4475e08ae387','"b242e1c93c130b6e72a462cae531c011"',X'7b226964223a2230316132653232362d636337642d373364642d383630392d343437356530386165333837222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313034222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d303061623139623930316534222c22637265617465645f6174223a22323032372d30312d30345431393a32323a30332e3236325a222c22757064617465645f6174223a22323032372d30312d30345431393a32323a30332e3236325a227d',1799090523262,1799090523270,2110130523270,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'c9a4fe9287d2146e78945bf3d0744f0815180fe9945bf5ca9db9d78d6d34cd74','acme','createReservation',1,X'b99784d5ceccac76e5fb9761acad88635f6f7e5ac1a52075ee743f85968df7c9',X'7b22636c69656e745f7265666572656e6365223a226f726465722d756e6b6e6f776e222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a2244524f50222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e226-cc89-742d-afa4-1adfcfe1e0a2','01a2e226-cc89-742d-afa4-1adfcfe1e0a2','outcome_unknown',2,'affaa658-fb81-4da7-b14e-edef06688f4b',NULL,NULL,1799090523274,NULL,1,NULL,NULL,NULL,NULL,NULL,1799090523273,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','createReservation',1,X'4921730fdc2fc9b157b7555fdc5dfc9d608e57401494abda838615bc9f8e9d0b',X'7b22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313035222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e226-cc8c-70b1-91d7-bd73ac5b6cbb','01a2e226-cc8c-70b1-91d7-bd73ac5b6cbb','completed',1,'22582e72-f2fe-472e-a893-bd53c24aa4c2',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2e226-cc8c-70b1-91d7-bd73ac5b6cbb','"08f8d591e2a4138dda3fced2334adb21"',X'7b226964223a2230316132653232362d636338632d373062312d393164372d626437336163356236636262222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313035222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d333634326237643662336464222c22637265617465645f6174223a22323032372d30312d30345431393a32323a30332e3237375a222c22757064617465645f6174223a22323032372d30312d30345431393a32323a30332e3237375a227d',1799090523277,1799090523279,2110130523279,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'6d4211ecceb67edfb74a4e74a76a1746b805e938d8194cb1ee0feacec81cf35d','acme','cancelReservation',1,X'd15e0270fd2bf288b2c7f0b8f1d2cca3643321b03f85154599a0fe08d56bc633',X'6e756c6c',NULL,'01a2e226-cc8c-70b1-91d7-bd73ac5b6cbb','01a2e226-cc9a-7635-9279-bb190e80711e','completed',1,'a3176636-d404-4e38-9675-612562c52a7d',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1799090523291,1799090523294,2110130523294,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'2b3e522acedaf1592b731da74c3bedad7f7a93f552c37b7a8a4759bb733831c9','acme','createReservation',1,X'e11a5ba736cc57a28bd36d8ac2354c618be6cb2bd3c07e5983021d270c18bf17',X'7b22636c69656e745f7265666572656e6365223a226f726465722d3137222c226974656d5f636f6465223a22524f4f4d2d313033222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e226-cda3-7218-a644-d2214b1fdc08','01a2e226-cda3-7218-a644-d2214b1fdc08','completed',1,'c3e145c9-c00b-460a-87fe-ad3734f1205f',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2e226-cda3-7218-a644-d2214b1fdc08','"50cad2636bac60114f2a02dac36f2198"',X'7b226964223a2230316132653232362d636461332d373231382d613634342d643232313462316664633038222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313033222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d3137222c22626f6f6b696e675f6964223a22424b2d303664626137623237633339222c22637265617465645f6174223a22323032372d30312d30345431393a32323a30332e3535365a222c22757064617465645f6174223a22323032372d30312d30345431393a32323a30332e3535365a227d',1799090523556,1799090523566,2110130523566,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'ab89189a4cda9dc3bd3640feb96077b3fd1cc886877fc666bad1594925ecc8bd','acme','createReservation',1,X'd87c29dd964785ee6433564c5a468d1540687788714e4707c14a36577b39b2ce',X'7b226974656d5f636f6465223a22534c4f572d3630222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e226-cdbb-769d-b843-566be2c1eb71','01a2e226-cdbb-769d-b843-566be2c1eb71','in_progress',1,'55a14ab1-0e81-40dc-bb3c-0c37e2b28187',1799090553587,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1799090523587,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'568daaf83eff9ffd94e954bfe1cf1445f8b077a0d5fa5ff40cf709bf434ada75','acme','createReservation',1,X'c3cea9e136f478204460033dc8697ee84470950bb0a1834abcd77a6f2c6d67dc',X'7b226974656d5f636f6465223a22524f4f4d2d313036222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e226-d394-7166-8152-a6aa7c4b314e','01a2e226-d394-7166-8152-a6aa7c4b314e','in_progress',1,'87b1f04c-826d-403a-90a9-fd6b51d04b53',1799090555077,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1799090525077,NULL,NULL,NULL,1,1,NULL,NULL,1799090525079,NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO reservation VALUES('01a2e226-a4f5-723a-9d78-2e2cd1191bd0','acme','confirmed','ROOM-101',3,'花子',NULL,NULL,'late, "quiet"','BK-9f4086d428b3',2,NULL,1799090513147,1799090523234,NULL,NULL,1,1,1799090523240,'[1,1799090513147,1,null,null]');
INSERT INTO reservation VALUES('01a2e226-a514-701a-a619-416d0b028e4e','acme','cancelled','ROOM-102',1,'花子',NULL,NULL,'late, "quiet"','BK-b1b86f6e8e48',2,NULL,1799090513177,1799090523248,NULL,NULL,NULL,NULL,NULL,'[1,1799090513177,1,null,null]');
INSERT INTO reservation VALUES('01a2e226-cc7d-73dd-8609-4475e08ae387','acme','confirmed','ROOM-104',1,'花子',NULL,NULL,'late, "quiet"','BK-00ab19b901e4',1,NULL,1799090523262,1799090523262,'order-booked','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2e226-cc8c-70b1-91d7-bd73ac5b6cbb','acme','cancelled','ROOM-105',1,'花子',NULL,NULL,'late, "quiet"','BK-3642b7d6b3dd',2,NULL,1799090523277,1799090523291,'order-cancelled','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,'[1,1799090523277,1,null,null]');
INSERT INTO reservation VALUES('01a2e226-cda3-7218-a644-d2214b1fdc08','acme','confirmed','ROOM-103',1,'花子',NULL,NULL,'late, "quiet"','BK-06dba7b27c39',1,NULL,1799090523556,1799090523556,'order-17',NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO api_token VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be','acme','client',1799090513071,NULL);
CREATE TABLE job_run (
    job             text PRIMARY KEY NOT NULL,
    last_success_ms integer NOT NULL,
    worker          text NOT NULL
) STRICT;
INSERT INTO job_run VALUES('release-stale-leases',1799090523435,'18477-4dc83d18');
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
INSERT INTO attempt_journal VALUES(1799090513413847909,'01a2e226-a4f5-723a-9d78-2e2cd1191bd0',1,'attempt','completed',201,18,1799090513167,'18139-af08ae2d','9496624bd74247b3',NULL);
INSERT INTO attempt_journal VALUES(1799090513413847910,'01a2e226-a514-701a-a619-416d0b028e4e',1,'attempt','completed',201,4,1799090513187,'18139-af08ae2d','22fbbb90db4d1edd',NULL);
INSERT INTO attempt_journal VALUES(1799090513413847911,'01a2e226-a526-70a6-829f-0c83f1828c5b',1,'book','refused',409,2,1799090513198,'18139-af08ae2d',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799090513413847912,'01a2e226-a526-70a6-829f-0c83f1828c5b',1,'attempt','completed',NULL,7,1799090513203,'18139-af08ae2d','387b3c55cfbe0ab6',NULL);
INSERT INTO attempt_journal VALUES(1799090513413847913,'01a2e226-a539-7088-a19e-dac51bd0ab91',1,'book','unknown: the connection broke',NULL,3,1799090513217,'18139-af08ae2d',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799090513413847914,'01a2e226-a539-7088-a19e-dac51bd0ab91',1,'attempt','pending',NULL,5,1799090513219,'18139-af08ae2d','7d7962622369e81e',NULL);
INSERT INTO attempt_journal VALUES(1799090523437383988,'01a2e226-a539-7088-a19e-dac51bd0ab91',2,'attempt','pending',NULL,6,1799090523411,'18477-4dc83d18',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799090523437383989,'01a2e226-a545-70c0-854e-8b065bdaf324',2,'attempt','pending',NULL,10,1799090523415,'18477-4dc83d18',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799090523437383990,'01a2e226-cc89-742d-afa4-1adfcfe1e0a2',2,'attempt','pending',NULL,13,1799090523420,'18477-4dc83d18',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799090523481327379,'01a2e226-a545-70c0-854e-8b065bdaf324',1,'book','unknown: no response in time',NULL,10001,1799090523229,'18139-af08ae2d',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799090523481327380,'01a2e226-a545-70c0-854e-8b065bdaf324',1,'attempt','pending',NULL,10003,1799090523231,'18139-af08ae2d','6f40275927912470',NULL);
INSERT INTO attempt_journal VALUES(1799090523481327381,'01a2e226-cc61-74be-86ab-c254a6544746',1,'attempt','completed',200,8,1799090523248,'18139-af08ae2d','e6fc6ebabb7859bc',NULL);
INSERT INTO attempt_journal VALUES(1799090523481327382,'01a2e226-cc6f-7010-9985-41f5c188fc15',1,'attempt','completed',200,9,1799090523264,'18139-af08ae2d','5495f32bc59d3a88',NULL);
INSERT INTO attempt_journal VALUES(1799090523481327383,'01a2e226-cc7d-73dd-8609-4475e08ae387',1,'attempt','completed',201,6,1799090523276,'18139-af08ae2d','c8a51fe7b15fc9a1',NULL);
INSERT INTO attempt_journal VALUES(1799090523481327384,'01a2e226-cc89-742d-afa4-1adfcfe1e0a2',1,'book','unknown: the connection broke',NULL,1,1799090523280,'18139-af08ae2d',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799090523481327385,'01a2e226-cc89-742d-afa4-1adfcfe1e0a2',1,'attempt','pending',NULL,1,1799090523280,'18139-af08ae2d','18c334cc0eeadf02',NULL);
INSERT INTO attempt_journal VALUES(1799090523481327386,'01a2e226-cc8c-70b1-91d7-bd73ac5b6cbb',1,'attempt','completed',201,1,1799090523284,'18139-af08ae2d','b0f2f9df5aa8dceb',NULL);
INSERT INTO attempt_journal VALUES(1799090523481327387,'01a2e226-cc9a-7635-9279-bb190e80711e',1,'attempt','completed',200,2,1799090523300,'18139-af08ae2d','561e2ab09f701526',NULL);
INSERT INTO attempt_journal VALUES(1799090523818171895,'01a2e226-cda3-7218-a644-d2214b1fdc08',1,'attempt','completed',201,12,1799090523571,'18139-af08ae2d','0c338c06270e4489',NULL);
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
INSERT INTO operator_action VALUES(1799090523496579101,1799090523496,'01a2e226-a545-70c0-854e-8b065bdaf324','acme',2,'not booked','sample','operator');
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
INSERT INTO api_token_use VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be',-6922340461059275341,1799090513142);
CREATE TABLE daily_count (
                    day   integer NOT NULL,
                    name  text  NOT NULL,
                    count integer NOT NULL,
                    PRIMARY KEY (day, name)
                ) STRICT;
INSERT INTO daily_count VALUES(20822,'bookings',5);
INSERT INTO daily_count VALUES(20822,'refusals/sold_out',1);
INSERT INTO daily_count VALUES(20822,'unknown outcomes',3);
INSERT INTO daily_count VALUES(20822,'unknown outcomes settled/not carried out, said an operator',1);
INSERT INTO daily_count VALUES(20822,'cancellations',2);
INSERT INTO daily_count VALUES(20822,'changes',1);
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
INSERT INTO webhook VALUES(1,'acme','http://127.0.0.1:49065/events','whsec_3x8ucU+JNsr6N3kA1xcq2DW1aLPDOBBIJXFkIfO4ViM=',NULL,NULL,1,1799090523541,NULL,NULL);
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
INSERT INTO webhook_event VALUES(1,1,'reservation.confirmed','createReservation','01a2e226-cda3-7218-a644-d2214b1fdc08','01a2e226-cda3-7218-a644-d2214b1fdc08','order-17',1799090523566,0,1799090523566,NULL,NULL);
CREATE TABLE IF NOT EXISTS "booking_system" ( "id" integer NOT NULL PRIMARY KEY, "origin" text NOT NULL , mapping text) STRICT;
INSERT INTO booking_system VALUES(1,'http://127.0.0.1:33447',NULL);
CREATE TABLE closed_order (
        digest           blob PRIMARY KEY NOT NULL,
        account          text NOT NULL,
        client_reference text NOT NULL,
        closed_at_ms     integer NOT NULL,
        closings         integer NOT NULL DEFAULT 1,
        next_check_at_ms integer
    , reviewed_closings integer NOT NULL DEFAULT 0, last_closed_at_ms integer) STRICT;
INSERT INTO closed_order VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','order-cancelled',1799090523280,1,NULL,1,NULL);
INSERT INTO closed_order VALUES(X'd14243be793f9faaf5586feeb5186da0cca1772210e4b163c5f110577a1a4803','acme','order-closed',1799090523298,1,NULL,1,NULL);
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
CREATE INDEX closed_order_check_idx ON closed_order (next_check_at_ms)
        WHERE next_check_at_ms IS NOT NULL;
CREATE INDEX webhook_event_reference_idx ON webhook_event (webhook_id, client_reference , id) WHERE next_attempt_at_ms IS NOT NULL AND client_reference IS NOT NULL;
CREATE INDEX reservation_start_idx ON reservation (account , starts_at_us, id ) WHERE starts_at_us IS NOT NULL;
CREATE INDEX standing_booking_listed_idx ON standing_booking (listed_at_ms)
        WHERE listed_at_ms IS NOT NULL;
CREATE INDEX closed_order_review_idx ON closed_order (closed_at_ms) WHERE next_check_at_ms IS NULL AND reviewed_closings < closings;
COMMIT;
