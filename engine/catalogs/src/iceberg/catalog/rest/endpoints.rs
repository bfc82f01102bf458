//! The endpoints that a catalog says it has.
//!
//! In: the list `endpoints` of `/v1/config`. Out: whether one of them is there. Holds: [`Endpoint`], those that Skein asks.

use std::collections::BTreeSet;

/// An endpoint of the protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Endpoint {
    /// All namespaces.
    ListNamespaces,
    /// One namespace.
    LoadNamespace,
    /// A new namespace.
    CreateNamespace,
    /// All tables of a namespace.
    ListTables,
    /// What a table's name points at.
    LoadTable,
    /// A new table; with `stage-create` only its keys.
    CreateTable,
    /// A name for a metadata file.
    RegisterTable,
    /// A name is freed.
    DropTable,
    /// Commits to a table.
    UpdateTable,
    /// New keys for a table, also for one that is only staged.
    LoadCredentials,
}

impl Endpoint {
    /// As the specification writes it.
    pub(super) fn spelt(self) -> &'static str {
        match self {
            Self::ListNamespaces => "GET /v1/{prefix}/namespaces",
            Self::LoadNamespace => "GET /v1/{prefix}/namespaces/{namespace}",
            Self::CreateNamespace => "POST /v1/{prefix}/namespaces",
            Self::ListTables => "GET /v1/{prefix}/namespaces/{namespace}/tables",
            Self::LoadTable => "GET /v1/{prefix}/namespaces/{namespace}/tables/{table}",
            Self::CreateTable => "POST /v1/{prefix}/namespaces/{namespace}/tables",
            Self::RegisterTable => "POST /v1/{prefix}/namespaces/{namespace}/register",
            Self::UpdateTable => "POST /v1/{prefix}/namespaces/{namespace}/tables/{table}",
            Self::LoadCredentials => "GET /v1/{prefix}/namespaces/{namespace}/tables/{table}/credentials",
            Self::DropTable => "DELETE /v1/{prefix}/namespaces/{namespace}/tables/{table}",
        }
    }
}

/// What a catalog offers. One that has no list has the specification's default set, which lacks only the credentials.
#[derive(Debug, Default)]
pub(super) struct Offered(Option<BTreeSet<String>>);

impl Offered {
    /// The list of a catalog's configuration; an empty one is as good as none.
    pub(super) fn of(list: Option<Vec<String>>) -> Self {
        Self(list.filter(|list| !list.is_empty()).map(|list| list.iter().map(|one| shape(one)).collect()))
    }

    /// Whether `endpoint` is there.
    pub(super) fn has(&self, endpoint: Endpoint) -> bool {
        self.0.as_ref().map_or(endpoint != Endpoint::LoadCredentials, |known| known.contains(&shape(endpoint.spelt())))
    }
}

/// An endpoint without the names of its parameters, which are the writer's choice: `POST /v1/{}/namespaces`.
fn shape(endpoint: &str) -> String {
    let (verb, path) = endpoint.trim().split_once(char::is_whitespace).unwrap_or(("", endpoint));
    let parts = path.trim().trim_matches('/').split('/').map(|part| if part.starts_with('{') { "{}" } else { part });
    format!("{} /{}", verb.to_ascii_uppercase(), parts.collect::<Vec<_>>().join("/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_catalog_without_a_list_has_every_endpoint_and_one_with_a_list_has_those_in_it() {
        for none in [None, Some(Vec::new())] {
            assert!(Offered::of(none).has(Endpoint::RegisterTable));
        }
        let list = ["get /v1/{prefix}/namespaces", "POST  /v1/{warehouse}/namespaces/{ns}/register/"];
        let offered = Offered::of(Some(list.map(str::to_owned).to_vec()));
        let has = [Endpoint::ListNamespaces, Endpoint::RegisterTable, Endpoint::CreateNamespace, Endpoint::DropTable];
        assert_eq!(has.map(|endpoint| offered.has(endpoint)), [true, true, false, false]);
    }
}
