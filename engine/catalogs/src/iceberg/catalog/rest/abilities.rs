//! Asks a REST catalog what it can do, with requests that change no table: a staged creation, and a commit without updates.

use serde_json::{Value, json};
use skein_model::connection::{Ability, CatalogAbilities};
use skein_model::data_plane::{Class, Failure};
use skein_model::ids::TableName;
use skein_model::problem::ProblemKind;

use super::client::{Answer, Client, Effect};
use super::endpoints::Endpoint;
use super::{RestCatalog, table_path};
use crate::iceberg::catalog::Catalog;
use crate::iceberg::catalog::trial::{SCRATCH, TAGS_IN_S3_TABLES, scratch_schema};

pub(super) const OTHER_METADATA: &str = "it keeps other metadata for a registered table than the table's file has, so its \
    readers may find the table empty. For SeaweedFS, roll the table back and set rest.managedLocations";

pub(super) fn ask(
    catalog: &RestCatalog,
    name: &TableName,
    new_format: Option<u8>,
) -> Result<CatalogAbilities, Failure> {
    let client = &catalog.client;
    let mut found = CatalogAbilities::all(Ability::Unknown("the catalog does not tell".to_owned()));
    found.hosted = client.hosted();
    if client.is_s3_tables() {
        found.tags = Ability::Missing(TAGS_IN_S3_TABLES.to_owned());
    } else if client.is_nessie()? {
        found.tags = Ability::Missing("Nessie has tags only for a whole catalog".to_owned());
    }
    if !client.offers(Endpoint::UpdateTable)? {
        found.commits = Ability::Missing(format!("it has no endpoint {}", Endpoint::UpdateTable.spelt()));
    } else if new_format.is_none() {
        found.commits = commits(catalog, name)?;
    }
    // Asking for a table's keys has staged it already.
    if let Some(format) = new_format
        && (format == 3 || !client.vends())
        && client.offers(Endpoint::CreateTable)?
    {
        found.create = match stage(client, &name.database, 2) {
            Ok(Answer::Ok(_)) => Ability::Present,
            Ok(Answer::NotFound(why) | Answer::Conflict(why)) => Ability::Unknown(why),
            Err(failure) => of_failure(failure),
        };
        // A refusal is about the version only if the same request passes with version 2.
        if format == 3 && found.create == Ability::Present {
            found.format_3 = format_3(client, &name.database)?;
        }
    }
    Ok(found)
}

/// Creates an empty table where the catalog places it, unless Skein registers its tables there.
pub(super) fn create_scratch(catalog: &RestCatalog, name: &TableName, format: u8) -> Result<bool, Failure> {
    let client = &catalog.client;
    if !client.places_tables()? {
        return Ok(false);
    }
    match client.post(&["namespaces", &name.database, "tables"], &creation(&name.table, format), Effect::Changes)? {
        Answer::Ok(_) => Ok(true),
        Answer::NotFound(why) | Answer::Conflict(why) => Err(client.refused(&why)),
    }
}

fn creation(table: &str, format: u8) -> Value {
    let properties = json!({"format-version": format.to_string()});
    json!({"name": table, "schema": scratch_schema(), "properties": properties, "stage-create": false})
}

/// Always under one name, because Lakekeeper keeps a staged table until the next of that name replaces it.
fn stage(client: &Client, database: &str, format: u8) -> Result<Answer, Failure> {
    let mut body = creation(SCRATCH, format);
    body["stage-create"] = json!(true);
    client.post(&["namespaces", database, "tables"], &body, Effect::Probe)
}

fn format_3(client: &Client, database: &str) -> Result<Ability, Failure> {
    Ok(match stage(client, database, 3) {
        Ok(Answer::Ok(body)) => match client.parsed::<Value>(&body)?["metadata"]["format-version"].as_u64() {
            Some(3) => Ability::Present,
            Some(other) => Ability::Missing(format!("it makes a table of version {other} instead")),
            None => Ability::Unknown("its response has no format version".to_owned()),
        },
        Ok(Answer::NotFound(why) | Answer::Conflict(why)) => Ability::Unknown(why),
        Err(failure) if failure.class == Class::Permanent => Ability::Missing(failure.problem.why),
        Err(failure) => Ability::Unknown(failure.problem.why),
    })
}

fn commits(catalog: &RestCatalog, name: &TableName) -> Result<Ability, Failure> {
    let client = &catalog.client;
    match catalog.load(name)? {
        None => return Ok(Ability::Unknown("the catalog does not have the table".to_owned())),
        Some(table) if table.is_misreported => return Ok(Ability::Missing(OTHER_METADATA.to_owned())),
        Some(_) => {}
    }
    Ok(match impossible_commit(client, name, Effect::Probe) {
        Ok(Answer::Ok(_) | Answer::Conflict(_)) => Ability::Present,
        Ok(Answer::NotFound(why)) => Ability::Unknown(why),
        Err(failure) => of_failure(failure),
    })
}

/// Sends a commit whose requirement no table meets. A catalog checks the caller's rights first.
pub(super) fn impossible_commit(client: &Client, name: &TableName, effect: Effect) -> Result<Answer, Failure> {
    let requirement = json!({"type": "assert-current-schema-id", "current-schema-id": i32::MAX});
    let path = table_path(name);
    client.post(&path, &json!({"requirements": [requirement], "updates": []}), effect)
}

/// Only a missing right is certain. Any other failure may be about the probe itself.
fn of_failure(failure: Failure) -> Ability {
    match failure.problem.kind() {
        Some(ProblemKind::CatalogForbids) => Ability::Missing(failure.problem.why),
        _ => Ability::Unknown(failure.problem.why),
    }
}

#[cfg(test)]
mod tests {
    use std::mem::discriminant;

    use super::super::tests::{CONFIG, LOADED, Reply, stand_in};
    use super::*;

    const MISSING: Ability = Ability::Missing(String::new());
    const UNKNOWN: Ability = Ability::Unknown(String::new());
    const VERSION_2: Reply = Reply::Answer(200, r#"{"metadata": {"format-version": 2}}"#);

    fn asked(replies: Vec<Reply>, new_format: Option<u8>) -> CatalogAbilities {
        let (catalog, _requests) = stand_in(replies);
        ask(&catalog, &TableName::new("db", "t"), new_format).unwrap()
    }

    #[test]
    fn format_3_is_missing_only_where_format_2_passes() {
        for (first, second, expected) in [
            (VERSION_2, Reply::Answer(200, r#"{"metadata": {"format-version": 3}}"#), Ability::Present),
            (VERSION_2, VERSION_2, MISSING),
            (VERSION_2, Reply::Answer(400, "no such version"), MISSING),
            (VERSION_2, Reply::Answer(503, "later"), UNKNOWN),
            (Reply::Answer(400, "no staging"), Reply::Answer(400, "no staging"), UNKNOWN),
        ] {
            let found = asked(vec![CONFIG, first, second], Some(3)).format_3;
            assert_eq!(discriminant(&found), discriminant(&expected), "{found:?}");
        }
    }

    #[test]
    fn a_missing_right_is_told_from_a_probe_that_the_catalog_does_not_understand() {
        for (status, expected) in [(200, Ability::Present), (403, MISSING), (400, UNKNOWN)] {
            let commits = asked(vec![CONFIG, Reply::Answer(200, LOADED), Reply::Answer(status, "")], None).commits;
            let create = asked(vec![CONFIG, Reply::Answer(status, "")], Some(2)).create;
            assert_eq!([&commits, &create].map(discriminant), [discriminant(&expected); 2], "{status}");
        }
    }
}
