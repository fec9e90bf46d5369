PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "seaql_migrations" ( "version" varchar NOT NULL PRIMARY KEY, "applied_at" integer NOT NULL );
INSERT INTO seaql_migrations VALUES('m20261202_000001_create_idempotency_key',1798945209);
INSERT INTO seaql_migrations VALUES('m20261202_000002_create_reservation',1798945210);
INSERT INTO seaql_migrations VALUES('m20261202_000003_create_api_token',1798945210);
INSERT INTO seaql_migrations VALUES('m20261202_000004_create_job_run',1798945210);
INSERT INTO seaql_migrations VALUES('m20261202_000005_create_attempt_journal',1798945210);
INSERT INTO seaql_migrations VALUES('m20261202_000006_create_operator_action',1798945210);
INSERT INTO seaql_migrations VALUES('m20261202_000007_sort_text_by_its_bytes',1798945210);
INSERT INTO seaql_migrations VALUES('m20261217_000008_create_booking_reference',1798945210);
INSERT INTO seaql_migrations VALUES('m20261217_000009_add_trace',1798945210);
INSERT INTO seaql_migrations VALUES('m20261217_000010_create_api_token_use',1798945210);
INSERT INTO seaql_migrations VALUES('m20261220_000014_create_daily_count',1798945210);
INSERT INTO seaql_migrations VALUES('m20261220_000015_add_client_reference',1798945210);
INSERT INTO seaql_migrations VALUES('m20261220_000016_create_webhook',1798945210);
INSERT INTO seaql_migrations VALUES('m20261220_000017_check_by_function',1798945210);
INSERT INTO seaql_migrations VALUES('m20261220_000018_write_events_by_statement',1798945210);
INSERT INTO seaql_migrations VALUES('m20261220_000019_index_cancelled_reservations',1798945210);
INSERT INTO seaql_migrations VALUES('m20261225_000020_find_tables_beside_triggers',1798945210);
INSERT INTO seaql_migrations VALUES('m20261225_000021_drop_hash_indexes',1798945210);
INSERT INTO seaql_migrations VALUES('m20261225_000025_create_booking_system',1798945210);
INSERT INTO seaql_migrations VALUES('m20261225_000027_keep_events_of_disabled_webhooks',1798945210);
INSERT INTO seaql_migrations VALUES('m20261225_000029_add_extras',1798945210);
INSERT INTO seaql_migrations VALUES('m20261225_000031_add_mapping',1798945210);
INSERT INTO seaql_migrations VALUES('m20261226_000033_add_unsent_mark',1798945210);
INSERT INTO seaql_migrations VALUES('m20261226_000034_create_closed_order',1798945210);
INSERT INTO seaql_migrations VALUES('m20261226_000035_index_events_of_orders',1798945210);
INSERT INTO seaql_migrations VALUES('m20261226_000036_index_starts',1798945210);
INSERT INTO seaql_migrations VALUES('m20261226_000040_add_changed_members',1798945210);
INSERT INTO seaql_migrations VALUES('m20261226_000041_add_doubted_reference',1798945210);
INSERT INTO seaql_migrations VALUES('m20261226_000042_add_accepted',1798945210);
INSERT INTO seaql_migrations VALUES('m20261226_000044_count_events_of_refreshes',1798945210);
INSERT INTO seaql_migrations VALUES('m20261226_000045_create_failed_cancellation',1798945210);
INSERT INTO seaql_migrations VALUES('m20261226_000046_index_orders_to_review',1798945210);
INSERT INTO seaql_migrations VALUES('m20261226_000048_add_earlier_versions',1798945210);
INSERT INTO seaql_migrations VALUES('m20261228_000050_create_server_settings',1798945210);
INSERT INTO seaql_migrations VALUES('m20261228_000051_create_broken_promise',1798945210);
INSERT INTO seaql_migrations VALUES('m20261228_000052_create_waiting_key',1798945210);
INSERT INTO seaql_migrations VALUES('m20261229_000053_add_retry_accepted_for',1798945210);
INSERT INTO seaql_migrations VALUES('m20261229_000054_add_responses_to_check',1798945210);
INSERT INTO seaql_migrations VALUES('m20261230_000058_create_origin_change',1798945210);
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
INSERT INTO idempotency_key VALUES(X'44d792d4482af1ca5fb1bc73e36d2e0240e70981cae1b493058f6311bc0af1e6','acme','createReservation',1,X'bce8d119b09934c3fdf9b004ef322e6336032ac77344628108eb3e5d32feff91',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d97d-919f-7519-a51d-79c99a3a30bb','01a2d97d-919f-7519-a51d-79c99a3a30bb','completed',1,'acac4c0f-484b-47e8-b8c0-e217c7019144',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2d97d-919f-7519-a51d-79c99a3a30bb','"5b6eb9378920b2bfc3ef2fa6672547b5"',X'7b226964223a2230316132643937642d393139662d373531392d613531642d373963393961336133306262222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d653532663661386366303634222c22637265617465645f6174223a22323032372d30312d30335430333a30303a31342e3838355a222c22757064617465645f6174223a22323032372d30312d30335430333a30303a31342e3838355a227d',1798945214885,1798945214942,2109985214942,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a6f1dafd2fbfd9bfd909004190a03e0c7e89673ec44bcb9b3403b76bccc6df64','acme','createReservation',1,X'1b4c005100a04d3bfe8a242072b98b5d8d325f6b8651d6bd95bad9dd9f645848',X'7b226974656d5f636f6465223a22524f4f4d2d313032222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d97d-9209-73ca-92c9-4b1a0a303ff7','01a2d97d-9209-73ca-92c9-4b1a0a303ff7','completed',1,'c404f2be-f095-45d9-9d71-2aa1d95106b7',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2d97d-9209-73ca-92c9-4b1a0a303ff7','"0dfb42f1550c30a9464ab3c44dda26c7"',X'7b226964223a2230316132643937642d393230392d373363612d393263392d346231613061333033666637222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313032222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d376232633430336631393138222c22637265617465645f6174223a22323032372d30312d30335430333a30303a31342e3938375a222c22757064617465645f6174223a22323032372d30312d30335430333a30303a31342e3938375a227d',1798945214987,1798945215017,2109985215017,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'510dfdb3a11f6216df326732197054babe260d176d32ac7d03afc7df30d9ff27','acme','createReservation',1,X'42624da2cbe987f023e258aaca73a75aa504101ba2310168ce53a07a92a2051a',X'7b226974656d5f636f6465223a22534f4c442d4f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d97d-923b-7499-9a23-95e0ba738b6f','01a2d97d-923b-7499-9a23-95e0ba738b6f','completed',1,'2916b278-0c63-4186-90b7-ecab712f9d83',NULL,NULL,NULL,NULL,0,422,'application/problem+json',NULL,NULL,X'7b2274797065223a222f70726f626c656d732f626f6f6b696e672d72656a6563746564222c227469746c65223a22426f6f6b696e672072656a6563746564222c22737461747573223a3432322c2264657461696c223a2254686520626f6f6b696e672073797374656d20726566757365642074686973207265717565737420666f7220676f6f642e2053656e64696e6720697420616761696e206769766573207468697320616e7377657220616761696e2e222c22696e7374616e6365223a222f7265736572766174696f6e732f30316132643937642d393233622d373439392d396132332d393565306261373338623666222c22636f6465223a22626f6f6b696e672d72656a6563746564222c227265747279223a226e65766572222c22726561736f6e223a22736f6c645f6f7574222c22726561736f6e5f74657874223a22546865206974656d20697320736f6c64206f75742e227d',1798945215036,1798945215065,2109985215065,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5aff4fde66bb26436024ee0d3f773cddd283bb9e2aaf16849f2dd13c12f469a2','acme','createReservation',1,X'0ff1378920149b29d7c3b6e05456e2ce139cfcc1c644b4f1c5b3b0e04a23e7bb',X'7b226974656d5f636f6465223a2244524f50222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d97d-9273-7579-a1e3-7e0f8437b0ae','01a2d97d-9273-7579-a1e3-7e0f8437b0ae','outcome_unknown',2,'d9e6366f-99a4-4330-9cfc-b65f64428e00',NULL,NULL,1798945215103,NULL,1,NULL,NULL,NULL,NULL,NULL,1798945215093,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a8cb308c25f80ceb9aa97ddf0a3d6c0e8f1e1a4296c4c67f46bba3dc638f5f9c','acme','createReservation',1,X'7b5c9f7443ecfebcec994f14f164eccb6d48d6827436d44189f2ff175f0a71cc',X'7b226974656d5f636f6465223a2254494d454f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d97d-928b-72a8-b36e-28c589e5c080','01a2d97d-928b-72a8-b36e-28c589e5c080','released',2,'d9e6366f-99a4-4330-9cfc-b65f64428e00',NULL,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798945215120,NULL,2109985225831,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'9cbf7d1bb5d2494a3e1337d075ee3bb8f51ea29f620832c28f98247d3376ac87','acme','changeReservation',1,X'0861ea12ba4dc253e8ecdbd613e105aadef59a5d1775a6f4b2bd8f3cdc53a957',X'7b227175616e74697479223a337d',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90227d','01a2d97d-919f-7519-a51d-79c99a3a30bb','01a2d97d-b9d3-759d-9eaa-60b79fd645f4','completed',1,'f3196b04-22a9-4a5c-a5c6-2dc5576462e1',NULL,NULL,NULL,NULL,0,200,'application/json',NULL,'"2004fac9f77a668bb5a45c7cc6f687b3"',X'7b226964223a2230316132643937642d393139662d373531392d613531642d373963393961336133306262222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d653532663661386366303634222c22637265617465645f6174223a22323032372d30312d30335430333a30303a31342e3838355a222c22757064617465645f6174223a22323032372d30312d30335430333a30303a32352e3138355a227d',1798945225185,1798945225219,2109985225219,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'70f02db6d9545975d7cab027af7688a19f64ede6a2b3ee96124b7cb86b554753','acme','cancelReservation',1,X'8fa8a0f2fd9c0c83eaba9ed228b976ef451ea990e6c28666c188b71f640e5483',X'6e756c6c',NULL,'01a2d97d-9209-73ca-92c9-4b1a0a303ff7','01a2d97d-ba28-775f-a243-0d9e170cc6a1','completed',1,'ff188ebf-ec01-40b0-894a-717fe0f160a6',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798945225266,1798945225302,2109985225302,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'afc6bcf0ec0e2cecb57db683ecba501668ef3486c30d415859a6b6e2171f4aa0','acme','createReservation',1,X'0eff9b0cfeac11aff6eedc0a29d7168ac2b74b522892dde2820e5f201d464746',X'7b22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313034222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d97d-ba6a-772a-b61c-50911339871e','01a2d97d-ba6a-772a-b61c-50911339871e','completed',1,'42ee4dd6-cc7a-45bc-9be8-4b8dac38a521',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2d97d-ba6a-772a-b61c-50911339871e','"36ea371274aff5425858f77b854c33a2"',X'7b226964223a2230316132643937642d626136612d373732612d623631632d353039313133333938373165222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313034222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d303937356562383532316331222c22637265617465645f6174223a22323032372d30312d30335430333a30303a32352e3332385a222c22757064617465645f6174223a22323032372d30312d30335430333a30303a32352e3332385a227d',1798945225328,1798945225363,2109985225363,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'c9a4fe9287d2146e78945bf3d0744f0815180fe9945bf5ca9db9d78d6d34cd74','acme','createReservation',1,X'b99784d5ceccac76e5fb9761acad88635f6f7e5ac1a52075ee743f85968df7c9',X'7b22636c69656e745f7265666572656e6365223a226f726465722d756e6b6e6f776e222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a2244524f50222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d97d-ba9e-771a-b744-b26d94418e75','01a2d97d-ba9e-771a-b744-b26d94418e75','outcome_unknown',2,'d9e6366f-99a4-4330-9cfc-b65f64428e00',NULL,NULL,1798945225377,NULL,1,NULL,NULL,NULL,NULL,NULL,1798945225375,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','createReservation',1,X'4921730fdc2fc9b157b7555fdc5dfc9d608e57401494abda838615bc9f8e9d0b',X'7b22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313035222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d97d-bab4-745c-b954-099ec584688a','01a2d97d-bab4-745c-b954-099ec584688a','completed',1,'a6886118-901f-47b3-a471-141b86ef611d',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2d97d-bab4-745c-b954-099ec584688a','"5b4fafc9f0835ab4eda91a1f4b9c1f70"',X'7b226964223a2230316132643937642d626162342d373435632d623935342d303939656335383436383861222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313035222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d376536616132323934333035222c22637265617465645f6174223a22323032372d30312d30335430333a30303a32352e3339365a222c22757064617465645f6174223a22323032372d30312d30335430333a30303a32352e3339365a227d',1798945225396,1798945225410,2109985225410,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'578e8ec33aac281c948f08e26e3be1ce56415a1a0a2e297685af828bd929e661','acme','cancelReservation',1,X'6f86fb365bba0cd63a6ca074a63e94ec2e42d0ae92132947ac2d8d1139b67ab5',X'6e756c6c',NULL,'01a2d97d-bab4-745c-b954-099ec584688a','01a2d97d-bae4-7060-aa4c-62b04d8e2a2b','completed',1,'ac1b37bf-53d9-47f5-b287-55c82ac3f343',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798945225445,1798945225457,2109985225457,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'2b3e522acedaf1592b731da74c3bedad7f7a93f552c37b7a8a4759bb733831c9','acme','createReservation',1,X'e11a5ba736cc57a28bd36d8ac2354c618be6cb2bd3c07e5983021d270c18bf17',X'7b22636c69656e745f7265666572656e6365223a226f726465722d3137222c226974656d5f636f6465223a22524f4f4d2d313033222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d97d-bd0a-71c9-b37e-b78262030213','01a2d97d-bd0a-71c9-b37e-b78262030213','completed',1,'7e8aef17-e065-44b0-bc7b-9e85d08a72d0',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2d97d-bd0a-71c9-b37e-b78262030213','"327568d130f54d645e554a209fe46594"',X'7b226964223a2230316132643937642d626430612d373163392d623337652d623738323632303330323133222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313033222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d3137222c22626f6f6b696e675f6964223a22424b2d643737366334666661663566222c22637265617465645f6174223a22323032372d30312d30335430333a30303a32365a222c22757064617465645f6174223a22323032372d30312d30335430333a30303a32365a227d',1798945226000,1798945226024,2109985226024,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'ab89189a4cda9dc3bd3640feb96077b3fd1cc886877fc666bad1594925ecc8bd','acme','createReservation',1,X'd87c29dd964785ee6433564c5a468d1540687788714e4707c14a36577b39b2ce',X'7b226974656d5f636f6465223a22534c4f572d3630222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d97d-bd3b-76b4-848b-19250ecd478f','01a2d97d-bd3b-76b4-848b-19250ecd478f','in_progress',1,'04f6c1f0-b542-43a4-b657-f66e27ae24d0',1798945256059,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798945226059,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'568daaf83eff9ffd94e954bfe1cf1445f8b077a0d5fa5ff40cf709bf434ada75','acme','createReservation',1,X'c3cea9e136f478204460033dc8697ee84470950bb0a1834abcd77a6f2c6d67dc',X'7b226974656d5f636f6465223a22524f4f4d2d313036222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d97d-c12a-7589-802f-48982ae132b8','01a2d97d-c12a-7589-802f-48982ae132b8','in_progress',1,'25fefb8d-fff4-4b20-ac5d-b0da7cb4af82',1798945257050,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798945227050,NULL,NULL,NULL,1,1,NULL,NULL,1798945227054,NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO reservation VALUES('01a2d97d-919f-7519-a51d-79c99a3a30bb','acme','confirmed','ROOM-101',3,'花子',NULL,NULL,'late, "quiet"','BK-e52f6a8cf064',2,NULL,1798945214885,1798945225185,NULL,NULL,1,1,1798945225218,'[1,1798945214885,1,null,null]');
INSERT INTO reservation VALUES('01a2d97d-9209-73ca-92c9-4b1a0a303ff7','acme','cancelled','ROOM-102',1,'花子',NULL,NULL,'late, "quiet"','BK-7b2c403f1918',2,NULL,1798945214987,1798945225266,NULL,NULL,NULL,NULL,NULL,'[1,1798945214987,1,null,null]');
INSERT INTO reservation VALUES('01a2d97d-ba6a-772a-b61c-50911339871e','acme','confirmed','ROOM-104',1,'花子',NULL,NULL,'late, "quiet"','BK-0975eb8521c1',1,NULL,1798945225328,1798945225328,'order-booked','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2d97d-bab4-745c-b954-099ec584688a','acme','cancelled','ROOM-105',1,'花子',NULL,NULL,'late, "quiet"','BK-7e6aa2294305',2,NULL,1798945225396,1798945225445,'order-cancelled','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,'[1,1798945225396,1,null,null]');
INSERT INTO reservation VALUES('01a2d97d-bd0a-71c9-b37e-b78262030213','acme','confirmed','ROOM-103',1,'花子',NULL,NULL,'late, "quiet"','BK-d776c4ffaf5f',1,NULL,1798945226000,1798945226000,'order-17',NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO api_token VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be','acme','client',1798945210216,NULL);
CREATE TABLE job_run (
    job             text PRIMARY KEY NOT NULL,
    last_success_ms integer NOT NULL,
    worker          text NOT NULL
) STRICT;
INSERT INTO job_run VALUES('release-stale-leases',1798945225655,'31907-75bfa7c4');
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
INSERT INTO attempt_journal VALUES(1798945215187552781,'01a2d97d-919f-7519-a51d-79c99a3a30bb',1,'attempt','completed',201,56,1798945214952,'31044-75f5ae23','6db3e4e179d8db4a',NULL);
INSERT INTO attempt_journal VALUES(1798945215187552782,'01a2d97d-9209-73ca-92c9-4b1a0a303ff7',1,'attempt','completed',201,33,1798945215028,'31044-75f5ae23','dbd170c1a3364a9e',NULL);
INSERT INTO attempt_journal VALUES(1798945215187552783,'01a2d97d-923b-7499-9a23-95e0ba738b6f',1,'book','refused',409,12,1798945215056,'31044-75f5ae23',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798945215187552784,'01a2d97d-923b-7499-9a23-95e0ba738b6f',1,'attempt','completed',NULL,37,1798945215081,'31044-75f5ae23','7012dddae4cbf2c9',NULL);
INSERT INTO attempt_journal VALUES(1798945215187552785,'01a2d97d-9273-7579-a1e3-7e0f8437b0ae',1,'book','unknown: the connection broke',NULL,2,1798945215106,'31044-75f5ae23',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798945215187552786,'01a2d97d-9273-7579-a1e3-7e0f8437b0ae',1,'attempt','pending',NULL,7,1798945215111,'31044-75f5ae23','9d5e5a69030b4fdb',NULL);
INSERT INTO attempt_journal VALUES(1798945225385403965,'01a2d97d-928b-72a8-b36e-28c589e5c080',1,'book','unknown: no response in time',NULL,10004,1798945225130,'31044-75f5ae23',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798945225385403966,'01a2d97d-928b-72a8-b36e-28c589e5c080',1,'attempt','pending',NULL,10012,1798945225138,'31044-75f5ae23','ef0db345bd9889df',NULL);
INSERT INTO attempt_journal VALUES(1798945225385403967,'01a2d97d-b9d3-759d-9eaa-60b79fd645f4',1,'attempt','completed',200,39,1798945225230,'31044-75f5ae23','8c5de873cc06d5a2',NULL);
INSERT INTO attempt_journal VALUES(1798945225385403968,'01a2d97d-ba28-775f-a243-0d9e170cc6a1',1,'attempt','completed',200,30,1798945225305,'31044-75f5ae23','8ca6d9cc3cbe2220',NULL);
INSERT INTO attempt_journal VALUES(1798945225385403969,'01a2d97d-ba6a-772a-b61c-50911339871e',1,'attempt','completed',201,36,1798945225370,'31044-75f5ae23','e30f942e6ebc2856',NULL);
INSERT INTO attempt_journal VALUES(1798945225645032077,'01a2d97d-ba9e-771a-b744-b26d94418e75',1,'book','unknown: the connection broke',NULL,10,1798945225393,'31044-75f5ae23',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798945225645032078,'01a2d97d-ba9e-771a-b744-b26d94418e75',1,'attempt','pending',NULL,11,1798945225394,'31044-75f5ae23','26c4f88a82e2c6fb',NULL);
INSERT INTO attempt_journal VALUES(1798945225645032079,'01a2d97d-bab4-745c-b954-099ec584688a',1,'attempt','completed',201,13,1798945225417,'31044-75f5ae23','d3007dbf3d83cd65',NULL);
INSERT INTO attempt_journal VALUES(1798945225645032080,'01a2d97d-bae4-7060-aa4c-62b04d8e2a2b',1,'attempt','completed',200,15,1798945225468,'31044-75f5ae23','aa70303a20890c46',NULL);
INSERT INTO attempt_journal VALUES(1798945225673679553,'01a2d97d-928b-72a8-b36e-28c589e5c080',2,'attempt','pending',NULL,5,1798945225611,'31907-75bfa7c4',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798945225673679554,'01a2d97d-9273-7579-a1e3-7e0f8437b0ae',2,'attempt','pending',NULL,7,1798945225612,'31907-75bfa7c4',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798945225673679555,'01a2d97d-ba9e-771a-b744-b26d94418e75',2,'attempt','pending',NULL,14,1798945225622,'31907-75bfa7c4',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798945226281075537,'01a2d97d-bd0a-71c9-b37e-b78262030213',1,'attempt','completed',201,27,1798945226038,'31044-75f5ae23','e3a145ea88f01ba3',NULL);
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
INSERT INTO operator_action VALUES(1798945225832036907,1798945225832,'01a2d97d-928b-72a8-b36e-28c589e5c080','acme',2,'not booked','sample','operator');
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
INSERT INTO api_token_use VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be',6725444753702930067,1798945214913);
CREATE TABLE daily_count (
                    day   integer NOT NULL,
                    name  text  NOT NULL,
                    count integer NOT NULL,
                    PRIMARY KEY (day, name)
                ) STRICT;
INSERT INTO daily_count VALUES(20821,'bookings',5);
INSERT INTO daily_count VALUES(20821,'refusals/sold_out',1);
INSERT INTO daily_count VALUES(20821,'changes',1);
INSERT INTO daily_count VALUES(20821,'unknown outcomes',3);
INSERT INTO daily_count VALUES(20821,'unknown outcomes settled/not carried out, said an operator',1);
INSERT INTO daily_count VALUES(20821,'cancellations',2);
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
INSERT INTO webhook VALUES(1,'acme','http://127.0.0.1:18402/events','whsec_JJGpBiu6aulWwjQxsZa2OtQ2gxPUtQ4WcmdvqK5JHtE=',NULL,NULL,1,1798945225944,NULL,NULL);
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
INSERT INTO webhook_event VALUES(1,1,'reservation.confirmed','createReservation','01a2d97d-bd0a-71c9-b37e-b78262030213','01a2d97d-bd0a-71c9-b37e-b78262030213','order-17',1798945226024,0,1798945226024,NULL,NULL);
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
INSERT INTO closed_order VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','order-cancelled',1798945225426,1,NULL,1,NULL);
INSERT INTO closed_order VALUES(X'd14243be793f9faaf5586feeb5186da0cca1772210e4b163c5f110577a1a4803','acme','order-closed',1798945225470,1,NULL,1,NULL);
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
