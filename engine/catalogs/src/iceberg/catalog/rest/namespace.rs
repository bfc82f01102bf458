//! Namespaces of a REST catalog: whether there is one, and making it.

use serde::Deserialize;
use skein_model::data_plane::Failure;
use skein_model::glob::DatabaseScope;

use super::client::{Answer, Client, Effect};
use super::endpoints::Endpoint;
use crate::iceberg::catalog::selection::is_refusal;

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
    let listed = list(client, &[])?.ok_or_else(|| client.refused("it has no list of namespaces"))?;
    Ok(listed.into_iter().filter(|levels| levels.len() == 1).flatten().collect())
}

/// The namespaces directly below those of the scope, as `parent.child`.
pub(super) fn nested_namespaces(client: &Client, scope: &DatabaseScope) -> Result<Vec<String>, Failure> {
    let mut nested = Vec::new();
    let parents = scope.named().map_or_else(|| namespaces(client), |named| Ok(Vec::from_iter(named)))?;
    for parent in parents.iter().filter(|name| scope.includes(name)) {
        let listed = match list(client, &[("parent", parent)]) {
            // A catalog without nested namespaces may refuse the parameter, or ignore it.
            Err(failure) if is_refusal(&failure) => None,
            listed => listed?,
        };
        let children = listed.into_iter().flatten().filter(|levels| levels.len() > 1 && levels[0] == *parent);
        nested.extend(children.map(|levels| levels.join(".")));
    }
    Ok(nested)
}

/// The levels of each namespace; `None` if there is no such list.
fn list(client: &Client, filter: &[(&str, &str)]) -> Result<Option<Vec<Vec<String>>>, Failure> {
    let mut all = Vec::new();
    let exists = client.pages(&["namespaces"], filter, |page: Namespaces| {
        all.extend(page.namespaces);
        page.next_page_token
    })?;
    Ok(exists.then_some(all))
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
