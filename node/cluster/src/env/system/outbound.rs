//! Calls to the outside over the machine's sockets.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use async_trait::async_trait;
use reqwest::redirect::Policy;
use reqwest::{Client, ClientBuilder, Url};
use rustls::RootCertStore;
use skein_model::outgoing::is_meant;
use skein_trust::Authorities;

use super::smtp::{self, SmtpReply};
use crate::host::{
    MAX_OUTBOUND_ANSWER_BYTES, Mail, MailError, MailServer, Outbound, OutboundAnswer, OutboundCall, OutboundError,
    OutboundMethod, Proxy,
};

/// An HTTP client that trusts `authorities` and those that browsers trust. No redirects, no proxy, no cookies.
pub fn http_client(authorities: &Authorities) -> ClientBuilder {
    let tls = authorities.tls_beside(RootCertStore { roots: webpki_roots::TLS_SERVER_ROOTS.to_vec() });
    Client::builder()
        .use_preconfigured_tls(tls)
        .redirect(Policy::none())
        .no_proxy()
        .user_agent(concat!("skein/", env!("CARGO_PKG_VERSION")))
}

/// Calls over HTTP and HTTPS. Calls are rare, so each has a connection of its own.
#[derive(Debug)]
pub struct SystemOutbound(pub Option<Proxy>);

#[async_trait]
impl Outbound for SystemOutbound {
    async fn call(&self, call: OutboundCall) -> Result<OutboundAnswer, OutboundError> {
        within(call.timeout, request(call, self.0.as_ref())).await
    }

    async fn mail(&self, server: &MailServer, mail: Mail) -> Result<(), MailError> {
        match within(mail.timeout, smtp::send(server, mail)).await? {
            SmtpReply::Accepted => Ok(()),
            SmtpReply::Refused(why) => Err(MailError::Refused(why)),
        }
    }
}

async fn within<T>(time: Duration, work: impl Future<Output = Result<T>>) -> Result<T, OutboundError> {
    let answer = tokio::time::timeout(time, work).await.context("no answer in time");
    answer.flatten().map_err(|error| OutboundError(format!("{error:#}")))
}

async fn request(call: OutboundCall, proxy: Option<&Proxy>) -> Result<OutboundAnswer> {
    let url = Url::parse(&call.url)?;
    let (host, port) = url.host_str().zip(url.port_or_known_default()).context("the address has no host")?;
    let authorities = Authorities::default().and_pem(call.authorities.as_deref()).map_err(anyhow::Error::msg)?;
    let client = match proxy.filter(|proxy| url.scheme() == "https" && !is_excepted(proxy, host)) {
        // The proxy resolves the name: a machine behind one often cannot.
        Some(proxy) => http_client(&authorities).proxy(reqwest::Proxy::https(proxy.url.expose())?).build()?,
        None => {
            let found = tokio::net::lookup_host(format!("{host}:{port}")).await?;
            let allowed: Vec<SocketAddr> = found.filter(|address| may_call(&url, address.ip())).collect();
            ensure!(!allowed.is_empty(), "{host} resolves to no address that this node may call");
            http_client(&authorities).resolve_to_addrs(host, &allowed).build()?
        }
    };
    let mut request =
        if call.method == OutboundMethod::Get { client.get(url) } else { client.post(url).body(call.body) };
    for (name, value) in &call.headers {
        request = request.header(name, value);
    }
    // The path of a webhook may be a secret.
    let mut answer = request.send().await.map_err(reqwest::Error::without_url)?;
    let times = if call.method == OutboundMethod::Query { 64 } else { 1 };
    let (mut body, limit) = (Vec::new(), usize::try_from(times * MAX_OUTBOUND_ANSWER_BYTES)?);
    let is_delivery = call.method == OutboundMethod::Deliver;
    while !(is_delivery && answer.status().is_success()) && body.len() < limit {
        match answer.chunk().await {
            Ok(Some(chunk)) => body.extend(chunk),
            Err(error) if !is_delivery => return Err(error.without_url().into()),
            // The status of a delivery decides, and the beginning of a refusal explains enough.
            Ok(None) | Err(_) => break,
        }
    }
    body.truncate(limit);
    let seconds = answer.headers().get("retry-after").and_then(|value| value.to_str().ok()?.trim().parse().ok());
    Ok(OutboundAnswer { status: answer.status().as_u16(), retry_after: seconds.map(Duration::from_secs), body })
}

fn is_excepted(proxy: &Proxy, host: &str) -> bool {
    let domains = proxy.except.iter().map(|domain| domain.trim_start_matches(['*', '.']).to_ascii_lowercase());
    domains.map(|domain| format!(".{domain}")).any(|suffix| format!(".{host}").ends_with(&suffix))
}

/// Names lead only to addresses that a service may have, and without encryption to this machine alone.
fn may_call(url: &Url, address: IpAddr) -> bool {
    is_meant(address) && (url.scheme() == "https" || address.to_canonical().is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_call_goes_through_the_proxy_unless_its_domain_is_excepted() {
        use tokio::io::{AsyncReadExt, AsyncWriteExt};
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://me:secret@{}", listener.local_addr().unwrap());
        let proxy: Proxy =
            serde_json::from_value(serde_json::json!({ "url": url, "except": [".corp.example"] })).unwrap();
        assert_eq!(
            ["id.corp.example", "corp.example", "mycorp.example"].map(|host| is_excepted(&proxy, host)),
            [true, true, false]
        );
        let call = OutboundCall {
            method: OutboundMethod::Get,
            url: "https://localhost:1/hook".to_owned(),
            headers: Vec::new(),
            body: Vec::new(),
            authorities: None,
            timeout: Duration::from_secs(60),
        };
        let refusing = async {
            let (mut stream, mut asked) = (listener.accept().await.unwrap().0, vec![0; 4096]);
            let length = stream.read(&mut asked).await.unwrap();
            stream.write_all(b"HTTP/1.1 403 Forbidden\r\n\r\n").await.unwrap();
            String::from_utf8_lossy(&asked[..length]).into_owned()
        };
        let (answer, asked) = tokio::join!(request(call, Some(&proxy)), refusing);
        assert!(asked.starts_with("CONNECT localhost:1 ") && asked.contains("Basic bWU6c2VjcmV0"), "{asked}");
        assert!(!format!("{:#}", answer.unwrap_err()).contains("secret"));
    }

    #[test]
    fn a_name_that_leads_elsewhere_than_it_says_is_not_called() {
        let may = |uri: &'static str, address: &str| may_call(&uri.parse().unwrap(), address.parse().unwrap());
        assert!(may("https://hooks.example.com", "203.0.113.7") && may("https://hooks.example.com", "10.0.0.7"));
        assert!(may("http://localhost:1", "127.0.0.1") && may("http://localhost:1", "::1"));
        assert!(!may("https://hooks.example.com", "169.254.169.254") && !may("https://hooks.example.com", "0.0.0.0"));
        assert!(!may("http://localhost:1", "203.0.113.7") && !may("http://localhost:1", "::ffff:10.0.0.7"));
    }
}
