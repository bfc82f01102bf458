//! The sections about services outside of the fleet, and the checks that they share.

pub(super) mod agent;
pub(super) mod alerts;
pub(super) mod data_catalogs;
pub(super) mod forges;
pub(super) mod messages;
pub(super) mod sign_in;

use skein_model::outgoing::destination;
use skein_trust::Authorities;

use super::reference::Lookup;
use super::{ConfigErrors, Reference};

/// The host of a service, with its port if it names one. The error does not repeat the address, which may be a secret.
pub fn service_host(url: &str) -> Result<String, String> {
    let destination = destination(url, &["https", "http"]).map_err(|unfit| unfit.to_string())?;
    // Between two machines the call could be read on its way.
    if destination.scheme == "http" && !destination.is_this_machine() {
        return Err("it is not encrypted (http is for this machine alone)".to_owned());
    }
    Ok(destination.to_string())
}

pub(super) fn check_proxy(proxy: &skein_node_cluster::host::Proxy, errors: &mut ConfigErrors) {
    let (scheme, rest) = proxy.url.expose().split_once("://").unwrap_or_default();
    let without_login = format!("{scheme}://{}", rest.rsplit('@').next().unwrap_or_default());
    if let Err(unfit) = destination(&without_login, &["http"]) {
        errors.add("node.outgoingProxy.url", unfit.to_string(), "write http://HOST:PORT");
    }
}

/// `node.publicUrl` without a slash at its end.
pub(super) fn public_url(given: Option<String>, errors: &mut ConfigErrors) -> Option<String> {
    let url = given?.trim_end_matches('/').to_owned();
    let has_path = url.split_once("://").is_some_and(|(_, rest)| rest.contains(['/', '?', '#']));
    let why = service_host(&url).err().or(has_path.then(|| "it has a path".to_owned()));
    if let Some(why) = why {
        errors.add("node.publicUrl", why, "write https://HOST or https://HOST:PORT");
    }
    Some(url)
}

pub(super) fn needs_public_url(url: Option<&str>, section: &str, errors: &mut ConfigErrors) -> String {
    if url.is_none() {
        let next = "write the address at which people open the console: https://skein.example.com";
        errors.add("node.publicUrl", format!("it is missing, and {section} needs it"), next);
    }
    url.unwrap_or_default().to_owned()
}

/// The PEM text of a `caFile`.
pub(super) fn authorities(
    file: Option<String>,
    at: &str,
    lookup: Lookup<'_>,
    errors: &mut ConfigErrors,
) -> Option<String> {
    let checked = |pem: String| Authorities::default().and_pem(Some(&pem)).map(|_| pem);
    let read = lookup(&Reference::File(file?)).and_then(checked);
    read.map_err(|why| errors.add(at, why, "name the PEM file of the service's authority")).ok()
}
