//! Decides when the status warns of a certificate, and words the warning with its cure.

use serde::{Deserialize, Serialize};
use skein_model::shown;

const DAY_MILLIS: u64 = 24 * 3600 * 1000;
/// Skein and most ACME clients renew 30 days ahead, so a certificate with less time than this has missed its renewal.
const WARNING_MILLIS: u64 = 28 * DAY_MILLIS;

/// The purpose of a certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CertificateKind {
    /// Authenticates a node to other nodes.
    Node,
    /// The API's certificate, signed by the fleet's authority.
    Api,
    /// The API's certificate, from the files that `node.tls` names.
    ConfiguredApi,
    /// The fleet's authority.
    Authority,
}

impl CertificateKind {
    /// The label in metrics.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Node => "node",
            Self::Api | Self::ConfiguredApi => "api",
            Self::Authority => "authority",
        }
    }
}

/// The period in which a certificate is valid. Nodes gossip this as JSON.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertificateValidity {
    /// Which certificate.
    pub kind: CertificateKind,
    /// Milliseconds since 1970.
    pub not_before: u64,
    /// Milliseconds since 1970.
    pub not_after: u64,
}

impl CertificateValidity {
    fn needs_attention(&self, now: u64) -> bool {
        let lifetime = self.not_after.saturating_sub(self.not_before);
        // Short-lived certificates are usually renewed when a third of their time is left.
        let notice = WARNING_MILLIS.min(lifetime / 100 * 31);
        now.saturating_add(notice) > self.not_after
    }
}

/// One warning for each kind of certificate that has expired or expires soon. `certificates` pairs each with its node's name.
#[must_use]
pub fn expiry_warnings(certificates: &[(String, CertificateValidity)], now: u64) -> Vec<String> {
    use CertificateKind::{Api, Authority, ConfiguredApi, Node};
    let mut warnings = Vec::new();
    for kind in [Node, Api, ConfiguredApi, Authority] {
        let affected = certificates.iter().filter(|(_, one)| one.kind == kind && one.needs_attention(now));
        let Some((node, first)) = affected.clone().min_by_key(|(_, one)| one.not_after) else { continue };
        let has_expired = now > first.not_after;
        let verb = if has_expired { "expired" } else { "expires" };
        let when = shown::time(first.not_after);
        let others = match affected.count() - 1 {
            count if count == 0 || kind == Authority => String::new(),
            count => format!(" (also affected: {})", shown::counted(count as u64, "other node")),
        };
        let subject = match kind {
            Node => format!("the certificate of node {node}"),
            Api | ConfiguredApi => format!("the API certificate of node {node}"),
            Authority => "the authority's certificate ca.pem".to_owned(),
        };
        let cure = match kind {
            Node if has_expired => "if the clocks are right, copy ca.key into that node's data folder and restart it",
            Node | Api => "start a node that has ca.key; if one runs, read the log of the affected node",
            ConfiguredApi => "replace the files that node.tls names",
            Authority => "replace the authority, as the manual's page on security describes",
        };
        warnings.push(format!("{subject} {verb} at {when}{others}: {cure}"));
    }
    warnings
}

/// The warning for a fleet in which too few running nodes can sign. `signers` are their names.
#[must_use]
pub fn signer_warning(signers: &[String]) -> Option<String> {
    let cause = match signers {
        [] => "no running node has ca.key, so no node can join or renew its certificate".to_owned(),
        [only] => format!("only node {only} can sign certificates, so none is renewed if it is lost"),
        _ => return None,
    };
    Some(format!("{cause}: start a node that has ca.key, or copy that file into a voter's data folder and restart it"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lasting(node: &str, kind: CertificateKind, days: u64) -> (String, CertificateValidity) {
        (node.to_owned(), CertificateValidity { kind, not_before: 0, not_after: days * DAY_MILLIS })
    }

    #[test]
    fn a_missed_renewal_is_reported_weeks_ahead_and_the_cure_changes_at_the_expiry() {
        let certificates = [lasting("a", CertificateKind::Node, 91), lasting("b", CertificateKind::Node, 90)];
        let on_day = |day| expiry_warnings(&certificates, day * DAY_MILLIS).join("\n");
        assert_eq!(on_day(61), "");
        assert!(on_day(65).starts_with("the certificate of node b expires at 1970-04-01"), "{}", on_day(65));
        assert!(on_day(65).contains("(also affected: 1 other node): start a node"), "{}", on_day(65));
        assert!(on_day(91).contains("copy ca.key into that node's data folder"), "{}", on_day(91));
    }

    #[test]
    fn a_short_lived_certificate_is_reported_only_near_its_end() {
        let certificates = [lasting("a", CertificateKind::ConfiguredApi, 6)];
        assert!(expiry_warnings(&certificates, 4 * DAY_MILLIS).is_empty());
        assert!(expiry_warnings(&certificates, 5 * DAY_MILLIS)[0].ends_with("node.tls names"));
    }

    #[test]
    fn the_authority_is_reported_once_for_all_nodes() {
        let certificates = ["a", "b"].map(|node| lasting(node, CertificateKind::Authority, 3650));
        let warnings = expiry_warnings(&certificates, 3630 * DAY_MILLIS);
        assert_eq!(warnings.len(), 1);
        assert!(!warnings[0].contains("node"), "{warnings:?}");
    }
}
