//! Recognises the pages with which nginx turns a connection down. They have the status 400, which
//! would count as a refusal of the booking. But nginx has passed nothing on.

use reqwest::Url;

use super::fault::Fault;

const CERTIFICATE_TITLES: [&str; 2] =
    ["The SSL certificate error", "No required SSL certificate was sent"];
const PLAIN_HTTP_TITLE: &str = "The plain HTTP request was sent to HTTPS port";

/// Returns why the request to `url` was not passed on, if the response is such a page.
pub(super) fn fault(url: &Url, status: u16, body: &[u8]) -> Option<Fault> {
    let page = (status == 400 && body.starts_with(b"<")).then(|| String::from_utf8_lossy(body))?;
    let has_title = |title: &&str| page.contains(&format!("<title>400 {title}</title>"));
    if has_title(&PLAIN_HTTP_TITLE) {
        let origin = url.origin().ascii_serialization();
        return Some(Fault::NoConnection(Some(format!(
            "{origin}: plain HTTP reached a port for TLS; use https:// in the URL, and in any \
             proxy before that port"
        ))));
    }
    CERTIFICATE_TITLES.into_iter().find(has_title).map(Fault::CertificateRefused)
}
