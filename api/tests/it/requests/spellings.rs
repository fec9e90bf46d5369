//! All spellings of one key, id, time or media type are one request, with one booking.

use chrono::{DateTime, FixedOffset, SecondsFormat};
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use rand::{RngExt as _, SeedableRng as _};

use crate::support::prelude::*;

tests!(both [
    a_bare_key_is_its_quoted_form,
    an_id_is_the_same_in_any_case,
    a_time_is_the_same_in_every_spelling,
] sqlite [
    only_flags_read_further_spellings,
    utf_8_has_several_names,
]);

fn percent_encoded(text: &str) -> String {
    percent_encoding::utf8_percent_encode(text, percent_encoding::NON_ALPHANUMERIC).to_string()
}

async fn a_bare_key_is_its_quoted_form(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let rng = &mut StdRng::seed_from_u64(1);
    let uuid = "8E03978E-40D5-43E8-BC93-6894A57F9324";
    let known = ["+3q2/w==", "/w==", "auth0|1", "#1001", "o'brien-1", "order 12", "hi!", uuid];
    let mut keys = Vec::from(known.map(str::to_owned));
    keys.push(format!("{{{uuid}}}"));
    for _ in 0..20 {
        keys.push(
            (0..12).map(|_| char::from(*b"aZ09#&*+-./:=@^_|~".choose(rng).unwrap())).collect(),
        );
    }
    for key in &keys {
        let (body, mut forms) = (case.body(), [key.clone(), format!("\"{key}\"")]);
        forms.shuffle(rng);
        let [first, retry] =
            forms.map(|it| service.request("POST", "/reservations").raw_key(it).json(&body));
        let first = first.await;
        first.expect_created();
        retry.await.expect_replay_of(&first);
        let record = service.get(&format!("/idempotency-keys/{}", percent_encoded(key))).await;
        assert_eq!(record.json()["key"], **key);
    }
    assert_eq!(upstream.bookings().len(), keys.len());
}

async fn an_id_is_the_same_in_any_case(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let rng = &mut StdRng::seed_from_u64(2);
    for count in 1..=4 {
        let created = service.post(&case.key(), &case.body()).await;
        let (id, etag, key) = (created.id(), created.etag(), case.key());
        let mixed = id.chars().map(|it| if rng.random() { it.to_ascii_uppercase() } else { it });
        let mut ids = [mixed.collect(), id.to_uppercase(), id.clone()];
        ids.shuffle(rng);
        let change = |id: &str| service.patch(id, &key, &etag, &json!({"quantity": 2}));
        let first = change(&ids[0]).await;
        assert_eq!((first.status, first.id()), (200, id));
        for id in &ids {
            change(id).await.expect_replay_of(&first);
            service.reservation(id).await.expect_same_reservation(&first);
            for (method, route) in [("GET", "booking"), ("POST", "refresh")] {
                let reply = service.request(method, &format!("/reservations/{id}/{route}")).await;
                assert_eq!(reply.status, 200, "{reply:?}");
            }
        }
        for id in &ids {
            service.delete(id).await.expect_no_content();
            assert!(upstream.bookings().iter().all(|booking| booking.cancelled));
        }
        assert_eq!(["POST", "PATCH", "DELETE"].map(|it| upstream.requests(it).len()), [count; 3]);
    }
}

fn random_spelling(second: i64, rng: &mut StdRng) -> String {
    let minutes_east = *[0, 0, 540, 330, -210, -720].choose(rng).unwrap();
    let offset = FixedOffset::east_opt(minutes_east * 60).unwrap();
    let mut one_of = |parts: &[&'static str]| *parts.choose(rng).unwrap();
    let format = [
        one_of(&["%FT", "%F "]),
        one_of(if second % 60 == 0 { &["%R", "%T"] } else { &["%T", "%T%.3f", "%T%.9f"] }),
        one_of(if minutes_east == 0 { &["Z", " UTC", "%z"] } else { &["%:z", "%z", " %z"] }),
        one_of(&["", "", "[Asia/Tokyo]"]),
    ];
    let time = DateTime::from_timestamp(second, 0).unwrap().with_timezone(&offset);
    time.format(&format.concat()).to_string()
}

async fn a_time_is_the_same_in_every_spelling(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let rng = &mut StdRng::seed_from_u64(3);
    for round in 0..8 {
        let start = rng.random_range(33_000_000..40_000_000_i64) * 60 + round % 2;
        let [starts_at, ends_at] = [start, start + 3600].map(|second| {
            DateTime::from_timestamp(second, 0).unwrap().to_rfc3339_opts(SecondsFormat::Secs, true)
        });
        let (key, body) = (case.key(), case.body());
        let post = |time: &str| service.post(&key, &changed(&body, json!({"starts_at": time})));
        let created = post(&random_spelling(start, rng)).await;
        assert_eq!(created.expect_created()["starts_at"], starts_at);
        let (id, etag) = (created.id(), created.etag());
        let patch = |time: &str| service.patch(&id, &key, &etag, &json!({"ends_at": time}));
        let moved = patch(&random_spelling(start + 3600, rng)).await;
        post(&starts_at).await.expect_replay_of(&created);
        patch(&ends_at).await.expect_replay_of(&moved);
        for _ in 0..5 {
            post(&random_spelling(start, rng)).await.expect_replay_of(&created);
            patch(&random_spelling(start + 3600, rng)).await.expect_replay_of(&moved);
            let [from, before] =
                [start, start + 1].map(|it| percent_encoded(&random_spelling(it, rng)));
            let from = from.replace("%2B", "+");
            let page = service
                .get(&format!("/reservations?starts_from={from}&starts_before={before}"))
                .await;
            assert_eq!(page.json()["items"][0]["id"], id, "{from} {before}: {page:?}");
        }
        let [booking] = &upstream.bookings_of(&body)[..] else { panic!("not one booking") };
        assert_eq!(
            [&booking.details["starts_at"], &booking.details["ends_at"]],
            [&json!(starts_at), &json!(ends_at)]
        );
    }
}

async fn only_flags_read_further_spellings(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let post =
        |time: &str| service.post(&case.key(), &changed(&case.body(), json!({"starts_at": time})));
    post("2031-05-01T10:00:00+09").await.expect_problem(400, "request-invalid");
    let id = post("2031-05-01T01:00:00Z").await.id();
    for (time, is_listed) in [("10:00:00+09", true), ("10:00:01+09", false), ("01:00 UTC", true)] {
        let words = ["reservations", "list", "--starts-from", &format!("2031-05-01 {time}")];
        let ended = case.program("reservation-ctl").arguments(words).run().await;
        assert_eq!(ended.expect_success().stdout.contains(&id), is_listed, "{time}");
    }
    for time in ["T1:0:0-0000", "%2B10:00:00%2B%2B0900"] {
        let page = service.get(&format!("/reservations?starts_from=2031-05-01{time}")).await;
        page.expect_problem(400, "request-invalid");
    }
}

async fn utf_8_has_several_names(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let (key, body) = (case.key(), changed(&case.body(), json!({"reserved_by": "山田"})));
    let first = service.post(&key, &body).await;
    let post = |path: &str, parameter: &str, body: &Value| {
        let request = service.request("POST", path).bytes(body.to_string());
        request.header("Content-Type", format!("application/json;{parameter}"))
    };
    for name in ["charset=utf8", " charset=\"UTF8\"", " utf-8", "UTF-8"] {
        post("/reservations", name, &body).key(&key).await.expect_replay_of(&first);
        let found = post("/operator/search", name, &json!({"text": "山田"})).unchecked().await;
        assert!(found.text().contains(&first.id()), "{name}: {found:?}");
    }
    for other in [" charset=ISO-8859-1", " latin1", " charset=latin1; utf-8"] {
        post("/reservations", other, &body)
            .key(&key)
            .await
            .expect_problem(415, "media-type-unsupported");
    }
}
