//! Checks the settings by which a connection reaches its services: metastores, HiveServer2, Glue, HDFS and web addresses.

use skein_model::connection::{
    Authentication, Connection, GlueCatalog, Hadoop, HdfsPlace, HiveMetastore, HiveServer2, Kerberos, MetastoreAddress,
    MetastoreService, Qop, ServerAuthentication, Transport, is_hdfs, is_object, is_region,
};
use skein_model::outgoing::destination;

use super::ConfigErrors;

/// The longest wait that can be configured. With a longer one, a service that does not answer would go unnoticed.
const MAX_WAIT_SECONDS: u64 = 3_600;

pub(super) fn check_metastore_source(at: &str, metastore: &HiveMetastore, errors: &mut ConfigErrors) {
    check_metastore(at, &metastore.service(), errors);
    if metastore.allowed_roots.is_empty() {
        let next = "name the folders under which the tables lie";
        errors.add(format!("{at}.allowedRoots"), "without a root no location may be read", next);
    }
}

pub(super) fn check_metastore(at: &str, service: &MetastoreService<'_>, errors: &mut ConfigErrors) {
    if service.uris.is_empty() {
        errors.add(format!("{at}.uris"), "there is no address", "write at least one: thrift://host:9083");
    }
    for (index, uri) in service.uris.iter().enumerate() {
        if let Err(error) = uri.parse::<MetastoreAddress>() {
            let next = "for example thrift://metastore.example.com:9083";
            errors.add(format!("{at}.uris[{index}]"), error.to_string(), next);
        }
    }
    if service.authentication != Authentication::Kerberos {
        refuse_kerberos_keys(at, service.service_principal, service.qop, errors);
    } else if service.framed {
        errors.add(format!("{at}.framed"), "a metastore with Kerberos has no framed transport", "write framed: false");
    }
    for (key, seconds) in [("connectSeconds", service.connect_seconds), ("callSeconds", service.call_seconds)] {
        errors.within(&format!("{at}.{key}"), Some(seconds), 1..=MAX_WAIT_SECONDS);
    }
}

pub(super) fn check_server(at: &str, server: &HiveServer2, errors: &mut ConfigErrors) {
    let mut wrong = |key: &str, why: &str, next: &str| errors.add(format!("{at}.{key}"), why, next);
    match server.authentication {
        ServerAuthentication::Kerberos if server.transport == Transport::Http && server.qop != Qop::Auth => {
            wrong("qop", "Kerberos does not protect messages over HTTP", "write tls: true instead");
        }
        ServerAuthentication::Plain if server.user.is_none() || server.password.is_none() => {
            wrong("authentication", "plain requires a user and a password", "write both: password: ${env:NAME}");
        }
        other if other != ServerAuthentication::Plain && server.password.is_some() => {
            wrong("password", "this authentication checks no password", "write authentication: plain, or leave it out");
        }
        _ => {}
    }
    let is_local = server.destination().is_ok_and(|destination| destination.is_this_machine());
    if server.password.is_some() && !server.is_encrypted() && !is_local {
        let next = "write tls: true, and caFile for an authority of your own";
        wrong("tls", "the password would travel unencrypted", next);
    }
    if server.transport == Transport::Binary && server.path.is_some() {
        wrong("path", "only HTTP has a path", "write transport: http, or leave the path out");
    }
    if !server.http_path().chars().all(|c| c.is_ascii_alphanumeric() || "/-._~".contains(c)) {
        wrong("path", "it has characters that no path of HiveServer2 has", "for example cliservice");
    }
    if let Some(staging) = &server.staging {
        if !staging.starts_with('/') && !is_object(staging) {
            wrong("staging", "it is not an absolute location", "write /shared/staging, hdfs://… or s3://…");
        }
        if staging.contains(|c: char| c.is_control() || "`;%#?*[{".contains(c)) {
            wrong("staging", "it has one of ` ; % # ? * [ {, which Spark would misread", "choose another folder");
        }
    }
    if server.kerberos().is_none() {
        refuse_kerberos_keys(at, server.service_principal.as_deref(), server.qop, errors);
    }
}

fn refuse_kerberos_keys(at: &str, principal: Option<&str>, qop: Qop, errors: &mut ConfigErrors) {
    if principal.is_some() || qop != Qop::Auth {
        let next = "write authentication: kerberos, or leave them out";
        errors.add(format!("{at}.authentication"), "servicePrincipal and qop apply only to Kerberos", next);
    }
}

pub(super) fn check_glue(at: &str, glue: &GlueCatalog, errors: &mut ConfigErrors) {
    if let Some(region) = glue.region.as_ref().filter(|region| !is_region(region)) {
        errors.add(format!("{at}.region"), format!("{region:?} is not a region"), "for example eu-north-1");
    }
}

/// Checks that each of the `places` on HDFS leads to name nodes, and that the Kerberos login is complete.
pub(super) fn check_hadoop(at: &str, hadoop: &Hadoop, places: &[String], errors: &mut ConfigErrors) {
    for place in places.iter().filter(|place| is_hdfs(place)) {
        let reached = hadoop.resolve(place).and_then(|place| match place {
            HdfsPlace::Path { service, .. } => hadoop.name_nodes(&service).map(drop),
            HdfsPlace::Links(_) => Ok(()),
        });
        if let Err(why) = reached {
            let next = "write hdfs://NAME/path, and name the folder of the cluster's XML files in hadoop.confDir";
            errors.add(format!("{at}.hadoop"), why, next);
        }
    }
    let Kerberos { principal, keytab, ticket_cache, .. } = &hadoop.kerberos;
    let (why, next) = match (principal.as_deref().unwrap_or_default(), keytab, ticket_cache) {
        (_, Some(_), Some(_)) => ("it has both a keytab and a ticketCache", "write one of them"),
        ("", Some(_), _) | ("", _, Some(_)) => ("it names no principal", "write principal: NAME@REALM"),
        (principal, ..) if principal.contains("_HOST") => {
            ("the node's own principal has _HOST in it", "write the host's name, or ${env:HOSTNAME}")
        }
        _ => return,
    };
    errors.add(format!("{at}.hadoop.kerberos"), why, next);
}

pub(super) fn check_addresses(at: &str, connection: &Connection, errors: &mut ConfigErrors) {
    let mut check = |key: &str, address: Option<&str>| {
        if let Some(Err(unfit)) = address.map(|address| destination(address, &["http", "https"])) {
            errors.add(format!("{at}.{key}"), unfit.to_string(), "write https://HOST:PORT, or http");
        }
    };
    for (name, value) in connection.storage() {
        let key = name.to_ascii_lowercase();
        // A cloud gives out credentials at an address that no other service may have.
        let is_for_credentials = ["metadata", "msi", "identity", "use_fabric"].iter().any(|word| key.contains(word));
        if key.contains("endpoint") && !is_for_credentials {
            check(&format!("storage.{name}"), Some(value.expose()));
        }
    }
    match connection {
        Connection::Iceberg(lake) => {
            if let Some(rest) = &lake.rest {
                check("rest.uri", Some(&rest.uri));
                check("rest.oauth2Uri", rest.oauth2_uri.as_deref());
            }
            check("glue.endpoint", lake.glue.as_ref().and_then(|glue| glue.endpoint.as_deref()));
        }
        Connection::Glue(glue) => check("endpoint", glue.endpoint.as_deref()),
        Connection::HiveServer2(server) => {
            if let Err(unfit) = server.destination() {
                errors.add(format!("{at}.address"), unfit.to_string(), "write HOST:PORT");
            }
        }
        Connection::HiveFiles(_)
        | Connection::HiveMetastore(_)
        | Connection::GitHub(_)
        | Connection::GitLab(_)
        | Connection::Gitea(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused_keys<T: serde::de::DeserializeOwned>(text: &str, check: fn(&str, &T, &mut ConfigErrors)) -> Vec<String> {
        let mut errors = ConfigErrors::default();
        check("", &serde_json::from_str(text).unwrap(), &mut errors);
        errors.found.iter().map(|error| error.at[1..].to_owned()).collect()
    }

    #[test]
    fn a_server_that_contradicts_itself_is_refused_by_name() {
        let keys = |text: &str| refused_keys(text, check_server);
        assert!(keys(r#"{"address": "hs2.example.com:10000"}"#).is_empty());
        assert_eq!(keys(r#"{"address": "h:1", "qop": "auth-conf"}"#), ["authentication"]);
        assert_eq!(keys(r#"{"address": "h:1", "authentication": "plain", "user": "u"}"#), ["authentication"]);
        assert_eq!(keys(r#"{"address": "h:1", "user": "u", "password": "p", "tls": true}"#), ["password"]);
        assert_eq!(keys(r#"{"address": "h:1", "path": "x"}"#), ["path"]);
        assert_eq!(keys(r#"{"address": "h:1", "transport": "http", "path": "a?b"}"#), ["path"]);
    }

    #[test]
    fn a_password_leaves_the_machine_only_encrypted() {
        let server = |more: &str| {
            let text = format!(r#"{{"authentication": "plain", "user": "u", "password": "p", {more}}}"#);
            refused_keys(&text, check_server)
        };
        assert_eq!(server(r#""address": "h:1""#), ["tls"]);
        assert!(server(r#""address": "h:1", "tls": true"#).is_empty());
        assert!(server(r#""address": "h:1", "caFile": "/ca.pem""#).is_empty());
        assert!(server(r#""address": "127.0.0.1:1""#).is_empty());
    }

    #[test]
    fn a_qop_without_kerberos_missing_addresses_and_missing_roots_are_refused_by_name() {
        let text = r#"{"uris": ["ms"], "allowedRoots": [], "qop": "auth-conf", "callSeconds": 0}"#;
        let keys = refused_keys(text, check_metastore_source);
        assert_eq!(keys, ["uris[0]", "authentication", "callSeconds", "allowedRoots"]);
        let text = r#"{"uris": ["thrift://ms:9083"], "allowedRoots": ["/wh"]}"#;
        assert!(refused_keys(text, check_metastore_source).is_empty());
        assert!(!serde_json::from_str::<HiveMetastore>(text).unwrap().framed);
    }

    #[test]
    fn a_place_that_leads_nowhere_is_refused_with_the_reason() {
        let properties = [
            ("dfs.ha.namenodes.half", "a"),
            ("fs.viewfs.mounttable.v.link./data/hive", "hdfs://prod/w/"),
            ("fs.viewfs.mounttable.v.link./data/cloud", "s3a://bucket"),
            ("fs.viewfs.mounttable.f.link./data/hive", "hdfs://prod/w"),
            ("fs.viewfs.mounttable.f.linkFallback", "hdfs://old:1/root"),
        ];
        let properties = properties.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        let hadoop = Hadoop { properties, ..Hadoop::default() };
        for (place, reason) in [
            ("hdfs:///w", "names no name service"),
            ("hdfs://half/w", "dfs.namenode.rpc-address.half.a is missing"),
            ("viewfs://v/other", "no link for /other"),
            ("viewfs://v/data/cloud/t", "not HDFS"),
            ("viewfs://f/data", "holds both"),
        ] {
            let mut errors = ConfigErrors::default();
            check_hadoop("", &hadoop, &[place.to_owned()], &mut errors);
            assert!(errors.found[0].why.contains(reason), "{place}: {}", errors.found[0]);
        }
    }
}
