//! Follows "Failover" in `postgresql.md` under traffic, with the commands as they are printed there.

use super::failover::{Load, start_services};
use crate::common::database::Database;
use crate::common::postgres::{Programs, Server};
use crate::support::Engine;
use crate::support::cluster::Replication;
use crate::support::link::Link;
use crate::support::prelude::*;
use tempfile::TempDir;

tests!(postgres [
    the_printed_steps_survive_a_lost_disk,
    the_same_steps_book_twice_with_an_asynchronous_standby,
    a_returning_standby_is_named_only_if_it_streams,
]);

const PAGE: &str = include_str!("../../../../docs/operate/postgresql.md");

/// Returns the page's command that has these words, and the next line, which may be its output.
fn printed(words: &str) -> (&'static str, &'static str) {
    let section = PAGE.split_once("\n## Failover\n").expect("the section").1;
    let blocks = section.split("```").skip(1).step_by(2);
    let mut lines = blocks.flat_map(str::lines).map(|line| line.trim().trim_start_matches("$ "));
    let command = lines.find(|line| line.contains(words));
    (command.unwrap_or_else(|| panic!("the page lacks `{words}`")), lines.next().unwrap_or(""))
}

/// A machine with one PostgreSQL server.
struct Machine {
    server: Server,
    programs: Programs,
    port: u16,
    folder: TempDir,
}

impl Machine {
    fn new() -> Self {
        let programs = Programs::find().expect("PostgreSQL's server programs");
        let (folder, port) = (programs.owned_folder("reservation-machine-"), free_port());
        let server = Server::new(&programs, folder.path(), "data", port, 60);
        Self { server, programs, port, folder }
    }

    /// Starts a new server, and follows step 1.
    async fn primary() -> Self {
        let primary = Self::new();
        primary.server.init().await;
        primary.server.start().await;
        primary.run("CREATE ROLE").await;
        primary.run("wal_keep_size").await;
        primary
    }

    /// Runs a line in a shell of PostgreSQL's user, and returns its output. As on Debian, that shell
    /// knows neither the service's URL nor the data folder. Its variables only select this server.
    async fn shell(&self, line: &str) -> String {
        let mut shell = self.programs.command_at("sh".as_ref());
        shell
            .args(["-ec", &format!("PATH=\"$PROGRAMS:$PATH\"; {line}")])
            .current_dir(self.folder.path())
            .env("PROGRAMS", self.programs.path_of(""))
            .env_remove("DATABASE_URL")
            .env_remove("PGDATA")
            .env("PGPORT", self.port.to_string())
            .envs([("PGHOST", "127.0.0.1"), ("PGUSER", "postgres"), ("PGDATABASE", "postgres")]);
        let output = tokio::task::spawn_blocking(move || shell.output()).await.unwrap().unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
        String::from_utf8_lossy(&output.stdout).trim().to_owned()
    }

    async fn run(&self, words: &str) -> String {
        self.shell(printed(words).0).await
    }

    /// Gives this primary a standby. Returns it, and the proxy through which it replicates.
    async fn add_standby(&self, replication: Replication) -> (Self, Link) {
        let (standby, link) = (Self::new(), Link::to(self.server.address()).await);
        let primary = format!("127.0.0.1 port={} sslmode=disable gssencmode=disable", link.port());
        let copy = printed("pg_basebackup").0.replace("PRIMARY", &primary);
        standby.shell(&copy.replace("DATA_FOLDER", &standby.server.data())).await;
        standby.server.start().await;
        self.wait_for_standby(replication).await;
        (standby, link)
    }

    /// Runs the first command of step 3, which fails unless the standby streams.
    async fn try_to_name_standby(&self) {
        let command = printed("synchronous_standby_names = 'standby1'").0;
        self.shell(&format!("{command} || true")).await;
    }

    async fn wait_for_standby(&self, replication: Replication) {
        let (check, output) = printed("sync_state");
        eventually("the standby follows", async || {
            let output = match replication {
                Replication::Synchronous => {
                    self.try_to_name_standby().await;
                    output.to_owned()
                }
                Replication::Asynchronous => output.replace("sync", "async"),
            };
            (self.shell(check).await == output).then_some(())
        })
        .await;
    }

    /// Stops the standby, and writes until only `wal_keep_size` keeps the WAL that it needs.
    async fn go_on_without(&self, standby: &Self) {
        standby.server.stop("fast").await;
        self.run("synchronous_standby_names = ''").await;
        for _ in 0..3 {
            self.shell("psql -c 'SELECT pg_switch_wal()' -c CHECKPOINT").await;
        }
    }

    async fn lose_disk(self) {
        self.server.stop("immediate").await;
        std::fs::remove_dir_all(self.server.data()).unwrap();
    }
}

#[derive(Debug, PartialEq, Eq)]
struct Damage {
    second_bookings: usize,
    /// Bookings without a confirmed reservation.
    orphans: usize,
}

async fn lose_the_primary_under_traffic(case: &Case, replication: Replication) -> Damage {
    const WAITING_COMMITS: &str = "SELECT count(*) AS n FROM pg_stat_activity \
         WHERE wait_event = 'SyncRep' AND clock_timestamp() - query_start > interval '0.5 seconds'";
    let primary = Machine::primary().await;
    let db = Database::create_on(format!("postgres://postgres@{}", primary.server.address())).await;
    let address = Link::to(primary.server.address()).await;
    let url = db.url(Some(address.port()));
    let (upstream, services) = start_services(case, &url).await;

    let (mut standby, mut link) = primary.add_standby(replication).await;
    if replication == Replication::Synchronous {
        // Only a replacement inherits `synchronous_standby_names`, which the promotion must clear.
        standby.lose_disk().await;
        (standby, link) = primary.add_standby(replication).await;
    }

    let load = Load::start(case, &upstream, &services);
    load.wait_for_more().await;
    link.hold();
    tokio::select! {
        () = load.wait_for_more() => {}
        () = eventually("commits wait for the standby", async || {
            (db.number(WAITING_COMMITS).await > 0).then_some(())
        }) => {}
    }
    primary.lose_disk().await;
    standby.run("pg_promote").await;
    standby.run("synchronous_standby_names = ''").await;
    address.redirect_to(standby.server.address());
    load.wait_for_more().await;
    let finished = load.end().await;
    let _next_standby = standby.add_standby(replication).await;

    let mut damage = Damage { second_bookings: 0, orphans: 0 };
    for (key, body, _) in &finished {
        services[0].settle(key, body).await;
        damage.second_bookings += upstream.bookings_of(body).len() - 1;
    }
    for booking in upstream.bookings() {
        let reply = services[1].reservation(&booking.reference).await;
        damage.orphans += usize::from(reply.status != 200 || reply.json()["status"] != "confirmed");
    }
    eprintln!("{replication:?}: {} orders, {damage:?}", finished.len());
    damage
}

async fn the_printed_steps_survive_a_lost_disk(case: &Case) {
    let damage = lose_the_primary_under_traffic(case, Replication::Synchronous).await;
    assert_eq!(damage, Damage { second_bookings: 0, orphans: 0 });
}

/// Shows that the test above can fail.
async fn the_same_steps_book_twice_with_an_asynchronous_standby(_: &Case) {
    // The checks at the end of a test would refuse the second bookings, so this case gets none.
    let unchecked = Case::empty(Engine::Sqlite).await;
    let damage = lose_the_primary_under_traffic(&unchecked, Replication::Asynchronous).await;
    assert!(damage.second_bookings > 0 && damage.orphans > 0, "{damage:?}");
}

async fn a_returning_standby_is_named_only_if_it_streams(_: &Case) {
    let primary = Machine::primary().await;
    let (standby, _link) = primary.add_standby(Replication::Synchronous).await;
    primary.go_on_without(&standby).await;
    standby.server.start().await;
    primary.wait_for_standby(Replication::Synchronous).await;

    // This stands for an absence that outlasts the kept WAL.
    primary.shell("psql -c 'ALTER SYSTEM SET wal_keep_size = 0'").await;
    primary.go_on_without(&standby).await;
    standby.server.start().await;
    eventually("the standby's log has the words of the page", async || {
        let log = std::fs::read_to_string(standby.server.data() + ".log").unwrap();
        log.contains("has already been removed").then_some(())
    })
    .await;
    primary.try_to_name_standby().await;
    let named = "psql -Atc \"SELECT count(*) FROM pg_file_settings WHERE setting = 'standby1'\"";
    assert_eq!(primary.shell(named).await, "0", "every commit would wait");

    standby.lose_disk().await;
    primary.add_standby(Replication::Synchronous).await;
}
