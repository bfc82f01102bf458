//! Where a node may call out to: the one check of every address that a configuration names or somebody else's answer tells.
//!
//! In: addresses as texts, IP addresses that names lead to. Out: a [`Destination`], or why there is none. Holds: the rules. Not here: who is
//! trusted with what (each section of the configuration), the calls.
//!
//! Programs read odd addresses differently (`0x7f.1`, `a@b`, `\`), and between two readings an address that was checked becomes another one. So
//! only what everybody reads alike is an address here.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The longest address that is meant.
const MAX_BYTES: usize = 2_000;

/// A machine and port that a node may call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Destination {
    /// `https`, in lower case.
    pub scheme: String,
    /// A name in lower case, or an IP address without brackets.
    pub host: String,
    /// The port, if it is named.
    pub port: Option<u16>,
}

/// Why a text is no address that a node may call. The text is not repeated: it may have a password in it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Unfit {
    /// It is longer than any address that is meant.
    #[error("it has more than {MAX_BYTES} bytes")]
    Long,
    /// It has not the form of one.
    #[error("it is not an address of the form SCHEME://HOST:PORT/PATH")]
    Form,
    /// Another scheme.
    #[error("its scheme is not supported")]
    Scheme,
    /// A user, perhaps with a password.
    #[error("it has a user name in it")]
    User,
    /// The host's name is none, or an IP address in a notation that programs read differently.
    #[error("its host is neither a plain name nor a plain IP address")]
    Host,
    /// Nobody listens there.
    #[error("its port is not between 1 and 65535")]
    Port,
    /// An address that leads to no service of anybody's: see [`is_meant`].
    #[error("its host is a link-local, unspecified or multicast address")]
    Address,
}

/// Checks an address. `schemes` are those that are spoken, in lower case.
///
/// # Errors
/// When it is none that a node may call.
pub fn destination(text: &str, schemes: &[&str]) -> Result<Destination, Unfit> {
    if text.len() > MAX_BYTES {
        return Err(Unfit::Long);
    }
    // Some programs leave such characters out, some take them for others.
    if text.chars().any(|c| c.is_whitespace() || c.is_control() || matches!(c, '\\' | '<' | '>' | '"' | '`')) {
        return Err(Unfit::Form);
    }
    let (scheme, rest) = text.split_once("://").ok_or(Unfit::Form)?;
    let scheme = scheme.to_ascii_lowercase();
    if !schemes.contains(&scheme.as_str()) {
        return Err(Unfit::Scheme);
    }
    let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
    if authority.contains('@') {
        return Err(Unfit::User);
    }
    let (host, port) = match authority.rsplit_once(':') {
        Some((host, port)) if !port.ends_with(']') => (host, Some(port)),
        _ => (authority, None),
    };
    let digits = |port: &str| port.bytes().all(|byte| byte.is_ascii_digit());
    let port =
        port.map(|port| port.parse::<u16>().ok().filter(|number| *number > 0 && digits(port)).ok_or(Unfit::Port));
    let host = plain_host(host).ok_or(Unfit::Host)?;
    if host.parse().is_ok_and(|address| !is_meant(address)) {
        return Err(Unfit::Address);
    }
    Ok(Destination { scheme, host, port: port.transpose()? })
}

/// A host that every program reads alike, without brackets.
fn plain_host(host: &str) -> Option<String> {
    if let Some(inner) = host.strip_prefix('[') {
        return Some(inner.strip_suffix(']')?.parse::<Ipv6Addr>().ok()?.to_string());
    }
    let plain = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    let labels: Vec<&str> = host.split('.').collect();
    if !labels.iter().all(|label| !label.is_empty() && label.len() <= 63 && label.chars().all(plain)) {
        return None;
    }
    // A name whose last part is a number is taken for an IP address by many programs, in several ways.
    let last = labels.last()?.to_ascii_lowercase();
    if last.starts_with(|c: char| c.is_ascii_digit()) && (last.starts_with("0x") || last.parse::<u64>().is_ok()) {
        return Some(host.parse::<Ipv4Addr>().ok()?.to_string());
    }
    Some(host.to_ascii_lowercase())
}

/// Whether a service may be at this address. Link-local addresses are how clouds give the credentials of a machine to whatever runs on it; the
/// others are no machine's at all.
#[must_use]
pub fn is_meant(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(four) => {
            !(four.is_link_local() || four.is_unspecified() || four.octets()[0] == 0 || four.octets()[0] >= 224)
        }
        IpAddr::V6(six) => {
            // A cloud has such a one outside of the local link, too.
            let metadata = six == Ipv6Addr::new(0xfd00, 0x0ec2, 0, 0, 0, 0, 0, 0x0254);
            // Behind this prefix a network translates to version 4.
            let translated = match six.octets() {
                [0x00, 0x64, 0xff, 0x9b, 0, 0, 0, 0, 0, 0, 0, 0, four @ ..] => Some(IpAddr::from(four)),
                _ => None,
            };
            let local = six.is_unicast_link_local() || six.is_unspecified() || six.is_multicast();
            !local && !metadata && translated.is_none_or(is_meant)
        }
    }
}

impl Destination {
    /// Whether it is this very machine by its address or name, so that nobody can read what is sent.
    #[must_use]
    pub fn is_this_machine(&self) -> bool {
        self.host == "localhost" || self.host.parse().is_ok_and(|address: IpAddr| address.is_loopback())
    }
}

impl fmt::Display for Destination {
    /// Host and port, as lists of what is allowed have them.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.host.contains(':') {
            true => write!(f, "[{}]", self.host)?,
            false => f.write_str(&self.host)?,
        }
        self.port.map_or(Ok(()), |port| write!(f, ":{port}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<String, Unfit> {
        destination(text, &["http", "https"]).map(|destination| destination.to_string())
    }

    #[test]
    fn plain_addresses_are_read() {
        for (text, place) in [
            ("https://Catalog.example.com/path?x=1#y", "catalog.example.com"),
            ("HTTP://10.0.0.7:8181", "10.0.0.7:8181"),
            ("http://[2001:DB8:0::1]:80/", "[2001:db8::1]:80"),
            ("http://minio_1:9000", "minio_1:9000"),
            ("http://localhost", "localhost"),
            ("https://1password.example", "1password.example"),
        ] {
            assert_eq!(read(text).as_deref(), Ok(place), "{text}");
        }
        assert!(destination("http://127.0.0.1:1", &["http"]).unwrap().is_this_machine());
        assert!(destination("http://[::1]:1", &["http"]).unwrap().is_this_machine());
        assert!(!destination("http://localhost.example:1", &["http"]).unwrap().is_this_machine());
    }

    #[test]
    fn what_programs_read_differently_or_nobody_means_is_refused() {
        for (text, why) in [
            ("", Unfit::Form),
            ("catalog.example.com", Unfit::Form),
            ("//catalog.example.com", Unfit::Form),
            ("http:/catalog.example.com", Unfit::Form),
            ("http://a\\@b", Unfit::Form),
            ("http://a b/", Unfit::Form),
            ("http://a\r\nHost: b/", Unfit::Form),
            ("http://a\u{2028}b", Unfit::Form),
            ("file:///etc/passwd", Unfit::Scheme),
            ("gopher://a:70/", Unfit::Scheme),
            ("ftp://a/", Unfit::Scheme),
            ("jdbc:http://a/", Unfit::Scheme),
            ("http://user@a/", Unfit::User),
            ("http://a.example@b.example/", Unfit::User),
            ("http://a:b@c:1/", Unfit::User),
            ("http:///path", Unfit::Host),
            ("http://", Unfit::Host),
            ("http://a..b/", Unfit::Host),
            ("http://a./", Unfit::Host),
            ("http://.a/", Unfit::Host),
            ("http://a%2eb/", Unfit::Host),
            ("http://é.example/", Unfit::Host),
            ("http://①②⑦.⓪.⓪.①/", Unfit::Host),
            ("http://2130706433/", Unfit::Host),
            ("http://0x7f000001/", Unfit::Host),
            ("http://0x7f.1/", Unfit::Host),
            ("http://127.1/", Unfit::Host),
            ("http://0177.0.0.1/", Unfit::Host),
            ("http://127.0.0.1.2/", Unfit::Host),
            ("http://127.0.0.256/", Unfit::Host),
            ("http://a.0x1/", Unfit::Host),
            ("http://[::1/", Unfit::Host),
            ("http://[fe80::1%25eth0]/", Unfit::Host),
            ("http://::1/", Unfit::Host),
            ("http://a:0/", Unfit::Port),
            ("http://a:65536/", Unfit::Port),
            ("http://a:+80/", Unfit::Port),
            ("http://a:/", Unfit::Port),
            ("http://169.254.169.254/latest/meta-data/", Unfit::Address),
            ("http://[::ffff:169.254.169.254]/", Unfit::Address),
            ("http://[fd00:ec2::254]/", Unfit::Address),
            ("http://[fe80::1]/", Unfit::Address),
            ("http://[64:ff9b::a9fe:a9fe]/", Unfit::Address),
            ("http://0.0.0.0:7400/", Unfit::Address),
            ("http://0.0.0.1/", Unfit::Address),
            ("http://[::]/", Unfit::Address),
            ("http://224.0.0.1/", Unfit::Address),
            ("http://255.255.255.255/", Unfit::Address),
        ] {
            assert_eq!(read(text), Err(why), "{text:?}");
        }
        assert_eq!(read(&format!("http://a/{}", "x".repeat(MAX_BYTES))), Err(Unfit::Long));
    }
}
