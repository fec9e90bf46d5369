//! Runs "Practise a restore" from `docs/operate/backups.md` in a shell that has the live settings.

use crate::support::prelude::*;
use crate::support::receiver::{Receiver, ReceiverAction};

tests!(sqlite [the_copy_reaches_nothing_live: "slow", a_restore_says_to_stop_cron]);

async fn ctl(case: &Case, words: &str) -> String {
    let setup = case.program("reservation-ctl").arguments(words.split(' '));
    setup.run().await.expect_success().stdout.clone()
}

async fn the_copy_reaches_nothing_live(case: &Case) {
    case.use_short_timeouts();
    let (upstream, receiver) =
        (case.upstream().await, Receiver::start(|_| ReceiverAction::Say("200")).await);
    let live = case.api(&upstream).set("SCHEDULER", "off").start().await;
    for _ in 0..2 {
        ctl(case, &format!("webhook create --account local {}", receiver.url())).await;
    }
    let id = live.post(&case.key(), &case.body()).await.expect_reserved().id();
    // The server of the copy starts only if the steps have parked this key.
    let unsettled = case.body();
    upstream.on_post(&unsettled, [vec![Book, Silence]]);
    let crashing = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let _connection = crashing.post(&case.key(), &unsettled).send().await.unwrap();
    upstream.wait_for_booking(&unsettled).await;
    crashing.kill_9();
    ctl(case, "database backup monday.db").await;
    let calls = upstream.request_count();

    let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/operate/backups.md");
    let (page, folder) = (std::fs::read_to_string(page).unwrap(), case.folder().to_str().unwrap());
    let [api, sandbox] = [(); 2].map(|()| format!("127.0.0.1:{}", free_port()));
    let section = page.split_once("## Practise a restore").unwrap().1;
    let section = section.replace("/backup", folder).replace("/srv/reservation", folder);
    let section = section.replace("127.0.0.1:8100", &api).replace("127.0.0.1:8101", &sandbox);
    let blocks = Vec::from_iter(section.split("```sh\n").filter_map(|it| it.split("```").next()));
    let shell = |lines: &str| {
        case.api(&upstream).wrapped_by(&format!("set -e; PATH=${{1%/*}}:$PATH\n{lines}"))
    };
    let block = |start: &str| *blocks.iter().find(|block| block.starts_with(start)).unwrap();
    let (function, steps) = (block("copy()"), block("copy database restore"));
    assert!(shell(&format!("{function}{steps}")).run().await.expect_success().stdout.contains(&id));

    // With `exec`, the end of the test stops the program and not only its shell.
    let function = function.replace("{ env", "{ exec env");
    let terminal = |line: &str| shell(&format!("{function}\n{line}"));
    let (first, second) = block("copy api").split_once('\n').unwrap();
    let sandbox = terminal(first).spawn();
    eventually("the sandbox listens", async || sandbox.output().contains("http").then_some(()))
        .await;
    let copy = terminal(second).set("LISTEN", api).start().await;
    copy.delete(&id).await.expect_problem(502, "booking-system-misconfigured");
    let order = changed(&case.body(), json!({"item_code": "ROOM-101"}));
    let practised = copy.post(&case.key(), &order).await.expect_reserved().id();
    copy.delete(&practised).await.expect_no_content();
    terminal("copy --once --job webhooks").run().await.expect_success();
    assert_eq!((receiver.requests().len(), upstream.request_count()), (0, calls));
    assert_eq!(live.reservation(&id).await.json()["status"], "confirmed");
    ctl(case, "--once --job webhooks").await;
    assert_eq!(receiver.requests().len(), 2, "the live webhooks still work");
}

async fn a_restore_says_to_stop_cron(case: &Case) {
    case.program("migration").arguments(["up"]).run().await.expect_success();
    ctl(case, "database backup monday.db").await;
    let url = format!("sqlite://{}/copy.db", case.folder().display());
    let said = ctl(case, &format!("database restore monday.db --database-url {url}")).await;
    assert!(said.contains("cron lines and timers") && said.contains("live webhooks"), "{said}");
}
