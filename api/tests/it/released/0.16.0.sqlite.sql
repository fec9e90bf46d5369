PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "seaql_migrations" ( "version" varchar NOT NULL PRIMARY KEY, "applied_at" integer NOT NULL );
INSERT INTO seaql_migrations VALUES('m20261202_000001_create_idempotency_key',1799052304);
INSERT INTO seaql_migrations VALUES('m20261202_000002_create_reservation',1799052304);
INSERT INTO seaql_migrations VALUES('m20261202_000003_create_api_token',1799052304);
INSERT INTO seaql_migrations VALUES('m20261202_000004_create_job_run',1799052304);
INSERT INTO seaql_migrations VALUES('m20261202_000005_create_attempt_journal',1799052304);
INSERT INTO seaql_migrations VALUES('m20261202_000006_create_operator_action',1799052304);
INSERT INTO seaql_migrations VALUES('m20261202_000007_sort_text_by_its_bytes',1799052304);
INSERT INTO seaql_migrations VALUES('m20261217_000008_create_booking_reference',1799052304);
INSERT INTO seaql_migrations VALUES('m20261217_000009_add_trace',1799052304);
INSERT INTO seaql_migrations VALUES('m20261217_000010_create_api_token_use',1799052304);
INSERT INTO seaql_migrations VALUES('m20261220_000014_create_daily_count',1799052304);
INSERT INTO seaql_migrations VALUES('m20261220_000015_add_client_reference',1799052304);
INSERT INTO seaql_migrations VALUES('m20261220_000016_create_webhook',1799052304);
INSERT INTO seaql_migrations VALUES('m20261220_000017_check_by_function',1799052304);
INSERT INTO seaql_migrations VALUES('m20261220_000018_write_events_by_statement',1799052304);
INSERT INTO seaql_migrations VALUES('m20261220_000019_index_cancelled_reservations',1799052304);
INSERT INTO seaql_migrations VALUES('m20261225_000020_find_tables_beside_triggers',1799052304);
INSERT INTO seaql_migrations VALUES('m20261225_000021_drop_hash_indexes',1799052304);
INSERT INTO seaql_migrations VALUES('m20261225_000025_create_booking_system',1799052304);
INSERT INTO seaql_migrations VALUES('m20261225_000027_keep_events_of_disabled_webhooks',1799052304);
INSERT INTO seaql_migrations VALUES('m20261225_000029_add_extras',1799052304);
INSERT INTO seaql_migrations VALUES('m20261225_000031_add_mapping',1799052304);
INSERT INTO seaql_migrations VALUES('m20261226_000033_add_unsent_mark',1799052304);
INSERT INTO seaql_migrations VALUES('m20261226_000034_create_closed_order',1799052304);
INSERT INTO seaql_migrations VALUES('m20261226_000035_index_events_of_orders',1799052304);
INSERT INTO seaql_migrations VALUES('m20261226_000036_index_starts',1799052304);
INSERT INTO seaql_migrations VALUES('m20261226_000040_add_changed_members',1799052304);
INSERT INTO seaql_migrations VALUES('m20261226_000041_add_doubted_reference',1799052304);
INSERT INTO seaql_migrations VALUES('m20261226_000042_add_accepted',1799052304);
INSERT INTO seaql_migrations VALUES('m20261226_000044_count_events_of_refreshes',1799052304);
INSERT INTO seaql_migrations VALUES('m20261226_000045_create_failed_cancellation',1799052304);
INSERT INTO seaql_migrations VALUES('m20261226_000046_index_orders_to_review',1799052304);
INSERT INTO seaql_migrations VALUES('m20261226_000048_add_earlier_versions',1799052304);
INSERT INTO seaql_migrations VALUES('m20261228_000050_create_server_settings',1799052304);
INSERT INTO seaql_migrations VALUES('m20261228_000051_create_broken_promise',1799052304);
INSERT INTO seaql_migrations VALUES('m20261228_000052_create_waiting_key',1799052304);
INSERT INTO seaql_migrations VALUES('m20261229_000053_add_retry_accepted_for',1799052304);
INSERT INTO seaql_migrations VALUES('m20261229_000054_add_responses_to_check',1799052304);
INSERT INTO seaql_migrations VALUES('m20261230_000058_create_origin_change',1799052304);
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
INSERT INTO idempotency_key VALUES(X'44d792d4482af1ca5fb1bc73e36d2e0240e70981cae1b493058f6311bc0af1e6','acme','createReservation',1,X'bce8d119b09934c3fdf9b004ef322e6336032ac77344628108eb3e5d32feff91',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2dfdf-a2a9-7729-8fb5-f8a987e44eb0','01a2dfdf-a2a9-7729-8fb5-f8a987e44eb0','completed',1,'60b99e92-4a34-4320-ba5b-33bdd096c696',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2dfdf-a2a9-7729-8fb5-f8a987e44eb0','"4a1ff9e26cf3d8f661868be0962ccdf7"',X'7b226964223a2230316132646664662d613261392d373732392d386662352d663861393837653434656230222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d393133653734313261373335222c22637265617465645f6174223a22323032372d30312d30345430383a34353a30352e3036395a222c22757064617465645f6174223a22323032372d30312d30345430383a34353a30352e3036395a227d',1799052305069,1799052305085,2110092305085,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a6f1dafd2fbfd9bfd909004190a03e0c7e89673ec44bcb9b3403b76bccc6df64','acme','createReservation',1,X'1b4c005100a04d3bfe8a242072b98b5d8d325f6b8651d6bd95bad9dd9f645848',X'7b226974656d5f636f6465223a22524f4f4d2d313032222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2dfdf-a394-7741-855e-36f5a763919a','01a2dfdf-a394-7741-855e-36f5a763919a','completed',1,'3451864f-e3ad-41d5-843c-f061d4e46b3f',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2dfdf-a394-7741-855e-36f5a763919a','"1c5c3a55a1928a227af947bfb4370fe0"',X'7b226964223a2230316132646664662d613339342d373734312d383535652d333666356137363339313961222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313032222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d643534363239383661326338222c22637265617465645f6174223a22323032372d30312d30345430383a34353a30352e3330365a222c22757064617465645f6174223a22323032372d30312d30345430383a34353a30352e3330365a227d',1799052305306,1799052305314,2110092305314,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'510dfdb3a11f6216df326732197054babe260d176d32ac7d03afc7df30d9ff27','acme','createReservation',1,X'42624da2cbe987f023e258aaca73a75aa504101ba2310168ce53a07a92a2051a',X'7b226974656d5f636f6465223a22534f4c442d4f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2dfdf-a441-7022-97ff-45d40a97690f','01a2dfdf-a441-7022-97ff-45d40a97690f','completed',1,'a4cf7291-c085-41e8-aeb5-9ea7563c1695',NULL,NULL,NULL,NULL,0,422,'application/problem+json',NULL,NULL,X'7b2274797065223a222f70726f626c656d732f626f6f6b696e672d72656a6563746564222c227469746c65223a22426f6f6b696e672072656a6563746564222c22737461747573223a3432322c2264657461696c223a2254686520626f6f6b696e672073797374656d20726566757365642074686973207265717565737420666f7220676f6f642e2053656e64696e6720697420616761696e206769766573207468697320616e7377657220616761696e2e222c22696e7374616e6365223a222f7265736572766174696f6e732f30316132646664662d613434312d373032322d393766662d343564343061393736393066222c22636f6465223a22626f6f6b696e672d72656a6563746564222c227265747279223a226e65766572222c22726561736f6e223a22736f6c645f6f7574222c22726561736f6e5f74657874223a22546865206974656d20697320736f6c64206f75742e227d',1799052305476,1799052305484,2110092305484,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5aff4fde66bb26436024ee0d3f773cddd283bb9e2aaf16849f2dd13c12f469a2','acme','createReservation',1,X'0ff1378920149b29d7c3b6e05456e2ce139cfcc1c644b4f1c5b3b0e04a23e7bb',X'7b226974656d5f636f6465223a2244524f50222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2dfdf-a45f-7689-ad51-141d451156b8','01a2dfdf-a45f-7689-ad51-141d451156b8','outcome_unknown',2,'6f60e802-4dad-4237-85ce-637afb3f1001',NULL,NULL,1799052305508,NULL,1,NULL,NULL,NULL,NULL,NULL,1799052305503,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a8cb308c25f80ceb9aa97ddf0a3d6c0e8f1e1a4296c4c67f46bba3dc638f5f9c','acme','createReservation',1,X'7b5c9f7443ecfebcec994f14f164eccb6d48d6827436d44189f2ff175f0a71cc',X'7b226974656d5f636f6465223a2254494d454f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2dfdf-a472-750b-9a56-da603e605552','01a2dfdf-a472-750b-9a56-da603e605552','released',2,'6f60e802-4dad-4237-85ce-637afb3f1001',NULL,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1799052305523,NULL,2110092315968,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'2c2ea140cd289ced05e11f8d0c23e5a871bf5581c88753ac5cd9ac6a70036555','acme','changeReservation',1,X'113dcc69a616c07c63c45a0a3acde7bd1bb252bd8716594cc5e5a1518856bfeb',X'7b227175616e74697479223a337d',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90227d','01a2dfdf-a2a9-7729-8fb5-f8a987e44eb0','01a2dfdf-cb9b-749e-bd87-6fd8954a10a9','completed',1,'f45ce808-c283-4051-be0d-4789c5240e86',NULL,NULL,NULL,NULL,0,200,'application/json',NULL,'"013db54da6d3c3a98e2813688d3c62a2"',X'7b226964223a2230316132646664662d613261392d373732392d386662352d663861393837653434656230222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d393133653734313261373335222c22637265617465645f6174223a22323032372d30312d30345430383a34353a30352e3036395a222c22757064617465645f6174223a22323032372d30312d30345430383a34353a31352e3534385a227d',1799052315548,1799052315557,2110092315557,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'1fa418fe0e1efffcd2a1465d96e792b325e7098414ece134596c3a6ff216cfe7','acme','cancelReservation',1,X'7f1110e2483a8cdd9fed1e6c3a63ea46936ec866ecdb55f02c94693df94268e2',X'6e756c6c',NULL,'01a2dfdf-a394-7741-855e-36f5a763919a','01a2dfdf-cbc2-767d-b923-e43f966e0a72','completed',1,'8418918e-9b3f-4450-a0a3-50b6a020d1cc',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1799052315587,1799052315595,2110092315595,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'afc6bcf0ec0e2cecb57db683ecba501668ef3486c30d415859a6b6e2171f4aa0','acme','createReservation',1,X'0eff9b0cfeac11aff6eedc0a29d7168ac2b74b522892dde2820e5f201d464746',X'7b22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313034222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2dfdf-cbe3-7374-ae46-8159f06bdcee','01a2dfdf-cbe3-7374-ae46-8159f06bdcee','completed',1,'af8ffc2e-548e-438b-bcc1-d70e9c634a22',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2dfdf-cbe3-7374-ae46-8159f06bdcee','"ab71ee3cef931268697be3116ceb3468"',X'7b226964223a2230316132646664662d636265332d373337342d616534362d383135396630366264636565222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313034222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d333961343834383464383338222c22637265617465645f6174223a22323032372d30312d30345430383a34353a31352e3632305a222c22757064617465645f6174223a22323032372d30312d30345430383a34353a31352e3632305a227d',1799052315620,1799052315625,2110092315625,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'c9a4fe9287d2146e78945bf3d0744f0815180fe9945bf5ca9db9d78d6d34cd74','acme','createReservation',1,X'b99784d5ceccac76e5fb9761acad88635f6f7e5ac1a52075ee743f85968df7c9',X'7b22636c69656e745f7265666572656e6365223a226f726465722d756e6b6e6f776e222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a2244524f50222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2dfdf-cbf8-777c-905e-3952fc0fb0f0','01a2dfdf-cbf8-777c-905e-3952fc0fb0f0','outcome_unknown',2,'6f60e802-4dad-4237-85ce-637afb3f1001',NULL,NULL,1799052315643,NULL,1,NULL,NULL,NULL,NULL,NULL,1799052315641,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','createReservation',1,X'4921730fdc2fc9b157b7555fdc5dfc9d608e57401494abda838615bc9f8e9d0b',X'7b22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313035222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2dfdf-cc17-756c-844b-ec89ff90c833','01a2dfdf-cc17-756c-844b-ec89ff90c833','completed',1,'34ba31eb-7052-40d0-90b8-c825c0163682',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2dfdf-cc17-756c-844b-ec89ff90c833','"116b2f2a365cf5811b052c9da06bd727"',X'7b226964223a2230316132646664662d636331372d373536632d383434622d656338396666393063383333222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313035222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d396662373031373639653436222c22637265617465645f6174223a22323032372d30312d30345430383a34353a31352e3637325a222c22757064617465645f6174223a22323032372d30312d30345430383a34353a31352e3637325a227d',1799052315672,1799052315680,2110092315680,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'447a9fe4c6baea80bc5920f5a6453bec60eca0cad294875b53e433842b144683','acme','cancelReservation',1,X'a749a42abbc9d526a22140478cdf0e2e82a1421deb3a11502eb7cd42d0b9de55',X'6e756c6c',NULL,'01a2dfdf-cc17-756c-844b-ec89ff90c833','01a2dfdf-cc45-7638-9c0c-85a78ee3e811','completed',1,'db8aded6-c389-4d9a-b12a-901cd7e725df',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1799052315718,1799052315724,2110092315724,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'8d1d297c41e946da8167e0fe480974c847515ed8168a8a91c4e4fd1566d24772','acme','createReservation',1,X'e11a5ba736cc57a28bd36d8ac2354c618be6cb2bd3c07e5983021d270c18bf17',X'7b22636c69656e745f7265666572656e6365223a226f726465722d3137222c226974656d5f636f6465223a22524f4f4d2d313033222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2dfdf-cda3-7515-bec7-c4820289b792','01a2dfdf-cda3-7515-bec7-c4820289b792','completed',1,'1a5f209e-3054-44ac-a5ab-0f90fc1f95cf',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2dfdf-cda3-7515-bec7-c4820289b792','"6ed42f15c3488f04755796233cb533aa"',X'7b226964223a2230316132646664662d636461332d373531352d626563372d633438323032383962373932222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313033222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d3137222c22626f6f6b696e675f6964223a22424b2d626466326532613733623132222c22637265617465645f6174223a22323032372d30312d30345430383a34353a31362e3036385a222c22757064617465645f6174223a22323032372d30312d30345430383a34353a31362e3036385a227d',1799052316068,1799052316075,2110092316075,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'ab89189a4cda9dc3bd3640feb96077b3fd1cc886877fc666bad1594925ecc8bd','acme','createReservation',1,X'd87c29dd964785ee6433564c5a468d1540687788714e4707c14a36577b39b2ce',X'7b226974656d5f636f6465223a22534c4f572d3630222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2dfdf-cdd0-7413-88f5-6810419c4578','01a2dfdf-cdd0-7413-88f5-6810419c4578','in_progress',1,'f1773571-8dfa-4d78-b32c-c422220a0236',1799052346113,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1799052316113,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'568daaf83eff9ffd94e954bfe1cf1445f8b077a0d5fa5ff40cf709bf434ada75','acme','createReservation',1,X'c3cea9e136f478204460033dc8697ee84470950bb0a1834abcd77a6f2c6d67dc',X'7b226974656d5f636f6465223a22524f4f4d2d313036222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2dfdf-d1b0-7699-814a-9bd2edd99bdf','01a2dfdf-d1b0-7699-814a-9bd2edd99bdf','in_progress',1,'2be116a3-4d66-4ab2-b987-9424abf104d3',1799052347105,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1799052317105,NULL,NULL,NULL,1,1,NULL,NULL,1799052317111,NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO reservation VALUES('01a2dfdf-a2a9-7729-8fb5-f8a987e44eb0','acme','confirmed','ROOM-101',3,'花子',NULL,NULL,'late, "quiet"','BK-913e7412a735',2,NULL,1799052305069,1799052315548,NULL,NULL,1,1,1799052315556,'[1,1799052305069,1,null,null]');
INSERT INTO reservation VALUES('01a2dfdf-a394-7741-855e-36f5a763919a','acme','cancelled','ROOM-102',1,'花子',NULL,NULL,'late, "quiet"','BK-d5462986a2c8',2,NULL,1799052305306,1799052315587,NULL,NULL,NULL,NULL,NULL,'[1,1799052305306,1,null,null]');
INSERT INTO reservation VALUES('01a2dfdf-cbe3-7374-ae46-8159f06bdcee','acme','confirmed','ROOM-104',1,'花子',NULL,NULL,'late, "quiet"','BK-39a48484d838',1,NULL,1799052315620,1799052315620,'order-booked','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2dfdf-cc17-756c-844b-ec89ff90c833','acme','cancelled','ROOM-105',1,'花子',NULL,NULL,'late, "quiet"','BK-9fb701769e46',2,NULL,1799052315672,1799052315718,'order-cancelled','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,'[1,1799052315672,1,null,null]');
INSERT INTO reservation VALUES('01a2dfdf-cda3-7515-bec7-c4820289b792','acme','confirmed','ROOM-103',1,'花子',NULL,NULL,'late, "quiet"','BK-bdf2e2a73b12',1,NULL,1799052316068,1799052316068,'order-17',NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO api_token VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be','acme','client',1799052304835,NULL);
CREATE TABLE job_run (
    job             text PRIMARY KEY NOT NULL,
    last_success_ms integer NOT NULL,
    worker          text NOT NULL
) STRICT;
INSERT INTO job_run VALUES('release-stale-leases',1799052315876,'17302-661127e9');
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
INSERT INTO attempt_journal VALUES(1799052305336438071,'01a2dfdf-a2a9-7729-8fb5-f8a987e44eb0',1,'attempt','completed',201,12,1799052305087,'16587-420dcee0','da8c25de10cc1b25',NULL);
INSERT INTO attempt_journal VALUES(1799052305336438072,'01a2dfdf-a394-7741-855e-36f5a763919a',1,'attempt','completed',201,4,1799052305315,'16587-420dcee0','8dbc1fcee9f75c00',NULL);
INSERT INTO attempt_journal VALUES(1799052305734925619,'01a2dfdf-a441-7022-97ff-45d40a97690f',1,'book','refused',409,3,1799052305483,'16587-420dcee0',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799052305734925620,'01a2dfdf-a441-7022-97ff-45d40a97690f',1,'attempt','completed',NULL,7,1799052305486,'16587-420dcee0','bd3d735be3d98082',NULL);
INSERT INTO attempt_journal VALUES(1799052305734925621,'01a2dfdf-a45f-7689-ad51-141d451156b8',1,'book','unknown: the connection broke',NULL,1,1799052305510,'16587-420dcee0',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799052305734925622,'01a2dfdf-a45f-7689-ad51-141d451156b8',1,'attempt','pending',NULL,3,1799052305511,'16587-420dcee0','56705b9515e24dbc',NULL);
INSERT INTO attempt_journal VALUES(1799052315784356980,'01a2dfdf-a472-750b-9a56-da603e605552',1,'book','unknown: no response in time',NULL,10002,1799052315532,'16587-420dcee0',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799052315784356981,'01a2dfdf-a472-750b-9a56-da603e605552',1,'attempt','pending',NULL,10006,1799052315537,'16587-420dcee0','6eef34f084c98bcb',NULL);
INSERT INTO attempt_journal VALUES(1799052315784356982,'01a2dfdf-cb9b-749e-bd87-6fd8954a10a9',1,'attempt','completed',200,9,1799052315566,'16587-420dcee0','a7a14281ba23ed72',NULL);
INSERT INTO attempt_journal VALUES(1799052315784356983,'01a2dfdf-cbc2-767d-b923-e43f966e0a72',1,'attempt','completed',200,8,1799052315605,'16587-420dcee0','fb09781b15d54119',NULL);
INSERT INTO attempt_journal VALUES(1799052315784356984,'01a2dfdf-cbe3-7374-ae46-8159f06bdcee',1,'attempt','completed',201,4,1799052315634,'16587-420dcee0','d84f924f9c1290d8',NULL);
INSERT INTO attempt_journal VALUES(1799052315784356985,'01a2dfdf-cbf8-777c-905e-3952fc0fb0f0',1,'book','unknown: the connection broke',NULL,1,1799052315651,'16587-420dcee0',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799052315784356986,'01a2dfdf-cbf8-777c-905e-3952fc0fb0f0',1,'attempt','pending',NULL,3,1799052315652,'16587-420dcee0','a4b5cab7ed66214d',NULL);
INSERT INTO attempt_journal VALUES(1799052315784356987,'01a2dfdf-cc17-756c-844b-ec89ff90c833',1,'attempt','completed',201,7,1799052315688,'16587-420dcee0','2fb3884c2d74dd23',NULL);
INSERT INTO attempt_journal VALUES(1799052315784356988,'01a2dfdf-cc45-7638-9c0c-85a78ee3e811',1,'attempt','completed',200,11,1799052315737,'16587-420dcee0','deff9d43bcb7d60f',NULL);
INSERT INTO attempt_journal VALUES(1799052315887225268,'01a2dfdf-a45f-7689-ad51-141d451156b8',2,'attempt','pending',NULL,10,1799052315858,'17302-661127e9',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799052315887225269,'01a2dfdf-cbf8-777c-905e-3952fc0fb0f0',2,'attempt','pending',NULL,12,1799052315861,'17302-661127e9',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799052315887225270,'01a2dfdf-a472-750b-9a56-da603e605552',2,'attempt','pending',NULL,19,1799052315868,'17302-661127e9',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799052316327878413,'01a2dfdf-cda3-7515-bec7-c4820289b792',1,'attempt','completed',201,8,1799052316080,'16587-420dcee0','d8f6a93ab388b942',NULL);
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
INSERT INTO operator_action VALUES(1799052315969460713,1799052315969,'01a2dfdf-a472-750b-9a56-da603e605552','acme',2,'not booked','sample','operator');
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
INSERT INTO api_token_use VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be',4967508691918309020,1799052305075);
CREATE TABLE daily_count (
                    day   integer NOT NULL,
                    name  text  NOT NULL,
                    count integer NOT NULL,
                    PRIMARY KEY (day, name)
                ) STRICT;
INSERT INTO daily_count VALUES(20822,'bookings',5);
INSERT INTO daily_count VALUES(20822,'refusals/sold_out',1);
INSERT INTO daily_count VALUES(20822,'cancellations',2);
INSERT INTO daily_count VALUES(20822,'changes',1);
INSERT INTO daily_count VALUES(20822,'unknown outcomes',3);
INSERT INTO daily_count VALUES(20822,'unknown outcomes settled/not carried out, said an operator',1);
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
INSERT INTO webhook VALUES(1,'acme','http://127.0.0.1:20599/events','whsec_X5JCV3G3sHOW44//x1rZ76aalutl9E0n6WtpqSW0w4o=',NULL,NULL,1,1799052316040,NULL,NULL);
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
INSERT INTO webhook_event VALUES(1,1,'reservation.confirmed','createReservation','01a2dfdf-cda3-7515-bec7-c4820289b792','01a2dfdf-cda3-7515-bec7-c4820289b792','order-17',1799052316075,0,1799052316075,NULL,NULL);
CREATE TABLE IF NOT EXISTS "booking_system" ( "id" integer NOT NULL PRIMARY KEY, "origin" text NOT NULL , mapping text) STRICT;
INSERT INTO booking_system VALUES(1,'http://127.0.0.1:20501',NULL);
CREATE TABLE closed_order (
        digest           blob PRIMARY KEY NOT NULL,
        account          text NOT NULL,
        client_reference text NOT NULL,
        closed_at_ms     integer NOT NULL,
        closings         integer NOT NULL DEFAULT 1,
        next_check_at_ms integer
    , reviewed_closings integer NOT NULL DEFAULT 0, last_closed_at_ms integer) STRICT;
INSERT INTO closed_order VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','order-cancelled',1799052315704,1,NULL,1,NULL);
INSERT INTO closed_order VALUES(X'd14243be793f9faaf5586feeb5186da0cca1772210e4b163c5f110577a1a4803','acme','order-closed',1799052315765,1,NULL,1,NULL);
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
