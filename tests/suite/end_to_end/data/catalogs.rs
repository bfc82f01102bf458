//! OpenLineage and DataHub, against a stand-in that is built on the official schemas and on DataHub's own library.

use serde_json::{Value, json};
use skein_tests::{Cli, Node, Options, Service, World, policy, until};

use super::UNATTENDED;

const PEOPLE: &str = "crm.people";
const ROWS: &str = "SELECT i AS id, 'ann' || i || '@example.org' AS mail, 'x' || i AS ssn, { town: 'Lund' } AS home, 1 AS old FROM range(20) t(i)";
const RULES: &str = "filter: id < 15
accept: [unkeyedHashes]
schema:
  rename: [{ from: mail, to: email }, { from: home, to: address }]
  mask: [{ column: ssn, with: hash }]
  drop: [old]
  compute: [{ name: twice, sql: id * 2 }]
validate: { checks: [{ name: some, sql: count(*) > 0 }] }
cutover: { quiet: 1s, require: [] }";
const OLD: &str = "urn:li:dataset:(urn:li:dataPlatform:hive,crm.people,PROD)";
const NEW: &str = "urn:li:dataset:(urn:li:dataPlatform:iceberg,lake.crm.people,PROD)";

struct Catalogs(Service);

impl Catalogs {
    fn start(world: &World, kind: &str, more: &str) -> (Self, Node) {
        let service = Service::start("data_catalogs");
        let (url, token, path) =
            (service.text("url"), service.text("token"), if kind == "datahub" { "" } else { "/lineage" });
        let more =
            format!("dataCatalogs: [{{ name: one, kind: {kind}, url: '{url}{path}', token: {token}, {more} }}]\n");
        (Self(service), world.start_with(&Options { more, ..Options::default() }))
    }

    fn call(&self, verb: &str, body: Value) -> Value {
        let answer = ureq::post(format!("{}/test/{verb}", self.0.text("url"))).send_json(body);
        answer.expect("it answers").body_mut().read_json().expect("it is JSON")
    }

    fn emit(&self, urn: &str, aspect: &str, value: Value) {
        self.call("emit", json!({ "urn": urn, "aspect": aspect, "value": value }));
    }

    /// Waits until the catalog has taken so many milestones, and has refused nothing.
    #[track_caller]
    fn until_told(&self, cli: &Cli, count: u64) {
        let status = until("the catalog is told", || {
            assert_eq!(self.call("state", json!({}))["refused"], json!([]));
            Some(cli.run(&["lineage", "--status", "-o", "json"]).json()[0].take())
                .filter(|row| row["waiting"] == 0 && row["sent"] != 0)
        });
        assert_eq!(status["sent"], count, "{status}");
    }
}

fn people() -> World {
    let world = World::with(&[("crm.db/people/dt=1/a", ROWS), ("crm.db/visits/a", "SELECT 1 AS id")]);
    let types =
        [("id", "bigint"), ("mail", "string"), ("ssn", "string"), ("home", "struct<town:string>"), ("old", "int")];
    world.describe(&json!({ "tables": {
        PEOPLE: {
            "columns": types.map(|(name, kind)| json!({ "name": name, "type": kind })), "partition_columns": [{ "name": "dt", "type": "int" }],
            "owner": "Anna", "comment": "Customers", "properties": { "tier": "gold" },
        },
        "crm.visits": { "columns": [{ "name": "id", "type": "int" }], "owner": "bo", "properties": { "tier": "silver" } },
    } }));
    world
}

fn publish(cli: &Cli) {
    cli.apply(&policy("crm", PEOPLE, &format!("{UNATTENDED}\n{RULES}")));
    until("it is published", || (cli.phase(PEOPLE) == "committed").then_some(()));
}

fn cut_over(cli: &Cli) {
    cli.run(&["cutover", PEOPLE, "--yes"]).ended_with(3);
    cli.run(&["cutover", PEOPLE, "--yes", "--confirm"]).ended_with(0);
}

fn tags(names: &[&str]) -> Value {
    json!({ "tags": names.iter().map(|name| json!({ "tag": format!("urn:li:tag:{name}") })).collect::<Vec<_>>() })
}

#[test]
fn every_step_is_a_valid_event_although_the_receiver_is_away_and_the_node_is_killed() {
    let world = people();
    let (catalogs, mut node) = Catalogs::start(&world, "openlineage", "namespace: lake-move");
    catalogs.call("state", json!({ "away": true }));
    publish(&node.cli);
    until("the outage is shown", || node.cli.run(&["lineage", "--status"]).stdout.contains("503").then_some(()));
    world.write(&[("crm.db/people/dt=2/a", ROWS)]);
    node.cli.run(&["sync", PEOPLE, "--wait"]).ended_with(0);
    let exported = node.cli.document(&["lineage", PEOPLE]);
    node.cli.run(&["rollback", PEOPLE, "--round", "1", "--yes"]).ended_with(0);
    node.cli.act("resume", PEOPLE);
    until("the round is copied again", || node.cli.show(PEOPLE)["row"]["follow"]["task"].is_null().then_some(()));
    cut_over(&node.cli);
    node.cli.run(&["cutover", PEOPLE, "--yes", "--revert"]).ended_with(0);
    node.cli.act("rollback", PEOPLE);
    node.cli.migrate(&policy("failing", "crm.visits", "validate: { checks: [{ name: many, sql: count(*) > 5 }] }"));
    let more = std::fs::read_to_string(world.root().join("node.yaml")).unwrap().lines().last().unwrap().to_owned();
    catalogs.call("state", json!({ "away": false }));
    node.restart(world.root(), &Options { more, ..Options::default() });
    catalogs.until_told(&node.cli, 8);

    let mut events: Vec<Value> = Vec::new();
    for event in catalogs.call("state", json!({}))["events"].as_array().unwrap() {
        events.extend((!events.contains(event)).then(|| event.clone()));
    }
    let end = |event: &Value| format!("{} {}", event["job"]["name"], event["eventType"]).replace('"', "");
    let jobs = ["migration", "round", "rollback", "round", "cutover", "revert", "rollback"];
    let expected = jobs
        .map(|job| format!("crm.crm.people.{job} COMPLETE"))
        .into_iter()
        .chain(["failing.crm.visits.migration FAIL".into()]);
    assert_eq!(events.chunks(2).map(|run| end(&run[1])).collect::<Vec<_>>(), expected.collect::<Vec<_>>());
    assert!(
        events.chunks(2).all(|run| run[0]["eventType"] == "START" && run[0]["run"]["runId"] == run[1]["run"]["runId"])
    );
    assert_eq!(exported, json!(events[..4]));

    let schema = |event: &Value| event["outputs"][0]["facets"]["schema"]["fields"].clone();
    assert!(events[..14].iter().all(|event| schema(event).is_array() && schema(event) == schema(&events[0])));
    let (input, output) = (&events[1]["inputs"][0], &events[1]["outputs"][0]);
    let source = world.warehouse().canonicalize().unwrap().join("crm.db/people");
    assert_eq!(json!([input["namespace"], input["name"]]), json!(["file", source]));
    assert_eq!(output["facets"]["symlinks"]["identifiers"][0]["name"], PEOPLE);
    assert_eq!(
        json!([
            input["inputFacets"]["inputStatistics"]["rowCount"],
            output["outputFacets"]["outputStatistics"]["rowCount"]
        ]),
        json!([20, 15])
    );
    assert_eq!(output["facets"]["ownership"]["owners"][0]["name"], "Anna");
    let lineage = &output["facets"]["columnLineage"];
    let origin = |field: &Value| {
        json!([field["field"], field["transformations"][0]["subtype"], field["transformations"][0]["masking"]])
    };
    let origins = ["email", "ssn", "twice"].map(|column| origin(&lineage["fields"][column]["inputFields"][0]));
    assert_eq!(
        json!(origins),
        json!([["mail", "IDENTITY", false], ["ssn", "TRANSFORMATION", true], ["id", "TRANSFORMATION", false]])
    );
    assert_eq!(origin(&lineage["dataset"][0]), json!(["id", "FILTER", false]));
    let failed = events[15]["inputs"][0]["inputFacets"]["dataQualityAssertions"]["assertions"].as_array().unwrap();
    assert!(failed.iter().all(|one| one["success"] == (one["name"] != "many")) && failed.len() == 3, "{failed:?}");
    assert_eq!(events[13]["outputs"][0]["facets"]["lifecycleStateChange"]["lifecycleStateChange"], "DROP");
}

#[test]
fn the_event_of_a_cut_over_has_the_columns_that_rounds_have_added() {
    let world = World::with(&[("crm.db/people/dt=1/a", "SELECT 1 AS id")]);
    let (catalogs, node) = Catalogs::start(&world, "openlineage", "");
    node.cli.apply(&policy("crm", PEOPLE, &format!("{UNATTENDED}\ncutover: {{ quiet: 1s }}")));
    until("it is published", || (node.cli.phase(PEOPLE) == "committed").then_some(()));
    world.write(&[("crm.db/people/dt=2/a", "SELECT 2 AS id, 3 AS added")]);
    node.cli.run(&["sync", PEOPLE, "--wait"]).ended_with(3);
    node.cli.run(&["approve", PEOPLE, "--yes"]).ended_with(0);
    node.cli.run(&["sync", PEOPLE, "--wait"]).ended_with(0);
    cut_over(&node.cli);
    catalogs.until_told(&node.cli, 3);
    let event = catalogs.call("state", json!({}))["events"][5].take();
    assert_eq!(event["job"]["name"], "crm.crm.people.cutover");
    assert!(event["outputs"][0]["facets"]["schema"].to_string().contains("added"), "{event}");
    assert_eq!(node.cli.document(&["lineage", PEOPLE])[5], event);
}

#[test]
fn the_new_table_gets_what_datahub_knows_of_the_old_one_and_nothing_of_people_is_overwritten() {
    let world = people();
    let (hub, node) = Catalogs::start(&world, "datahub", "instances: { lake: lake }");
    let owners =
        |name: &str| json!({ "owners": [{ "owner": format!("urn:li:corpuser:{name}"), "type": "TECHNICAL_OWNER" }] });
    let terms = json!({ "terms": [{ "urn": "urn:li:glossaryTerm:Customer" }], "auditStamp": { "time": 1, "actor": "urn:li:corpuser:anna" } });
    hub.emit(OLD, "datasetProperties", json!({ "description": "Kunder i Malmö 🙂" }));
    hub.emit(OLD, "ownership", owners("anna"));
    hub.emit(OLD, "globalTags", tags(&["gold"]));
    hub.emit(OLD, "glossaryTerms", terms.clone());
    hub.emit(OLD, "deprecation", json!({ "deprecated": false, "note": "Ask Anna.", "actor": "urn:li:corpuser:anna" }));
    hub.emit(
        OLD,
        "editableSchemaMetadata",
        json!({ "editableSchemaFieldInfo": [
        { "fieldPath": "mail", "description": "Where we write", "globalTags": tags(&["PII"]), "glossaryTerms": terms },
        { "fieldPath": "ssn", "description": "As given", "globalTags": tags(&["PII"]) },
        { "fieldPath": "[version=2.0].[type=struct].[type=struct].home.[type=string].town", "description": "The town" },
        { "fieldPath": "dt", "glossaryTerms": { "terms": [{ "urn": "urn:li:glossaryTerm:7f3a" }], "auditStamp": terms["auditStamp"] } },
        { "fieldPath": "old", "globalTags": tags(&["PII"]) },
    ] }),
    );
    let term = json!({ "name": "Personal", "definition": "", "termSource": "INTERNAL" });
    hub.emit("urn:li:glossaryTerm:7f3a", "glossaryTermInfo", term);
    let other = OLD.replace("people", "leads");
    hub.emit(NEW, "upstreamLineage", json!({ "upstreams": [{ "dataset": other, "type": "COPY" }] }));
    hub.emit(NEW, "ownership", owners("bo"));
    hub.emit(
        NEW,
        "editableSchemaMetadata",
        json!({ "editableSchemaFieldInfo": [{ "fieldPath": "ssn", "description": "Hashed" }] }),
    );
    // A person tags the new table between Skein's read and its write.
    hub.call("state", json!({ "race": { "urn": NEW, "aspect": "globalTags", "value": tags(&["theirs"]) } }));
    publish(&node.cli);
    let notes = node.cli.document(&["report", PEOPLE])["notes"].as_array().unwrap().clone();
    let personal: Vec<&Value> = notes.iter().filter(|note| note.to_string().contains("DataHub")).collect();
    assert_eq!(
        personal,
        [
            "column dt is marked as Personal in DataHub, and goes unmasked into dt",
            "column mail is marked as PII in DataHub, and goes unmasked into email"
        ]
    );
    hub.until_told(&node.cli, 1);

    let read = |urn: &str| hub.call("read", json!({ "urn": urn }));
    let (new, each) = (read(NEW), |list: &Value, key: &str| {
        json!(list.as_array().unwrap().iter().map(|one| &one[key]).collect::<Vec<_>>())
    });
    assert_eq!(new["editableDatasetProperties"]["description"], "Kunder i Malmö 🙂");
    assert_eq!(each(&new["ownership"]["owners"], "owner"), json!(["urn:li:corpuser:bo", "urn:li:corpuser:anna"]));
    assert_eq!(each(&new["globalTags"]["tags"], "tag"), json!(["urn:li:tag:theirs", "urn:li:tag:gold"]));
    assert_eq!(each(&new["glossaryTerms"]["terms"], "urn"), json!(["urn:li:glossaryTerm:Customer"]));
    assert_eq!(each(&new["upstreamLineage"]["upstreams"], "dataset"), json!([other, OLD]));
    let edge = &new["upstreamLineage"]["fineGrainedLineages"][1];
    assert_eq!(edge["upstreams"], json!([format!("urn:li:schemaField:({OLD},mail)")]));
    assert_eq!(edge["downstreams"], json!([format!("urn:li:schemaField:({NEW},email)")]));
    let columns = &new["editableSchemaMetadata"]["editableSchemaFieldInfo"];
    assert_eq!(each(columns, "fieldPath"), json!(["ssn", "email", "address.town", "dt"]));
    assert_eq!(each(columns, "description"), json!(["Hashed", "Where we write", "The town", null]));
    assert_eq!(each(&columns[1]["globalTags"]["tags"], "tag"), json!(["urn:li:tag:PII"]));
    assert_eq!(each(&columns[1]["glossaryTerms"]["terms"], "urn"), json!(["urn:li:glossaryTerm:Customer"]));

    let deprecation = || json!(["deprecated", "replacement", "note"].map(|key| read(OLD)["deprecation"][key].clone()));
    cut_over(&node.cli);
    hub.until_told(&node.cli, 2);
    assert_eq!(deprecation(), json!([true, NEW, "Ask Anna.\nMoved to Iceberg by Skein: use crm.people."]));
    assert_eq!(read(NEW), new);
    node.cli.run(&["cutover", PEOPLE, "--yes", "--revert"]).ended_with(0);
    hub.until_told(&node.cli, 3);
    assert_eq!(deprecation(), json!([false, null, "Ask Anna."]));

    hub.emit(
        OLD,
        "deprecation",
        json!({ "deprecated": true, "note": "Gone in May.", "actor": "urn:li:corpuser:anna" }),
    );
    cut_over(&node.cli);
    node.cli.run(&["cutover", PEOPLE, "--yes", "--revert"]).ended_with(0);
    hub.until_told(&node.cli, 5);
    assert_eq!(deprecation(), json!([true, null, "Gone in May."]));
}

#[test]
fn a_policy_selects_by_owner_properties_tags_and_domains_and_never_by_a_guess() {
    let world = people();
    let (hub, node) = Catalogs::start(&world, "datahub", "env: prod");
    let visits = OLD.replace("people", "visits");
    hub.emit(OLD, "globalTags", tags(&["Wave-1"]));
    hub.emit(&visits, "domains", json!({ "domains": ["urn:li:domain:web"] }));
    hub.emit("urn:li:domain:web", "domainProperties", json!({ "name": "Online" }));
    hub.emit("urn:li:tag:Wave-1", "tagProperties", json!({ "name": "Första" }));
    let matching = |wanted: &str, more: &str| {
        policy("crm", "crm.*", more).replace("include", &format!("match: {{ {wanted} }}, include"))
    };
    let plan = |wanted: &str| node.cli.run_with(&["plan", "-"], &matching(wanted, ""));
    for (wanted, selected) in [
        ("owners: [anna]", [true, false]),
        ("tableProperties: { tier: silver }", [false, true]),
        ("tableProperties: { tier: '*' }", [true, true]),
        ("tags: [FÖRSTA]", [true, false]),
        ("domains: [online]", [false, true]),
        ("tags: [wave-1, other]", [true, false]),
        ("domains: ['urn:li:domain:web'], owners: [bo]", [false, true]),
    ] {
        let printed = plan(wanted).ended_with(2).stdout;
        assert_eq!([PEOPLE, "crm.visits"].map(|table| printed.contains(table)), selected, "{wanted}: {printed}");
    }
    assert!(plan("tags: [wave-1], owners: [bo]").stderr.contains("source.match holds for none"));
    hub.call("state", json!({ "away": true }));
    assert!(plan("tags: [wave-1]").stderr.contains("CATALOG_UNAVAILABLE"));
    hub.call("state", json!({ "away": false }));

    node.cli.apply(&matching("tags: [wave-1]", "follow: { every: 1s, settle: 1s }"));
    assert_eq!(node.cli.document(&["list"])["total"], 1);
    hub.emit(&visits, "globalTags", tags(&["wave-1"]));
    until("the newly tagged table is found", || (node.cli.document(&["list"])["total"] == 2).then_some(()));
}
