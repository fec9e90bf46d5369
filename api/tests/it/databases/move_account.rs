//! `docs/deployment/cells/move-account` between two schemas. `make cells` runs it behind HAProxy
//! while callers book.

use std::fs::Permissions;
use std::io::Write as _;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::net::UnixStream;
use std::process::{Child, Command};

use crate::common::process::command_without_settings;
use crate::support::prelude::*;
use crate::support::service::Exit;

tests!(postgres [
    the_script_knows_every_table,
    an_account_moves_whole_into_a_cell_that_is_in_use,
    listed_tokens_stay_valid_and_replaced_ones_stay_refused,
    the_old_cell_keeps_what_the_new_one_does_not_take,
    nothing_moves_unless_the_router_can_keep_the_route,
]);

/// The lines of the map file that belong to no moving account.
const OTHER_ROUTES: &str = "# a comment\n\nabc\tcell-1\n";

/// A real HAProxy with the configuration that we ship. It ends with the test.
struct Router(Child);

impl Router {
    async fn start(case: &Case) -> Self {
        let path = |name: &str| case.folder().join(name).display().to_string();
        let configuration = include_str!("../../../../docs/deployment/cells/haproxy.cfg")
            .replace("ADDRESS:API_PORT", "unix@front.sock")
            .replace("ADDRESS:CELL_", "unix@CELL_")
            .replace("SOCKET", "unix@admin.sock")
            .replace("CELLS", &path("map"));
        std::fs::write(path("haproxy.cfg"), configuration).unwrap();
        std::fs::write(path("map"), OTHER_ROUTES).unwrap();
        std::fs::set_permissions(path("map"), Permissions::from_mode(0o640)).unwrap();
        let mut haproxy = Command::new("haproxy");
        haproxy.args(["-db", "-n", "10", "-f", "haproxy.cfg"]).current_dir(case.folder());
        haproxy.env("PATH", format!("{}:/usr/sbin", std::env::var("PATH").unwrap()));
        let router = Self(haproxy.spawn().expect("HAProxy (Debian: haproxy and socat)"));
        eventually("HAProxy listens", async || UnixStream::connect(path("admin.sock")).ok()).await;
        router
    }
}

impl Drop for Router {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Gives the account a row in every table that moves. Its reservation has two later references, and
/// its webhook has two events.
const ACCOUNT: &str = "INSERT INTO api_token VALUES (sha256('{a}'), '{a}', 'client', 1);
    INSERT INTO api_token_use VALUES (sha256('{a}'), 1, 1);
    INSERT INTO webhook (account, url, secret, allows_private, created_at_ms) VALUES ('{a}', \
      'https://{a}.example/', 's', 0, 1);
    INSERT INTO idempotency_key (digest, account, operation, fingerprint_version, fingerprint, \
      request, reservation_id, reference, state, attempt,
        created_at_ms) VALUES (sha256('{a}'), '{a}', 'createReservation', 1, sha256(''), '{}', \
          '{a}-2', '{a}-2', 'outcome_unknown', 1, 1);
    INSERT INTO reservation (id, account, status, item_code, quantity, reserved_by, note, \
      booking_id, client_reference, extras, created_at_ms, updated_at_ms)
        VALUES ('{a}-1', '{a}', 'confirmed', 'ROOM', 1, '花子', E'a\\n\\\\.\\n', 'b', 'order', \
          '{\"metadata\":{\"a\":\"\\n\"}}', 1, 1);
    INSERT INTO failed_cancellation VALUES ('{a}-1', 0, 1, 'no_connection');
    INSERT INTO standing_booking VALUES ('{a}-1', 1, 0, 1);
    INSERT INTO refresh_finding VALUES ('{a}-1', 'booking_not_found', '', '', 1);
    INSERT INTO booking_reference (id, reference, reservation_id, created_at_ms) OVERRIDING SYSTEM \
      VALUE
        SELECT (SELECT coalesce(max(id), 0) FROM booking_reference) + n, '{a}-' || name, '{a}-1', \
          1 FROM (VALUES (2, 'latest'), (1, 'spent')) AS new (n, name);
    INSERT INTO webhook_event (webhook_id, event_type, operation, reservation_id, key_id, \
      created_at_ms, next_attempt_at_ms)
        SELECT id, name, 'o', '{a}-1', name, 1, 1 FROM webhook, unnest('{first,second}'::text[]) \
          AS name WHERE account = '{a}'";

/// The old cell is the schema `public`, with `moving` and `staying`. Returns the address of the new
/// one, which has `resident`.
async fn two_cells(case: &Case) -> String {
    let new = case.database.sibling_url("new").await;
    for url in [&case.database.url(), &new] {
        case.program("migration")
            .set("DATABASE_URL", url)
            .arguments(["up"])
            .run()
            .await
            .expect_success();
    }
    for (schema, account) in [("public", "staying"), ("public", "moving"), ("new", "resident")] {
        case.database
            .execute(&format!("SET search_path = {schema}; {}", ACCOUNT.replace("{a}", account)))
            .await;
    }
    new
}

fn move_account(case: &Case, account: &str, to: &str) -> Exit {
    run_script(case, [account, &case.database.url(), to, "cell-2"], "map")
}

fn run_script(case: &Case, arguments: [&str; 4], map: &str) -> Exit {
    let mut script = command_without_settings(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../docs/deployment/cells/move-account"
    ));
    script.args(arguments).env("CELLS", case.folder().join(map));
    script.env("SOCKET", case.folder().join("admin.sock"));
    let ended = script.env("CLAIM_WITHIN", "0").output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    Exit { status: ended.status.code(), stdout: text(ended.stdout), stderr: text(ended.stderr) }
}

/// The rows of the account in this schema, without the numbers that a cell gives them but in their
/// order.
async fn rows(case: &Case, schema: &str, account: &str) -> Vec<String> {
    let mut rows = Vec::new();
    for query in [
        "SELECT t::text AS name FROM {s}.api_token t WHERE account = '{a}'",
        "SELECT t::text AS name FROM {s}.api_token_use t WHERE token_sha256 = sha256('{a}')",
        "SELECT t::text AS name FROM {s}.idempotency_key t WHERE account = '{a}'",
        "SELECT t::text AS name FROM {s}.reservation t WHERE account = '{a}'",
        "SELECT t::text AS name FROM {s}.failed_cancellation t WHERE reservation_id = '{a}-1'",
        "SELECT t::text AS name FROM {s}.standing_booking t WHERE reservation_id = '{a}-1'",
        "SELECT t::text AS name FROM {s}.refresh_finding t WHERE reservation_id = '{a}-1'",
        "SELECT reference AS name FROM {s}.booking_reference WHERE reservation_id = '{a}-1' \
         ORDER BY id",
        "SELECT (to_jsonb(t) - 'id')::text AS name FROM {s}.webhook t WHERE account = '{a}'",
        "SELECT event_type AS name FROM {s}.webhook_event e JOIN {s}.webhook w \
         ON w.id = webhook_id WHERE account = '{a}' ORDER BY e.id",
    ] {
        rows.extend(
            case.database.texts(&query.replace("{s}", schema).replace("{a}", account)).await,
        );
    }
    rows
}

/// Returns the routes that the script has made. HAProxy and its file must agree on them.
fn routes(case: &Case) -> Vec<String> {
    let map = case.folder().join("map");
    assert_eq!(map.metadata().unwrap().permissions().mode() & 0o777, 0o640);
    let file = std::fs::read_to_string(&map).unwrap();
    let saved: Vec<_> = file.strip_prefix(OTHER_ROUTES).expect("the other lines").lines().collect();

    let mut admin = UnixStream::connect(case.folder().join("admin.sock")).unwrap();
    admin.write_all(format!("show map {}\n", map.display()).as_bytes()).unwrap();
    let shown = std::io::read_to_string(admin).unwrap();
    let live: Vec<_> = shown.lines().filter_map(|line| Some(line.split_once(' ')?.1)).collect();
    assert_eq!(live[1..], saved, "a restart of HAProxy would change the routes");
    saved.iter().map(|line| line.split_once(' ').unwrap().1.to_owned()).collect()
}

/// If this fails after a new migration, the script's message says what to do. A table that moves
/// also needs a row in `ACCOUNT` and a query in `rows`.
async fn the_script_knows_every_table(case: &Case) {
    let (new, _router) = (two_cells(case).await, Router::start(case).await);
    case.database.execute("CREATE TABLE loyalty (account text)").await;
    let refused = move_account(case, "moving", &new);
    assert!(
        refused.expect_refusal().stderr.contains("the table loyalty is unknown"),
        "docs/deployment/cells/move-account: {refused:?}"
    );
    case.database.execute("DROP TABLE loyalty").await;
    let mistyped = move_account(case, "movnig", &new);
    assert!(
        mistyped.expect_refusal().stderr.contains("neither cell has a token"),
        "docs/deployment/cells/move-account: {mistyped:?}"
    );
    assert_eq!(routes(case), [""; 0]);
}

/// The numbers of its references, its webhook and its events are taken there.
async fn an_account_moves_whole_into_a_cell_that_is_in_use(case: &Case) {
    let (new, _router) = (two_cells(case).await, Router::start(case).await);
    let before = [
        rows(case, "public", "moving").await,
        rows(case, "public", "staying").await,
        rows(case, "new", "resident").await,
    ];
    assert_eq!(before[0].len(), 12);
    // A commit that a crash can undo would leave the account in both cells, or in neither.
    let demand_durable_commits = format!(
        "ALTER DATABASE {} SET synchronous_commit = off; CREATE FUNCTION durable() RETURNS trigger \
         LANGUAGE plpgsql AS $$ BEGIN ASSERT current_setting('synchronous_commit') = 'on'; \
         RETURN NULL; END $$; \
         CREATE TRIGGER durable AFTER DELETE ON reservation EXECUTE FUNCTION durable(); \
         CREATE TRIGGER durable AFTER INSERT ON new.reservation EXECUTE FUNCTION durable()",
        case.database.name()
    );
    case.database.execute(&demand_durable_commits).await;
    // The first run ends after the new cell has committed and before the old one has.
    let refuse = "CREATE FUNCTION refuse() RETURNS trigger \
         LANGUAGE plpgsql AS $$ BEGIN RAISE 'no commit'; END $$; CREATE CONSTRAINT TRIGGER refuse \
         AFTER DELETE ON reservation INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION refuse()";
    case.database.execute(refuse).await;
    assert!(move_account(case, "moving", &new).expect_refusal().stderr.contains("no commit"));
    assert_eq!(routes(case), ["moving"]);
    case.database.execute("DROP FUNCTION refuse CASCADE").await;
    for _ in 0..2 {
        move_account(case, "moving", &new).expect_success();
        assert_eq!(
            [
                rows(case, "new", "moving").await,
                rows(case, "public", "staying").await,
                rows(case, "new", "resident").await
            ],
            before
        );
        assert_eq!(rows(case, "public", "moving").await, [""; 0]);
        assert_eq!(routes(case), ["cell-2"]);
    }
    let room = "SELECT nextval('new.webhook_event_id_seq') - max(id) AS n FROM new.webhook_event";
    assert!(case.database.number(room).await > 0, "the next event gets a number that is taken");
    case.database
        .execute(
            "UPDATE new.idempotency_key SET state = 'released', expires_at_ms = 1 \
             WHERE account = 'moving'",
        )
        .await;
    assert_eq!(rows(case, "new", "moving").await.last().unwrap(), "reservation.not_booked");
}

async fn listed_tokens_stay_valid_and_replaced_ones_stay_refused(case: &Case) {
    let (new, _router) = (case.database.sibling_url("new").await, Router::start(case).await);
    let upstream = case.upstream().await;
    let cell = |url: &str, tokens: &str| {
        case.api(&upstream).set("DATABASE_URL", url).set("API_TOKENS", tokens).start()
    };
    let old = case.database.url();
    cell(&old, "shop:leaked").await;
    cell(&old, "shop:only-in-the-old-cell,shop:once-in-both").await;
    cell(&new, "shop:once-in-both").await;
    let service = cell(&new, "other:of-another-account").await;
    move_account(case, "shop", &new).expect_success();
    service.kill_9();
    service.restart().await;
    for (token, status) in [("only-in-the-old-cell", 200), ("once-in-both", 200), ("leaked", 401)] {
        assert_eq!(service.get("/reservations").token(token).await.status, status, "{token}");
    }
}

async fn the_old_cell_keeps_what_the_new_one_does_not_take(case: &Case) {
    let (new, _router) = (two_cells(case).await, Router::start(case).await);
    let before = rows(case, "public", "moving").await;
    let swallow = "CREATE RULE swallow AS ON INSERT TO new.booking_reference DO INSTEAD NOTHING";
    let conflict = "UPDATE new.reservation SET id = 'moving-1', version = 2";
    for (fault, to, complaint) in [
        ("SELECT 1", &case.database.url(), "both URLs lead to the same cell"),
        (swallow, &new, "rows of booking_reference are missing"),
        (conflict, &new, "duplicate key"),
    ] {
        case.database.execute(fault).await;
        let ended = move_account(case, "moving", to);
        assert!(ended.status == Some(1) && ended.stderr.contains(complaint), "{ended:?}");
        assert_eq!(
            (rows(case, "public", "moving").await, routes(case)),
            (before.clone(), vec!["moving".to_owned()])
        );
    }
}

async fn nothing_moves_unless_the_router_can_keep_the_route(case: &Case) {
    let (new, _router) = (two_cells(case).await, Router::start(case).await);
    let before = rows(case, "public", "moving").await;
    let expect_refusal = |cell: &str, map: &str, complaint: &str| {
        let ended = run_script(case, ["moving", &case.database.url(), &new, cell], map);
        assert!(ended.expect_refusal().stderr.contains(complaint), "{ended:?}");
    };
    for cell in ["cell", "cell.2", "moving", ""] {
        expect_refusal(cell, "map", "HAProxy has no backend");
    }
    let (map, elsewhere) = (case.folder().join("map"), case.folder().join("elsewhere"));
    std::fs::rename(&map, &elsewhere).unwrap();
    expect_refusal("cell-2", "map", "cannot replace");
    expect_refusal("cell-2", "elsewhere", "HAProxy has no map");
    std::fs::rename(&elsewhere, &map).unwrap();
    assert_eq!((rows(case, "public", "moving").await, routes(case)), (before, vec![]));
}
