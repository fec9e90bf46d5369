PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "seaql_migrations" ( "version" varchar NOT NULL PRIMARY KEY, "applied_at" integer NOT NULL );
INSERT INTO seaql_migrations VALUES('m20261202_000001_create_idempotency_key',1798224425);
INSERT INTO seaql_migrations VALUES('m20261202_000002_create_reservation',1798224425);
INSERT INTO seaql_migrations VALUES('m20261202_000003_create_api_token',1798224425);
INSERT INTO seaql_migrations VALUES('m20261202_000004_create_job_run',1798224425);
INSERT INTO seaql_migrations VALUES('m20261202_000005_create_attempt_journal',1798224425);
INSERT INTO seaql_migrations VALUES('m20261202_000006_create_operator_action',1798224425);
INSERT INTO seaql_migrations VALUES('m20261202_000007_sort_text_by_its_bytes',1798224425);
INSERT INTO seaql_migrations VALUES('m20261217_000008_create_booking_reference',1798224425);
INSERT INTO seaql_migrations VALUES('m20261217_000009_add_trace',1798224425);
INSERT INTO seaql_migrations VALUES('m20261217_000010_create_api_token_use',1798224425);
INSERT INTO seaql_migrations VALUES('m20261220_000014_create_daily_count',1798224425);
INSERT INTO seaql_migrations VALUES('m20261220_000015_add_client_reference',1798224425);
INSERT INTO seaql_migrations VALUES('m20261220_000016_create_webhook',1798224425);
INSERT INTO seaql_migrations VALUES('m20261220_000017_check_by_function',1798224425);
INSERT INTO seaql_migrations VALUES('m20261220_000018_write_events_by_statement',1798224425);
INSERT INTO seaql_migrations VALUES('m20261220_000019_index_cancelled_reservations',1798224425);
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
    expires_at_ms       integer, trace text,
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
INSERT INTO idempotency_key VALUES(X'44d792d4482af1ca5fb1bc73e36d2e0240e70981cae1b493058f6311bc0af1e6','acme','createReservation',1,X'bce8d119b09934c3fdf9b004ef322e6336032ac77344628108eb3e5d32feff91',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2ae87-3693-71f9-b553-a3b82dbfe7d1','01a2ae87-3693-71f9-b553-a3b82dbfe7d1','completed',1,'bd75f22d-92a2-41d7-804a-ecb639076c6e',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2ae87-3693-71f9-b553-a3b82dbfe7d1','"4cf1e2aa4d7e01d0241c6af6db0279bb"',X'7b226964223a2230316132616538372d333639332d373166392d623535332d613362383264626665376431222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d656534656531623765306430222c22637265617465645f6174223a22323032362d31322d32355431383a34373a30362e3634375a222c22757064617465645f6174223a22323032362d31322d32355431383a34373a30362e3634375a227d',1798224426647,1798224426670,2109264426670,NULL);
INSERT INTO idempotency_key VALUES(X'9cbf7d1bb5d2494a3e1337d075ee3bb8f51ea29f620832c28f98247d3376ac87','acme','changeReservation',1,X'b33921cd9b7c957ad9b8b2b5764a57d4fae1e9aa5b0724f61fd64cb7de2205f0',X'7b227175616e74697479223a337d',X'7b226974656d5f636f6465223a22524f4f4d2d313031222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90227d','01a2ae87-3693-71f9-b553-a3b82dbfe7d1','01a2ae87-399e-70ff-8bcd-9c0305e2d3cc','completed',1,'57eb2db1-8f57-4633-bb62-795ff64e2acb',NULL,NULL,NULL,NULL,0,200,'application/json',NULL,'"bf8f4a5233db866d483ae8489d0f2154"',X'7b226964223a2230316132616538372d333639332d373166392d623535332d613362383264626665376431222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313031222c227175616e74697479223a332c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d656534656531623765306430222c22637265617465645f6174223a22323032362d31322d32355431383a34373a30362e3634375a222c22757064617465645f6174223a22323032362d31322d32355431383a34373a30372e3432335a227d',1798224427423,1798224427480,2109264427480,NULL);
INSERT INTO idempotency_key VALUES(X'a6f1dafd2fbfd9bfd909004190a03e0c7e89673ec44bcb9b3403b76bccc6df64','acme','createReservation',1,X'1b4c005100a04d3bfe8a242072b98b5d8d325f6b8651d6bd95bad9dd9f645848',X'7b226974656d5f636f6465223a22524f4f4d2d313032222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2ae87-3a2b-7459-8e37-d367dd7e0a8a','01a2ae87-3a2b-7459-8e37-d367dd7e0a8a','completed',1,'f86f551a-337b-47a6-a9de-8869c026f6a2',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2ae87-3a2b-7459-8e37-d367dd7e0a8a','"f9ea0f51d65b5708b4e71a9b620a31f4"',X'7b226964223a2230316132616538372d336132622d373435392d386533372d643336376464376530613861222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313032222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22626f6f6b696e675f6964223a22424b2d393730643030653836333633222c22637265617465645f6174223a22323032362d31322d32355431383a34373a30372e3536335a222c22757064617465645f6174223a22323032362d31322d32355431383a34373a30372e3536335a227d',1798224427563,1798224427587,2109264427587,NULL);
INSERT INTO idempotency_key VALUES(X'39312b300f0875a3d3ac4c9bc25595ab4ddd1ef240fe5e683b14394c1faff51b','acme','cancelReservation',1,X'696b962a8d6d3ddd646358c5c33e1c5f373d14e928562b6a028cbf5cf0b56018',X'6e756c6c',NULL,'01a2ae87-3a2b-7459-8e37-d367dd7e0a8a','01a2ae87-3d8f-7552-b85c-0c137a79bdc6','completed',1,'7d2244ba-ecf9-442f-87ac-4bd8db7ae401',NULL,NULL,NULL,NULL,0,204,NULL,NULL,NULL,X'',1798224428440,1798224428448,2109264428448,NULL);
INSERT INTO idempotency_key VALUES(X'510dfdb3a11f6216df326732197054babe260d176d32ac7d03afc7df30d9ff27','acme','createReservation',1,X'42624da2cbe987f023e258aaca73a75aa504101ba2310168ce53a07a92a2051a',X'7b226974656d5f636f6465223a22534f4c442d4f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2ae87-3df1-71aa-9e76-e4e524d94e31','01a2ae87-3df1-71aa-9e76-e4e524d94e31','completed',1,'397b5d90-b22e-4f44-90b4-ec8fd4d92cfa',NULL,NULL,NULL,NULL,0,422,'application/problem+json',NULL,NULL,X'7b2274797065223a222f70726f626c656d732f626f6f6b696e672d72656a6563746564222c227469746c65223a22426f6f6b696e672072656a6563746564222c22737461747573223a3432322c2264657461696c223a2254686520626f6f6b696e672073797374656d20726566757365642074686973207265717565737420666f7220676f6f642e2053656e64696e6720697420616761696e206769766573207468697320616e7377657220616761696e2e222c22696e7374616e6365223a222f7265736572766174696f6e732f30316132616538372d336466312d373161612d396537362d653465353234643934653331222c22636f6465223a22626f6f6b696e672d72656a6563746564222c227265747279223a226e65766572222c22726561736f6e223a22736f6c645f6f7574222c22726561736f6e5f74657874223a22546865206974656d20697320736f6c64206f75742e227d',1798224428529,1798224428537,2109264428537,NULL);
INSERT INTO idempotency_key VALUES(X'5aff4fde66bb26436024ee0d3f773cddd283bb9e2aaf16849f2dd13c12f469a2','acme','createReservation',1,X'0ff1378920149b29d7c3b6e05456e2ce139cfcc1c644b4f1c5b3b0e04a23e7bb',X'7b226974656d5f636f6465223a2244524f50222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2ae87-3e51-7477-97b5-6769ef6f269d','01a2ae87-3e51-7477-97b5-6769ef6f269d','outcome_unknown',2,'1c222523-0697-44eb-a1f1-78d098077c8c',NULL,NULL,1798224428627,NULL,1,NULL,NULL,NULL,NULL,NULL,1798224428625,NULL,NULL,NULL);
INSERT INTO idempotency_key VALUES(X'a8cb308c25f80ceb9aa97ddf0a3d6c0e8f1e1a4296c4c67f46bba3dc638f5f9c','acme','createReservation',1,X'7b5c9f7443ecfebcec994f14f164eccb6d48d6827436d44189f2ff175f0a71cc',X'7b226974656d5f636f6465223a2254494d454f5554222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2ae87-3ea3-718b-b200-d93f8da97b7f','01a2ae87-3ea3-718b-b200-d93f8da97b7f','released',2,'1c222523-0697-44eb-a1f1-78d098077c8c',NULL,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798224428767,NULL,2109264440023,NULL);
INSERT INTO idempotency_key VALUES(X'2b3e522acedaf1592b731da74c3bedad7f7a93f552c37b7a8a4759bb733831c9','acme','createReservation',1,X'e11a5ba736cc57a28bd36d8ac2354c618be6cb2bd3c07e5983021d270c18bf17',X'7b22636c69656e745f7265666572656e6365223a226f726465722d3137222c226974656d5f636f6465223a22524f4f4d2d313033222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2ae87-6b9b-7027-9d97-d1a48e0592fc','01a2ae87-6b9b-7027-9d97-d1a48e0592fc','completed',1,'e92d4199-032f-4c17-8b65-e436091cbcb9',NULL,NULL,NULL,NULL,0,201,'application/json','/reservations/01a2ae87-6b9b-7027-9d97-d1a48e0592fc','"b355d96e82a2bc17c2055b8cb90971df"',X'7b226964223a2230316132616538372d366239622d373032372d396439372d643161343865303539326663222c22737461747573223a22636f6e6669726d6564222c226974656d5f636f6465223a22524f4f4d2d313033222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90222c227374617274735f6174223a6e756c6c2c22656e64735f6174223a6e756c6c2c226e6f7465223a226c6174652c205c2271756965745c22222c22636c69656e745f7265666572656e6365223a226f726465722d3137222c22626f6f6b696e675f6964223a22424b2d323638363466316635663639222c22637265617465645f6174223a22323032362d31322d32355431383a34373a32302e3232325a222c22757064617465645f6174223a22323032362d31322d32355431383a34373a32302e3232325a227d',1798224440222,1798224440239,2109264440239,NULL);
INSERT INTO idempotency_key VALUES(X'ab89189a4cda9dc3bd3640feb96077b3fd1cc886877fc666bad1594925ecc8bd','acme','createReservation',1,X'd87c29dd964785ee6433564c5a468d1540687788714e4707c14a36577b39b2ce',X'7b226974656d5f636f6465223a22534c4f572d3630222c226e6f7465223a226c6174652c205c2271756965745c22222c227175616e74697479223a312c2272657365727665645f6279223a22e88ab1e5ad90227d',NULL,'01a2ae87-73d9-7258-a92d-bca7bb192d7a','01a2ae87-73d9-7258-a92d-bca7bb192d7a','in_progress',1,'fe332ee4-9560-4d16-9389-c2c8bbf8bac7',1798224472330,NULL,NULL,NULL,0,NULL,NULL,NULL,NULL,NULL,1798224442330,NULL,NULL,NULL);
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
    updated_at_ms integer NOT NULL, client_reference text DEFAULT '',
    CONSTRAINT reservation_status CHECK (status IN ('confirmed', 'cancelled')),
    CONSTRAINT reservation_quantity CHECK (quantity BETWEEN 1 AND 2147483647),
    CONSTRAINT reservation_period CHECK (starts_at_us IS NULL OR ends_at_us IS NULL OR ends_at_us > starts_at_us),
    CONSTRAINT reservation_version CHECK (version >= 1)
) STRICT;
INSERT INTO reservation VALUES('01a2ae87-3693-71f9-b553-a3b82dbfe7d1','acme','confirmed','ROOM-101',3,'花子',NULL,NULL,'late, "quiet"','BK-ee4ee1b7e0d0',2,NULL,1798224426647,1798224427423,NULL);
INSERT INTO reservation VALUES('01a2ae87-3a2b-7459-8e37-d367dd7e0a8a','acme','cancelled','ROOM-102',1,'花子',NULL,NULL,'late, "quiet"','BK-970d00e86363',2,NULL,1798224427563,1798224428440,NULL);
INSERT INTO reservation VALUES('01a2ae87-6b9b-7027-9d97-d1a48e0592fc','acme','confirmed','ROOM-103',1,'花子',NULL,NULL,'late, "quiet"','BK-26864f1f5f69',1,NULL,1798224440222,1798224440222,'order-17');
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
INSERT INTO api_token VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be','acme','client',1798224425183,NULL);
CREATE TABLE job_run (
    job             text PRIMARY KEY NOT NULL,
    last_success_ms integer NOT NULL,
    worker          text NOT NULL
) STRICT;
INSERT INTO job_run VALUES('release-stale-leases',1798224439095,'32714-86355d3b');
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
INSERT INTO attempt_journal VALUES(1798224426927979645,'01a2ae87-3693-71f9-b553-a3b82dbfe7d1',1,'attempt','completed',201,6,1798224426675,'32080-7c07e5f9','a2bf2f36b54c089a',NULL);
INSERT INTO attempt_journal VALUES(1798224427699673228,'01a2ae87-399e-70ff-8bcd-9c0305e2d3cc',1,'attempt','completed',200,42,1798224427485,'32080-7c07e5f9','cf224fbf28b36965',NULL);
INSERT INTO attempt_journal VALUES(1798224427699673229,'01a2ae87-3a2b-7459-8e37-d367dd7e0a8a',1,'attempt','completed',201,35,1798224427604,'32080-7c07e5f9','6890d82293ad5530',NULL);
INSERT INTO attempt_journal VALUES(1798224428718021286,'01a2ae87-3d8f-7552-b85c-0c137a79bdc6',1,'attempt','completed',200,8,1798224428463,'32080-7c07e5f9','66b40538b4a336b5',NULL);
INSERT INTO attempt_journal VALUES(1798224428718021287,'01a2ae87-3df1-71aa-9e76-e4e524d94e31',1,'book','refused',409,2,1798224428549,'32080-7c07e5f9',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798224428718021288,'01a2ae87-3df1-71aa-9e76-e4e524d94e31',1,'attempt','completed',NULL,12,1798224428559,'32080-7c07e5f9','3c8bdcf3b659e117',NULL);
INSERT INTO attempt_journal VALUES(1798224428718021289,'01a2ae87-3e51-7477-97b5-6769ef6f269d',1,'book','unknown: the connection broke',NULL,3,1798224428641,'32080-7c07e5f9',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798224428718021290,'01a2ae87-3e51-7477-97b5-6769ef6f269d',1,'attempt','pending',NULL,4,1798224428642,'32080-7c07e5f9','2cfb342cc663e747',NULL);
INSERT INTO attempt_journal VALUES(1798224433043481717,'01a2ae87-3ea3-718b-b200-d93f8da97b7f',1,'book','unknown: no response in time',NULL,4001,1798224432784,'32080-7c07e5f9',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798224433043481718,'01a2ae87-3ea3-718b-b200-d93f8da97b7f',1,'attempt','pending',NULL,4002,1798224432785,'32080-7c07e5f9','b1b306f0ac8930f0',NULL);
INSERT INTO attempt_journal VALUES(1798224435963283324,'01a2ae87-3e51-7477-97b5-6769ef6f269d',2,'attempt','pending',NULL,26,1798224435947,'32592-9e2a710f',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798224435963283325,'01a2ae87-3ea3-718b-b200-d93f8da97b7f',2,'attempt','pending',NULL,31,1798224435952,'32592-9e2a710f',NULL,NULL);
INSERT INTO attempt_journal VALUES(1798224440491075644,'01a2ae87-6b9b-7027-9d97-d1a48e0592fc',1,'attempt','completed',201,13,1798224440243,'32080-7c07e5f9','9dcc711ca310e953',NULL);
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
INSERT INTO operator_action VALUES(1798224440023789353,1798224440023,'01a2ae87-3ea3-718b-b200-d93f8da97b7f','acme',2,'not booked','the booking system has none','uid 0');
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
INSERT INTO api_token_use VALUES(X'0e68719101394d7d45357e33f9695e45cca598de2a9cf38e20062cd32e6699be',-81916619246583436,1798224426669);
CREATE TABLE daily_count (
                    day   integer NOT NULL,
                    name  text  NOT NULL,
                    count integer NOT NULL,
                    PRIMARY KEY (day, name)
                ) STRICT;
INSERT INTO daily_count VALUES(20812,'bookings',3);
INSERT INTO daily_count VALUES(20812,'changes',1);
INSERT INTO daily_count VALUES(20812,'cancellations',1);
INSERT INTO daily_count VALUES(20812,'refusals/sold_out',1);
INSERT INTO daily_count VALUES(20812,'unknown outcomes',2);
INSERT INTO daily_count VALUES(20812,'unknown outcomes settled/not carried out, said an operator',1);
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
INSERT INTO webhook VALUES(1,'acme','http://127.0.0.1:52219/events','whsec_hK9WLPRzsMqckTuc7whBniVhfQJtv43h23eEdbwEC0I=',NULL,NULL,0,1798224440165,NULL,NULL);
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
INSERT INTO webhook_event VALUES(1,1,'reservation.confirmed','createReservation','01a2ae87-6b9b-7027-9d97-d1a48e0592fc','01a2ae87-6b9b-7027-9d97-d1a48e0592fc','order-17',1798224440239,0,1798224440239,NULL,NULL);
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
    FROM webhook WHERE account = NEW.account AND disabled_at_ms IS NULL; END;
CREATE INDEX reservation_cancelled_idx ON reservation (account, id) WHERE status = 'cancelled';
COMMIT;
