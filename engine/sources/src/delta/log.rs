//! Replays a Delta log. Memory grows with the table's current files, not with the length of the log.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use serde_json::Value;
use skein_engine_formats::schema::decoding::DecodeFailure;
use skein_engine_formats::schema::partitions::decode;
use skein_engine_storage::files::Opened;
use skein_engine_storage::places;
use skein_engine_storage::progress::ReadProgress;
use skein_model::problem::{Code, Problem};
use skein_model::source::{DeletedRows, DeletionVector};

use super::LOG_FOLDER;
use super::actions::{self, LogAction, LogDetail, MetadataAction, ProtocolAction};
use super::segment::Segment;
use super::vector::{VectorDescriptor, VectorPlace};
use crate::listing::MAX_DETAILED_FILES;
use crate::location::{OrUnreadable, Roots, forbidden, unreadable};

/// No file system has a longer path, even with every byte percent-encoded.
const MAX_PATH_BYTES: usize = 32 << 10;

/// The log of one table, at the version that was the newest when it was listed.
pub(super) struct DeltaLog<'a> {
    pub(super) roots: &'a Roots,
    pub(super) table: &'a Path,
    pub(super) segment: Segment,
}

/// Partition values by physical name. The files of a partition share them.
pub(super) type LoggedValues = Rc<[(String, Option<String>)]>;

pub(super) struct LiveFile {
    pub(super) path: String,
    pub(super) bytes: u64,
    /// As the log states them, if they were asked for.
    pub(super) rows: Option<u64>,
    pub(super) values: LoggedValues,
    pub(super) vector: Option<Box<VectorDescriptor>>,
}

/// The result of a replay. Paths are relative to the table where they are inside of it.
pub(super) struct DeltaSnapshot {
    pub(super) protocol: ProtocolAction,
    pub(super) metadata: MetadataAction,
    pub(super) files: Vec<LiveFile>,
    /// Files that were removed at some time. They may have been added again.
    pub(super) removed: BTreeSet<String>,
}

#[derive(Default)]
struct Replay {
    protocol: Option<ProtocolAction>,
    metadata: Option<MetadataAction>,
    /// By path and deletion vector: a commit may add a file with its new vector before it removes the one with the old.
    files: BTreeMap<(String, Option<String>), LiveFile>,
    removed: BTreeSet<String>,
    partitions: HashSet<LoggedValues>,
    sidecars: Vec<PathBuf>,
    is_past_checkpoint: bool,
}

pub(super) fn damaged(place: &Path, why: impl Into<String>) -> Problem {
    let what = format!("The Delta log is damaged at {}", place.display());
    Problem::new(Code::FileDamaged, what, why, "Restore the log from its origin; if Spark reads the table, report this")
}

/// The version that `_last_checkpoint` names. The file is optional and may be half written.
fn last_checkpoint(roots: &Roots, folder: &Path) -> Result<Option<u64>, Problem> {
    let path = folder.join("_last_checkpoint");
    let text = places::unless_absent(roots.places().read(&path)).or_unreadable(&path)?;
    Ok(text.and_then(|text| serde_json::from_slice::<Value>(&text).ok()?["version"].as_u64()))
}

impl<'a> DeltaLog<'a> {
    pub(super) fn list(roots: &'a Roots, table: &'a Path) -> Result<Self, Problem> {
        let folder = allowed(roots, &table.join(LOG_FOLDER))?;
        let names = || -> Result<Vec<String>, Problem> {
            let entries = roots.places().entries(&folder).or_unreadable(&folder)?;
            Ok(entries.into_iter().filter_map(|entry| entry.name.into_string().ok()).collect())
        };
        // It is read before the listing, so a writer cannot make it the newer one.
        let checkpointed = last_checkpoint(roots, &folder)?;
        let segment = match Segment::of(&names()?) {
            Ok(segment) => segment,
            // A listing beside a writer can miss one commit and see the next.
            Err(_) => Segment::of(&names()?).map_err(|why| damaged(&folder, why))?,
        };
        if let Some(version) = checkpointed.filter(|version| *version > segment.version) {
            let why = format!("it ends with version {}, but _last_checkpoint names version {version}", segment.version);
            return Err(damaged(&folder, why));
        }
        Ok(Self { roots, table, segment })
    }

    pub(super) fn folder(&self) -> PathBuf {
        self.table.join(LOG_FOLDER)
    }

    /// Changes with each commit, also if the table was created again and has reached the same version.
    pub(super) fn stamp(&self) -> Result<String, Problem> {
        let newest = self.segment.commits.last().or(self.segment.checkpoint.last());
        let path = self.folder().join(newest.expect("a segment has a commit or a checkpoint"));
        let identity = self.roots.places().identity(&path).or_unreadable(&path)?;
        Ok(format!("{} {} {}", path.display(), identity.modified_nanos, identity.version))
    }

    pub(super) fn replay(&self, detail: LogDetail, progress: &ReadProgress) -> Result<DeltaSnapshot, Problem> {
        let folder = self.folder();
        let mut replay = Replay::default();
        let paths = |names: &[String]| -> Vec<PathBuf> { names.iter().map(|name| folder.join(name)).collect() };
        self.read_all(&paths(&self.segment.checkpoint), detail, &mut replay, progress)?;
        let sidecars = std::mem::take(&mut replay.sidecars);
        self.read_all(&sidecars, detail, &mut replay, progress)?;
        replay.is_past_checkpoint = true;
        self.read_all(&paths(&self.segment.commits), detail, &mut replay, progress)?;
        let snapshot = DeltaSnapshot {
            protocol: replay.protocol.ok_or_else(|| damaged(&folder, "it has no protocol action"))?,
            metadata: replay.metadata.ok_or_else(|| damaged(&folder, "it has no metaData action"))?,
            files: replay.files.into_values().collect(),
            removed: replay.removed,
        };
        if detail != LogDetail::Definition {
            self.compare_with_checksum(&snapshot.files)?;
        }
        Ok(snapshot)
    }

    fn read_all(
        &self,
        paths: &[PathBuf],
        detail: LogDetail,
        replay: &mut Replay,
        progress: &ReadProgress,
    ) -> Result<(), Problem> {
        let resolved = paths.iter().map(|path| allowed(self.roots, path)).collect::<Result<Vec<_>, _>>()?;
        let places = self.roots.places().opening(&resolved);
        for (path, resolved) in paths.iter().zip(&resolved) {
            progress.reading(0, &self.relative(path));
            let file = places.open(resolved).or_unreadable(path)?;
            self.read(file, path, detail, replay)?;
        }
        Ok(())
    }

    fn read(&self, file: Opened, path: &Path, detail: LogDetail, replay: &mut Replay) -> Result<(), Problem> {
        let mut visit = |action| self.apply(action, detail, replay);
        let read = if path.extension().is_some_and(|ending| ending == "json") {
            actions::read_json(&file, &mut visit)
        } else {
            actions::read_parquet(file, detail, &mut visit)
        };
        read.map_err(|failure| match failure {
            DecodeFailure::Io(error) if error.kind() != ErrorKind::UnexpectedEof => unreadable(path, &error),
            other if replay.files.len() > MAX_DETAILED_FILES => {
                let next = "Merge small files (OPTIMIZE), and let the table write a checkpoint";
                Problem::new(Code::LayoutUnsupported, "The table is too large for a plan", other.to_string(), next)
            }
            other => damaged(path, other.to_string()),
        })
    }

    fn apply(&self, action: LogAction, detail: LogDetail, replay: &mut Replay) -> Result<(), String> {
        replay.protocol = action.protocol.or(replay.protocol.take());
        replay.metadata = action.meta_data.or(replay.metadata.take());
        if detail == LogDetail::Definition {
            return Ok(());
        }
        if let Some(sidecar) = action.sidecar {
            replay.sidecars.push(self.place_of(&sidecar.path, &self.folder().join("_sidecars"))?);
        }
        if let Some(remove) = action.remove {
            let path = self.relative(&self.place_of(&remove.path, self.table)?);
            if detail == LogDetail::History {
                replay.removed.insert(path.clone());
            }
            if replay.is_past_checkpoint {
                replay.files.remove(&(path, remove.deletion_vector.map(|vector| vector.id())));
            }
        }
        if let Some(add) = action.add {
            let path = self.relative(&self.place_of(&add.path, self.table)?);
            let rows = if detail == LogDetail::Counts { add.stated_rows() } else { None };
            let values: LoggedValues = add.partition_values.into_iter().flatten().collect();
            let values = replay.partitions.get(&values).cloned().unwrap_or(values);
            replay.partitions.insert(Rc::clone(&values));
            let key = (path.clone(), add.deletion_vector.as_ref().map(|vector| vector.id()));
            replay.files.insert(key, LiveFile { path, bytes: add.size, rows, values, vector: add.deletion_vector });
        }
        if replay.files.len() > MAX_DETAILED_FILES {
            return Err(format!("it has more than {MAX_DETAILED_FILES} data files"));
        }
        Ok(())
    }

    /// Only the writer's totals reveal a commit that has lost whole lines.
    fn compare_with_checksum(&self, files: &[LiveFile]) -> Result<(), Problem> {
        let Some(name) = &self.segment.checksum else { return Ok(()) };
        let path = allowed(self.roots, &self.folder().join(name))?;
        let text = self.roots.places().read(&path).or_unreadable(&path)?;
        // The file is optional and may be half written, so one that is not JSON counts as absent.
        let Ok(totals) = serde_json::from_slice::<Value>(&text) else { return Ok(()) };
        let bytes = files.iter().map(|file| file.bytes).fold(0, u64::saturating_add);
        for (total, found) in [("numFiles", files.len() as u64), ("tableSizeBytes", bytes)] {
            if let Some(expected) = totals[total].as_u64().filter(|expected| *expected != found) {
                return Err(damaged(&path, format!("its {total} is {expected}, but the log's actions give {found}")));
            }
        }
        Ok(())
    }

    /// The place that a URI in the log means, spelt in one way so that a `remove` finds its `add`.
    fn place_of(&self, uri: &str, folder: &Path) -> Result<PathBuf, String> {
        if uri.len() > MAX_PATH_BYTES {
            let start = skein_model::shown::shortened(uri, 60);
            return Err(format!("the path {start:?} has {} bytes; at most {MAX_PATH_BYTES} are possible", uri.len()));
        }
        let decoded = decode(uri)?;
        let is_absolute = uri.split_once('/').is_some_and(|(first, _)| first.is_empty() || first.ends_with(':'));
        if !is_absolute {
            return Ok(folder.join(decoded.trim_start_matches("./")));
        }
        // A place that cannot be read matters only if its file is still current, and `allowed` refuses it then.
        let place = self.roots.path_of(&decoded, folder).unwrap_or_else(|_| decoded.into());
        let real_folder =
            place.parent().filter(|folder| folder.is_absolute()).and_then(|folder| folder.canonicalize().ok());
        Ok(real_folder.zip(place.file_name()).map(|(folder, name)| folder.join(name)).unwrap_or(place))
    }

    /// The path of a place in a plan.
    pub(super) fn relative(&self, place: &Path) -> String {
        place.strip_prefix(self.table).unwrap_or(place).display().to_string()
    }

    /// The inverse of [`Self::relative`].
    pub(super) fn absolute(&self, path: &str) -> PathBuf {
        if path.contains(":/") { path.into() } else { self.table.join(path) }
    }

    pub(super) fn vector_place(&self, vector: &VectorDescriptor) -> Result<VectorPlace, Problem> {
        vector.place(self.table, |uri| self.place_of(uri, self.table)).map_err(|why| damaged(&self.folder(), why))
    }

    pub(super) fn deleted_rows(&self, file: &LiveFile) -> Result<Option<Box<DeletedRows>>, Problem> {
        let Some(vector) = &file.vector else { return Ok(None) };
        let cardinality = vector.cardinality;
        let planned = match self.vector_place(vector)? {
            VectorPlace::Inline(bitmap) => DeletionVector::Inline { bitmap, cardinality },
            VectorPlace::File(place) => DeletionVector::Stored {
                path: self.relative(&allowed(self.roots, &place)?),
                offset: vector.offset(),
                bytes: vector.size_in_bytes.into(),
                cardinality,
            },
        };
        Ok(Some(Box::new(DeletedRows::by_vector(planned))))
    }
}

/// The place with links resolved, if it is under the allowed roots. A store is not asked.
pub(super) fn allowed(roots: &Roots, place: &Path) -> Result<PathBuf, Problem> {
    if place.is_absolute() {
        return roots.resolve(place).map(|located| located.path);
    }
    let plain = places::object(place).and_then(|location| places::plain(location).ok());
    plain.filter(|plain| roots.hold(plain)).ok_or_else(|| forbidden(place))
}
