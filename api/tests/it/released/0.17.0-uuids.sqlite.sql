PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "seaql_migrations" ( "version" varchar NOT NULL PRIMARY KEY, "applied_at" integer NOT NULL );
INSERT INTO seaql_migrations VALUES('m20261202_000001_create_idempotency_key',1799090779);
INSERT INTO seaql_migrations VALUES('m20261202_000002_create_reservation',1799090779);
INSERT INTO seaql_migrations VALUES('m20261202_000003_create_api_token',1799090779);
INSERT INTO seaql_migrations VALUES('m20261202_000004_create_job_run',1799090779);
INSERT INTO seaql_migrations VALUES('m20261202_000005_create_attempt_journal',1799090779);
INSERT INTO seaql_migrations VALUES('m20261202_000006_create_operator_action',1799090779);
INSERT INTO seaql_migrations VALUES('m20261202_000007_sort_text_by_its_bytes',1799090779);
INSERT INTO seaql_migrations VALUES('m20261217_000008_create_booking_reference',1799090779);
INSERT INTO seaql_migrations VALUES('m20261217_000009_add_trace',1799090779);
INSERT INTO seaql_migrations VALUES('m20261217_000010_create_api_token_use',1799090779);
INSERT INTO seaql_migrations VALUES('m20261220_000014_create_daily_count',1799090779);
INSERT INTO seaql_migrations VALUES('m20261220_000015_add_client_reference',1799090779);
INSERT INTO seaql_migrations VALUES('m20261220_000016_create_webhook',1799090779);
INSERT INTO seaql_migrations VALUES('m20261220_000017_check_by_function',1799090779);
INSERT INTO seaql_migrations VALUES('m20261220_000018_write_events_by_statement',1799090779);
INSERT INTO seaql_migrations VALUES('m20261220_000019_index_cancelled_reservations',1799090779);
INSERT INTO seaql_migrations VALUES('m20261225_000020_find_tables_beside_triggers',1799090779);
INSERT INTO seaql_migrations VALUES('m20261225_000021_drop_hash_indexes',1799090779);
INSERT INTO seaql_migrations VALUES('m20261225_000025_create_booking_system',1799090779);
INSERT INTO seaql_migrations VALUES('m20261225_000027_keep_events_of_disabled_webhooks',1799090779);
INSERT INTO seaql_migrations VALUES('m20261225_000029_add_extras',1799090779);
INSERT INTO seaql_migrations VALUES('m20261225_000031_add_mapping',1799090779);
INSERT INTO seaql_migrations VALUES('m20261226_000033_add_unsent_mark',1799090779);
INSERT INTO seaql_migrations VALUES('m20261226_000034_create_closed_order',1799090779);
INSERT INTO seaql_migrations VALUES('m20261226_000035_index_events_of_orders',1799090779);
INSERT INTO seaql_migrations VALUES('m20261226_000036_index_starts',1799090779);
INSERT INTO seaql_migrations VALUES('m20261226_000040_add_changed_members',1799090779);
INSERT INTO seaql_migrations VALUES('m20261226_000041_add_doubted_reference',1799090779);
INSERT INTO seaql_migrations VALUES('m20261226_000042_add_accepted',1799090779);
INSERT INTO seaql_migrations VALUES('m20261226_000044_count_events_of_refreshes',1799090779);
INSERT INTO seaql_migrations VALUES('m20261226_000045_create_failed_cancellation',1799090779);
INSERT INTO seaql_migrations VALUES('m20261226_000046_index_orders_to_review',1799090779);
INSERT INTO seaql_migrations VALUES('m20261226_000048_add_earlier_versions',1799090779);
INSERT INTO seaql_migrations VALUES('m20261228_000050_create_server_settings',1799090779);
INSERT INTO seaql_migrations VALUES('m20261228_000051_create_broken_promise',1799090779);
INSERT INTO seaql_migrations VALUES('m20261228_000052_create_waiting_key',1799090779);
INSERT INTO seaql_migrations VALUES('m20261229_000053_add_retry_accepted_for',1799090779);
INSERT INTO seaql_migrations VALUES('m20261229_000054_add_responses_to_check',1799090779);
INSERT INTO seaql_migrations VALUES('m20261230_000058_create_origin_change',1799090779);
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
INSERT INTO idempotency_key VALUES(X'843775884a5138810d73667f9cf288b56117524b65daf83e259a3e3393fcbd99','acme','createReservation',1,X'76953a499d7daa8db182258bf54393848072f08c990ad2eefd4c806cff03fc04',X'7b226974656d5f636f6465223a22524f4f4d2d31222c226e6f7465223a226c617465222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e22a-b78a-70b7-8262-30966f7b1a5d','01a2e22a-b78a-70b7-8262-30966f7b1a5d','completed',1,'4979720d-24fb-4bae-8822-9850bf9fc778',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2e22a-b78a-70b7-8262-30966f7b1a5d','"849eb319c579574d300ca19cd473c164"',X'7b226964223a2230316132653232612d623738612d373062372d383236322d333039363666376231613564222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d31222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c617465222c22626f6f6b696e675f6964223a22424b2d31222c22637265617465645f6174223a22323032372d30312d30345431393a32363a32302e3034345a222c22757064617465645f6174223a22323032372d30312d30345431393a32363a32302e3034345a227d',1799090780044,1799090780055,2110130780055,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'04c7bbb11c6a2acfa3744ae8d0cae6d0d93154191f9fbf97b1fb1ea370f442d1','acme','changeReservation',1,X'4d9cdb3e25ccb3c4959e1d267edde706dfeaa34021f7ce89323b0e062a03f9f2',X'7b22656e64735f6174223a6e756c6c2c226e6f7465223a6e756c6c2c227175616e74697479223a322c227374617274735f6174223a6e756c6c7d',X'7b226974656d5f636f6465223a22524f4f4d2d31222c227175616e74697479223a322c2272657365727665645f6279223a22e88ab1e5ad90227d','01a2e22a-b78a-70b7-8262-30966f7b1a5d','01a2e22a-b7a9-7326-9632-76e30f8f20ed','completed',1,'30eac94a-5cd5-4139-ab9d-aecc258aea99',NULL,NULL,NULL,NULL,0,200,'application/json',NULL,'"b7c0b60b07cbb08d16f16c24f0fd8e1c"',X'7b226964223a2230316132653232612d623738612d373062372d383236322d333039363666376231613564222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d31222c227175616e74697479223a322c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a6e756c6c2c22626f6f6b696e675f6964223a22424b2d31222c22637265617465645f6174223a22323032372d30312d30345431393a32363a32302e3034345a222c22757064617465645f6174223a22323032372d30312d30345431393a32363a32302e3037345a227d',1799090780074,1799090780085,2110130780085,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'f56bcc5a0d6b80b1f1e2d0c74d6c1bad74aba4d38deb4a978f3a4f9b9ff3e963','acme','createReservation',1,X'76953a499d7daa8db182258bf54393848072f08c990ad2eefd4c806cff03fc04',X'7b226974656d5f636f6465223a22524f4f4d2d31222c226e6f7465223a226c617465222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e22a-b7bc-72ba-9a22-09388d1bef18','01a2e22a-b7bc-72ba-9a22-09388d1bef18','completed',1,'cad018a9-ba24-4cd0-95e4-88fb556296cf',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2e22a-b7bc-72ba-9a22-09388d1bef18','"2f62ab51c0aa6658f2bd7a7806487d8b"',X'7b226964223a2230316132653232612d623762632d373262612d396132322d303933383864316265663138222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d31222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c617465222c22626f6f6b696e675f6964223a22424b2d32222c22637265617465645f6174223a22323032372d30312d30345431393a32363a32302e3039325a222c22757064617465645f6174223a22323032372d30312d30345431393a32363a32302e3039325a227d',1799090780092,1799090780099,2110130780099,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'1e2fb3d55565841b980eb1f536affe9c583959d7efa462dd3e116699fb035fbc','acme','createReservation',1,X'76953a499d7daa8db182258bf54393848072f08c990ad2eefd4c806cff03fc04',X'7b226974656d5f636f6465223a22524f4f4d2d31222c226e6f7465223a226c617465222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e22a-b7c9-76b4-b806-67b40194ca4d','01a2e22a-b7c9-76b4-b806-67b40194ca4d','completed',1,'55a803ee-7801-4be2-ad46-03248e4abe50',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2e22a-b7c9-76b4-b806-67b40194ca4d','"617fbb3546ac5b35e1d810504895019a"',X'7b226964223a2230316132653232612d623763392d373662342d623830362d363762343031393463613464222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d31222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c617465222c22626f6f6b696e675f6964223a22424b2d33222c22637265617465645f6174223a22323032372d30312d30345431393a32363a32302e3130355a222c22757064617465645f6174223a22323032372d30312d30345431393a32363a32302e3130355a227d',1799090780105,1799090780115,2110130780115,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'75f3b358e197db7bc7100428afe7a4d90417a03d1e369c3c099b1f2987e7f6e9','acme','createReservation',1,X'76953a499d7daa8db182258bf54393848072f08c990ad2eefd4c806cff03fc04',X'7b226974656d5f636f6465223a22524f4f4d2d31222c226e6f7465223a226c617465222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e22a-b7da-71f1-811b-044d33b687da','01a2e22a-b7da-71f1-811b-044d33b687da','released',2,'6bb93812-3248-4d55-a969-007c3f9c7f14',NULL,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1799090780122,NULL,2110130783320,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'8181f6680a23d8d9c0ed2444daa159a0f90cedaa8231bb62d677d396d55b083e','acme','createReservation',1,X'76953a499d7daa8db182258bf54393848072f08c990ad2eefd4c806cff03fc04',X'7b226974656d5f636f6465223a22524f4f4d2d31222c226e6f7465223a226c617465222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e22a-c469-737d-a888-9dc3c276a0f5','01a2e22a-c469-737d-a888-9dc3c276a0f5','completed',1,'7c018c32-a87a-4b74-9cb4-e44c8e6f9a33',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2e22a-c469-737d-a888-9dc3c276a0f5','"48ffce481e2a1424798fa89f6919abc0"',X'7b226964223a2230316132653232612d633436392d373337642d613838382d396463336332373661306635222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d31222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c617465222c22626f6f6b696e675f6964223a22424b2d34222c22637265617465645f6174223a22323032372d30312d30345431393a32363a32332e3333385a222c22757064617465645f6174223a22323032372d30312d30345431393a32363a32332e3333385a227d',1799090783338,1799090783348,2110130783348,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'4632bdfdee0ee8572c2b85c74d2790ef7e61b09a540d37630b732aa2fe1d7f3f','acme','createReservation',1,X'ae2c451523ceee079ebcc5eca318a0b91607e054b129627afc333d49a74c6f53',X'7b22636c69656e745f7265666572656e6365223a2234453033393738452d343044352d343345382d424339332d363839344135374639333234222c226974656d5f636f6465223a22524f4f4d2d31222c226e6f7465223a226c617465222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e22a-c47a-774a-a954-6d7940f6306e','01a2e22a-c47a-774a-a954-6d7940f6306e','completed',1,'cad655d8-9fe3-4429-9fed-8c8357910dce',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2e22a-c47a-774a-a954-6d7940f6306e','"cc29508a8e26fba534c2309ce6b6a934"',X'7b226964223a2230316132653232612d633437612d373734612d613935342d366437393430663633303665222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d31222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c617465222c22636c69656e745f7265666572656e6365223a2234453033393738452d343044352d343345382d424339332d363839344135374639333234222c22626f6f6b696e675f6964223a22424b2d35222c22637265617465645f6174223a22323032372d30312d30345431393a32363a32332e3335355a222c22757064617465645f6174223a22323032372d30312d30345431393a32363a32332e3335355a227d',1799090783355,1799090783363,2110130783363,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'eaab3fb081e6f3629bf4a96127fe30e553db783149db183ad9be0c9be022ed36','acme','createReservation',1,X'6fb54e529127e792d3eb78daad17451533fdb2897b150b79ab856a91a789363e',X'7b22636c69656e745f7265666572656e6365223a2235453033393738452d343044352d343345382d424339332d363839344135374639333234222c226974656d5f636f6465223a22524f4f4d2d31222c226e6f7465223a226c617465222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e22a-c48a-7254-bcc3-89ae208d97dc','01a2e22a-c48a-7254-bcc3-89ae208d97dc','completed',1,'acd7cbdd-a46d-4ae5-9c86-d31951bc45a0',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2e22a-c48a-7254-bcc3-89ae208d97dc','"275214aa898d8ddbc6633545c96297d9"',X'7b226964223a2230316132653232612d633438612d373235342d626363332d383961653230386439376463222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d31222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c617465222c22636c69656e745f7265666572656e6365223a2235453033393738452d343044352d343345382d424339332d363839344135374639333234222c22626f6f6b696e675f6964223a22424b2d36222c22637265617465645f6174223a22323032372d30312d30345431393a32363a32332e3337315a222c22757064617465645f6174223a22323032372d30312d30345431393a32363a32332e3337315a227d',1799090783371,1799090783375,2110130783375,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'5353359b35ce280425b06061204141ec5649b4aa425030d83fb25d62f01b50bf','acme','createReservation',1,X'96265912af0ea4b55cb05d8d797f713fa497c3a9079c359835a92aba3391e254',X'7b22636c69656e745f7265666572656e6365223a2235653033393738652d343064352d343365382d626339332d363839346135376639333234222c226974656d5f636f6465223a22524f4f4d2d31222c226e6f7465223a226c617465222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2e22a-c493-706d-83de-270ddf2e0721','01a2e22a-c493-706d-83de-270ddf2e0721','completed',1,'3d0285c6-8f2c-47f4-ad0a-e0aac8bc6a60',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2e22a-c493-706d-83de-270ddf2e0721','"e64e985b1fba1e41569a960589159a30"',X'7b226964223a2230316132653232612d633439332d373036642d383364652d323730646466326530373231222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d31222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c617465222c22636c69656e745f7265666572656e6365223a2235653033393738652d343064352d343365382d626339332d363839346135376639333234222c22626f6f6b696e675f6964223a22424b2d37222c22637265617465645f6174223a22323032372d30312d30345431393a32363a32332e3338305a222c22757064617465645f6174223a22323032372d30312d30345431393a32363a32332e3338305a227d',1799090783380,1799090783382,2110130783382,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO reservation VALUES('01a2e22a-b78a-70b7-8262-30966f7b1a5d','acme','confirmed','ROOM-1',2,'花子',NULL,NULL,NULL,'BK-1',2,NULL,1799090780044,1799090780074,NULL,NULL,1,9,1799090780082,'[1,1799090780044,1,null,null]');
INSERT INTO reservation VALUES('01a2e22a-b7bc-72ba-9a22-09388d1bef18','acme','confirmed','ROOM-1',1,'花子',NULL,NULL,'late','BK-2',1,NULL,1799090780092,1799090780092,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2e22a-b7c9-76b4-b806-67b40194ca4d','acme','confirmed','ROOM-1',1,'花子',NULL,NULL,'late','BK-3',1,NULL,1799090780105,1799090780105,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2e22a-c469-737d-a888-9dc3c276a0f5','acme','confirmed','ROOM-1',1,'花子',NULL,NULL,'late','BK-4',1,NULL,1799090783338,1799090783338,NULL,NULL,NULL,NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2e22a-c47a-774a-a954-6d7940f6306e','acme','confirmed','ROOM-1',1,'花子',NULL,NULL,'late','BK-5',1,NULL,1799090783355,1799090783355,'4E03978E-40D5-43E8-BC93-6894A57F9324',NULL,NULL,NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2e22a-c48a-7254-bcc3-89ae208d97dc','acme','confirmed','ROOM-1',1,'花子',NULL,NULL,'late','BK-6',1,NULL,1799090783371,1799090783371,'5E03978E-40D5-43E8-BC93-6894A57F9324',NULL,NULL,NULL,NULL,NULL);
INSERT INTO reservation VALUES('01a2e22a-c493-706d-83de-270ddf2e0721','acme','confirmed','ROOM-1',1,'花子',NULL,NULL,'late','BK-7',1,NULL,1799090783380,1799090783380,'5e03978e-40d5-43e8-bc93-6894a57f9324',NULL,NULL,NULL,NULL,NULL);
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
INSERT INTO api_token VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be','acme','client',1799090779950,NULL);
CREATE TABLE job_run (
    job             text PRIMARY KEY NOT NULL,
    last_success_ms integer NOT NULL,
    worker          text NOT NULL
) STRICT;
INSERT INTO job_run VALUES('release-stale-leases',1799090783241,'30980-2d9113e5');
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
INSERT INTO attempt_journal VALUES(1799090780309173113,'01a2e22a-b78a-70b7-8262-30966f7b1a5d',1,'attempt','completed',201,11,1799090780065,'30884-f3cbc01f','1d91553b0858e97c',NULL);
INSERT INTO attempt_journal VALUES(1799090780309173114,'01a2e22a-b7a9-7326-9632-76e30f8f20ed',1,'attempt','completed',200,12,1799090780093,'30884-f3cbc01f','f1affdd7ffbd00d1',NULL);
INSERT INTO attempt_journal VALUES(1799090780309173115,'01a2e22a-b7bc-72ba-9a22-09388d1bef18',1,'attempt','completed',201,3,1799090780105,'30884-f3cbc01f','b85d80d679116306',NULL);
INSERT INTO attempt_journal VALUES(1799090780309173116,'01a2e22a-b7c9-76b4-b806-67b40194ca4d',1,'attempt','completed',201,8,1799090780121,'30884-f3cbc01f','37a2d07a408326a6',NULL);
INSERT INTO attempt_journal VALUES(1799090780309173117,'01a2e22a-b7da-71f1-811b-044d33b687da',1,'book','unknown',500,5,1799090780134,'30884-f3cbc01f',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799090780309173118,'01a2e22a-b7da-71f1-811b-044d33b687da',1,'attempt','pending',NULL,8,1799090780137,'30884-f3cbc01f','24b2f79ef367a89a',NULL);
INSERT INTO attempt_journal VALUES(1799090783253978874,'01a2e22a-b7da-71f1-811b-044d33b687da',2,'attempt','pending',NULL,9,1799090783238,'30980-2d9113e5',NULL,NULL);
INSERT INTO attempt_journal VALUES(1799090783403776075,'01a2e22a-c469-737d-a888-9dc3c276a0f5',1,'attempt','completed',201,3,1799090783349,'30884-f3cbc01f','b1810e8333440a6a',NULL);
INSERT INTO attempt_journal VALUES(1799090783403776076,'01a2e22a-c47a-774a-a954-6d7940f6306e',1,'attempt','completed',201,7,1799090783369,'30884-f3cbc01f','512d9032fea0b612',NULL);
INSERT INTO attempt_journal VALUES(1799090783403776077,'01a2e22a-c48a-7254-bcc3-89ae208d97dc',1,'attempt','completed',201,4,1799090783378,'30884-f3cbc01f','cbb40bb1f4c4f114',NULL);
INSERT INTO attempt_journal VALUES(1799090783403776078,'01a2e22a-c493-706d-83de-270ddf2e0721',1,'attempt','completed',201,6,1799090783387,'30884-f3cbc01f','266780a981431431',NULL);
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
INSERT INTO operator_action VALUES(1799090783321943004,1799090783321,'01a2e22a-b7da-71f1-811b-044d33b687da','acme',2,'not booked','sample','uid 0');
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
INSERT INTO api_token_use VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be',6765734095618098195,1799090780035);
CREATE TABLE daily_count (
                    day   integer NOT NULL,
                    name  text  NOT NULL,
                    count integer NOT NULL,
                    PRIMARY KEY (day, name)
                ) STRICT;
INSERT INTO daily_count VALUES(20822,'bookings',7);
INSERT INTO daily_count VALUES(20822,'changes',1);
INSERT INTO daily_count VALUES(20822,'unknown outcomes',1);
INSERT INTO daily_count VALUES(20822,'unknown outcomes settled/not carried out, said an operator',1);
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
CREATE TABLE IF NOT EXISTS "booking_system" ( "id" integer NOT NULL PRIMARY KEY, "origin" text NOT NULL , mapping text) STRICT;
INSERT INTO booking_system VALUES(1,'http://127.0.0.1:48523',NULL);
CREATE TABLE closed_order (
        digest           blob PRIMARY KEY NOT NULL,
        account          text NOT NULL,
        client_reference text NOT NULL,
        closed_at_ms     integer NOT NULL,
        closings         integer NOT NULL DEFAULT 1,
        next_check_at_ms integer
    , reviewed_closings integer NOT NULL DEFAULT 0, last_closed_at_ms integer) STRICT;
INSERT INTO closed_order VALUES(X'b1d821fed79b58a17b39dc4bff06319dbfb4af7b63bab21b0e81fadcf46023b8','acme','6E03978E-40D5-43E8-BC93-6894A57F9324',1799090783388,1,NULL,1,NULL);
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
INSERT INTO server_settings VALUES(1,'http',0,0,1000,1000,311040000000,86400000,300000);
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
INSERT INTO sqlite_sequence VALUES('webhook_event',0);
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
