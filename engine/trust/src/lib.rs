//! The certificate authorities that outgoing calls of the node, the engine and the command line trust.

use std::path::Path;
use std::sync::{Arc, LazyLock};

use base64::prelude::{BASE64_STANDARD, Engine};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, RootCertStore};

/// Bytes of a certificate in one line of PEM.
const PEM_LINE_BYTES: usize = 48;

/// Unreadable entries are skipped: a call may need none of them, and one that does fails with "unknown issuer".
static SYSTEM: LazyLock<Vec<CertificateDer<'static>>> = LazyLock::new(|| {
    let mut found = rustls_native_certs::load_native_certs().certs;
    found.retain(is_usable);
    found
});

fn is_usable(certificate: &CertificateDer<'static>) -> bool {
    RootCertStore::empty().add(certificate.clone()).is_ok()
}

/// The system's authorities, and those that were added.
#[derive(Debug, Clone, Default)]
pub struct Authorities {
    added: Vec<CertificateDer<'static>>,
}

impl Authorities {
    /// The system's authorities, and those of a `caFile` if there is one.
    ///
    /// # Errors
    /// When the file cannot be read, or as [`Authorities::and_pem`].
    pub fn with_file(file: Option<impl AsRef<Path>>) -> Result<Self, String> {
        let Some(file) = file else { return Ok(Self::default()) };
        let unusable = |why| format!("the CA file {} cannot be used: {why}", file.as_ref().display());
        let pem = std::fs::read(&file).map_err(|error| unusable(error.to_string()))?;
        Self::default().and_pem(Some(&String::from_utf8_lossy(&pem))).map_err(unusable)
    }

    /// Adds the certificates in `pem`.
    ///
    /// # Errors
    /// When it has none, or a damaged one.
    pub fn and_pem(mut self, pem: Option<&str>) -> Result<Self, String> {
        let Some(pem) = pem else { return Ok(self) };
        let before = self.added.len();
        for (index, certificate) in CertificateDer::pem_slice_iter(pem.as_bytes()).enumerate() {
            let certificate = certificate.ok().filter(is_usable);
            self.added.push(certificate.ok_or_else(|| format!("its certificate {} is damaged", index + 1))?);
        }
        if self.added.len() == before {
            return Err("it holds no certificates in PEM".to_owned());
        }
        Ok(self)
    }

    /// All certificates, for a library that sets up TLS itself.
    pub fn certificates(&self) -> impl Iterator<Item = &CertificateDer<'static>> {
        SYSTEM.iter().chain(&self.added)
    }

    /// All certificates as PEM, for another program.
    #[must_use]
    pub fn to_pem(&self) -> String {
        let mut pem = String::new();
        for certificate in self.certificates() {
            pem.push_str("-----BEGIN CERTIFICATE-----\n");
            for line in certificate.chunks(PEM_LINE_BYTES) {
                BASE64_STANDARD.encode_string(line, &mut pem);
                pem.push('\n');
            }
            pem.push_str("-----END CERTIFICATE-----\n");
        }
        pem
    }

    /// The TLS settings of a client that trusts these authorities.
    #[must_use]
    pub fn tls(&self) -> ClientConfig {
        self.tls_beside(RootCertStore::empty())
    }

    /// The same for a client that also trusts `roots`.
    #[must_use]
    pub fn tls_beside(&self, mut roots: RootCertStore) -> ClientConfig {
        roots.add_parsable_certificates(self.certificates().cloned());
        ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
            .with_safe_default_protocol_versions()
            .expect("ring supports the default versions")
            .with_root_certificates(roots)
            .with_no_client_auth()
    }
}
