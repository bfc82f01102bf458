//! The addresses of nodes as people write them, and how DNS names become the IP addresses that a fabric dials.

use std::io;
use std::net::SocketAddr;
use std::str::FromStr;

use futures::future::join_all;
use rustls::pki_types::DnsName;

use crate::host::Network;

/// Where a node can be reached.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, derive_more::Display, derive_more::From)]
pub enum Address {
    /// An IP address and a port.
    #[display("{_0}")]
    #[from]
    Ip(SocketAddr),
    /// A DNS name and a port.
    #[display("{host}:{port}")]
    Name {
        /// The name, in lower case.
        host: String,
        /// The UDP port.
        port: u16,
    },
}

/// A string that is not an [`Address`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not a host name or an IP address with a port")]
pub struct InvalidAddress(String);

impl Address {
    /// False for port 0 and for `0.0.0.0`, which are only good for listening.
    #[must_use]
    pub fn can_be_dialled(&self) -> bool {
        match self {
            Self::Ip(address) => address.port() != 0 && !address.ip().is_unspecified(),
            Self::Name { port, .. } => *port != 0,
        }
    }

    /// The IP addresses that a socket bound to `local` can dial. They are sorted, because name servers rotate their answers.
    ///
    /// # Errors
    /// When the name has no such address.
    pub async fn resolve(&self, network: &dyn Network, local: SocketAddr) -> io::Result<Vec<SocketAddr>> {
        let mut found = match self {
            Self::Ip(address) => return Ok(vec![*address]),
            Self::Name { host, port } => network.resolve(host, *port).await?,
        };
        let is_dual_stack = local.is_ipv6() && local.ip().is_unspecified();
        found.retain(|address| is_dual_stack || address.is_ipv4() == local.is_ipv4());
        found.sort_unstable();
        found.dedup();
        if found.is_empty() {
            return Err(io::Error::new(
                io::ErrorKind::NotFound,
                format!("the name has no address that {local} can reach"),
            ));
        }
        Ok(found)
    }

    /// The IP address that a node tells its peers, if it advertises this address and is bound to `local`.
    ///
    /// # Errors
    /// When the name does not resolve.
    pub async fn resolve_own(&self, network: &dyn Network, local: SocketAddr) -> io::Result<SocketAddr> {
        match self {
            Self::Ip(address) => Ok(*address),
            Self::Name { port, .. } => {
                let found = self.resolve(network, local).await?;
                Ok(choose_own(&found, SocketAddr::new(local.ip(), *port)))
            }
        }
    }
}

/// Many hosts map their own name to a loopback address, which is of no use to their peers.
fn choose_own(found: &[SocketAddr], local: SocketAddr) -> SocketAddr {
    if found.contains(&local) {
        return local;
    }
    found.iter().copied().find(|address| !address.ip().is_loopback()).unwrap_or(local)
}

/// The IP addresses of all `addresses` that resolve, in their order and without repeats.
pub async fn resolve_all(network: &dyn Network, addresses: &[Address], local: SocketAddr) -> Vec<SocketAddr> {
    let answers = join_all(addresses.iter().map(|address| address.resolve(network, local))).await;
    let mut all = Vec::new();
    for (address, answer) in addresses.iter().zip(answers) {
        match answer {
            Ok(mut found) => {
                found.retain(|one| !all.contains(one));
                all.extend(found);
            }
            Err(error) => tracing::info!(%address, %error, "a peer's name does not resolve"),
        }
    }
    all
}

impl FromStr for Address {
    type Err = InvalidAddress;

    fn from_str(text: &str) -> Result<Self, InvalidAddress> {
        if let Ok(address) = text.parse() {
            return Ok(Self::Ip(address));
        }
        if let Some((host, port)) = text.rsplit_once(':')
            && let Ok(port) = port.parse()
            && DnsName::try_from(host).is_ok()
        {
            return Ok(Self::Name { host: host.to_ascii_lowercase(), port });
        }
        Err(InvalidAddress(text.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_a_name_or_an_ip_address_with_a_port() {
        for text in ["192.0.2.1:7401", "[::1]:7401", "north:7401", "core-0.skein.example.:1", "app_node_1:7401"] {
            assert_eq!(text.parse::<Address>().unwrap().to_string(), text);
        }
        for text in [
            "",
            "north",
            ":7401",
            "north:",
            "north:70000",
            "192.0.2.300:7401",
            "::1:7401",
            "https://north:7401",
            "a b:1",
        ] {
            assert!(text.parse::<Address>().is_err(), "{text}");
        }
    }

    #[test]
    fn a_node_does_not_tell_peers_the_loopback_alias_of_its_name() {
        let [alias, public, bound] =
            ["127.0.1.1:1", "192.0.2.1:1", "192.0.2.2:1"].map(|text| text.parse::<SocketAddr>().unwrap());
        assert_eq!(choose_own(&[alias], bound), bound);
        assert_eq!(choose_own(&[alias, public], bound), public);
        assert_eq!(choose_own(&[public, bound], bound), bound);
    }
}
