//! What a node's API presents to its callers: which names it has, its certificate with its key.
//!
//! The key lies in one file with its certificate, so that a crash leaves both or neither.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;

use rustls::crypto::ring;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, DnsName, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use skein_rpc::peer::Signed;
use x509_parser::extensions::GeneralName;

use super::certificate::{NAME_AFTER, millis};
use super::{AUTHORITY, NodeKey, PkiError, Renewal, renewal, store};
use crate::host::{FileMode, NodeFiles};

/// The node file with the API's key, its certificate and the authority's.
pub const API: &str = "api.pem";
/// Names that one certificate may have: a handful of addresses, the host's name, those of proxies in front.
const MAX_NAMES: usize = 64;

/// What callers call an API: host names and IP addresses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ApiNames(BTreeSet<String>);

impl ApiNames {
    /// Checks names.
    ///
    /// # Errors
    /// When there are none or too many, or one is neither a host name nor an address, or that of a node.
    pub fn new(names: impl IntoIterator<Item = String>) -> Result<Self, PkiError> {
        let names: BTreeSet<String> = names.into_iter().map(|name| name.to_lowercase()).collect();
        if names.is_empty() || names.len() > MAX_NAMES {
            return Err(PkiError::Request(format!("{} names: it has 1 to {MAX_NAMES}", names.len())));
        }
        match names.iter().find(|name| !is_name(name)) {
            Some(wrong) => Err(PkiError::Request(format!("{wrong:?} is neither a host name nor an IP address"))),
            None => Ok(Self(names)),
        }
    }

    /// All of them, sorted.
    #[must_use]
    pub fn to_vec(&self) -> Vec<String> {
        self.0.iter().cloned().collect()
    }
}

/// Whether an API may be called so. Names of nodes are for nodes.
#[must_use]
pub fn is_name(name: &str) -> bool {
    let host = DnsName::try_from(name).is_ok() && !name.ends_with(NAME_AFTER);
    host || name.parse::<IpAddr>().is_ok()
}

/// A certificate for the API with its key, ready to be presented.
#[derive(Clone, derive_more::Debug)]
#[debug("ApiCredentials({names:?})")]
pub struct ApiCredentials {
    /// Both, as the handshake takes them.
    pub key: Arc<CertifiedKey>,
    /// What the certificate names.
    names: BTreeSet<String>,
    /// Valid from, milliseconds since 1970.
    pub not_before_millis: u64,
    /// Valid until, milliseconds since 1970.
    pub not_after_millis: u64,
}

impl ApiCredentials {
    /// Reads a certificate with those between it and its authority, and its key, all PEM.
    ///
    /// # Errors
    /// When they are not that, or do not belong together.
    pub fn read(chain: &[u8], key: &[u8]) -> Result<Self, String> {
        let chain: Result<Vec<CertificateDer<'static>>, _> = CertificateDer::pem_slice_iter(chain).collect();
        let chain = chain.map_err(|error| error.to_string())?;
        let leaf = chain.first().ok_or("it holds no certificate")?;
        let (names, not_before_millis, not_after_millis) = said_by(leaf)?;
        let key = PrivateKeyDer::from_pem_slice(key).map_err(|error| format!("the key: {error}"))?;
        let key = CertifiedKey::from_der(chain, key, &ring::default_provider())
            .map_err(|error| format!("certificate and key: {error}"))?;
        Ok(Self { key: Arc::new(key), names, not_before_millis, not_after_millis })
    }

    /// Whether it names all of these.
    #[must_use]
    pub fn has(&self, names: &ApiNames) -> bool {
        names.0.is_subset(&self.names)
    }

    /// Whether callers accept it under all of these names.
    #[must_use]
    pub fn is_valid(&self, names: &ApiNames, now_millis: u64) -> bool {
        self.has(names) && (self.not_before_millis..=self.not_after_millis).contains(&now_millis)
    }

    /// Whether it lacks a name, or its renewal is due.
    #[must_use]
    pub fn needs_renewal(&self, names: &ApiNames, now_millis: u64) -> bool {
        !self.has(names)
            || !matches!(renewal(self.not_before_millis, self.not_after_millis, now_millis), Renewal::NotBefore(_))
    }

    /// Whether one of `authorities` has signed it, and it is valid at `now_millis`.
    #[must_use]
    pub fn is_of(&self, authorities: &[CertificateDer<'static>], now_millis: u64) -> bool {
        store::verify(&self.key.cert, authorities, now_millis).is_ok()
    }
}

/// The API's stored certificate, which may have expired.
///
/// # Errors
/// When files cannot be read. One that is damaged, or of another authority, is as good as none.
pub fn load_api(files: &dyn NodeFiles) -> Result<Option<ApiCredentials>, PkiError> {
    let read = |name| files.read(name).map_err(|source| PkiError::File { name, source });
    let (Some(own), Some(authority)) = (read(API)?, read(AUTHORITY)?) else { return Ok(None) };
    let authorities: Vec<_> = CertificateDer::pem_slice_iter(&authority).filter_map(Result::ok).collect();
    Ok(ApiCredentials::read(&own, &own).ok().filter(|stored| stored.is_of(&authorities, stored.not_after_millis)))
}

/// A new key for the API, and the request for its certificate.
///
/// # Errors
/// When the system has no randomness.
pub fn api_request() -> Result<(NodeKey, Vec<u8>), PkiError> {
    let key = NodeKey::generate()?;
    let csr = key.request()?;
    Ok((key, csr))
}

/// Takes the API's certificate into use: it must belong to `key`, have all `names`, and be signed by the authority that comes
/// with it.
///
/// # Errors
/// When it is none of that, or the file cannot be written; then the earlier one stays.
pub fn install_api(
    files: &dyn NodeFiles,
    key: &NodeKey,
    signed: &Signed,
    names: &ApiNames,
    now_millis: u64,
) -> Result<ApiCredentials, PkiError> {
    let refused = |why: &str| PkiError::Certificate(why.to_owned());
    let text = format!("{}{}", key.pem(), signed.chain);
    let credentials = ApiCredentials::read(text.as_bytes(), text.as_bytes()).map_err(|why| refused(&why))?;
    let authority =
        CertificateDer::from_pem_slice(signed.ca.as_bytes()).map_err(|error| refused(&error.to_string()))?;
    if !credentials.has(names) {
        return Err(refused("it has not all names that were asked for"));
    }
    store::verify(&credentials.key.cert, &[authority], now_millis)?;
    let written = files.write(API, text.as_bytes(), FileMode::Secret);
    written.map_err(|source| PkiError::File { name: API, source })?;
    Ok(credentials)
}

/// What a certificate names, from when and until when it is valid.
fn said_by(certificate: &CertificateDer<'_>) -> Result<(BTreeSet<String>, u64, u64), String> {
    let (_, parsed) = x509_parser::parse_x509_certificate(certificate).map_err(|error| error.to_string())?;
    let names = parsed.subject_alternative_name().map_err(|error| error.to_string())?;
    let names = names.iter().flat_map(|names| &names.value.general_names).filter_map(|name| match name {
        GeneralName::DNSName(name) => Some((*name).to_owned()),
        GeneralName::IPAddress(bytes) => address(bytes),
        _ => None,
    });
    let validity = parsed.validity();
    Ok((names.collect(), millis(validity.not_before.timestamp()), millis(validity.not_after.timestamp())))
}

fn address(bytes: &[u8]) -> Option<String> {
    let four = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    let address = four.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()?;
    Some(address.to_string())
}
