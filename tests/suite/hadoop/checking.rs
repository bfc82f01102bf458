//! `skein connections check`: each way to log in works, and each classic fault is named at its step.

use serde_json::{Value, json};
use skein_tests::{Node, World, contents, free_address, policy, until};

use crate::cluster::{Cluster, start};

/// The last step of a check that fails: its name and its problem.
#[track_caller]
fn failure(node: &Node, connection: &str) -> String {
    let steps = node.cli.run(&["connections", "check", connection, "-o", "json"]).ended_with(1).json();
    let last = steps.as_array().unwrap().last().unwrap();
    [&last["step"], &last["problem"]["what"], &last["problem"]["why"]].map(|text| text.as_str().unwrap()).join(": ")
}

#[test]
fn a_cluster_that_works_passes_every_step_from_its_xml_files_and_a_keytab_alone() {
    let (cluster, world) = (Cluster::shared(), World::empty());
    let node = start(&world, json!({ "legacy": cluster.metastore() }));
    let steps = node.cli.document(&["connections", "check", "legacy"]);
    let steps = steps.as_array().unwrap();
    for step in ["name", "port", "ticket", "metastore", "hdfs", "tables", "table", "file", "catalog", "write"] {
        assert!(steps.iter().any(|one| one["step"] == step && one["result"] == "ok"), "{step}: {steps:#?}");
    }
    assert!(contents(&world.lake()).is_empty(), "the check removes what it writes");
}

#[test]
fn each_classic_kerberos_fault_has_its_own_message() {
    let cluster = Cluster::shared();
    let login = |principal: &str, keytab: &Value| json!({ "principal": principal, "keytab": keytab });
    let (good, keytab) = (login(cluster.text("principal"), &cluster.at["keytab"]), &cluster.at["keytab"]);
    let hive = "hive/_HOST@EXAMPLE.TEST";
    for (login, service, expected) in [
        (&cluster.at["skewed"], hive, "ticket: Kerberos: the clocks differ"),
        (&login("skein@example.test", keytab), hive, "ticket: Kerberos: the realm is wrong"),
        (&cluster.at["outdated"], hive, "ticket: Kerberos: the keytab is out of date"),
        (&good, "hms/_HOST@EXAMPLE.TEST", "ticket: Kerberos: the service name is wrong"),
        (&cluster.at["other_realm"], hive, "ticket: Kerberos: the realms have no cross-realm trust"),
        (&good, "hdfs/_HOST@EXAMPLE.TEST", "metastore: Kerberos: the service rejected the ticket"),
        (&login("nobody@EXAMPLE.TEST", keytab), hive, "ticket: Kerberos: the keytab has no key for the principal"),
        (&login("skein@EXAMPLE.TEST", &json!("/absent")), hive, "ticket: Kerberos: the keytab cannot be read"),
        (
            &json!({ "principal": "skein", "ticketCache": "/absent" }),
            hive,
            "ticket: Kerberos: there is no valid ticket",
        ),
    ] {
        let (world, mut legacy) = (World::empty(), cluster.metastore());
        legacy["hadoop"]["kerberos"] = login.clone();
        legacy["servicePrincipal"] = service.into();
        let files =
            json!({ "kind": "hive-files", "warehouse": "hdfs://cluster/warehouse", "hadoop": legacy["hadoop"] });
        let node = start(&world, json!({ "legacy": legacy, "files": files }));
        let said = failure(&node, "legacy");
        assert!(said.starts_with(expected), "{login} to {service}: {said}");
        if service == hive {
            let said = node.cli.run(&["connections", "files"]).ended_with(1).stderr;
            assert!(said.contains(expected.trim_start_matches("ticket: ")), "{login} to HDFS: {said}");
        }
    }
}

#[test]
fn a_migration_that_lacks_its_keytab_says_so_and_goes_on_when_the_file_is_back() {
    let (cluster, world) = (Cluster::shared(), World::with(&[("d.db/t/0.parquet", "SELECT 1 id")]));
    let (keytab, mut lake) = (world.root().join("keytab"), cluster.lake(&world, "hdfs://cluster/lake/late"));
    lake["hadoop"]["kerberos"]["keytab"] = json!(keytab);
    let node = start(&world, json!({ "lake": lake }));
    // The plan lists the new table's folder, so it already waits for the keytab.
    node.cli.run_with(&["apply", "-"], &policy("p", "d.*", "approval: { required: false }")).ended_with(0);
    until("the cause is shown", || {
        node.cli.show("d.t").to_string().contains("the keytab cannot be read").then_some(())
    });
    std::fs::copy(cluster.text("keytab"), keytab).unwrap();
    node.cli.rest();
    node.cli.expect("d.t", "committed", "");
}

#[test]
fn a_ticket_cache_serves_in_place_of_a_keytab() {
    let (cluster, world) = (Cluster::shared(), World::empty());
    let (cache, mut legacy) = (world.root().join("tickets"), cluster.metastore());
    legacy["hadoop"]["kerberos"] = json!({ "principal": cluster.at["principal"], "ticketCache": cache });
    let node = start(&world, json!({ "legacy": legacy }));
    cluster.run(&format!("kinit {}", cache.display()));
    node.cli.run(&["connections", "check", "legacy"]).ended_with(0);
}

#[test]
fn a_metastore_is_reached_with_each_protection_but_never_with_less_than_is_required() {
    let (cluster, world) = (Cluster::shared(), World::empty());
    let (signed, tls) = (cluster.run("metastore auth-int"), cluster.run("metastore auth tls"));
    let with = |keys: Value| {
        let mut connection = cluster.metastore();
        connection.as_object_mut().unwrap().extend(keys.as_object().unwrap().clone());
        connection
    };
    let nobody = format!("thrift://{}", free_address());
    let connections = json!({
        "signed": with(json!({ "uris": [nobody, signed["uri"]], "qop": "auth" })),
        "tls": with(json!({ "uris": [tls["uri"]], "qop": "auth", "caFile": tls["ca"] })),
        "weak": with(json!({ "uris": [signed["uri"]], "qop": "auth-conf" })),
        "untrusted": with(json!({ "uris": [tls["uri"]], "qop": "auth", "tls": true })),
        "closed": with(json!({ "uris": [nobody] })),
        "anonymous": with(json!({ "authentication": "none" })),
        "elsewhere": with(json!({ "allowedRoots": ["hdfs://cluster/ec"] })),
        "private": cluster.lake(&world, "hdfs://cluster/private"),
    });
    let node = start(&world, connections);
    for (name, expected) in [("signed", "Kerberos auth-int"), ("signed", "warning"), ("tls", "Kerberos auth, TLS")] {
        let said = node.cli.run(&["connections", "check", name]).ended_with(0).stdout;
        assert!(said.contains(expected), "{said}");
    }
    for (name, step, expected) in [
        ("weak", "metastore", "it offers auth-int, and the connection's qop requires auth-conf"),
        ("untrusted", "metastore", "the TLS handshake failed"),
        ("closed", "port", "refused"),
        ("anonymous", "metastore", "get_all_databases"),
        ("elsewhere", "table", "allowed roots"),
        ("private", "write", "Permission denied: user=skein"),
    ] {
        let said = failure(&node, name);
        assert!(said.starts_with(step) && said.contains(expected), "{name}: {said}");
    }
}
