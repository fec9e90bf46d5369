PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "seaql_migrations" ( "version" varchar NOT NULL PRIMARY KEY, "applied_at" integer NOT NULL );
INSERT INTO seaql_migrations VALUES('m20261202_000001_create_idempotency_key',1798512899);
INSERT INTO seaql_migrations VALUES('m20261202_000002_create_reservation',1798512899);
INSERT INTO seaql_migrations VALUES('m20261202_000003_create_api_token',1798512899);
INSERT INTO seaql_migrations VALUES('m20261202_000004_create_job_run',1798512899);
INSERT INTO seaql_migrations VALUES('m20261202_000005_create_attempt_journal',1798512899);
INSERT INTO seaql_migrations VALUES('m20261202_000006_create_operator_action',1798512899);
INSERT INTO seaql_migrations VALUES('m20261202_000007_sort_text_by_its_bytes',1798512899);
INSERT INTO seaql_migrations VALUES('m20261217_000008_create_booking_reference',1798512899);
INSERT INTO seaql_migrations VALUES('m20261217_000009_add_trace',1798512899);
INSERT INTO seaql_migrations VALUES('m20261217_000010_create_api_token_use',1798512899);
INSERT INTO seaql_migrations VALUES('m20261220_000014_create_daily_count',1798512899);
INSERT INTO seaql_migrations VALUES('m20261220_000015_add_client_reference',1798512899);
INSERT INTO seaql_migrations VALUES('m20261220_000016_create_webhook',1798512899);
INSERT INTO seaql_migrations VALUES('m20261220_000017_check_by_function',1798512900);
INSERT INTO seaql_migrations VALUES('m20261220_000018_write_events_by_statement',1798512900);
INSERT INTO seaql_migrations VALUES('m20261220_000019_index_cancelled_reservations',1798512900);
INSERT INTO seaql_migrations VALUES('m20261225_000020_find_tables_beside_triggers',1798512900);
INSERT INTO seaql_migrations VALUES('m20261225_000021_drop_hash_indexes',1798512900);
INSERT INTO seaql_migrations VALUES('m20261225_000025_create_booking_system',1798512900);
INSERT INTO seaql_migrations VALUES('m20261225_000027_keep_events_of_disabled_webhooks',1798512900);
INSERT INTO seaql_migrations VALUES('m20261225_000029_add_extras',1798512900);
INSERT INTO seaql_migrations VALUES('m20261225_000031_add_mapping',1798512900);
INSERT INTO seaql_migrations VALUES('m20261226_000033_add_unsent_mark',1798512900);
INSERT INTO seaql_migrations VALUES('m20261226_000034_create_closed_order',1798512900);
INSERT INTO seaql_migrations VALUES('m20261226_000035_index_events_of_orders',1798512900);
INSERT INTO seaql_migrations VALUES('m20261226_000036_index_starts',1798512900);
INSERT INTO seaql_migrations VALUES('m20261226_000040_add_changed_members',1798512900);
INSERT INTO seaql_migrations VALUES('m20261226_000041_add_doubted_reference',1798512900);
INSERT INTO seaql_migrations VALUES('m20261226_000042_add_accepted',1798512900);
INSERT INTO seaql_migrations VALUES('m20261226_000044_count_events_of_refreshes',1798512900);
INSERT INTO seaql_migrations VALUES('m20261226_000045_create_failed_cancellation',1798512900);
INSERT INTO seaql_migrations VALUES('m20261226_000046_index_orders_to_review',1798512900);
INSERT INTO seaql_migrations VALUES('m20261226_000048_add_earlier_versions',1798512900);
INSERT INTO seaql_migrations VALUES('m20261228_000050_create_server_settings',1798512900);
INSERT INTO seaql_migrations VALUES('m20261228_000051_create_broken_promise',1798512900);
INSERT INTO seaql_migrations VALUES('m20261228_000052_create_waiting_key',1798512900);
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
    expires_at_ms       integer, trace text, unsent_attempt integer, unsent_version integer, unsent_failed_at_ms integer, doubted_reference text, accepted_at_ms integer, unsent_item text, parked_at_ms integer, obstacle text, was_pending integer,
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
INSERT INTO idempotency_key VALUES(X'44d792d4482af1ca5fb1bc73e36d2e0240e70981cae1b493058f6311bc0af1e6','acme','createReservation',1,X'bce8d119b09934c3fdf9b004ef322e6336032ac77344628108eb3e5d32feff91',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2bfb9-06c7-7008-a78c-68655942f0a6','01a2bfb9-06c7-7008-a78c-68655942f0a6','completed',1,'8ef43a18-c922-481e-9ced-6cad94282345',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2bfb9-06c7-7008-a78c-68655942f0a6','"90890914c2460be2735f9b4645724e07"',X'7b226964223a2230316132626662392d303663372d373030382d613738632d363836353539343266306136222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d393366313164303561633238222c22637265617465645f6174223a22323032362d31322d32395430323a35353a30332e3838345a222c22757064617465645f6174223a22323032362d31322d32395430323a35353a30332e3838345a227d',1798512903884,1798512903916,2109552903916,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a6f1dafd2fbfd9bfd909004190a03e0c7e89673ec44bcb9b3403b76bccc6df64','acme','createReservation',1,X'1b4c005100a04d3bfe8a242072b98b5d8d325f6b8651d6bd95bad9dd9f645848',X'7b226974656d5f636f6465223a22524f4f4d2d313032222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2bfb9-06fa-70f6-8729-f63c373d718c','01a2bfb9-06fa-70f6-8729-f63c373d718c','completed',1,'a6161afc-5b51-4363-9136-8c11e3d1c0a7',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2bfb9-06fa-70f6-8729-f63c373d718c','"0adda14a5992b7472c162e4727441c54"',X'7b226964223a2230316132626662392d303666612d373066362d383732392d663633633337336437313863222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313032222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d303234336264323330306236222c22637265617465645f6174223a22323032362d31322d32395430323a35353a30332e3934335a222c22757064617465645f6174223a22323032362d31322d32395430323a35353a30332e3934335a227d',1798512903943,1798512903957,2109552903957,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'510dfdb3a11f6216df326732197054babe260d176d32ac7d03afc7df30d9ff27','acme','createReservation',1,X'42624da2cbe987f023e258aaca73a75aa504101ba2310168ce53a07a92a2051a',X'7b226974656d5f636f6465223a22534f4c442d4f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2bfb9-071c-7199-8607-553cd3a8eeda','01a2bfb9-071c-7199-8607-553cd3a8eeda','completed',1,'aa4aeb7c-32b7-4b11-a236-ab84a702c0ac',NULL,NULL,NULL,NULL,0,422,'application/problem+json',NULL,NULL,X'7b2274797065223a222f70726f626c656d732f626f6f6b696e672d72656a6563746564222c227469746c65223a22426f6f6b696e672072656a6563746564222c22737461747573223a3432322c2264657461696c223a2254686520626f6f6b696e672073797374656d20726566757365642074686973207265717565737420666f7220676f6f642e2053656e64696e6720697420616761696e206769766573207468697320616e7377657220616761696e2e222c22696e7374616e6365223a222f7265736572766174696f6e732f30316132626662392d303731632d373139392d383630372d353533636433613865656461222c22636f6465223a22626f6f6b696e672d72656a6563746564222c227265747279223a226e65766572222c22726561736f6e223a22736f6c645f6f7574222c22726561736f6e5f74657874223a22546865206974656d20697320736f6c64206f75742e227d',1798512903965,1798512903985,2109552903985,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5aff4fde66bb26436024ee0d3f773cddd283bb9e2aaf16849f2dd13c12f469a2','acme','createReservation',1,X'0ff1378920149b29d7c3b6e05456e2ce139cfcc1c644b4f1c5b3b0e04a23e7bb',X'7b226974656d5f636f6465223a2244524f50222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2bfb9-0737-71d1-8175-48decdc70b42','01a2bfb9-0737-71d1-8175-48decdc70b42','outcome_unknown',2,'99e56805-086c-4f47-89a2-7d49896b5230',NULL,NULL,1798512903999,NULL,1,NULL,NULL,NULL,NULL,NULL,1798512903995,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a8cb308c25f80ceb9aa97ddf0a3d6c0e8f1e1a4296c4c67f46bba3dc638f5f9c','acme','createReservation',1,X'7b5c9f7443ecfebcec994f14f164eccb6d48d6827436d44189f2ff175f0a71cc',X'7b226974656d5f636f6465223a2254494d454f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2bfb9-074e-7530-bf8a-a9ff47e25136','01a2bfb9-074e-7530-bf8a-a9ff47e25136','released',2,'99e56805-086c-4f47-89a2-7d49896b5230',NULL,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798512904015,NULL,2109552915407,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'2c2ea140cd289ced05e11f8d0c23e5a871bf5581c88753ac5cd9ac6a70036555','acme','changeReservation',1,X'b70131756769569ae30104fcc6ba8367bc2aaeba318c85a2fa4204ab1ce5e330',X'7b227175616e74697479223a337d',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90227d','01a2bfb9-06c7-7008-a78c-68655942f0a6','01a2bfb9-2e70-7614-94c5-f7ea0681487e','completed',1,'83c02da0-a2ad-42be-a3fe-84b131f2bf3b',NULL,NULL,NULL,NULL,0,200,'application/json',NULL,'"50a177de16b135d4b43bd5cc92a3c32e"',X'7b226964223a2230316132626662392d303663372d373030382d613738632d363836353539343266306136222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d393366313164303561633238222c22637265617465645f6174223a22323032362d31322d32395430323a35353a30332e3838345a222c22757064617465645f6174223a22323032362d31322d32395430323a35353a31342e3033335a227d',1798512914033,1798512914045,2109552914045,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'caef5197bdecb60bcffb0681e52dfeb601232153e26bfafbf10d37f40a4f62c8','acme','cancelReservation',1,X'f408082e6a852cb327323f54756b299afe32d5f018025fefa40ef47abc302478',X'6e756c6c',NULL,'01a2bfb9-06fa-70f6-8729-f63c373d718c','01a2bfb9-2e83-75a4-9063-0d0d20ec695f','completed',1,'5211b6f9-5c44-4234-bec4-9e1f306c423e',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798512914052,1798512914061,2109552914061,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'afc6bcf0ec0e2cecb57db683ecba501668ef3486c30d415859a6b6e2171f4aa0','acme','createReservation',1,X'0eff9b0cfeac11aff6eedc0a29d7168ac2b74b522892dde2820e5f201d464746',X'7b22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313034222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2bfb9-2e93-71c5-b00b-9f16d864af1a','01a2bfb9-2e93-71c5-b00b-9f16d864af1a','completed',1,'9459cac8-af27-402b-a6ae-71b89c3bab3d',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2bfb9-2e93-71c5-b00b-9f16d864af1a','"321b017aedead18b0b52e5da1ad459cf"',X'7b226964223a2230316132626662392d326539332d373163352d623030622d396631366438363461663161222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313034222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d396463386137613963323337222c22637265617465645f6174223a22323032362d31322d32395430323a35353a31342e3036385a222c22757064617465645f6174223a22323032362d31322d32395430323a35353a31342e3036385a227d',1798512914068,1798512914079,2109552914079,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'c9a4fe9287d2146e78945bf3d0744f0815180fe9945bf5ca9db9d78d6d34cd74','acme','createReservation',1,X'b99784d5ceccac76e5fb9761acad88635f6f7e5ac1a52075ee743f85968df7c9',X'7b22636c69656e745f7265666572656e6365223a226f726465722d756e6b6e6f776e222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a2244524f50222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2bfb9-2ea9-7471-b673-42421a90c8a7','01a2bfb9-2ea9-7471-b673-42421a90c8a7','outcome_unknown',2,'99e56805-086c-4f47-89a2-7d49896b5230',NULL,NULL,1798512914092,NULL,1,NULL,NULL,NULL,NULL,NULL,1798512914089,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','createReservation',1,X'4921730fdc2fc9b157b7555fdc5dfc9d608e57401494abda838615bc9f8e9d0b',X'7b22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313035222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2bfb9-2eb5-7388-b05d-b8c713336ba1','01a2bfb9-2eb5-7388-b05d-b8c713336ba1','completed',1,'2d54b561-2acc-4ef3-aae9-48fd0dd984af',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2bfb9-2eb5-7388-b05d-b8c713336ba1','"52e90712cb51cd631c76c1b0419538fc"',X'7b226964223a2230316132626662392d326562352d373338382d623035642d623863373133333336626131222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313035222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d376232363034666466306236222c22637265617465645f6174223a22323032362d31322d32395430323a35353a31342e3130315a222c22757064617465645f6174223a22323032362d31322d32395430323a35353a31342e3130315a227d',1798512914101,1798512914117,2109552914117,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'6b51cbe52e6ec22b49507236ebd5ded494350a77f012a47911b6d2bb86f2e224','acme','cancelReservation',1,X'c80d62723fc0e7d230a24870d1d927f506cd57986c1a2601d2ac33f7a8395853',X'6e756c6c',NULL,'01a2bfb9-2eb5-7388-b05d-b8c713336ba1','01a2bfb9-2ed3-7154-add6-f0b2ca620e64','completed',1,'6101822f-5c1e-4af4-9d46-dd2fc3db1bf7',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798512914132,1798512914141,2109552914141,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'2b3e522acedaf1592b731da74c3bedad7f7a93f552c37b7a8a4759bb733831c9','acme','createReservation',1,X'e11a5ba736cc57a28bd36d8ac2354c618be6cb2bd3c07e5983021d270c18bf17',X'7b22636c69656e745f7265666572656e6365223a226f726465722d3137222c226974656d5f636f6465223a22524f4f4d2d313033222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2bfb9-341e-7066-82ff-8cfc28b7be06','01a2bfb9-341e-7066-82ff-8cfc28b7be06','completed',1,'e56f1e03-691a-4b72-ab2d-830464a49449',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2bfb9-341e-7066-82ff-8cfc28b7be06','"eabfbcd646806259395e555a1803b87b"',X'7b226964223a2230316132626662392d333431652d373036362d383266662d386366633238623762653036222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313033222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d3137222c22626f6f6b696e675f6964223a22424b2d363965646633373434383864222c22637265617465645f6174223a22323032362d31322d32395430323a35353a31352e3438365a222c22757064617465645f6174223a22323032362d31322d32395430323a35353a31352e3438365a227d',1798512915486,1798512915502,2109552915502,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'ab89189a4cda9dc3bd3640feb96077b3fd1cc886877fc666bad1594925ecc8bd','acme','createReservation',1,X'd87c29dd964785ee6433564c5a468d1540687788714e4707c14a36577b39b2ce',X'7b226974656d5f636f6465223a22534c4f572d3630222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2bfb9-3435-71af-83e5-e04b59dddcad','01a2bfb9-3435-71af-83e5-e04b59dddcad','in_progress',1,'dbf6d429-6600-4593-9934-576baf6870b2',1798512945510,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798512915510,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'568daaf83eff9ffd94e954bfe1cf1445f8b077a0d5fa5ff40cf709bf434ada75','acme','createReservation',1,X'c3cea9e136f478204460033dc8697ee84470950bb0a1834abcd77a6f2c6d67dc',X'7b226974656d5f636f6465223a22524f4f4d2d313036222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2bfb9-3822-7161-b58a-0ff49c9ffa02','01a2bfb9-3822-7161-b58a-0ff49c9ffa02','in_progress',1,'f609d234-52e0-4945-8cd0-03616b29adb4',1798512946514,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798512916514,NULL,NULL,NULL,1,1,NULL,NULL,1798512916532,NULL,NULL,NULL,NULL);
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
INSERT INTO reservation VALUES('01a2bfb9-06c7-7008-a78c-68655942f0a6','acme','confirmed','ROOM-101',3,'花子',NULL,NULL,'late, "quiet"','BK-93f11d05ac28',2,NULL,1798512903884,1798512914033,NULL,NULL,1,1,1798512914045,'[1,1798512903884,1,null,null]');
INSERT INTO reservation VALUES('01a2bfb9-06fa-70f6-8729-f63c373d718c','acme','cancelled','ROOM-102',1,'花子',NULL,NULL,'late, "quiet"','BK-0243bd2300b6',2,NULL,1798512903943,1798512914052,NULL,NULL,NULL,NULL,NULL,'[1,1798512903943,1,null,null]');
INSERT INTO reservation VALUES('01a2bfb9-2e93-71c5-b00b-9f16d864af1a','acme','confirmed','ROOM-104',1,'花子',NULL,NULL,'late, "quiet"','BK-9dc8a7a9c237',1,NULL,1798512914068,1798512914068,'order-booked','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2bfb9-2eb5-7388-b05d-b8c713336ba1','acme','cancelled','ROOM-105',1,'花子',NULL,NULL,'late, "quiet"','BK-7b2604fdf0b6',2,NULL,1798512914101,1798512914132,'order-cancelled','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,'[1,1798512914101,1,null,null]');
INSERT INTO reservation VALUES('01a2bfb9-341e-7066-82ff-8cfc28b7be06','acme','confirmed','ROOM-103',1,'花子',NULL,NULL,'late, "quiet"','BK-69edf374488d',1,NULL,1798512915486,1798512915486,'order-17',NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO api_token VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be','acme','client',1798512900085,NULL);
CREATE TABLE job_run (
    job             text PRIMARY KEY NOT NULL,
    last_success_ms integer NOT NULL,
    worker          text NOT NULL
) STRICT;
INSERT INTO job_run VALUES('release-stale-leases',1798512915339,'14318-d28dc5aa');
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
INSERT INTO attempt_journal VALUES(1798512904172240273,'01a2bfb9-06c7-7008-a78c-68655942f0a6',1,'attempt','completed',201,28,1798512903926,'13537-daec5d93','20cb314213894e95',NULL);
INSERT INTO attempt_journal VALUES(1798512904172240274,'01a2bfb9-06fa-70f6-8729-f63c373d718c',1,'attempt','completed',201,12,1798512903962,'13537-daec5d93','1911a20f0a8e67ea',NULL);
INSERT INTO attempt_journal VALUES(1798512904172240275,'01a2bfb9-071c-7199-8607-553cd3a8eeda',1,'book','refused',409,8,1798512903986,'13537-daec5d93',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798512904172240276,'01a2bfb9-071c-7199-8607-553cd3a8eeda',1,'attempt','completed',NULL,13,1798512903990,'13537-daec5d93','b7b8437b79ccf510',NULL);
INSERT INTO attempt_journal VALUES(1798512904172240277,'01a2bfb9-0737-71d1-8175-48decdc70b42',1,'book','unknown: the connection broke',NULL,9,1798512904009,'13537-daec5d93',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798512904172240278,'01a2bfb9-0737-71d1-8175-48decdc70b42',1,'attempt','pending',NULL,13,1798512904014,'13537-daec5d93','5d8c2cdaa6f0f442',NULL);
INSERT INTO attempt_journal VALUES(1798512914276102316,'01a2bfb9-074e-7530-bf8a-a9ff47e25136',1,'book','unknown: no response in time',NULL,10001,1798512914020,'13537-daec5d93',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798512914276102317,'01a2bfb9-074e-7530-bf8a-a9ff47e25136',1,'attempt','pending',NULL,10006,1798512914026,'13537-daec5d93','b4c89461343aa4a2',NULL);
INSERT INTO attempt_journal VALUES(1798512914276102318,'01a2bfb9-2e70-7614-94c5-f7ea0681487e',1,'attempt','completed',200,10,1798512914048,'13537-daec5d93','50186cfc4534327e',NULL);
INSERT INTO attempt_journal VALUES(1798512914276102319,'01a2bfb9-2e83-75a4-9063-0d0d20ec695f',1,'attempt','completed',200,9,1798512914064,'13537-daec5d93','783e05900d671465',NULL);
INSERT INTO attempt_journal VALUES(1798512914276102320,'01a2bfb9-2e93-71c5-b00b-9f16d864af1a',1,'attempt','completed',201,11,1798512914088,'13537-daec5d93','bfc0ec52b7b85e48',NULL);
INSERT INTO attempt_journal VALUES(1798512914276102321,'01a2bfb9-2ea9-7471-b673-42421a90c8a7',1,'book','unknown: the connection broke',NULL,5,1798512914098,'13537-daec5d93',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798512914276102322,'01a2bfb9-2ea9-7471-b673-42421a90c8a7',1,'attempt','pending',NULL,7,1798512914101,'13537-daec5d93','d5a7511dba97f51b',NULL);
INSERT INTO attempt_journal VALUES(1798512914276102323,'01a2bfb9-2eb5-7388-b05d-b8c713336ba1',1,'attempt','completed',201,4,1798512914120,'13537-daec5d93','292cf96031d5fec7',NULL);
INSERT INTO attempt_journal VALUES(1798512914276102324,'01a2bfb9-2ed3-7154-add6-f0b2ca620e64',1,'attempt','completed',200,8,1798512914144,'13537-daec5d93','1a5cfee5cb16b36c',NULL);
INSERT INTO attempt_journal VALUES(1798512915343640798,'01a2bfb9-0737-71d1-8175-48decdc70b42',2,'attempt','pending',NULL,4,1798512915304,'14318-d28dc5aa',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798512915343640799,'01a2bfb9-074e-7530-bf8a-a9ff47e25136',2,'attempt','pending',NULL,3,1798512915305,'14318-d28dc5aa',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798512915343640800,'01a2bfb9-2ea9-7471-b673-42421a90c8a7',2,'attempt','pending',NULL,2,1798512915306,'14318-d28dc5aa',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798512915753039557,'01a2bfb9-341e-7066-82ff-8cfc28b7be06',1,'attempt','completed',201,8,1798512915505,'13537-daec5d93','69b22c0158b49870',NULL);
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
INSERT INTO operator_action VALUES(1798512915411694106,1798512915411,'01a2bfb9-074e-7530-bf8a-a9ff47e25136','acme',2,'not booked','sample','operator');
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
INSERT INTO api_token_use VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be',-6584592506683847638,1798512903880);
CREATE TABLE daily_count (
                    day   integer NOT NULL,
                    name  text  NOT NULL,
                    count integer NOT NULL,
                    PRIMARY KEY (day, name)
                ) STRICT;
INSERT INTO daily_count VALUES(20816,'bookings',5);
INSERT INTO daily_count VALUES(20816,'refusals/sold_out',1);
INSERT INTO daily_count VALUES(20816,'cancellations',2);
INSERT INTO daily_count VALUES(20816,'changes',1);
INSERT INTO daily_count VALUES(20816,'unknown outcomes',3);
INSERT INTO daily_count VALUES(20816,'unknown outcomes settled/not carried out, said an operator',1);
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
INSERT INTO webhook VALUES(1,'acme','http://127.0.0.1:18412/events','whsec_q1UPsd3JJrgBxC0DXLddKmhSSz2ou3jyQ13JmQ4DpIE=',NULL,NULL,1,1798512915470,NULL,NULL);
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
INSERT INTO webhook_event VALUES(1,1,'reservation.confirmed','createReservation','01a2bfb9-341e-7066-82ff-8cfc28b7be06','01a2bfb9-341e-7066-82ff-8cfc28b7be06','order-17',1798512915502,0,1798512915502,NULL,NULL);
CREATE TABLE IF NOT EXISTS "booking_system" ( "id" integer NOT NULL PRIMARY KEY, "origin" text NOT NULL , mapping text) STRICT;
INSERT INTO booking_system VALUES(1,'http://127.0.0.1:18411',NULL);
CREATE TABLE closed_order (
        digest           blob PRIMARY KEY NOT NULL,
        account          text NOT NULL,
        client_reference text NOT NULL,
        closed_at_ms     integer NOT NULL,
        closings         integer NOT NULL DEFAULT 1,
        next_check_at_ms integer
    , reviewed_closings integer NOT NULL DEFAULT 0, last_closed_at_ms integer) STRICT;
INSERT INTO closed_order VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','order-cancelled',1798512914126,1,NULL,1,NULL);
INSERT INTO closed_order VALUES(X'd14243be793f9faaf5586feeb5186da0cca1772210e4b163c5f110577a1a4803','acme','order-closed',1798512914145,1,NULL,1,NULL);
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
) STRICT;
INSERT INTO server_settings VALUES(1,'http',0,0,10000,60000,311040000000,86400000);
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
) STRICT;
CREATE TABLE withdrawal (
    reservation_id   text  PRIMARY KEY NOT NULL,
    account          text NOT NULL,
    wished_at_ms     integer NOT NULL,
    next_check_at_ms integer NOT NULL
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
