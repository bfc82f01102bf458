use skein_model::connection::{Connection, Qop};

use crate::{Config, Reference, parse};

fn site(properties: &[(&str, &str)], more: &str) -> String {
    let property = |(name, value): &(&str, &str)| {
        format!("<property>\r\n <name>{name}</name>\r\n <value>\r\n  {value}\r\n </value></property>")
    };
    let properties: String = properties.iter().map(property).collect();
    let head = r#"<?xml version="1.0"?><?xml-stylesheet type="text/xsl" href="configuration.xsl"?>"#;
    format!(r#"{head}<configuration xmlns:xi="http://www.w3.org/2001/XInclude">{properties}{more}</configuration>"#)
}

fn lookup(reference: &Reference) -> Result<String, String> {
    let path = match reference {
        Reference::Env(name) if name == "HADOOP_CONF_DIR" => return Ok("/conf".to_owned()),
        Reference::OptionalFile(path) => path,
        _ => return Err("it is not set".to_owned()),
    };
    Ok(match path.as_str() {
        "/conf/core-site.xml" => site(
            &[("realm", "EXAMPLE.COM"), ("hadoop.rpc.protection", "privacy,integrity")],
            r#"<xi:include href="mounts.xml"/><xi:include href="absent.xml"><xi:fallback/></xi:include>"#,
        ),
        "/conf/mounts.xml" => site(&[("fs.viewfs.mounttable.v.link./w", "hdfs://nn/w")], ""),
        "/conf/hive-site.xml" => site(
            &[
                ("hive.metastore.uris", "thrift://a:9083, thrift://b:9083"),
                ("hive.metastore.sasl.enabled", "true"),
                ("hive.metastore.kerberos.principal", "hive/_HOST@${realm}"),
                ("javax.jdo.option.ConnectionPassword", "hunter2"),
            ],
            "",
        ),
        "/conf/krb5.conf" => "[libdefaults]".to_owned(),
        "/circle/core-site.xml" => site(&[], r#"<xi:include href="core-site.xml"/>"#),
        "/entity/core-site.xml" => site(&[("password", "a&hunter2;")], ""),
        "/cut/core-site.xml" => "<configuration><property>".to_owned(),
        _ => String::new(),
    })
}

fn parsed(connections: &str) -> Result<Config, String> {
    parse(&format!("node: {{dataDir: /d}}\nconnections: {{{connections}}}"), 1, &lookup)
        .map_err(|all| format!("{all:?}"))
}

#[test]
fn a_metastore_is_configured_by_the_files_of_hadoop_conf_dir_and_keeps_none_of_their_passwords() {
    let config = parsed("h: {kind: hive-metastore, allowedRoots: ['viewfs://v/w']}").unwrap();
    let Some(Connection::HiveMetastore(metastore)) = config.connections.values().next() else { panic!() };
    assert_eq!(metastore.uris, ["thrift://a:9083", "thrift://b:9083"]);
    let kerberos = metastore.service().kerberos().unwrap();
    assert_eq!((kerberos.principal_on("A").as_str(), kerberos.least), ("hive/a@EXAMPLE.COM", Qop::AuthInt));
    assert_eq!(kerberos.client.krb5_conf.as_deref(), Some("/conf/krb5.conf"));
    assert!(!format!("{metastore:?}").contains("hunter2"));
}

#[test]
fn keys_of_the_connection_win_and_a_connection_without_hadoop_ignores_the_files() {
    for more in ["", "authentication: none, hadoop: {properties: {dfs.replication: 2}}"] {
        let config =
            parsed(&format!("h: {{kind: hive-metastore, uris: ['thrift://c:1'], allowedRoots: [/w], {more}}}"));
        let Some(Connection::HiveMetastore(metastore)) = config.unwrap().connections.into_values().next() else {
            panic!()
        };
        assert_eq!(metastore.uris, ["thrift://c:1"]);
        assert!(metastore.service().kerberos().is_none());
    }
}

#[test]
fn unusable_files_and_contradicting_sections_are_refused_with_the_reason() {
    for (section, reason) in [
        ("confDir: /empty", "/empty has no core-site.xml"),
        ("confDir: /circle", "includes itself"),
        ("confDir: /cut", "/cut/core-site.xml is not valid XML"),
        ("kerberos: {keytab: /k}", "names no principal"),
        ("kerberos: {principal: p, keytab: k}", "not an absolute path"),
        ("kerberos: {krb5Conf: /other}", "connection h uses /other"),
        ("callsPerSecond: 0", "nonzero"),
        ("user: other", "reaches hdfs://nn with other settings"),
    ] {
        let lake = "l: {kind: iceberg, catalogFile: /c, warehouse: 'hdfs://nn/lake'}";
        let said = parsed(&format!("h: {{kind: hive-files, warehouse: 'hdfs://nn/w', hadoop: {{{section}}}}}, {lake}"));
        assert!(said.as_ref().is_err_and(|said| said.contains(reason)), "{section}: {:?}", said.err());
    }
}

#[test]
fn no_error_quotes_a_password() {
    for section in ["confDir: /entity", "properties: {password: [hunter2]}", "properties: 'password=hunter2'"] {
        let said =
            parsed(&format!("h: {{kind: hive-files, warehouse: 'hdfs://nn/w', hadoop: {{{section}}}}}")).unwrap_err();
        assert!(!said.contains("hunter2"), "{said}");
    }
}

#[test]
fn a_lake_inside_a_source_is_refused_under_another_name_too() {
    let lake = "l: {kind: iceberg, catalogFile: /c, warehouse: 'hdfs://nn:8020/w/lake'}";
    let said = parsed(&format!("h: {{kind: hive-files, warehouse: 'viewfs://v/w'}}, {lake}")).unwrap_err();
    assert!(said.contains("which is only read"), "{said}");
}

#[test]
fn a_variable_that_is_not_set_takes_its_default() {
    let expanded = super::site::expand("${env.NONE:-nn1}:${env.NONE}", &Default::default(), &|_| Err(String::new()));
    assert_eq!(expanded, "nn1:${env.NONE}");
}
