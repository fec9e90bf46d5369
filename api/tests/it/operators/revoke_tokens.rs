//! `token revoke --all`

use crate::support::prelude::*;
use sha2::{Digest as _, Sha256};

tests!(both [
    all_tokens_but_one_are_revoked,
]);

async fn all_tokens_but_one_are_revoked(case: &Case) {
    let upstream = case.upstream().await;
    let service =
        case.api(&upstream).set("API_TOKENS", "acme:acme-token-1,acme:acme-token-2").start().await;
    let kept = hex::encode(&Sha256::digest("acme-token-2")[..4]);
    case.api(&upstream)
        .arguments(["token", "revoke", "--all", "--except", &kept])
        .run()
        .await
        .expect_success();
    let works = async |token: &str| service.get("/reservations").token(token).await.status == 200;
    eventually("the other token is refused", async || (!works("acme-token-1").await).then_some(()))
        .await;
    assert!(works("acme-token-2").await);
}
