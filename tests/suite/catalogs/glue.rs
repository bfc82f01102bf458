//! Glue as a source and as a catalog, through a node as a process. The other side is `tests/python/aws/stand_in.py`.

use std::path::Path;

use serde_json::{Value, json};
use skein_tests::{Cli, Node, Options, Service, World, policy, sized, until};

use crate::place::{MOTO, Place, aws_keys};
use crate::spark;

const ROLE: &str = "arn:aws:iam::123456789012:role/migrations";

pub(crate) fn call(aws: &Service, operation: &str, request: Value) -> Value {
    let call = ureq::post(aws.text("url")).header("x-test", "1").header("x-amz-target", format!("AWSGlue.{operation}"));
    call.send_json(request).expect("Glue accepts it").body_mut().read_json().expect("it is JSON")
}

/// The storage of a CSV table, as a crawler describes it.
pub(crate) fn crawled(location: &str) -> Value {
    json!({
        "Columns": [{ "Name": "id", "Type": "bigint", "Comment": "c".repeat(200) }, { "Name": "title", "Type": "string" }],
        "Location": location, "InputFormat": "org.apache.hadoop.mapred.TextInputFormat", "NumberOfBuckets": -1,
        "SerdeInfo": {
            "SerializationLibrary": "org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe", "Parameters": { "field.delim": "," },
        },
    })
}

fn create(aws: &Service, (database, name): (&str, &str), location: &str, keys: &[&str], more: &[(&str, &str)]) {
    let mut parameters = json!({
        "classification": "csv", "UPDATED_BY_CRAWLER": "nightly", "CrawlerSchemaSerializerVersion": "1.0", "sizeKey": "20",
        "recordCount": "2", "columnsOrdered": "true", "delimiter": ",", "typeOfData": "file", "skip.header.line.count": "1",
    });
    more.iter().for_each(|(key, value)| parameters[key] = json!(value));
    let keys: Vec<Value> = keys.iter().map(|key| json!({ "Name": key, "Type": "string" })).collect();
    let table = json!({
        "Name": name, "Owner": "owner", "Description": "Songs", "TableType": "EXTERNAL_TABLE", "Parameters": parameters,
        "PartitionKeys": keys, "StorageDescriptor": crawled(location),
    });
    call(aws, "CreateTable", json!({ "DatabaseName": database, "TableInput": table }));
}

/// A folder with a file of two rows.
pub(crate) fn folder(path: &Path) -> String {
    std::fs::create_dir_all(path).expect("it can be created");
    std::fs::write(path.join("part.csv"), "id,title\n1,a\n2,b\n").expect("it can be written");
    path.display().to_string()
}

fn node(world: &World, aws: &Service, more: Value) -> Node {
    let mut source = json!({ "kind": "glue", "endpoint": aws.text("url"), "allowedRoots": [world.warehouse()], "storage": aws_keys() });
    source.as_object_mut().expect("an object").extend(more.as_object().expect("an object").clone());
    world.start_with(&Options { legacy: Some(format!("    {source}\n")), ..Options::default() })
}

#[test]
fn many_tables_and_many_partitions_come_whole_through_pages_and_throttling() {
    let (world, aws, tables, partitions) =
        (World::empty(), Service::start("moto"), sized(110, 5_000), sized(600, 50_000));
    call(&aws, "CreateDatabase", json!({ "DatabaseInput": { "Name": "many" } }));
    let location = folder(&world.warehouse().join("small"));
    (0..tables).for_each(|number| create(&aws, ("many", &format!("t{number}")), &location, &[], &[]));
    let large = world.warehouse().join("large");
    create(&aws, ("many", "large"), &large.display().to_string(), &["n"], &[]);
    for first in (0..partitions).step_by(100) {
        let one = |n: u64| json!({ "Values": [n.to_string()], "StorageDescriptor": crawled(&folder(&large.join(format!("n={n}")))) });
        let list: Vec<Value> = (first..first + 100).map(one).collect();
        call(
            &aws,
            "BatchCreatePartition",
            json!({ "DatabaseName": "many", "TableName": "large", "PartitionInputList": list }),
        );
    }
    let node = node(&world, &aws, json!({}));
    node.cli.migrate(&policy("many", "many.*", ""));
    assert_eq!(node.cli.document(&["list", "--phase", "committed"])["total"], tables + 1);
    assert_eq!(world.outside(&["count", "many.large", "id > 0"]), 2 * partitions);
    let status = std::fs::read_to_string(format!("/proc/{}/status", node.pid())).unwrap();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap().trim();
    println!("the node's peak memory: {peak}");
    assert!(peak.trim_end_matches(" kB").parse::<u64>().unwrap() < 1 << 20, "{peak}");
}

#[test]
fn projected_tables_are_expanded_and_governed_ones_need_the_connections_leave() {
    let (world, aws) = (World::empty(), &*MOTO);
    call(aws, "CreateDatabase", json!({ "DatabaseInput": { "Name": "athena" } }));
    let location = world.warehouse().join("t");
    let first = ["eu", "us"].map(|region| folder(&location.join(format!("region={region}"))));
    let projection =
        [("projection.enabled", "true"), ("projection.region.type", "enum"), ("projection.region.values", "eu,us")];
    create(aws, ("athena", "projected"), &location.display().to_string(), &["region"], &projection);
    create(aws, ("athena", "governed"), &first[0], &[], &[("governed", "true")]);
    let strict = node(&world, aws, json!({}));
    strict.cli.migrate(&policy("athena", "athena.*", ""));
    strict.cli.expect("athena.governed", "quarantined", "SOURCE_UNREADABLE");
    assert!(strict.cli.show("athena.governed").to_string().contains("bypassLakeFormation"));
    let table = world.tables()["athena.projected"].take();
    assert_eq!(json!([table["rows"], table["properties"]["comment"]]), json!([4, "Songs"]));
    strict.cli.run(&["show", "athena.projected", "--rows"]).ended_with(0);
    let governed = json!({ "Name": "projected", "Parameters": { "governed": "true" } });
    call(aws, "UpdateTable", json!({ "DatabaseName": "athena", "TableInput": governed }));
    assert!(strict.cli.run(&["show", "athena.projected", "--rows"]).ended_with(1).stderr.contains("Lake Formation"));
    strict.stop();

    let allowed = node(&world, aws, json!({ "bypassLakeFormation": true }));
    allowed.cli.act("retry", "athena.governed");
    allowed.cli.approve("athena.governed");
    allowed.cli.expect("athena.governed", "committed", "");
}

#[test]
fn a_connection_assumes_its_role_and_the_check_says_who_calls_or_why_it_may_not() {
    let aws = Service::start("moto");
    let check = |more: Value| {
        let mut storage = aws_keys();
        storage.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        let world = World::empty();
        let answer = node(&world, &aws, json!({ "storage": storage })).cli.run(&["connections", "check", "legacy"]);
        answer.stdout + &answer.stderr
    };
    let mut outsider = json!({ "aws_access_key_id": "outsider", "aws_secret_access_key": "secret-of-the-outsider" });
    assert!(check(outsider.clone()).contains("not authorized to perform: glue:GetDatabases"));
    assert!(check(json!({ "aws_secret_access_key": "not-the-secret" })).contains("InvalidSignatureException"));
    outsider["aws_assume_role_arn"] = json!(ROLE);
    outsider["aws_endpoint_url_sts"] = json!(aws.text("url"));
    let said = check(outsider);
    assert!(
        said.contains(&format!("an access key, from the connection; it assumes {ROLE}")) && said.contains("0 listed"),
        "{said}"
    );
}

#[test]
fn archived_objects_are_counted_and_a_store_without_conditional_writes_can_be_the_lake() {
    let (world, aws) = (World::with(&[("x/a", "SELECT 1 AS id")]), &*MOTO);
    let (s3, bytes) = (aws.text("s3"), std::fs::read(world.warehouse().join("x/a")).unwrap());
    let put = |path: &str, class: &str, body: &[u8]| {
        let signed =
            "AWS4-HMAC-SHA256 Credential=tester/20260101/us-east-1/s3/aws4_request, SignedHeaders=host, Signature=0";
        ureq::put(format!("{s3}/{path}"))
            .header("authorization", signed)
            .header("x-amz-storage-class", class)
            .send(body)
            .unwrap();
    };
    put("cold", "STANDARD", b"");
    for (path, class) in [("old/a", "GLACIER"), ("old/b", "GLACIER"), ("old/c", "STANDARD"), ("new/a", "STANDARD")] {
        put(&format!("cold/hive/db.db/{path}"), class, &bytes);
    }
    let mut storage = aws_keys();
    for (key, value) in [
        ("aws_endpoint", s3),
        ("aws_allow_http", "true"),
        ("aws_conditional_put", "disabled"),
        ("aws_checksum_algorithm", "none"),
    ] {
        storage[key] = json!(value);
    }
    let legacy = json!({ "kind": "hive-files", "warehouse": "s3://cold/hive", "storage": storage });
    let lake =
        json!({ "kind": "iceberg", "catalogFile": world.catalog(), "warehouse": "s3://cold/lake", "storage": storage });
    let options =
        Options { legacy: Some(format!("    {legacy}\n")), lake: Some(lake.to_string()), ..Options::default() };
    let node = world.start_with(&options);
    node.cli.migrate(&policy("cold", "db.*", ""));
    node.cli.expect("db.new", "committed", "");
    node.cli.expect("db.old", "quarantined", "SOURCE_UNREADABLE");
    let shown = node.cli.show("db.old").to_string();
    assert!(shown.contains("had to read: 2") && shown.contains("restore-object"), "{shown}");
}

#[test]
fn the_glue_catalogs_of_pyiceberg_and_java_read_a_published_table_and_append_to_it() {
    let place = Place::glue_on_disk();
    let node = place.world.start_with(&Options { lake: Some(place.connection()), ..Options::default() });
    let table = format!("{}.t", place.database);
    node.cli.migrate(&policy("music", &table, ""));
    place.run("lake.py", &["append", &table]);
    for (key, value) in [
        ("", "org.apache.iceberg.spark.SparkCatalog"),
        (".type", "glue"),
        (".glue.endpoint", MOTO.text("url")),
        (".client.region", "us-east-1"),
        (".io-impl", "org.apache.iceberg.hadoop.HadoopFileIO"),
    ] {
        spark::sql(&format!("SET `spark.sql.catalog.glue{key}`={value}"));
    }
    spark::sql(&format!("INSERT INTO glue.{table} SELECT * FROM glue.{table} LIMIT 1"));
    assert_eq!(spark::sql(&format!("SELECT count(*) FROM glue.{table}")), json!([[1_002]]));
    assert_eq!(place.run("lake.py", &["count", &table, "id >= 0"]).trim(), "1002");
}

#[test]
fn a_denied_database_stops_only_policies_that_need_it_and_rounds_keep_edits_in_glue() {
    let world = World::empty();
    let aws = Service::start("moto");
    for name in ["locked", "mine"] {
        call(&aws, "CreateDatabase", json!({ "DatabaseInput": { "Name": name } }));
    }
    let location = world.warehouse().join("t");
    create(&aws, ("mine", "t"), &folder(&location), &[], &[]);
    let glue = json!({ "endpoint": aws.text("url") });
    let source =
        json!({ "kind": "glue", "endpoint": aws.text("url"), "allowedRoots": [location], "storage": aws_keys() });
    let lake = json!({ "kind": "iceberg", "glue": glue, "warehouse": world.lake(), "storage": aws_keys() });
    let options =
        Options { legacy: Some(format!("    {source}\n")), lake: Some(lake.to_string()), ..Options::default() };
    let node = world.start_with(&options);
    let into = |include: &str, target: &str| {
        policy("mine", include, "")
            .replace("connection: lake", &format!("connection: lake, name: '{target}.{{table}}'"))
    };
    for (answer, expected) in [
        (node.cli.run(&["connections", "check", "legacy"]).ended_with(0), "denies access to the tables of locked"),
        (node.cli.run_with(&["plan", "-"], &into("*.t", "new")), "denies access to the tables of locked"),
        (node.cli.run_with(&["plan", "-"], &into("mien.t", "new")), "as in mine.t"),
        (node.cli.run_with(&["plan", "-"], &into("mine.t", "locked")), "grant CREATE_TABLE"),
    ] {
        assert!(format!("{answer:?}").contains(expected), "{expected}: {answer:?}");
    }
    node.cli.migrate(&into("mine.t", "new"));

    let entry = || call(&aws, "GetTable", json!({ "DatabaseName": "new", "Name": "t" }))["Table"].take();
    let mut storage = entry()["StorageDescriptor"].take();
    storage["AdditionalLocations"] = json!(["/elsewhere"]);
    for column in storage["Columns"].as_array_mut().unwrap() {
        column["Comment"] = json!("edited");
        column["Parameters"]["class"] = json!("public");
    }
    let edited = json!({ "Name": "t", "Description": "edited", "Parameters": entry()["Parameters"], "StorageDescriptor": storage });
    call(&aws, "UpdateTable", json!({ "DatabaseName": "new", "TableInput": edited }));
    std::fs::write(location.join("more.csv"), "id,title\n3,c\n").unwrap();
    node.cli.run(&["sync", "mine.t", "--wait"]).ended_with(0);
    let after = entry();
    assert_ne!(after["Parameters"]["metadata_location"], edited["Parameters"]["metadata_location"]);
    assert_eq!(after["StorageDescriptor"], storage);
    assert_eq!(after["Description"], "edited");
}

#[test]
fn commands_without_a_node_name_glue_as_a_catalog_and_as_a_source_of_hive_and_iceberg_tables() {
    let world = World::empty();
    let aws = Service::start("moto");
    for name in ["locked", "mine"] {
        call(&aws, "CreateDatabase", json!({ "DatabaseInput": { "Name": name } }));
    }
    let location = world.warehouse().join("t");
    create(&aws, ("mine", "t"), &folder(&location), &[], &[]);
    let glue = format!("glue://us-east-1?endpoint={}", aws.text("url"));
    let keys = aws_keys();
    let option = |(key, value): (&String, &Value)| format!("--storage={key}={}", value.as_str().unwrap());
    let options: Vec<String> = keys.as_object().unwrap().iter().map(option).collect();
    let options: Vec<&str> = options.iter().map(String::as_str).collect();
    let run = |arguments: &[&str]| {
        Cli::alone().run_with(&[arguments, &options[..]].concat(), "target: { name: 'new.{table}' }").ended_with(0)
    };
    let lake = world.lake().display().to_string();
    let into_glue =
        |command: &str| run(&[command, &glue, &lake, "--include=mine.*", "--catalog", &glue, "--policy", "-"]);
    assert!(run(&["assess", &glue]).stdout.contains("1 of 1 table is ready"));
    into_glue("copy");
    into_glue("compare");
    create(&aws, ("new", "old_skein_backup"), &folder(&world.warehouse().join("old")), &[], &[]);
    run(&["copy", &glue, world.root().join("other").to_str().unwrap(), "--include=new.*", "--dry-run"]);

    for (table, rows) in [("mine.t", 3), ("new.t", 4)] {
        let other = World::empty();
        let node = other.start_as_initialised(&[&["--source", &glue, "--include", table], &options[..]].concat());
        let rules =
            "approval: { required: false }\nfollow: { every: 1s, settle: 1s }\ncutover: { quiet: 1s, probation: 1s }";
        node.cli.apply(&policy("mine", table, rules));
        std::fs::write(location.join(format!("{rows}.csv")), "id,title\n3,c\n").unwrap();
        into_glue("copy");
        until("the new row is copied", || (node.cli.show(table)["row"]["follow"]["rows"] == rows).then_some(()));
        // A table of the denied database may use the same files, so a retirement needs every database.
        if table == "mine.t" {
            call(&aws, "DeleteDatabase", json!({ "Name": "locked" }));
        }
        let retired = node.cli.verify_and_retire("mine", table);
        assert!(retired["statements"][0].is_object(), "{retired:#}");
        assert_eq!(other.outside(&["count", table, "id > 0"]), rows);
    }
}

#[test]
fn a_merge_leaves_out_its_own_target_and_no_source_that_only_has_the_targets_name() {
    let world = World::empty();
    let aws = Service::start("moto");
    call(&aws, "CreateDatabase", json!({ "DatabaseInput": { "Name": "shop" } }));
    for name in ["orders_de", "orders_fr"] {
        create(&aws, ("shop", name), &folder(&world.warehouse().join(name)), &[], &[]);
    }
    std::fs::write(world.warehouse().join("orders_fr/part.csv"), "id,title\n3,c\n4,d\n").unwrap();
    let source = json!({ "kind": "glue", "endpoint": aws.text("url"), "allowedRoots": [world.warehouse()], "storage": aws_keys() });
    let glue = json!({ "endpoint": aws.text("url") });
    let same_catalog =
        json!({ "kind": "iceberg", "glue": glue, "warehouse": world.root().join("same"), "storage": aws_keys() });
    std::fs::create_dir(world.root().join("same")).unwrap();
    let node = world.start_with(&Options {
        legacy: Some(format!("    {source}\n")),
        further: Some(json!({ "same": same_catalog })),
        ..Options::default()
    });
    let merge = |connection: &str| {
        policy(connection, "shop.orders*", "strategy: merge\napproval: { required: false }")
            .replace("connection: lake", &format!("connection: {connection}, name: shop.orders"))
    };

    for _ in 0..2 {
        node.cli.apply(&merge("same"));
        node.cli.run(&["sync", "--policy", "same", "--wait"]).ended_with(0);
    }

    // For a merge into another catalog, that table is a source which cannot be read.
    node.cli.apply(&merge("lake"));
    let stopped = node.cli.run(&["wait", "--policy", "lake"]).ended_with(3);
    assert!(format!("{stopped:?}").contains("FORMAT_UNSUPPORTED"), "{stopped:?}");
    assert_eq!(world.names(), Vec::<String>::new());
}
