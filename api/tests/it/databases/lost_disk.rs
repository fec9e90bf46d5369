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

    /// Runs a line in a shell of PostgreSQL's user, and returns its output.
    async fn shell(&self, line: &str) -> String {
        let mut shell = self.programs.command_at("sh".as_ref());
        shell
            .args(["-ec", &format!("PATH=\"$PROGRAMS:$PATH\"; {line}")])
            .current_dir(self.folder.path())
            .env("PROGRAMS", self.programs.path_of(""))
            .env("PGDATA", self.server.data())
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
        standby.shell(&printed("pg_basebackup").0.replace("PRIMARY", &primary)).await;
        standby.server.start().await;
        let (check, output) = printed("sync_state");
        let output = match replication {
            Replication::Synchronous => {
                self.run("synchronous_standby_names = 'standby1'").await;
                output.to_owned()
            }
            Replication::Asynchronous => output.replace("sync", "async"),
        };
        eventually("the standby follows", async || {
            (self.shell(check).await == output).then_some(())
        })
        .await;
        (standby, link)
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
    let primary = Machine::new();
    primary.server.init().await;
    primary.server.start().await;
    let db = Database::create_on(format!("postgres://postgres@{}", primary.server.address())).await;
    let address = Link::to(primary.server.address()).await;
    let url = db.url(Some(address.port()));
    let (upstream, services) = start_services(case, &url).await;

    primary.run("CREATE ROLE").await;
    let (mut standby, mut link) = primary.add_standby(replication).await;
    let (check, output) = printed("SHOW synchronous_commit");
    assert_eq!(primary.shell(&format!("DATABASE_URL='{url}'; {check}")).await, output);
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
