//! The abilities of a target's catalog, as far as they can be found out before they are needed.

use super::{CloudLogin, RestCatalog};
use crate::ids::TableName;
use crate::problem::{Code, Problem};

/// A hosted catalog with documented limits that no request reveals.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HostedCatalog {
    /// Amazon S3 Tables.
    S3Tables,
    /// Unity Catalog in Databricks.
    Databricks,
    /// Google's BigLake.
    BigLake,
}

impl RestCatalog {
    /// The service that its login or its address belongs to.
    #[must_use]
    pub fn hosted(&self) -> Option<HostedCatalog> {
        match &self.login {
            Some(CloudLogin::Sigv4 { service, .. }) if service == "s3tables" => Some(HostedCatalog::S3Tables),
            Some(CloudLogin::Google) => Some(HostedCatalog::BigLake),
            _ => self.uri.contains("/unity-catalog/iceberg-rest").then_some(HostedCatalog::Databricks),
        }
    }
}

/// Whether a catalog does something for Skein.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Ability {
    /// It does.
    Present,
    /// It does not, for this reason.
    Missing(String),
    /// It could not be found out, for this reason.
    Unknown(String),
}

/// The abilities that a table's life depends on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CatalogAbilities {
    /// Creating a table.
    pub create: Ability,
    /// Committing to a table, which rounds and the hand-over need.
    pub commits: Ability,
    /// Tags of snapshots.
    pub tags: Ability,
    /// Tables of format version 3.
    pub format_3: Ability,
    /// The service whose further limits apply.
    pub hosted: Option<HostedCatalog>,
    /// Why it would not accept the schema, the partitioning or the location of a new table.
    pub refusal: Option<String>,
}

impl CatalogAbilities {
    /// The same answer for each ability.
    #[must_use]
    pub fn all(ability: Ability) -> Self {
        Self {
            create: ability.clone(),
            commits: ability.clone(),
            tags: ability.clone(),
            format_3: ability,
            hosted: None,
            refusal: None,
        }
    }

    /// The problem of a table that the catalog would not accept.
    #[must_use]
    pub fn refusal_of(&self, name: &TableName) -> Option<Problem> {
        let why = format!("the catalog does not accept this table: {}", self.refusal.as_ref()?);
        let next =
            "choose a warehouse that the catalog allows, or change the columns or the partitioning in the policy";
        Some(Problem::new(Code::RuleInapplicable, format!("target {name}"), why, next))
    }
}
