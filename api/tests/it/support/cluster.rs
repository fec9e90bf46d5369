//! A PostgreSQL primary that a test can kill, and a standby that it can promote.
//!
//! The service connects through a proxy that a test can point at the other server, as a moved
//! address would.
//! Replication runs through a second proxy, so that a test can pause it.

use super::link::Link;
use super::wait::eventually;
use crate::common::database::Database;
use crate::common::ports::free_port;
use crate::common::postgres::{Programs, Server};
use std::path::Path;
use std::process::Command;
use tempfile::TempDir;

/// `max_connections` of each server.
const CONNECTIONS: u16 = 60;

/// Whether a commit on the primary waits for the standby.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Replication {
    Synchronous,
    Asynchronous,
}

pub struct Cluster {
    primary: Server,
    database: Database,
    standby: Server,
    /// Proxy from the service to the primary of the moment.
    link: Link,
    /// Proxy from the standby to the primary.
    replication: Link,
    _folder: TempDir,
}

impl Cluster {
    pub async fn start(replication: Replication) -> Self {
        let programs = Programs::find();
        let programs = programs.expect(
            "tests of a failover need PostgreSQL's server programs (Debian: apt-get install \
             postgresql)",
        );
        let folder = programs.owned_folder("reservation-cluster-");
        let server = |name| Server::new(&programs, folder.path(), name, free_port(), CONNECTIONS);
        let primary = server("primary");
        primary.init().await;
        primary.start().await;
        let database =
            Database::create_on(format!("postgres://postgres@{}", primary.address())).await;

        let replication_link = Link::to(primary.address()).await;
        let standby = server("standby");
        let source = format!(
            "host=127.0.0.1 port={} user=postgres application_name=standby sslmode=disable \
             gssencmode=disable",
            replication_link.port()
        );
        standby
            .run(
                "pg_basebackup",
                &[
                    "-D",
                    &standby.data(),
                    "-R",
                    "-X",
                    "stream",
                    "-c",
                    "fast",
                    "--no-sync",
                    "-d",
                    &source,
                ],
            )
            .await;
        standby.start().await;
        let kind = match replication {
            Replication::Asynchronous => "async",
            Replication::Synchronous => {
                // The standby copied its settings before this change. So it does not wait for a
                // standby once it is the primary.
                database.execute("ALTER SYSTEM SET synchronous_standby_names = 'standby'").await;
                database.execute("SELECT pg_reload_conf()").await;
                "sync"
            }
        };
        let follows = format!(
            "SELECT count(*) AS n FROM pg_stat_replication \
             WHERE state = 'streaming' AND sync_state = '{kind}'"
        );
        eventually("the standby follows", async || {
            (database.number(&follows).await == 1).then_some(())
        })
        .await;
        let link = Link::to(primary.address()).await;
        Self { primary, database, standby, link, replication: replication_link, _folder: folder }
    }

    /// The URL that the service uses, whichever server is the primary.
    pub fn url(&self) -> String {
        self.database.url(Some(self.link.port()))
    }

    /// The database on the first primary.
    pub const fn database(&self) -> &Database {
        &self.database
    }

    /// The standby receives nothing until [`Self::resume_replication`].
    pub fn pause_replication(&self) {
        self.replication.hold();
    }

    pub fn resume_replication(&self) {
        self.replication.resume();
    }

    /// Ends the standby's connection, and refuses its new ones.
    pub fn cut_replication(&self) {
        self.replication.down();
    }

    /// Crashes the primary, and starts it again.
    pub async fn restart_primary(&self) {
        self.stop_primary().await;
        self.primary.start().await;
    }

    /// Waits until the standby has every commit made before this call.
    pub async fn wait_for_standby(&self) {
        let written = self
            .database
            .number("SELECT pg_wal_lsn_diff(pg_current_wal_lsn(), '0/0')::bigint AS n")
            .await;
        let replayed = "SELECT coalesce(min(pg_wal_lsn_diff(replay_lsn, '0/0')), 0)::bigint AS n \
             FROM pg_stat_replication";
        eventually("the standby has every commit", async || {
            (self.database.number(replayed).await >= written).then_some(())
        })
        .await;
    }

    /// Sends the service to the standby, which is read-only.
    pub fn point_service_at_standby(&self) {
        self.link.redirect_to(self.standby.address());
    }

    /// Sends new connections to the primary again. Open sessions with the standby continue.
    pub fn point_new_connections_at_primary(&self) {
        self.link.redirect_new_connections_to(self.primary.address());
    }

    /// Kills the first process of the primary with `kill -9`. Its other processes end when they
    /// notice.
    pub async fn kill_primary(&self) {
        let pid = std::fs::read_to_string(Path::new(&self.primary.data()).join("postmaster.pid"))
            .expect("the server's process id");
        let pid = pid.lines().next().unwrap_or_default().trim().to_owned();
        let killed =
            Command::new("sh").args(["-c", &format!("kill -9 {pid}")]).status().expect("a shell");
        assert!(killed.success(), "no primary to kill");
        self.wait_until_primary_is_gone().await;
    }

    /// Stops the primary with `pg_ctl stop -m immediate`, which is like a crash, too.
    pub async fn stop_primary(&self) {
        self.primary.stop("immediate").await;
        self.wait_until_primary_is_gone().await;
    }

    async fn wait_until_primary_is_gone(&self) {
        let address = self.primary.address();
        eventually("the primary refuses connections", async || {
            tokio::net::TcpStream::connect(&address).await.err()
        })
        .await;
    }

    /// Makes the standby the primary and sends the service to it.
    pub async fn promote_standby(&self) {
        self.standby
            .run("pg_ctl", &["-D", &self.standby.data(), "-w", "-t", "60", "promote"])
            .await;
        self.link.redirect_to(self.standby.address());
    }
}
