PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "seaql_migrations" ( "version" varchar NOT NULL PRIMARY KEY, "applied_at" integer NOT NULL );
INSERT INTO seaql_migrations VALUES('m20261202_000001_create_idempotency_key',1799524325);
INSERT INTO seaql_migrations VALUES('m20261202_000002_create_reservation',1799524325);
INSERT INTO seaql_migrations VALUES('m20261202_000003_create_api_token',1799524325);
INSERT INTO seaql_migrations VALUES('m20261202_000004_create_job_run',1799524325);
INSERT INTO seaql_migrations VALUES('m20261202_000005_create_attempt_journal',1799524325);
INSERT INTO seaql_migrations VALUES('m20261202_000006_create_operator_action',1799524325);
INSERT INTO seaql_migrations VALUES('m20261202_000007_sort_text_by_its_bytes',1799524325);
INSERT INTO seaql_migrations VALUES('m20261217_000008_create_booking_reference',1799524325);
INSERT INTO seaql_migrations VALUES('m20261217_000009_add_trace',1799524325);
INSERT INTO seaql_migrations VALUES('m20261217_000010_create_api_token_use',1799524325);
INSERT INTO seaql_migrations VALUES('m20261220_000014_create_daily_count',1799524325);
INSERT INTO seaql_migrations VALUES('m20261220_000015_add_client_reference',1799524325);
INSERT INTO seaql_migrations VALUES('m20261220_000016_create_webhook',1799524325);
INSERT INTO seaql_migrations VALUES('m20261220_000017_check_by_function',1799524325);
INSERT INTO seaql_migrations VALUES('m20261220_000018_write_events_by_statement',1799524325);
INSERT INTO seaql_migrations VALUES('m20261220_000019_index_cancelled_reservations',1799524325);
INSERT INTO seaql_migrations VALUES('m20261225_000020_find_tables_beside_triggers',1799524325);
INSERT INTO seaql_migrations VALUES('m20261225_000021_drop_hash_indexes',1799524325);
INSERT INTO seaql_migrations VALUES('m20261225_000025_create_booking_system',1799524325);
INSERT INTO seaql_migrations VALUES('m20261225_000027_keep_events_of_disabled_webhooks',1799524325);
INSERT INTO seaql_migrations VALUES('m20261225_000029_add_extras',1799524325);
INSERT INTO seaql_migrations VALUES('m20261225_000031_add_mapping',1799524325);
INSERT INTO seaql_migrations VALUES('m20261226_000033_add_unsent_mark',1799524325);
INSERT INTO seaql_migrations VALUES('m20261226_000034_create_closed_order',1799524325);
INSERT INTO seaql_migrations VALUES('m20261226_000035_index_events_of_orders',1799524325);
INSERT INTO seaql_migrations VALUES('m20261226_000036_index_starts',1799524325);
INSERT INTO seaql_migrations VALUES('m20261226_000040_add_changed_members',1799524325);
INSERT INTO seaql_migrations VALUES('m20261226_000041_add_doubted_reference',1799524325);
INSERT INTO seaql_migrations VALUES('m20261226_000042_add_accepted',1799524325);
INSERT INTO seaql_migrations VALUES('m20261226_000044_count_events_of_refreshes',1799524325);
INSERT INTO seaql_migrations VALUES('m20261226_000045_create_failed_cancellation',1799524325);
INSERT INTO seaql_migrations VALUES('m20261226_000046_index_orders_to_review',1799524325);
INSERT INTO seaql_migrations VALUES('m20261226_000048_add_earlier_versions',1799524325);
INSERT INTO seaql_migrations VALUES('m20261228_000050_create_server_settings',1799524325);
INSERT INTO seaql_migrations VALUES('m20261228_000051_create_broken_promise',1799524325);
INSERT INTO seaql_migrations VALUES('m20261228_000052_create_waiting_key',1799524325);
INSERT INTO seaql_migrations VALUES('m20261229_000053_add_retry_accepted_for',1799524325);
INSERT INTO seaql_migrations VALUES('m20261229_000054_add_responses_to_check',1799524325);
INSERT INTO seaql_migrations VALUES('m20261230_000058_create_origin_change',1799524325);
INSERT INTO seaql_migrations VALUES('m20270104_000060_add_token_source',1799524325);
INSERT INTO seaql_migrations VALUES('m20270104_000063_keep_guests_out_of_statistics',1799524325);
INSERT INTO seaql_migrations VALUES('m20270104_000064_index_events_by_state',1799524325);
INSERT INTO seaql_migrations VALUES('m20270104_000067_create_key_is_free',1799524325);
INSERT INTO seaql_migrations VALUES('m20270104_000069_add_differences',1799524325);
INSERT INTO seaql_migrations VALUES('m20270105_000070_create_origin_period',1799524325);
INSERT INTO seaql_migrations VALUES('m20270105_000072_add_change_settings',1799524325);
INSERT INTO seaql_migrations VALUES('m20270105_000074_add_refusal_words',1799524325);
INSERT INTO seaql_migrations VALUES('m20270105_000076_add_deadline',1799524325);
INSERT INTO seaql_migrations VALUES('m20270105_000078_narrow_indexes',1799524325);
INSERT INTO seaql_migrations VALUES('m20270108_000080_speed_up_order_is_open',1799524325);
INSERT INTO seaql_migrations VALUES('m20270108_000081_add_mapping_absent_after',1799524325);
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
    expires_at_ms       integer, trace text, unsent_attempt integer, unsent_version integer, unsent_failed_at_ms integer, doubted_reference text, accepted_at_ms integer, unsent_item text, parked_at_ms integer, obstacle text, was_pending integer, unchecked_refusal text, found_booking text, refusal_words text, retry_until_ms integer, unsent_cause text, unsent_order blob, unsent_rejections integer,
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
INSERT INTO idempotency_key VALUES(X'44d792d4482af1ca5fb1bc73e36d2e0240e70981cae1b493058f6311bc0af1e6','acme','createReservation',1,X'bce8d119b09934c3fdf9b004ef322e6336032ac77344628108eb3e5d32feff91',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2fc02-1965-7744-b75f-1e576f58cf59','01a2fc02-1965-7744-b75f-1e576f58cf59','completed',1,'c418169d-3561-4138-b520-d23d1bfbb51b',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2fc02-1965-7744-b75f-1e576f58cf59','"3e94051a44c261a437a7ed544aaa52c6"',X'7b226964223a2230316132666330322d313936352d373734342d623735662d316535373666353863663539222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d646634313236383737303964222c22637265617465645f6174223a22323032372d30312d30395431393a35323a30352e3733375a222c22757064617465645f6174223a22323032372d30312d30395431393a35323a30352e3733375a227d',1799524325737,1799524325751,2110564325751,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a6f1dafd2fbfd9bfd909004190a03e0c7e89673ec44bcb9b3403b76bccc6df64','acme','createReservation',1,X'1b4c005100a04d3bfe8a242072b98b5d8d325f6b8651d6bd95bad9dd9f645848',X'7b226974656d5f636f6465223a22524f4f4d2d313032222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2fc02-198d-73dd-b187-0394a0fbfc18','01a2fc02-198d-73dd-b187-0394a0fbfc18','completed',1,'cb227b14-9d10-4a51-8047-4d96af2eeeda',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2fc02-198d-73dd-b187-0394a0fbfc18','"d9c0536d17b55f3972e0f10876107843"',X'7b226964223a2230316132666330322d313938642d373364642d623138372d303339346130666266633138222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313032222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d366464393836636463623761222c22637265617465645f6174223a22323032372d30312d30395431393a35323a30352e3737355a222c22757064617465645f6174223a22323032372d30312d30395431393a35323a30352e3737355a227d',1799524325775,1799524325784,2110564325784,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'510dfdb3a11f6216df326732197054babe260d176d32ac7d03afc7df30d9ff27','acme','createReservation',1,X'42624da2cbe987f023e258aaca73a75aa504101ba2310168ce53a07a92a2051a',X'7b226974656d5f636f6465223a22534f4c442d4f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2fc02-19ae-70c0-9e87-04a277962ac7','01a2fc02-19ae-70c0-9e87-04a277962ac7','completed',1,'91f39719-c2e2-441e-8654-3ec7f7686015',NULL,NULL,NULL,NULL,0,422,'application/problem+json',NULL,NULL,X'7b2274797065223a222f70726f626c656d732f626f6f6b696e672d72656a6563746564222c227469746c65223a22426f6f6b696e672072656a6563746564222c22737461747573223a3432322c2264657461696c223a2254686520626f6f6b696e672073797374656d20726566757365642074686973207265717565737420666f7220676f6f642e2053656e64696e6720697420616761696e206769766573207468697320616e7377657220616761696e2e222c22696e7374616e6365223a222f7265736572766174696f6e732f30316132666330322d313961652d373063302d396538372d303461323737393632616337222c22636f6465223a22626f6f6b696e672d72656a6563746564222c227265747279223a226e65766572222c22726561736f6e223a22736f6c645f6f7574222c22726561736f6e5f74657874223a22546865206974656d20697320736f6c64206f75742e227d',1799524325808,1799524325816,2110564325816,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5aff4fde66bb26436024ee0d3f773cddd283bb9e2aaf16849f2dd13c12f469a2','acme','createReservation',1,X'0ff1378920149b29d7c3b6e05456e2ce139cfcc1c644b4f1c5b3b0e04a23e7bb',X'7b226974656d5f636f6465223a2244524f50222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2fc02-19cd-7129-b18f-2e84a9e15da5','01a2fc02-19cd-7129-b18f-2e84a9e15da5','outcome_unknown',2,'783fc26d-a20c-4b3e-92b0-052cf43e865d',NULL,NULL,1799524325842,NULL,1,NULL,NULL,NULL,NULL,NULL,1799524325838,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a8cb308c25f80ceb9aa97ddf0a3d6c0e8f1e1a4296c4c67f46bba3dc638f5f9c','acme','createReservation',1,X'7b5c9f7443ecfebcec994f14f164eccb6d48d6827436d44189f2ff175f0a71cc',X'7b226974656d5f636f6465223a2254494d454f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2fc02-19eb-764d-9ad1-ff13c2fe9964','01a2fc02-19eb-764d-9ad1-ff13c2fe9964','released',2,'783fc26d-a20c-4b3e-92b0-052cf43e865d',NULL,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1799524325868,NULL,2110564337051,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'2c2ea140cd289ced05e11f8d0c23e5a871bf5581c88753ac5cd9ac6a70036555','acme','changeReservation',1,X'8fcdd02846fdfd7b3a2b1c80bfeec48928248f2a4731e8751153e8fc8497389e',X'7b227175616e74697479223a337d',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90227d','01a2fc02-1965-7744-b75f-1e576f58cf59','01a2fc02-4135-70c2-9f3b-bab837bbc1dc','completed',1,'874a4eb0-e305-4324-a739-ba9bcd1a9015',NULL,NULL,NULL,NULL,0,200,'application/json',NULL,'"467090b7def1a5d4225924d37cdb15f9"',X'7b226964223a2230316132666330322d313936352d373734342d623735662d316535373666353863663539222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d646634313236383737303964222c22637265617465645f6174223a22323032372d30312d30395431393a35323a30352e3733375a222c22757064617465645f6174223a22323032372d30312d30395431393a35323a31352e3932385a227d',1799524335928,1799524335943,2110564335943,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'd5ddf3e00c8f1b886adbd44dca13030a0acc89d8d1226e244046a13d823c4083','acme','cancelReservation',1,X'f5b8798a6bbd2f717aef3e039bb6e671573bc3da648894deff5738858e4282b3',X'6e756c6c',NULL,'01a2fc02-198d-73dd-b187-0394a0fbfc18','01a2fc02-4164-7372-ba5e-b854892fb4d8','completed',1,'c2b8edf0-9519-4704-999f-5734441c0154',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1799524335975,1799524335986,2110564335986,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'afc6bcf0ec0e2cecb57db683ecba501668ef3486c30d415859a6b6e2171f4aa0','acme','createReservation',1,X'0eff9b0cfeac11aff6eedc0a29d7168ac2b74b522892dde2820e5f201d464746',X'7b22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313034222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2fc02-418c-7049-8a7c-8bdb71dbef6d','01a2fc02-418c-7049-8a7c-8bdb71dbef6d','completed',1,'1080163e-f580-4f7e-b4cc-3b64f12b8464',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2fc02-418c-7049-8a7c-8bdb71dbef6d','"5f7b53714cc8822dc48d4720b9c76835"',X'7b226964223a2230316132666330322d343138632d373034392d386137632d386264623731646265663664222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313034222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d353433623131396564626131222c22637265617465645f6174223a22323032372d30312d30395431393a35323a31362e3031365a222c22757064617465645f6174223a22323032372d30312d30395431393a35323a31362e3031365a227d',1799524336016,1799524336031,2110564336031,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'c9a4fe9287d2146e78945bf3d0744f0815180fe9945bf5ca9db9d78d6d34cd74','acme','createReservation',1,X'b99784d5ceccac76e5fb9761acad88635f6f7e5ac1a52075ee743f85968df7c9',X'7b22636c69656e745f7265666572656e6365223a226f726465722d756e6b6e6f776e222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a2244524f50222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2fc02-41b8-7574-b9bf-8c6415918f9d','01a2fc02-41b8-7574-b9bf-8c6415918f9d','outcome_unknown',2,'783fc26d-a20c-4b3e-92b0-052cf43e865d',NULL,NULL,1799524336062,NULL,1,NULL,NULL,NULL,NULL,NULL,1799524336058,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','createReservation',1,X'4921730fdc2fc9b157b7555fdc5dfc9d608e57401494abda838615bc9f8e9d0b',X'7b22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313035222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2fc02-41d8-7067-9f6a-0e94348f9702','01a2fc02-41d8-7067-9f6a-0e94348f9702','completed',1,'35fe2ca4-6182-4796-b314-1e6984133ce8',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2fc02-41d8-7067-9f6a-0e94348f9702','"40b912e9a360207d79bc5a1326bde998"',X'7b226964223a2230316132666330322d343164382d373036372d396636612d306539343334386639373032222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313035222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d623832386634353262373235222c22637265617465645f6174223a22323032372d30312d30395431393a35323a31362e3039305a222c22757064617465645f6174223a22323032372d30312d30395431393a35323a31362e3039305a227d',1799524336090,1799524336101,2110564336101,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'8bcf3b7a322dc0cbf534ccd1cd1df6c7ca109af6fd54526077a14618c5e28380','acme','cancelReservation',1,X'bf2796e8ba3c70693bed5ef525f03c8d1d4ffcd3cb915bb5c69c6a5129e7232c',X'6e756c6c',NULL,'01a2fc02-41d8-7067-9f6a-0e94348f9702','01a2fc02-420b-74ab-bdbd-8b2e482a3416','completed',1,'d821142f-e716-48a0-ae56-b33fe435f692',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1799524336140,1799524336148,2110564336148,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'8d1d297c41e946da8167e0fe480974c847515ed8168a8a91c4e4fd1566d24772','acme','createReservation',1,X'e11a5ba736cc57a28bd36d8ac2354c618be6cb2bd3c07e5983021d270c18bf17',X'7b22636c69656e745f7265666572656e6365223a226f726465722d3137222c226974656d5f636f6465223a22524f4f4d2d313033222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2fc02-4637-734f-9505-b89f050a186f','01a2fc02-4637-734f-9505-b89f050a186f','completed',1,'86277573-c314-45ad-a36b-d83ef357b955',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2fc02-4637-734f-9505-b89f050a186f','"65a8bff0ced4f19154d00b72552cc113"',X'7b226964223a2230316132666330322d343633372d373334662d393530352d623839663035306131383666222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313033222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d3137222c22626f6f6b696e675f6964223a22424b2d356630626461313738373361222c22637265617465645f6174223a22323032372d30312d30395431393a35323a31372e3231315a222c22757064617465645f6174223a22323032372d30312d30395431393a35323a31372e3231315a227d',1799524337211,1799524337223,2110564337223,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'ab89189a4cda9dc3bd3640feb96077b3fd1cc886877fc666bad1594925ecc8bd','acme','createReservation',1,X'd87c29dd964785ee6433564c5a468d1540687788714e4707c14a36577b39b2ce',X'7b226974656d5f636f6465223a22534c4f572d3630222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2fc02-4664-74f9-986d-c9a49e442082','01a2fc02-4664-74f9-986d-c9a49e442082','in_progress',1,'ce4442dd-319b-4b89-9456-dbeee9aac62a',1799524367253,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1799524337253,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'568daaf83eff9ffd94e954bfe1cf1445f8b077a0d5fa5ff40cf709bf434ada75','acme','createReservation',1,X'c3cea9e136f478204460033dc8697ee84470950bb0a1834abcd77a6f2c6d67dc',X'7b226974656d5f636f6465223a22524f4f4d2d313036222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2fc02-4a4d-73e1-8e2e-799d22d8523e','01a2fc02-4a4d-73e1-8e2e-799d22d8523e','in_progress',1,'0e985417-1bf0-471a-8ec2-3f78d59fdf1b',1799524368255,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1799524338255,NULL,NULL,NULL,1,1,NULL,NULL,1799524338261,'ROOM-106',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,X'568daaf83eff9ffd94e954bfe1cf1445f8b077a0d5fa5ff40cf709bf434ada75',NULL);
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
    updated_at_ms integer NOT NULL, client_reference text DEFAULT '', extras text, noted_changes integer, changed_members integer, changed_at_ms integer, earlier_versions text, differences text, differences_version integer, note_changed_at_ms integer, confirmed_at_ms integer,
    CONSTRAINT reservation_status CHECK (status IN ('confirmed', 'cancelled')),
    CONSTRAINT reservation_quantity CHECK (quantity BETWEEN 1 AND 2147483647),
    CONSTRAINT reservation_period CHECK (starts_at_us IS NULL OR ends_at_us IS NULL OR ends_at_us > starts_at_us),
    CONSTRAINT reservation_version CHECK (version >= 1)
) STRICT;
INSERT INTO reservation VALUES('01a2fc02-1965-7744-b75f-1e576f58cf59','acme','confirmed','ROOM-101',3,'花子',NULL,NULL,'late, "quiet"','BK-df412687709d',2,NULL,1799524325737,1799524335928,NULL,NULL,1,1,1799524335942,'[1,1799524325737,1,null,null]',NULL,2,NULL,NULL);
INSERT INTO reservation VALUES('01a2fc02-198d-73dd-b187-0394a0fbfc18','acme','cancelled','ROOM-102',1,'花子',NULL,NULL,'late, "quiet"','BK-6dd986cdcb7a',2,NULL,1799524325775,1799524335975,NULL,NULL,NULL,NULL,NULL,'[1,1799524325775,1,null,null]',NULL,NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2fc02-418c-7049-8a7c-8bdb71dbef6d','acme','confirmed','ROOM-104',1,'花子',NULL,NULL,'late, "quiet"','BK-543b119edba1',1,NULL,1799524336016,1799524336016,'order-booked','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2fc02-41d8-7067-9f6a-0e94348f9702','acme','cancelled','ROOM-105',1,'花子',NULL,NULL,'late, "quiet"','BK-b828f452b725',2,NULL,1799524336090,1799524336140,'order-cancelled','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,'[1,1799524336090,1,null,null]',NULL,NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2fc02-4637-734f-9505-b89f050a186f','acme','confirmed','ROOM-103',1,'花子',NULL,NULL,'late, "quiet"','BK-5f0bda17873a',1,NULL,1799524337211,1799524337211,'order-17',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO api_token VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be','acme','client',1799524325647,NULL,'listed');
CREATE TABLE job_run (
    job             text PRIMARY KEY NOT NULL,
    last_success_ms integer NOT NULL,
    worker          text NOT NULL
) STRICT;
INSERT INTO job_run VALUES('release-stale-leases',1799524336706,'10461-0a6d5c98');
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
INSERT INTO attempt_journal VALUES(1799524326003658710,'01a2fc02-1965-7744-b75f-1e576f58cf59',1,'attempt','completed',201,13,1799524325756,'10417-d3d16fda','3b189866a786cd1b',NULL);
INSERT INTO attempt_journal VALUES(1799524326003658711,'01a2fc02-198d-73dd-b187-0394a0fbfc18',1,'attempt','completed',201,8,1799524325788,'10417-d3d16fda','8aec39f9fbd8e7fc',NULL);
INSERT INTO attempt_journal VALUES(1799524326003658712,'01a2fc02-19ae-70c0-9e87-04a277962ac7',1,'book','refused',409,3,1799524325816,'10417-d3d16fda',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799524326003658713,'01a2fc02-19ae-70c0-9e87-04a277962ac7',1,'attempt','completed',NULL,8,1799524325820,'10417-d3d16fda','e1ba6764f6889854',NULL);
INSERT INTO attempt_journal VALUES(1799524326003658714,'01a2fc02-19cd-7129-b18f-2e84a9e15da5',1,'book','unknown: the connection broke',NULL,3,1799524325847,'10417-d3d16fda',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799524326003658715,'01a2fc02-19cd-7129-b18f-2e84a9e15da5',1,'attempt','pending',NULL,7,1799524325850,'10417-d3d16fda','7d3b03bfe87ca629',NULL);
INSERT INTO attempt_journal VALUES(1799524336129412702,'01a2fc02-19eb-764d-9ad1-ff13c2fe9964',1,'book','unknown: no response in time',NULL,10002,1799524335877,'10417-d3d16fda',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799524336129412703,'01a2fc02-19eb-764d-9ad1-ff13c2fe9964',1,'attempt','pending',NULL,10014,1799524335889,'10417-d3d16fda','f83ab0d8f28dacc1',NULL);
INSERT INTO attempt_journal VALUES(1799524336129412704,'01a2fc02-4135-70c2-9f3b-bab837bbc1dc',1,'attempt','completed',200,15,1799524335950,'10417-d3d16fda','e33e60a4f79a488b',NULL);
INSERT INTO attempt_journal VALUES(1799524336129412705,'01a2fc02-4164-7372-ba5e-b854892fb4d8',1,'attempt','completed',200,10,1799524335993,'10417-d3d16fda','66923bf654ce1cef',NULL);
INSERT INTO attempt_journal VALUES(1799524336129412706,'01a2fc02-418c-7049-8a7c-8bdb71dbef6d',1,'attempt','completed',201,13,1799524336038,'10417-d3d16fda','e69971b234b4f0e3',NULL);
INSERT INTO attempt_journal VALUES(1799524336129412707,'01a2fc02-41b8-7574-b9bf-8c6415918f9d',1,'book','unknown: the connection broke',NULL,4,1799524336069,'10417-d3d16fda',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799524336129412708,'01a2fc02-41b8-7574-b9bf-8c6415918f9d',1,'attempt','pending',NULL,7,1799524336072,'10417-d3d16fda','b006ef475684e651',NULL);
INSERT INTO attempt_journal VALUES(1799524336129412709,'01a2fc02-41d8-7067-9f6a-0e94348f9702',1,'attempt','completed',201,10,1799524336107,'10417-d3d16fda','bf81817b1faaa61c',NULL);
INSERT INTO attempt_journal VALUES(1799524336400114221,'01a2fc02-420b-74ab-bdbd-8b2e482a3416',1,'attempt','completed',200,7,1799524336152,'10417-d3d16fda','02410deb7455953d',NULL);
INSERT INTO attempt_journal VALUES(1799524336711763886,'01a2fc02-19cd-7129-b18f-2e84a9e15da5',2,'attempt','pending',NULL,14,1799524336639,'10461-0a6d5c98',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799524336711763887,'01a2fc02-41b8-7574-b9bf-8c6415918f9d',2,'attempt','pending',NULL,16,1799524336642,'10461-0a6d5c98',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799524336711763888,'01a2fc02-19eb-764d-9ad1-ff13c2fe9964',2,'attempt','pending',NULL,18,1799524336644,'10461-0a6d5c98',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799524337474156395,'01a2fc02-4637-734f-9505-b89f050a186f',1,'attempt','completed',201,11,1799524337227,'10417-d3d16fda','82e65a322adcf2ff',NULL);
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
INSERT INTO operator_action VALUES(1799524337053737037,1799524337053,'01a2fc02-19eb-764d-9ad1-ff13c2fe9964','acme',2,'not booked','sample','uid 0');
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
INSERT INTO api_token_use VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be',526932053352873681,1799524325740);
CREATE TABLE daily_count (
                    day   integer NOT NULL,
                    name  text  NOT NULL,
                    count integer NOT NULL,
                    PRIMARY KEY (day, name)
                ) STRICT;
INSERT INTO daily_count VALUES(20827,'bookings',5);
INSERT INTO daily_count VALUES(20827,'refusals/sold_out',1);
INSERT INTO daily_count VALUES(20827,'cancellations',2);
INSERT INTO daily_count VALUES(20827,'changes',1);
INSERT INTO daily_count VALUES(20827,'unknown outcomes',3);
INSERT INTO daily_count VALUES(20827,'unknown outcomes settled/not carried out, said an operator',1);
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
    , disabled_by_move_at_ms integer) STRICT;
INSERT INTO webhook VALUES(1,'acme','http://127.0.0.1:18202/events','whsec_v2ir8zbnHSetjVK68zfdtBO2RlK41EUf/YLoqxgAQdM=',NULL,NULL,1,1799524337179,NULL,NULL,NULL);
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
INSERT INTO webhook_event VALUES(1,1,'reservation.confirmed','createReservation','01a2fc02-4637-734f-9505-b89f050a186f','01a2fc02-4637-734f-9505-b89f050a186f','order-17',1799524337223,0,1799524337223,NULL,NULL);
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
INSERT INTO closed_order VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','order-cancelled',1799524336125,1,NULL,1,NULL);
INSERT INTO closed_order VALUES(X'd14243be793f9faaf5586feeb5186da0cca1772210e4b163c5f110577a1a4803','acme','order-closed',1799524336173,1,NULL,1,NULL);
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
, retry_accepted_for_ms integer, booking_partial_patch integer, booking_statuses text, deadline_after_202_ms integer, mapping_absent_after_ms integer) STRICT;
INSERT INTO server_settings VALUES(1,'http',0,0,10000,60000,311040000000,86400000,86400000,0,'',86400000,NULL);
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
CREATE TABLE origin_period (
    began_at_ms  integer PRIMARY KEY NOT NULL,
    found_in_ms  integer,
    confirmed_id text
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
CREATE INDEX idempotency_key_sent_idx ON idempotency_key (lease_until_ms) WHERE (unsent_attempt = attempt) IS NOT TRUE AND (state = 'in_progress') IS TRUE;
CREATE INDEX idempotency_key_rejected_idx ON idempotency_key (lease_until_ms) WHERE unsent_attempt = attempt AND (state = 'in_progress') IS TRUE AND unsent_rejections IS NOT NULL;
CREATE INDEX idempotency_key_unsent_age_idx ON idempotency_key (coalesce(unsent_rejections, 0), created_at_ms) WHERE unsent_attempt = attempt AND (state = 'in_progress') IS TRUE;
CREATE INDEX idempotency_key_unsent_item_idx ON idempotency_key ((unsent_rejections IS NULL), unsent_item , lease_until_ms) WHERE unsent_attempt = attempt AND (state = 'in_progress') IS TRUE AND unsent_item IS NOT NULL;
CREATE INDEX idempotency_key_unsent_limit_idx ON idempotency_key (retry_until_ms) WHERE unsent_attempt = attempt AND (state = 'in_progress') IS TRUE AND retry_until_ms IS NOT NULL;
CREATE INDEX idempotency_key_unsent_order_idx ON idempotency_key (unsent_order) WHERE unsent_attempt = attempt AND (state = 'in_progress') IS TRUE AND (operation = 'createReservation') IS TRUE;
COMMIT;
