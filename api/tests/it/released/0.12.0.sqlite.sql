PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "seaql_migrations" ( "version" varchar NOT NULL PRIMARY KEY, "applied_at" integer NOT NULL );
INSERT INTO seaql_migrations VALUES('m20261202_000001_create_idempotency_key',1798736518);
INSERT INTO seaql_migrations VALUES('m20261202_000002_create_reservation',1798736518);
INSERT INTO seaql_migrations VALUES('m20261202_000003_create_api_token',1798736518);
INSERT INTO seaql_migrations VALUES('m20261202_000004_create_job_run',1798736518);
INSERT INTO seaql_migrations VALUES('m20261202_000005_create_attempt_journal',1798736518);
INSERT INTO seaql_migrations VALUES('m20261202_000006_create_operator_action',1798736518);
INSERT INTO seaql_migrations VALUES('m20261202_000007_sort_text_by_its_bytes',1798736518);
INSERT INTO seaql_migrations VALUES('m20261217_000008_create_booking_reference',1798736518);
INSERT INTO seaql_migrations VALUES('m20261217_000009_add_trace',1798736518);
INSERT INTO seaql_migrations VALUES('m20261217_000010_create_api_token_use',1798736518);
INSERT INTO seaql_migrations VALUES('m20261220_000014_create_daily_count',1798736518);
INSERT INTO seaql_migrations VALUES('m20261220_000015_add_client_reference',1798736518);
INSERT INTO seaql_migrations VALUES('m20261220_000016_create_webhook',1798736518);
INSERT INTO seaql_migrations VALUES('m20261220_000017_check_by_function',1798736518);
INSERT INTO seaql_migrations VALUES('m20261220_000018_write_events_by_statement',1798736518);
INSERT INTO seaql_migrations VALUES('m20261220_000019_index_cancelled_reservations',1798736518);
INSERT INTO seaql_migrations VALUES('m20261225_000020_find_tables_beside_triggers',1798736518);
INSERT INTO seaql_migrations VALUES('m20261225_000021_drop_hash_indexes',1798736518);
INSERT INTO seaql_migrations VALUES('m20261225_000025_create_booking_system',1798736518);
INSERT INTO seaql_migrations VALUES('m20261225_000027_keep_events_of_disabled_webhooks',1798736518);
INSERT INTO seaql_migrations VALUES('m20261225_000029_add_extras',1798736518);
INSERT INTO seaql_migrations VALUES('m20261225_000031_add_mapping',1798736518);
INSERT INTO seaql_migrations VALUES('m20261226_000033_add_unsent_mark',1798736518);
INSERT INTO seaql_migrations VALUES('m20261226_000034_create_closed_order',1798736518);
INSERT INTO seaql_migrations VALUES('m20261226_000035_index_events_of_orders',1798736518);
INSERT INTO seaql_migrations VALUES('m20261226_000036_index_starts',1798736518);
INSERT INTO seaql_migrations VALUES('m20261226_000040_add_changed_members',1798736518);
INSERT INTO seaql_migrations VALUES('m20261226_000041_add_doubted_reference',1798736518);
INSERT INTO seaql_migrations VALUES('m20261226_000042_add_accepted',1798736518);
INSERT INTO seaql_migrations VALUES('m20261226_000044_count_events_of_refreshes',1798736518);
INSERT INTO seaql_migrations VALUES('m20261226_000045_create_failed_cancellation',1798736518);
INSERT INTO seaql_migrations VALUES('m20261226_000046_index_orders_to_review',1798736518);
INSERT INTO seaql_migrations VALUES('m20261226_000048_add_earlier_versions',1798736518);
INSERT INTO seaql_migrations VALUES('m20261228_000050_create_server_settings',1798736518);
INSERT INTO seaql_migrations VALUES('m20261228_000051_create_broken_promise',1798736518);
INSERT INTO seaql_migrations VALUES('m20261228_000052_create_waiting_key',1798736518);
INSERT INTO seaql_migrations VALUES('m20261229_000053_add_retry_accepted_for',1798736518);
INSERT INTO seaql_migrations VALUES('m20261229_000054_add_responses_to_check',1798736518);
INSERT INTO seaql_migrations VALUES('m20261230_000058_create_origin_change',1798736518);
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
INSERT INTO idempotency_key VALUES(X'44d792d4482af1ca5fb1bc73e36d2e0240e70981cae1b493058f6311bc0af1e6','acme','createReservation',1,X'bce8d119b09934c3fdf9b004ef322e6336032ac77344628108eb3e5d32feff91',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2cd0d-3ae2-7279-9363-91deb9783cde','01a2cd0d-3ae2-7279-9363-91deb9783cde','completed',1,'fdf7e9fc-8e26-4414-b62a-20cc2c4b1188',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2cd0d-3ae2-7279-9363-91deb9783cde','"cbca74b9f0002c16b7109257e3a9b41e"',X'7b226964223a2230316132636430642d336165322d373237392d393336332d393164656239373833636465222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d323837623865636330663432222c22637265617465645f6174223a22323032362d31322d33315431373a30323a30362e3036335a222c22757064617465645f6174223a22323032362d31322d33315431373a30323a30362e3036335a227d',1798736526063,1798736526079,2109776526079,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a6f1dafd2fbfd9bfd909004190a03e0c7e89673ec44bcb9b3403b76bccc6df64','acme','createReservation',1,X'1b4c005100a04d3bfe8a242072b98b5d8d325f6b8651d6bd95bad9dd9f645848',X'7b226974656d5f636f6465223a22524f4f4d2d313032222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2cd0d-3b14-74e8-9fac-e81dc85bb15e','01a2cd0d-3b14-74e8-9fac-e81dc85bb15e','completed',1,'5a6e24ed-0eb2-4b3f-80de-0af16e89b561',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2cd0d-3b14-74e8-9fac-e81dc85bb15e','"cf7dea780d30f419fac1f753e821959d"',X'7b226964223a2230316132636430642d336231342d373465382d396661632d653831646338356262313565222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313032222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d376532323739316263646631222c22637265617465645f6174223a22323032362d31322d33315431373a30323a30362e3130315a222c22757064617465645f6174223a22323032362d31322d33315431373a30323a30362e3130315a227d',1798736526101,1798736526134,2109776526134,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'510dfdb3a11f6216df326732197054babe260d176d32ac7d03afc7df30d9ff27','acme','createReservation',1,X'42624da2cbe987f023e258aaca73a75aa504101ba2310168ce53a07a92a2051a',X'7b226974656d5f636f6465223a22534f4c442d4f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2cd0d-3b44-77f7-adab-88b7411c1182','01a2cd0d-3b44-77f7-adab-88b7411c1182','completed',1,'71cb2f33-afc2-4782-add2-5b953f304095',NULL,NULL,NULL,NULL,0,422,'application/problem+json',NULL,NULL,X'7b2274797065223a222f70726f626c656d732f626f6f6b696e672d72656a6563746564222c227469746c65223a22426f6f6b696e672072656a6563746564222c22737461747573223a3432322c2264657461696c223a2254686520626f6f6b696e672073797374656d20726566757365642074686973207265717565737420666f7220676f6f642e2053656e64696e6720697420616761696e206769766573207468697320616e7377657220616761696e2e222c22696e7374616e6365223a222f7265736572766174696f6e732f30316132636430642d336234342d373766372d616461622d383862373431316331313832222c22636f6465223a22626f6f6b696e672d72656a6563746564222c227265747279223a226e65766572222c22726561736f6e223a22736f6c645f6f7574222c22726561736f6e5f74657874223a22546865206974656d20697320736f6c64206f75742e227d',1798736526149,1798736526170,2109776526170,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5aff4fde66bb26436024ee0d3f773cddd283bb9e2aaf16849f2dd13c12f469a2','acme','createReservation',1,X'0ff1378920149b29d7c3b6e05456e2ce139cfcc1c644b4f1c5b3b0e04a23e7bb',X'7b226974656d5f636f6465223a2244524f50222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2cd0d-3b63-76a9-8bbd-c2e98ce8bd46','01a2cd0d-3b63-76a9-8bbd-c2e98ce8bd46','outcome_unknown',2,'a80c33d6-c8e0-48a8-bd71-830b475dd9bc',NULL,NULL,1798736526194,NULL,1,NULL,NULL,NULL,NULL,NULL,1798736526182,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a8cb308c25f80ceb9aa97ddf0a3d6c0e8f1e1a4296c4c67f46bba3dc638f5f9c','acme','createReservation',1,X'7b5c9f7443ecfebcec994f14f164eccb6d48d6827436d44189f2ff175f0a71cc',X'7b226974656d5f636f6465223a2254494d454f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2cd0d-3b88-7724-914d-b305794f73cb','01a2cd0d-3b88-7724-914d-b305794f73cb','released',2,'a80c33d6-c8e0-48a8-bd71-830b475dd9bc',NULL,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798736526218,NULL,2109776539934,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'9cbf7d1bb5d2494a3e1337d075ee3bb8f51ea29f620832c28f98247d3376ac87','acme','changeReservation',1,X'887012afdb1560b0a7e5161b88e7e0eab652862deb71f6b201a545db435f18ac',X'7b227175616e74697479223a337d',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90227d','01a2cd0d-3ae2-7279-9363-91deb9783cde','01a2cd0d-62c3-7260-98c6-07785c9249e1','completed',1,'8970342d-5a0d-4a70-99cc-28eb67a20dc1',NULL,NULL,NULL,NULL,0,200,'application/json',NULL,'"7959e4ed6c745138ed426d736e4aa662"',X'7b226964223a2230316132636430642d336165322d373237392d393336332d393164656239373833636465222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d323837623865636330663432222c22637265617465645f6174223a22323032362d31322d33315431373a30323a30362e3036335a222c22757064617465645f6174223a22323032362d31322d33315431373a30323a31362e3236345a227d',1798736536264,1798736536286,2109776536286,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'be529baf0797dca43f8294b41a680116213f1140bb6d24c2e8a396368d5a20dc','acme','cancelReservation',1,X'a0f318e1e306df7ff4df8504aa2d9400ee471efae513a324eaace5fe4d5d5af7',X'6e756c6c',NULL,'01a2cd0d-3b14-74e8-9fac-e81dc85bb15e','01a2cd0d-62f0-7709-ab71-3c364956ba60','completed',1,'bb61a060-6cbb-4742-b11a-fa46a204ea0f',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798736536305,1798736536314,2109776536314,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'afc6bcf0ec0e2cecb57db683ecba501668ef3486c30d415859a6b6e2171f4aa0','acme','createReservation',1,X'0eff9b0cfeac11aff6eedc0a29d7168ac2b74b522892dde2820e5f201d464746',X'7b22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313034222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2cd0d-6303-709f-9d3a-c63d475be7d2','01a2cd0d-6303-709f-9d3a-c63d475be7d2','completed',1,'aed7442c-6cf4-49fc-8b58-c87c34ca360e',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2cd0d-6303-709f-9d3a-c63d475be7d2','"06f6e3c9adcbc064dcc38172ebf7cf97"',X'7b226964223a2230316132636430642d363330332d373039662d396433612d633633643437356265376432222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313034222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d393138636138653935373839222c22637265617465645f6174223a22323032362d31322d33315431373a30323a31362e3332385a222c22757064617465645f6174223a22323032362d31322d33315431373a30323a31362e3332385a227d',1798736536328,1798736536349,2109776536349,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'c9a4fe9287d2146e78945bf3d0744f0815180fe9945bf5ca9db9d78d6d34cd74','acme','createReservation',1,X'b99784d5ceccac76e5fb9761acad88635f6f7e5ac1a52075ee743f85968df7c9',X'7b22636c69656e745f7265666572656e6365223a226f726465722d756e6b6e6f776e222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a2244524f50222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2cd0d-6326-72cc-992a-26745bf74f86','01a2cd0d-6326-72cc-992a-26745bf74f86','outcome_unknown',2,'a80c33d6-c8e0-48a8-bd71-830b475dd9bc',NULL,NULL,1798736536367,NULL,1,NULL,NULL,NULL,NULL,NULL,1798736536362,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','createReservation',1,X'4921730fdc2fc9b157b7555fdc5dfc9d608e57401494abda838615bc9f8e9d0b',X'7b22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313035222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2cd0d-6340-758a-b0e9-01bcb9ebd9db','01a2cd0d-6340-758a-b0e9-01bcb9ebd9db','completed',1,'932a5779-8324-483b-9d4a-2e39d29e98ec',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2cd0d-6340-758a-b0e9-01bcb9ebd9db','"25b4132fd09c804c09d1797d7af2f142"',X'7b226964223a2230316132636430642d363334302d373538612d623065392d303162636239656264396462222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313035222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d306461356566326236663363222c22637265617465645f6174223a22323032362d31322d33315431373a30323a31362e3338365a222c22757064617465645f6174223a22323032362d31322d33315431373a30323a31362e3338365a227d',1798736536386,1798736536398,2109776536398,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'2795b470195cdf9b0385abc93fa8d063304ef75ee7d812d7b1acdcfd2ca4378c','acme','cancelReservation',1,X'88ccf93de0cb917803036c96fddaf266f36f7bc3816fb822b22ecf7e70f2c5f2',X'6e756c6c',NULL,'01a2cd0d-6340-758a-b0e9-01bcb9ebd9db','01a2cd0d-636c-7579-a5c1-8136acb6b7c5','completed',1,'0359005e-5e55-43f5-bf65-908c92140c24',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798736536434,1798736536441,2109776536441,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'2b3e522acedaf1592b731da74c3bedad7f7a93f552c37b7a8a4759bb733831c9','acme','createReservation',1,X'e11a5ba736cc57a28bd36d8ac2354c618be6cb2bd3c07e5983021d270c18bf17',X'7b22636c69656e745f7265666572656e6365223a226f726465722d3137222c226974656d5f636f6465223a22524f4f4d2d313033222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2cd0d-7195-7191-bdae-bfaa5f846847','01a2cd0d-7195-7191-bdae-bfaa5f846847','completed',1,'58a4bf20-6bac-44ff-b227-ac8d0d06deb1',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2cd0d-7195-7191-bdae-bfaa5f846847','"8e3256288a20d99a22343252d3b08a19"',X'7b226964223a2230316132636430642d373139352d373139312d626461652d626661613566383436383437222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313033222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d3137222c22626f6f6b696e675f6964223a22424b2d633061643932366133326137222c22637265617465645f6174223a22323032362d31322d33315431373a30323a32302e3035365a222c22757064617465645f6174223a22323032362d31322d33315431373a30323a32302e3035365a227d',1798736540056,1798736540064,2109776540064,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'ab89189a4cda9dc3bd3640feb96077b3fd1cc886877fc666bad1594925ecc8bd','acme','createReservation',1,X'd87c29dd964785ee6433564c5a468d1540687788714e4707c14a36577b39b2ce',X'7b226974656d5f636f6465223a22534c4f572d3630222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2cd0d-71a6-77f6-af01-0ad8b749c931','01a2cd0d-71a6-77f6-af01-0ad8b749c931','in_progress',1,'249cddf3-2e16-414e-8498-b58853bb762e',1798736570070,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798736540070,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'568daaf83eff9ffd94e954bfe1cf1445f8b077a0d5fa5ff40cf709bf434ada75','acme','createReservation',1,X'c3cea9e136f478204460033dc8697ee84470950bb0a1834abcd77a6f2c6d67dc',X'7b226974656d5f636f6465223a22524f4f4d2d313036222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2cd0d-7984-70d5-a376-47539a5ae8ab','01a2cd0d-7984-70d5-a376-47539a5ae8ab','in_progress',1,'31b64bd0-2da3-435e-b98f-c4a44bb33d1c',1798736572091,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798736542091,NULL,NULL,NULL,1,1,NULL,NULL,1798736542102,NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO reservation VALUES('01a2cd0d-3ae2-7279-9363-91deb9783cde','acme','confirmed','ROOM-101',3,'花子',NULL,NULL,'late, "quiet"','BK-287b8ecc0f42',2,NULL,1798736526063,1798736536264,NULL,NULL,1,1,1798736536285,'[1,1798736526063,1,null,null]');
INSERT INTO reservation VALUES('01a2cd0d-3b14-74e8-9fac-e81dc85bb15e','acme','cancelled','ROOM-102',1,'花子',NULL,NULL,'late, "quiet"','BK-7e22791bcdf1',2,NULL,1798736526101,1798736536305,NULL,NULL,NULL,NULL,NULL,'[1,1798736526101,1,null,null]');
INSERT INTO reservation VALUES('01a2cd0d-6303-709f-9d3a-c63d475be7d2','acme','confirmed','ROOM-104',1,'花子',NULL,NULL,'late, "quiet"','BK-918ca8e95789',1,NULL,1798736536328,1798736536328,'order-booked','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2cd0d-6340-758a-b0e9-01bcb9ebd9db','acme','cancelled','ROOM-105',1,'花子',NULL,NULL,'late, "quiet"','BK-0da5ef2b6f3c',2,NULL,1798736536386,1798736536434,'order-cancelled','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,'[1,1798736536386,1,null,null]');
INSERT INTO reservation VALUES('01a2cd0d-7195-7191-bdae-bfaa5f846847','acme','confirmed','ROOM-103',1,'花子',NULL,NULL,'late, "quiet"','BK-c0ad926a32a7',1,NULL,1798736540056,1798736540056,'order-17',NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO api_token VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be','acme','client',1798736518308,NULL);
CREATE TABLE job_run (
    job             text PRIMARY KEY NOT NULL,
    last_success_ms integer NOT NULL,
    worker          text NOT NULL
) STRICT;
INSERT INTO job_run VALUES('release-stale-leases',1798736539806,'25241-ba36401c');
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
INSERT INTO attempt_journal VALUES(1798736526330410851,'01a2cd0d-3ae2-7279-9363-91deb9783cde',1,'attempt','completed',201,21,1798736526090,'25048-8f433f49','d8d19051473c6d65',NULL);
INSERT INTO attempt_journal VALUES(1798736526330410852,'01a2cd0d-3b14-74e8-9fac-e81dc85bb15e',1,'attempt','completed',201,24,1798736526144,'25048-8f433f49','a3c1a6a256c8cf6e',NULL);
INSERT INTO attempt_journal VALUES(1798736526330410853,'01a2cd0d-3b44-77f7-adab-88b7411c1182',1,'book','refused',409,8,1798736526166,'25048-8f433f49',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798736526330410854,'01a2cd0d-3b44-77f7-adab-88b7411c1182',1,'attempt','completed',NULL,15,1798736526173,'25048-8f433f49','c4b7e505d9de49e0',NULL);
INSERT INTO attempt_journal VALUES(1798736526330410855,'01a2cd0d-3b63-76a9-8bbd-c2e98ce8bd46',1,'book','unknown: the connection broke',NULL,4,1798736526194,'25048-8f433f49',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798736526330410856,'01a2cd0d-3b63-76a9-8bbd-c2e98ce8bd46',1,'attempt','pending',NULL,18,1798736526208,'25048-8f433f49','b36591078173755e',NULL);
INSERT INTO attempt_journal VALUES(1798736536482172326,'01a2cd0d-3b88-7724-914d-b305794f73cb',1,'book','unknown: no response in time',NULL,10003,1798736536232,'25048-8f433f49',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798736536482172327,'01a2cd0d-3b88-7724-914d-b305794f73cb',1,'attempt','pending',NULL,10008,1798736536237,'25048-8f433f49','b3bbcb7229ca1489',NULL);
INSERT INTO attempt_journal VALUES(1798736536482172328,'01a2cd0d-62c3-7260-98c6-07785c9249e1',1,'attempt','completed',200,17,1798736536293,'25048-8f433f49','52291b321bfc9d4c',NULL);
INSERT INTO attempt_journal VALUES(1798736536482172329,'01a2cd0d-62f0-7709-ab71-3c364956ba60',1,'attempt','completed',200,8,1798736536320,'25048-8f433f49','290882214bb41beb',NULL);
INSERT INTO attempt_journal VALUES(1798736536482172330,'01a2cd0d-6303-709f-9d3a-c63d475be7d2',1,'attempt','completed',201,17,1798736536357,'25048-8f433f49','f74289d174e0bca4',NULL);
INSERT INTO attempt_journal VALUES(1798736536482172331,'01a2cd0d-6326-72cc-992a-26745bf74f86',1,'book','unknown: the connection broke',NULL,5,1798736536374,'25048-8f433f49',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798736536482172332,'01a2cd0d-6326-72cc-992a-26745bf74f86',1,'attempt','pending',NULL,8,1798736536377,'25048-8f433f49','9592a219e7192eed',NULL);
INSERT INTO attempt_journal VALUES(1798736536482172333,'01a2cd0d-6340-758a-b0e9-01bcb9ebd9db',1,'attempt','completed',201,12,1798736536405,'25048-8f433f49','7b819488c10852db',NULL);
INSERT INTO attempt_journal VALUES(1798736536482172334,'01a2cd0d-636c-7579-a5c1-8136acb6b7c5',1,'attempt','completed',200,10,1798736536448,'25048-8f433f49','3ac3346b46080f9a',NULL);
INSERT INTO attempt_journal VALUES(1798736539812410533,'01a2cd0d-3b63-76a9-8bbd-c2e98ce8bd46',2,'attempt','pending',NULL,12,1798736539708,'25241-ba36401c',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798736539812410534,'01a2cd0d-6326-72cc-992a-26745bf74f86',2,'attempt','pending',NULL,20,1798736539719,'25241-ba36401c',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798736539812410535,'01a2cd0d-3b88-7724-914d-b305794f73cb',2,'attempt','pending',NULL,32,1798736539733,'25241-ba36401c',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798736540316874967,'01a2cd0d-7195-7191-bdae-bfaa5f846847',1,'attempt','completed',201,7,1798736540068,'25048-8f433f49','111f652082e2fa42',NULL);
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
INSERT INTO operator_action VALUES(1798736539935427487,1798736539935,'01a2cd0d-3b88-7724-914d-b305794f73cb','acme',2,'not booked','sample','operator');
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
INSERT INTO api_token_use VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be',9154690571579671290,1798736526054);
CREATE TABLE daily_count (
                    day   integer NOT NULL,
                    name  text  NOT NULL,
                    count integer NOT NULL,
                    PRIMARY KEY (day, name)
                ) STRICT;
INSERT INTO daily_count VALUES(20818,'bookings',5);
INSERT INTO daily_count VALUES(20818,'refusals/sold_out',1);
INSERT INTO daily_count VALUES(20818,'changes',1);
INSERT INTO daily_count VALUES(20818,'cancellations',2);
INSERT INTO daily_count VALUES(20818,'unknown outcomes',3);
INSERT INTO daily_count VALUES(20818,'unknown outcomes settled/not carried out, said an operator',1);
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
INSERT INTO webhook VALUES(1,'acme','http://127.0.0.1:18402/events','whsec_Mo9wBAE2UKX4iQcKXhE4lBXNta8EE0yqiLFIHCTd0TE=',NULL,NULL,1,1798736540034,NULL,NULL);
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
INSERT INTO webhook_event VALUES(1,1,'reservation.confirmed','createReservation','01a2cd0d-7195-7191-bdae-bfaa5f846847','01a2cd0d-7195-7191-bdae-bfaa5f846847','order-17',1798736540064,0,1798736540064,NULL,NULL);
CREATE TABLE IF NOT EXISTS "booking_system" ( "id" integer NOT NULL PRIMARY KEY, "origin" text NOT NULL , mapping text) STRICT;
INSERT INTO booking_system VALUES(1,'http://127.0.0.1:18401',NULL);
CREATE TABLE closed_order (
        digest           blob PRIMARY KEY NOT NULL,
        account          text NOT NULL,
        client_reference text NOT NULL,
        closed_at_ms     integer NOT NULL,
        closings         integer NOT NULL DEFAULT 1,
        next_check_at_ms integer
    , reviewed_closings integer NOT NULL DEFAULT 0, last_closed_at_ms integer) STRICT;
INSERT INTO closed_order VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','order-cancelled',1798736536411,1,NULL,1,NULL);
INSERT INTO closed_order VALUES(X'd14243be793f9faaf5586feeb5186da0cca1772210e4b163c5f110577a1a4803','acme','order-closed',1798736536459,1,NULL,1,NULL);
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
