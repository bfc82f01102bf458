//! Where tables may lie: locations made absolute, links resolved, and held against the allowed roots.
//!
//! In: locations as descriptions write them. Out: [`Located`]. Not here: what lies there (`listing`).

pub(crate) mod layout;
pub(crate) mod names;
pub(crate) mod parallel;
pub(crate) mod recent;
pub(crate) mod side_files;
mod store_tree;
pub(crate) mod tables;
pub(crate) mod tree;
pub(crate) mod unrelated;

use std::io;
use std::path::{Path, PathBuf};

use places::Places;
use skein_engine_storage::classify::{FailureCause, RequestEffect, classify};
use skein_engine_storage::failure::{is_outage, of_io_problem};
use skein_engine_storage::files::Archived;
use skein_engine_storage::places;
use skein_engine_storage::refusal::StoreRefusal;
use skein_model::connection::{HiveFiles, HiveMetastore, Relocation, is_object};
use skein_model::data_plane::{Failure, Service};
use skein_model::note::SourceNote;
use skein_model::problem::{Code, Problem, ProblemKind};

/// The folders under which every location must lie, links resolved.
#[derive(Debug, Clone)]
pub(crate) struct Roots {
    roots: Vec<PathBuf>,
    places: Places,
    relocation: Relocation,
}

/// A location that lies under the roots.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Located {
    /// Absolute, links resolved.
    pub(super) path: PathBuf,
    /// Whether anything is there.
    pub(super) exists: bool,
}

impl Roots {
    /// The roots of a connection: those that are configured, else the warehouse alone.
    pub(super) fn of(config: &HiveFiles, places: &Places) -> Self {
        let configured = if config.allowed_roots.is_empty() {
            std::slice::from_ref(&config.warehouse)
        } else {
            &config.allowed_roots
        };
        let relocation = Relocation { default_file_system: None, moved: config.locations.clone() };
        Self { relocation, ..Self::under(configured, places) }
    }

    /// The roots of a connection to a metastore.
    pub(super) fn of_metastore(config: &HiveMetastore, places: &Places) -> Self {
        let default_file_system = config.hadoop.default_file_system().map(str::to_owned);
        let relocation = Relocation { default_file_system, moved: config.locations.clone() };
        Self { relocation, ..Self::under(&config.allowed_roots, places) }
    }

    /// Where a location of a table, a partition or a schema is read: [`path_of`] after the connection's `locations`.
    pub(super) fn path_of(&self, location: &str, description_folder: &Path) -> Result<PathBuf, Problem> {
        path_of(&self.relocation.apply(location), description_folder)
    }

    /// The plan's note for a table that is not read at its own location.
    pub(super) fn note_on_move(&self, location: &str) -> Option<SourceNote> {
        let read = self.relocation.apply(location);
        (!self.relocation.moved.is_empty() && read != location)
            .then(|| SourceNote::Relocated { location: location.to_owned(), read_at: read.to_string() })
    }

    /// These roots. One that does not exist holds nothing, so it allows nothing.
    pub(super) fn under(configured: &[String], places: &Places) -> Self {
        // A root in a store needs nobody's answer: it has no links, and whether anything is there is found out later.
        let root = |root: &String| {
            if is_object(root) { places::plain(root).ok() } else { Path::new(root).canonicalize().ok() }
        };
        Self {
            roots: configured.iter().filter_map(root).collect(),
            places: places.clone(),
            relocation: Relocation::default(),
        }
    }

    /// The ways to look at what lies under them.
    pub(super) fn places(&self) -> &Places {
        &self.places
    }

    /// The same roots, read through other places.
    pub(super) fn with_places(&self, places: Places) -> Self {
        Self { places, ..self.clone() }
    }

    /// Whether the canonical `path` lies under a root.
    pub(super) fn hold(&self, path: &Path) -> bool {
        self.roots.iter().any(|root| path.starts_with(root))
    }

    /// Resolves `path`. What does not exist is located by its folder, which must exist.
    pub(super) fn resolve(&self, path: &Path) -> Result<Located, Problem> {
        // A store has no links, so it need not be asked about a place outside of the roots.
        if places::object(path)
            .and_then(|location| places::plain(location).ok())
            .is_some_and(|plain| !self.hold(&plain))
        {
            return Err(forbidden(path));
        }
        let located = match self.places.canonical(path) {
            Ok(path) => Located { path, exists: true },
            Err(error) if error.kind() == io::ErrorKind::NotFound && places::object(path).is_some() => {
                let plain = path.to_str().and_then(|location| places::plain(location).ok());
                Located { path: plain.unwrap_or_else(|| path.to_owned()), exists: false }
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                let folder = path.parent().and_then(|folder| folder.canonicalize().ok());
                match (folder, path.file_name()) {
                    (Some(folder), Some(name)) if !path.is_symlink() => {
                        Located { path: folder.join(name), exists: false }
                    }
                    _ => return Err(unreadable(path, &error)),
                }
            }
            Err(error) => return Err(unreadable(path, &error)),
        };
        if self.hold(&located.path) { Ok(located) } else { Err(forbidden(&located.path)) }
    }
}

/// The place that a description's location means: absolute, a `file:` URI, in an object store, or relative to the description's
/// folder.
pub(super) fn path_of(location: &str, description_folder: &Path) -> Result<PathBuf, Problem> {
    match location.split_once(':') {
        Some((scheme, rest)) if scheme.eq_ignore_ascii_case("file") => {
            // `file:/a`, `file:///a` and `file://localhost/a` all mean `/a`; Hadoop writes no percent escapes here.
            let rest = rest.strip_prefix("//localhost").unwrap_or(rest);
            Ok(PathBuf::from(format!("/{}", rest.trim_start_matches('/'))))
        }
        Some(_) if is_object(location) => {
            places::plain(location).map_err(|error| unreadable(Path::new(location), &error))
        }
        Some((scheme, _)) if is_scheme(scheme) => Err(Problem::new(
            Code::LocationForbidden,
            format!("The table lies at {location:?}"),
            format!("sources lie in local folders, on HDFS or in object stores, and {scheme}: is none of them"),
            "Copy or mount the folder, and map it in the connection's `locations`",
        )),
        _ => Ok(description_folder.join(location)),
    }
}

fn is_scheme(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphabetic())
        && text.bytes().all(|b| b.is_ascii_alphanumeric() || b"+.-".contains(&b))
}

/// A problem with a folder or file that the system does not let us read. A store that does not answer may do so later
/// ([`failure`]).
pub(super) fn unreadable(path: &Path, error: &io::Error) -> Problem {
    use io::ErrorKind::{InvalidInput, NotFound, PermissionDenied};
    let is_in_store = places::object(path).is_some();
    if is_outage(error) || is_in_store && !matches!(error.kind(), InvalidInput | NotFound | PermissionDenied) {
        let next = "Check that the store can be reached; Skein retries automatically";
        let problem = Problem::new(Code::Io, format!("{} cannot be read", path.display()), error.to_string(), next);
        return of_io_problem(error, problem).problem;
    }
    let problem = Problem::new(
        Code::SourceUnreadable,
        format!("{} cannot be read", path.display()),
        error.to_string(),
        StoreRefusal::advice_or(error, "Check that it exists and that the node's user may read it"),
    );
    if Archived::caused(error) { problem.with_kind(ProblemKind::Archived) } else { problem }
}

/// The advice for archived objects.
pub(super) const RESTORE: &str = "Restore the table's archived objects (aws s3api restore-object), then retry. Before a table's first copy, \
    you can instead leave their partitions out with --partitions, or with spec.source.partitions in a policy";

/// The failure that a problem of a source is: what may pass is tried again.
pub(super) fn failure(problem: Problem) -> Failure {
    if problem.code != Code::Io {
        return Failure::permanent(problem);
    }
    classify(FailureCause::of_problem(&problem), RequestEffect::Harmless, problem).within(Service::Source)
}

/// A problem with a location outside the roots.
pub(super) fn forbidden(path: &Path) -> Problem {
    let why = "with links resolved, it is outside the connection's allowed roots";
    let next = "Add its folder to allowedRoots of the connection if the data there may be migrated";
    Problem::new(Code::LocationForbidden, format!("{} may not be read", path.display()), why, next)
        .with_kind(ProblemKind::OutsideRoots)
}

pub(super) fn missing_folder(folder: &Path) -> Problem {
    let what = format!("{} does not exist", folder.display());
    let next = "Check the location, and whether its disk is mounted; the published rows stay";
    Problem::new(Code::SourceUnreadable, what, "the table had files there", next)
}

/// The absolute location of a file of a plan's source.
#[must_use]
pub fn location_of(source: &skein_model::plan::PlanSource, file: &skein_model::source::SourceFile) -> String {
    places::place_of(&source.location, &file.path).to_string_lossy().into_owned()
}

/// Applies [`unreadable`] to the error of a result.
pub(super) trait OrUnreadable<T> {
    fn or_unreadable(self, path: &Path) -> Result<T, Problem>;
}

impl<T> OrUnreadable<T> for io::Result<T> {
    fn or_unreadable(self, path: &Path) -> Result<T, Problem> {
        self.map_err(|error| unreadable(path, &error))
    }
}

#[cfg(test)]
mod tests {
    use skein_model::data_plane::Class;

    use super::*;

    fn roots(warehouse: &Path) -> Roots {
        let warehouse = warehouse.to_str().unwrap().to_owned();
        Roots::of(&HiveFiles::at(warehouse), &Places::local())
    }

    #[test]
    fn locations_are_absolute_uris_or_relative_to_the_description() {
        let folder = Path::new("/data");
        for (location, path) in [
            ("w/t", "/data/w/t"),
            ("/x/t", "/x/t"),
            ("file:/x/a b", "/x/a b"),
            ("file:///x/t", "/x/t"),
            ("FILE://localhost/x", "/x"),
            ("s3a://bucket/w/t/", "s3://bucket/w/t"),
        ] {
            assert_eq!(path_of(location, folder).unwrap(), Path::new(path), "{location}");
        }
        assert_eq!(path_of("ftp://nn/x", folder).unwrap_err().code, Code::LocationForbidden);
        assert_eq!(path_of("dt=2024-01-01 10:00/x", folder).unwrap(), Path::new("/data/dt=2024-01-01 10:00/x"));
    }

    #[cfg(unix)]
    #[test]
    fn a_link_that_leads_outside_the_roots_is_forbidden() {
        let (inside, outside) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        std::os::unix::fs::symlink(outside.path(), inside.path().join("link")).unwrap();
        std::fs::create_dir(inside.path().join("real")).unwrap();
        let roots = roots(inside.path());
        assert!(roots.resolve(&inside.path().join("real")).unwrap().exists);
        assert_eq!(roots.resolve(&inside.path().join("link")).unwrap_err().code, Code::LocationForbidden);
        assert_eq!(roots.resolve(&inside.path().join("real/../..")).unwrap_err().code, Code::LocationForbidden);
    }

    #[test]
    fn a_store_that_does_not_answer_is_asked_again_and_what_is_not_there_is_not() {
        let place = Path::new("s3://bucket/w/t");
        let class = |place: &Path, kind: io::ErrorKind| failure(unreadable(place, &kind.into())).class;
        assert_eq!(class(place, io::ErrorKind::Other), Class::Transient);
        for kind in [io::ErrorKind::NotFound, io::ErrorKind::PermissionDenied] {
            assert_eq!(class(place, kind), Class::Permanent);
        }
        assert_eq!(class(Path::new("/w/t"), io::ErrorKind::Other), Class::Permanent);
    }

    #[test]
    fn throttling_and_refused_keys_reach_the_caller_of_an_inspection() {
        for (cause, kind, unavailable) in [
            (FailureCause::Throttled, ProblemKind::Throttled, Some(Service::Source)),
            (FailureCause::Clock, ProblemKind::CredentialsRefused, None),
        ] {
            let error = io::Error::other(skein_engine_storage::classify::ServiceError { cause, why: "no".to_owned() });
            let problems = vec![forbidden(Path::new("/x")), unreadable(Path::new("s3://bucket/w/t"), &error)];
            let failure = crate::findings::whole(problems).unwrap_err();
            assert_eq!(failure.problem.kind(), Some(kind));
            assert_eq!((failure.class, failure.unavailable), (Class::Transient, unavailable));
        }
    }

    #[test]
    fn a_missing_folder_is_located_by_the_folder_around_it() {
        let folder = tempfile::tempdir().unwrap();
        let roots = roots(folder.path());
        assert!(!roots.resolve(&folder.path().join("t")).unwrap().exists);
        assert_eq!(roots.resolve(&folder.path().join("no/t")).unwrap_err().code, Code::SourceUnreadable);
    }
}
