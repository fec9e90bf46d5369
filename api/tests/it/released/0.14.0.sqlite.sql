PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "seaql_migrations" ( "version" varchar NOT NULL PRIMARY KEY, "applied_at" integer NOT NULL );
INSERT INTO seaql_migrations VALUES('m20261202_000001_create_idempotency_key',1798862287);
INSERT INTO seaql_migrations VALUES('m20261202_000002_create_reservation',1798862287);
INSERT INTO seaql_migrations VALUES('m20261202_000003_create_api_token',1798862287);
INSERT INTO seaql_migrations VALUES('m20261202_000004_create_job_run',1798862287);
INSERT INTO seaql_migrations VALUES('m20261202_000005_create_attempt_journal',1798862287);
INSERT INTO seaql_migrations VALUES('m20261202_000006_create_operator_action',1798862287);
INSERT INTO seaql_migrations VALUES('m20261202_000007_sort_text_by_its_bytes',1798862287);
INSERT INTO seaql_migrations VALUES('m20261217_000008_create_booking_reference',1798862287);
INSERT INTO seaql_migrations VALUES('m20261217_000009_add_trace',1798862287);
INSERT INTO seaql_migrations VALUES('m20261217_000010_create_api_token_use',1798862287);
INSERT INTO seaql_migrations VALUES('m20261220_000014_create_daily_count',1798862287);
INSERT INTO seaql_migrations VALUES('m20261220_000015_add_client_reference',1798862287);
INSERT INTO seaql_migrations VALUES('m20261220_000016_create_webhook',1798862287);
INSERT INTO seaql_migrations VALUES('m20261220_000017_check_by_function',1798862287);
INSERT INTO seaql_migrations VALUES('m20261220_000018_write_events_by_statement',1798862287);
INSERT INTO seaql_migrations VALUES('m20261220_000019_index_cancelled_reservations',1798862287);
INSERT INTO seaql_migrations VALUES('m20261225_000020_find_tables_beside_triggers',1798862287);
INSERT INTO seaql_migrations VALUES('m20261225_000021_drop_hash_indexes',1798862287);
INSERT INTO seaql_migrations VALUES('m20261225_000025_create_booking_system',1798862287);
INSERT INTO seaql_migrations VALUES('m20261225_000027_keep_events_of_disabled_webhooks',1798862287);
INSERT INTO seaql_migrations VALUES('m20261225_000029_add_extras',1798862287);
INSERT INTO seaql_migrations VALUES('m20261225_000031_add_mapping',1798862287);
INSERT INTO seaql_migrations VALUES('m20261226_000033_add_unsent_mark',1798862287);
INSERT INTO seaql_migrations VALUES('m20261226_000034_create_closed_order',1798862287);
INSERT INTO seaql_migrations VALUES('m20261226_000035_index_events_of_orders',1798862287);
INSERT INTO seaql_migrations VALUES('m20261226_000036_index_starts',1798862287);
INSERT INTO seaql_migrations VALUES('m20261226_000040_add_changed_members',1798862287);
INSERT INTO seaql_migrations VALUES('m20261226_000041_add_doubted_reference',1798862287);
INSERT INTO seaql_migrations VALUES('m20261226_000042_add_accepted',1798862287);
INSERT INTO seaql_migrations VALUES('m20261226_000044_count_events_of_refreshes',1798862287);
INSERT INTO seaql_migrations VALUES('m20261226_000045_create_failed_cancellation',1798862287);
INSERT INTO seaql_migrations VALUES('m20261226_000046_index_orders_to_review',1798862287);
INSERT INTO seaql_migrations VALUES('m20261226_000048_add_earlier_versions',1798862287);
INSERT INTO seaql_migrations VALUES('m20261228_000050_create_server_settings',1798862287);
INSERT INTO seaql_migrations VALUES('m20261228_000051_create_broken_promise',1798862287);
INSERT INTO seaql_migrations VALUES('m20261228_000052_create_waiting_key',1798862287);
INSERT INTO seaql_migrations VALUES('m20261229_000053_add_retry_accepted_for',1798862287);
INSERT INTO seaql_migrations VALUES('m20261229_000054_add_responses_to_check',1798862287);
INSERT INTO seaql_migrations VALUES('m20261230_000058_create_origin_change',1798862287);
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
INSERT INTO idempotency_key VALUES(X'44d792d4482af1ca5fb1bc73e36d2e0240e70981cae1b493058f6311bc0af1e6','acme','createReservation',1,X'bce8d119b09934c3fdf9b004ef322e6336032ac77344628108eb3e5d32feff91',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d48c-4251-7082-914a-f1f931c1404e','01a2d48c-4251-7082-914a-f1f931c1404e','completed',1,'11f06a93-2063-4a1c-bbe1-65e9de30be93',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2d48c-4251-7082-914a-f1f931c1404e','"0c153f5d9691ed6500acaac65cd69364"',X'7b226964223a2230316132643438632d343235312d373038322d393134612d663166393331633134303465222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d623561663663353166643265222c22637265617465645f6174223a22323032372d30312d30325430333a35383a31312e3534335a222c22757064617465645f6174223a22323032372d30312d30325430333a35383a31312e3534335a227d',1798862291543,1798862291557,2109902291557,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a6f1dafd2fbfd9bfd909004190a03e0c7e89673ec44bcb9b3403b76bccc6df64','acme','createReservation',1,X'1b4c005100a04d3bfe8a242072b98b5d8d325f6b8651d6bd95bad9dd9f645848',X'7b226974656d5f636f6465223a22524f4f4d2d313032222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d48c-426d-7282-84b0-0c00e17684a1','01a2d48c-426d-7282-84b0-0c00e17684a1','completed',1,'16339e39-fe03-47a6-9c7a-c5eea69c67ed',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2d48c-426d-7282-84b0-0c00e17684a1','"ed02fb6f87d8b4faee4d66f66f0c213b"',X'7b226964223a2230316132643438632d343236642d373238322d383462302d306330306531373638346131222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313032222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d376533653865646164323633222c22637265617465645f6174223a22323032372d30312d30325430333a35383a31312e3536395a222c22757064617465645f6174223a22323032372d30312d30325430333a35383a31312e3536395a227d',1798862291569,1798862291581,2109902291581,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'510dfdb3a11f6216df326732197054babe260d176d32ac7d03afc7df30d9ff27','acme','createReservation',1,X'42624da2cbe987f023e258aaca73a75aa504101ba2310168ce53a07a92a2051a',X'7b226974656d5f636f6465223a22534f4c442d4f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d48c-4284-74e0-8b82-476f5ba6d24f','01a2d48c-4284-74e0-8b82-476f5ba6d24f','completed',1,'e0efc1ad-00cb-44d0-8273-dfbeba06e7dd',NULL,NULL,NULL,NULL,0,422,'application/problem+json',NULL,NULL,X'7b2274797065223a222f70726f626c656d732f626f6f6b696e672d72656a6563746564222c227469746c65223a22426f6f6b696e672072656a6563746564222c22737461747573223a3432322c2264657461696c223a2254686520626f6f6b696e672073797374656d20726566757365642074686973207265717565737420666f7220676f6f642e2053656e64696e6720697420616761696e206769766573207468697320616e7377657220616761696e2e222c22696e7374616e6365223a222f7265736572766174696f6e732f30316132643438632d343238342d373465302d386238322d343736663562613664323466222c22636f6465223a22626f6f6b696e672d72656a6563746564222c227265747279223a226e65766572222c22726561736f6e223a22736f6c645f6f7574222c22726561736f6e5f74657874223a22546865206974656d20697320736f6c64206f75742e227d',1798862291589,1798862291601,2109902291601,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5aff4fde66bb26436024ee0d3f773cddd283bb9e2aaf16849f2dd13c12f469a2','acme','createReservation',1,X'0ff1378920149b29d7c3b6e05456e2ce139cfcc1c644b4f1c5b3b0e04a23e7bb',X'7b226974656d5f636f6465223a2244524f50222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d48c-429b-74bb-8c32-0db85288de42','01a2d48c-429b-74bb-8c32-0db85288de42','outcome_unknown',2,'878eba32-9838-4b65-acc9-38d8154de9f5',NULL,NULL,1798862291614,NULL,1,NULL,NULL,NULL,NULL,NULL,1798862291612,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a8cb308c25f80ceb9aa97ddf0a3d6c0e8f1e1a4296c4c67f46bba3dc638f5f9c','acme','createReservation',1,X'7b5c9f7443ecfebcec994f14f164eccb6d48d6827436d44189f2ff175f0a71cc',X'7b226974656d5f636f6465223a2254494d454f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d48c-42aa-72e2-b0ac-65040364818f','01a2d48c-42aa-72e2-b0ac-65040364818f','released',2,'878eba32-9838-4b65-acc9-38d8154de9f5',NULL,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798862291633,NULL,2109902302179,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'9cbf7d1bb5d2494a3e1337d075ee3bb8f51ea29f620832c28f98247d3376ac87','acme','changeReservation',1,X'15d562814e0471a6205053a86c223108385ad8fadb60ce0c900853ab92403e83',X'7b227175616e74697479223a337d',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90227d','01a2d48c-4251-7082-914a-f1f931c1404e','01a2d48c-69d1-70d5-8717-556a3b4ae65f','completed',1,'590710cb-77b2-4562-86e9-8d13f1d7f919',NULL,NULL,NULL,NULL,0,200,'application/json',NULL,'"c054818225dd78e69603c69a7019048d"',X'7b226964223a2230316132643438632d343235312d373038322d393134612d663166393331633134303465222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d623561663663353166643265222c22637265617465645f6174223a22323032372d30312d30325430333a35383a31312e3534335a222c22757064617465645f6174223a22323032372d30312d30325430333a35383a32312e3635305a227d',1798862301650,1798862301662,2109902301662,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'7ef1f4a5ba7725916efe0cf6425ee50852ccfd38f7de3f14b638dd600c05a250','acme','cancelReservation',1,X'84814d97b80fd88066d79bc49719065c3ff79b8031229f6def2195b38bc54229',X'6e756c6c',NULL,'01a2d48c-426d-7282-84b0-0c00e17684a1','01a2d48c-69ed-739c-9b40-5d90c86b081a','completed',1,'fc2af435-55c1-4919-bbea-821ecd8e8448',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798862301679,1798862301688,2109902301688,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'afc6bcf0ec0e2cecb57db683ecba501668ef3486c30d415859a6b6e2171f4aa0','acme','createReservation',1,X'0eff9b0cfeac11aff6eedc0a29d7168ac2b74b522892dde2820e5f201d464746',X'7b22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313034222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d48c-6a00-74e2-b62f-10557863cc86','01a2d48c-6a00-74e2-b62f-10557863cc86','completed',1,'f73c8430-0ce2-4e7e-aeb7-0ff24eceb7f4',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2d48c-6a00-74e2-b62f-10557863cc86','"c6583a7d22a0fd64fcfce4e59eff31d3"',X'7b226964223a2230316132643438632d366130302d373465322d623632662d313035353738363363633836222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313034222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d376338393562656263643939222c22637265617465645f6174223a22323032372d30312d30325430333a35383a32312e3730325a222c22757064617465645f6174223a22323032372d30312d30325430333a35383a32312e3730325a227d',1798862301702,1798862301714,2109902301714,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'c9a4fe9287d2146e78945bf3d0744f0815180fe9945bf5ca9db9d78d6d34cd74','acme','createReservation',1,X'b99784d5ceccac76e5fb9761acad88635f6f7e5ac1a52075ee743f85968df7c9',X'7b22636c69656e745f7265666572656e6365223a226f726465722d756e6b6e6f776e222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a2244524f50222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d48c-6a1c-75bc-935c-e27eccb3b150','01a2d48c-6a1c-75bc-935c-e27eccb3b150','outcome_unknown',2,'878eba32-9838-4b65-acc9-38d8154de9f5',NULL,NULL,1798862301734,NULL,1,NULL,NULL,NULL,NULL,NULL,1798862301729,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','createReservation',1,X'4921730fdc2fc9b157b7555fdc5dfc9d608e57401494abda838615bc9f8e9d0b',X'7b22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313035222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d48c-6a33-7475-8078-389141fd2c0a','01a2d48c-6a33-7475-8078-389141fd2c0a','completed',1,'2cd3ed6f-ba1a-40f4-9cf8-4eb6c7b7fe05',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2d48c-6a33-7475-8078-389141fd2c0a','"604aea48dc7204a5c1f16ff51e9758b1"',X'7b226964223a2230316132643438632d366133332d373437352d383037382d333839313431666432633061222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313035222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d373366333462323633323763222c22637265617465645f6174223a22323032372d30312d30325430333a35383a32312e3735335a222c22757064617465645f6174223a22323032372d30312d30325430333a35383a32312e3735335a227d',1798862301753,1798862301759,2109902301759,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'dd22b6b925ed096c871e13d68c6f6729cf12e32f86a84bf4f9d8642d8e7b3c8e','acme','cancelReservation',1,X'd285a0ba0d9d73eb6671d90e1ebeb0a865b320d0c4a2fdebb8e28d792eb111b1',X'6e756c6c',NULL,'01a2d48c-6a33-7475-8078-389141fd2c0a','01a2d48c-6a54-71b8-92b4-6250a7f7e872','completed',1,'25cd89db-234f-43e1-b29e-7b58e6bc56dd',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798862301780,1798862301787,2109902301787,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'8d1d297c41e946da8167e0fe480974c847515ed8168a8a91c4e4fd1566d24772','acme','createReservation',1,X'e11a5ba736cc57a28bd36d8ac2354c618be6cb2bd3c07e5983021d270c18bf17',X'7b22636c69656e745f7265666572656e6365223a226f726465722d3137222c226974656d5f636f6465223a22524f4f4d2d313033222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d48c-6c4f-745e-80fd-c8055e182b27','01a2d48c-6c4f-745e-80fd-c8055e182b27','completed',1,'da534d2b-64b1-4cdd-8b24-4100c6a91dde',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2d48c-6c4f-745e-80fd-c8055e182b27','"37b8b7a226822af20c0ce829c074dd6e"',X'7b226964223a2230316132643438632d366334662d373435652d383066642d633830353565313832623237222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313033222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d3137222c22626f6f6b696e675f6964223a22424b2d366235376363633166383933222c22637265617465645f6174223a22323032372d30312d30325430333a35383a32322e3238385a222c22757064617465645f6174223a22323032372d30312d30325430333a35383a32322e3238385a227d',1798862302288,1798862302299,2109902302299,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'ab89189a4cda9dc3bd3640feb96077b3fd1cc886877fc666bad1594925ecc8bd','acme','createReservation',1,X'd87c29dd964785ee6433564c5a468d1540687788714e4707c14a36577b39b2ce',X'7b226974656d5f636f6465223a22534c4f572d3630222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d48c-6c67-738f-901d-df924d726c0c','01a2d48c-6c67-738f-901d-df924d726c0c','in_progress',1,'8102812b-0ebd-4ac0-98bb-c6d5594cc5a6',1798862332312,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798862302312,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'568daaf83eff9ffd94e954bfe1cf1445f8b077a0d5fa5ff40cf709bf434ada75','acme','createReservation',1,X'c3cea9e136f478204460033dc8697ee84470950bb0a1834abcd77a6f2c6d67dc',X'7b226974656d5f636f6465223a22524f4f4d2d313036222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2d48c-7439-707f-99a2-d4b1074b4982','01a2d48c-7439-707f-99a2-d4b1074b4982','in_progress',1,'a41adb3a-08bd-4670-b065-ad284fd65454',1798862334313,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798862304313,NULL,NULL,NULL,1,1,NULL,NULL,1798862304316,NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO reservation VALUES('01a2d48c-4251-7082-914a-f1f931c1404e','acme','confirmed','ROOM-101',3,'花子',NULL,NULL,'late, "quiet"','BK-b5af6c51fd2e',2,NULL,1798862291543,1798862301650,NULL,NULL,1,1,1798862301661,'[1,1798862291543,1,null,null]');
INSERT INTO reservation VALUES('01a2d48c-426d-7282-84b0-0c00e17684a1','acme','cancelled','ROOM-102',1,'花子',NULL,NULL,'late, "quiet"','BK-7e3e8edad263',2,NULL,1798862291569,1798862301679,NULL,NULL,NULL,NULL,NULL,'[1,1798862291569,1,null,null]');
INSERT INTO reservation VALUES('01a2d48c-6a00-74e2-b62f-10557863cc86','acme','confirmed','ROOM-104',1,'花子',NULL,NULL,'late, "quiet"','BK-7c895bebcd99',1,NULL,1798862301702,1798862301702,'order-booked','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2d48c-6a33-7475-8078-389141fd2c0a','acme','cancelled','ROOM-105',1,'花子',NULL,NULL,'late, "quiet"','BK-73f34b26327c',2,NULL,1798862301753,1798862301780,'order-cancelled','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,'[1,1798862301753,1,null,null]');
INSERT INTO reservation VALUES('01a2d48c-6c4f-745e-80fd-c8055e182b27','acme','confirmed','ROOM-103',1,'花子',NULL,NULL,'late, "quiet"','BK-6b57ccc1f893',1,NULL,1798862302288,1798862302288,'order-17',NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO api_token VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be','acme','client',1798862287621,NULL);
CREATE TABLE job_run (
    job             text PRIMARY KEY NOT NULL,
    last_success_ms integer NOT NULL,
    worker          text NOT NULL
) STRICT;
INSERT INTO job_run VALUES('release-stale-leases',1798862302042,'20140-dc0a7856');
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
INSERT INTO attempt_journal VALUES(1798862291808865891,'01a2d48c-4251-7082-914a-f1f931c1404e',1,'attempt','completed',201,12,1798862291562,'19889-a32fd8e5','3e1e6ddfc75b6f51',NULL);
INSERT INTO attempt_journal VALUES(1798862291808865892,'01a2d48c-426d-7282-84b0-0c00e17684a1',1,'attempt','completed',201,11,1798862291586,'19889-a32fd8e5','6c13ac0be5199700',NULL);
INSERT INTO attempt_journal VALUES(1798862291808865893,'01a2d48c-4284-74e0-8b82-476f5ba6d24f',1,'book','refused',409,2,1798862291601,'19889-a32fd8e5',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798862291808865894,'01a2d48c-4284-74e0-8b82-476f5ba6d24f',1,'attempt','completed',NULL,8,1798862291606,'19889-a32fd8e5','1ec9d361d1eaa371',NULL);
INSERT INTO attempt_journal VALUES(1798862291808865895,'01a2d48c-429b-74bb-8c32-0db85288de42',1,'book','unknown: the connection broke',NULL,4,1798862291619,'19889-a32fd8e5',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798862291808865896,'01a2d48c-429b-74bb-8c32-0db85288de42',1,'attempt','pending',NULL,7,1798862291621,'19889-a32fd8e5','2be26f5d979d7634',NULL);
INSERT INTO attempt_journal VALUES(1798862301892838613,'01a2d48c-42aa-72e2-b0ac-65040364818f',1,'book','unknown: no response in time',NULL,10001,1798862301640,'19889-a32fd8e5',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798862301892838614,'01a2d48c-42aa-72e2-b0ac-65040364818f',1,'attempt','pending',NULL,10003,1798862301642,'19889-a32fd8e5','ec7f2f66bd38927c',NULL);
INSERT INTO attempt_journal VALUES(1798862301892838615,'01a2d48c-69d1-70d5-8717-556a3b4ae65f',1,'attempt','completed',200,16,1798862301671,'19889-a32fd8e5','0d9f2e80ac0bc975',NULL);
INSERT INTO attempt_journal VALUES(1798862301892838616,'01a2d48c-69ed-739c-9b40-5d90c86b081a',1,'attempt','completed',200,12,1798862301695,'19889-a32fd8e5','9b9861d52c7d21b4',NULL);
INSERT INTO attempt_journal VALUES(1798862301892838617,'01a2d48c-6a00-74e2-b62f-10557863cc86',1,'attempt','completed',201,16,1798862301723,'19889-a32fd8e5','f4e8bb27f36cb261',NULL);
INSERT INTO attempt_journal VALUES(1798862301892838618,'01a2d48c-6a1c-75bc-935c-e27eccb3b150',1,'book','unknown: the connection broke',NULL,5,1798862301740,'19889-a32fd8e5',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798862301892838619,'01a2d48c-6a1c-75bc-935c-e27eccb3b150',1,'attempt','pending',NULL,7,1798862301743,'19889-a32fd8e5','fb9de4e74834b50e',NULL);
INSERT INTO attempt_journal VALUES(1798862301892838620,'01a2d48c-6a33-7475-8078-389141fd2c0a',1,'attempt','completed',201,8,1798862301765,'19889-a32fd8e5','58458b06a189fe70',NULL);
INSERT INTO attempt_journal VALUES(1798862301892838621,'01a2d48c-6a54-71b8-92b4-6250a7f7e872',1,'attempt','completed',200,11,1798862301795,'19889-a32fd8e5','b9aa1c780467785f',NULL);
INSERT INTO attempt_journal VALUES(1798862302050418850,'01a2d48c-429b-74bb-8c32-0db85288de42',2,'attempt','pending',NULL,15,1798862301987,'20140-dc0a7856',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798862302050418851,'01a2d48c-6a1c-75bc-935c-e27eccb3b150',2,'attempt','pending',NULL,23,1798862301998,'20140-dc0a7856',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798862302050418852,'01a2d48c-42aa-72e2-b0ac-65040364818f',2,'attempt','pending',NULL,31,1798862302002,'20140-dc0a7856',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798862302551072424,'01a2d48c-6c4f-745e-80fd-c8055e182b27',1,'attempt','completed',201,12,1798862302307,'19889-a32fd8e5','e4ecc9b0238caf98',NULL);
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
INSERT INTO operator_action VALUES(1798862302180910488,1798862302180,'01a2d48c-42aa-72e2-b0ac-65040364818f','acme',2,'not booked','sample','operator');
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
INSERT INTO api_token_use VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be',8037717057454390963,1798862291535);
CREATE TABLE daily_count (
                    day   integer NOT NULL,
                    name  text  NOT NULL,
                    count integer NOT NULL,
                    PRIMARY KEY (day, name)
                ) STRICT;
INSERT INTO daily_count VALUES(20820,'bookings',5);
INSERT INTO daily_count VALUES(20820,'refusals/sold_out',1);
INSERT INTO daily_count VALUES(20820,'unknown outcomes',3);
INSERT INTO daily_count VALUES(20820,'unknown outcomes settled/not carried out, said an operator',1);
INSERT INTO daily_count VALUES(20820,'cancellations',2);
INSERT INTO daily_count VALUES(20820,'changes',1);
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
INSERT INTO webhook VALUES(1,'acme','http://127.0.0.1:18402/events','whsec_ypJh+ZQ7S1uEMp2nAIgqPLCYQZj+NQREmaKM1XXAHDU=',NULL,NULL,1,1798862302265,NULL,NULL);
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
INSERT INTO webhook_event VALUES(1,1,'reservation.confirmed','createReservation','01a2d48c-6c4f-745e-80fd-c8055e182b27','01a2d48c-6c4f-745e-80fd-c8055e182b27','order-17',1798862302299,0,1798862302299,NULL,NULL);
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
INSERT INTO closed_order VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','order-cancelled',1798862301766,1,NULL,1,NULL);
INSERT INTO closed_order VALUES(X'd14243be793f9faaf5586feeb5186da0cca1772210e4b163c5f110577a1a4803','acme','order-closed',1798862301800,1,NULL,1,NULL);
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
