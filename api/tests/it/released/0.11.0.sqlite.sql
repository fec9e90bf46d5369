PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "seaql_migrations" ( "version" varchar NOT NULL PRIMARY KEY, "applied_at" integer NOT NULL );
INSERT INTO seaql_migrations VALUES('m20261202_000001_create_idempotency_key',1798702615);
INSERT INTO seaql_migrations VALUES('m20261202_000002_create_reservation',1798702615);
INSERT INTO seaql_migrations VALUES('m20261202_000003_create_api_token',1798702615);
INSERT INTO seaql_migrations VALUES('m20261202_000004_create_job_run',1798702615);
INSERT INTO seaql_migrations VALUES('m20261202_000005_create_attempt_journal',1798702615);
INSERT INTO seaql_migrations VALUES('m20261202_000006_create_operator_action',1798702615);
INSERT INTO seaql_migrations VALUES('m20261202_000007_sort_text_by_its_bytes',1798702615);
INSERT INTO seaql_migrations VALUES('m20261217_000008_create_booking_reference',1798702615);
INSERT INTO seaql_migrations VALUES('m20261217_000009_add_trace',1798702615);
INSERT INTO seaql_migrations VALUES('m20261217_000010_create_api_token_use',1798702615);
INSERT INTO seaql_migrations VALUES('m20261220_000014_create_daily_count',1798702615);
INSERT INTO seaql_migrations VALUES('m20261220_000015_add_client_reference',1798702615);
INSERT INTO seaql_migrations VALUES('m20261220_000016_create_webhook',1798702615);
INSERT INTO seaql_migrations VALUES('m20261220_000017_check_by_function',1798702615);
INSERT INTO seaql_migrations VALUES('m20261220_000018_write_events_by_statement',1798702615);
INSERT INTO seaql_migrations VALUES('m20261220_000019_index_cancelled_reservations',1798702615);
INSERT INTO seaql_migrations VALUES('m20261225_000020_find_tables_beside_triggers',1798702615);
INSERT INTO seaql_migrations VALUES('m20261225_000021_drop_hash_indexes',1798702615);
INSERT INTO seaql_migrations VALUES('m20261225_000025_create_booking_system',1798702615);
INSERT INTO seaql_migrations VALUES('m20261225_000027_keep_events_of_disabled_webhooks',1798702615);
INSERT INTO seaql_migrations VALUES('m20261225_000029_add_extras',1798702615);
INSERT INTO seaql_migrations VALUES('m20261225_000031_add_mapping',1798702615);
INSERT INTO seaql_migrations VALUES('m20261226_000033_add_unsent_mark',1798702615);
INSERT INTO seaql_migrations VALUES('m20261226_000034_create_closed_order',1798702615);
INSERT INTO seaql_migrations VALUES('m20261226_000035_index_events_of_orders',1798702615);
INSERT INTO seaql_migrations VALUES('m20261226_000036_index_starts',1798702615);
INSERT INTO seaql_migrations VALUES('m20261226_000040_add_changed_members',1798702615);
INSERT INTO seaql_migrations VALUES('m20261226_000041_add_doubted_reference',1798702615);
INSERT INTO seaql_migrations VALUES('m20261226_000042_add_accepted',1798702615);
INSERT INTO seaql_migrations VALUES('m20261226_000044_count_events_of_refreshes',1798702615);
INSERT INTO seaql_migrations VALUES('m20261226_000045_create_failed_cancellation',1798702615);
INSERT INTO seaql_migrations VALUES('m20261226_000046_index_orders_to_review',1798702615);
INSERT INTO seaql_migrations VALUES('m20261226_000048_add_earlier_versions',1798702615);
INSERT INTO seaql_migrations VALUES('m20261228_000050_create_server_settings',1798702615);
INSERT INTO seaql_migrations VALUES('m20261228_000051_create_broken_promise',1798702615);
INSERT INTO seaql_migrations VALUES('m20261228_000052_create_waiting_key',1798702615);
INSERT INTO seaql_migrations VALUES('m20261229_000053_add_retry_accepted_for',1798702615);
INSERT INTO seaql_migrations VALUES('m20261229_000054_add_responses_to_check',1798702615);
INSERT INTO seaql_migrations VALUES('m20261230_000058_create_origin_change',1798702615);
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
INSERT INTO idempotency_key VALUES(X'44d792d4482af1ca5fb1bc73e36d2e0240e70981cae1b493058f6311bc0af1e6','acme','createReservation',1,X'bce8d119b09934c3fdf9b004ef322e6336032ac77344628108eb3e5d32feff91',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2cb07-cbf4-7313-aa97-c34ef4a97a54','01a2cb07-cbf4-7313-aa97-c34ef4a97a54','completed',1,'8ee87886-a487-491d-b30b-cec553111ad2',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2cb07-cbf4-7313-aa97-c34ef4a97a54','"f92bd6ff39a28a494a12e2c637eb1934"',X'7b226964223a2230316132636230372d636266342d373331332d616139372d633334656634613937613534222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d623961306463376530623334222c22637265617465645f6174223a22323032362d31322d33315430373a33363a35352e3534375a222c22757064617465645f6174223a22323032362d31322d33315430373a33363a35352e3534375a227d',1798702615547,1798702615572,2109742615572,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a6f1dafd2fbfd9bfd909004190a03e0c7e89673ec44bcb9b3403b76bccc6df64','acme','createReservation',1,X'1b4c005100a04d3bfe8a242072b98b5d8d325f6b8651d6bd95bad9dd9f645848',X'7b226974656d5f636f6465223a22524f4f4d2d313032222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2cb07-cc1e-7581-ae64-0b7cf8af284e','01a2cb07-cc1e-7581-ae64-0b7cf8af284e','completed',1,'6f2790da-db78-45c5-8971-431bd6babd14',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2cb07-cc1e-7581-ae64-0b7cf8af284e','"d1e5e432c59b679f7b2357a944555f53"',X'7b226964223a2230316132636230372d636331652d373538312d616536342d306237636638616632383465222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313032222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d613264663735326336613066222c22637265617465645f6174223a22323032362d31322d33315430373a33363a35352e3538335a222c22757064617465645f6174223a22323032362d31322d33315430373a33363a35352e3538335a227d',1798702615583,1798702615594,2109742615594,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'510dfdb3a11f6216df326732197054babe260d176d32ac7d03afc7df30d9ff27','acme','createReservation',1,X'42624da2cbe987f023e258aaca73a75aa504101ba2310168ce53a07a92a2051a',X'7b226974656d5f636f6465223a22534f4c442d4f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2cb07-cc34-722f-b6df-d5b804fd3fe7','01a2cb07-cc34-722f-b6df-d5b804fd3fe7','completed',1,'4c13f7bb-38ab-4158-af00-8846c260d48e',NULL,NULL,NULL,NULL,0,422,'application/problem+json',NULL,NULL,X'7b2274797065223a222f70726f626c656d732f626f6f6b696e672d72656a6563746564222c227469746c65223a22426f6f6b696e672072656a6563746564222c22737461747573223a3432322c2264657461696c223a2254686520626f6f6b696e672073797374656d20726566757365642074686973207265717565737420666f7220676f6f642e2053656e64696e6720697420616761696e206769766573207468697320616e7377657220616761696e2e222c22696e7374616e6365223a222f7265736572766174696f6e732f30316132636230372d636333342d373232662d623664662d643562383034666433666537222c22636f6465223a22626f6f6b696e672d72656a6563746564222c227265747279223a226e65766572222c22726561736f6e223a22736f6c645f6f7574222c22726561736f6e5f74657874223a22546865206974656d20697320736f6c64206f75742e227d',1798702615611,1798702615622,2109742615622,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5aff4fde66bb26436024ee0d3f773cddd283bb9e2aaf16849f2dd13c12f469a2','acme','createReservation',1,X'0ff1378920149b29d7c3b6e05456e2ce139cfcc1c644b4f1c5b3b0e04a23e7bb',X'7b226974656d5f636f6465223a2244524f50222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2cb07-cc53-7277-8b51-187dbd92f72f','01a2cb07-cc53-7277-8b51-187dbd92f72f','outcome_unknown',2,'42d484cb-c6d5-41b6-bdca-a635e490249e',NULL,NULL,1798702615644,NULL,1,NULL,NULL,NULL,NULL,NULL,1798702615636,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a8cb308c25f80ceb9aa97ddf0a3d6c0e8f1e1a4296c4c67f46bba3dc638f5f9c','acme','createReservation',1,X'7b5c9f7443ecfebcec994f14f164eccb6d48d6827436d44189f2ff175f0a71cc',X'7b226974656d5f636f6465223a2254494d454f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2cb07-cc6a-7502-978e-66f7b3644a31','01a2cb07-cc6a-7502-978e-66f7b3644a31','released',2,'42d484cb-c6d5-41b6-bdca-a635e490249e',NULL,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798702615659,NULL,2109742629327,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'9cbf7d1bb5d2494a3e1337d075ee3bb8f51ea29f620832c28f98247d3376ac87','acme','changeReservation',1,X'71f362cb6724cb0c80b41eae2c9bc7500084f7878ca88a844cbdde973a12487c',X'7b227175616e74697479223a337d',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90227d','01a2cb07-cbf4-7313-aa97-c34ef4a97a54','01a2cb07-f3a3-70b0-8c0b-83bf3d49ea09','completed',1,'41694350-7094-4b58-8251-ea92305e196a',NULL,NULL,NULL,NULL,0,200,'application/json',NULL,'"8afcec5d8a81f86c20f6838f6221ec67"',X'7b226964223a2230316132636230372d636266342d373331332d616139372d633334656634613937613534222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d623961306463376530623334222c22637265617465645f6174223a22323032362d31322d33315430373a33363a35352e3534375a222c22757064617465645f6174223a22323032362d31322d33315430373a33373a30352e3730335a227d',1798702625703,1798702625714,2109742625714,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'3f78837da9a187830874b6165ffa8984839025c0019821642b09811aa8a67e36','acme','cancelReservation',1,X'3ef43ce216716d84cf7199f824c91fa35ad27bc36bbf6fe08e3448c0c455b0b4',X'6e756c6c',NULL,'01a2cb07-cc1e-7581-ae64-0b7cf8af284e','01a2cb07-f3c3-70ef-9a37-0598d3c7d1cd','completed',1,'19dbdf1e-0b8a-4543-ace3-329ebab2f429',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798702625732,1798702625742,2109742625742,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'afc6bcf0ec0e2cecb57db683ecba501668ef3486c30d415859a6b6e2171f4aa0','acme','createReservation',1,X'0eff9b0cfeac11aff6eedc0a29d7168ac2b74b522892dde2820e5f201d464746',X'7b22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313034222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2cb07-f3d5-76ce-af1b-0f5eaae9bcc1','01a2cb07-f3d5-76ce-af1b-0f5eaae9bcc1','completed',1,'8d8bfe5a-0c6c-447e-9424-85a5693ee4e6',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2cb07-f3d5-76ce-af1b-0f5eaae9bcc1','"208b3492e8ef2f5e894b2f744246d77d"',X'7b226964223a2230316132636230372d663364352d373663652d616631622d306635656161653962636331222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313034222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d376238623435376336306332222c22637265617465645f6174223a22323032362d31322d33315430373a33373a30352e3735305a222c22757064617465645f6174223a22323032362d31322d33315430373a33373a30352e3735305a227d',1798702625750,1798702625762,2109742625762,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'c9a4fe9287d2146e78945bf3d0744f0815180fe9945bf5ca9db9d78d6d34cd74','acme','createReservation',1,X'b99784d5ceccac76e5fb9761acad88635f6f7e5ac1a52075ee743f85968df7c9',X'7b22636c69656e745f7265666572656e6365223a226f726465722d756e6b6e6f776e222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a2244524f50222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2cb07-f3f0-760f-bbee-9f7bc7d7bf2e','01a2cb07-f3f0-760f-bbee-9f7bc7d7bf2e','outcome_unknown',2,'42d484cb-c6d5-41b6-bdca-a635e490249e',NULL,NULL,1798702625783,NULL,1,NULL,NULL,NULL,NULL,NULL,1798702625778,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','createReservation',1,X'4921730fdc2fc9b157b7555fdc5dfc9d608e57401494abda838615bc9f8e9d0b',X'7b22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313035222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2cb07-f403-76b8-9338-bcb8b55cc706','01a2cb07-f403-76b8-9338-bcb8b55cc706','completed',1,'b069e58e-4cf7-4fec-b571-dd162a0827cf',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2cb07-f403-76b8-9338-bcb8b55cc706','"90161fa66688df8367b2ad677699e727"',X'7b226964223a2230316132636230372d663430332d373662382d393333382d626362386235356363373036222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313035222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d653837373133386434626666222c22637265617465645f6174223a22323032362d31322d33315430373a33373a30352e3830325a222c22757064617465645f6174223a22323032362d31322d33315430373a33373a30352e3830325a227d',1798702625802,1798702625814,2109742625814,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'44dd77f75ea2e3299e20b25f9f45baf9104d7c9a1333c784a02658ffaac581ab','acme','cancelReservation',1,X'009695e18a2cdc069d6802e71182e1552b6ce257ef37c97379b886e6138c59e7',X'6e756c6c',NULL,'01a2cb07-f403-76b8-9338-bcb8b55cc706','01a2cb07-f42c-76b4-a092-4be6d8bd8de7','completed',1,'51473f4f-e42f-4349-85eb-2fa094413b34',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798702625838,1798702625855,2109742625855,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'2b3e522acedaf1592b731da74c3bedad7f7a93f552c37b7a8a4759bb733831c9','acme','createReservation',1,X'e11a5ba736cc57a28bd36d8ac2354c618be6cb2bd3c07e5983021d270c18bf17',X'7b22636c69656e745f7265666572656e6365223a226f726465722d3137222c226974656d5f636f6465223a22524f4f4d2d313033222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2cb08-0209-7318-b47c-c366739fc44b','01a2cb08-0209-7318-b47c-c366739fc44b','completed',1,'a469a2ad-c982-438b-b5bc-4f900cca450a',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2cb08-0209-7318-b47c-c366739fc44b','"fd66cbe719761e78863e6ef04c259df1"',X'7b226964223a2230316132636230382d303230392d373331382d623437632d633336363733396663343462222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313033222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d3137222c22626f6f6b696e675f6964223a22424b2d316138663230393637316166222c22637265617465645f6174223a22323032362d31322d33315430373a33373a30392e3338375a222c22757064617465645f6174223a22323032362d31322d33315430373a33373a30392e3338375a227d',1798702629387,1798702629393,2109742629393,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'ab89189a4cda9dc3bd3640feb96077b3fd1cc886877fc666bad1594925ecc8bd','acme','createReservation',1,X'd87c29dd964785ee6433564c5a468d1540687788714e4707c14a36577b39b2ce',X'7b226974656d5f636f6465223a22534c4f572d3630222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2cb08-021d-763a-8030-d3d6593a43ab','01a2cb08-021d-763a-8030-d3d6593a43ab','in_progress',1,'a12789bc-3c4e-493b-ad73-5a3b108b4194',1798702659406,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798702629406,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'568daaf83eff9ffd94e954bfe1cf1445f8b077a0d5fa5ff40cf709bf434ada75','acme','createReservation',1,X'c3cea9e136f478204460033dc8697ee84470950bb0a1834abcd77a6f2c6d67dc',X'7b226974656d5f636f6465223a22524f4f4d2d313036222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2cb08-09f4-7435-b763-4f2c0c86f774','01a2cb08-09f4-7435-b763-4f2c0c86f774','in_progress',1,'86a894a5-8c8f-4712-b837-18e88777e28f',1798702661412,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798702631412,NULL,NULL,NULL,1,1,NULL,NULL,1798702631419,NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO reservation VALUES('01a2cb07-cbf4-7313-aa97-c34ef4a97a54','acme','confirmed','ROOM-101',3,'花子',NULL,NULL,'late, "quiet"','BK-b9a0dc7e0b34',2,NULL,1798702615547,1798702625703,NULL,NULL,1,1,1798702625711,'[1,1798702615547,1,null,null]');
INSERT INTO reservation VALUES('01a2cb07-cc1e-7581-ae64-0b7cf8af284e','acme','cancelled','ROOM-102',1,'花子',NULL,NULL,'late, "quiet"','BK-a2df752c6a0f',2,NULL,1798702615583,1798702625732,NULL,NULL,NULL,NULL,NULL,'[1,1798702615583,1,null,null]');
INSERT INTO reservation VALUES('01a2cb07-f3d5-76ce-af1b-0f5eaae9bcc1','acme','confirmed','ROOM-104',1,'花子',NULL,NULL,'late, "quiet"','BK-7b8b457c60c2',1,NULL,1798702625750,1798702625750,'order-booked','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2cb07-f403-76b8-9338-bcb8b55cc706','acme','cancelled','ROOM-105',1,'花子',NULL,NULL,'late, "quiet"','BK-e877138d4bff',2,NULL,1798702625802,1798702625838,'order-cancelled','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,'[1,1798702625802,1,null,null]');
INSERT INTO reservation VALUES('01a2cb08-0209-7318-b47c-c366739fc44b','acme','confirmed','ROOM-103',1,'花子',NULL,NULL,'late, "quiet"','BK-1a8f209671af',1,NULL,1798702629387,1798702629387,'order-17',NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO api_token VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be','acme','client',1798702615422,NULL);
CREATE TABLE job_run (
    job             text PRIMARY KEY NOT NULL,
    last_success_ms integer NOT NULL,
    worker          text NOT NULL
) STRICT;
INSERT INTO job_run VALUES('release-stale-leases',1798702629215,'27181-5dd8e886');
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
INSERT INTO attempt_journal VALUES(1798702615826877717,'01a2cb07-cbf4-7313-aa97-c34ef4a97a54',1,'attempt','completed',201,28,1798702615583,'26735-0f6f4d2b','b2302e79c88be6c9',NULL);
INSERT INTO attempt_journal VALUES(1798702615826877718,'01a2cb07-cc1e-7581-ae64-0b7cf8af284e',1,'attempt','completed',201,12,1798702615603,'26735-0f6f4d2b','ce4997a79a89d72c',NULL);
INSERT INTO attempt_journal VALUES(1798702615826877719,'01a2cb07-cc34-722f-b6df-d5b804fd3fe7',1,'book','refused',409,7,1798702615625,'26735-0f6f4d2b',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798702615826877720,'01a2cb07-cc34-722f-b6df-d5b804fd3fe7',1,'attempt','completed',NULL,13,1798702615631,'26735-0f6f4d2b','0a976b3a17f1fbd6',NULL);
INSERT INTO attempt_journal VALUES(1798702615826877721,'01a2cb07-cc53-7277-8b51-187dbd92f72f',1,'book','unknown: the connection broke',NULL,3,1798702615651,'26735-0f6f4d2b',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798702615826877722,'01a2cb07-cc53-7277-8b51-187dbd92f72f',1,'attempt','pending',NULL,7,1798702615655,'26735-0f6f4d2b','8d38e94f42df0c01',NULL);
INSERT INTO attempt_journal VALUES(1798702625923058710,'01a2cb07-cc6a-7502-978e-66f7b3644a31',1,'book','unknown: no response in time',NULL,10007,1798702625672,'26735-0f6f4d2b',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798702625923058711,'01a2cb07-cc6a-7502-978e-66f7b3644a31',1,'attempt','pending',NULL,10023,1798702625688,'26735-0f6f4d2b','72413ec510e33564',NULL);
INSERT INTO attempt_journal VALUES(1798702625923058712,'01a2cb07-f3a3-70b0-8c0b-83bf3d49ea09',1,'attempt','completed',200,10,1798702625718,'26735-0f6f4d2b','9ff049038247e151',NULL);
INSERT INTO attempt_journal VALUES(1798702625923058713,'01a2cb07-f3c3-70ef-9a37-0598d3c7d1cd',1,'attempt','completed',200,9,1798702625747,'26735-0f6f4d2b','bdf3aa201193d7aa',NULL);
INSERT INTO attempt_journal VALUES(1798702625923058714,'01a2cb07-f3d5-76ce-af1b-0f5eaae9bcc1',1,'attempt','completed',201,9,1798702625768,'26735-0f6f4d2b','2e86d1653750e61a',NULL);
INSERT INTO attempt_journal VALUES(1798702625923058715,'01a2cb07-f3f0-760f-bbee-9f7bc7d7bf2e',1,'book','unknown: the connection broke',NULL,2,1798702625787,'26735-0f6f4d2b',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798702625923058716,'01a2cb07-f3f0-760f-bbee-9f7bc7d7bf2e',1,'attempt','pending',NULL,7,1798702625791,'26735-0f6f4d2b','88f204252a8e989b',NULL);
INSERT INTO attempt_journal VALUES(1798702625923058717,'01a2cb07-f403-76b8-9338-bcb8b55cc706',1,'attempt','completed',201,12,1798702625820,'26735-0f6f4d2b','aa1844d820a10395',NULL);
INSERT INTO attempt_journal VALUES(1798702625923058718,'01a2cb07-f42c-76b4-a092-4be6d8bd8de7',1,'attempt','completed',200,17,1798702625859,'26735-0f6f4d2b','d4b96b1656721827',NULL);
INSERT INTO attempt_journal VALUES(1798702629226946322,'01a2cb07-cc53-7277-8b51-187dbd92f72f',2,'attempt','pending',NULL,33,1798702629152,'27181-5dd8e886',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798702629226946323,'01a2cb07-f3f0-760f-bbee-9f7bc7d7bf2e',2,'attempt','pending',NULL,36,1798702629162,'27181-5dd8e886',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798702629226946324,'01a2cb07-cc6a-7502-978e-66f7b3644a31',2,'attempt','pending',NULL,41,1798702629167,'27181-5dd8e886',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798702629645360018,'01a2cb08-0209-7318-b47c-c366739fc44b',1,'attempt','completed',201,9,1798702629399,'26735-0f6f4d2b','969871ea24824996',NULL);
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
INSERT INTO operator_action VALUES(1798702629327031897,1798702629327,'01a2cb07-cc6a-7502-978e-66f7b3644a31','acme',2,'not booked','sample','operator');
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
INSERT INTO api_token_use VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be',4425003632122439886,1798702615541);
CREATE TABLE daily_count (
                    day   integer NOT NULL,
                    name  text  NOT NULL,
                    count integer NOT NULL,
                    PRIMARY KEY (day, name)
                ) STRICT;
INSERT INTO daily_count VALUES(20818,'bookings',5);
INSERT INTO daily_count VALUES(20818,'refusals/sold_out',1);
INSERT INTO daily_count VALUES(20818,'cancellations',2);
INSERT INTO daily_count VALUES(20818,'changes',1);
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
INSERT INTO webhook VALUES(1,'acme','http://127.0.0.1:41031/events','whsec_qz7IwkPfoVS/AUBzTxgtwcgLo9BsK0TzkuovM2C8VmA=',NULL,NULL,1,1798702629377,NULL,NULL);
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
INSERT INTO webhook_event VALUES(1,1,'reservation.confirmed','createReservation','01a2cb08-0209-7318-b47c-c366739fc44b','01a2cb08-0209-7318-b47c-c366739fc44b','order-17',1798702629393,0,1798702629393,NULL,NULL);
CREATE TABLE IF NOT EXISTS "booking_system" ( "id" integer NOT NULL PRIMARY KEY, "origin" text NOT NULL , mapping text) STRICT;
INSERT INTO booking_system VALUES(1,'http://127.0.0.1:41031',NULL);
CREATE TABLE closed_order (
        digest           blob PRIMARY KEY NOT NULL,
        account          text NOT NULL,
        client_reference text NOT NULL,
        closed_at_ms     integer NOT NULL,
        closings         integer NOT NULL DEFAULT 1,
        next_check_at_ms integer
    , reviewed_closings integer NOT NULL DEFAULT 0, last_closed_at_ms integer) STRICT;
INSERT INTO closed_order VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','order-cancelled',1798702625821,1,NULL,1,NULL);
INSERT INTO closed_order VALUES(X'd14243be793f9faaf5586feeb5186da0cca1772210e4b163c5f110577a1a4803','acme','order-closed',1798702625869,1,NULL,1,NULL);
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
