//! A connection that fails, or a response that is not quite HTTP, gets the right class and names
//! its cause.

use tokio::net::{TcpSocket, TcpStream};

use crate::common::mock;
use crate::common::wire::{UnframedBody, response};
use crate::support::prelude::*;
use crate::support::service::Setup;

tests!(sqlite [
    a_silent_host_got_no_call_whatever_the_connect_timeout: "needs Linux",
    a_folded_header_and_a_space_before_the_colon_are_read,
    another_invalid_header_is_unknown_and_the_log_says_why,
    plain_http_at_the_tls_port_of_nginx_is_not_sent,
    another_400_of_nginx_is_still_a_refusal,
]);

/// Answers every request with these bytes, and returns its port.
async fn serve(bytes: Vec<u8>) -> u16 {
    mock::serve(&bytes, |bytes, mut wire| async move {
        while wire.read(UnframedBody::Empty).await.is_ok() && wire.write(&bytes).await.is_ok() {}
    })
    .await
}

/// With these settings, the first call decides the caller's response.
fn program(case: &Case, name: &'static str, port: u16) -> Setup {
    case.program(name)
        .set("BOOKING_URL", format!("http://127.0.0.1:{port}/hidden-path"))
        .set("BOOKING_IDEMPOTENT", false)
        .set("BOOKING_LOOKUP", false)
}

fn booking_with(headers: &[(&str, &str)]) -> Vec<u8> {
    response(201, "application/json", headers, br#"{"booking_id":"BK-1"}"#)
}

fn nginx_page(title: &str) -> Vec<u8> {
    let page = format!("<html>\r\n<head><title>400 {title}</title></head>\r\n</html>");
    response(400, "text/html", &[], page.as_bytes())
}

async fn log_line(service: &Service, text: &str) -> String {
    eventually("the log names the failure", async || {
        service.log().lines().find(|line| line.contains(text)).map(str::to_owned)
    })
    .await
}

async fn a_silent_host_got_no_call_whatever_the_connect_timeout(case: &Case) {
    // Linux drops further connections while the queue of a listener is full.
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let address = socket.local_addr().unwrap();
    let _listener = socket.listen(0).unwrap();
    let _queued = TcpStream::connect(address).await.unwrap();

    let api = program(case, "api", address.port());
    let service =
        api.set("BOOKING_TIMEOUT", "3s").set("BOOKING_CONNECT_TIMEOUT", "9s").start().await;
    // A busy machine may wake the server after both timeouts, and the outcome is then unknown.
    eventually("a call counts as not sent", async || {
        let code = service.post(&case.key(), &case.body()).await.code()?;
        (code == "booking-system-unavailable").then_some(())
    })
    .await;
    let line = log_line(&service, "no connection").await;
    assert!(line.contains("DNS") && line.contains("BOOKING_CONNECT_TIMEOUT"), "{line}");
}

async fn a_folded_header_and_a_space_before_the_colon_are_read(case: &Case) {
    let headers = [("Content-Security-Policy", "a;\r\n b;\n  c"), ("X-Frame-Options ", "DENY")];
    let service = program(case, "api", serve(booking_with(&headers)).await).start().await;
    service.post(&case.key(), &case.body()).await.expect_reserved();
}

async fn another_invalid_header_is_unknown_and_the_log_says_why(case: &Case) {
    const CAUSE: &str = "the connection broke: invalid HTTP header";
    let port = serve(booking_with(&[("Retry After", "1")])).await;
    let service = program(case, "api", port).start().await;
    service.post(&case.key(), &case.body()).await.expect_problem(503, "outcome-pending");
    let line = log_line(&service, "the connection broke").await;
    assert!(line.contains(CAUSE) && !line.contains("hidden-path"), "{line}");

    let calls = "SELECT result AS name FROM attempt_journal WHERE what = 'book'";
    let stored = eventually("the call is stored", async || case.database.texts(calls).await.pop());
    assert_eq!(stored.await, "unknown: the connection broke");
    let check = program(case, "jobs", port).arguments(["booking", "check", "--book", "A"]);
    assert!(check.run().await.stderr.contains(CAUSE));
}

async fn plain_http_at_the_tls_port_of_nginx_is_not_sent(case: &Case) {
    let port = serve(nginx_page("The plain HTTP request was sent to HTTPS port")).await;
    let (service, key) = (program(case, "api", port).start().await, case.key());
    service.post(&key, &case.body()).await.expect_problem(503, "booking-system-unavailable");
    assert_eq!(service.key_state(&key).await, None);
    let line = log_line(&service, "no connection").await;
    assert!(line.contains("use https://") && !line.contains("hidden-path"), "{line}");
}

async fn another_400_of_nginx_is_still_a_refusal(case: &Case) {
    let service = program(case, "api", serve(nginx_page("Bad Request")).await).start().await;
    service.post(&case.key(), &case.body()).await.expect_problem(422, "booking-rejected");
}
