//! A node's private key, and the request for a certificate of it.

use rcgen::{CertificateParams, DistinguishedName, KeyPair, PKCS_ECDSA_P256_SHA256};

use super::PkiError;

/// A private key that is not certified yet.
#[derive(derive_more::Debug)]
#[debug("NodeKey(..)")]
pub struct NodeKey(KeyPair);

impl NodeKey {
    /// Makes a key, with the randomness of the cryptographic library.
    ///
    /// # Errors
    /// When the system has no randomness.
    pub fn generate() -> Result<Self, PkiError> {
        KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).map(Self).map_err(PkiError::making)
    }

    /// A request (PKCS #10, DER) for a certificate of this key. It names nothing: the authority decides the names.
    ///
    /// # Errors
    /// When signing it fails.
    pub fn request(&self) -> Result<Vec<u8>, PkiError> {
        let mut params = CertificateParams::default();
        params.distinguished_name = DistinguishedName::new();
        let request = params.serialize_request(&self.0).map_err(PkiError::making)?;
        Ok(request.der().to_vec())
    }

    /// The private key, PKCS #8 PEM.
    #[must_use]
    pub fn pem(&self) -> String {
        self.0.serialize_pem()
    }
}
