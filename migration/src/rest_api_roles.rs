//! Hosts such as Supabase grant each new table to `anon` and `authenticated`, the roles behind their
//! public REST API. Anybody could then read guests' data, and make a token.

use sea_orm_migration::sea_orm::{ConnectionTrait, DatabaseBackend, DbErr};

use crate::own_tables;

/// Revokes the rights of these roles on our tables and their sequences. Call it in the transaction
/// of the migrations, so that no new table is ever visible with them.
///
/// `PUBLIC` keeps its rights, because the service's own role may work through them.
pub(crate) async fn revoke_rights(db: &impl ConnectionTrait) -> Result<(), DbErr> {
    if db.get_database_backend() != DatabaseBackend::Postgres {
        return Ok(());
    }
    let revoke = format!(
        "DO $$ DECLARE tables oid[] := ARRAY({}); relation regclass; grantee name; BEGIN
            FOR relation, grantee IN SELECT pg_class.oid, rolname FROM pg_class, pg_roles
                WHERE rolname IN ('anon', 'authenticated') AND pg_roles.oid <> relowner
                AND (pg_class.oid = ANY (tables) OR relkind = 'S' AND pg_class.oid IN (SELECT objid
                    FROM pg_depend WHERE classid = 'pg_class'::regclass
                    AND refclassid = 'pg_class'::regclass AND refobjid = ANY (tables)))
            LOOP
                EXECUTE format('REVOKE ALL ON %s FROM %I CASCADE', relation, grantee);
            END LOOP;
        END $$",
        own_tables::oids_sql()
    );
    db.execute_unprepared(&revoke).await.map(drop)
}
