//! A real booking system needs tokens, and a slip with them neither books again nor lets a stranger
//! in.

use crate::processes::named_database::refusal;
use crate::support::pgbouncer::PgBouncer;
use crate::support::prelude::*;
use crate::support::service::Setup;
use sha2::{Digest, Sha256};

tests!(both [
    a_real_system_is_served_only_with_a_token,
    a_list_of_tokens_does_not_start_on_a_database_without_a_token,
    the_first_token_of_an_open_server_is_for_local,
    a_replaced_token_ends_with_its_list,
    only_a_list_ends_the_tokens_that_came_from_it,
    a_new_account_may_not_differ_only_in_letter_case,
] sqlite [
    anonymous_callers_are_allowed_only_on_loopback_and_until_the_first_token,
    a_key_or_a_closed_order_alone_ties_the_first_token_to_local,
    either_the_settings_or_the_database_show_a_real_system,
    an_open_server_refuses_a_token_that_is_not_valid,
    existing_accounts_may_differ_only_in_letter_case,
] postgres [
    tokens_are_required_and_replaced_behind_a_pooler,
]);

const NO_TOKEN: &str = "has no token. It is new or the wrong one";
const LOCAL_FIRST: &str = "the first token must be for the account `local`";
const OTHER_CASE: &str = "only in letter case";

fn create(program: Setup, account: &str) -> Setup {
    program.arguments(["token", "create", "--account", account])
}

async fn new_token(program: Setup, account: &str) -> String {
    create(program, account).run().await.expect_success().stdout.trim().to_owned()
}

fn fingerprint(token: &str) -> String {
    hex::encode(&Sha256::digest(token)[..4])
}

async fn accepts(service: &Service, token: &str) -> bool {
    let reply = service.get("/reservations").token(token).await;
    if reply.status != 200 {
        reply.expect_problem(401, "unauthenticated");
    }
    reply.status == 200
}

async fn count_tokens(case: &Case) -> i64 {
    case.database.number("SELECT count(*) AS n FROM api_token").await
}

async fn a_real_system_is_served_only_with_a_token(case: &Case) {
    require_a_token(case, &case.database.url()).await;
}

async fn require_a_token(case: &Case, database_url: &str) {
    let upstream = case.upstream().await;
    let api = || case.api(&upstream).set("DATABASE_URL", database_url).unset("ALLOW_ANONYMOUS");
    for setup in [
        api(),
        api().set("ALLOW_ANONYMOUS", false),
        api().set("PUBLIC_URL", "https://shop.example"),
    ] {
        let said = refusal(setup).await;
        let advice = said.split_once(NO_TOKEN).expect(&said).1;
        assert!(advice.contains("token create --account NAME"), "{said}");
    }
    let token = new_token(api(), "shop").await;
    let service = api().start().await;
    // A proxy with only `proxy_pass` sends just this.
    service.get("/reservations").await.expect_problem(401, "unauthenticated");
    service.post(&case.key(), &case.body()).token(&token).await.expect_created();
}

async fn a_list_of_tokens_does_not_start_on_a_database_without_a_token(case: &Case) {
    let upstream = case.upstream().await;
    let api = || case.api(&upstream).set("API_TOKENS", "shop:s3cret").unset("ALLOW_ANONYMOUS");
    // A supervisor starts a refused server again and again.
    for setup in [api(), api(), api().set("ALLOW_ANONYMOUS", true)] {
        let said = refusal(setup).await;
        let advice = said.split_once(NO_TOKEN).expect(&said).1;
        assert!(advice.contains("first installation") && advice.contains("token create"), "{said}");
        assert!(!said.contains("s3cret"), "{said}");
    }
    assert_eq!(count_tokens(case).await, 0);

    new_token(api(), "any-account").await;
    let (key, body) = (case.key(), case.body());
    let first = api().start().await.post(&key, &body).await;
    first.expect_created();

    // Another file, or another `search_path`.
    let elsewhere = case.database.sibling_url("elsewhere").await;
    assert!(refusal(api().set("DATABASE_URL", &elsewhere)).await.contains(NO_TOKEN));
    api().start().await.post(&key, &body).await.expect_replay_of(&first);
    assert_eq!(upstream.bookings_of(&body).len(), 1);
}

async fn anonymous_callers_are_allowed_only_on_loopback_and_until_the_first_token(case: &Case) {
    let upstream = case.upstream().await;
    let api = || case.api(&upstream).set("ALLOW_ANONYMOUS", true);
    let said = refusal(api().set("LISTEN", format!("0.0.0.0:{}", free_port()))).await;
    assert!(said.contains("must be a loopback address"), "{said}");
    api().start().await.post(&case.key(), &case.body()).await.expect_created();
    new_token(api(), "local").await;
    api().start().await.get("/reservations").await.expect_problem(401, "unauthenticated");
}

async fn the_first_token_of_an_open_server_is_for_local(case: &Case) {
    let (upstream, open) = case.start_service().await;
    let (key, body) = (case.key(), case.body());
    let first = open.post(&key, &body).await;
    first.expect_created();
    let listing = |tokens| case.api(&upstream).set("API_TOKENS", tokens);
    let said = refusal(create(case.program("reservation-ctl"), "shop")).await;
    assert!(said.contains(LOCAL_FIRST), "{said}");
    let said = refusal(listing("shop:of-the-shop")).await;
    assert!(said.contains("token create --account local"), "{said}");
    assert_eq!(count_tokens(case).await, 0);

    new_token(case.program("reservation-ctl"), "local").await;
    let closed = listing("shop:of-the-shop,local:of-local").start().await;
    closed.post(&key, &body).token("of-local").await.expect_replay_of(&first);
    new_token(case.program("reservation-ctl"), "web").await;
}

async fn a_key_or_a_closed_order_alone_ties_the_first_token_to_local(case: &Case) {
    let (upstream, open) = case.start_without_scheduler().await;
    let shop = || create(case.program("reservation-ctl"), "shop");
    let sold_out = case.body();
    upstream.on_post(&sold_out, [vec![Status(409)]]);
    open.settle(&case.key(), &sold_out).await.expect_problem(422, "booking-rejected");
    assert!(refusal(shop()).await.contains(LOCAL_FIRST));

    let order = json!({"client_reference": "order-1"});
    open.request("POST", "/reservations/cancel").json(&order).await.expect_no_content();
    case.database.execute("DELETE FROM idempotency_key").await;
    assert!(refusal(shop()).await.contains(LOCAL_FIRST));
    case.database.execute("DELETE FROM closed_order").await;
    shop().run().await.expect_success();
}

async fn either_the_settings_or_the_database_show_a_real_system(case: &Case) {
    let (upstream, open) = case.start_service().await;
    open.post(&case.key(), &case.body()).await.expect_created();
    open.kill_9();
    let shop = || create(case.program("reservation-ctl"), "shop");
    let of_trial = || shop().set("BOOKING_SANDBOX_URL", upstream.url());
    let set_id = async |id| {
        case.database.execute(&format!("UPDATE reservation SET booking_id = '{id}'")).await;
    };
    set_id("no-sandbox-makes-this").await;
    assert!(refusal(of_trial()).await.contains(LOCAL_FIRST), "the booking is real");
    set_id("BK-37e5c69d049c").await;
    assert!(refusal(shop()).await.contains(LOCAL_FIRST), "the latest server was real");
    let with_real_url = of_trial().set("BOOKING_URL", "http://127.0.0.1:1");
    assert!(refusal(with_real_url).await.contains(LOCAL_FIRST), "the next server is real");
    let created = of_trial().run().await;
    assert!(created.expect_success().stderr.contains("--account local"), "{created:?}");
}

async fn an_open_server_refuses_a_token_that_is_not_valid(case: &Case) {
    let bare = || case.program("api").unset("DATABASE_URL").unset("ALLOW_ANONYMOUS");
    let open = bare().set("SANDBOX_LISTEN", format!("127.0.0.1:{}", free_port())).start().await;
    let (key, body) = (case.key(), case.body());
    let refused = open.post(&key, &body).token("of-the-real-server").await;
    refused.expect_problem(401, "unauthenticated");
    assert!(refused.text().contains("may have lost its settings"), "{refused:?}");
    assert_eq!(open.key_state(&key).await, None);

    let first = open.post(&key, &body).token("TOKEN").await;
    first.expect_created();
    open.post(&key, &body).await.expect_replay_of(&first);
    // A proxy with a password of its own passes this header on.
    open.post(&key, &body).header("Authorization", "Basic a2ltOnc=").await.expect_replay_of(&first);

    let revoked = new_token(bare(), "local").await;
    bare().arguments(["token", "revoke", "--all"]).run().await.expect_success();
    assert!(!accepts(&open, &revoked).await);
}

async fn a_replaced_token_ends_with_its_list(case: &Case) {
    replace_a_token(case, &case.database.url()).await;
}

async fn replace_a_token(case: &Case, database_url: &str) {
    let upstream = case.upstream().await;
    let api = || case.api(&upstream).set("DATABASE_URL", database_url);
    let listing = |tokens| api().set("API_TOKENS", tokens).start();
    let listed =
        async || api().arguments(["token", "list"]).run().await.expect_success().stderr.clone();
    let (key, body) = (case.key(), case.body());
    let first = listing("shop:leaked").await.post(&key, &body).await;
    first.expect_created();

    let both = listing("shop:leaked,shop:fresh").await;
    let only_fresh = listing("shop:fresh").await;
    assert!(!accepts(&only_fresh, "leaked").await);
    only_fresh.post(&key, &body).await.expect_replay_of(&first);
    assert!(accepts(&both, "leaked").await, "the rollout has not reached this process");
    let note = listed().await;
    assert!(note.ends_with(&format!("no longer has them: {}\n", fingerprint("leaked"))), "{note}");

    let without_list = api().start().await;
    assert!(!accepts(&without_list, "fresh").await);
    without_list.get("/reservations").await.expect_problem(401, "unauthenticated");
    assert!(accepts(&listing("shop:fresh").await, "fresh").await);
    assert_eq!(listed().await, note);
}

async fn only_a_list_ends_the_tokens_that_came_from_it(case: &Case) {
    let upstream = case.upstream().await;
    let listing = |tokens: &str| case.api(&upstream).set("API_TOKENS", tokens).start();
    let operator = ["token", "create", "--account", "shop", "--role", "operator"];
    let operator = case.program("api").arguments(operator).run().await;
    let operator = operator.expect_success().stdout.trim();
    listing("shop:never-listed-again,shop:listed-again").await;
    // 0.17.0 stores its tokens like this.
    case.database.execute("UPDATE api_token SET source = NULL").await;
    let created = new_token(case.program("api"), "shop").await;

    listing(&format!("shop:listed-again,shop:{created},shop:{operator}")).await;
    let service = listing("shop:fresh").await;
    for token in ["never-listed-again", &created, operator] {
        assert!(accepts(&service, token).await, "{token}");
    }
    assert!(!accepts(&service, "listed-again").await);
}

async fn a_new_account_may_not_differ_only_in_letter_case(case: &Case) {
    let (upstream, open) = case.start_service().await;
    open.post(&case.key(), &case.body()).await.expect_created();
    let listing = |tokens| case.api(&upstream).set("API_TOKENS", tokens);
    assert!(refusal(create(case.api(&upstream), "Local")).await.contains(OTHER_CASE));
    new_token(case.api(&upstream), "local").await;
    new_token(case.api(&upstream), "shop").await;
    for setup in [create(case.api(&upstream), "Shop"), listing("web:one,Shop:two")] {
        let said = refusal(setup).await;
        assert!(said.contains("`Shop` differs from `shop` only in letter case"), "{said}");
    }
    assert!(refusal(listing("web:one,WEB:two")).await.contains(OTHER_CASE));
    assert_eq!(count_tokens(case).await, 2);
    listing("shop:one,shop2:two").start().await;
}

async fn existing_accounts_may_differ_only_in_letter_case(case: &Case) {
    let upstream = case.upstream().await;
    let listing = |tokens| case.api(&upstream).set("API_TOKENS", tokens).start();
    let service = listing("shop:one,other:two").await;
    service.post(&case.key(), &case.body()).await.expect_created();
    case.database.execute("UPDATE api_token SET account = 'Shop' WHERE account = 'other'").await;
    assert!(accepts(&listing("shop:one,Shop:two").await, "two").await);
    new_token(case.api(&upstream), "Shop").await;
    // An adoption can give a reservation to an account without a token.
    case.database.execute("UPDATE reservation SET account = 'SHOP'").await;
    new_token(case.api(&upstream), "SHOP").await;
}

async fn tokens_are_required_and_replaced_behind_a_pooler(case: &Case) {
    let url = case.database.url();
    let (server, name) = url.rsplit_once('/').unwrap();
    let pooler = PgBouncer::start(server, "transaction", 4).await;
    let url = pooler.url(name, "&statement-cache-capacity=0");
    require_a_token(case, &url).await;
    replace_a_token(case, &url).await;
}
