//! Finds out whether a connection works at all, after an error that could also be about one file or table.
//!
//! Unlike a check it reads no table, so a damaged or forbidden one cannot make it fail.

use std::fs;
use std::io::{self, ErrorKind};

use skein_model::connection::{Connection, IcebergTarget, is_hdfs, is_object};
use skein_model::data_plane::{Class, Failure, ProbeRequest};
use skein_model::glob::DatabaseScope;

use super::{Client, Subject, absent_table, may_be_catalogs_rule, write_and_remove};
use crate::blocking::blocking;
use crate::engine::{Engine, Target};
use crate::failure::of_io;
use crate::files::{Files, path_of};
use crate::metastore::Session;

impl Engine {
    pub(in crate::engine) async fn probe_connection(&self, request: ProbeRequest) -> Result<(), Failure> {
        let subject = self.subject(&request.connection)?;
        let files = self.files.clone();
        blocking("probing a connection", move |_| probe(&files, &subject, request.writes)).await
    }
}

fn probe(files: &Files, subject: &Subject, writes: bool) -> Result<(), Failure> {
    match &subject.client {
        Client::Source(source) => {
            if let Some(service) = subject.config.metastore() {
                Session::open(service)
                    .and_then(|mut session| session.databases())
                    .map_err(|error| error.into_failure())?;
            } else if subject.config.glue().is_some() {
                source.select_in(&DatabaseScope::Matching { include: Vec::new(), exclude: Vec::new() })?;
            }
        }
        Client::Lake(config, target) => {
            unless_refused(target.catalog.load(&absent_table()))?;
            if writes {
                unless_refused(target.catalog.probe_commit(&absent_table()))?;
            }
            if writes && takes_files_outside_of_tables(config, target)? {
                match write_and_remove(files, &target.warehouse) {
                    Err(error) if may_be_catalogs_rule(config, &error) => {}
                    written => judge("writing to the warehouse", &target.warehouse, written)?,
                }
            }
        }
        Client::Witness(config, _) => {
            if let Some(staging) = &config.staging {
                judge("writing to the staging folder", staging, write_and_remove(files, staging))?;
            }
        }
    }
    for place in subject.config.places() {
        // Other roots only bound the locations of tables: they need not exist, nor be open to listings.
        let is_needed = matches!(&subject.config, Connection::HiveFiles(hive) if hive.warehouse == place);
        let reached = if is_needed { list(files, &place) } else { reach(files, &place) };
        match reached {
            Err(error) if !is_needed && matches!(error.kind(), ErrorKind::NotFound | ErrorKind::PermissionDenied) => {}
            listed => judge("listing a folder of the connection", &place, listed)?,
        }
    }
    Ok(())
}

/// A catalog that refuses the probe's table for good is up, and the probe must go on to the store.
fn unless_refused<T>(outcome: Result<T, Failure>) -> Result<(), Failure> {
    match outcome {
        Err(failure) if failure.class != Class::Permanent => Err(failure),
        Ok(_) | Err(_) => Ok(()),
    }
}

fn takes_files_outside_of_tables(config: &IcebergTarget, target: &Target) -> Result<bool, Failure> {
    let is_vended = config.rest.as_ref().is_some_and(|rest| rest.vended_credentials);
    Ok(config.tables_at.is_none() && !is_vended && !target.catalog.places_tables()?)
}

/// Asks an object store for an absent object, because the error of a listing does not tell a denial from an outage.
fn reach(files: &Files, place: &str) -> io::Result<()> {
    if is_object(place) && !is_hdfs(place) {
        return files.stat_object(&format!("{}/_skein_check", place.trim_end_matches('/'))).map(drop);
    }
    list(files, place)
}

/// Asks for the first entry of a folder. A place can also be one file.
fn list(files: &Files, place: &str) -> io::Result<()> {
    if is_object(place) {
        return files.has_folder(place).map(drop);
    }
    let path = path_of(place).map_err(|error| io::Error::new(ErrorKind::InvalidInput, error))?;
    if fs::metadata(&path)?.is_dir() {
        fs::read_dir(&path)?.next().transpose()?;
    }
    Ok(())
}

/// A configuration that cannot be used is no outage: waiting does not mend it.
fn judge(doing: &str, place: &str, outcome: io::Result<()>) -> Result<(), Failure> {
    outcome.map_err(|error| match of_io(doing, place, &error) {
        failure if error.kind() == ErrorKind::InvalidInput => Failure::permanent(failure.problem),
        failure => failure,
    })
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader, Write};
    use std::net::TcpListener;

    use skein_model::connection::{Connections, HiveFiles};
    use skein_model::data_plane::SourceReader;
    use skein_model::secret::Secret;

    use super::*;
    use crate::settings::EngineSettings;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_root_that_is_closed_to_listings_is_no_outage() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let endpoint = format!("http://{}", listener.local_addr().unwrap());
        let store = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            let lines = BufReader::new(&stream).lines().map(Result::unwrap);
            lines.take_while(|line| !line.is_empty()).for_each(drop);
            write!(stream, "HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n").unwrap();
        });
        let storage = [
            ("aws_endpoint", endpoint.as_str()),
            ("aws_allow_http", "true"),
            ("aws_access_key_id", "a"),
            ("aws_secret_access_key", "b"),
        ];
        let folder = tempfile::tempdir().unwrap();
        let hive = HiveFiles {
            allowed_roots: vec!["s3://shared".to_owned()],
            storage: storage.map(|(name, value)| (name.to_owned(), Secret::new(value))).into(),
            ..HiveFiles::at(folder.path().to_str().unwrap())
        };
        let connections = Connections::from([("legacy".into(), Connection::HiveFiles(hive))]);
        let engine = Engine::new(connections, EngineSettings::default());
        assert_eq!(engine.probe(ProbeRequest { connection: "legacy".into(), writes: false }).await, Ok(()));
        store.join().unwrap();
    }

    #[tokio::test]
    async fn a_probe_fails_while_the_root_of_its_connection_cannot_be_used() {
        let folder = tempfile::tempdir().unwrap();
        let place = |name: &str| folder.path().join(name).to_str().unwrap().to_owned();
        let connections = Connections::from([
            ("legacy".into(), Connection::HiveFiles(HiveFiles::at(place("legacy")))),
            ("lake".into(), Connection::Iceberg(IcebergTarget::sqlite(place("catalog.db"), place("lake")))),
        ]);
        let engine = Engine::new(connections, EngineSettings::default());
        let probe = async |name: &str, writes| {
            engine.probe(ProbeRequest { connection: name.into(), writes }).await.map_err(|failure| failure.class)
        };
        fs::write(place("lake"), "a file takes no files").unwrap();
        assert_eq!(probe("legacy", false).await, Err(Class::Transient));
        assert_eq!(probe("lake", true).await, Err(Class::Transient));
        assert_eq!(probe("lake", false).await, Ok(()));

        fs::create_dir(place("legacy")).unwrap();
        fs::remove_file(place("lake")).unwrap();
        assert_eq!(probe("legacy", false).await, Ok(()));
        assert_eq!(probe("lake", true).await, Ok(()));
        assert_eq!(fs::read_dir(place("lake")).unwrap().count(), 0);
    }
}
