//! The service finishes its work even if the caller's connection breaks.

use crate::common::wire::HttpConnection;
use crate::support::prelude::*;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

tests!(both [
    work_continues_when_the_caller_hangs_up,
    work_continues_at_whatever_moment_the_caller_hangs_up,
    a_proxy_timeout_does_not_stop_the_work,
    callers_who_hang_up_during_an_outage_are_not_served_after_it,
]);

async fn work_continues_when_the_caller_hangs_up(case: &Case) {
    let upstream = case.upstream().await;
    // The lease outlasts the test, so only the first attempt can complete the key.
    let service =
        case.api(&upstream).set("LEASE", "60s").set("BOOKING_TIMEOUT", "20s").start().await;
    for reset in [false, true] {
        let (key, body) = (case.key(), case.body());
        let barrier = if reset { "after the reset" } else { "after the close" };
        upstream.on_post(&body, [vec![Barrier(barrier), Answer]]);
        let mut wire = service.post(&key, &body).send().await.unwrap();
        upstream.wait_for_post(&body).await;
        if reset {
            end_by_reset(wire);
        } else {
            // The service closes its half of the connection when it drops the request.
            wire.stream.shutdown().await.unwrap();
            let _ = wire.stream.read_to_end(&mut Vec::new()).await;
        }
        // The service has got the reset before this request, and the work still has the key.
        service.post(&key, &body).await.expect_problem(409, "key-in-progress");
        upstream.open_barrier(barrier);
        let reply = service.settle(&key, &body).await;
        assert_eq!((reply.status, reply.is_replay()), (201, true), "{reply:?}");
        assert_eq!(service.key_record(&key).await.unwrap()["attempt"], 1);
        assert_eq!(upstream.posts(&body).len(), 1);
    }
}

/// A proxy in front of the service loses its patience, responds with 504 and its own page, and
/// hangs up. A retry through it gets the stored response.
async fn a_proxy_timeout_does_not_stop_the_work(case: &Case) {
    let upstream = case.upstream().await;
    // The lease outlasts the test, so only the first attempt can complete the key.
    let service =
        case.api(&upstream).set("LEASE", "60s").set("BOOKING_TIMEOUT", "20s").start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("after the proxy timeout"), Answer]]);
    let impatient = watch::Sender::new(false);
    let proxy = proxy(service.port(), &impatient).await;
    let request = service.post(&key, &body).via_port(proxy);
    let timed_out = request.clone().unchecked().in_flight();
    upstream.wait_for_post(&body).await;
    impatient.send_replace(true);
    let timed_out = timed_out.await.unwrap();
    assert_eq!(
        (timed_out.status, timed_out.header("content-type")),
        (504, Some("text/html")),
        "{timed_out:?}"
    );
    impatient.send_replace(false);
    // Retries do not start a running key again.
    let busy = request.clone().await;
    assert!((1..=60).contains(&busy.expect_problem(409, "key-in-progress").retry_after()));
    let waiting = request.clone().unchecked().waiting_in_flight().await;
    impatient.send_replace(true);
    assert_eq!(waiting.await.unwrap().status, 504);
    impatient.send_replace(false);
    upstream.open_barrier("after the proxy timeout");
    let reply = request.until_final().await;
    assert_eq!((reply.status, reply.is_replay()), (201, true), "{reply:?}");
    assert_eq!(service.key_record(&key).await.unwrap()["attempt"], 1);
    assert_eq!((upstream.posts(&body).len(), upstream.bookings_of(&body).len()), (1, 1));
    service.reservation(&reply.id()).await.expect_same_reservation(&reply);
}

/// Starts a proxy that waits for responses unless it is impatient. Returns its port.
async fn proxy(to: u16, impatient: &watch::Sender<bool>) -> u16 {
    const PAGE: &str = "HTTP/1.1 504 Gateway Timeout\r\nContent-Type: text/html\r\nConnection: \
         close\r\n\r\n<p>Timeout</p>";
    let listener = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
    let (port, impatient) = (listener.local_addr().unwrap().port(), impatient.subscribe());
    tokio::spawn(async move {
        while let Ok((mut caller, _)) = listener.accept().await {
            let mut impatient = impatient.clone();
            tokio::spawn(async move {
                let mut server = TcpStream::connect(("127.0.0.1", to)).await.unwrap();
                tokio::select! {
                    _ = tokio::io::copy_bidirectional(&mut caller, &mut server) => return,
                    _ = impatient.wait_for(|impatient| *impatient) => {}
                }
                drop(server);
                caller.write_all(PAGE.as_bytes()).await.unwrap();
            });
        }
    });
    port
}

async fn work_continues_at_whatever_moment_the_caller_hangs_up(case: &Case) {
    let upstream = case.upstream().await;
    let service =
        case.api(&upstream).set("LEASE", "60s").set("BOOKING_TIMEOUT", "20s").start().await;
    let requests: Vec<_> = (0..24).map(|_| (case.key(), case.body())).collect();
    together(requests.iter().enumerate().map(|(n, (key, body))| {
        let service = &service;
        upstream.on_post(body, [vec![Delay(150), Answer]]);
        Box::pin(async move {
            let wire = service.post(key, body).send().await.unwrap();
            // The delays cover the time from before the claim until after the response.
            sleep_ms(n as u64 * 12).await;
            end_by_reset(wire);
        })
    }))
    .await;
    for (key, body) in &requests {
        // If the service had read the request, it finished it. Otherwise this is the first request
        // under the key.
        let reply = service.settle(key, body).await;
        assert_eq!((reply.status, upstream.posts(body).len()), (201, 1));
    }
}

/// They give their claims up after `DATABASE_ACQUIRE_TIMEOUT`, like callers who wait.
async fn callers_who_hang_up_during_an_outage_are_not_served_after_it(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case
        .api(&upstream)
        .set("DATABASE_ACQUIRE_TIMEOUT", "1s")
        .set("LEASE", "60s")
        .set("SCHEDULER", "off");
    // Every request tries to claim. One that waited for a slot would be sent away with the first
    // claim that fails.
    let service = setup.set("BOOKING_CONCURRENCY", "off").start().await;
    let blocked = case.database.block_writes().await;
    for _ in 0..20 {
        let wire = service.post(&case.key(), &case.body()).send().await.unwrap();
        sleep_ms(20).await;
        end_by_reset(wire);
    }
    // This caller came last, so the others have given up before it.
    service.post(&case.key(), &case.body()).await.expect_problem(503, "storage-unavailable");
    blocked.release().await;
    service.terminate();
    assert_eq!(service.wait_for_exit().await, Some(0), "{}", service.log());
    let job =
        case.jobs(&upstream).set("ON_ABSENT", "rebook").arguments(["--once", "--job", "release"]);
    job.run().await.expect_success();
    assert_eq!(upstream.request_count(), 0, "a caller who had gone was served");
}

/// Ends the connection with a TCP reset instead of a normal close.
fn end_by_reset(wire: HttpConnection) {
    let _ = wire.stream.set_zero_linger();
}
