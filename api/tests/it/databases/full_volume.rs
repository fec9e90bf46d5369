//! A server starts while the volume of its SQLite database is full.

use crate::support::prelude::*;

tests!("needs unshare": sqlite [the_start_suggests_checking_the_free_space]);

/// The volume exists only for this one process. It gets the files of `earlier`, and keeps `FREE`.
const ON_FULL_VOLUME: &str = r#"exec unshare --map-root-user --mount sh -ec '
    mkdir -p volume earlier
    mount -t tmpfs -o size=2m tmpfs volume
    cp -r earlier/. volume
    head -c 2M /dev/zero >volume/filler 2>/dev/null || truncate -s "-$FREE" volume/filler
    exec "$@"' sh "$@""#;

async fn the_start_suggests_checking_the_free_space(case: &Case) {
    let upstream = case.upstream().await;
    let expect_advice = async |free: &str| {
        let server = case.api(&upstream).set("DATABASE_URL", "sqlite://volume/a.db?mode=rwc");
        let refused = server.set("FREE", free).wrapped_by(ON_FULL_VOLUME).run().await;
        assert!(refused.expect_refusal().stderr.contains("check the free space"), "{refused:?}");
    };
    for free in ["0", "16K", "64K"] {
        expect_advice(free).await;
    }
    let migration = case.program("migration").set("DATABASE_URL", "sqlite://earlier/a.db?mode=rwc");
    migration.arguments(["up"]).run().await.expect_success();
    expect_advice("0").await;
}
