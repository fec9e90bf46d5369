//! Databases that fail, move, or come from an earlier release.

mod aged;
mod backup;
mod failover;
mod forgotten_connections;
mod full_volume;
mod lost_disk;
mod move_account;
mod move_to_postgres;
mod pooler;
mod postgres_environment;
mod postgres_tls;
mod postgres_urls;
mod practice_restore;
mod read_only_root;
mod released_databases;
mod released_uuids;
mod round_trips;
mod sqlite_paths;
pub(crate) mod statements;
mod storage;
mod storage_postgres;
mod storage_refuses;
mod storage_replicas;
mod synchronous_commit;
mod unreplicated_rows;
mod write_ahead_log;
