//! Where a webhook may lead. Operators choose the address, but the owner of a public name may point
//! it at a machine inside.

use std::error::Error;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use migration::tls_advice;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::{Client, ClientBuilder, Url};

use super::CALL_TIMEOUT;
use super::connections::IDLE_TIMEOUT;
use crate::booking::client;
use crate::process::values::is_loopback;

/// Checks the address of a new webhook.
///
/// # Errors
/// One line for the user.
pub(crate) fn check(text: &str) -> Result<String, String> {
    let url = Url::parse(text).map_err(|error| format!("not an address: {error}"))?;
    if url.scheme() != "https" && !(url.scheme() == "http" && is_loopback(&url)) {
        return Err("must begin with https://, or lead to this machine".into());
    }
    if !url.username().is_empty() || url.password().is_some() || url.fragment().is_some() {
        return Err("must have no user, password or fragment".into());
    }
    Ok(url.into())
}

pub(super) fn client_for(
    url: &str,
    allows_private: bool,
    proxy: Option<&Url>,
) -> Result<Client, String> {
    builder_for(url, allows_private, proxy)?.build().map_err(|error| root_cause(&error))
}

fn builder_for(
    url: &str,
    allows_private: bool,
    proxy: Option<&Url>,
) -> Result<ClientBuilder, String> {
    let url = Url::parse(url).map_err(|error| error.to_string())?;
    // Through a proxy, a loopback address would lead to the proxy's machine.
    let proxy = proxy.filter(|_| !is_loopback(&url));
    let mut builder =
        client::builder(&url, CALL_TIMEOUT, proxy).map_err(|error| root_cause(&error))?;
    // A proxy resolves the receiver's name itself. We resolve only its own name, which is usually
    // private.
    if !allows_private && !is_loopback(&url) && proxy.is_none() {
        builder = builder.dns_resolver(PublicOnlyResolver);
    }
    // hyper divides this among the addresses of the name. Without it, a silent one would take all
    // the time of each call.
    Ok(builder.connect_timeout(CALL_TIMEOUT).pool_idle_timeout(IDLE_TIMEOUT))
}

/// The innermost cause: the outer ones repeat the address.
pub(super) fn root_cause(error: &(dyn Error + 'static)) -> String {
    if let Some(source) = error.source() {
        return root_cause(source);
    }
    tls_advice::with_advice(&error.to_string())
}

/// Resolves names to public addresses only. It is asked for each new connection, so a name that
/// changes later leads nowhere.
#[derive(Debug)]
struct PublicOnlyResolver;

impl Resolve for PublicOnlyResolver {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(async move {
            let found = tokio::net::lookup_host((name.as_str(), 0)).await?;
            let public: Vec<SocketAddr> = found.filter(|address| is_public(address.ip())).collect();
            if public.is_empty() {
                return Err("the name leads to a private address; see --allow-private".into());
            }
            Ok(Box::new(public.into_iter()) as Addrs)
        })
    }
}

fn is_public(ip: IpAddr) -> bool {
    match ip.to_canonical() {
        IpAddr::V4(ip) => {
            let [a, b, c, _] = ip.octets();
            let reserved = a == 0
                || a >= 240
                || (a == 100 && b & 0xc0 == 64)
                || (a == 198 && b & 0xfe == 18)
                || (a, b, c) == (192, 0, 0);
            !(reserved
                || ip.is_private()
                || ip.is_loopback()
                || ip.is_link_local()
                || ip.is_multicast())
        }
        IpAddr::V6(ip) => {
            let [first, second, .., high, low] = ip.segments();
            if (first, second) == (0x64, 0xff9b) {
                // NAT64 leads to the IPv4 address at the end.
                let [a, b] = high.to_be_bytes();
                let [c, d] = low.to_be_bytes();
                return is_public(Ipv4Addr::new(a, b, c, d).into());
            }
            // Everything public is in 2000::/3.
            first & 0xe000 == 0x2000
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    #[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
    async fn the_address_after_a_silent_one_is_tried() {
        use tokio::net::{TcpListener, TcpSocket, TcpStream};

        let receiver = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let open = receiver.local_addr().unwrap();
        // Linux drops further connections while the queue of a listener is full.
        let silent = SocketAddr::from(([127, 0, 0, 2], open.port()));
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(silent).unwrap();
        let _listener = socket.listen(0).unwrap();
        let _queued = TcpStream::connect(silent).await.unwrap();
        // Many addresses make the share of the first one short.
        let mut addresses = [open; 15];
        addresses[0] = silent;

        let url = format!("http://localhost:{}", open.port());
        let builder =
            builder_for(&url, false, None).unwrap().resolve_to_addrs("localhost", &addresses);
        tokio::select! {
            accepted = receiver.accept() => drop(accepted.unwrap()),
            failed = builder.build().unwrap().post(url).send() => panic!("{failed:?}"),
        }
    }

    #[test]
    fn only_https_or_this_machine() {
        for good in [
            "https://shop.example/hook?a=b",
            "http://localhost:1/x",
            "http://127.0.0.1/",
            "http://[::1]:8/",
            "https://10.0.0.5/",
        ] {
            assert_eq!(check(good), Ok(good.to_owned()));
        }
        for bad in [
            "http://shop.example/",
            "http://10.0.0.5/",
            "http://localhost.example/",
            "ftp://127.0.0.1/",
            "shop",
            "https://a:b@c/",
            "",
        ] {
            assert!(check(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn private_addresses_are_not_public() {
        for public in [
            "93.184.215.14",
            "100.128.0.1",
            "2606:2800:21f::1",
            "::ffff:93.184.215.14",
            "64:ff9b::5db8:d70e",
        ] {
            assert!(is_public(public.parse().unwrap()), "{public}");
        }
        for private in [
            "127.0.0.1",
            "10.1.2.3",
            "172.16.0.1",
            "192.168.1.1",
            "169.254.169.254",
            "100.64.0.1",
            "0.0.0.0",
            "224.0.0.1",
            "255.255.255.255",
            "198.18.0.1",
            "192.0.0.1",
            "::1",
            "::",
            "fe80::1",
            "fd00::1",
            "ff02::1",
            "::ffff:10.0.0.1",
            "64:ff9b::a00:1",
        ] {
            assert!(!is_public(private.parse().unwrap()), "{private}");
        }
    }

    /// `localhost` stands for a public name that leads inside.
    #[tokio::test]
    async fn a_name_that_leads_inside_is_refused() {
        let refused = PublicOnlyResolver.resolve("localhost".parse().unwrap()).await.err().unwrap();
        assert!(refused.to_string().contains("private"), "{refused}");
    }
}
