//! Namespaces of a REST catalog: whether there is one, and making it.

use serde::Deserialize;
use skein_model::data_plane::Failure;

use super::client::{Answer, Client, Effect};
use super::endpoints::Endpoint;

/// One page of a list of namespaces.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Namespaces {
    #[serde(default)]
    namespaces: Vec<Vec<String>>,
    next_page_token: Option<String>,
}

/// All namespaces of one level: others are no names of datasets.
pub(super) fn namespaces(client: &Client) -> Result<Vec<String>, Failure> {
    let mut names: Vec<String> = Vec::new();
    let told = client.pages(&["namespaces"], |page: Namespaces| {
        names.extend(page.namespaces.into_iter().filter_map(|levels| <[String; 1]>::try_from(levels).ok()).flatten());
        page.next_page_token
    })?;
    if told { Ok(names) } else { Err(client.refused("it has no list of namespaces")) }
}

/// Sees to it that `namespace` exists: makes it, unless it is there or somebody else has to make it.
pub(super) fn make_namespace(client: &Client, namespace: &str) -> Result<(), Failure> {
    if !client.offers(Endpoint::CreateNamespace)? {
        return if exists(client, namespace)? { Ok(()) } else { Err(missing(client, namespace)) };
    }
    let body = serde_json::json!({"namespace": [namespace], "properties": {}});
    let made = match client.post(&["namespaces"], &body, Effect::Repeatable) {
        Ok(Answer::Ok(_) | Answer::Conflict(_)) => return Ok(()),
        Ok(Answer::NotFound(why)) => client.refused(&why),
        Err(failure) => failure,
    };
    // Who may not make namespaces may still write into one.
    if exists(client, namespace).unwrap_or(false) { Ok(()) } else { Err(made) }
}

fn exists(client: &Client, namespace: &str) -> Result<bool, Failure> {
    if client.offers(Endpoint::LoadNamespace)? {
        return Ok(matches!(client.get(&["namespaces", namespace])?, Answer::Ok(_)));
    }
    client.require(&[Endpoint::ListNamespaces], "knowing whether a namespace exists")?;
    Ok(namespaces(client)?.iter().any(|name| name == namespace))
}

fn missing(client: &Client, namespace: &str) -> Failure {
    let endpoint = Endpoint::CreateNamespace.spelt();
    client.refused(&format!("it has no namespace {namespace}, and no endpoint {endpoint} to make one; make it there"))
}
