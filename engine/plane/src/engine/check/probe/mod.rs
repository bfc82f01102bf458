//! Finds out whether a connection works at all, after an error that could also be about one file or table.
//!
//! Unlike a check it reads no data of a table, so a damaged or forbidden one cannot make it fail.

use std::fs;
use std::io::{self, ErrorKind, Write as _};
use std::path::Path;
use std::time::Instant;

use rustix::fs::Access;
use rustix::io::Errno;
use skein_engine_catalogs::metastore::Session;
use skein_engine_sources::{is_vacant_root, vacant_root};
use skein_engine_storage::blocking::blocking;
use skein_engine_storage::failure::{of_io, of_temporary_file};
use skein_engine_storage::files::{Files, Unpublished, path_of};
use skein_engine_storage::refusal::StoreRefusal;
use skein_engine_storage::sockets;
use skein_model::connection::{Connection, HostedCatalog, IcebergTarget, is_hdfs, is_object};
use skein_model::data_plane::{Class, Failure, ProbeRequest};
use skein_model::glob::DatabaseScope;
use skein_model::problem::Code;
use uuid::Uuid;

use super::steps::CONNECT_TIME;
use super::{Client, Subject, absent_table, may_be_catalogs_rule, write_and_remove};
use crate::engine::{Engine, Target};

/// A temporary folder that cannot take a file of this size counts as full.
const SCRATCH_BYTES: usize = 1 << 20;

impl Engine {
    pub(in crate::engine) async fn probe_connection(&self, request: ProbeRequest) -> Result<(), Failure> {
        let subject = self.subject(&request.connection)?;
        let files = self.files.clone();
        let source = self.sources.get(&request.connection).cloned().transpose()?;
        blocking("probing a connection", move |_| {
            probe_service(&files, &subject, &request)?;
            let Some(source) = source else { return Ok(()) };
            let in_use = source.roots_in_use(subject.config.places(), &request.tables, &request.folders);
            probe_places(&files, &subject.config, &in_use)
        })
        .await
    }
}

/// Writes a temporary file. Its name is removed first, so the bytes need never reach the disk.
pub(in crate::engine) fn probe_scratch(files: &Files, folder: &Path) -> Result<(), Failure> {
    let written = folder.canonicalize().and_then(|folder| {
        let path = folder.join(format!("_skein_check_{}", Uuid::new_v4().simple()));
        let mut file = fs::File::create_new(&path)?;
        files.delete(&path.to_string_lossy(), Unpublished::ProbeFile)?;
        file.write_all(&vec![1; SCRATCH_BYTES])
    });
    written.map_err(|error| of_temporary_file("writing a temporary file", &error))
}

/// SQLite writes the file, and a journal beside it. Both the file and its folder are created by the first commit.
fn probe_catalog_file(file: &str) -> Result<(), Failure> {
    for path in Path::new(file).ancestors().take(2) {
        match rustix::fs::access(path, Access::WRITE_OK) {
            Ok(()) | Err(Errno::NOENT) => {}
            Err(error) => return Err(of_io("writing to the catalog", file, &error.into())),
        }
    }
    Ok(())
}

fn probe_service(files: &Files, subject: &Subject, request: &ProbeRequest) -> Result<(), Failure> {
    let writes = request.writes;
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
            unless_refused(target.catalog.probe_read(&absent_table()))?;
            if writes {
                unless_refused(target.catalog.probe_commit(&absent_table()))?;
                if let Some(file) = &config.catalog_file {
                    probe_catalog_file(file)?;
                }
            }
            target.catalog.probe_rights(&request.others, writes)?;
            if writes && takes_files_outside_of_tables(config, target)? {
                match write_and_remove(files, &target.warehouse) {
                    Err(error) if may_be_catalogs_rule(config, &error) => {}
                    written => judge("writing to the warehouse", &target.warehouse, written)?,
                }
            }
        }
        Client::Forge => {}
        Client::Witness(config, _) => {
            if request.reaches_engine
                && let Ok(at) = config.destination()
            {
                let connected = sockets::connect(&at.host, at.port.unwrap_or_default(), Instant::now() + CONNECT_TIME);
                judge("reaching the engine", &config.address, connected.map(drop))?;
            }
            if let Some(staging) = &config.staging {
                judge("writing to the staging folder", staging, write_and_remove(files, staging))?;
            }
        }
    }
    Ok(())
}

/// Probes the connection's folders. Of its allowed roots, only those `in_use` by the table count.
fn probe_places(files: &Files, config: &Connection, in_use: &[String]) -> Result<(), Failure> {
    let (warehouse, allowed_roots) = match config {
        Connection::HiveFiles(hive) => (Some(&hive.warehouse), &hive.allowed_roots),
        Connection::HiveMetastore(metastore) => (None, &metastore.allowed_roots),
        Connection::Glue(glue) => (None, &glue.allowed_roots),
        // Each table has a bucket of its own there, and the warehouse is a placeholder.
        Connection::Iceberg(IcebergTarget { rest: Some(rest), .. })
            if rest.hosted() == Some(HostedCatalog::S3Tables) =>
        {
            return Ok(());
        }
        Connection::Iceberg(lake) => (Some(&lake.warehouse), &lake.allowed_roots),
        Connection::HiveServer2(_) | Connection::GitHub(_) | Connection::GitLab(_) | Connection::Gitea(_) => {
            return Ok(());
        }
    };
    for place in config.places() {
        let is_bound = allowed_roots.contains(&place) && warehouse != Some(&place);
        // Only this folder must be open to listings. A lake's warehouse need not even exist before its first table.
        let is_listed = matches!(config, Connection::HiveFiles(hive) if hive.warehouse == place);
        let is_used = in_use.contains(&place);
        if is_bound && !is_used {
            continue;
        }
        if (is_bound || is_listed) && is_used && is_vacant_root(&place) {
            return Err(Failure::transient(vacant_root(Code::Io, &place)));
        }
        let reached = if is_listed { list(files, &place) } else { reach(files, &place) };
        match reached {
            Err(error) if !is_listed && matches!(error.kind(), ErrorKind::NotFound | ErrorKind::PermissionDenied) => {}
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

/// Asks an object store for an absent object, which needs no right to list. The answer to a HEAD request would have no error code.
fn reach(files: &Files, place: &str) -> io::Result<()> {
    if is_object(place) && !is_hdfs(place) {
        return files.read(&format!("{}/_skein_check", place.trim_end_matches('/'))).map(drop);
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

/// A wrong setting or a missing right is no outage: waiting does not mend it.
fn judge(doing: &str, place: &str, outcome: io::Result<()>) -> Result<(), Failure> {
    outcome.map_err(|error| match of_io(doing, place, &error) {
        failure if failure.unavailable.is_some() => failure,
        failure if error.kind() == ErrorKind::InvalidInput || StoreRefusal::inside(&error).is_some() => {
            Failure::permanent(failure.problem)
        }
        failure => failure,
    })
}

#[cfg(test)]
mod tests;
