//! Checks the credentials of a connection by resolving its settings. No client is made, and no address is called.

use skein_model::connection::{CloudLogin, Connection};

use super::{Cloud, ProcessEnvironment, Purpose, StoreSettings};

/// Why a connection cannot authenticate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CredentialsFault {
    /// A setting is wrong, as in half a set of keys or a profile that does not exist.
    Invalid(String),
    /// No credentials are given, and the machine's own identity is switched off.
    Absent(String),
}

/// Checks the credentials that this process would use for a connection's stores and its cloud's catalog.
///
/// # Errors
/// The first fault. An invalid setting goes before absent credentials.
pub fn check_credentials(connection: &Connection) -> Result<(), CredentialsFault> {
    check_in(connection, &ProcessEnvironment::here())
}

pub(super) fn check_in(connection: &Connection, environment: &ProcessEnvironment<'_>) -> Result<(), CredentialsFault> {
    let (roots, storage) = connection.stores();
    let stores = roots.iter().map(|root| (Cloud::of_root(root), Purpose::Store));
    let uses: Vec<_> = stores.chain(catalog_cloud(connection).map(|cloud| (cloud, Purpose::Catalog))).collect();
    let resolve_all = |environment: &ProcessEnvironment<'_>| {
        uses.iter()
            .try_for_each(|(cloud, purpose)| StoreSettings::resolve(*cloud, storage, *purpose, environment).map(drop))
    };
    let mut variables = environment.variables.clone();
    variables.retain(|name, _| !uses.iter().any(|(cloud, _)| cloud.switches().contains(&name.as_str())));
    resolve_all(&ProcessEnvironment { variables, read: environment.read }).map_err(CredentialsFault::Invalid)?;
    resolve_all(environment).map_err(CredentialsFault::Absent)
}

/// The cloud whose identity the connection's catalog is called with.
fn catalog_cloud(connection: &Connection) -> Option<Cloud> {
    if connection.glue().is_some() {
        return Some(Cloud::Aws);
    }
    let Connection::Iceberg(target) = connection else { return None };
    Some(match target.rest.as_ref()?.login.as_ref()? {
        CloudLogin::Sigv4 { .. } => Cloud::Aws,
        CloudLogin::Google => Cloud::Google,
    })
}
