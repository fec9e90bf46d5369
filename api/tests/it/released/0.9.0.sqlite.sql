PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "seaql_migrations" ( "version" varchar NOT NULL PRIMARY KEY, "applied_at" integer NOT NULL );
INSERT INTO seaql_migrations VALUES('m20261202_000001_create_idempotency_key',1798612917);
INSERT INTO seaql_migrations VALUES('m20261202_000002_create_reservation',1798612917);
INSERT INTO seaql_migrations VALUES('m20261202_000003_create_api_token',1798612917);
INSERT INTO seaql_migrations VALUES('m20261202_000004_create_job_run',1798612917);
INSERT INTO seaql_migrations VALUES('m20261202_000005_create_attempt_journal',1798612917);
INSERT INTO seaql_migrations VALUES('m20261202_000006_create_operator_action',1798612917);
INSERT INTO seaql_migrations VALUES('m20261202_000007_sort_text_by_its_bytes',1798612917);
INSERT INTO seaql_migrations VALUES('m20261217_000008_create_booking_reference',1798612917);
INSERT INTO seaql_migrations VALUES('m20261217_000009_add_trace',1798612917);
INSERT INTO seaql_migrations VALUES('m20261217_000010_create_api_token_use',1798612917);
INSERT INTO seaql_migrations VALUES('m20261220_000014_create_daily_count',1798612917);
INSERT INTO seaql_migrations VALUES('m20261220_000015_add_client_reference',1798612917);
INSERT INTO seaql_migrations VALUES('m20261220_000016_create_webhook',1798612917);
INSERT INTO seaql_migrations VALUES('m20261220_000017_check_by_function',1798612917);
INSERT INTO seaql_migrations VALUES('m20261220_000018_write_events_by_statement',1798612917);
INSERT INTO seaql_migrations VALUES('m20261220_000019_index_cancelled_reservations',1798612917);
INSERT INTO seaql_migrations VALUES('m20261225_000020_find_tables_beside_triggers',1798612917);
INSERT INTO seaql_migrations VALUES('m20261225_000021_drop_hash_indexes',1798612917);
INSERT INTO seaql_migrations VALUES('m20261225_000025_create_booking_system',1798612917);
INSERT INTO seaql_migrations VALUES('m20261225_000027_keep_events_of_disabled_webhooks',1798612917);
INSERT INTO seaql_migrations VALUES('m20261225_000029_add_extras',1798612917);
INSERT INTO seaql_migrations VALUES('m20261225_000031_add_mapping',1798612917);
INSERT INTO seaql_migrations VALUES('m20261226_000033_add_unsent_mark',1798612917);
INSERT INTO seaql_migrations VALUES('m20261226_000034_create_closed_order',1798612917);
INSERT INTO seaql_migrations VALUES('m20261226_000035_index_events_of_orders',1798612917);
INSERT INTO seaql_migrations VALUES('m20261226_000036_index_starts',1798612917);
INSERT INTO seaql_migrations VALUES('m20261226_000040_add_changed_members',1798612917);
INSERT INTO seaql_migrations VALUES('m20261226_000041_add_doubted_reference',1798612917);
INSERT INTO seaql_migrations VALUES('m20261226_000042_add_accepted',1798612917);
INSERT INTO seaql_migrations VALUES('m20261226_000044_count_events_of_refreshes',1798612917);
INSERT INTO seaql_migrations VALUES('m20261226_000045_create_failed_cancellation',1798612917);
INSERT INTO seaql_migrations VALUES('m20261226_000046_index_orders_to_review',1798612917);
INSERT INTO seaql_migrations VALUES('m20261226_000048_add_earlier_versions',1798612917);
INSERT INTO seaql_migrations VALUES('m20261228_000050_create_server_settings',1798612917);
INSERT INTO seaql_migrations VALUES('m20261228_000051_create_broken_promise',1798612917);
INSERT INTO seaql_migrations VALUES('m20261228_000052_create_waiting_key',1798612917);
INSERT INTO seaql_migrations VALUES('m20261229_000053_add_retry_accepted_for',1798612917);
INSERT INTO seaql_migrations VALUES('m20261229_000054_add_responses_to_check',1798612917);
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
INSERT INTO idempotency_key VALUES(X'44d792d4482af1ca5fb1bc73e36d2e0240e70981cae1b493058f6311bc0af1e6','acme','createReservation',1,X'bce8d119b09934c3fdf9b004ef322e6336032ac77344628108eb3e5d32feff91',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c5af-3be5-7612-975a-cc006390c276','01a2c5af-3be5-7612-975a-cc006390c276','completed',1,'be6b9cf9-8d99-4d37-9740-a02f4bb6c9eb',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2c5af-3be5-7612-975a-cc006390c276','"9b7ef768d5b56a34c7e13adb6d84aca3"',X'7b226964223a2230316132633561662d336265352d373631322d393735612d636330303633393063323736222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d323931386463653930353965222c22637265617465645f6174223a22323032362d31322d33305430363a34323a30352e3431385a222c22757064617465645f6174223a22323032362d31322d33305430363a34323a30352e3431385a227d',1798612925418,1798612925451,2109652925451,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a6f1dafd2fbfd9bfd909004190a03e0c7e89673ec44bcb9b3403b76bccc6df64','acme','createReservation',1,X'1b4c005100a04d3bfe8a242072b98b5d8d325f6b8651d6bd95bad9dd9f645848',X'7b226974656d5f636f6465223a22524f4f4d2d313032222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c5af-3c1d-7686-9666-7be9e0e35321','01a2c5af-3c1d-7686-9666-7be9e0e35321','completed',1,'dc763a78-aad8-4196-974d-49f441b69675',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2c5af-3c1d-7686-9666-7be9e0e35321','"75d6244157439a969ee1653e2432c071"',X'7b226964223a2230316132633561662d336331642d373638362d393636362d376265396530653335333231222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313032222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d393731663336383461326136222c22637265617465645f6174223a22323032362d31322d33305430363a34323a30352e3437345a222c22757064617465645f6174223a22323032362d31322d33305430363a34323a30352e3437345a227d',1798612925474,1798612925484,2109652925484,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'510dfdb3a11f6216df326732197054babe260d176d32ac7d03afc7df30d9ff27','acme','createReservation',1,X'42624da2cbe987f023e258aaca73a75aa504101ba2310168ce53a07a92a2051a',X'7b226974656d5f636f6465223a22534f4c442d4f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c5af-3c35-76a8-b0b0-c4191e120e5b','01a2c5af-3c35-76a8-b0b0-c4191e120e5b','completed',1,'cd581528-7693-4c40-966e-6f72e4b08b38',NULL,NULL,NULL,NULL,0,422,'application/problem+json',NULL,NULL,X'7b2274797065223a222f70726f626c656d732f626f6f6b696e672d72656a6563746564222c227469746c65223a22426f6f6b696e672072656a6563746564222c22737461747573223a3432322c2264657461696c223a2254686520626f6f6b696e672073797374656d20726566757365642074686973207265717565737420666f7220676f6f642e2053656e64696e6720697420616761696e206769766573207468697320616e7377657220616761696e2e222c22696e7374616e6365223a222f7265736572766174696f6e732f30316132633561662d336333352d373661382d623062302d633431393165313230653562222c22636f6465223a22626f6f6b696e672d72656a6563746564222c227265747279223a226e65766572222c22726561736f6e223a22736f6c645f6f7574222c22726561736f6e5f74657874223a22546865206974656d20697320736f6c64206f75742e227d',1798612925498,1798612925517,2109652925517,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5aff4fde66bb26436024ee0d3f773cddd283bb9e2aaf16849f2dd13c12f469a2','acme','createReservation',1,X'0ff1378920149b29d7c3b6e05456e2ce139cfcc1c644b4f1c5b3b0e04a23e7bb',X'7b226974656d5f636f6465223a2244524f50222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c5af-3c5e-71b5-bc62-90e47f3236fe','01a2c5af-3c5e-71b5-bc62-90e47f3236fe','outcome_unknown',2,'71bb1d72-b777-4bc7-8337-454e497475d3',NULL,NULL,1798612925554,NULL,1,NULL,NULL,NULL,NULL,NULL,1798612925539,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a8cb308c25f80ceb9aa97ddf0a3d6c0e8f1e1a4296c4c67f46bba3dc638f5f9c','acme','createReservation',1,X'7b5c9f7443ecfebcec994f14f164eccb6d48d6827436d44189f2ff175f0a71cc',X'7b226974656d5f636f6465223a2254494d454f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c5af-3c8c-7312-a1b5-d0aefe272939','01a2c5af-3c8c-7312-a1b5-d0aefe272939','released',2,'71bb1d72-b777-4bc7-8337-454e497475d3',NULL,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798612925586,NULL,2109652936720,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'2c2ea140cd289ced05e11f8d0c23e5a871bf5581c88753ac5cd9ac6a70036555','acme','changeReservation',1,X'97c1754407625145e4f5b0474cdbc0c6708b7d215062c526cb400ab4cc46f1b9',X'7b227175616e74697479223a337d',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90227d','01a2c5af-3be5-7612-975a-cc006390c276','01a2c5af-63cb-73f0-a1e6-f86df41d642f','completed',1,'391fa612-5f0b-424c-8cd6-6f91f2bd794d',NULL,NULL,NULL,NULL,0,200,'application/json',NULL,'"556177c0ca3ee64fb2fbd6d654823a5b"',X'7b226964223a2230316132633561662d336265352d373631322d393735612d636330303633393063323736222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d323931386463653930353965222c22637265617465645f6174223a22323032362d31322d33305430363a34323a30352e3431385a222c22757064617465645f6174223a22323032362d31322d33305430363a34323a31352e3633315a227d',1798612935631,1798612935657,2109652935657,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'4b6e31d677961866907b7c36ee5b6f7c9ced58b928aa3cffaf5060afbfaaae70','acme','cancelReservation',1,X'8d6df3e658a360d483f02020704411f1ed3dbf89308a9fe54d1addbadb80102d',X'6e756c6c',NULL,'01a2c5af-3c1d-7686-9666-7be9e0e35321','01a2c5af-6407-70a4-9b42-5b516760b772','completed',1,'47aaede6-f47b-4f05-b1db-d8fe33776507',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798612935691,1798612935715,2109652935715,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'afc6bcf0ec0e2cecb57db683ecba501668ef3486c30d415859a6b6e2171f4aa0','acme','createReservation',1,X'0eff9b0cfeac11aff6eedc0a29d7168ac2b74b522892dde2820e5f201d464746',X'7b22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313034222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c5af-6432-747b-b8af-5c91bfd226c8','01a2c5af-6432-747b-b8af-5c91bfd226c8','completed',1,'cfda04a7-eedd-4656-a71a-a3d79e1eab18',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2c5af-6432-747b-b8af-5c91bfd226c8','"f97b31028e03326deade2cfc08c3ed55"',X'7b226964223a2230316132633561662d363433322d373437622d623861662d356339316266643232366338222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313034222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d333061386462666362633437222c22637265617465645f6174223a22323032362d31322d33305430363a34323a31352e3733355a222c22757064617465645f6174223a22323032362d31322d33305430363a34323a31352e3733355a227d',1798612935735,1798612935764,2109652935764,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'c9a4fe9287d2146e78945bf3d0744f0815180fe9945bf5ca9db9d78d6d34cd74','acme','createReservation',1,X'b99784d5ceccac76e5fb9761acad88635f6f7e5ac1a52075ee743f85968df7c9',X'7b22636c69656e745f7265666572656e6365223a226f726465722d756e6b6e6f776e222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a2244524f50222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c5af-6460-70ef-95a5-fc04b1babbdb','01a2c5af-6460-70ef-95a5-fc04b1babbdb','outcome_unknown',2,'71bb1d72-b777-4bc7-8337-454e497475d3',NULL,NULL,1798612935788,NULL,1,NULL,NULL,NULL,NULL,NULL,1798612935782,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','createReservation',1,X'4921730fdc2fc9b157b7555fdc5dfc9d608e57401494abda838615bc9f8e9d0b',X'7b22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313035222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c5af-6484-7633-9518-19119384852b','01a2c5af-6484-7633-9518-19119384852b','completed',1,'a285d4e9-708d-4082-b04b-14eaa71e61d3',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2c5af-6484-7633-9518-19119384852b','"2fb8db6df8cb897697b922ad7fd37f6e"',X'7b226964223a2230316132633561662d363438342d373633332d393531382d313931313933383438353262222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313035222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d656532613835343966653764222c22637265617465645f6174223a22323032362d31322d33305430363a34323a31352e3831385a222c22757064617465645f6174223a22323032362d31322d33305430363a34323a31352e3831385a227d',1798612935818,1798612935845,2109652935845,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'f7a4ace7884eeea2072caeecc149dc75789d33d00e9d0506ea864212fcdaa2b5','acme','cancelReservation',1,X'8de75b8d71d03ca815ef60c6c3c6a7336519d48559e91f6da3101996e732570c',X'6e756c6c',NULL,'01a2c5af-6484-7633-9518-19119384852b','01a2c5af-64e1-707a-8d9d-23422ef15d66','completed',1,'a1af19ff-a486-45e8-8331-c5889bc3c251',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798612935906,1798612935922,2109652935922,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'8d1d297c41e946da8167e0fe480974c847515ed8168a8a91c4e4fd1566d24772','acme','createReservation',1,X'e11a5ba736cc57a28bd36d8ac2354c618be6cb2bd3c07e5983021d270c18bf17',X'7b22636c69656e745f7265666572656e6365223a226f726465722d3137222c226974656d5f636f6465223a22524f4f4d2d313033222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c5af-691b-77f3-b61b-03a77bdfd2e3','01a2c5af-691b-77f3-b61b-03a77bdfd2e3','completed',1,'640b85af-c4da-42ac-883b-21136a4d6832',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2c5af-691b-77f3-b61b-03a77bdfd2e3','"d0769fda0c4dae80eb2a9ebf1d64e52f"',X'7b226964223a2230316132633561662d363931622d373766332d623631622d303361373762646664326533222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313033222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d3137222c22626f6f6b696e675f6964223a22424b2d623135343731396333653266222c22637265617465645f6174223a22323032362d31322d33305430363a34323a31362e3938385a222c22757064617465645f6174223a22323032362d31322d33305430363a34323a31362e3938385a227d',1798612936988,1798612936998,2109652936998,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'ab89189a4cda9dc3bd3640feb96077b3fd1cc886877fc666bad1594925ecc8bd','acme','createReservation',1,X'd87c29dd964785ee6433564c5a468d1540687788714e4707c14a36577b39b2ce',X'7b226974656d5f636f6465223a22534c4f572d3630222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c5af-6937-765b-851c-2e0498113cfe','01a2c5af-6937-765b-851c-2e0498113cfe','in_progress',1,'6f831c74-8ffe-4662-ae3d-09f2f6c55b6a',1798612967015,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798612937015,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'568daaf83eff9ffd94e954bfe1cf1445f8b077a0d5fa5ff40cf709bf434ada75','acme','createReservation',1,X'c3cea9e136f478204460033dc8697ee84470950bb0a1834abcd77a6f2c6d67dc',X'7b226974656d5f636f6465223a22524f4f4d2d313036222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c5af-6f15-71b1-a1be-da26c4d7d606','01a2c5af-6f15-71b1-a1be-da26c4d7d606','in_progress',1,'d51ec029-89de-4ed3-b7c9-194a2364df87',1798612968522,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798612938522,NULL,NULL,NULL,1,1,NULL,NULL,1798612938529,NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO reservation VALUES('01a2c5af-3be5-7612-975a-cc006390c276','acme','confirmed','ROOM-101',3,'花子',NULL,NULL,'late, "quiet"','BK-2918dce9059e',2,NULL,1798612925418,1798612935631,NULL,NULL,1,1,1798612935656,'[1,1798612925418,1,null,null]');
INSERT INTO reservation VALUES('01a2c5af-3c1d-7686-9666-7be9e0e35321','acme','cancelled','ROOM-102',1,'花子',NULL,NULL,'late, "quiet"','BK-971f3684a2a6',2,NULL,1798612925474,1798612935691,NULL,NULL,NULL,NULL,NULL,'[1,1798612925474,1,null,null]');
INSERT INTO reservation VALUES('01a2c5af-6432-747b-b8af-5c91bfd226c8','acme','confirmed','ROOM-104',1,'花子',NULL,NULL,'late, "quiet"','BK-30a8dbfcbc47',1,NULL,1798612935735,1798612935735,'order-booked','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2c5af-6484-7633-9518-19119384852b','acme','cancelled','ROOM-105',1,'花子',NULL,NULL,'late, "quiet"','BK-ee2a8549fe7d',2,NULL,1798612935818,1798612935906,'order-cancelled','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,'[1,1798612935818,1,null,null]');
INSERT INTO reservation VALUES('01a2c5af-691b-77f3-b61b-03a77bdfd2e3','acme','confirmed','ROOM-103',1,'花子',NULL,NULL,'late, "quiet"','BK-b154719c3e2f',1,NULL,1798612936988,1798612936988,'order-17',NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO api_token VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be','acme','client',1798612917677,NULL);
CREATE TABLE job_run (
    job             text PRIMARY KEY NOT NULL,
    last_success_ms integer NOT NULL,
    worker          text NOT NULL
) STRICT;
INSERT INTO job_run VALUES('release-stale-leases',1798612936474,'24296-92e25028');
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
INSERT INTO attempt_journal VALUES(1798612925702043040,'01a2c5af-3be5-7612-975a-cc006390c276',1,'attempt','completed',201,31,1798612925468,'23427-dca00e40','ee73aae604bceefe',NULL);
INSERT INTO attempt_journal VALUES(1798612925702043041,'01a2c5af-3c1d-7686-9666-7be9e0e35321',1,'attempt','completed',201,9,1798612925496,'23427-dca00e40','cdc8c53a99f25ea3',NULL);
INSERT INTO attempt_journal VALUES(1798612925702043042,'01a2c5af-3c35-76a8-b0b0-c4191e120e5b',1,'book','refused',409,11,1798612925519,'23427-dca00e40',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798612925702043043,'01a2c5af-3c35-76a8-b0b0-c4191e120e5b',1,'attempt','completed',NULL,20,1798612925528,'23427-dca00e40','c36846831b8be2f4',NULL);
INSERT INTO attempt_journal VALUES(1798612925702043044,'01a2c5af-3c5e-71b5-bc62-90e47f3236fe',1,'book','unknown: the connection broke',NULL,8,1798612925564,'23427-dca00e40',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798612925702043045,'01a2c5af-3c5e-71b5-bc62-90e47f3236fe',1,'attempt','pending',NULL,20,1798612925576,'23427-dca00e40','ed87d98d57588bd8',NULL);
INSERT INTO attempt_journal VALUES(1798612935851242436,'01a2c5af-3c8c-7312-a1b5-d0aefe272939',1,'book','unknown: no response in time',NULL,10002,1798612935599,'23427-dca00e40',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798612935851242437,'01a2c5af-3c8c-7312-a1b5-d0aefe272939',1,'attempt','pending',NULL,10011,1798612935608,'23427-dca00e40','d330d2f164eba91d',NULL);
INSERT INTO attempt_journal VALUES(1798612935851242438,'01a2c5af-63cb-73f0-a1e6-f86df41d642f',1,'attempt','completed',200,27,1798612935672,'23427-dca00e40','7a2de29d1d315a67',NULL);
INSERT INTO attempt_journal VALUES(1798612935851242439,'01a2c5af-6407-70a4-9b42-5b516760b772',1,'attempt','completed',200,15,1798612935724,'23427-dca00e40','f8bc70da2e384345',NULL);
INSERT INTO attempt_journal VALUES(1798612935851242440,'01a2c5af-6432-747b-b8af-5c91bfd226c8',1,'attempt','completed',201,24,1798612935768,'23427-dca00e40','68c5947dc35066fb',NULL);
INSERT INTO attempt_journal VALUES(1798612935851242441,'01a2c5af-6460-70ef-95a5-fc04b1babbdb',1,'book','unknown: the connection broke',NULL,10,1798612935799,'23427-dca00e40',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798612935851242442,'01a2c5af-6460-70ef-95a5-fc04b1babbdb',1,'attempt','pending',NULL,14,1798612935803,'23427-dca00e40','f5973b1d4e9f9ae5',NULL);
INSERT INTO attempt_journal VALUES(1798612935851242443,'01a2c5af-6484-7633-9518-19119384852b',1,'attempt','completed',201,20,1798612935850,'23427-dca00e40','b5928f6561ea85f7',NULL);
INSERT INTO attempt_journal VALUES(1798612936175296643,'01a2c5af-64e1-707a-8d9d-23422ef15d66',1,'attempt','completed',200,12,1798612935928,'23427-dca00e40','4b48baf8dbc6723d',NULL);
INSERT INTO attempt_journal VALUES(1798612936487134267,'01a2c5af-3c5e-71b5-bc62-90e47f3236fe',2,'attempt','pending',NULL,36,1798612936364,'24296-92e25028',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798612936487134268,'01a2c5af-6460-70ef-95a5-fc04b1babbdb',2,'attempt','pending',NULL,47,1798612936371,'24296-92e25028',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798612936487134269,'01a2c5af-3c8c-7312-a1b5-d0aefe272939',2,'attempt','pending',NULL,47,1798612936376,'24296-92e25028',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798612937250936403,'01a2c5af-691b-77f3-b61b-03a77bdfd2e3',1,'attempt','completed',201,16,1798612937007,'23427-dca00e40','6724e7158d9b0db6',NULL);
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
INSERT INTO operator_action VALUES(1798612936727024055,1798612936727,'01a2c5af-3c8c-7312-a1b5-d0aefe272939','acme',2,'not booked','sample','operator');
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
INSERT INTO api_token_use VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be',7161837370723429159,1798612925430);
CREATE TABLE daily_count (
                    day   integer NOT NULL,
                    name  text  NOT NULL,
                    count integer NOT NULL,
                    PRIMARY KEY (day, name)
                ) STRICT;
INSERT INTO daily_count VALUES(20817,'bookings',5);
INSERT INTO daily_count VALUES(20817,'refusals/sold_out',1);
INSERT INTO daily_count VALUES(20817,'cancellations',2);
INSERT INTO daily_count VALUES(20817,'changes',1);
INSERT INTO daily_count VALUES(20817,'unknown outcomes',3);
INSERT INTO daily_count VALUES(20817,'unknown outcomes settled/not carried out, said an operator',1);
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
INSERT INTO webhook VALUES(1,'acme','http://127.0.0.1:18412/events','whsec_HvzVcwcGhSfqYZprjSgIOMfIQxXuf3ZWEmwaD/TqAjc=',NULL,NULL,1,1798612936950,NULL,NULL);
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
INSERT INTO webhook_event VALUES(1,1,'reservation.confirmed','createReservation','01a2c5af-691b-77f3-b61b-03a77bdfd2e3','01a2c5af-691b-77f3-b61b-03a77bdfd2e3','order-17',1798612936998,0,1798612936998,NULL,NULL);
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
INSERT INTO closed_order VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','order-cancelled',1798612935863,1,NULL,1,NULL);
INSERT INTO closed_order VALUES(X'd14243be793f9faaf5586feeb5186da0cca1772210e4b163c5f110577a1a4803','acme','order-closed',1798612935942,1,NULL,1,NULL);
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
