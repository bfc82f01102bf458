//! Whom the client trusts over TLS, and what to do when it does not trust a node.

use std::path::PathBuf;

use anyhow::{Result, anyhow};
use rustls::CertificateError::{
    Expired, ExpiredContext, NotValidForName, NotValidForNameContext, NotValidYet, NotValidYetContext, UnknownIssuer,
};
use rustls::{Error as TlsError, InvalidMessage};
use skein_trust::Authorities;
use ureq::tls::{Certificate, RootCerts, TlsConfig};

use crate::args::Connection;

/// The authority's certificate in a node's data folder, beside its token.
const AUTHORITY: &str = "ca.pem";

/// Trusts the authorities of this machine, the one that was named, and the one that a node wrote beside its token.
pub(crate) fn config(connection: &Connection) -> Result<TlsConfig> {
    let authorities = Authorities::with_file(ca_file(connection));
    Ok(trusting(&authorities.map_err(|why| anyhow!("{why}\nnext: name `{AUTHORITY}` of a node's data folder"))?))
}

pub(crate) fn trusting(authorities: &Authorities) -> TlsConfig {
    let trusted = authorities.certificates().map(|certificate| Certificate::from_der(certificate).to_owned());
    TlsConfig::builder().root_certs(RootCerts::from(trusted)).build()
}

/// The file with further authorities: the one that was named, else the one beside the token.
pub(crate) fn ca_file(connection: &Connection) -> Option<PathBuf> {
    connection.ca_file.clone().or_else(|| beside_token(connection).filter(|file| file.is_file()))
}

fn beside_token(connection: &Connection) -> Option<PathBuf> {
    // A token in the text itself comes first, and says nothing about files.
    let file = connection.token_file.as_ref().filter(|_| connection.token.is_none())?;
    Some(file.with_file_name(AUTHORITY))
}

/// What of a failed call is the business of TLS.
pub(super) fn trouble(error: &ureq::Error) -> Option<&TlsError> {
    match error {
        ureq::Error::Rustls(error) => Some(error),
        ureq::Error::Io(error) => error.get_ref()?.downcast_ref(),
        _ => None,
    }
}

/// Why a node is not trusted, and what to do.
pub(super) fn explained(server: &str, trouble: &TlsError) -> String {
    let (why, next) = match trouble {
        TlsError::InvalidCertificate(UnknownIssuer) => (
            "its certificate is signed by an authority that is not trusted here".to_owned(),
            format!(
                "name the fleet's authority with --ca-file or SKEIN_CA_FILE: it is `{AUTHORITY}` in the data folder of every node"
            ),
        ),
        TlsError::InvalidCertificate(NotValidForName | NotValidForNameContext { .. }) => (
            format!("its certificate is for other names ({trouble})"),
            "call the node by one of its names, or add this one to `node.names` in its configuration".to_owned(),
        ),
        TlsError::InvalidCertificate(Expired | ExpiredContext { .. } | NotValidYet | NotValidYetContext { .. }) => (
            format!("its certificate is not valid at this time ({trouble})"),
            "check both clocks; replace a certificate that `node.tls` names; if the node's own has expired, copy ca.key \
             into its data folder and restart it".to_owned(),
        ),
        TlsError::InvalidMessage(InvalidMessage::InvalidContentType) => (
            "it does not speak TLS".to_owned(),
            format!("if it is configured so (`node.tls: off`), call {}", server.replacen("https://", "http://", 1)),
        ),
        other => (other.to_string(), "look at the node's log".to_owned()),
    };
    format!("{server} is not trusted: {why}\nnext: {next}")
}
