//! A table takes its source's name in Glue and gives it back, while `tests/python/aws/stand_in.py` disturbs each write.

mod preparation;

use std::process::Stdio;

use serde_json::{Value, json};
use skein_engine::engine::Engine;
use skein_engine::settings::EngineSettings;
use skein_model::connection::Connection;
use skein_model::data_plane::{Class, Failure, ReplaceRequest, Replaced, SourceReader, TargetCatalog};
use skein_model::ids::{TableName, TableUuid};
use skein_model::round::EntryChange::{Swap, SwapBack};
use skein_model::round::{EntryChange, EntryRequest, backup_name};
use skein_tests::{Node, Options, Service, contents, policy, sized, until};
use tokio::runtime::Runtime;

use crate::glue::{call, crawled, folder};
use crate::place::{Place, aws_keys};

/// The writes of a swap that finds no draft of its backup.
const SWAP_WRITES: [&str; 7] = [
    "CreateTable",
    "BatchCreatePartition",
    "DeletePartitionIndex",
    "UpdateTable",
    "UpdateTable",
    "UpdateTable",
    "DeleteTable",
];
const REVERT_WRITES: [&str; 6] =
    ["CreateTable", "UpdateTable", "CreatePartitionIndex", "UpdateTable", "DeleteTable", "UpdateTable"];

/// A Hive table with a partition index and four rows, and its Iceberg table in another database.
struct Tables {
    /// Its own, because a retirement reads every table of the catalog.
    aws: Service,
    place: Place,
    source: TableName,
    target: TableName,
}

fn partitions_of(name: &TableName) -> Value {
    json!({ "DatabaseName": name.database, "TableName": name.table })
}

fn list(aws: &Service, operation: &str, mut request: Value, field: &str) -> Vec<Value> {
    let mut items = Vec::new();
    loop {
        let mut page = call(aws, operation, request.clone());
        items.append(page[field].as_array_mut().expect("it is a list"));
        if page["NextToken"].is_null() {
            return items;
        }
        request["NextToken"] = page["NextToken"].take();
    }
}

fn without(mut object: Value, fields: &[&str]) -> Value {
    object.as_object_mut().expect("it is an object").retain(|key, _| !fields.contains(&key.as_str()));
    object
}

impl Tables {
    fn published(partitions: usize, mut parameters: Value) -> (Self, Node) {
        let aws = Service::start("moto");
        let place = Place::in_glue(&aws);
        let source = TableName::new(&place.database, "plays");
        let target = TableName::new(format!("{}_iceberg", place.database), "plays");
        let tables = Self { aws, place, source, target };
        let database = &tables.source.database;
        parameters["skip.header.line.count"] = json!("1");
        let table = json!({
            "Name": "plays", "Owner": "music", "Description": "Songs", "Retention": 7, "TableType": "EXTERNAL_TABLE",
            "Parameters": parameters, "PartitionKeys": [{ "Name": "n", "Type": "string", "Comment": "a number" }],
            "StorageDescriptor": crawled(&tables.place.world.warehouse().join("plays").display().to_string()),
        });
        let indexes = json!([{ "IndexName": "by_n", "Keys": ["n"] }]);
        call(&tables.aws, "CreateDatabase", json!({ "DatabaseInput": { "Name": database } }));
        call(
            &tables.aws,
            "CreateTable",
            json!({ "DatabaseName": database, "TableInput": table, "PartitionIndexes": indexes }),
        );
        for numbers in Vec::from_iter(0..partitions).chunks(100) {
            tables.add_partitions(&tables.source, numbers);
        }
        tables.write(0);
        tables.write(partitions - 1);
        let node = tables.place.world.start_with(&tables.options());
        let rules = "approval: { required: false }\nrun: { attempts: 20 }\ncutover: { require: [], quiet: 1s, probation: 1s, rename: true }";
        let text = policy("plays", &tables.source.to_string(), rules);
        node.cli.apply(&text.replace("connection: lake", "connection: lake, name: '{database}_iceberg.{table}'"));
        node.cli.expect(&tables.source.to_string(), "committed", "");
        (tables, node)
    }

    fn write(&self, number: usize) {
        folder(&self.place.world.warehouse().join(format!("plays/n={number}")));
    }

    fn partition(&self, number: usize) -> Value {
        let location = self.place.world.warehouse().join(format!("plays/n={number}"));
        std::fs::create_dir_all(&location).expect("it can be created");
        let storage = crawled(&location.display().to_string());
        json!({ "Values": [number.to_string()], "StorageDescriptor": storage, "Parameters": { "job": "nightly" } })
    }

    fn add_partitions(&self, name: &TableName, numbers: &[usize]) {
        let mut request = partitions_of(name);
        request["PartitionInputList"] = numbers.iter().map(|number| self.partition(*number)).collect();
        call(&self.aws, "BatchCreatePartition", request);
    }

    fn delete_partition(&self, name: &TableName, number: usize) {
        let mut request = partitions_of(name);
        request["PartitionValues"] = json!([number.to_string()]);
        call(&self.aws, "DeletePartition", request);
    }

    fn partitions(&self, name: &TableName) -> Vec<Value> {
        let mut all = list(&self.aws, "GetPartitions", partitions_of(name), "Partitions");
        all.sort_by_cached_key(|partition| partition["Values"].to_string());
        all.into_iter().map(|partition| without(partition, &["TableName", "CreationTime"])).collect()
    }

    fn legacy(&self) -> Value {
        let roots = [self.place.world.warehouse()];
        json!({ "kind": "glue", "endpoint": self.aws.text("url"), "allowedRoots": roots, "storage": aws_keys() })
    }

    fn options(&self) -> Options {
        let mut legacy = self.legacy();
        legacy["cutover"] = json!({ "rename": true, "drop": true });
        Options { legacy: Some(format!("    {legacy}\n")), lake: Some(self.place.connection()), ..Options::default() }
    }

    /// Replaces the stand-in's fault, and ends the one before.
    fn set_fault(&self, fault: Value) {
        call(&self.aws, "SetFault", fault);
    }

    /// The operation that the fault has hit.
    fn struck(&self) -> Option<String> {
        let fault = call(&self.aws, "GetFault", json!({}));
        fault["Operation"].as_str().map(str::to_owned)
    }

    fn entries(&self) -> Vec<Value> {
        let of = |name: &TableName| list(&self.aws, "GetTables", json!({ "DatabaseName": name.database }), "TableList");
        [of(&self.source), of(&self.target)].concat()
    }

    /// The databases of the entries that take Iceberg commits.
    fn pointers(&self) -> Vec<Value> {
        let entries = self.entries().into_iter().filter(|entry| entry["Parameters"]["metadata_location"].is_string());
        entries.map(|entry| entry["DatabaseName"].clone()).collect()
    }

    /// All that Glue has under the source's name, apart from its own bookkeeping.
    fn snapshot(&self) -> Value {
        let request = json!({ "DatabaseName": self.source.database, "Name": self.source.table });
        let entry = without(call(&self.aws, "GetTable", request)["Table"].take(), &["VersionId", "UpdateTime"]);
        let indexes =
            list(&self.aws, "GetPartitionIndexes", partitions_of(&self.source), "PartitionIndexDescriptorList");
        let indexes: Vec<Value> = indexes.into_iter().map(|index| without(index, &["IndexStatus"])).collect();
        json!({ "entry": entry, "indexes": indexes, "partitions": self.partitions(&self.source) })
    }

    #[track_caller]
    fn assert_after(&self, change: &EntryChange, original: &Value) {
        assert_eq!(self.entries().len(), 2, "{:#?}", self.entries());
        if *change == Swap {
            assert_eq!(self.pointers(), [json!(self.source.database)]);
            assert_eq!(json!(self.partitions(&backup_name(&self.source))), original["partitions"]);
        } else {
            assert_eq!(self.pointers(), [json!(self.target.database)]);
            assert_eq!(self.snapshot(), *original);
        }
    }

    fn rows(&self, name: &TableName) -> String {
        self.place.run("lake.py", &["count", &name.to_string(), "id > 0"]).trim().to_owned()
    }

    /// Runs `skein cutover` with a flag. Glue applies each write without an answer, and after two of three the node is killed.
    /// Of the batches of partitions, only the first is disturbed. Returns the disturbed writes.
    fn disturb(&self, node: &mut Node, flag: &str, is_done: fn(&Value) -> bool) -> Vec<String> {
        let name = self.source.to_string();
        let mut writes: Vec<String> = Vec::new();
        self.set_fault(json!({ "Kind": "stall" }));
        let mut command = node.cli.start(&["cutover", &name, flag, "--yes"], Stdio::null());
        while let Some(write) = until("the next write, or the end", || {
            if let Some(write) = self.struck() {
                return Some(Some(write));
            }
            let shown = node.cli.show(&name);
            assert_eq!(shown["row"]["phase"], "committed", "{shown:#}");
            is_done(&shown["row"]["follow"]).then_some(None)
        }) {
            assert!(self.pointers().len() <= 1, "after {writes:?} and {write}");
            writes.push(write);
            let next = json!({ "Kind": "stall", "Except": writes.iter().find(|write| write.starts_with("Batch")) });
            // A kill between the mark and the deletion leaves the entry, as a delayed deletion does in its own test.
            if writes.len() % 3 != 1 {
                node.restart(self.place.world.root(), &self.options());
            }
            self.set_fault(next);
        }
        self.set_fault(json!({}));
        command.kill().expect("it can be killed");
        command.wait().expect("it is a child");
        writes
    }
}

#[test]
fn a_table_keeps_its_name_and_is_reverted_with_a_kill_or_a_lost_answer_at_each_step() {
    let count = sized(120, 5_000);
    let (tables, mut node) = Tables::published(count, json!({}));
    let name = tables.source.to_string();
    let original = tables.snapshot();

    node.cli.run(&["cutover", &name, "--yes"]).ended_with(3);
    let backup = backup_name(&tables.source);
    assert_eq!(json!(tables.partitions(&backup)), original["partitions"]);
    // This leaves the swap one partition to copy.
    tables.delete_partition(&backup, 1);
    let writes = tables.disturb(&mut node, "--confirm", |follow| follow["cutover"][1] == "done");
    assert_eq!(writes[..2], ["UpdateTable"; 2], "the tag, and the draft becomes the backup");
    assert_eq!(writes[2..], SWAP_WRITES[1..]);
    tables.assert_after(&Swap, &original);
    assert_eq!(tables.rows(&tables.source), "4");

    let writes = tables.disturb(&mut node, "--revert", |follow| follow["handover"].is_null());
    assert_eq!(writes[..writes.len() - 1], REVERT_WRITES, "the mark comes last");
    tables.assert_after(&SwapBack, &original);

    tables.write(1);
    node.cli.run(&["cutover", &name, "--yes"]).ended_with(3);
    node.cli.run(&["cutover", &name, "--yes", "--confirm"]).ended_with(0);
    tables.add_partitions(&backup_name(&tables.source), &[count]);
    tables.write(count);
    until("the late write is alerted", || (node.cli.show(&name)["problem"]["code"] == "LATE_WRITE").then_some(()));
    node.cli.run(&["sync", &name, "--late"]).ended_with(0);
    tables.place.run("lake.py", &["append", &name]);
    let refused = node.cli.run(&["cutover", &name, "--revert", "--yes"]).ended_with(1).stdout;
    assert!(refused.contains("no table was changed") && refused.contains("1 row added"), "{refused}");

    let files = contents(&tables.place.world.warehouse());
    let retired = until("the probation ends", || {
        let answer = node.cli.run(&["retire", &name, "--yes", "-o", "json"]);
        (answer.code == 0 || !format!("{answer:?}").contains("probation")).then_some(answer)
    });
    let retired = retired.ended_with(0).json();
    assert_eq!(retired["tables"][0]["isDropped"], true, "{retired:#}");
    assert_eq!(tables.entries().len(), 1);
    assert_eq!(contents(&tables.place.world.warehouse()), files);
    assert_eq!(tables.rows(&tables.source), "9");
}

/// Changes entries as a node would, without its waits between tries.
struct Swapper {
    tables: Tables,
    engine: Engine,
    runtime: Runtime,
    uuid: TableUuid,
}

impl Swapper {
    fn new(parameters: Value) -> Self {
        let (tables, node) = Tables::published(2, parameters);
        node.stop();
        let legacy: Connection = serde_json::from_value(tables.legacy()).expect("it is a connection");
        let lake = Connection::Iceberg(tables.place.target.clone());
        let engine = Engine::new([("legacy".into(), legacy), ("lake".into(), lake)].into(), EngineSettings::default());
        let runtime = Runtime::new().expect("threads can be started");
        let head = runtime.block_on(engine.target_head("lake".into(), tables.target.clone()));
        let uuid = head.expect("Glue answers").expect("it is published").uuid;
        Self { tables, engine, runtime, uuid }
    }

    fn change(&self, change: &EntryChange) -> Result<(), Failure> {
        let request = EntryRequest {
            connection: "legacy".into(),
            dataset: self.tables.source.clone(),
            target: self.tables.target.clone(),
            uuid: self.uuid,
            change: change.clone(),
        };
        self.runtime.block_on(self.engine.change_entry(request)).map(drop)
    }

    /// Stops a change at one of its writes.
    fn interrupt(&self, change: &EntryChange, kind: &str, step: usize) {
        println!("{change:?}: {kind} at write {step}");
        self.tables.set_fault(json!({ "Kind": kind, "Skip": step }));
        assert_eq!(self.change(change).expect_err("it gets no answer").class, Class::Transient);
    }
}

#[test]
fn a_change_of_names_turns_round_at_each_write_and_a_delayed_write_changes_nothing() {
    let swapper = Swapper::new(json!({}));
    let tables = &swapper.tables;
    let original = tables.snapshot();
    let finish = |change: &EntryChange| {
        swapper.change(change).unwrap();
        tables.set_fault(json!({}));
        tables.assert_after(change, &original);
    };
    for (change, opposite, writes) in [(Swap, SwapBack, &SWAP_WRITES[..]), (SwapBack, Swap, &REVERT_WRITES[..])] {
        finish(&opposite);
        for step in 0..writes.len() {
            if writes.get(step + 1) == Some(&"DeleteTable") {
                // The try finds its own mark, and goes on.
                tables.set_fault(json!({ "Kind": "lose", "Skip": step }));
                finish(&change);
            } else {
                swapper.interrupt(&change, "lose", step);
            }
            finish(&opposite);
            swapper.interrupt(&change, "delay", step);
            finish(&change);
            finish(&opposite);
        }
    }
    // The updates that would park the table and take the name arrive after a revert.
    finish(&SwapBack);
    for step in [3, 4] {
        swapper.interrupt(&Swap, "delay", step);
        finish(&SwapBack);
    }
}

#[test]
fn a_target_is_neither_replaced_nor_deleted_again_while_its_deletion_may_arrive() {
    let Swapper { tables, engine, runtime, .. } = Swapper::new(json!({}));
    let table = runtime.block_on(engine.load("lake".into(), tables.target.clone())).unwrap().unwrap();
    let replace = |replacement| {
        runtime.block_on(engine.replace(ReplaceRequest {
            connection: "lake".into(),
            name: tables.target.clone(),
            expected: table.metadata_location.clone(),
            replacement,
        }))
    };
    tables.set_fault(json!({ "Kind": "delay", "Skip": 1 }));
    replace(None).unwrap_err();
    assert_eq!(tables.struck().as_deref(), Some("DeleteTable"));
    for replacement in [None, Some(table.metadata_location.clone())] {
        let refusal = replace(replacement).unwrap_err().problem;
        assert!(refusal.why.contains("has not confirmed the deletion"), "{refusal}");
    }
    tables.set_fault(json!({}));
    assert_eq!(replace(None).unwrap(), Replaced::Differs { found: None });
}

#[test]
fn a_name_is_not_used_again_while_its_deletion_may_arrive() {
    let swapper = Swapper::new(json!({}));
    let tables = &swapper.tables;
    let original = tables.snapshot();
    for (change, opposite, writes) in [(Swap, SwapBack, &SWAP_WRITES[..]), (SwapBack, Swap, &REVERT_WRITES[..])] {
        swapper.change(&opposite).unwrap();
        swapper.interrupt(&change, "delay", writes.iter().position(|write| *write == "DeleteTable").unwrap());
        swapper.change(&change).unwrap();
        let refusal = swapper.change(&opposite).unwrap_err().problem;
        assert!(refusal.why.contains("has not confirmed the deletion"), "{refusal}");
        tables.set_fault(json!({}));
        tables.assert_after(&change, &original);

        // This deletion never arrives, and its mark has expired.
        swapper.change(&opposite).unwrap();
        swapper.interrupt(&change, "delay", writes.iter().position(|write| *write == "DeleteTable").unwrap());
        swapper.change(&change).unwrap();
        let left =
            tables.entries().into_iter().find(|entry| entry["Parameters"]["skein.deleting"].is_string()).unwrap();
        tables.set_fault(json!({}));
        let mut input = json!({ "Name": left["Name"], "Parameters": left["Parameters"] });
        input["Parameters"]["skein.deleting"] = json!({ "sender": swapper.uuid, "until": 1 }).to_string().into();
        call(&tables.aws, "CreateTable", json!({ "DatabaseName": left["DatabaseName"], "TableInput": input }));
        // Only Glue's clock counts, however far the host's is ahead of it.
        tables.set_fault(json!({ "Time": 0 }));
        let refusal = swapper.change(&opposite).unwrap_err().problem;
        assert!(refusal.why.contains("has not confirmed the deletion"), "{refusal}");
        tables.set_fault(json!({}));
        swapper.change(&opposite).unwrap();
        tables.assert_after(&opposite, &original);
    }
}

#[test]
fn an_iceberg_table_that_lake_formation_governs_is_a_source_only_with_the_connections_leave() {
    let Swapper { tables, engine, runtime, .. } = Swapper::new(json!({}));
    let mut entry = tables.entries().pop().unwrap();
    entry["Parameters"]["governed"] = json!("true");
    let input = json!({ "Name": entry["Name"], "Parameters": entry["Parameters"] });
    call(&tables.aws, "UpdateTable", json!({ "DatabaseName": tables.target.database, "TableInput": input }));
    let inspect = |engine: &Engine| runtime.block_on(engine.inspect_alone("lake".into(), tables.target.clone()));
    assert!(inspect(&engine).unwrap_err().problem.next.contains("bypassLakeFormation"));
    assert!(runtime.block_on(engine.target_head("lake".into(), tables.target.clone())).unwrap().is_some());

    let mut lake = tables.place.target.clone();
    lake.glue.as_mut().unwrap().bypass_lake_formation = true;
    let allowed = Engine::new([("lake".into(), Connection::Iceberg(lake))].into(), EngineSettings::default());
    assert!(inspect(&allowed).unwrap().problems.is_empty());
}

#[test]
fn commits_and_partitions_that_come_between_the_steps_are_kept() {
    let swapper = Swapper::new(json!({ "forgets_partitions": "true" }));
    let tables = &swapper.tables;
    swapper.interrupt(&Swap, "delay", 3);
    tables.place.run("lake.py", &["append", &tables.target.to_string()]);
    tables.add_partitions(&tables.source, &[2, 3]);
    let mut request = partitions_of(&tables.source);
    request["Entries"] = json!([{ "PartitionValueList": ["0"], "PartitionInput": tables.partition(0) }]);
    request["Entries"][0]["PartitionInput"]["Parameters"]["job"] = json!("backfill");
    call(&tables.aws, "BatchUpdatePartition", request);
    tables.delete_partition(&tables.source, 1);
    let written = tables.partitions(&tables.source);

    tables.set_fault(json!({ "Kind": "fail_item" }));
    swapper.change(&Swap).unwrap();
    assert_eq!(tables.struck().as_deref(), Some("BatchCreatePartition"));
    assert!(tables.partitions(&tables.source).is_empty());

    swapper.interrupt(&SwapBack, "delay", 1);
    tables.place.run("lake.py", &["append", &tables.source.to_string()]);
    tables.set_fault(json!({}));
    swapper.change(&SwapBack).unwrap();
    assert_eq!(tables.rows(&tables.target), "6");
    assert_eq!(tables.partitions(&tables.source), written);
}
