//! Finds roles of PostgreSQL that could make themselves a token. Some hosts grant every new table
//! of the schema `public` to the role behind a public REST API.

use sea_orm_migration::sea_orm::{
    ConnectionTrait as _, DatabaseBackend, DatabaseConnection, DbErr, Statement,
};

use crate::session::Sessions;

/// `ours` follows the memberships itself, because `pg_has_role` counts a superuser into every role.
///
/// A role that we belong to is not named, but its other members are. On Supabase, the usual role
/// belongs to `anon`, and only the other member `authenticator` shows that `anon` is not ours.
/// Hosts give `pg_write_all_data` to their administrators, who are superusers in all but name.
const FIND: &str = "WITH RECURSIVE ours (id) AS (
        SELECT oid FROM pg_roles WHERE rolname = current_user
        UNION SELECT roleid FROM pg_auth_members JOIN ours ON member = id
    ), tokens AS (
        SELECT oid, relowner, relnamespace, relacl FROM pg_class WHERE oid = 'api_token'::regclass
    ), writers (id) AS (
        SELECT grantee FROM (
            SELECT relacl FROM tokens
            UNION ALL SELECT attacl FROM pg_attribute JOIN tokens ON attrelid = tokens.oid
        ) AS lists (list), aclexplode(list)
        WHERE privilege_type IN ('INSERT', 'UPDATE', 'DELETE', 'TRUNCATE')
        UNION SELECT 'pg_write_all_data'::regrole::oid
    )
    SELECT 'PUBLIC' AS name FROM writers, tokens
    WHERE id = 0 AND has_schema_privilege('public', relnamespace, 'USAGE')
    UNION SELECT other.rolname || CASE WHEN bool_or(other.oid = id) THEN ''
        ELSE ' (as ' || string_agg(id::regrole::text, ' or ' ORDER BY id::regrole::text) || ')' END
    FROM pg_roles AS other, writers, tokens
    WHERE id <> 0 AND pg_has_role(other.oid, id, 'MEMBER')
        AND (has_schema_privilege(id, relnamespace, 'USAGE')
            OR has_schema_privilege(other.oid, relnamespace, 'USAGE'))
        AND (id <> 'pg_write_all_data'::regrole OR other.rolcanlogin AND NOT other.rolcreaterole)
        AND other.oid NOT IN (TABLE ours) AND NOT other.rolsuper
        AND NOT pg_has_role(other.oid, relowner, 'MEMBER')
        AND NOT pg_has_role(other.oid, current_user, 'MEMBER')
    GROUP BY other.rolname ORDER BY name";

/// Returns the roles that may write to `api_token`, apart from its owner, superusers, our own role
/// and those that it belongs to.
///
/// # Errors
/// The error of the database.
pub async fn find(db: &DatabaseConnection, sessions: Sessions) -> Result<Vec<String>, DbErr> {
    if db.get_database_backend() != DatabaseBackend::Postgres {
        return Ok(Vec::new());
    }
    let read = async {
        let tx = sessions.begin(db).await?;
        let rows =
            tx.query_all_raw(Statement::from_string(DatabaseBackend::Postgres, FIND)).await?;
        tx.rollback().await.map(|()| rows)
    };
    let rows = crate::with_check_timeout(db, read).await?;
    rows.iter().map(|row| row.try_get("", "name")).collect()
}
