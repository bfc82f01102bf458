//! Why one node has no connection to another.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The last error of the connection to a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DialFault {
    /// Its DNS name has no usable address.
    Unresolved,
    /// No packet came back. Over UDP, a stopped node and a closed port look the same.
    NoAnswer,
    /// Another node answers at its address.
    OtherNode,
    /// The caller refused its certificate.
    PeerCertificate,
    /// It refused the caller's certificate.
    OwnCertificate,
    /// The connection was refused for another reason.
    Refused,
}

impl DialFault {
    /// The fault at `address` and what to check, as a clause.
    #[must_use]
    pub fn describe(self, address: &str) -> String {
        match self {
            Self::Unresolved => format!("{address} does not resolve; check the name and its DNS record"),
            Self::NoAnswer => {
                format!(
                    "{address} is silent; check that the node runs, and that no firewall blocks the UDP port of either host"
                )
            }
            Self::OtherNode => format!(
                "another node answers at {address}; check fleet.advertise, or remove the node if it was replaced"
            ),
            Self::PeerCertificate => {
                format!(
                    "the certificate of {address} is expired or from another fleet; check that node's log and both clocks"
                )
            }
            Self::OwnCertificate => {
                format!("{address} refuses this node's certificate; check its expiry and both clocks")
            }
            Self::Refused => format!("the connection to {address} is refused; check that node's log"),
        }
    }
}
