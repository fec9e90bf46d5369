PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "seaql_migrations" ( "version" varchar NOT NULL PRIMARY KEY, "applied_at" integer NOT NULL );
INSERT INTO seaql_migrations VALUES('m20261202_000001_create_idempotency_key',1798440197);
INSERT INTO seaql_migrations VALUES('m20261202_000002_create_reservation',1798440197);
INSERT INTO seaql_migrations VALUES('m20261202_000003_create_api_token',1798440197);
INSERT INTO seaql_migrations VALUES('m20261202_000004_create_job_run',1798440197);
INSERT INTO seaql_migrations VALUES('m20261202_000005_create_attempt_journal',1798440197);
INSERT INTO seaql_migrations VALUES('m20261202_000006_create_operator_action',1798440197);
INSERT INTO seaql_migrations VALUES('m20261202_000007_sort_text_by_its_bytes',1798440197);
INSERT INTO seaql_migrations VALUES('m20261217_000008_create_booking_reference',1798440197);
INSERT INTO seaql_migrations VALUES('m20261217_000009_add_trace',1798440197);
INSERT INTO seaql_migrations VALUES('m20261217_000010_create_api_token_use',1798440197);
INSERT INTO seaql_migrations VALUES('m20261220_000014_create_daily_count',1798440197);
INSERT INTO seaql_migrations VALUES('m20261220_000015_add_client_reference',1798440197);
INSERT INTO seaql_migrations VALUES('m20261220_000016_create_webhook',1798440197);
INSERT INTO seaql_migrations VALUES('m20261220_000017_check_by_function',1798440197);
INSERT INTO seaql_migrations VALUES('m20261220_000018_write_events_by_statement',1798440197);
INSERT INTO seaql_migrations VALUES('m20261220_000019_index_cancelled_reservations',1798440197);
INSERT INTO seaql_migrations VALUES('m20261225_000020_find_tables_beside_triggers',1798440197);
INSERT INTO seaql_migrations VALUES('m20261225_000021_drop_hash_indexes',1798440197);
INSERT INTO seaql_migrations VALUES('m20261225_000025_create_booking_system',1798440197);
INSERT INTO seaql_migrations VALUES('m20261225_000027_keep_events_of_disabled_webhooks',1798440197);
INSERT INTO seaql_migrations VALUES('m20261225_000029_add_extras',1798440197);
INSERT INTO seaql_migrations VALUES('m20261225_000031_add_mapping',1798440197);
INSERT INTO seaql_migrations VALUES('m20261226_000033_add_unsent_mark',1798440197);
INSERT INTO seaql_migrations VALUES('m20261226_000034_create_closed_order',1798440197);
INSERT INTO seaql_migrations VALUES('m20261226_000035_index_events_of_orders',1798440197);
INSERT INTO seaql_migrations VALUES('m20261226_000036_index_starts',1798440197);
INSERT INTO seaql_migrations VALUES('m20261226_000040_add_changed_members',1798440197);
INSERT INTO seaql_migrations VALUES('m20261226_000041_add_doubted_reference',1798440197);
INSERT INTO seaql_migrations VALUES('m20261226_000042_add_accepted',1798440197);
INSERT INTO seaql_migrations VALUES('m20261226_000044_count_events_of_refreshes',1798440197);
INSERT INTO seaql_migrations VALUES('m20261226_000045_create_failed_cancellation',1798440197);
INSERT INTO seaql_migrations VALUES('m20261226_000046_index_orders_to_review',1798440197);
INSERT INTO seaql_migrations VALUES('m20261226_000048_add_earlier_versions',1798440197);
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
    expires_at_ms       integer, trace text, unsent_attempt integer, unsent_version integer, unsent_failed_at_ms integer, doubted_reference text, accepted_at_ms integer, unsent_item text,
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
INSERT INTO idempotency_key VALUES(X'44d792d4482af1ca5fb1bc73e36d2e0240e70981cae1b493058f6311bc0af1e6','acme','createReservation',1,X'bce8d119b09934c3fdf9b004ef322e6336032ac77344628108eb3e5d32feff91',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2bb63-9fcb-77a1-bea9-92420d341561','01a2bb63-9fcb-77a1-bea9-92420d341561','completed',1,'83944151-8e23-40b5-9676-ba97174e13da',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2bb63-9fcb-77a1-bea9-92420d341561','"e5a5a9e1a0eeaa30f25aa19ff0bdcfdf"',X'7b226964223a2230316132626236332d396663622d373761312d626561392d393234323064333431353631222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d616266616362333237616361222c22637265617465645f6174223a22323032362d31322d32385430363a34333a31382e3039355a222c22757064617465645f6174223a22323032362d31322d32385430363a34333a31382e3039355a227d',1798440198095,1798440198105,2109480198105,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'9cbf7d1bb5d2494a3e1337d075ee3bb8f51ea29f620832c28f98247d3376ac87','acme','changeReservation',1,X'bbce2fa80e2f247c7c561f3893ad9c2b977f5e8278a99d293658e059904e1b85',X'7b227175616e74697479223a337d',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90227d','01a2bb63-9fcb-77a1-bea9-92420d341561','01a2bb63-a010-7059-a9f6-07844bc4789b','completed',1,'723618b0-b8d5-4d66-a3c9-9acfac8155f4',NULL,NULL,NULL,NULL,0,200,'application/json',NULL,'"d521b4b497b57b02f969579d0edceb8c"',X'7b226964223a2230316132626236332d396663622d373761312d626561392d393234323064333431353631222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d616266616362333237616361222c22637265617465645f6174223a22323032362d31322d32385430363a34333a31382e3039355a222c22757064617465645f6174223a22323032362d31322d32385430363a34333a31382e3136325a227d',1798440198162,1798440198174,2109480198174,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a6f1dafd2fbfd9bfd909004190a03e0c7e89673ec44bcb9b3403b76bccc6df64','acme','createReservation',1,X'1b4c005100a04d3bfe8a242072b98b5d8d325f6b8651d6bd95bad9dd9f645848',X'7b226974656d5f636f6465223a22524f4f4d2d313032222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2bb63-a04c-708d-9157-690e61159fbb','01a2bb63-a04c-708d-9157-690e61159fbb','completed',1,'112a15fd-9f45-46be-b9cf-35ef2b511585',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2bb63-a04c-708d-9157-690e61159fbb','"654b06e2cb4fa66be5c7f1f5bfdfaf55"',X'7b226964223a2230316132626236332d613034632d373038642d393135372d363930653631313539666262222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313032222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d363533326561613930616637222c22637265617465645f6174223a22323032362d31322d32385430363a34333a31382e3232315a222c22757064617465645f6174223a22323032362d31322d32385430363a34333a31382e3232315a227d',1798440198221,1798440198230,2109480198230,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'55d81229dca7f3bfd42b97fe59e8a45f2a586dfbff31cf473f69d30d96643234','acme','cancelReservation',1,X'47dea777d591afd5302c0d39a54239958e07bfd23aa7c257b06dfbd6631b0617',X'6e756c6c',NULL,'01a2bb63-a04c-708d-9157-690e61159fbb','01a2bb63-a07f-7230-9ed2-025ba9871f3e','completed',1,'2b9ab205-56d0-4746-8d2d-684abbcaeaf7',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798440198274,1798440198286,2109480198286,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'510dfdb3a11f6216df326732197054babe260d176d32ac7d03afc7df30d9ff27','acme','createReservation',1,X'42624da2cbe987f023e258aaca73a75aa504101ba2310168ce53a07a92a2051a',X'7b226974656d5f636f6465223a22534f4c442d4f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2bb63-a0c2-76ed-83f7-a6e55e642bc0','01a2bb63-a0c2-76ed-83f7-a6e55e642bc0','completed',1,'ad2f9a42-70d1-4e93-b899-7e3fa9c4bc6a',NULL,NULL,NULL,NULL,0,422,'application/problem+json',NULL,NULL,X'7b2274797065223a222f70726f626c656d732f626f6f6b696e672d72656a6563746564222c227469746c65223a22426f6f6b696e672072656a6563746564222c22737461747573223a3432322c2264657461696c223a2254686520626f6f6b696e672073797374656d20726566757365642074686973207265717565737420666f7220676f6f642e2053656e64696e6720697420616761696e206769766573207468697320616e7377657220616761696e2e222c22696e7374616e6365223a222f7265736572766174696f6e732f30316132626236332d613063322d373665642d383366372d613665353565363432626330222c22636f6465223a22626f6f6b696e672d72656a6563746564222c227265747279223a226e65766572222c22726561736f6e223a22736f6c645f6f7574222c22726561736f6e5f74657874223a22546865206974656d20697320736f6c64206f75742e227d',1798440198342,1798440198347,2109480198347,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5aff4fde66bb26436024ee0d3f773cddd283bb9e2aaf16849f2dd13c12f469a2','acme','createReservation',1,X'0ff1378920149b29d7c3b6e05456e2ce139cfcc1c644b4f1c5b3b0e04a23e7bb',X'7b226974656d5f636f6465223a2244524f50222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2bb63-a0f1-747b-8121-60b0af0b1192','01a2bb63-a0f1-747b-8121-60b0af0b1192','outcome_unknown',2,'137915d2-0f35-4052-b9d1-fcc0c2c62831',NULL,NULL,1798440198392,NULL,1,NULL,NULL,NULL,NULL,NULL,1798440198389,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a8cb308c25f80ceb9aa97ddf0a3d6c0e8f1e1a4296c4c67f46bba3dc638f5f9c','acme','createReservation',1,X'7b5c9f7443ecfebcec994f14f164eccb6d48d6827436d44189f2ff175f0a71cc',X'7b226974656d5f636f6465223a2254494d454f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2bb63-a125-7389-8235-aebcb2b6fa57','01a2bb63-a125-7389-8235-aebcb2b6fa57','released',2,'137915d2-0f35-4052-b9d1-fcc0c2c62831',NULL,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798440198438,NULL,2109480205879,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'afc6bcf0ec0e2cecb57db683ecba501668ef3486c30d415859a6b6e2171f4aa0','acme','createReservation',1,X'0eff9b0cfeac11aff6eedc0a29d7168ac2b74b522892dde2820e5f201d464746',X'7b22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313034222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2bb63-b0ef-7485-b002-9085d177ca13','01a2bb63-b0ef-7485-b002-9085d177ca13','completed',1,'9b69ecf6-f30a-40e2-a49e-7d45713e20be',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2bb63-b0ef-7485-b002-9085d177ca13','"101df8ad3f08ca0547b252b1fd9fdd51"',X'7b226964223a2230316132626236332d623065662d373438352d623030322d393038356431373763613133222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313034222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d373831303335306330666362222c22637265617465645f6174223a22323032362d31322d32385430363a34333a32322e3438325a222c22757064617465645f6174223a22323032362d31322d32385430363a34333a32322e3438325a227d',1798440202482,1798440202498,2109480202498,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'c9a4fe9287d2146e78945bf3d0744f0815180fe9945bf5ca9db9d78d6d34cd74','acme','createReservation',1,X'b99784d5ceccac76e5fb9761acad88635f6f7e5ac1a52075ee743f85968df7c9',X'7b22636c69656e745f7265666572656e6365223a226f726465722d756e6b6e6f776e222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a2244524f50222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2bb63-b125-730a-be2f-f91e179b25c6','01a2bb63-b125-730a-be2f-f91e179b25c6','outcome_unknown',2,'137915d2-0f35-4052-b9d1-fcc0c2c62831',NULL,NULL,1798440202610,NULL,1,NULL,NULL,NULL,NULL,NULL,1798440202538,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','createReservation',1,X'4921730fdc2fc9b157b7555fdc5dfc9d608e57401494abda838615bc9f8e9d0b',X'7b22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313035222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2bb63-b1bb-76c1-be78-366ac2c27eb2','01a2bb63-b1bb-76c1-be78-366ac2c27eb2','completed',1,'ea5f75b2-58e2-4e25-8366-c405070ad4c5',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2bb63-b1bb-76c1-be78-366ac2c27eb2','"3ea80cd165558dafa08c760e9b505dce"',X'7b226964223a2230316132626236332d623162622d373663312d626537382d333636616332633237656232222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313035222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d616438306364386536336262222c22637265617465645f6174223a22323032362d31322d32385430363a34333a32322e3638345a222c22757064617465645f6174223a22323032362d31322d32385430363a34333a32322e3638345a227d',1798440202684,1798440202708,2109480202708,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'7625084876e3815b3a58c2d3b45a454ef15432bbe39882b76c1a02b80313010b','acme','cancelReservation',1,X'a5f5a512688bf1a3edd73cd5c1b3665cee4913e7a55f7cf4f60b0641ce46c3f4',X'6e756c6c',NULL,'01a2bb63-b1bb-76c1-be78-366ac2c27eb2','01a2bb63-b216-74cb-8023-e739e27b4d7f','completed',1,'7547d3d8-53ab-4969-bf31-f935eef2ad94',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798440202774,1798440202790,2109480202790,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'2b3e522acedaf1592b731da74c3bedad7f7a93f552c37b7a8a4759bb733831c9','acme','createReservation',1,X'e11a5ba736cc57a28bd36d8ac2354c618be6cb2bd3c07e5983021d270c18bf17',X'7b22636c69656e745f7265666572656e6365223a226f726465722d3137222c226974656d5f636f6465223a22524f4f4d2d313033222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2bb63-bf1d-72d8-90ac-831fde022ada','01a2bb63-bf1d-72d8-90ac-831fde022ada','completed',1,'572b9665-cfbb-4aec-9815-b9be23031a50',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2bb63-bf1d-72d8-90ac-831fde022ada','"40a245ea92c0bd03655cc3c60619761b"',X'7b226964223a2230316132626236332d626631642d373264382d393061632d383331666465303232616461222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313033222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d3137222c22626f6f6b696e675f6964223a22424b2d636532313165623866393832222c22637265617465645f6174223a22323032362d31322d32385430363a34333a32362e3131335a222c22757064617465645f6174223a22323032362d31322d32385430363a34333a32362e3131335a227d',1798440206113,1798440206135,2109480206135,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'ab89189a4cda9dc3bd3640feb96077b3fd1cc886877fc666bad1594925ecc8bd','acme','createReservation',1,X'd87c29dd964785ee6433564c5a468d1540687788714e4707c14a36577b39b2ce',X'7b226974656d5f636f6465223a22534c4f572d3630222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2bb63-bf7d-7177-bfd6-ffe05b3de13e','01a2bb63-bf7d-7177-bfd6-ffe05b3de13e','in_progress',1,'6b2176e9-2b8c-4000-b835-113480f37dad',1798440236211,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798440206211,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'568daaf83eff9ffd94e954bfe1cf1445f8b077a0d5fa5ff40cf709bf434ada75','acme','createReservation',1,X'c3cea9e136f478204460033dc8697ee84470950bb0a1834abcd77a6f2c6d67dc',X'7b226974656d5f636f6465223a22524f4f4d2d313036222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2bb63-c359-77d8-a191-5f74e616b6e3','01a2bb63-c359-77d8-a191-5f74e616b6e3','in_progress',1,'4e96ac31-4736-4202-be99-a9c401a8e96f',1798440237194,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798440207194,NULL,NULL,NULL,1,1,NULL,NULL,1798440207199,NULL);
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
INSERT INTO reservation VALUES('01a2bb63-9fcb-77a1-bea9-92420d341561','acme','confirmed','ROOM-101',3,'花子',NULL,NULL,'late, "quiet"','BK-abfacb327aca',2,NULL,1798440198095,1798440198162,NULL,NULL,1,1,1798440198169,'[1,1798440198095,1,null,null]');
INSERT INTO reservation VALUES('01a2bb63-a04c-708d-9157-690e61159fbb','acme','cancelled','ROOM-102',1,'花子',NULL,NULL,'late, "quiet"','BK-6532eaa90af7',2,NULL,1798440198221,1798440198274,NULL,NULL,NULL,NULL,NULL,'[1,1798440198221,1,null,null]');
INSERT INTO reservation VALUES('01a2bb63-b0ef-7485-b002-9085d177ca13','acme','confirmed','ROOM-104',1,'花子',NULL,NULL,'late, "quiet"','BK-7810350c0fcb',1,NULL,1798440202482,1798440202482,'order-booked','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2bb63-b1bb-76c1-be78-366ac2c27eb2','acme','cancelled','ROOM-105',1,'花子',NULL,NULL,'late, "quiet"','BK-ad80cd8e63bb',2,NULL,1798440202684,1798440202774,'order-cancelled','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,'[1,1798440202684,1,null,null]');
INSERT INTO reservation VALUES('01a2bb63-bf1d-72d8-90ac-831fde022ada','acme','confirmed','ROOM-103',1,'花子',NULL,NULL,'late, "quiet"','BK-ce211eb8f982',1,NULL,1798440206113,1798440206113,'order-17',NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO api_token VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be','acme','client',1798440197871,NULL);
CREATE TABLE job_run (
    job             text PRIMARY KEY NOT NULL,
    last_success_ms integer NOT NULL,
    worker          text NOT NULL
) STRICT;
INSERT INTO job_run VALUES('release-stale-leases',1798440205767,'21934-e9ae94a3');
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
INSERT INTO attempt_journal VALUES(1798440198360527956,'01a2bb63-9fcb-77a1-bea9-92420d341561',1,'attempt','completed',201,11,1798440198111,'21569-25c6d9dc','d95c2d465542f112',NULL);
INSERT INTO attempt_journal VALUES(1798440198360527957,'01a2bb63-a010-7059-a9f6-07844bc4789b',1,'attempt','completed',200,13,1798440198179,'21569-25c6d9dc','489be41053794ca1',NULL);
INSERT INTO attempt_journal VALUES(1798440198360527958,'01a2bb63-a04c-708d-9157-690e61159fbb',1,'attempt','completed',201,8,1798440198233,'21569-25c6d9dc','7b8bea1cdd038879',NULL);
INSERT INTO attempt_journal VALUES(1798440198360527959,'01a2bb63-a07f-7230-9ed2-025ba9871f3e',1,'attempt','completed',200,10,1798440198289,'21569-25c6d9dc','699ed64d8aedf707',NULL);
INSERT INTO attempt_journal VALUES(1798440198360527960,'01a2bb63-a0c2-76ed-83f7-a6e55e642bc0',1,'book','refused',409,2,1798440198349,'21569-25c6d9dc',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798440198360527961,'01a2bb63-a0c2-76ed-83f7-a6e55e642bc0',1,'attempt','completed',NULL,6,1798440198353,'21569-25c6d9dc','077c7c4598360b97',NULL);
INSERT INTO attempt_journal VALUES(1798440198646693069,'01a2bb63-a0f1-747b-8121-60b0af0b1192',1,'book','unknown: the connection broke',NULL,2,1798440198395,'21569-25c6d9dc',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798440198646693070,'01a2bb63-a0f1-747b-8121-60b0af0b1192',1,'attempt','pending',NULL,7,1798440198400,'21569-25c6d9dc','5095dbf0c06c5ac3',NULL);
INSERT INTO attempt_journal VALUES(1798440202702572223,'01a2bb63-a125-7389-8235-aebcb2b6fa57',1,'book','unknown: no response in time',NULL,4001,1798440202447,'21569-25c6d9dc',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798440202702572224,'01a2bb63-a125-7389-8235-aebcb2b6fa57',1,'attempt','pending',NULL,4008,1798440202453,'21569-25c6d9dc','70ead5f2eef4a6c4',NULL);
INSERT INTO attempt_journal VALUES(1798440202702572225,'01a2bb63-b0ef-7485-b002-9085d177ca13',1,'attempt','completed',201,14,1798440202502,'21569-25c6d9dc','fc47be09fe177287',NULL);
INSERT INTO attempt_journal VALUES(1798440202702572226,'01a2bb63-b125-730a-be2f-f91e179b25c6',1,'book','unknown: the connection broke',NULL,2,1798440202614,'21569-25c6d9dc',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798440202702572227,'01a2bb63-b125-730a-be2f-f91e179b25c6',1,'attempt','pending',NULL,44,1798440202656,'21569-25c6d9dc','81fb5719c3a0038b',NULL);
INSERT INTO attempt_journal VALUES(1798440202959739077,'01a2bb63-b1bb-76c1-be78-366ac2c27eb2',1,'attempt','completed',201,7,1798440202710,'21569-25c6d9dc','114bf1425df02a6d',NULL);
INSERT INTO attempt_journal VALUES(1798440202959739078,'01a2bb63-b216-74cb-8023-e739e27b4d7f',1,'attempt','completed',200,15,1798440202795,'21569-25c6d9dc','def7c15a0f1a2718',NULL);
INSERT INTO attempt_journal VALUES(1798440205771728704,'01a2bb63-b125-730a-be2f-f91e179b25c6',2,'attempt','pending',NULL,23,1798440205727,'21934-e9ae94a3',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798440205771728705,'01a2bb63-a0f1-747b-8121-60b0af0b1192',2,'attempt','pending',NULL,31,1798440205735,'21934-e9ae94a3',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798440205771728706,'01a2bb63-a125-7389-8235-aebcb2b6fa57',2,'attempt','pending',NULL,32,1798440205738,'21934-e9ae94a3',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798440206390044118,'01a2bb63-bf1d-72d8-90ac-831fde022ada',1,'attempt','completed',201,16,1798440206142,'21569-25c6d9dc','6612d46b3abc7e59',NULL);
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
INSERT INTO operator_action VALUES(1798440205881523799,1798440205881,'01a2bb63-a125-7389-8235-aebcb2b6fa57','acme',2,'not booked','sample','operator');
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
INSERT INTO api_token_use VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be',-5443939623855578485,1798440198092);
CREATE TABLE daily_count (
                    day   integer NOT NULL,
                    name  text  NOT NULL,
                    count integer NOT NULL,
                    PRIMARY KEY (day, name)
                ) STRICT;
INSERT INTO daily_count VALUES(20815,'bookings',5);
INSERT INTO daily_count VALUES(20815,'cancellations',2);
INSERT INTO daily_count VALUES(20815,'changes',1);
INSERT INTO daily_count VALUES(20815,'refusals/sold_out',1);
INSERT INTO daily_count VALUES(20815,'unknown outcomes',3);
INSERT INTO daily_count VALUES(20815,'unknown outcomes settled/not carried out, said an operator',1);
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
INSERT INTO webhook VALUES(1,'acme','http://127.0.0.1:18412/events','whsec_gMig7XrFHDUgHwZ3WQMoKFwM/+gwiK3pHl2L1/RfsCI=',NULL,NULL,1,1798440206053,NULL,NULL);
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
INSERT INTO webhook_event VALUES(1,1,'reservation.confirmed','createReservation','01a2bb63-bf1d-72d8-90ac-831fde022ada','01a2bb63-bf1d-72d8-90ac-831fde022ada','order-17',1798440206135,0,1798440206135,NULL,NULL);
CREATE TABLE IF NOT EXISTS "booking_system" ( "id" integer NOT NULL PRIMARY KEY, "origin" text NOT NULL , mapping text) STRICT;
INSERT INTO booking_system VALUES(1,'http://127.0.0.1:18411',NULL);
CREATE TABLE closed_order (
        digest           blob PRIMARY KEY NOT NULL,
        account          text NOT NULL,
        client_reference text NOT NULL,
        closed_at_ms     integer NOT NULL,
        closings         integer NOT NULL DEFAULT 1,
        next_check_at_ms integer
    , reviewed_closings integer NOT NULL DEFAULT 0) STRICT;
INSERT INTO closed_order VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','order-cancelled',1798440202754,1,NULL,1);
INSERT INTO closed_order VALUES(X'd14243be793f9faaf5586feeb5186da0cca1772210e4b163c5f110577a1a4803','acme','order-closed',1798440202844,1,NULL,1);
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
