PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "seaql_migrations" ( "version" varchar NOT NULL PRIMARY KEY, "applied_at" integer NOT NULL );
INSERT INTO seaql_migrations VALUES('m20261202_000001_create_idempotency_key',1799185471);
INSERT INTO seaql_migrations VALUES('m20261202_000002_create_reservation',1799185471);
INSERT INTO seaql_migrations VALUES('m20261202_000003_create_api_token',1799185471);
INSERT INTO seaql_migrations VALUES('m20261202_000004_create_job_run',1799185471);
INSERT INTO seaql_migrations VALUES('m20261202_000005_create_attempt_journal',1799185471);
INSERT INTO seaql_migrations VALUES('m20261202_000006_create_operator_action',1799185471);
INSERT INTO seaql_migrations VALUES('m20261202_000007_sort_text_by_its_bytes',1799185471);
INSERT INTO seaql_migrations VALUES('m20261217_000008_create_booking_reference',1799185471);
INSERT INTO seaql_migrations VALUES('m20261217_000009_add_trace',1799185471);
INSERT INTO seaql_migrations VALUES('m20261217_000010_create_api_token_use',1799185471);
INSERT INTO seaql_migrations VALUES('m20261220_000014_create_daily_count',1799185471);
INSERT INTO seaql_migrations VALUES('m20261220_000015_add_client_reference',1799185471);
INSERT INTO seaql_migrations VALUES('m20261220_000016_create_webhook',1799185471);
INSERT INTO seaql_migrations VALUES('m20261220_000017_check_by_function',1799185471);
INSERT INTO seaql_migrations VALUES('m20261220_000018_write_events_by_statement',1799185471);
INSERT INTO seaql_migrations VALUES('m20261220_000019_index_cancelled_reservations',1799185471);
INSERT INTO seaql_migrations VALUES('m20261225_000020_find_tables_beside_triggers',1799185471);
INSERT INTO seaql_migrations VALUES('m20261225_000021_drop_hash_indexes',1799185471);
INSERT INTO seaql_migrations VALUES('m20261225_000025_create_booking_system',1799185471);
INSERT INTO seaql_migrations VALUES('m20261225_000027_keep_events_of_disabled_webhooks',1799185471);
INSERT INTO seaql_migrations VALUES('m20261225_000029_add_extras',1799185471);
INSERT INTO seaql_migrations VALUES('m20261225_000031_add_mapping',1799185471);
INSERT INTO seaql_migrations VALUES('m20261226_000033_add_unsent_mark',1799185471);
INSERT INTO seaql_migrations VALUES('m20261226_000034_create_closed_order',1799185471);
INSERT INTO seaql_migrations VALUES('m20261226_000035_index_events_of_orders',1799185471);
INSERT INTO seaql_migrations VALUES('m20261226_000036_index_starts',1799185471);
INSERT INTO seaql_migrations VALUES('m20261226_000040_add_changed_members',1799185471);
INSERT INTO seaql_migrations VALUES('m20261226_000041_add_doubted_reference',1799185471);
INSERT INTO seaql_migrations VALUES('m20261226_000042_add_accepted',1799185471);
INSERT INTO seaql_migrations VALUES('m20261226_000044_count_events_of_refreshes',1799185471);
INSERT INTO seaql_migrations VALUES('m20261226_000045_create_failed_cancellation',1799185471);
INSERT INTO seaql_migrations VALUES('m20261226_000046_index_orders_to_review',1799185471);
INSERT INTO seaql_migrations VALUES('m20261226_000048_add_earlier_versions',1799185471);
INSERT INTO seaql_migrations VALUES('m20261228_000050_create_server_settings',1799185471);
INSERT INTO seaql_migrations VALUES('m20261228_000051_create_broken_promise',1799185471);
INSERT INTO seaql_migrations VALUES('m20261228_000052_create_waiting_key',1799185471);
INSERT INTO seaql_migrations VALUES('m20261229_000053_add_retry_accepted_for',1799185471);
INSERT INTO seaql_migrations VALUES('m20261229_000054_add_responses_to_check',1799185471);
INSERT INTO seaql_migrations VALUES('m20261230_000058_create_origin_change',1799185471);
INSERT INTO seaql_migrations VALUES('m20270104_000060_add_token_source',1799185471);
INSERT INTO seaql_migrations VALUES('m20270104_000063_keep_guests_out_of_statistics',1799185471);
INSERT INTO seaql_migrations VALUES('m20270104_000064_index_events_by_state',1799185471);
INSERT INTO seaql_migrations VALUES('m20270104_000067_create_key_is_free',1799185471);
INSERT INTO seaql_migrations VALUES('m20270104_000069_add_differences',1799185471);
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
    expires_at_ms       integer, trace text, unsent_attempt integer, unsent_version integer, unsent_failed_at_ms integer, doubted_reference text, accepted_at_ms integer, unsent_item text, parked_at_ms integer, obstacle text, was_pending integer, unchecked_refusal text, found_booking text,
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
INSERT INTO idempotency_key VALUES(X'44d792d4482af1ca5fb1bc73e36d2e0240e70981cae1b493058f6311bc0af1e6','acme','createReservation',1,X'bce8d119b09934c3fdf9b004ef322e6336032ac77344628108eb3e5d32feff91',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e7cf-a707-723a-a4a0-88e1add6f1c1','01a2e7cf-a707-723a-a4a0-88e1add6f1c1','completed',1,'288413e3-630d-430d-a551-254755855fab',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2e7cf-a707-723a-a4a0-88e1add6f1c1','"412ffcac1d62f12856c7606600b56970"',X'7b226964223a2230316132653763662d613730372d373233612d613461302d383865316164643666316331222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d303334643936656563663364222c22637265617465645f6174223a22323032372d30312d30355432313a34343a33352e3333395a222c22757064617465645f6174223a22323032372d30312d30355432313a34343a33352e3333395a227d',1799185475339,1799185475351,2110225475351,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a6f1dafd2fbfd9bfd909004190a03e0c7e89673ec44bcb9b3403b76bccc6df64','acme','createReservation',1,X'1b4c005100a04d3bfe8a242072b98b5d8d325f6b8651d6bd95bad9dd9f645848',X'7b226974656d5f636f6465223a22524f4f4d2d313032222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e7cf-a71f-7005-8a63-074d0add0c47','01a2e7cf-a71f-7005-8a63-074d0add0c47','completed',1,'33cf9940-3f34-45ba-873f-77ed1cd1b247',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2e7cf-a71f-7005-8a63-074d0add0c47','"9bbf65c37464b61aa4415badb9ab61b0"',X'7b226964223a2230316132653763662d613731662d373030352d386136332d303734643061646430633437222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313032222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d323863313439333139393330222c22637265617465645f6174223a22323032372d30312d30355432313a34343a33352e3336315a222c22757064617465645f6174223a22323032372d30312d30355432313a34343a33352e3336315a227d',1799185475361,1799185475368,2110225475368,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'510dfdb3a11f6216df326732197054babe260d176d32ac7d03afc7df30d9ff27','acme','createReservation',1,X'42624da2cbe987f023e258aaca73a75aa504101ba2310168ce53a07a92a2051a',X'7b226974656d5f636f6465223a22534f4c442d4f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e7cf-a72d-76b7-b8ea-f66add0e7af4','01a2e7cf-a72d-76b7-b8ea-f66add0e7af4','completed',1,'931c788e-cadc-4e8e-a3e9-5fa6f641c9f5',NULL,NULL,NULL,NULL,0,422,'application/problem+json',NULL,NULL,X'7b2274797065223a222f70726f626c656d732f626f6f6b696e672d72656a6563746564222c227469746c65223a22426f6f6b696e672072656a6563746564222c22737461747573223a3432322c2264657461696c223a2254686520626f6f6b696e672073797374656d20726566757365642074686973207265717565737420666f7220676f6f642e2053656e64696e6720697420616761696e206769766573207468697320616e7377657220616761696e2e222c22696e7374616e6365223a222f7265736572766174696f6e732f30316132653763662d613732642d373662372d623865612d663636616464306537616634222c22636f6465223a22626f6f6b696e672d72656a6563746564222c227265747279223a226e65766572222c22726561736f6e223a22736f6c645f6f7574222c22726561736f6e5f74657874223a22546865206974656d20697320736f6c64206f75742e227d',1799185475375,1799185475383,2110225475383,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5aff4fde66bb26436024ee0d3f773cddd283bb9e2aaf16849f2dd13c12f469a2','acme','createReservation',1,X'0ff1378920149b29d7c3b6e05456e2ce139cfcc1c644b4f1c5b3b0e04a23e7bb',X'7b226974656d5f636f6465223a2244524f50222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e7cf-a73e-739a-a46c-5e2d9261528e','01a2e7cf-a73e-739a-a46c-5e2d9261528e','outcome_unknown',2,'1f9f3c12-fd34-41e0-a7de-0076cde96f2f',NULL,NULL,1799185475394,NULL,1,NULL,NULL,NULL,NULL,NULL,1799185475391,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a8cb308c25f80ceb9aa97ddf0a3d6c0e8f1e1a4296c4c67f46bba3dc638f5f9c','acme','createReservation',1,X'7b5c9f7443ecfebcec994f14f164eccb6d48d6827436d44189f2ff175f0a71cc',X'7b226974656d5f636f6465223a2254494d454f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e7cf-a74d-719c-992a-49f6ed60e8f0','01a2e7cf-a74d-719c-992a-49f6ed60e8f0','released',2,'1f9f3c12-fd34-41e0-a7de-0076cde96f2f',NULL,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1799185475407,NULL,2110225485786,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'9cbf7d1bb5d2494a3e1337d075ee3bb8f51ea29f620832c28f98247d3376ac87','acme','changeReservation',1,X'c0606e307081aa56d6f7ab6a702f7a53439ec75154f63b3c0ac71f2f7e97eb68',X'7b227175616e74697479223a337d',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90227d','01a2e7cf-a707-723a-a4a0-88e1add6f1c1','01a2e7cf-ce73-715b-b52c-a8295da3b2fe','completed',1,'af04778a-ff9d-4991-9ef8-38c4c5c0366b',NULL,NULL,NULL,NULL,0,200,'application/json',NULL,'"9a8e01317898e612c1ac6a47cfe0aeef"',X'7b226964223a2230316132653763662d613730372d373233612d613461302d383865316164643666316331222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d303334643936656563663364222c22637265617465645f6174223a22323032372d30312d30355432313a34343a33352e3333395a222c22757064617465645f6174223a22323032372d30312d30355432313a34343a34352e3432395a227d',1799185485429,1799185485444,2110225485444,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'c14e54f6a8647e4682e4addfe71b5724658b086fb1b1f37fbc4a32c3631126fc','acme','cancelReservation',1,X'794d9ca2462dd44b06c6a5f55dc63671d9c350996dd6da0b8cd8c0dc03af86fc',X'6e756c6c',NULL,'01a2e7cf-a71f-7005-8a63-074d0add0c47','01a2e7cf-ce8f-76a9-86ab-cf820d0b3199','completed',1,'91c8f17a-631f-43a1-a9fa-d9184c291cec',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1799185485462,1799185485470,2110225485470,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'afc6bcf0ec0e2cecb57db683ecba501668ef3486c30d415859a6b6e2171f4aa0','acme','createReservation',1,X'0eff9b0cfeac11aff6eedc0a29d7168ac2b74b522892dde2820e5f201d464746',X'7b22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313034222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e7cf-cea5-76a7-8dc3-d8ec5d73fc5e','01a2e7cf-cea5-76a7-8dc3-d8ec5d73fc5e','completed',1,'c39d8622-b989-4fd4-9075-25c0761a1a1b',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2e7cf-cea5-76a7-8dc3-d8ec5d73fc5e','"6d75f9b96bdb669ca8d4723b335cae60"',X'7b226964223a2230316132653763662d636561352d373661372d386463332d643865633564373366633565222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313034222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d363630333663646164363337222c22637265617465645f6174223a22323032372d30312d30355432313a34343a34352e3438305a222c22757064617465645f6174223a22323032372d30312d30355432313a34343a34352e3438305a227d',1799185485480,1799185485492,2110225485492,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'c9a4fe9287d2146e78945bf3d0744f0815180fe9945bf5ca9db9d78d6d34cd74','acme','createReservation',1,X'b99784d5ceccac76e5fb9761acad88635f6f7e5ac1a52075ee743f85968df7c9',X'7b22636c69656e745f7265666572656e6365223a226f726465722d756e6b6e6f776e222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a2244524f50222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e7cf-cebc-72e6-94e5-88097f0b63a0','01a2e7cf-cebc-72e6-94e5-88097f0b63a0','outcome_unknown',2,'1f9f3c12-fd34-41e0-a7de-0076cde96f2f',NULL,NULL,1799185485505,NULL,1,NULL,NULL,NULL,NULL,NULL,1799185485501,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','createReservation',1,X'4921730fdc2fc9b157b7555fdc5dfc9d608e57401494abda838615bc9f8e9d0b',X'7b22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313035222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e7cf-cece-70bb-911a-d8cf84815d49','01a2e7cf-cece-70bb-911a-d8cf84815d49','completed',1,'70f2ad95-11f7-497b-a071-d45098c7dc4c',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2e7cf-cece-70bb-911a-d8cf84815d49','"a8a7f3f2cbe9494b21e13cf9a3f9931b"',X'7b226964223a2230316132653763662d636563652d373062622d393131612d643863663834383135643439222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313035222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d363061653266366333396231222c22637265617465645f6174223a22323032372d30312d30355432313a34343a34352e3532305a222c22757064617465645f6174223a22323032372d30312d30355432313a34343a34352e3532305a227d',1799185485520,1799185485531,2110225485531,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'1ea9875646d9be6db9b9ebed4b48c60f345f8f98e2c3b2ba6845aa7c9a121db9','acme','cancelReservation',1,X'27473132fd5d95a3cf08943067e26c128d4c30827d27a001a8ab8e9fa4e8f010',X'6e756c6c',NULL,'01a2e7cf-cece-70bb-911a-d8cf84815d49','01a2e7cf-cef1-7200-a7a0-fe9a80f47cda','completed',1,'def7d2c4-3817-4f0e-b6f3-15b146f193f9',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1799185485554,1799185485564,2110225485564,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'2b3e522acedaf1592b731da74c3bedad7f7a93f552c37b7a8a4759bb733831c9','acme','createReservation',1,X'e11a5ba736cc57a28bd36d8ac2354c618be6cb2bd3c07e5983021d270c18bf17',X'7b22636c69656e745f7265666572656e6365223a226f726465722d3137222c226974656d5f636f6465223a22524f4f4d2d313033222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e7cf-d08c-74b3-9193-d12e45ac959f','01a2e7cf-d08c-74b3-9193-d12e45ac959f','completed',1,'c0d64dcb-f16d-42e4-bc2c-feb9f34abac5',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2e7cf-d08c-74b3-9193-d12e45ac959f','"5b2b3fb7833d0ea99ad61a3fd68e99e9"',X'7b226964223a2230316132653763662d643038632d373462332d393139332d643132653435616339353966222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313033222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d3137222c22626f6f6b696e675f6964223a22424b2d623834346564336339633235222c22637265617465645f6174223a22323032372d30312d30355432313a34343a34352e3936385a222c22757064617465645f6174223a22323032372d30312d30355432313a34343a34352e3936385a227d',1799185485968,1799185485994,2110225485994,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'ab89189a4cda9dc3bd3640feb96077b3fd1cc886877fc666bad1594925ecc8bd','acme','createReservation',1,X'd87c29dd964785ee6433564c5a468d1540687788714e4707c14a36577b39b2ce',X'7b226974656d5f636f6465223a22534c4f572d3630222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e7cf-d0b8-7773-9f65-6eddf03cdfd8','01a2e7cf-d0b8-7773-9f65-6eddf03cdfd8','in_progress',1,'c090fa8b-27a9-4e63-a529-9b5c814e214a',1799185516015,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1799185486015,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'568daaf83eff9ffd94e954bfe1cf1445f8b077a0d5fa5ff40cf709bf434ada75','acme','createReservation',1,X'c3cea9e136f478204460033dc8697ee84470950bb0a1834abcd77a6f2c6d67dc',X'7b226974656d5f636f6465223a22524f4f4d2d313036222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e7cf-d4a3-7759-ab69-f4115196aa74','01a2e7cf-d4a3-7759-ab69-f4115196aa74','in_progress',1,'6913913b-865f-4ff7-aa4a-4ff063044c3a',1799185517011,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1799185487011,NULL,NULL,NULL,1,1,NULL,NULL,1799185487015,NULL,NULL,NULL,NULL,NULL,NULL);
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
    updated_at_ms integer NOT NULL, client_reference text DEFAULT '', extras text, noted_changes integer, changed_members integer, changed_at_ms integer, earlier_versions text, differences text, differences_version integer, note_changed_at_ms integer,
    CONSTRAINT reservation_status CHECK (status IN ('confirmed', 'cancelled')),
    CONSTRAINT reservation_quantity CHECK (quantity BETWEEN 1 AND 2147483647),
    CONSTRAINT reservation_period CHECK (starts_at_us IS NULL OR ends_at_us IS NULL OR ends_at_us > starts_at_us),
    CONSTRAINT reservation_version CHECK (version >= 1)
) STRICT;
INSERT INTO reservation VALUES('01a2e7cf-a707-723a-a4a0-88e1add6f1c1','acme','confirmed','ROOM-101',3,'花子',NULL,NULL,'late, "quiet"','BK-034d96eecf3d',2,NULL,1799185475339,1799185485429,NULL,NULL,1,1,1799185485443,'[1,1799185475339,1,null,null]',NULL,2,NULL);
INSERT INTO reservation VALUES('01a2e7cf-a71f-7005-8a63-074d0add0c47','acme','cancelled','ROOM-102',1,'花子',NULL,NULL,'late, "quiet"','BK-28c149319930',2,NULL,1799185475361,1799185485462,NULL,NULL,NULL,NULL,NULL,'[1,1799185475361,1,null,null]',NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2e7cf-cea5-76a7-8dc3-d8ec5d73fc5e','acme','confirmed','ROOM-104',1,'花子',NULL,NULL,'late, "quiet"','BK-66036cdad637',1,NULL,1799185485480,1799185485480,'order-booked','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2e7cf-cece-70bb-911a-d8cf84815d49','acme','cancelled','ROOM-105',1,'花子',NULL,NULL,'late, "quiet"','BK-60ae2f6c39b1',2,NULL,1799185485520,1799185485554,'order-cancelled','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,'[1,1799185485520,1,null,null]',NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2e7cf-d08c-74b3-9193-d12e45ac959f','acme','confirmed','ROOM-103',1,'花子',NULL,NULL,'late, "quiet"','BK-b844ed3c9c25',1,NULL,1799185485968,1799185485968,'order-17',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
CREATE TABLE api_token (
    token_sha256  blob PRIMARY KEY NOT NULL,
    account       text NOT NULL,
    role          text NOT NULL,
    created_at_ms integer NOT NULL,
    revoked_at_ms integer, source text CONSTRAINT api_token_source CHECK (source IN ('command', 'listed', 'unlisted')),
    CONSTRAINT api_token_digest CHECK (length(token_sha256) = 32),
    CONSTRAINT api_token_account CHECK (length(account) BETWEEN 1 AND 128),
    CONSTRAINT api_token_role CHECK (role IN ('client', 'operator'))
) STRICT;
INSERT INTO api_token VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be','acme','client',1799185471520,NULL,'listed');
CREATE TABLE job_run (
    job             text PRIMARY KEY NOT NULL,
    last_success_ms integer NOT NULL,
    worker          text NOT NULL
) STRICT;
INSERT INTO job_run VALUES('release-stale-leases',1799185485683,'7196-61924634');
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
INSERT INTO attempt_journal VALUES(1799185475606311350,'01a2e7cf-a707-723a-a4a0-88e1add6f1c1',1,'attempt','completed',201,12,1799185475356,'7083-233c1181','13009e66b9719831',NULL);
INSERT INTO attempt_journal VALUES(1799185475606311351,'01a2e7cf-a71f-7005-8a63-074d0add0c47',1,'attempt','completed',201,6,1799185475372,'7083-233c1181','452787d691b6e9a8',NULL);
INSERT INTO attempt_journal VALUES(1799185475606311352,'01a2e7cf-a72d-76b7-b8ea-f66add0e7af4',1,'book','refused',409,4,1799185475384,'7083-233c1181',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799185475606311353,'01a2e7cf-a72d-76b7-b8ea-f66add0e7af4',1,'attempt','completed',NULL,8,1799185475388,'7083-233c1181','e918cb2043a7a347',NULL);
INSERT INTO attempt_journal VALUES(1799185475606311354,'01a2e7cf-a73e-739a-a46c-5e2d9261528e',1,'book','unknown: the connection broke',NULL,3,1799185475399,'7083-233c1181',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799185475606311355,'01a2e7cf-a73e-739a-a46c-5e2d9261528e',1,'attempt','pending',NULL,7,1799185475402,'7083-233c1181','318f5339a9aae50b',NULL);
INSERT INTO attempt_journal VALUES(1799185485670507424,'01a2e7cf-a74d-719c-992a-49f6ed60e8f0',1,'book','unknown: no response in time',NULL,10002,1799185485419,'7083-233c1181',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799185485670507425,'01a2e7cf-a74d-719c-992a-49f6ed60e8f0',1,'attempt','pending',NULL,10006,1799185485422,'7083-233c1181','69216cad0b2223a0',NULL);
INSERT INTO attempt_journal VALUES(1799185485670507426,'01a2e7cf-ce73-715b-b52c-a8295da3b2fe',1,'attempt','completed',200,13,1799185485454,'7083-233c1181','43a0b4616a97a55f',NULL);
INSERT INTO attempt_journal VALUES(1799185485670507427,'01a2e7cf-ce8f-76a9-86ab-cf820d0b3199',1,'attempt','completed',200,7,1799185485479,'7083-233c1181','98133ad908e3c0ac',NULL);
INSERT INTO attempt_journal VALUES(1799185485670507428,'01a2e7cf-cea5-76a7-8dc3-d8ec5d73fc5e',1,'attempt','completed',201,10,1799185485501,'7083-233c1181','f0ae11684bc12880',NULL);
INSERT INTO attempt_journal VALUES(1799185485670507429,'01a2e7cf-cebc-72e6-94e5-88097f0b63a0',1,'book','unknown: the connection broke',NULL,5,1799185485516,'7083-233c1181',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799185485670507430,'01a2e7cf-cebc-72e6-94e5-88097f0b63a0',1,'attempt','pending',NULL,7,1799185485518,'7083-233c1181','1c2e6cf49123c8f6',NULL);
INSERT INTO attempt_journal VALUES(1799185485670507431,'01a2e7cf-cece-70bb-911a-d8cf84815d49',1,'attempt','completed',201,10,1799185485540,'7083-233c1181','c7ad4beba944dec5',NULL);
INSERT INTO attempt_journal VALUES(1799185485670507432,'01a2e7cf-cef1-7200-a7a0-fe9a80f47cda',1,'attempt','completed',200,8,1799185485573,'7083-233c1181','aea93a9e15657340',NULL);
INSERT INTO attempt_journal VALUES(1799185485685696335,'01a2e7cf-a73e-739a-a46c-5e2d9261528e',2,'attempt','pending',NULL,13,1799185485659,'7196-61924634',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799185485685696336,'01a2e7cf-a74d-719c-992a-49f6ed60e8f0',2,'attempt','pending',NULL,13,1799185485660,'7196-61924634',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799185485685696337,'01a2e7cf-cebc-72e6-94e5-88097f0b63a0',2,'attempt','pending',NULL,13,1799185485662,'7196-61924634',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799185486247273398,'01a2e7cf-d08c-74b3-9193-d12e45ac959f',1,'attempt','completed',201,15,1799185486001,'7083-233c1181','c07c10554112ec34',NULL);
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
INSERT INTO operator_action VALUES(1799185485793584960,1799185485793,'01a2e7cf-a74d-719c-992a-49f6ed60e8f0','acme',2,'not booked','sample','uid 0');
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
INSERT INTO api_token_use VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be',4902891551631204225,1799185475342);
CREATE TABLE daily_count (
                    day   integer NOT NULL,
                    name  text  NOT NULL,
                    count integer NOT NULL,
                    PRIMARY KEY (day, name)
                ) STRICT;
INSERT INTO daily_count VALUES(20823,'bookings',5);
INSERT INTO daily_count VALUES(20823,'refusals/sold_out',1);
INSERT INTO daily_count VALUES(20823,'cancellations',2);
INSERT INTO daily_count VALUES(20823,'changes',1);
INSERT INTO daily_count VALUES(20823,'unknown outcomes',3);
INSERT INTO daily_count VALUES(20823,'unknown outcomes settled/not carried out, said an operator',1);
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
INSERT INTO webhook VALUES(1,'acme','http://127.0.0.1:49065/events','whsec_6jrpj0umtI+y9Fxr/UpX5ZGzqzhZQ+rYVFLpvZY+z44=',NULL,NULL,1,1799185485942,NULL,NULL);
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
INSERT INTO webhook_event VALUES(1,1,'reservation.confirmed','createReservation','01a2e7cf-d08c-74b3-9193-d12e45ac959f','01a2e7cf-d08c-74b3-9193-d12e45ac959f','order-17',1799185485994,0,1799185485994,NULL,NULL);
CREATE TABLE IF NOT EXISTS "booking_system" ( "id" integer NOT NULL PRIMARY KEY, "origin" text NOT NULL , mapping text) STRICT;
INSERT INTO booking_system VALUES(1,'http://127.0.0.1:18201',NULL);
CREATE TABLE closed_order (
        digest           blob PRIMARY KEY NOT NULL,
        account          text NOT NULL,
        client_reference text NOT NULL,
        closed_at_ms     integer NOT NULL,
        closings         integer NOT NULL DEFAULT 1,
        next_check_at_ms integer
    , reviewed_closings integer NOT NULL DEFAULT 0, last_closed_at_ms integer) STRICT;
INSERT INTO closed_order VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','order-cancelled',1799185485540,1,NULL,1,NULL);
INSERT INTO closed_order VALUES(X'd14243be793f9faaf5586feeb5186da0cca1772210e4b163c5f110577a1a4803','acme','order-closed',1799185485573,1,NULL,1,NULL);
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
CREATE INDEX webhook_event_delivered_idx ON webhook_event (created_at_ms) WHERE delivered_at_ms IS NOT NULL;
CREATE INDEX webhook_event_age_idx ON webhook_event (webhook_id, created_at_ms) WHERE next_attempt_at_ms IS NOT NULL;
CREATE INDEX webhook_event_given_up_idx ON webhook_event (webhook_id) WHERE next_attempt_at_ms IS NULL AND delivered_at_ms IS NULL;
COMMIT;
