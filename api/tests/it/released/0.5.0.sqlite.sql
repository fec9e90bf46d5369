PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "seaql_migrations" ( "version" varchar NOT NULL PRIMARY KEY, "applied_at" integer NOT NULL );
INSERT INTO seaql_migrations VALUES('m20261202_000001_create_idempotency_key',1798313081);
INSERT INTO seaql_migrations VALUES('m20261202_000002_create_reservation',1798313081);
INSERT INTO seaql_migrations VALUES('m20261202_000003_create_api_token',1798313081);
INSERT INTO seaql_migrations VALUES('m20261202_000004_create_job_run',1798313081);
INSERT INTO seaql_migrations VALUES('m20261202_000005_create_attempt_journal',1798313081);
INSERT INTO seaql_migrations VALUES('m20261202_000006_create_operator_action',1798313081);
INSERT INTO seaql_migrations VALUES('m20261202_000007_sort_text_by_its_bytes',1798313081);
INSERT INTO seaql_migrations VALUES('m20261217_000008_create_booking_reference',1798313081);
INSERT INTO seaql_migrations VALUES('m20261217_000009_add_trace',1798313081);
INSERT INTO seaql_migrations VALUES('m20261217_000010_create_api_token_use',1798313081);
INSERT INTO seaql_migrations VALUES('m20261220_000014_create_daily_count',1798313081);
INSERT INTO seaql_migrations VALUES('m20261220_000015_add_client_reference',1798313081);
INSERT INTO seaql_migrations VALUES('m20261220_000016_create_webhook',1798313081);
INSERT INTO seaql_migrations VALUES('m20261220_000017_check_by_function',1798313081);
INSERT INTO seaql_migrations VALUES('m20261220_000018_write_events_by_statement',1798313081);
INSERT INTO seaql_migrations VALUES('m20261220_000019_index_cancelled_reservations',1798313081);
INSERT INTO seaql_migrations VALUES('m20261225_000020_find_tables_beside_triggers',1798313081);
INSERT INTO seaql_migrations VALUES('m20261225_000021_drop_hash_indexes',1798313081);
INSERT INTO seaql_migrations VALUES('m20261225_000025_create_booking_system',1798313081);
INSERT INTO seaql_migrations VALUES('m20261225_000027_keep_events_of_disabled_webhooks',1798313081);
INSERT INTO seaql_migrations VALUES('m20261225_000029_add_extras',1798313081);
INSERT INTO seaql_migrations VALUES('m20261225_000031_add_mapping',1798313081);
INSERT INTO seaql_migrations VALUES('m20261226_000033_add_unsent_mark',1798313081);
INSERT INTO seaql_migrations VALUES('m20261226_000034_create_closed_order',1798313081);
INSERT INTO seaql_migrations VALUES('m20261226_000035_index_events_of_orders',1798313081);
INSERT INTO seaql_migrations VALUES('m20261226_000036_index_starts',1798313081);
INSERT INTO seaql_migrations VALUES('m20261226_000040_add_changed_members',1798313081);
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
    expires_at_ms       integer, trace text, unsent_attempt integer, unsent_version integer, unsent_failed_at_ms integer,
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
INSERT INTO idempotency_key VALUES(X'44d792d4482af1ca5fb1bc73e36d2e0240e70981cae1b493058f6311bc0af1e6','acme','createReservation',1,X'bce8d119b09934c3fdf9b004ef322e6336032ac77344628108eb3e5d32feff91',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2b3cf-fd39-77e4-8456-aa8658228ee9','01a2b3cf-fd39-77e4-8456-aa8658228ee9','completed',1,'1f99f2a1-77d3-48d3-96c3-0c9b5dfe620f',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2b3cf-fd39-77e4-8456-aa8658228ee9','"8b29b13881fa9ee6daac0c3cba65e1fd"',X'7b226964223a2230316132623363662d666433392d373765342d383435362d616138363538323238656539222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d393134613363633135373836222c22637265617465645f6174223a22323032362d31322d32365431393a32343a34322e3137375a222c22757064617465645f6174223a22323032362d31322d32365431393a32343a34322e3137375a227d',1798313082177,1798313082193,2109353082193,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'9cbf7d1bb5d2494a3e1337d075ee3bb8f51ea29f620832c28f98247d3376ac87','acme','changeReservation',1,X'414e6cf35e6a3a11bbfc16a6e4e9c1621c012434c244fb965a35336cf2632d81',X'7b227175616e74697479223a337d',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90227d','01a2b3cf-fd39-77e4-8456-aa8658228ee9','01a2b3cf-fda0-72fc-a97b-c323cd22e515','completed',1,'22777953-b057-4769-bec1-8a6c46c02a27',NULL,NULL,NULL,NULL,0,200,'application/json',NULL,'"91dece11ff04dd032f8d054f9a70acc7"',X'7b226964223a2230316132623363662d666433392d373765342d383435362d616138363538323238656539222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d393134613363633135373836222c22637265617465645f6174223a22323032362d31322d32365431393a32343a34322e3137375a222c22757064617465645f6174223a22323032362d31322d32365431393a32343a34322e3237335a227d',1798313082273,1798313082294,2109353082294,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a6f1dafd2fbfd9bfd909004190a03e0c7e89673ec44bcb9b3403b76bccc6df64','acme','createReservation',1,X'1b4c005100a04d3bfe8a242072b98b5d8d325f6b8651d6bd95bad9dd9f645848',X'7b226974656d5f636f6465223a22524f4f4d2d313032222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2b3cf-fdf1-7009-9829-2e8d8a5eb188','01a2b3cf-fdf1-7009-9829-2e8d8a5eb188','completed',1,'cfe731ad-88d0-4286-8b0b-d708ee7d17c5',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2b3cf-fdf1-7009-9829-2e8d8a5eb188','"87ad213adf56429953d58178e95260cb"',X'7b226964223a2230316132623363662d666466312d373030392d393832392d326538643861356562313838222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313032222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d353861643765623031373831222c22637265617465645f6174223a22323032362d31322d32365431393a32343a34322e3336335a222c22757064617465645f6174223a22323032362d31322d32365431393a32343a34322e3336335a227d',1798313082363,1798313082387,2109353082387,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'b023403bde91148f6898428cfce31c1468ad0c0b2071ce3b97934573471c6a49','acme','cancelReservation',1,X'5ff97f012bc8265cc666211f88dd9ac42e2392022e19c2dcd08a7162c890d18d',X'6e756c6c',NULL,'01a2b3cf-fdf1-7009-9829-2e8d8a5eb188','01a2b3cf-fe48-75e6-92e9-a46f23763945','completed',1,'6b31eaac-8e85-424e-9fe0-170c197d303e',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798313082441,1798313082463,2109353082463,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'510dfdb3a11f6216df326732197054babe260d176d32ac7d03afc7df30d9ff27','acme','createReservation',1,X'42624da2cbe987f023e258aaca73a75aa504101ba2310168ce53a07a92a2051a',X'7b226974656d5f636f6465223a22534f4c442d4f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2b3cf-fe90-71cf-9c02-760869051393','01a2b3cf-fe90-71cf-9c02-760869051393','completed',1,'f15aed43-fc91-46c3-9979-65d432d994d9',NULL,NULL,NULL,NULL,0,422,'application/problem+json',NULL,NULL,X'7b2274797065223a222f70726f626c656d732f626f6f6b696e672d72656a6563746564222c227469746c65223a22426f6f6b696e672072656a6563746564222c22737461747573223a3432322c2264657461696c223a2254686520626f6f6b696e672073797374656d20726566757365642074686973207265717565737420666f7220676f6f642e2053656e64696e6720697420616761696e206769766573207468697320616e7377657220616761696e2e222c22696e7374616e6365223a222f7265736572766174696f6e732f30316132623363662d666539302d373163662d396330322d373630383639303531333933222c22636f6465223a22626f6f6b696e672d72656a6563746564222c227265747279223a226e65766572222c22726561736f6e223a22736f6c645f6f7574222c22726561736f6e5f74657874223a22546865206974656d20697320736f6c64206f75742e227d',1798313082519,1798313082535,2109353082535,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5aff4fde66bb26436024ee0d3f773cddd283bb9e2aaf16849f2dd13c12f469a2','acme','createReservation',1,X'0ff1378920149b29d7c3b6e05456e2ce139cfcc1c644b4f1c5b3b0e04a23e7bb',X'7b226974656d5f636f6465223a2244524f50222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2b3cf-fed8-75e8-840b-3ac835d4f6c2','01a2b3cf-fed8-75e8-840b-3ac835d4f6c2','outcome_unknown',2,'b2ca381e-b576-4b11-8903-ba5bc0e3f38d',NULL,NULL,1798313082596,NULL,1,NULL,NULL,NULL,NULL,NULL,1798313082591,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a8cb308c25f80ceb9aa97ddf0a3d6c0e8f1e1a4296c4c67f46bba3dc638f5f9c','acme','createReservation',1,X'7b5c9f7443ecfebcec994f14f164eccb6d48d6827436d44189f2ff175f0a71cc',X'7b226974656d5f636f6465223a2254494d454f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2b3cf-ff27-75c9-81b4-766fc31a4c1c','01a2b3cf-ff27-75c9-81b4-766fc31a4c1c','released',2,'b2ca381e-b576-4b11-8903-ba5bc0e3f38d',NULL,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798313082667,NULL,2109353088443,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'afc6bcf0ec0e2cecb57db683ecba501668ef3486c30d415859a6b6e2171f4aa0','acme','createReservation',1,X'0eff9b0cfeac11aff6eedc0a29d7168ac2b74b522892dde2820e5f201d464746',X'7b22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313034222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2b3d0-0f17-74d0-84c6-88470304258a','01a2b3d0-0f17-74d0-84c6-88470304258a','completed',1,'6ff3c9ef-cdf5-48cd-b825-2d437f4f0f2e',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2b3d0-0f17-74d0-84c6-88470304258a','"dee3892533e769022dcda0ebf3bc1b67"',X'7b226964223a2230316132623364302d306631372d373464302d383463362d383834373033303432353861222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313034222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d393936323532363066636135222c22637265617465645f6174223a22323032362d31322d32365431393a32343a34362e3734345a222c22757064617465645f6174223a22323032362d31322d32365431393a32343a34362e3734345a227d',1798313086744,1798313086768,2109353086768,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'c9a4fe9287d2146e78945bf3d0744f0815180fe9945bf5ca9db9d78d6d34cd74','acme','createReservation',1,X'b99784d5ceccac76e5fb9761acad88635f6f7e5ac1a52075ee743f85968df7c9',X'7b22636c69656e745f7265666572656e6365223a226f726465722d756e6b6e6f776e222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a2244524f50222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2b3d0-0f68-70c0-9cc0-3d1d198a17de','01a2b3d0-0f68-70c0-9cc0-3d1d198a17de','outcome_unknown',2,'b2ca381e-b576-4b11-8903-ba5bc0e3f38d',NULL,NULL,1798313086840,NULL,1,NULL,NULL,NULL,NULL,NULL,1798313086825,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','createReservation',1,X'4921730fdc2fc9b157b7555fdc5dfc9d608e57401494abda838615bc9f8e9d0b',X'7b22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313035222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2b3d0-0fc0-7057-ba15-3e80789f684d','01a2b3d0-0fc0-7057-ba15-3e80789f684d','completed',1,'07ac2113-68fa-4320-8708-d0f349c385c1',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2b3d0-0fc0-7057-ba15-3e80789f684d','"1612035494b73393fa96f1239a18955d"',X'7b226964223a2230316132623364302d306663302d373035372d626131352d336538303738396636383464222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313035222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d653630386634346133623064222c22637265617465645f6174223a22323032362d31322d32365431393a32343a34362e3932315a222c22757064617465645f6174223a22323032362d31322d32365431393a32343a34362e3932315a227d',1798313086921,1798313086976,2109353086976,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'45f1e5c50f447856c1f80fb301badfb50a73768b6d12e81453f060c1a5f89a65','acme','cancelReservation',1,X'9d0c11aabeb2fd7799073a4adc949147e97e6c1b006cddcb59e8bed5248b81ea',X'6e756c6c',NULL,'01a2b3d0-0fc0-7057-ba15-3e80789f684d','01a2b3d0-105a-7142-beb4-c0c4545f9f80','completed',1,'e3152a0c-358f-47c8-a44c-62a476bf7841',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798313087071,1798313087083,2109353087083,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'2b3e522acedaf1592b731da74c3bedad7f7a93f552c37b7a8a4759bb733831c9','acme','createReservation',1,X'e11a5ba736cc57a28bd36d8ac2354c618be6cb2bd3c07e5983021d270c18bf17',X'7b22636c69656e745f7265666572656e6365223a226f726465722d3137222c226974656d5f636f6465223a22524f4f4d2d313033222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2b3d0-165a-70f0-b782-bdb1646818e1','01a2b3d0-165a-70f0-b782-bdb1646818e1','completed',1,'55dfbde4-8371-49e6-8d2d-8ace0b513e81',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2b3d0-165a-70f0-b782-bdb1646818e1','"30c73afe18639bec2aa9cf52bce9da9c"',X'7b226964223a2230316132623364302d313635612d373066302d623738322d626462313634363831386531222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313033222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d3137222c22626f6f6b696e675f6964223a22424b2d626466643366363832323232222c22637265617465645f6174223a22323032362d31322d32365431393a32343a34382e3630335a222c22757064617465645f6174223a22323032362d31322d32365431393a32343a34382e3630335a227d',1798313088603,1798313088620,2109353088620,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'ab89189a4cda9dc3bd3640feb96077b3fd1cc886877fc666bad1594925ecc8bd','acme','createReservation',1,X'd87c29dd964785ee6433564c5a468d1540687788714e4707c14a36577b39b2ce',X'7b226974656d5f636f6465223a22534c4f572d3630222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2b3d0-16a0-76ef-b5cc-209435952bd3','01a2b3d0-16a0-76ef-b5cc-209435952bd3','in_progress',1,'4536ffad-4965-4438-9d05-07992c90b4b8',1798313118679,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798313088679,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'568daaf83eff9ffd94e954bfe1cf1445f8b077a0d5fa5ff40cf709bf434ada75','acme','createReservation',1,X'c3cea9e136f478204460033dc8697ee84470950bb0a1834abcd77a6f2c6d67dc',X'7b226974656d5f636f6465223a22524f4f4d2d313036222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2b3d0-16e0-74f5-ae38-90ec68c9622d','01a2b3d0-16e0-74f5-ae38-90ec68c9622d','in_progress',1,'c360279d-8df2-4a3f-bc48-73936acf67e1',1798313118747,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798313088747,NULL,NULL,NULL,1,1,NULL);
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
    updated_at_ms integer NOT NULL, client_reference text DEFAULT '', extras text, noted_changes integer, changed_members integer, changed_at_ms integer,
    CONSTRAINT reservation_status CHECK (status IN ('confirmed', 'cancelled')),
    CONSTRAINT reservation_quantity CHECK (quantity BETWEEN 1 AND 2147483647),
    CONSTRAINT reservation_period CHECK (starts_at_us IS NULL OR ends_at_us IS NULL OR ends_at_us > starts_at_us),
    CONSTRAINT reservation_version CHECK (version >= 1)
) STRICT;
INSERT INTO reservation VALUES('01a2b3cf-fd39-77e4-8456-aa8658228ee9','acme','confirmed','ROOM-101',3,'花子',NULL,NULL,'late, "quiet"','BK-914a3cc15786',2,NULL,1798313082177,1798313082273,NULL,NULL,1,1,1798313082293);
INSERT INTO reservation VALUES('01a2b3cf-fdf1-7009-9829-2e8d8a5eb188','acme','cancelled','ROOM-102',1,'花子',NULL,NULL,'late, "quiet"','BK-58ad7eb01781',2,NULL,1798313082363,1798313082441,NULL,NULL,NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2b3d0-0f17-74d0-84c6-88470304258a','acme','confirmed','ROOM-104',1,'花子',NULL,NULL,'late, "quiet"','BK-99625260fca5',1,NULL,1798313086744,1798313086744,'order-booked','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2b3d0-0fc0-7057-ba15-3e80789f684d','acme','cancelled','ROOM-105',1,'花子',NULL,NULL,'late, "quiet"','BK-e608f44a3b0d',2,NULL,1798313086921,1798313087071,'order-cancelled','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2b3d0-165a-70f0-b782-bdb1646818e1','acme','confirmed','ROOM-103',1,'花子',NULL,NULL,'late, "quiet"','BK-bdfd3f682222',1,NULL,1798313088603,1798313088603,'order-17',NULL,NULL,NULL,NULL);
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
INSERT INTO api_token VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be','acme','client',1798313081427,NULL);
CREATE TABLE job_run (
    job             text PRIMARY KEY NOT NULL,
    last_success_ms integer NOT NULL,
    worker          text NOT NULL
) STRICT;
INSERT INTO job_run VALUES('release-stale-leases',1798313088339,'7239-0f928e28');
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
INSERT INTO attempt_journal VALUES(1798313082455326284,'01a2b3cf-fd39-77e4-8456-aa8658228ee9',1,'attempt','completed',201,19,1798313082210,'7108-dc3662e8','87a1e4b91703fb00',NULL);
INSERT INTO attempt_journal VALUES(1798313082455326285,'01a2b3cf-fda0-72fc-a97b-c323cd22e515',1,'attempt','completed',200,19,1798313082314,'7108-dc3662e8','5daaa9058f6e2e35',NULL);
INSERT INTO attempt_journal VALUES(1798313082455326286,'01a2b3cf-fdf1-7009-9829-2e8d8a5eb188',1,'attempt','completed',201,24,1798313082403,'7108-dc3662e8','6873473cfa7d08c1',NULL);
INSERT INTO attempt_journal VALUES(1798313082719889505,'01a2b3cf-fe48-75e6-92e9-a46f23763945',1,'attempt','completed',200,20,1798313082472,'7108-dc3662e8','337fa149a0210ea6',NULL);
INSERT INTO attempt_journal VALUES(1798313082719889506,'01a2b3cf-fe90-71cf-9c02-760869051393',1,'book','refused',409,8,1798313082536,'7108-dc3662e8',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798313082719889507,'01a2b3cf-fe90-71cf-9c02-760869051393',1,'attempt','completed',NULL,16,1798313082544,'7108-dc3662e8','d9f4e5b8c45e54c5',NULL);
INSERT INTO attempt_journal VALUES(1798313082719889508,'01a2b3cf-fed8-75e8-840b-3ac835d4f6c2',1,'book','unknown: the connection broke',NULL,12,1798313082612,'7108-dc3662e8',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798313082719889509,'01a2b3cf-fed8-75e8-840b-3ac835d4f6c2',1,'attempt','pending',NULL,19,1798313082620,'7108-dc3662e8','947b508a0523fecc',NULL);
INSERT INTO attempt_journal VALUES(1798313086947277915,'01a2b3cf-ff27-75c9-81b4-766fc31a4c1c',1,'book','unknown: no response in time',NULL,4001,1798313086690,'7108-dc3662e8',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798313086947277916,'01a2b3cf-ff27-75c9-81b4-766fc31a4c1c',1,'attempt','pending',NULL,4011,1798313086700,'7108-dc3662e8','e82b6c3aadad5df6',NULL);
INSERT INTO attempt_journal VALUES(1798313086947277917,'01a2b3d0-0f17-74d0-84c6-88470304258a',1,'attempt','completed',201,20,1798313086796,'7108-dc3662e8','92ade0b2e542a7b5',NULL);
INSERT INTO attempt_journal VALUES(1798313086947277918,'01a2b3d0-0f68-70c0-9cc0-3d1d198a17de',1,'book','unknown: the connection broke',NULL,8,1798313086864,'7108-dc3662e8',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798313086947277919,'01a2b3d0-0f68-70c0-9cc0-3d1d198a17de',1,'attempt','pending',NULL,23,1798313086879,'7108-dc3662e8','25521ee3b1688bc8',NULL);
INSERT INTO attempt_journal VALUES(1798313087223196981,'01a2b3d0-0fc0-7057-ba15-3e80789f684d',1,'attempt','completed',201,37,1798313086982,'7108-dc3662e8','048c6614c8addbc3',NULL);
INSERT INTO attempt_journal VALUES(1798313087223196982,'01a2b3d0-105a-7142-beb4-c0c4545f9f80',1,'attempt','completed',200,20,1798313087097,'7108-dc3662e8','8a6edd42e6888a5c',NULL);
INSERT INTO attempt_journal VALUES(1798313088359468439,'01a2b3cf-fed8-75e8-840b-3ac835d4f6c2',2,'attempt','pending',NULL,11,1798313088325,'7239-0f928e28',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798313088359468440,'01a2b3cf-ff27-75c9-81b4-766fc31a4c1c',2,'attempt','pending',NULL,11,1798313088327,'7239-0f928e28',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798313088359468441,'01a2b3d0-0f68-70c0-9cc0-3d1d198a17de',2,'attempt','pending',NULL,22,1798313088336,'7239-0f928e28',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798313088872970504,'01a2b3d0-165a-70f0-b782-bdb1646818e1',1,'attempt','completed',201,19,1798313088628,'7108-dc3662e8','4e8513dcb7ea8fdd',NULL);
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
INSERT INTO operator_action VALUES(1798313088444150552,1798313088444,'01a2b3cf-ff27-75c9-81b4-766fc31a4c1c','acme',2,'not booked','sample','operator');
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
INSERT INTO api_token_use VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be',-7129894520471415631,1798313082179);
CREATE TABLE daily_count (
                    day   integer NOT NULL,
                    name  text  NOT NULL,
                    count integer NOT NULL,
                    PRIMARY KEY (day, name)
                ) STRICT;
INSERT INTO daily_count VALUES(20813,'bookings',5);
INSERT INTO daily_count VALUES(20813,'cancellations',2);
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
INSERT INTO webhook VALUES(1,'acme','http://127.0.0.1:18412/events','whsec_jH2Or3sTzoJ8bA2U8HbqEo1U6IEjBqx4gcea+IPdBno=',NULL,NULL,1,1798313088550,NULL,NULL);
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
INSERT INTO webhook_event VALUES(1,1,'reservation.confirmed','createReservation','01a2b3d0-165a-70f0-b782-bdb1646818e1','01a2b3d0-165a-70f0-b782-bdb1646818e1','order-17',1798313088620,0,1798313088620,NULL,NULL);
CREATE TABLE IF NOT EXISTS "booking_system" ( "id" integer NOT NULL PRIMARY KEY, "origin" text NOT NULL , mapping text) STRICT;
INSERT INTO booking_system VALUES(1,'http://127.0.0.1:18411',NULL);
CREATE TABLE closed_order (
        digest           blob PRIMARY KEY NOT NULL,
        account          text NOT NULL,
        client_reference text NOT NULL,
        closed_at_ms     integer NOT NULL,
        closings         integer NOT NULL DEFAULT 1,
        next_check_at_ms integer
    ) STRICT;
INSERT INTO closed_order VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','order-cancelled',1798313087052,1,NULL);
INSERT INTO closed_order VALUES(X'd14243be793f9faaf5586feeb5186da0cca1772210e4b163c5f110577a1a4803','acme','order-closed',1798313087133,1,NULL);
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
COMMIT;
