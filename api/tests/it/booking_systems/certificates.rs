//! Certificates as OpenSSL makes them, and servers that refuse ours.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::{RootCertStore, ServerConfig, crypto};

use crate::common::mock;
use crate::common::process::{Process, Program};
use crate::common::wire::{HttpConnection, UnframedBody, response};
use crate::support::openssl::{openssl, version_1};
use crate::support::prelude::*;
use crate::support::service::Setup;

tests!(sqlite [
    a_certificate_page_of_nginx_is_no_refusal,
    an_expired_certificate_is_named_and_books_after_its_renewal: "needs openssl",
    an_alert_on_a_connection_that_may_be_old_proves_nothing: "needs openssl",
    a_converted_file_is_read_and_a_damaged_one_is_refused: "needs openssl",
    a_certificate_that_only_openssl_accepts_is_explained: "needs openssl",
    a_certificate_that_would_be_skipped_stops_the_start: "needs openssl",
    a_failed_handshake_of_tls_1_2_suggests_a_client_certificate: "needs openssl",
    a_certificate_of_an_older_ca_with_the_same_name_is_named: "needs openssl",
    a_response_that_we_cannot_decrypt_leaves_the_outcome_unknown: "needs openssl",
]);

const SETTING: &str = "BOOKING_CLIENT_CERTIFICATE";

/// Makes `ca.crt`, and `good.crt` and `expired.crt` below it. All have the key `all.key`.
fn make_certificates(case: &Case) {
    std::fs::write(case.folder().join("names"), "subjectAltName=IP:127.0.0.1").unwrap();
    let sign = "x509 -req -in all.csr -CA ca.crt -CAkey all.key -set_serial 1 -extfile names";
    for words in [
        "genpkey -algorithm ec -pkeyopt ec_paramgen_curve:P-256 -out all.key",
        "req -x509 -key all.key -subj /CN=ca -addext subjectAltName=IP:127.0.0.1 -out ca.crt",
        "req -new -key all.key -subj /CN=leaf -out all.csr",
        &format!("{sign} -out good.crt"),
        &format!("{sign} -out expired.crt -days 0"),
    ] {
        openssl(case.folder(), words);
    }
}

fn read(case: &Case, name: &str) -> String {
    std::fs::read_to_string(case.folder().join(name)).unwrap()
}

fn set_ours(case: &Case, certificate: &str) {
    let both = certificate.to_owned() + &read(case, "all.key");
    std::fs::write(case.folder().join("ours.pem"), both).unwrap();
}

/// TLS 1.3 in front of the booking system. It demands a client certificate.
struct TlsProxy {
    server: mock::Server,
    port: u16,
    trusts_us: Arc<AtomicBool>,
}

impl TlsProxy {
    async fn start(case: &Case, upstream: &Upstream, own: &str) -> Self {
        let certificate = |name| CertificateDer::from_pem_file(case.folder().join(name)).unwrap();
        let acceptors = ["good.crt", "ca.crt"].map(|root| {
            #[expect(deprecated, reason = "the programs use ring too")]
            let (mut roots, ring) =
                (RootCertStore::empty(), Arc::new(crypto::ring::default_provider()));
            roots.add(certificate(root)).unwrap();
            let clients =
                WebPkiClientVerifier::builder_with_provider(roots.into(), Arc::clone(&ring));
            let config =
                ServerConfig::builder_with_provider(ring).with_safe_default_protocol_versions();
            let config = config.unwrap().with_client_cert_verifier(clients.build().unwrap());
            let key = PrivateKeyDer::from_pem_file(case.folder().join("all.key")).unwrap();
            TlsAcceptor::from(Arc::new(
                config.with_single_cert(vec![certificate(own)], key).unwrap(),
            ))
        });
        let plain = upstream.url().parse::<reqwest::Url>().unwrap().port().unwrap();
        let (server, trusts_us) = (mock::Server::default(), Arc::new(AtomicBool::new(true)));
        let port = server.open(0, &(acceptors, Arc::clone(&trusts_us), plain), forward).await;
        Self { server, port, trusts_us }
    }

    fn before(&self, setup: Setup) -> Setup {
        with_tls_at(&format!("https://127.0.0.1:{}", self.port), setup).set(SETTING, "ours.pem")
    }
}

async fn forward(
    (tls, trusts_us, plain): ([TlsAcceptor; 2], Arc<AtomicBool>, u16),
    mut wire: HttpConnection,
) {
    if let Ok(mut outer) = tls[usize::from(trusts_us.load(SeqCst))].accept(&mut wire.stream).await {
        let mut inner = HttpConnection::connect(plain).await.unwrap().stream;
        let _ = tokio::io::copy_bidirectional(&mut outer, &mut inner).await;
    }
    // Closing with an unread request would reset the connection, and the alert might get lost.
    let _ = tokio::io::copy(&mut wire.stream, &mut tokio::io::sink()).await;
}

async fn a_certificate_page_of_nginx_is_no_refusal(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    for (title, status) in [
        ("The SSL certificate error", 502),
        ("No required SSL certificate was sent", 502),
        ("Bad Request", 422),
    ] {
        let port = mock::serve(&title, |title, mut wire| async move {
            let page = format!("<html>\r\n<head><title>400 {title}</title></head>");
            while wire.read(UnframedBody::Empty).await.is_ok() {
                let _ = wire.write(&response(400, "text/html", &[], page.as_bytes())).await;
            }
        });
        let url = format!("http://127.0.0.1:{}", port.await);
        let (service, key) =
            (case.api(&upstream).set("BOOKING_URL", url).start().await, case.key());
        assert_eq!(service.post(&key, &case.body()).await.status, status, "{title}");
        if status == 502 {
            assert_eq!(service.key_state(&key).await, None);
            eventually("the log says why", async || service.log().contains(SETTING).then_some(()))
                .await;
        }
    }
}

/// Returns a key that got 502 for our certificate. On a busy machine, the HTTP client sometimes
/// reports only a closed connection instead of the alert. That outcome is unknown, so a new key
/// tries again.
async fn post_until_refused(case: &Case, service: &Service, body: &Value) -> String {
    for _ in 0..4 {
        let key = case.key();
        let reply = service.post(&key, body).await;
        if reply.status == 502 {
            reply.expect_problem(502, "booking-system-misconfigured");
            return key;
        }
        reply.expect_problem(503, "outcome-pending");
    }
    panic!("the service does not recognise the alert");
}

async fn an_expired_certificate_is_named_and_books_after_its_renewal(case: &Case) {
    make_certificates(case);
    set_ours(case, &read(case, "expired.crt"));
    sleep_ms(1100).await;
    let upstream = case.upstream_with(false, false).await;
    let front = TlsProxy::start(case, &upstream, "good.crt").await;
    let service = front.before(case.api(&upstream)).start().await;
    let body = case.body();
    // The alert races with our request.
    for _ in 0..30 {
        post_until_refused(case, &service, &body).await;
    }
    let key = post_until_refused(case, &service, &body).await;
    let says = format!("(CertificateExpired); check {SETTING}");
    eventually("the log says why", async || service.log().contains(&says).then_some(())).await;
    set_ours(case, &read(case, "good.crt"));
    service.kill_9();
    service.restart().await;
    service.post(&key, &body).await.expect_created();
}

async fn an_alert_on_a_connection_that_may_be_old_proves_nothing(case: &Case) {
    make_certificates(case);
    set_ours(case, &read(case, "good.crt"));
    let upstream = case.upstream().await;
    let front = TlsProxy::start(case, &upstream, "good.crt").await;
    let service = front.before(case.api(&upstream)).start().await;
    let id = service.settle(&case.key(), &case.body()).await.expect_reserved().id();
    front.trusts_us.store(false, SeqCst);
    front.server.cut_connections();
    eventually("a lookup gets the alert", async || {
        let reply = service.get(&format!("/reservations/{id}/booking")).await;
        (reply.status != 200 && front.server.accepted() > 1).then_some(())
    })
    .await;
    let key = case.key();
    service.post(&key, &case.body()).await.expect_problem(503, "outcome-pending");
}

async fn a_converted_file_is_read_and_a_damaged_one_is_refused(case: &Case) {
    make_certificates(case);
    let upstream = case.upstream().await;
    let front = TlsProxy::start(case, &upstream, "good.crt").await;
    let check = || front.before(case.jobs(&upstream)).arguments(["booking", "check"]).run();
    for name in ["予約システム", "Büro"] {
        let export = "pkcs12 -export -in good.crt -inkey all.key -passout pass:x -out user.pfx";
        openssl(case.folder(), &format!("{export} -name {name}"));
        openssl(case.folder(), "pkcs12 -in user.pfx -nodes -out ours.pem -passin pass:x");
        check().await.expect_success();
    }
    let good = read(case, "good.crt");
    for first in [&format!("\u{feff}{good}\u{feff}"), good.trim_end(), &read(case, "all.key")] {
        set_ours(case, first);
        let ended = check().await;
        let says = format!("{SETTING} cannot be used");
        assert!(ended.expect_refusal().stderr.contains(&says), "{ended:?}");
    }
}

async fn a_certificate_that_only_openssl_accepts_is_explained(case: &Case) {
    make_certificates(case);
    let upstream = case.upstream().await;
    let front = TlsProxy::start(case, &upstream, "ca.crt").await;
    let version_1 = version_1(case.folder(), "all.key");
    for (ours, says) in [(read(case, "good.crt"), "needs CA:FALSE"), (version_1, "version 3")] {
        set_ours(case, &ours);
        let ended = front.before(case.jobs(&upstream)).arguments(["booking", "check"]).run().await;
        assert!(ended.expect_refusal().stderr.contains(says), "{ended:?}");
    }
}

async fn a_certificate_that_would_be_skipped_stops_the_start(case: &Case) {
    make_certificates(case);
    set_ours(case, &read(case, "good.crt"));
    let upstream = case.upstream().await;
    let front = TlsProxy::start(case, &upstream, "good.crt").await;
    let ctl = |words: &str| front.before(case.jobs(&upstream)).arguments(words.split(' '));
    let api = || front.before(case.api(&upstream));
    let url = format!("https://127.0.0.1:{}", front.port);
    ctl(&format!("webhook create --account shop {url}")).run().await.expect_success();
    std::fs::create_dir(case.folder().join("cas")).unwrap();
    let (first, second) = (read(case, "good.crt"), read(case, "ca.crt"));
    let utf_16 = format!("\u{feff}{second}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    for content in [
        format!("{}{second}", first.trim_end()).into_bytes(),
        format!("{first}\u{feff}{second}").into_bytes(),
        utf_16,
    ] {
        const FILE: &str = "cas/both.pem";
        let with_key = [content, read(case, "all.key").into_bytes()].concat();
        std::fs::write(case.folder().join(FILE), with_key).unwrap();
        let traced = ctl("token list").set("OTEL_EXPORTER_OTLP_ENDPOINT", &url);
        for (program, setting, value) in [
            (api(), SETTING, FILE),
            (api(), "SSL_CERT_FILE", FILE),
            (api(), "SSL_CERT_DIR", "cas"),
            (ctl("--once"), "SSL_CERT_FILE", FILE),
            (ctl("booking check"), "SSL_CERT_FILE", FILE),
            (ctl("octo check"), "SSL_CERT_FILE", FILE),
            (ctl("webhook test 1"), "SSL_CERT_FILE", FILE),
            (traced, "SSL_CERT_FILE", FILE),
        ] {
            let ended = program.set(setting, value).run().await;
            let said = &ended.expect_refusal().stderr;
            let parts = [setting, FILE, "certificates can be read"];
            assert!(parts.iter().all(|part| said.contains(part)), "{ended:?}");
        }
    }
    // The bundle of Nix has each authority in both forms.
    let trusted = second.replace(" CERTIFICATE", " TRUSTED CERTIFICATE");
    std::fs::write(case.folder().join("cas/both.pem"), first + &second + &trusted).unwrap();
    ctl("booking check").set("SSL_CERT_FILE", "cas/both.pem").run().await.expect_success();
    let check = ctl("booking check").unset("SSL_CERT_FILE").set("SSL_CERT_DIR", "cas");
    check.run().await.expect_success();
}

/// Starts OpenSSL's server with TLS 1.2. It demands a client certificate. Returns its URL.
async fn openssl_server(case: &Case) -> (String, Process) {
    let address = format!("127.0.0.1:{}", free_port());
    let words = format!(
        "s_server -accept {address} -tls1_2 -www -cert good.crt -key all.key -CAfile ca.crt \
         -Verify 1 -verify_return_error"
    );
    let mut program = Program::new("openssl".into(), [].into(), case.folder(), "openssl");
    program.arguments = words.split(' ').map(str::to_owned).collect();
    let process = Process::start(program);
    eventually("it listens", async || tokio::net::TcpStream::connect(&address).await.ok()).await;
    (format!("https://{address}"), process)
}

fn with_tls_at(url: &str, setup: Setup) -> Setup {
    let setup = setup.set("BOOKING_TIMEOUT", "20s").set("BOOKING_CONNECT_TIMEOUT", "10s");
    setup.set("BOOKING_URL", url).set("SSL_CERT_FILE", "ca.crt")
}

async fn a_failed_handshake_of_tls_1_2_suggests_a_client_certificate(case: &Case) {
    make_certificates(case);
    let (url, _server) = openssl_server(case).await;
    let ended = with_tls_at(&url, case.program("jobs")).arguments(["booking", "check"]).run().await;
    assert!(ended.expect_refusal().stderr.contains(SETTING), "{ended:?}");
}

async fn a_certificate_of_an_older_ca_with_the_same_name_is_named(case: &Case) {
    make_certificates(case);
    set_ours(case, &read(case, "good.crt"));
    make_certificates(case);
    let upstream = case.upstream_with(false, false).await;
    let front = TlsProxy::start(case, &upstream, "good.crt").await;
    let service = front.before(case.api(&upstream)).start().await;
    post_until_refused(case, &service, &case.body()).await;
    let says = format!("(DecryptError); check {SETTING}");
    eventually("the log says why", async || service.log().contains(&says).then_some(())).await;
}

/// rustls calls this `DecryptError` too, but the server has read the request.
async fn a_response_that_we_cannot_decrypt_leaves_the_outcome_unknown(case: &Case) {
    make_certificates(case);
    let certificate = CertificateDer::from_pem_file(case.folder().join("good.crt")).unwrap();
    let key = PrivateKeyDer::from_pem_file(case.folder().join("all.key")).unwrap();
    #[expect(deprecated, reason = "the programs use ring too")]
    let config = ServerConfig::builder_with_provider(crypto::ring::default_provider().into());
    let config = config.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
    let tls = TlsAcceptor::from(Arc::new(config.with_single_cert(vec![certificate], key).unwrap()));
    let port = mock::serve(&tls, |tls, mut wire| async move {
        tls.accept(&mut wire.stream).await.unwrap().read_u8().await.unwrap();
        let damaged_record = [&[23, 3, 3, 0, 32][..], &[0; 32]].concat();
        wire.stream.write_all(&damaged_record).await.unwrap();
        let _ = tokio::io::copy(&mut wire.stream, &mut tokio::io::sink()).await;
    });
    let url = format!("https://127.0.0.1:{}", port.await);
    let upstream = case.upstream_with(false, false).await;
    let service = with_tls_at(&url, case.api(&upstream)).start().await;
    service.post(&case.key(), &case.body()).await.expect_problem(503, "outcome-pending");
}
