//! Calls to the outside over the machine's sockets, in the blocking pool: they are few and wait for others.

use std::net::IpAddr;

use async_trait::async_trait;
use skein_protocol::outgoing::is_meant;
use ureq::Agent;
use ureq::config::Config;
use ureq::http::Uri;
use ureq::unversioned::resolver::{DefaultResolver, ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::{DefaultConnector, NextTimeout};

use super::SystemBlocking;
use crate::host::{Blocking, MAX_OUTBOUND_ANSWER_BYTES, Outbound, OutboundAnswer, OutboundCall, OutboundError};

/// Names lead only to addresses that a service may have, and without encryption to this machine alone.
#[derive(Debug, Default)]
struct MeantAddresses(DefaultResolver);

impl Resolver for MeantAddresses {
    fn resolve(&self, uri: &Uri, config: &Config, timeout: NextTimeout) -> Result<ResolvedSocketAddrs, ureq::Error> {
        let found = self.0.resolve(uri, config, timeout)?;
        let mut meant = self.empty();
        for address in found.iter().filter(|address| may_call(uri, address.ip())) {
            meant.push(*address);
        }
        if meant.is_empty() { Err(ureq::Error::HostNotFound) } else { Ok(meant) }
    }
}

fn may_call(uri: &Uri, address: IpAddr) -> bool {
    is_meant(address) && (uri.scheme_str() == Some("https") || address.to_canonical().is_loopback())
}

/// Calls over HTTP and HTTPS, with the certificates that browsers trust. No redirects, no proxy, no cookies.
#[derive(Debug)]
pub(super) struct SystemOutbound {
    agent: Agent,
}

impl SystemOutbound {
    pub(super) fn new() -> Self {
        let config = Agent::config_builder()
            .max_redirects(0)
            .max_redirects_will_error(false)
            .http_status_as_error(false)
            .proxy(None)
            // An idle connection to somebody who is called once a day is of no use.
            .max_idle_connections(0)
            .user_agent(concat!("skein/", env!("CARGO_PKG_VERSION")))
            .build();
        Self { agent: Agent::with_parts(config, DefaultConnector::default(), MeantAddresses::default()) }
    }
}

#[async_trait]
impl Outbound for SystemOutbound {
    async fn post(&self, call: OutboundCall) -> Result<OutboundAnswer, OutboundError> {
        let agent = self.agent.clone();
        let blocking: &dyn Blocking = &SystemBlocking;
        match blocking.call(move || post(&agent, &call)).await {
            Ok(answer) => answer,
            Err(error) => Err(OutboundError(error.to_string())),
        }
    }
}

fn post(agent: &Agent, call: &OutboundCall) -> Result<OutboundAnswer, OutboundError> {
    let mut request = agent.post(&call.url).config().timeout_global(Some(call.timeout)).build();
    for (name, value) in &call.headers {
        request = request.header(name, value);
    }
    let mut answer = request.send(call.body.as_slice()).map_err(|error| OutboundError(error.to_string()))?;
    let status = answer.status().as_u16();
    // What it says is of interest only when it complains, and then its beginning is enough.
    let body = answer.body_mut().with_config().limit(MAX_OUTBOUND_ANSWER_BYTES).read_to_vec().unwrap_or_default();
    Ok(OutboundAnswer { status, body })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_that_leads_elsewhere_than_it_says_is_not_called() {
        let may = |uri: &'static str, address: &str| may_call(&Uri::from_static(uri), address.parse().unwrap());
        assert!(may("https://hooks.example.com", "203.0.113.7") && may("https://hooks.example.com", "10.0.0.7"));
        assert!(may("http://localhost:1", "127.0.0.1") && may("http://localhost:1", "::1"));
        assert!(!may("https://hooks.example.com", "169.254.169.254") && !may("https://hooks.example.com", "0.0.0.0"));
        assert!(!may("http://localhost:1", "203.0.113.7") && !may("http://localhost:1", "::ffff:10.0.0.7"));
    }
}
