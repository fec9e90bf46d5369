//! The service and its tests work in a shell that allows 256 open files, as on macOS.

use crate::common::process::binary;
use crate::support::prelude::*;
use crate::support::wait::TIMEOUT;
use std::process::Command;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

tests!(sqlite [the_service_raises_its_limit, the_tests_raise_their_limit]);

const WITH_LOW_LIMIT: &str = r#"ulimit -Sn 256 && exec "$@""#;

async fn the_service_raises_its_limit(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case.api(&upstream).set("IDLE_TIMEOUT", "1h");
    let service = setup.wrapped_by(WITH_LOW_LIMIT).start().await;
    let mut connections = Vec::new();
    for _ in 0..300 {
        let mut connection = TcpStream::connect(("127.0.0.1", service.port())).await.unwrap();
        let request = b"GET /health/live HTTP/1.1\r\nHost: localhost\r\n\r\n";
        connection.write_all(request).await.unwrap();
        let first_byte = tokio::time::timeout(TIMEOUT, connection.read_u8()).await;
        first_byte.expect("the service accepts the connection").unwrap();
        connections.push(connection);
    }
}

/// Runs the test above in a process of its own, which holds the other end of each connection.
async fn the_tests_raise_their_limit(_: &Case) {
    let output = Command::new("sh")
        .args(["-c", WITH_LOW_LIMIT, "sh"])
        .arg(std::env::current_exe().unwrap())
        .arg("the_service_raises_its_limit")
        .env("TEST_PROGRAMS", binary("api").parent().unwrap())
        .output()
        .unwrap();
    let report = String::from_utf8_lossy(&output.stdout);
    assert!(report.contains("ok. 1 passed"), "{report}");
}
