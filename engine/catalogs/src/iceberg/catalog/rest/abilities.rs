//! Asks a REST catalog what it can do, with requests that change no table: a staged creation, and a commit without updates.

use std::collections::BTreeMap;
use std::io::ErrorKind;

use serde_json::{Value, json};
use skein_engine_storage::failure::OrFailure;
use skein_model::connection::{Ability, CatalogAbilities, is_object};
use skein_model::data_plane::{Class, Failure, Service};
use skein_model::ids::TableName;
use skein_model::plan::PlanTarget;
use skein_model::problem::ProblemKind;

use super::client::{Answer, Client, Effect};
use super::endpoints::Endpoint;
use super::{Loaded, RestCatalog, table_path};
use crate::iceberg::catalog::trial::{SCRATCH, TAGS_IN_S3_TABLES, scratch_schema};
use crate::iceberg::placed::creation_of;

pub(super) const OTHER_METADATA: &str = "it keeps other metadata for a registered table than the table's file has, so its \
    readers may find the table empty. For SeaweedFS, roll the table back and set rest.managedLocations";

pub(super) fn ask(
    catalog: &RestCatalog,
    name: &TableName,
    new_format: Option<u8>,
) -> Result<CatalogAbilities, Failure> {
    let mut found = declared(&catalog.client)?;
    match new_format {
        None if catalog.client.offers(Endpoint::UpdateTable)? => found.commits = commits(&catalog.client, name),
        Some(format) if catalog.stages()? => {
            let scratch = stage(&catalog.client, &name.database, SCRATCH, creation(SCRATCH, 2));
            note_scratch(&catalog.client, &name.database, format, scratch, &mut found)?;
        }
        _ => {}
    }
    Ok(found)
}

/// Stages the creation of a planned table. That is one request, unless the catalog refuses it.
///
/// A refusal may also mean that the catalog stages no tables, or that Skein may only register them. So it counts against the
/// table only if a scratch table fares better.
///
/// The response also has the table's encryption settings. Those of a scratch table may differ, so they never stand in for them.
pub(super) fn ask_about(catalog: &RestCatalog, table: &PlanTarget) -> Result<CatalogAbilities, Failure> {
    let client = &catalog.client;
    let database = &table.name.database;
    let mut found = declared(client)?;
    if !catalog.stages()? {
        return Ok(found);
    }
    // A registration does not check the properties as a creation does, so they are left out.
    let mut body = creation_of(table, BTreeMap::new())?;
    // With vended keys, the location was staged to get them.
    let has_location = !client.places_tables()? && !client.vends();
    let mut name = SCRATCH;
    if has_location {
        // Lakekeeper lets a staged table hold its location until a table of the same name is registered.
        name = table.name.table.as_str();
        body["location"] = json!(catalog.files.published(&table.location));
    }
    // Vended keys come with their settings, and a placed table is loaded before its first file is written.
    let needs_config = has_location && table.location.starts_with("s3");
    catalog.note_accepted(&table.name, false);
    let mut scratch_name = SCRATCH;
    let mut conflict = None;
    let refusal = match stage(client, database, name, body) {
        Ok(Answer::Ok(body)) => {
            found.create = Ability::Present;
            if table.format_version == 3 {
                found.format_3 = keeps_format_3(client, &body)?;
            }
            catalog.note_config([table.location.as_str()], client.parsed::<Loaded>(&body)?.config.as_ref())?;
            catalog.note_accepted(&table.name, true);
            return Ok(found);
        }
        // Planning creates no namespace, so the table is staged again before its first batch.
        Ok(Answer::NotFound(_)) => return Ok(found),
        // A tombstone has the name, or the catalog cannot stage this table.
        Ok(Answer::Conflict(why)) => {
            if needs_config && !note_existing(catalog, table)? {
                conflict = Some(client.passing(&format!("it reports a conflict although the name is free: {why}")));
            }
            None
        }
        // An internal error does not show that the catalog stages no tables.
        Err(failure) if is_unclear(&failure) => {
            if needs_config && !note_existing(catalog, table)? {
                return Err(failure.outage_of(Service::Target));
            }
            None
        }
        Err(failure) if failure.class != Class::Permanent => return Err(failure),
        Err(failure) if has_location && may_be_about_leftovers(catalog, table, &failure)? => {
            // Without a location, the table can be staged under its own name.
            if needs_config && !note_existing(catalog, table)? {
                scratch_name = name;
            }
            None
        }
        Err(failure) => Some(failure.problem.why),
    };
    let scratch = stage(client, database, scratch_name, creation(SCRATCH, 2));
    match (&scratch, conflict) {
        (Ok(Answer::Ok(_)), Some(failure)) => return Err(failure),
        (Ok(Answer::Ok(body)), None) if scratch_name != SCRATCH => {
            catalog.note_config([table.location.as_str()], client.parsed::<Loaded>(body)?.config.as_ref())?;
        }
        (Err(failure), _) if failure.class != Class::Permanent && (needs_config || !is_unclear(failure)) => {
            return Err(failure.clone());
        }
        _ => {}
    }
    let is_scratch_accepted = matches!(scratch, Ok(Answer::Ok(_) | Answer::NotFound(_)));
    let has_namespace = !matches!(scratch, Ok(Answer::NotFound(_)));
    note_scratch(client, database, table.format_version, scratch, &mut found)?;
    if is_scratch_accepted && !matches!(found.format_3, Ability::Missing(_)) {
        found.refusal = refusal;
    }
    catalog.note_accepted(&table.name, has_namespace && found.refusal.is_none());
    Ok(found)
}

/// Whether a request got an internal error, or no response.
fn is_unclear(failure: &Failure) -> bool {
    failure.class != Class::Permanent && failure.unavailable.is_none() && failure.problem.kind().is_none()
}

/// Takes the encryption settings from the table that has the planned name. Returns whether there is one.
fn note_existing(catalog: &RestCatalog, table: &PlanTarget) -> Result<bool, Failure> {
    let Answer::Ok(body) = catalog.client.get(&table_path(&table.name))? else { return Ok(false) };
    catalog.note_config([table.location.as_str()], catalog.client.parsed::<Loaded>(&body)?.config.as_ref())?;
    Ok(true)
}

/// Lakekeeper stages a table only in an empty folder, but registers one among the files that an earlier run has left.
fn may_be_about_leftovers(catalog: &RestCatalog, table: &PlanTarget, failure: &Failure) -> Result<bool, Failure> {
    if failure.problem.kind() == Some(ProblemKind::CatalogForbids) || !is_object(&table.location) {
        return Ok(false);
    }
    match catalog.files.has_folder(&table.location) {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => Ok(true),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        listed => listed.or_failure("listing the table's folder", &table.location),
    }
}

/// The abilities that follow from the catalog's configuration.
fn declared(client: &Client) -> Result<CatalogAbilities, Failure> {
    let mut found = CatalogAbilities::all(Ability::Unknown("the catalog does not tell".to_owned()));
    found.hosted = client.hosted();
    if client.is_s3_tables() {
        found.tags = Ability::Missing(TAGS_IN_S3_TABLES.to_owned());
    } else if client.is_nessie()? {
        found.tags = Ability::Missing("Nessie has tags only for a whole catalog".to_owned());
    }
    if !client.offers(Endpoint::UpdateTable)? {
        found.commits = Ability::Missing(format!("it has no endpoint {}", Endpoint::UpdateTable.spelt()));
    }
    Ok(found)
}

/// Finds out whether tables of this format can be created, given the `answer` to staging the simplest one.
fn note_scratch(
    client: &Client,
    database: &str,
    format: u8,
    answer: Result<Answer, Failure>,
    found: &mut CatalogAbilities,
) -> Result<(), Failure> {
    found.create = match answer {
        Ok(Answer::Ok(_)) => Ability::Present,
        Ok(Answer::NotFound(why) | Answer::Conflict(why)) => Ability::Unknown(why),
        Err(failure) => of_failure(failure),
    };
    // A refusal is about the version only if the same request passes with version 2.
    if format == 3 && found.create == Ability::Present {
        found.format_3 = format_3(client, database)?;
    }
    Ok(())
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

/// Stages a creation, which makes nothing visible. Lakekeeper keeps a staged table until the next of that name replaces it, so
/// all that need no name of their own share [`SCRATCH`].
pub(super) fn stage(client: &Client, database: &str, name: &str, mut creation: Value) -> Result<Answer, Failure> {
    creation["name"] = json!(name);
    creation["stage-create"] = json!(true);
    client.post(&["namespaces", database, "tables"], &creation, Effect::Probe)
}

fn keeps_format_3(client: &Client, staged: &[u8]) -> Result<Ability, Failure> {
    Ok(match client.parsed::<Value>(staged)?["metadata"]["format-version"].as_u64() {
        Some(3) => Ability::Present,
        Some(other) => Ability::Missing(format!("it makes a table of version {other} instead")),
        None => Ability::Unknown("its response has no format version".to_owned()),
    })
}

fn format_3(client: &Client, database: &str) -> Result<Ability, Failure> {
    Ok(match stage(client, database, SCRATCH, creation(SCRATCH, 3)) {
        Ok(Answer::Ok(body)) => keeps_format_3(client, &body)?,
        Ok(Answer::NotFound(why) | Answer::Conflict(why)) => Ability::Unknown(why),
        Err(failure) if failure.class == Class::Permanent => Ability::Missing(failure.problem.why),
        Err(failure) => Ability::Unknown(failure.problem.why),
    })
}

fn commits(client: &Client, name: &TableName) -> Ability {
    match impossible_commit(client, name, Effect::Probe) {
        Ok(Answer::Ok(_) | Answer::Conflict(_)) => Ability::Present,
        Ok(Answer::NotFound(why)) => Ability::Unknown(why),
        Err(failure) => of_failure(failure),
    }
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

    use super::super::tests::{CONFIG, Reply, stand_in};
    use super::*;
    use crate::iceberg::catalog::Catalog;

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
            let commits = asked(vec![CONFIG, Reply::Answer(status, "")], None).commits;
            let create = asked(vec![CONFIG, Reply::Answer(status, "")], Some(2)).create;
            assert_eq!([&commits, &create].map(discriminant), [discriminant(&expected); 2], "{status}");
        }
    }

    const FORBIDDEN: Reply = Reply::Answer(403, "Invalid locations");
    const INVALID: Reply = Reply::Answer(400, "Invalid locations");
    const NO_NAMESPACE: Reply = Reply::Answer(404, "");

    fn planned() -> PlanTarget {
        let mut table = skein_engine_testing::target(&[("id", "bigint"), ("day", "date")]);
        table.partitioning = vec![skein_engine_testing::field("day", "month", "day_month")];
        table.location = "s3://w/db/t".to_owned();
        table
    }

    #[test]
    fn one_staged_creation_has_the_real_table_and_tells_its_encryption() {
        let staged = Reply::Answer(200, r#"{"metadata": {}, "config": {"s3.sse.type": "s3"}}"#);
        let (catalog, requests) = stand_in(vec![CONFIG, staged]);
        assert_eq!(ask_about(&catalog, &planned()).unwrap().refusal, None);
        // A further request would fail.
        catalog.accept(&planned(), true).unwrap();
        let request = requests.iter().last().unwrap();
        let body: Value = serde_json::from_str(&request[request.find('{').unwrap()..]).unwrap();
        assert_eq!(body["stage-create"], true);
        assert_eq!(body["name"], "t");
        assert_eq!(body["location"], "s3://w/db/t");
        assert_eq!(body["schema"]["fields"][1]["name"], "day");
        assert_eq!(body["partition-spec"]["fields"][0]["transform"], "month");
        let encryption = catalog.files.credentials("s3://w/db/t/data/1.parquet").unwrap();
        assert!(format!("{encryption:?}").contains("AES256"), "{encryption:?}");
    }

    #[test]
    fn a_refusal_counts_against_the_table_only_if_a_scratch_table_fares_better() {
        for (real, scratch, is_refused) in [
            (FORBIDDEN, VERSION_2, true),
            (INVALID, VERSION_2, true),
            (INVALID, NO_NAMESPACE, true),
            (INVALID, INVALID, false),
            (FORBIDDEN, FORBIDDEN, false),
            (Reply::Answer(409, "a tombstone"), VERSION_2, false),
            (Reply::Answer(501, ""), Reply::Answer(501, ""), false),
        ] {
            let (catalog, _requests) = stand_in(vec![CONFIG, real, scratch]);
            // A folder in a store would be listed for leftovers.
            let table = PlanTarget { location: "/w/db/t".to_owned(), ..planned() };
            let refusal = ask_about(&catalog, &table).unwrap().refusal;
            assert_eq!(refusal.is_some(), is_refused, "{refusal:?}");
            assert!(refusal.is_none_or(|why| why.contains("Invalid locations")));
        }
    }

    const BROKEN: Reply = Reply::Answer(500, "");
    const NO_TABLE: Reply = Reply::Answer(404, "");
    const CONFLICT: Reply = Reply::Answer(409, "");
    const ENCRYPTED: Reply = Reply::Answer(200, r#"{"metadata": {}, "config": {"s3.sse.type": "s3"}}"#);

    fn assert_accepted_with_own_encryption(catalog: &RestCatalog) {
        catalog.accept(&planned(), true).unwrap();
        let encryption = catalog.files.credentials("s3://w/db/t/data/1.parquet").unwrap();
        assert!(format!("{encryption:?}").contains("AES256"), "{encryption:?}");
    }

    #[test]
    fn a_table_is_not_accepted_before_the_catalog_has_told_its_own_encryption() {
        for (replies, is_outage) in [
            (vec![CONFIG, BROKEN, NO_TABLE, ENCRYPTED], true),
            (vec![CONFIG, Reply::Answer(401, ""), ENCRYPTED], false),
            (vec![CONFIG, CONFLICT, Reply::Answer(503, ""), ENCRYPTED], true),
            (vec![CONFIG, CONFLICT, NO_TABLE, VERSION_2, ENCRYPTED], false),
            (vec![CONFIG, CONFLICT, NO_TABLE, BROKEN, ENCRYPTED], false),
        ] {
            let (catalog, _requests) = stand_in(replies);
            let failure = catalog.accept(&planned(), true).unwrap_err();
            assert_eq!(failure.class, Class::Transient, "{failure}");
            assert_eq!(failure.unavailable.is_some(), is_outage, "{failure}");
            assert_accepted_with_own_encryption(&catalog);
        }
    }

    #[test]
    fn a_table_whose_name_is_taken_is_loaded_for_its_encryption() {
        for staged in [CONFLICT, BROKEN] {
            let (catalog, requests) = stand_in(vec![CONFIG, staged, ENCRYPTED, VERSION_2]);
            assert_accepted_with_own_encryption(&catalog);
            let load = requests.iter().nth(2).unwrap();
            assert!(load.starts_with("GET /v1/a/b/namespaces/db/tables/t?"), "{load}");
        }
    }

    #[test]
    fn a_catalog_that_can_never_stage_a_table_accepts_it() {
        let unsupported = || Reply::Answer(501, "");
        for (location, replies) in [
            ("s3://w/db/t", vec![CONFIG, CONFLICT, NO_TABLE, CONFLICT]),
            ("s3://w/db/t", vec![CONFIG, FORBIDDEN, FORBIDDEN]),
            ("/w/db/t", vec![CONFIG, unsupported(), unsupported()]),
            // Only S3 has encryption settings that could be missed.
            ("/w/db/t", vec![CONFIG, BROKEN, BROKEN]),
        ] {
            let (catalog, _requests) = stand_in(replies);
            catalog.accept(&PlanTarget { location: location.to_owned(), ..planned() }, true).unwrap();
        }
    }

    #[test]
    fn a_table_of_a_missing_namespace_is_staged_again_before_its_first_batch() {
        let (catalog, _requests) = stand_in(vec![CONFIG, NO_NAMESPACE, FORBIDDEN, VERSION_2]);
        assert_eq!(ask_about(&catalog, &planned()).unwrap().refusal, None);
        let failure = catalog.accept(&planned(), true).unwrap_err();
        assert_eq!(failure.class, Class::Permanent);
        assert!(failure.problem.why.contains("Invalid locations"), "{failure}");
    }

    #[test]
    fn a_node_that_has_not_planned_a_round_loads_the_table_once_for_its_encryption() {
        let loaded = r#"{"metadata-location": "s3://w/db/t/metadata/1.json", "config": {"s3.sse.type": "s3"}}"#;
        let (catalog, _requests) = stand_in(vec![CONFIG, Reply::Answer(200, loaded)]);
        for _ in 0..2 {
            catalog.accept(&planned(), false).unwrap();
        }
        let encryption = catalog.files.credentials("s3://w/db/t/data/1.parquet").unwrap();
        assert!(format!("{encryption:?}").contains("AES256"), "{encryption:?}");
    }
}
