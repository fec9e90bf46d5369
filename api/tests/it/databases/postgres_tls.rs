//! A PostgreSQL server that demands TLS and a client certificate.

use std::os::unix::fs::{MetadataExt as _, chown};

use tempfile::TempDir;

use super::postgres_urls::private_server;
use crate::common::postgres::Server;
use crate::common::proxy::Proxy;
use crate::support::openssl::openssl;
use crate::support::prelude::*;

tests!(postgres [
    renewed_certificates_need_no_restart,
    no_request_fails_after_the_network_forgets_encrypted_connections,
    a_certificate_that_would_be_skipped_is_named,
]);

const CLIENT: &str = "sslmode=verify-full&sslcert=client.crt&sslkey=client.key";

/// Replaces the self-signed certificate of `side`, which is `server` or `client`, and its key. Both
/// the server and the service get the new files.
fn renew(case: &Case, server: &Server, side: &str) {
    let words = format!(
        "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /O={side}/CN=postgres \
         -keyout {side}.key -out {side}.crt -addext subjectAltName=IP:127.0.0.1 \
         -addext basicConstraints=critical,CA:FALSE"
    );
    openssl(case.folder(), &words);
    let owner = std::fs::metadata(server.data()).unwrap().uid();
    for name in [format!("{side}.key"), format!("{side}.crt")] {
        let copy = format!("{}/{name}", server.data());
        std::fs::copy(case.folder().join(name), &copy).unwrap();
        chown(copy, Some(owner), None).unwrap();
    }
}

async fn start_server(case: &Case) -> (Server, TempDir) {
    let (server, _, folder) = private_server().await;
    renew(case, &server, "server");
    renew(case, &server, "client");
    for (name, text) in [
        ("pg_hba.conf", "hostssl all all 127.0.0.1/32 cert"),
        ("postgresql.auto.conf", "ssl = on\nssl_ca_file = 'client.crt'"),
    ] {
        std::fs::write(format!("{}/{name}", server.data()), text).unwrap();
    }
    server.start().await;
    (server, folder)
}

async fn start_service(case: &Case, address: &str) -> Service {
    let url = format!("postgres://postgres@{address}/postgres?{CLIENT}&sslrootcert=server.crt");
    let setup = case.api(&case.upstream().await).set("DATABASE_URL", url);
    setup.set("SCHEDULER", "off").set("DATABASE_POOL", 8).start().await
}

async fn renewed_certificates_need_no_restart(case: &Case) {
    let (server, _folder) = start_server(case).await;
    let service = start_service(case, &server.address()).await;
    for side in ["client", "server"] {
        server.stop("fast").await;
        renew(case, &server, side);
        server.start().await;
        assert_eq!(service.get("/reservations").await.status, 200, "{side}");
        service.settle(&case.key(), &case.body()).await.expect_reserved();
    }
}

/// The pool closes each forgotten connection. If it waited for the other side, that would use up
/// the whole `DATABASE_ACQUIRE_TIMEOUT` of a request.
async fn no_request_fails_after_the_network_forgets_encrypted_connections(case: &Case) {
    let (server, _folder) = start_server(case).await;
    let proxy = Proxy::to(server.address()).await;
    let service = start_service(case, &format!("127.0.0.1:{}", proxy.port())).await;
    let id = service.settle(&case.key(), &case.body()).await.expect_reserved().id();
    // These reads fill the pool. After five idle seconds, the next read returns them to it.
    together((0..40).map(|_| service.reservation(&id))).await;
    sleep_ms(5100).await;
    service.reservation(&id).await;
    proxy.forget();
    assert_eq!(service.reservation(&id).await.status, 200);
    service.settle(&case.key(), &case.body()).await.expect_reserved();
}

async fn a_certificate_that_would_be_skipped_is_named(case: &Case) {
    let (server, _folder) = start_server(case).await;
    let ca = std::fs::read_to_string(case.folder().join("server.crt")).unwrap();
    std::fs::write(case.folder().join("our ca.crt"), format!("{ca}\u{feff}{ca}")).unwrap();
    let url = format!("postgres://postgres@{}/postgres?{CLIENT}", server.address());
    for (setting, value) in [
        ("SSL_CERT_FILE", "our ca.crt"),
        ("PGSSLROOTCERT", "our ca.crt"),
        ("DATABASE_URL", &format!("{url}&sslrootcert=our%20ca.crt")),
        ("DATABASE_URL", &format!("{url}&sslrootcert=server.crt&sslcert=our%20ca.crt")),
    ] {
        let setup = case.program("migration").set("DATABASE_URL", &url).set(setting, value);
        let ended = setup.arguments(["status"]).run().await;
        let said = &ended.expect_refusal().stderr;
        assert!(said.contains("our ca.crt: only") && said.contains("byte order mark"), "{said}");
    }
}
