//! Lists the tables of a REST catalog. Catalogs grant that right for each namespace, so only the needed ones are asked for.

use serde::Deserialize;
use skein_model::data_plane::Failure;
use skein_model::glob::DatabaseScope;
use skein_model::ids::TableName;
use skein_model::shown::shortened;

use super::client::Client;
use super::endpoints::Endpoint;
use super::namespace::namespaces;
use crate::iceberg::catalog::Listed;
use crate::iceberg::catalog::selection::{SHOWN_CHARS, is_refusal};

/// One page of a list of tables.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Tables {
    #[serde(default)]
    identifiers: Vec<Identifier>,
    next_page_token: Option<String>,
}

#[derive(Deserialize)]
struct Identifier {
    name: String,
}

pub(super) fn tables(client: &Client, scope: &DatabaseScope) -> Result<Vec<Listed>, Failure> {
    client.require(&[Endpoint::ListNamespaces, Endpoint::ListTables, Endpoint::LoadTable], "reading tables")?;
    let (mut names, are_listed) = match namespaces(client) {
        Err(mut failure) if is_refusal(&failure) => {
            failure.problem.next =
                "Grant the right to list namespaces, or name each namespace in include without wildcards".to_owned();
            (Vec::from_iter(scope.named().ok_or(failure)?), false)
        }
        listed => (listed?, true),
    };
    names.retain(|name| scope.includes(name));
    let mut tables = Vec::new();
    let mut denied = Vec::new();
    for namespace in &names {
        let exists = client.pages(&["namespaces", namespace, "tables"], &[], |page: Tables| {
            let names = page.identifiers.into_iter().map(|one| TableName::new(namespace.clone(), one.name));
            tables.extend(names.map(|name| Listed { name, metadata_location: None }));
            page.next_page_token
        });
        match exists {
            // Patterns ignore case, so the namespace may exist in another spelling.
            Ok(false) if !are_listed => {
                return Err(client.refused(&format!(
                    "it refuses to list its namespaces, and has none that is spelled {namespace:?}"
                )));
            }
            Ok(_) => {}
            Err(failure) if is_refusal(&failure) => denied.push((namespace.as_str(), failure)),
            Err(failure) => return Err(failure),
        }
    }
    let Some((first, mut failure)) = denied.first().cloned() else { return Ok(tables) };
    let all = denied.iter().map(|(name, _)| *name).collect::<Vec<_>>().join(", ");
    if *scope == DatabaseScope::Readable && denied.len() < names.len() {
        tracing::warn!(namespaces = all, "skipped the namespaces that the catalog refuses to list");
        return Ok(tables);
    }
    failure.problem.what = format!("The catalog refuses to list the tables of {}", shortened(&all, SHOWN_CHARS));
    failure.problem.next = format!(
        "Grant the right to list tables there. A policy can leave a namespace out with exclude: [\"{first}.*\"]"
    );
    Err(failure)
}

#[cfg(test)]
mod tests {
    use super::super::tests::{CONFIG, Reply, stand_in};
    use super::*;
    use crate::iceberg::catalog::selection::source_tables;

    const BOTH: Reply = Reply::Answer(200, r#"{"namespaces": [["db"], ["hr"]]}"#);
    const ONE_TABLE: Reply = Reply::Answer(200, r#"{"identifiers": [{"name": "t"}]}"#);
    const NO_TABLE: Reply = Reply::Answer(200, "{}");
    const LOADED: Reply = Reply::Answer(200, r#"{"metadata-location": "s3://w/db/t/metadata/1.json"}"#);
    const FORBIDDEN: Reply = Reply::Answer(403, "");

    fn matching(include: &str, exclude: &[&str]) -> DatabaseScope {
        let exclude = exclude.iter().map(|pattern| pattern.parse().unwrap()).collect();
        DatabaseScope::Matching { include: vec![include.parse().unwrap()], exclude }
    }

    /// A request beyond `replies` fails the listing.
    fn selected(scope: &DatabaseScope, mut replies: Vec<Reply>) -> Result<Vec<String>, Failure> {
        replies.insert(0, CONFIG);
        let (catalog, _requests) = stand_in(replies);
        Ok(source_tables(&catalog, scope)?.iter().map(ToString::to_string).collect())
    }

    #[test]
    fn a_forbidden_namespace_fails_only_the_listings_that_need_it() {
        for scope in [matching("db.t", &[]), matching("*.*", &["hr.*"])] {
            assert_eq!(selected(&scope, vec![BOTH, ONE_TABLE, LOADED]).unwrap(), ["db.t"]);
        }
        for scope in [matching("*.t", &["hr.x"]), DatabaseScope::All] {
            let problem = selected(&scope, vec![BOTH, ONE_TABLE, FORBIDDEN]).unwrap_err().problem;
            assert!(problem.what.ends_with("tables of hr") && problem.next.contains("hr.*"), "{problem}");
        }
        let readable = DatabaseScope::Readable;
        assert_eq!(selected(&readable, vec![BOTH, ONE_TABLE, FORBIDDEN, LOADED]).unwrap(), ["db.t"]);
        assert!(selected(&readable, vec![BOTH, FORBIDDEN, FORBIDDEN]).is_err());
        assert!(selected(&readable, vec![BOTH, NO_TABLE, Reply::Answer(503, "")]).is_err());
    }

    #[test]
    fn a_table_that_cannot_be_loaded_is_named_and_never_left_out() {
        assert!(selected(&matching("*.*", &["hr.t"]), vec![BOTH, NO_TABLE, ONE_TABLE]).is_ok());
        // Glue's REST endpoint lists Hive tables too, and answers 400 for them.
        for status in [403, 400] {
            let replies = || vec![BOTH, NO_TABLE, ONE_TABLE, Reply::Answer(status, "")];
            let problem = selected(&matching("*.*", &[]), replies()).unwrap_err().problem;
            assert!(problem.what.contains("hr.t"), "{problem}");
            assert_eq!(selected(&DatabaseScope::Readable, replies()).unwrap(), ["hr.t"]);
        }
    }

    #[test]
    fn a_namespace_that_is_spelled_out_needs_no_right_to_list_the_others() {
        assert_eq!(selected(&matching("db.*", &[]), vec![FORBIDDEN, ONE_TABLE, LOADED]).unwrap(), ["db.t"]);
        assert!(selected(&matching("d*.t", &[]), vec![FORBIDDEN]).unwrap_err().problem.next.contains("wildcards"));
        let misspelled = selected(&matching("DB.*", &[]), vec![FORBIDDEN, Reply::Answer(404, "")]);
        assert!(misspelled.unwrap_err().problem.why.contains("\"DB\""));
    }
}
