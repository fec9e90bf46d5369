PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "seaql_migrations" ( "version" varchar NOT NULL PRIMARY KEY, "applied_at" integer NOT NULL );
INSERT INTO seaql_migrations VALUES('m20261202_000001_create_idempotency_key',1798558417);
INSERT INTO seaql_migrations VALUES('m20261202_000002_create_reservation',1798558417);
INSERT INTO seaql_migrations VALUES('m20261202_000003_create_api_token',1798558417);
INSERT INTO seaql_migrations VALUES('m20261202_000004_create_job_run',1798558417);
INSERT INTO seaql_migrations VALUES('m20261202_000005_create_attempt_journal',1798558417);
INSERT INTO seaql_migrations VALUES('m20261202_000006_create_operator_action',1798558417);
INSERT INTO seaql_migrations VALUES('m20261202_000007_sort_text_by_its_bytes',1798558417);
INSERT INTO seaql_migrations VALUES('m20261217_000008_create_booking_reference',1798558417);
INSERT INTO seaql_migrations VALUES('m20261217_000009_add_trace',1798558417);
INSERT INTO seaql_migrations VALUES('m20261217_000010_create_api_token_use',1798558417);
INSERT INTO seaql_migrations VALUES('m20261220_000014_create_daily_count',1798558417);
INSERT INTO seaql_migrations VALUES('m20261220_000015_add_client_reference',1798558417);
INSERT INTO seaql_migrations VALUES('m20261220_000016_create_webhook',1798558417);
INSERT INTO seaql_migrations VALUES('m20261220_000017_check_by_function',1798558417);
INSERT INTO seaql_migrations VALUES('m20261220_000018_write_events_by_statement',1798558417);
INSERT INTO seaql_migrations VALUES('m20261220_000019_index_cancelled_reservations',1798558417);
INSERT INTO seaql_migrations VALUES('m20261225_000020_find_tables_beside_triggers',1798558417);
INSERT INTO seaql_migrations VALUES('m20261225_000021_drop_hash_indexes',1798558417);
INSERT INTO seaql_migrations VALUES('m20261225_000025_create_booking_system',1798558417);
INSERT INTO seaql_migrations VALUES('m20261225_000027_keep_events_of_disabled_webhooks',1798558417);
INSERT INTO seaql_migrations VALUES('m20261225_000029_add_extras',1798558417);
INSERT INTO seaql_migrations VALUES('m20261225_000031_add_mapping',1798558417);
INSERT INTO seaql_migrations VALUES('m20261226_000033_add_unsent_mark',1798558417);
INSERT INTO seaql_migrations VALUES('m20261226_000034_create_closed_order',1798558417);
INSERT INTO seaql_migrations VALUES('m20261226_000035_index_events_of_orders',1798558417);
INSERT INTO seaql_migrations VALUES('m20261226_000036_index_starts',1798558417);
INSERT INTO seaql_migrations VALUES('m20261226_000040_add_changed_members',1798558417);
INSERT INTO seaql_migrations VALUES('m20261226_000041_add_doubted_reference',1798558417);
INSERT INTO seaql_migrations VALUES('m20261226_000042_add_accepted',1798558417);
INSERT INTO seaql_migrations VALUES('m20261226_000044_count_events_of_refreshes',1798558417);
INSERT INTO seaql_migrations VALUES('m20261226_000045_create_failed_cancellation',1798558417);
INSERT INTO seaql_migrations VALUES('m20261226_000046_index_orders_to_review',1798558417);
INSERT INTO seaql_migrations VALUES('m20261226_000048_add_earlier_versions',1798558417);
INSERT INTO seaql_migrations VALUES('m20261228_000050_create_server_settings',1798558417);
INSERT INTO seaql_migrations VALUES('m20261228_000051_create_broken_promise',1798558417);
INSERT INTO seaql_migrations VALUES('m20261228_000052_create_waiting_key',1798558417);
INSERT INTO seaql_migrations VALUES('m20261229_000053_add_retry_accepted_for',1798558417);
INSERT INTO seaql_migrations VALUES('m20261229_000054_add_responses_to_check',1798558417);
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
INSERT INTO idempotency_key VALUES(X'44d792d4482af1ca5fb1bc73e36d2e0240e70981cae1b493058f6311bc0af1e6','acme','createReservation',1,X'bce8d119b09934c3fdf9b004ef322e6336032ac77344628108eb3e5d32feff91',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c26f-93f4-75e5-a286-3708c999e1c1','01a2c26f-93f4-75e5-a286-3708c999e1c1','completed',1,'a974c9c1-d5dc-4262-8941-2179eb5c8586',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2c26f-93f4-75e5-a286-3708c999e1c1','"0c51cf6b25783940ec19b1415565921c"',X'7b226964223a2230316132633236662d393366342d373565352d613238362d333730386339393965316331222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d663834303636623265346632222c22637265617465645f6174223a22323032362d31322d32395431353a33333a34322e3030385a222c22757064617465645f6174223a22323032362d31322d32395431353a33333a34322e3030385a227d',1798558422008,1798558422029,2109598422029,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a6f1dafd2fbfd9bfd909004190a03e0c7e89673ec44bcb9b3403b76bccc6df64','acme','createReservation',1,X'1b4c005100a04d3bfe8a242072b98b5d8d325f6b8651d6bd95bad9dd9f645848',X'7b226974656d5f636f6465223a22524f4f4d2d313032222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c26f-9419-72d8-b5ac-2ef8ff02209b','01a2c26f-9419-72d8-b5ac-2ef8ff02209b','completed',1,'e0c4fd95-4882-4772-ae0b-0fbcfbf255e9',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2c26f-9419-72d8-b5ac-2ef8ff02209b','"b1ae9ab0c9cff56605e8f04253c3936a"',X'7b226964223a2230316132633236662d393431392d373264382d623561632d326566386666303232303962222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313032222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d313038626437353162333664222c22637265617465645f6174223a22323032362d31322d32395431353a33333a34322e3034335a222c22757064617465645f6174223a22323032362d31322d32395431353a33333a34322e3034335a227d',1798558422043,1798558422057,2109598422057,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'510dfdb3a11f6216df326732197054babe260d176d32ac7d03afc7df30d9ff27','acme','createReservation',1,X'42624da2cbe987f023e258aaca73a75aa504101ba2310168ce53a07a92a2051a',X'7b226974656d5f636f6465223a22534f4c442d4f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c26f-942f-72dc-9362-7e21bdecad13','01a2c26f-942f-72dc-9362-7e21bdecad13','completed',1,'400fc9cd-2a42-492e-b3c5-d1e2b54c7ae4',NULL,NULL,NULL,NULL,0,422,'application/problem+json',NULL,NULL,X'7b2274797065223a222f70726f626c656d732f626f6f6b696e672d72656a6563746564222c227469746c65223a22426f6f6b696e672072656a6563746564222c22737461747573223a3432322c2264657461696c223a2254686520626f6f6b696e672073797374656d20726566757365642074686973207265717565737420666f7220676f6f642e2053656e64696e6720697420616761696e206769766573207468697320616e7377657220616761696e2e222c22696e7374616e6365223a222f7265736572766174696f6e732f30316132633236662d393432662d373264632d393336322d376532316264656361643133222c22636f6465223a22626f6f6b696e672d72656a6563746564222c227265747279223a226e65766572222c22726561736f6e223a22736f6c645f6f7574222c22726561736f6e5f74657874223a22546865206974656d20697320736f6c64206f75742e227d',1798558422064,1798558422073,2109598422073,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5aff4fde66bb26436024ee0d3f773cddd283bb9e2aaf16849f2dd13c12f469a2','acme','createReservation',1,X'0ff1378920149b29d7c3b6e05456e2ce139cfcc1c644b4f1c5b3b0e04a23e7bb',X'7b226974656d5f636f6465223a2244524f50222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c26f-944e-7380-85f4-c7aa2f26ee81','01a2c26f-944e-7380-85f4-c7aa2f26ee81','outcome_unknown',2,'9e08be6e-0661-46c4-9603-aff16cd42ce3',NULL,NULL,1798558422106,NULL,1,NULL,NULL,NULL,NULL,NULL,1798558422095,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a8cb308c25f80ceb9aa97ddf0a3d6c0e8f1e1a4296c4c67f46bba3dc638f5f9c','acme','createReservation',1,X'7b5c9f7443ecfebcec994f14f164eccb6d48d6827436d44189f2ff175f0a71cc',X'7b226974656d5f636f6465223a2254494d454f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c26f-9469-74f0-9a1e-c1b29761a687','01a2c26f-9469-74f0-9a1e-c1b29761a687','released',2,'9e08be6e-0661-46c4-9603-aff16cd42ce3',NULL,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798558422122,NULL,2109598432465,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'9cbf7d1bb5d2494a3e1337d075ee3bb8f51ea29f620832c28f98247d3376ac87','acme','changeReservation',1,X'1a2c05b08c2bd455b09067c0a4cfbce1734bf1f63553a7ccec9b9f6422834c3a',X'7b227175616e74697479223a337d',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90227d','01a2c26f-93f4-75e5-a286-3708c999e1c1','01a2c26f-bb8e-7024-ad99-e0784673f3bd','completed',1,'66340768-2dff-4dd2-bcbc-23345617ffb0',NULL,NULL,NULL,NULL,0,200,'application/json',NULL,'"137a85c35fdb64f40bc6ea6372de20ed"',X'7b226964223a2230316132633236662d393366342d373565352d613238362d333730386339393965316331222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d663834303636623265346632222c22637265617465645f6174223a22323032362d31322d32395431353a33333a34322e3030385a222c22757064617465645f6174223a22323032362d31322d32395431353a33333a35322e3134335a227d',1798558432143,1798558432166,2109598432166,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'3633bfbe564d9b23b8d7a52d9b6a7530095c025c38447acee552c7462c95a82b','acme','cancelReservation',1,X'6a82e595b2f6680abf74337e61269d214d2d1b0362a5a183cd3fc876b0b4501b',X'6e756c6c',NULL,'01a2c26f-9419-72d8-b5ac-2ef8ff02209b','01a2c26f-bbab-7483-88ac-a2b2fbf26b97','completed',1,'e9c11cd7-33c4-4f7b-acf5-7a8e5643d834',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798558432173,1798558432190,2109598432190,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'afc6bcf0ec0e2cecb57db683ecba501668ef3486c30d415859a6b6e2171f4aa0','acme','createReservation',1,X'0eff9b0cfeac11aff6eedc0a29d7168ac2b74b522892dde2820e5f201d464746',X'7b22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313034222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c26f-bbc2-7255-bca3-cf92c687ba51','01a2c26f-bbc2-7255-bca3-cf92c687ba51','completed',1,'a9c83faa-6d3d-4d66-9ce3-a08896fc3c25',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2c26f-bbc2-7255-bca3-cf92c687ba51','"43520e00b7adf46b1641026e818d7c62"',X'7b226964223a2230316132633236662d626263322d373235352d626361332d636639326336383762613531222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313034222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d336131666633356537666237222c22637265617465645f6174223a22323032362d31322d32395431353a33333a35322e3139355a222c22757064617465645f6174223a22323032362d31322d32395431353a33333a35322e3139355a227d',1798558432195,1798558432203,2109598432203,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'c9a4fe9287d2146e78945bf3d0744f0815180fe9945bf5ca9db9d78d6d34cd74','acme','createReservation',1,X'b99784d5ceccac76e5fb9761acad88635f6f7e5ac1a52075ee743f85968df7c9',X'7b22636c69656e745f7265666572656e6365223a226f726465722d756e6b6e6f776e222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a2244524f50222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c26f-bbcf-736a-8a2c-749386e1f6a9','01a2c26f-bbcf-736a-8a2c-749386e1f6a9','outcome_unknown',2,'9e08be6e-0661-46c4-9603-aff16cd42ce3',NULL,NULL,1798558432211,NULL,1,NULL,NULL,NULL,NULL,NULL,1798558432208,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','createReservation',1,X'4921730fdc2fc9b157b7555fdc5dfc9d608e57401494abda838615bc9f8e9d0b',X'7b22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313035222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c26f-bbd9-72dc-9e8a-aebb3b75782c','01a2c26f-bbd9-72dc-9e8a-aebb3b75782c','completed',1,'a4cfacf9-ad84-47a7-95e8-234295522895',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2c26f-bbd9-72dc-9e8a-aebb3b75782c','"080314c394d631d44951e329f4f5c97e"',X'7b226964223a2230316132633236662d626264392d373264632d396538612d616562623362373537383263222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313035222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d623462353736363239366131222c22637265617465645f6174223a22323032362d31322d32395431353a33333a35322e3231385a222c22757064617465645f6174223a22323032362d31322d32395431353a33333a35322e3231385a227d',1798558432218,1798558432224,2109598432224,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'7f34951fa0fdf5b706dab5393b46d710f015b99f7c4359e93266b52b55046747','acme','cancelReservation',1,X'03940d74609239b42ba1d5a4835607e468165e66d5cccb219612c171b5d4c6fc',X'6e756c6c',NULL,'01a2c26f-bbd9-72dc-9e8a-aebb3b75782c','01a2c26f-bbef-763e-b1aa-f092c0b3f842','completed',1,'eaf24161-3e88-42ca-8945-569ce367ceb8',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798558432239,1798558432246,2109598432246,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'2b3e522acedaf1592b731da74c3bedad7f7a93f552c37b7a8a4759bb733831c9','acme','createReservation',1,X'e11a5ba736cc57a28bd36d8ac2354c618be6cb2bd3c07e5983021d270c18bf17',X'7b22636c69656e745f7265666572656e6365223a226f726465722d3137222c226974656d5f636f6465223a22524f4f4d2d313033222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c26f-bd5b-738e-be38-09734e208e05','01a2c26f-bd5b-738e-be38-09734e208e05','completed',1,'9667f05b-2c2c-4739-b78d-982f03a716af',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2c26f-bd5b-738e-be38-09734e208e05','"70fb2dccd9eab873b2389d01606138df"',X'7b226964223a2230316132633236662d626435622d373338652d626533382d303937333465323038653035222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313033222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d3137222c22626f6f6b696e675f6964223a22424b2d623631386336316538313337222c22637265617465645f6174223a22323032362d31322d32395431353a33333a35322e3630345a222c22757064617465645f6174223a22323032362d31322d32395431353a33333a35322e3630345a227d',1798558432604,1798558432610,2109598432610,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'ab89189a4cda9dc3bd3640feb96077b3fd1cc886877fc666bad1594925ecc8bd','acme','createReservation',1,X'd87c29dd964785ee6433564c5a468d1540687788714e4707c14a36577b39b2ce',X'7b226974656d5f636f6465223a22534c4f572d3630222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c26f-bd68-7446-bef8-65ec6f2f0b6c','01a2c26f-bd68-7446-bef8-65ec6f2f0b6c','in_progress',1,'b135d78b-9632-430e-ae7c-af219d9d7991',1798558462616,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798558432616,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'568daaf83eff9ffd94e954bfe1cf1445f8b077a0d5fa5ff40cf709bf434ada75','acme','createReservation',1,X'c3cea9e136f478204460033dc8697ee84470950bb0a1834abcd77a6f2c6d67dc',X'7b226974656d5f636f6465223a22524f4f4d2d313036222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c26f-c346-76f8-a284-46956bc353f8','01a2c26f-c346-76f8-a284-46956bc353f8','in_progress',1,'fec3de8c-191d-4036-b82b-ee33792feffb',1798558464119,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798558434119,NULL,NULL,NULL,1,1,NULL,NULL,1798558434133,NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO reservation VALUES('01a2c26f-93f4-75e5-a286-3708c999e1c1','acme','confirmed','ROOM-101',3,'花子',NULL,NULL,'late, "quiet"','BK-f84066b2e4f2',2,NULL,1798558422008,1798558432143,NULL,NULL,1,1,1798558432165,'[1,1798558422008,1,null,null]');
INSERT INTO reservation VALUES('01a2c26f-9419-72d8-b5ac-2ef8ff02209b','acme','cancelled','ROOM-102',1,'花子',NULL,NULL,'late, "quiet"','BK-108bd751b36d',2,NULL,1798558422043,1798558432173,NULL,NULL,NULL,NULL,NULL,'[1,1798558422043,1,null,null]');
INSERT INTO reservation VALUES('01a2c26f-bbc2-7255-bca3-cf92c687ba51','acme','confirmed','ROOM-104',1,'花子',NULL,NULL,'late, "quiet"','BK-3a1ff35e7fb7',1,NULL,1798558432195,1798558432195,'order-booked','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2c26f-bbd9-72dc-9e8a-aebb3b75782c','acme','cancelled','ROOM-105',1,'花子',NULL,NULL,'late, "quiet"','BK-b4b5766296a1',2,NULL,1798558432218,1798558432239,'order-cancelled','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,'[1,1798558432218,1,null,null]');
INSERT INTO reservation VALUES('01a2c26f-bd5b-738e-be38-09734e208e05','acme','confirmed','ROOM-103',1,'花子',NULL,NULL,'late, "quiet"','BK-b618c61e8137',1,NULL,1798558432604,1798558432604,'order-17',NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO api_token VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be','acme','client',1798558417143,NULL);
CREATE TABLE job_run (
    job             text PRIMARY KEY NOT NULL,
    last_success_ms integer NOT NULL,
    worker          text NOT NULL
) STRICT;
INSERT INTO job_run VALUES('release-stale-leases',1798558432351,'25960-77836963');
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
INSERT INTO attempt_journal VALUES(1798558422279302201,'01a2c26f-93f4-75e5-a286-3708c999e1c1',1,'attempt','completed',201,22,1798558422036,'25888-51fda963','fc771ece852cbd11',NULL);
INSERT INTO attempt_journal VALUES(1798558422279302202,'01a2c26f-9419-72d8-b5ac-2ef8ff02209b',1,'attempt','completed',201,13,1798558422061,'25888-51fda963','d578fad017f51bc6',NULL);
INSERT INTO attempt_journal VALUES(1798558422279302203,'01a2c26f-942f-72dc-9362-7e21bdecad13',1,'book','refused',409,5,1798558422074,'25888-51fda963',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798558422279302204,'01a2c26f-942f-72dc-9362-7e21bdecad13',1,'attempt','completed',NULL,16,1798558422085,'25888-51fda963','595317cc0ef4c0fe',NULL);
INSERT INTO attempt_journal VALUES(1798558422279302205,'01a2c26f-944e-7380-85f4-c7aa2f26ee81',1,'book','unknown: the connection broke',NULL,4,1798558422111,'25888-51fda963',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798558422279302206,'01a2c26f-944e-7380-85f4-c7aa2f26ee81',1,'attempt','pending',NULL,6,1798558422113,'25888-51fda963','15c745d6592d1f36',NULL);
INSERT INTO attempt_journal VALUES(1798558432356650045,'01a2c26f-bbcf-736a-8a2c-749386e1f6a9',2,'attempt','pending',NULL,5,1798558432330,'25960-77836963',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798558432356650046,'01a2c26f-9469-74f0-9a1e-c1b29761a687',2,'attempt','pending',NULL,6,1798558432331,'25960-77836963',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798558432356650047,'01a2c26f-944e-7380-85f4-c7aa2f26ee81',2,'attempt','pending',NULL,16,1798558432340,'25960-77836963',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798558432379730930,'01a2c26f-9469-74f0-9a1e-c1b29761a687',1,'book','unknown: no response in time',NULL,10001,1798558432127,'25888-51fda963',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798558432379730931,'01a2c26f-9469-74f0-9a1e-c1b29761a687',1,'attempt','pending',NULL,10006,1798558432132,'25888-51fda963','074c3845caf5a239',NULL);
INSERT INTO attempt_journal VALUES(1798558432379730932,'01a2c26f-bb8e-7024-ad99-e0784673f3bd',1,'attempt','completed',200,22,1798558432169,'25888-51fda963','7a3a310a03f92de9',NULL);
INSERT INTO attempt_journal VALUES(1798558432379730933,'01a2c26f-bbab-7483-88ac-a2b2fbf26b97',1,'attempt','completed',200,14,1798558432193,'25888-51fda963','43917b6abd29b385',NULL);
INSERT INTO attempt_journal VALUES(1798558432379730934,'01a2c26f-bbc2-7255-bca3-cf92c687ba51',1,'attempt','completed',201,6,1798558432205,'25888-51fda963','da6994214d362037',NULL);
INSERT INTO attempt_journal VALUES(1798558432379730935,'01a2c26f-bbcf-736a-8a2c-749386e1f6a9',1,'book','unknown: the connection broke',NULL,2,1798558432215,'25888-51fda963',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798558432379730936,'01a2c26f-bbcf-736a-8a2c-749386e1f6a9',1,'attempt','pending',NULL,4,1798558432216,'25888-51fda963','f7f54453fae35b9d',NULL);
INSERT INTO attempt_journal VALUES(1798558432379730937,'01a2c26f-bbd9-72dc-9e8a-aebb3b75782c',1,'attempt','completed',201,5,1798558432227,'25888-51fda963','771c8cb8e461e0af',NULL);
INSERT INTO attempt_journal VALUES(1798558432379730938,'01a2c26f-bbef-763e-b1aa-f092c0b3f842',1,'attempt','completed',200,5,1798558432249,'25888-51fda963','e87f51daf8a6f3dd',NULL);
INSERT INTO attempt_journal VALUES(1798558432861139219,'01a2c26f-bd5b-738e-be38-09734e208e05',1,'attempt','completed',201,5,1798558432612,'25888-51fda963','3f2f9a46c9c158ec',NULL);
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
INSERT INTO operator_action VALUES(1798558432465441498,1798558432465,'01a2c26f-9469-74f0-9a1e-c1b29761a687','acme',2,'not booked','sample','operator');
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
INSERT INTO api_token_use VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be',3707113531005399423,1798558422016);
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
INSERT INTO webhook VALUES(1,'acme','http://127.0.0.1:18412/events','whsec_MLsxPPMpOH4r0CnEbZz7wUmysOktiejZzKfHDDb7ayw=',NULL,NULL,1,1798558432582,NULL,NULL);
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
INSERT INTO webhook_event VALUES(1,1,'reservation.confirmed','createReservation','01a2c26f-bd5b-738e-be38-09734e208e05','01a2c26f-bd5b-738e-be38-09734e208e05','order-17',1798558432610,0,1798558432610,NULL,NULL);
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
INSERT INTO closed_order VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','order-cancelled',1798558432228,1,NULL,1,NULL);
INSERT INTO closed_order VALUES(X'd14243be793f9faaf5586feeb5186da0cca1772210e4b163c5f110577a1a4803','acme','order-closed',1798558432252,1,NULL,1,NULL);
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
