PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "seaql_migrations" ( "version" varchar NOT NULL PRIMARY KEY, "applied_at" integer NOT NULL );
INSERT INTO seaql_migrations VALUES('m20261202_000001_create_idempotency_key',1798671583);
INSERT INTO seaql_migrations VALUES('m20261202_000002_create_reservation',1798671583);
INSERT INTO seaql_migrations VALUES('m20261202_000003_create_api_token',1798671583);
INSERT INTO seaql_migrations VALUES('m20261202_000004_create_job_run',1798671583);
INSERT INTO seaql_migrations VALUES('m20261202_000005_create_attempt_journal',1798671583);
INSERT INTO seaql_migrations VALUES('m20261202_000006_create_operator_action',1798671583);
INSERT INTO seaql_migrations VALUES('m20261202_000007_sort_text_by_its_bytes',1798671583);
INSERT INTO seaql_migrations VALUES('m20261217_000008_create_booking_reference',1798671583);
INSERT INTO seaql_migrations VALUES('m20261217_000009_add_trace',1798671583);
INSERT INTO seaql_migrations VALUES('m20261217_000010_create_api_token_use',1798671583);
INSERT INTO seaql_migrations VALUES('m20261220_000014_create_daily_count',1798671583);
INSERT INTO seaql_migrations VALUES('m20261220_000015_add_client_reference',1798671583);
INSERT INTO seaql_migrations VALUES('m20261220_000016_create_webhook',1798671583);
INSERT INTO seaql_migrations VALUES('m20261220_000017_check_by_function',1798671583);
INSERT INTO seaql_migrations VALUES('m20261220_000018_write_events_by_statement',1798671583);
INSERT INTO seaql_migrations VALUES('m20261220_000019_index_cancelled_reservations',1798671583);
INSERT INTO seaql_migrations VALUES('m20261225_000020_find_tables_beside_triggers',1798671583);
INSERT INTO seaql_migrations VALUES('m20261225_000021_drop_hash_indexes',1798671583);
INSERT INTO seaql_migrations VALUES('m20261225_000025_create_booking_system',1798671583);
INSERT INTO seaql_migrations VALUES('m20261225_000027_keep_events_of_disabled_webhooks',1798671583);
INSERT INTO seaql_migrations VALUES('m20261225_000029_add_extras',1798671583);
INSERT INTO seaql_migrations VALUES('m20261225_000031_add_mapping',1798671583);
INSERT INTO seaql_migrations VALUES('m20261226_000033_add_unsent_mark',1798671583);
INSERT INTO seaql_migrations VALUES('m20261226_000034_create_closed_order',1798671583);
INSERT INTO seaql_migrations VALUES('m20261226_000035_index_events_of_orders',1798671583);
INSERT INTO seaql_migrations VALUES('m20261226_000036_index_starts',1798671583);
INSERT INTO seaql_migrations VALUES('m20261226_000040_add_changed_members',1798671583);
INSERT INTO seaql_migrations VALUES('m20261226_000041_add_doubted_reference',1798671583);
INSERT INTO seaql_migrations VALUES('m20261226_000042_add_accepted',1798671583);
INSERT INTO seaql_migrations VALUES('m20261226_000044_count_events_of_refreshes',1798671583);
INSERT INTO seaql_migrations VALUES('m20261226_000045_create_failed_cancellation',1798671583);
INSERT INTO seaql_migrations VALUES('m20261226_000046_index_orders_to_review',1798671583);
INSERT INTO seaql_migrations VALUES('m20261226_000048_add_earlier_versions',1798671583);
INSERT INTO seaql_migrations VALUES('m20261228_000050_create_server_settings',1798671583);
INSERT INTO seaql_migrations VALUES('m20261228_000051_create_broken_promise',1798671583);
INSERT INTO seaql_migrations VALUES('m20261228_000052_create_waiting_key',1798671583);
INSERT INTO seaql_migrations VALUES('m20261229_000053_add_retry_accepted_for',1798671583);
INSERT INTO seaql_migrations VALUES('m20261229_000054_add_responses_to_check',1798671583);
INSERT INTO seaql_migrations VALUES('m20261230_000058_create_origin_change',1798671583);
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
INSERT INTO idempotency_key VALUES(X'44d792d4482af1ca5fb1bc73e36d2e0240e70981cae1b493058f6311bc0af1e6','acme','createReservation',1,X'bce8d119b09934c3fdf9b004ef322e6336032ac77344628108eb3e5d32feff91',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c92e-48dd-70cc-a65e-7934caefb806','01a2c92e-48dd-70cc-a65e-7934caefb806','completed',1,'cc9a4d43-c04f-454f-8107-e92ce2c94381',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2c92e-48dd-70cc-a65e-7934caefb806','"2fca692f5bafb015b9214ff446fdfe5a"',X'7b226964223a2230316132633932652d343864642d373063632d613635652d373933346361656662383036222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d633462623837306638393534222c22637265617465645f6174223a22323032362d31322d33305432323a35393a34332e3436375a222c22757064617465645f6174223a22323032362d31322d33305432323a35393a34332e3436375a227d',1798671583467,1798671583507,2109711583507,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a6f1dafd2fbfd9bfd909004190a03e0c7e89673ec44bcb9b3403b76bccc6df64','acme','createReservation',1,X'1b4c005100a04d3bfe8a242072b98b5d8d325f6b8651d6bd95bad9dd9f645848',X'7b226974656d5f636f6465223a22524f4f4d2d313032222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c92e-492e-7453-9ddc-275729f90cc7','01a2c92e-492e-7453-9ddc-275729f90cc7','completed',1,'e5eb0467-8ebe-4eaa-8496-d86bc7fb0619',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2c92e-492e-7453-9ddc-275729f90cc7','"da1b0942e6b05307552704a296886853"',X'7b226964223a2230316132633932652d343932652d373435332d396464632d323735373239663930636337222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313032222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d643637326436373763666136222c22637265617465645f6174223a22323032362d31322d33305432323a35393a34332e3534395a222c22757064617465645f6174223a22323032362d31322d33305432323a35393a34332e3534395a227d',1798671583549,1798671583577,2109711583577,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'510dfdb3a11f6216df326732197054babe260d176d32ac7d03afc7df30d9ff27','acme','createReservation',1,X'42624da2cbe987f023e258aaca73a75aa504101ba2310168ce53a07a92a2051a',X'7b226974656d5f636f6465223a22534f4c442d4f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c92e-4965-765a-a9cf-5912aeffc4f3','01a2c92e-4965-765a-a9cf-5912aeffc4f3','completed',1,'866752c4-2384-4121-9e9d-dca2301057c9',NULL,NULL,NULL,NULL,0,422,'application/problem+json',NULL,NULL,X'7b2274797065223a222f70726f626c656d732f626f6f6b696e672d72656a6563746564222c227469746c65223a22426f6f6b696e672072656a6563746564222c22737461747573223a3432322c2264657461696c223a2254686520626f6f6b696e672073797374656d20726566757365642074686973207265717565737420666f7220676f6f642e2053656e64696e6720697420616761696e206769766573207468697320616e7377657220616761696e2e222c22696e7374616e6365223a222f7265736572766174696f6e732f30316132633932652d343936352d373635612d613963662d353931326165666663346633222c22636f6465223a22626f6f6b696e672d72656a6563746564222c227265747279223a226e65766572222c22726561736f6e223a22736f6c645f6f7574222c22726561736f6e5f74657874223a22546865206974656d20697320736f6c64206f75742e227d',1798671583601,1798671583627,2109711583627,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5aff4fde66bb26436024ee0d3f773cddd283bb9e2aaf16849f2dd13c12f469a2','acme','createReservation',1,X'0ff1378920149b29d7c3b6e05456e2ce139cfcc1c644b4f1c5b3b0e04a23e7bb',X'7b226974656d5f636f6465223a2244524f50222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c92e-4a3c-7481-9858-848a195b8f08','01a2c92e-4a3c-7481-9858-848a195b8f08','outcome_unknown',2,'ac8b4923-26d8-4fc2-9679-aa38503cbcdb',NULL,NULL,1798671583825,NULL,1,NULL,NULL,NULL,NULL,NULL,1798671583811,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a8cb308c25f80ceb9aa97ddf0a3d6c0e8f1e1a4296c4c67f46bba3dc638f5f9c','acme','createReservation',1,X'7b5c9f7443ecfebcec994f14f164eccb6d48d6827436d44189f2ff175f0a71cc',X'7b226974656d5f636f6465223a2254494d454f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c92e-4a79-70ab-91c5-1feecdb0b04e','01a2c92e-4a79-70ab-91c5-1feecdb0b04e','released',2,'ac8b4923-26d8-4fc2-9679-aa38503cbcdb',NULL,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798671583878,NULL,2109711611986,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'2c2ea140cd289ced05e11f8d0c23e5a871bf5581c88753ac5cd9ac6a70036555','acme','changeReservation',1,X'e327cc3f3bdecfde8e89a12d6a1e873acf117a633817d28c407c58c25b485734',X'7b227175616e74697479223a337d',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90227d','01a2c92e-48dd-70cc-a65e-7934caefb806','01a2c92e-7470-7670-87df-3d983f07fbee','completed',1,'cb3d4020-5860-471c-a85e-4ba5a7530033',NULL,NULL,NULL,NULL,0,200,'application/json',NULL,'"e7bd8e08883fba015907cd55d92db6e4"',X'7b226964223a2230316132633932652d343864642d373063632d613635652d373933346361656662383036222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d633462623837306638393534222c22637265617465645f6174223a22323032362d31322d33305432323a35393a34332e3436375a222c22757064617465645f6174223a22323032362d31322d33305432323a35393a35342e3730305a227d',1798671594700,1798671595143,2109711595143,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'42a9ca37c872eaf2cdbd00988cb9f915d99512ed8532c19022ece91fe516470c','acme','cancelReservation',1,X'f620dff6a35e182ef4e1063b2be6862d985e752af2bf1e50d41ed4f52d02e3ce',X'6e756c6c',NULL,'01a2c92e-492e-7453-9ddc-275729f90cc7','01a2c92e-77fc-75f0-9c16-b4a8b544dd82','completed',1,'ca4873da-e3cc-4f75-b9c8-b9bd10fa1073',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798671595600,1798671596095,2109711596095,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'afc6bcf0ec0e2cecb57db683ecba501668ef3486c30d415859a6b6e2171f4aa0','acme','createReservation',1,X'0eff9b0cfeac11aff6eedc0a29d7168ac2b74b522892dde2820e5f201d464746',X'7b22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313034222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c92e-7a9e-70fc-a5c7-7ee70c25c466','01a2c92e-7a9e-70fc-a5c7-7ee70c25c466','completed',1,'9e3bb3c1-bc0b-4597-a556-ac982461cca3',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2c92e-7a9e-70fc-a5c7-7ee70c25c466','"721d1f03fea83db6b68b6102118449bf"',X'7b226964223a2230316132633932652d376139652d373066632d613563372d376565373063323563343636222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313034222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d626f6f6b6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d636261656131323862623266222c22637265617465645f6174223a22323032362d31322d33305432323a35393a35362e3332335a222c22757064617465645f6174223a22323032362d31322d33305432323a35393a35362e3332335a227d',1798671596323,1798671596671,2109711596671,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'c9a4fe9287d2146e78945bf3d0744f0815180fe9945bf5ca9db9d78d6d34cd74','acme','createReservation',1,X'b99784d5ceccac76e5fb9761acad88635f6f7e5ac1a52075ee743f85968df7c9',X'7b22636c69656e745f7265666572656e6365223a226f726465722d756e6b6e6f776e222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a2244524f50222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c92e-7d45-72f1-9352-d22948c50bad','01a2c92e-7d45-72f1-9352-d22948c50bad','outcome_unknown',2,'ac8b4923-26d8-4fc2-9679-aa38503cbcdb',NULL,NULL,1798671597109,NULL,1,NULL,NULL,NULL,NULL,NULL,1798671597076,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','createReservation',1,X'4921730fdc2fc9b157b7555fdc5dfc9d608e57401494abda838615bc9f8e9d0b',X'7b22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226974656d5f636f6465223a22524f4f4d2d313035222c226d65746164617461223a7b22e5b8ad223a22313241227d2c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c92e-8006-760a-857f-27b8fc0fed93','01a2c92e-8006-760a-857f-27b8fc0fed93','completed',1,'1d9c1305-0f2b-4881-8ea3-885dd4f501b6',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2c92e-8006-760a-857f-27b8fc0fed93','"30aa4099b597e60d3a02881004316cd2"',X'7b226964223a2230316132633932652d383030362d373630612d383537662d323762386663306665643933222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313035222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d63616e63656c6c6564222c22636f6e74616374223a7b22656d61696c223a2268616e616b6f406578616d706c652e636f6d222c2270686f6e65223a222b3831203320303030302030303030227d2c226d65746164617461223a7b22e5b8ad223a22313241227d2c22626f6f6b696e675f6964223a22424b2d643766393437616238613266222c22637265617465645f6174223a22323032362d31322d33305432323a35393a35372e3735325a222c22757064617465645f6174223a22323032362d31322d33305432323a35393a35372e3735325a227d',1798671597752,1798671598170,2109711598170,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'0c0be0a33ddc2bb79be38bff6c54d150668de692067b08bc49df997fd5cc4165','acme','cancelReservation',1,X'65024d572f7e3532ac066e466a8bdbe247f4e363bc44e704d5b1b648742cadbb',X'6e756c6c',NULL,'01a2c92e-8006-760a-857f-27b8fc0fed93','01a2c92e-8510-71aa-97f8-75b4ef73c73b','completed',1,'0ca4ab0c-792a-4497-adb8-1613a890ad88',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798671598965,1798671599390,2109711599390,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'8d1d297c41e946da8167e0fe480974c847515ed8168a8a91c4e4fd1566d24772','acme','createReservation',1,X'e11a5ba736cc57a28bd36d8ac2354c618be6cb2bd3c07e5983021d270c18bf17',X'7b22636c69656e745f7265666572656e6365223a226f726465722d3137222c226974656d5f636f6465223a22524f4f4d2d313033222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c92e-cc7b-779b-952f-4064a9699337','01a2c92e-cc7b-779b-952f-4064a9699337','completed',1,'0d1e988e-f83f-442d-bcf7-8cd3f4d2c1a0',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2c92e-cc7b-779b-952f-4064a9699337','"904bbacf4de48e9d589b4d92f33769fe"',X'7b226964223a2230316132633932652d636337622d373739622d393532662d343036346139363939333337222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313033222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d3137222c22626f6f6b696e675f6964223a22424b2d353139336433306535346633222c22637265617465645f6174223a22323032362d31322d33305432333a30303a31372e3335365a222c22757064617465645f6174223a22323032362d31322d33305432333a30303a31372e3335365a227d',1798671617356,1798671617956,2109711617956,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'ab89189a4cda9dc3bd3640feb96077b3fd1cc886877fc666bad1594925ecc8bd','acme','createReservation',1,X'd87c29dd964785ee6433564c5a468d1540687788714e4707c14a36577b39b2ce',X'7b226974656d5f636f6465223a22534c4f572d3630222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c92e-d091-7679-a3dd-1fefb635f079','01a2c92e-d091-7679-a3dd-1fefb635f079','in_progress',1,'424ebbd1-661c-48cf-b0f4-f76a0072c1b4',1798671648404,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798671618404,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'568daaf83eff9ffd94e954bfe1cf1445f8b077a0d5fa5ff40cf709bf434ada75','acme','createReservation',1,X'c3cea9e136f478204460033dc8697ee84470950bb0a1834abcd77a6f2c6d67dc',X'7b226974656d5f636f6465223a22524f4f4d2d313036222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2c92e-d904-7211-a7dd-ebacbfe04bb6','01a2c92e-d904-7211-a7dd-ebacbfe04bb6','in_progress',1,'117788a0-078d-4fa2-ada4-5a977c180c9c',1798671650416,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798671620416,NULL,NULL,NULL,1,1,NULL,NULL,1798671620593,NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO reservation VALUES('01a2c92e-48dd-70cc-a65e-7934caefb806','acme','confirmed','ROOM-101',3,'花子',NULL,NULL,'late, "quiet"','BK-c4bb870f8954',2,NULL,1798671583467,1798671594700,NULL,NULL,1,1,1798671595108,'[1,1798671583467,1,null,null]');
INSERT INTO reservation VALUES('01a2c92e-492e-7453-9ddc-275729f90cc7','acme','cancelled','ROOM-102',1,'花子',NULL,NULL,'late, "quiet"','BK-d672d677cfa6',2,NULL,1798671583549,1798671595600,NULL,NULL,NULL,NULL,NULL,'[1,1798671583549,1,null,null]');
INSERT INTO reservation VALUES('01a2c92e-7a9e-70fc-a5c7-7ee70c25c466','acme','confirmed','ROOM-104',1,'花子',NULL,NULL,'late, "quiet"','BK-cbaea128bb2f',1,NULL,1798671596323,1798671596323,'order-booked','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2c92e-8006-760a-857f-27b8fc0fed93','acme','cancelled','ROOM-105',1,'花子',NULL,NULL,'late, "quiet"','BK-d7f947ab8a2f',2,NULL,1798671597752,1798671598965,'order-cancelled','{"contact":{"email":"hanako@example.com","phone":"+81 3 0000 0000"},"metadata":{"席":"12A"}}',NULL,NULL,NULL,'[1,1798671597752,1,null,null]');
INSERT INTO reservation VALUES('01a2c92e-cc7b-779b-952f-4064a9699337','acme','confirmed','ROOM-103',1,'花子',NULL,NULL,'late, "quiet"','BK-5193d30e54f3',1,NULL,1798671617356,1798671617356,'order-17',NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO api_token VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be','acme','client',1798671583303,NULL);
CREATE TABLE job_run (
    job             text PRIMARY KEY NOT NULL,
    last_success_ms integer NOT NULL,
    worker          text NOT NULL
) STRICT;
INSERT INTO job_run VALUES('release-stale-leases',1798671606720,'8419-1f29f8ae');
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
INSERT INTO attempt_journal VALUES(1798671583768249991,'01a2c92e-48dd-70cc-a65e-7934caefb806',1,'attempt','completed',201,50,1798671583530,'7122-396b97b6','ea5421f2423a0132',NULL);
INSERT INTO attempt_journal VALUES(1798671583768249992,'01a2c92e-492e-7453-9ddc-275729f90cc7',1,'attempt','completed',201,20,1798671583586,'7122-396b97b6','08e2b14e0c6df36b',NULL);
INSERT INTO attempt_journal VALUES(1798671583768249993,'01a2c92e-4965-765a-a9cf-5912aeffc4f3',1,'book','refused',409,13,1798671583627,'7122-396b97b6',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798671584049117147,'01a2c92e-4965-765a-a9cf-5912aeffc4f3',1,'attempt','completed',NULL,178,1798671583787,'7122-396b97b6','60daedaea64d152c',NULL);
INSERT INTO attempt_journal VALUES(1798671584049117148,'01a2c92e-4a3c-7481-9858-848a195b8f08',1,'book','unknown: the connection broke',NULL,16,1798671583842,'7122-396b97b6',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798671584049117149,'01a2c92e-4a3c-7481-9858-848a195b8f08',1,'attempt','pending',NULL,33,1798671583858,'7122-396b97b6','f2ae32b5bcc6b652',NULL);
INSERT INTO attempt_journal VALUES(1798671594181443540,'01a2c92e-4a79-70ab-91c5-1feecdb0b04e',1,'book','unknown: no response in time',NULL,10020,1798671593922,'7122-396b97b6',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798671594181443541,'01a2c92e-4a79-70ab-91c5-1feecdb0b04e',1,'attempt','pending',NULL,10233,1798671594135,'7122-396b97b6','e7932e1c65810276',NULL);
INSERT INTO attempt_journal VALUES(1798671595356023567,'01a2c92e-7470-7670-87df-3d983f07fbee',1,'attempt','completed',200,436,1798671595243,'7122-396b97b6','fc613dfdbca46292',NULL);
INSERT INTO attempt_journal VALUES(1798671596467579149,'01a2c92e-77fc-75f0-9c16-b4a8b544dd82',1,'attempt','completed',200,331,1798671596352,'7122-396b97b6','c20f4a5f8bcce333',NULL);
INSERT INTO attempt_journal VALUES(1798671597197177925,'01a2c92e-7a9e-70fc-a5c7-7ee70c25c466',1,'attempt','completed',201,306,1798671596987,'7122-396b97b6','137dc7cfd3259616',NULL);
INSERT INTO attempt_journal VALUES(1798671597652458456,'01a2c92e-7d45-72f1-9352-d22948c50bad',1,'book','unknown: the connection broke',NULL,231,1798671597345,'7122-396b97b6',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798671597652458457,'01a2c92e-7d45-72f1-9352-d22948c50bad',1,'attempt','pending',NULL,324,1798671597438,'7122-396b97b6','de288caa1ddd46d5',NULL);
INSERT INTO attempt_journal VALUES(1798671598439033999,'01a2c92e-8006-760a-857f-27b8fc0fed93',1,'attempt','completed',201,431,1798671598331,'7122-396b97b6','57950f12f6cdab6c',NULL);
INSERT INTO attempt_journal VALUES(1798671599663332055,'01a2c92e-8510-71aa-97f8-75b4ef73c73b',1,'attempt','completed',200,333,1798671599550,'7122-396b97b6','ac5ca2886ba61834',NULL);
INSERT INTO attempt_journal VALUES(1798671604344218021,'01a2c92e-4a79-70ab-91c5-1feecdb0b04e',2,'attempt','pending',NULL,426,1798671604055,'8419-1f29f8ae',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798671604344218022,'01a2c92e-4a3c-7481-9858-848a195b8f08',2,'attempt','pending',NULL,514,1798671604142,'8419-1f29f8ae',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798671604344218023,'01a2c92e-7d45-72f1-9352-d22948c50bad',2,'attempt','pending',NULL,573,1798671604221,'8419-1f29f8ae',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798671618699188992,'01a2c92e-cc7b-779b-952f-4064a9699337',1,'attempt','completed',201,617,1798671618438,'7122-396b97b6','e6f0861f0f53509e',NULL);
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
INSERT INTO operator_action VALUES(1798671612131854227,1798671612131,'01a2c92e-4a79-70ab-91c5-1feecdb0b04e','acme',2,'not booked','sample','operator');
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
INSERT INTO api_token_use VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be',5720544997944780204,1798671583471);
CREATE TABLE daily_count (
                    day   integer NOT NULL,
                    name  text  NOT NULL,
                    count integer NOT NULL,
                    PRIMARY KEY (day, name)
                ) STRICT;
INSERT INTO daily_count VALUES(20817,'bookings',5);
INSERT INTO daily_count VALUES(20817,'refusals/sold_out',1);
INSERT INTO daily_count VALUES(20817,'changes',1);
INSERT INTO daily_count VALUES(20817,'cancellations',2);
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
INSERT INTO webhook VALUES(1,'acme','http://127.0.0.1:60863/events','whsec_0eqHuA55D28yhehvYlEma9AAejytzBsdz+4ZPnxJuaE=',NULL,NULL,1,1798671616436,NULL,NULL);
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
INSERT INTO webhook_event VALUES(1,1,'reservation.confirmed','createReservation','01a2c92e-cc7b-779b-952f-4064a9699337','01a2c92e-cc7b-779b-952f-4064a9699337','order-17',1798671617956,0,1798671617956,NULL,NULL);
CREATE TABLE IF NOT EXISTS "booking_system" ( "id" integer NOT NULL PRIMARY KEY, "origin" text NOT NULL , mapping text) STRICT;
INSERT INTO booking_system VALUES(1,'http://127.0.0.1:43441',NULL);
CREATE TABLE closed_order (
        digest           blob PRIMARY KEY NOT NULL,
        account          text NOT NULL,
        client_reference text NOT NULL,
        closed_at_ms     integer NOT NULL,
        closings         integer NOT NULL DEFAULT 1,
        next_check_at_ms integer
    , reviewed_closings integer NOT NULL DEFAULT 0, last_closed_at_ms integer) STRICT;
INSERT INTO closed_order VALUES(X'5d8404420c8f8fa0c053accd229aa307bdeaddb19b8693e2ac4bcd192c04a55d','acme','order-cancelled',1798671598360,1,NULL,1,NULL);
INSERT INTO closed_order VALUES(X'd14243be793f9faaf5586feeb5186da0cca1772210e4b163c5f110577a1a4803','acme','order-closed',1798671599743,1,NULL,1,NULL);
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
