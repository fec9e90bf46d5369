PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "seaql_migrations" ( "version" varchar NOT NULL PRIMARY KEY, "applied_at" integer NOT NULL );
INSERT INTO seaql_migrations VALUES('m20261202_000001_create_idempotency_key',1798806899);
INSERT INTO seaql_migrations VALUES('m20261202_000002_create_reservation',1798806899);
INSERT INTO seaql_migrations VALUES('m20261202_000003_create_api_token',1798806899);
INSERT INTO seaql_migrations VALUES('m20261202_000004_create_job_run',1798806899);
INSERT INTO seaql_migrations VALUES('m20261202_000005_create_attempt_journal',1798806899);
INSERT INTO seaql_migrations VALUES('m20261202_000006_create_operator_action',1798806899);
INSERT INTO seaql_migrations VALUES('m20261202_000007_sort_text_by_its_bytes',1798806899);
INSERT INTO seaql_migrations VALUES('m20261217_000008_create_booking_reference',1798806899);
INSERT INTO seaql_migrations VALUES('m20261217_000009_add_trace',1798806899);
INSERT INTO seaql_migrations VALUES('m20261217_000010_create_api_token_use',1798806899);
INSERT INTO seaql_migrations VALUES('m20261220_000014_create_daily_count',1798806899);
INSERT INTO seaql_migrations VALUES('m20261220_000015_add_client_reference',1798806899);
INSERT INTO seaql_migrations VALUES('m20261220_000016_create_webhook',1798806899);
INSERT INTO seaql_migrations VALUES('m20261220_000017_check_by_function',1798806899);
INSERT INTO seaql_migrations VALUES('m20261220_000018_write_events_by_statement',1798806899);
INSERT INTO seaql_migrations VALUES('m20261220_000019_index_cancelled_reservations',1798806899);
INSERT INTO seaql_migrations VALUES('m20261225_000020_find_tables_beside_triggers',1798806899);
INSERT INTO seaql_migrations VALUES('m20261225_000021_drop_hash_indexes',1798806899);
INSERT INTO seaql_migrations VALUES('m20261225_000025_create_booking_system',1798806899);
INSERT INTO seaql_migrations VALUES('m20261225_000027_keep_events_of_disabled_webhooks',1798806899);
INSERT INTO seaql_migrations VALUES('m20261225_000029_add_extras',1798806899);
INSERT INTO seaql_migrations VALUES('m20261225_000031_add_mapping',1798806899);
INSERT INTO seaql_migrations VALUES('m20261226_000033_add_unsent_mark',1798806899);
INSERT INTO seaql_migrations VALUES('m20261226_000034_create_closed_order',1798806899);
INSERT INTO seaql_migrations VALUES('m20261226_000035_index_events_of_orders',1798806899);
INSERT INTO seaql_migrations VALUES('m20261226_000036_index_starts',1798806899);
INSERT INTO seaql_migrations VALUES('m20261226_000040_add_changed_members',1798806899);
INSERT INTO seaql_migrations VALUES('m20261226_000041_add_doubted_reference',1798806899);
INSERT INTO seaql_migrations VALUES('m20261226_000042_add_accepted',1798806899);
INSERT INTO seaql_migrations VALUES('m20261226_000044_count_events_of_refreshes',1798806899);
INSERT INTO seaql_migrations VALUES('m20261226_000045_create_failed_cancellation',1798806899);
INSERT INTO seaql_migrations VALUES('m20261226_000046_index_orders_to_review',1798806899);
INSERT INTO seaql_migrations VALUES('m20261226_000048_add_earlier_versions',1798806899);
INSERT INTO seaql_migrations VALUES('m20261228_000050_create_server_settings',1798806899);
INSERT INTO seaql_migrations VALUES('m20261228_000051_create_broken_promise',1798806899);
INSERT INTO seaql_migrations VALUES('m20261228_000052_create_waiting_key',1798806899);
INSERT INTO seaql_migrations VALUES('m20261229_000053_add_retry_accepted_for',1798806899);
INSERT INTO seaql_migrations VALUES('m20261229_000054_add_responses_to_check',1798806899);
INSERT INTO seaql_migrations VALUES('m20261230_000058_create_origin_change',1798806899);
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
INSERT INTO idempotency_key VALUES(X'44d792d4482af1ca5fb1bc73e36d2e0240e70981cae1b493058f6311bc0af1e6','acme','createReservation',1,X'bce8d119b09934c3fdf9b004ef322e6336032ac77344628108eb3e5d32feff91',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d13f-296f-7448-af58-bac32ebf2839','01a2d13f-296f-7448-af58-bac32ebf2839','completed',1,'4816a02f-549e-48de-8c96-1771dd45c48e',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2d13f-296f-7448-af58-bac32ebf2839','"dc6c37cbd761c70e2615c6b3548ea966"',X'7b226964223a2230316132643133662d323936662d373434382d616635382d626163333265626632383339222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d363764303761613865313537222c22637265617465645f6174223a22323032372d30312d30315431323a33353a30372e3237375a222c22757064617465645f6174223a22323032372d30312d30315431323a33353a30372e3237375a227d',1798806907277,1798806907338,2109846907338,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a6f1dafd2fbfd9bfd909004190a03e0c7e89673ec44bcb9b3403b76bccc6df64','acme','createReservation',1,X'1b4c005100a04d3bfe8a242072b98b5d8d325f6b8651d6bd95bad9dd9f645848',X'7b226974656d5f636f6465223a22524f4f4d2d313032222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d13f-29ef-7569-915e-63ba11c16a68','01a2d13f-29ef-7569-915e-63ba11c16a68','completed',1,'6b80acfc-014e-4d60-a877-dfa0f991b67f',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2d13f-29ef-7569-915e-63ba11c16a68','"721e072cbc066c7540741b20fc525cc4"',X'7b226964223a2230316132643133662d323965662d373536392d393135652d363362613131633136613638222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313032222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d346633663734386530623230222c22637265617465645f6174223a22323032372d30312d30315431323a33353a30372e3338375a222c22757064617465645f6174223a22323032372d30312d30315431323a33353a30372e3338375a227d',1798806907387,1798806907422,2109846907422,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'510dfdb3a11f6216df326732197054babe260d176d32ac7d03afc7df30d9ff27','acme','createReservation',1,X'42624da2cbe987f023e258aaca73a75aa504101ba2310168ce53a07a92a2051a',X'7b226974656d5f636f6465223a22534f4c442d4f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d13f-2a36-7610-bd44-59a959fb638b','01a2d13f-2a36-7610-bd44-59a959fb638b','completed',1,'06d10ecf-157e-4ff8-b781-ce6287c7a126',NULL,NULL,NULL,NULL,0,422,'application/problem+json',NULL,NULL,X'7b2274797065223a222f70726f626c656d732f626f6f6b696e672d72656a6563746564222c227469746c65223a22426f6f6b696e672072656a6563746564222c22737461747573223a3432322c2264657461696c223a2254686520626f6f6b696e672073797374656d20726566757365642074686973207265717565737420666f7220676f6f642e2053656e64696e6720697420616761696e206769766573207468697320616e7377657220616761696e2e222c22696e7374616e6365223a222f7265736572766174696f6e732f30316132643133662d326133362d373631302d626434342d353961393539666236333862222c22636f6465223a22626f6f6b696e672d72656a6563746564222c227265747279223a226e65766572222c22726561736f6e223a22736f6c645f6f7574222c22726561736f6e5f74657874223a22546865206974656d20697320736f6c64206f75742e227d',1798806907459,1798806907497,2109846907497,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5aff4fde66bb26436024ee0d3f773cddd283bb9e2aaf16849f2dd13c12f469a2','acme','createReservation',1,X'0ff1378920149b29d7c3b6e05456e2ce139cfcc1c644b4f1c5b3b0e04a23e7bb',X'7b226974656d5f636f6465223a2244524f50222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d13f-2a7f-762c-9141-495905802296','01a2d13f-2a7f-762c-9141-495905802296','outcome_unknown',2,'fdb59d05-455e-4583-9efc-caa14f1b054d',NULL,NULL,1798806907548,NULL,1,NULL,NULL,NULL,NULL,NULL,1798806907527,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a8cb308c25f80ceb9aa97ddf0a3d6c0e8f1e1a4296c4c67f46bba3dc638f5f9c','acme','createReservation',1,X'7b5c9f7443ecfebcec994f14f164eccb6d48d6827436d44189f2ff175f0a71cc',X'7b226974656d5f636f6465223a2254494d454f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d13f-2ac2-731d-a5f7-eb05a42af1fe','01a2d13f-2ac2-731d-a5f7-eb05a42af1fe','released',2,'fdb59d05-455e-4583-9efc-caa14f1b054d',NULL,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798806907596,NULL,2109846919186,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'2c2ea140cd289ced05e11f8d0c23e5a871bf5581c88753ac5cd9ac6a70036555','acme','changeReservation',1,X'174431c0e7fef8cb053d607fdf97ad35738e51fd32f229ce0fc5e3f35449b498',X'7b227175616e74697479223a337d',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90227d','01a2d13f-296f-7448-af58-bac32ebf2839','01a2d13f-5240-73b1-b928-1365136d65f7','completed',1,'981321ab-13e1-4929-8305-b2eb8e84647d',NULL,NULL,NULL,NULL,0,200,'application/json',NULL,'"f9204b824a4a43ddec8c1292d69b678f"',X'7b226964223a2230316132643133662d323936662d373434382d616635382d626163333265626632383339222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d363764303761613865313537222c22637265617465645f6174223a22323032372d30312d30315431323a33353a30372e3237375a222c22757064617465645f6174223a22323032372d30312d30315431323a33353a31372e3731355a227d',1798806917715,1798806917801,2109846917801,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'18a4f179d185b5fdb72fad437310173597ea694934ee5fba1d56b1872cf5b496','acme','cancelReservation',1,X'd683c9048650aad05cdbd62aee45f08911bb0f9c1ae35c88d1aa0b2765e7aa53',X'6e756c6c',NULL,'01a2d13f-29ef-7569-915e-63ba11c16a68','01a2d13f-52ea-757a-8ca8-18d6f16310bd','completed',1,'ce2802a9-31b3-4759-be6c-3d17390d1848',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798806917883,1798806917935,2109846917935,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'afc6bcf0ec0e2cecb57db683ecba501668ef3486c30d415859a6b6e2171f4aa0','acme','createReservation',1,X'0eff9b0cfeac11aff6eedc0a29d7168ac2b74b522892dde2820e5f201d464746',X'7b22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313034222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d13f-533e-7390-8f6b-004057ea8c65','01a2d13f-533e-7390-8f6b-004057ea8c65','completed',1,'84f83da7-36ce-46e5-a401-3b9b51a17c77',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2d13f-533e-7390-8f6b-004057ea8c65','"93b7e7857e90d9d4467f24d87159214f"',X'7b226964223a2230316132643133662d353333652d373339302d386636622d303034303537656138633635222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313034222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d646565623662346333393337222c22637265617465645f6174223a22323032372d30312d30315431323a33353a31372e3935345a222c22757064617465645f6174223a22323032372d30312d30315431323a33353a31372e3935345a227d',1798806917954,1798806918006,2109846918006,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'c9a4fe9287d2146e78945bf3d0744f0815180fe9945bf5ca9db9d78d6d34cd74','acme','createReservation',1,X'b99784d5ceccac76e5fb9761acad88635f6f7e5ac1a52075ee743f85968df7c9',X'7b22636c69656e745f7265666572656e6365223a226f726465722d756e6b6e6f776e222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a2244524f50222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d13f-5390-75e6-8102-70a28cee11d3','01a2d13f-5390-75e6-8102-70a28cee11d3','outcome_unknown',2,'fdb59d05-455e-4583-9efc-caa14f1b054d',NULL,NULL,1798806918054,NULL,1,NULL,NULL,NULL,NULL,NULL,1798806918041,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','createReservation',1,X'4921730fdc2fc9b157b7555fdc5dfc9d608e57401494abda838615bc9f8e9d0b',X'7b22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313035222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d13f-53d1-7123-85bd-caa1b3207119','01a2d13f-53d1-7123-85bd-caa1b3207119','completed',1,'202f05c9-000a-488d-917e-1a5345a842fd',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2d13f-53d1-7123-85bd-caa1b3207119','"78b0323960bdbd7bb26c757d3f331c6d"',X'7b226964223a2230316132643133662d353364312d373132332d383562642d636161316233323037313139222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313035222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d346362663938376663613561222c22637265617465645f6174223a22323032372d30312d30315431323a33353a31382e3130375a222c22757064617465645f6174223a22323032372d30312d30315431323a33353a31382e3130375a227d',1798806918107,1798806918154,2109846918154,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'234c6a72adb2c609d1304de1dcbadae063ecd69324743628e5539bb2dbe58eaf','acme','cancelReservation',1,X'e278c04d77d314ca110f0db20c1c3d2f1b0d3ae9a5a741ed25272b0f377b635d',X'6e756c6c',NULL,'01a2d13f-53d1-7123-85bd-caa1b3207119','01a2d13f-5457-7441-94e9-4666571a1edc','completed',1,'6e3c1e2e-9346-426f-b2ef-e453ab52a739',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798806918241,1798806918284,2109846918284,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'8d1d297c41e946da8167e0fe480974c847515ed8168a8a91c4e4fd1566d24772','acme','createReservation',1,X'e11a5ba736cc57a28bd36d8ac2354c618be6cb2bd3c07e5983021d270c18bf17',X'7b22636c69656e745f7265666572656e6365223a226f726465722d3137222c226974656d5f636f6465223a22524f4f4d2d313033222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d13f-596b-72a3-bd3e-189a078bc472','01a2d13f-596b-72a3-bd3e-189a078bc472','completed',1,'cb8a93d0-89d4-4fd9-a77a-20e5764b8734',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2d13f-596b-72a3-bd3e-189a078bc472','"55c67c63821733a4d378376b8348e128"',X'7b226964223a2230316132643133662d353936622d373261332d626433652d313839613037386263343732222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313033222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d3137222c22626f6f6b696e675f6964223a22424b2d343639343830346361316135222c22637265617465645f6174223a22323032372d30312d30315431323a33353a31392e3533385a222c22757064617465645f6174223a22323032372d30312d30315431323a33353a31392e3533385a227d',1798806919538,1798806919569,2109846919569,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'ab89189a4cda9dc3bd3640feb96077b3fd1cc886877fc666bad1594925ecc8bd','acme','createReservation',1,X'd87c29dd964785ee6433564c5a468d1540687788714e4707c14a36577b39b2ce',X'7b226974656d5f636f6465223a22534c4f572d3630222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d13f-59b0-77a3-8f75-1af6d3dd2f97','01a2d13f-59b0-77a3-8f75-1af6d3dd2f97','in_progress',1,'ea035c54-9f6d-4b8b-8ddb-5844907681df',1798806949604,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798806919604,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'568daaf83eff9ffd94e954bfe1cf1445f8b077a0d5fa5ff40cf709bf434ada75','acme','createReservation',1,X'c3cea9e136f478204460033dc8697ee84470950bb0a1834abcd77a6f2c6d67dc',X'7b226974656d5f636f6465223a22524f4f4d2d313036222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d13f-618f-715f-a37c-650e47057369','01a2d13f-618f-715f-a37c-650e47057369','in_progress',1,'1415a78d-03a2-4fce-ba61-64fd0479b554',1798806951625,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798806921625,NULL,NULL,NULL,1,1,NULL,NULL,1798806921642,NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO reservation VALUES('01a2d13f-296f-7448-af58-bac32ebf2839','acme','confirmed','ROOM-101',3,'花子',NULL,NULL,'late, "quiet"','BK-67d07aa8e157',2,NULL,1798806907277,1798806917715,NULL,NULL,1,1,1798806917792,'[1,1798806907277,1,null,null]');
INSERT INTO reservation VALUES('01a2d13f-29ef-7569-915e-63ba11c16a68','acme','cancelled','ROOM-102',1,'花子',NULL,NULL,'late, "quiet"','BK-4f3f748e0b20',2,NULL,1798806907387,1798806917883,NULL,NULL,NULL,NULL,NULL,'[1,1798806907387,1,null,null]');
INSERT INTO reservation VALUES('01a2d13f-533e-7390-8f6b-004057ea8c65','acme','confirmed','ROOM-104',1,'花子',NULL,NULL,'late, "quiet"','BK-deeb6b4c3937',1,NULL,1798806917954,1798806917954,'order-booked','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2d13f-53d1-7123-85bd-caa1b3207119','acme','cancelled','ROOM-105',1,'花子',NULL,NULL,'late, "quiet"','BK-4cbf987fca5a',2,NULL,1798806918107,1798806918241,'order-cancelled','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,'[1,1798806918107,1,null,null]');
INSERT INTO reservation VALUES('01a2d13f-596b-72a3-bd3e-189a078bc472','acme','confirmed','ROOM-103',1,'花子',NULL,NULL,'late, "quiet"','BK-4694804ca1a5',1,NULL,1798806919538,1798806919538,'order-17',NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO api_token VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be','acme','client',1798806900458,NULL);
CREATE TABLE job_run (
    job             text PRIMARY KEY NOT NULL,
    last_success_ms integer NOT NULL,
    worker          text NOT NULL
) STRICT;
INSERT INTO job_run VALUES('release-stale-leases',1798806918793,'26601-6d8cd3a1');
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
INSERT INTO attempt_journal VALUES(1798806907588678028,'01a2d13f-296f-7448-af58-bac32ebf2839',1,'attempt','completed',201,59,1798806907353,'26114-b9f90c49','f6098fe3890de123',NULL);
INSERT INTO attempt_journal VALUES(1798806907588678029,'01a2d13f-29ef-7569-915e-63ba11c16a68',1,'attempt','completed',201,34,1798806907438,'26114-b9f90c49','125e4e5d06b84d0d',NULL);
INSERT INTO attempt_journal VALUES(1798806907588678030,'01a2d13f-2a36-7610-bd44-59a959fb638b',1,'book','refused',409,18,1798806907492,'26114-b9f90c49',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798806907588678031,'01a2d13f-2a36-7610-bd44-59a959fb638b',1,'attempt','completed',NULL,31,1798806907505,'26114-b9f90c49','f4303addd3c633c4',NULL);
INSERT INTO attempt_journal VALUES(1798806907588678032,'01a2d13f-2a7f-762c-9141-495905802296',1,'book','unknown: the connection broke',NULL,16,1798806907557,'26114-b9f90c49',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798806907588678033,'01a2d13f-2a7f-762c-9141-495905802296',1,'attempt','pending',NULL,31,1798806907572,'26114-b9f90c49','5315701a28e69e3a',NULL);
INSERT INTO attempt_journal VALUES(1798806917913658207,'01a2d13f-2ac2-731d-a5f7-eb05a42af1fe',1,'book','unknown: no response in time',NULL,10001,1798806917662,'26114-b9f90c49',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798806917913658208,'01a2d13f-2ac2-731d-a5f7-eb05a42af1fe',1,'attempt','pending',NULL,10012,1798806917674,'26114-b9f90c49','3320af20fadd47ed',NULL);
INSERT INTO attempt_journal VALUES(1798806917913658209,'01a2d13f-5240-73b1-b928-1365136d65f7',1,'attempt','completed',200,83,1798806917843,'26114-b9f90c49','2bec83ca80c12f39',NULL);
INSERT INTO attempt_journal VALUES(1798806918203819784,'01a2d13f-52ea-757a-8ca8-18d6f16310bd',1,'attempt','completed',200,34,1798806917950,'26114-b9f90c49','f53a44507b3b4f44',NULL);
INSERT INTO attempt_journal VALUES(1798806918203819785,'01a2d13f-533e-7390-8f6b-004057ea8c65',1,'attempt','completed',201,36,1798806918024,'26114-b9f90c49','73424ba6aa6ccaad',NULL);
INSERT INTO attempt_journal VALUES(1798806918203819786,'01a2d13f-5390-75e6-8102-70a28cee11d3',1,'book','unknown: the connection broke',NULL,24,1798806918084,'26114-b9f90c49',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798806918203819787,'01a2d13f-5390-75e6-8102-70a28cee11d3',1,'attempt','pending',NULL,37,1798806918097,'26114-b9f90c49','8d1caff1e6b40ab5',NULL);
INSERT INTO attempt_journal VALUES(1798806918203819788,'01a2d13f-53d1-7123-85bd-caa1b3207119',1,'attempt','completed',201,48,1798806918176,'26114-b9f90c49','af8d4dd1862955b2',NULL);
INSERT INTO attempt_journal VALUES(1798806918533146588,'01a2d13f-5457-7441-94e9-4666571a1edc',1,'attempt','completed',200,45,1798806918293,'26114-b9f90c49','5ffae508181e4b6f',NULL);
INSERT INTO attempt_journal VALUES(1798806918810406604,'01a2d13f-5390-75e6-8102-70a28cee11d3',2,'attempt','pending',NULL,31,1798806918632,'26601-6d8cd3a1',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798806918810406605,'01a2d13f-2ac2-731d-a5f7-eb05a42af1fe',2,'attempt','pending',NULL,43,1798806918643,'26601-6d8cd3a1',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798806918810406606,'01a2d13f-2a7f-762c-9141-495905802296',2,'attempt','pending',NULL,68,1798806918661,'26601-6d8cd3a1',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798806919818746760,'01a2d13f-596b-72a3-bd3e-189a078bc472',1,'attempt','completed',201,37,1798806919586,'26114-b9f90c49','c9fb2e0ef06b9e14',NULL);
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
INSERT INTO operator_action VALUES(1798806919191801465,1798806919191,'01a2d13f-2ac2-731d-a5f7-eb05a42af1fe','acme',2,'not booked','sample','operator');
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
INSERT INTO api_token_use VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be',-8188432073911320836,1798806907268);
CREATE TABLE daily_count (
                    day   integer NOT NULL,
                    name  text  NOT NULL,
                    count integer NOT NULL,
                    PRIMARY KEY (day, name)
                ) STRICT;
INSERT INTO daily_count VALUES(20819,'bookings',5);
INSERT INTO daily_count VALUES(20819,'refusals/sold_out',1);
INSERT INTO daily_count VALUES(20819,'cancellations',2);
INSERT INTO daily_count VALUES(20819,'changes',1);
INSERT INTO daily_count VALUES(20819,'unknown outcomes',3);
INSERT INTO daily_count VALUES(20819,'unknown outcomes settled/not carried out, said an operator',1);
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
INSERT INTO webhook VALUES(1,'acme','http://127.0.0.1:18402/events','whsec_t/jZDVYDQDlqAwZYddBeNR5fCiNClKnebgVjguKdQ4w=',NULL,NULL,1,1798806919458,NULL,NULL);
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
INSERT INTO webhook_event VALUES(1,1,'reservation.confirmed','createReservation','01a2d13f-596b-72a3-bd3e-189a078bc472','01a2d13f-596b-72a3-bd3e-189a078bc472','order-17',1798806919569,0,1798806919569,NULL,NULL);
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
INSERT INTO closed_order VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','order-cancelled',1798806918186,1,NULL,1,NULL);
INSERT INTO closed_order VALUES(X'd14243be793f9faaf5586feeb5186da0cca1772210e4b163c5f110577a1a4803','acme','order-closed',1798806918326,1,NULL,1,NULL);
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
