use std::sync::Arc;

use skein_model::data_plane::activity::ActivityGauge;
use skein_model::data_plane::{StageRequest, TombstoneRequest};
use skein_model::ids::{Attempt, Epoch, Run, TableUuid};
use skein_model::plan::Plan;

use super::*;
use crate::iceberg::read::Contents;
use crate::iceberg::tombstone::cover;
use crate::iceberg::{fixture, stage};

struct Lake {
    _folder: tempfile::TempDir,
    files: Files,
    plan: Arc<Plan>,
}

impl Lake {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let plan = Arc::new(fixture::plan(fixture::target(&[("a", "int")]), folder.path()));
        Self { _folder: folder, files: fixture::files(), plan }
    }

    /// Stages the table of a run, with as many rows as the run's number.
    fn stage(&self, run: u32) -> StageRequest {
        let written = fixture::write(&self.files, &self.plan, run, &fixture::rows(&self.plan, 0, run.into()));
        let request = fixture::stage_request(&self.plan, written);
        let request = StageRequest { run: Run(run), is_draft: true, ..request };
        stage::stage(&self.files, &request).unwrap();
        request
    }

    fn reveal(&self, request: &StageRequest) {
        let location = stage::stage(&self.files, request).unwrap().table.metadata_location;
        reveal(&self.files, &location).unwrap();
    }

    fn cover(&self, run: u32, epoch: u64) {
        let request = TombstoneRequest {
            plan: self.plan.clone(),
            run: Run(run),
            epoch: Epoch(epoch),
            attempt: Attempt(1),
            uuid: TableUuid::tombstone(self.plan.migration, Run(run)),
            dropped: None,
            at_millis: epoch,
        };
        cover(&self.files, &request).unwrap();
    }

    /// The rows that a reader of the folder finds; `None` without a table.
    fn rows(&self) -> Option<u64> {
        let folder = format!("{}/{METADATA_FOLDER}", self.plan.target.location);
        let mut names = names_in(&self.files, &folder).unwrap_or_default();
        names.retain(|name| is_metadata(name));
        let newest = names.iter().max_by_key(|name| version_of(name))?;
        assert_eq!(names.iter().filter(|name| version_of(name) == version_of(newest)).count(), 1, "{names:?}");
        Some(Contents::read(&self.files, &format!("{folder}/{newest}")).unwrap().summary_rows)
    }
}

#[test]
fn a_staged_table_can_be_validated_and_is_invisible_until_it_is_registered() {
    let lake = Lake::new();
    let request = lake.stage(1);
    let location = stage::stage(&lake.files, &request).unwrap().table.metadata_location;
    assert_eq!(Contents::read(&lake.files, &location).unwrap().summary_rows, 1);
    assert_eq!(lake.rows(), None);
    for _ in 0..2 {
        reveal(&lake.files, &location).unwrap();
        assert_eq!(lake.rows(), Some(1));
    }
}

#[test]
fn a_rollback_hides_the_rows_and_the_next_copy_shows_its_own() {
    let lake = Lake::new();
    lake.cover(1, 1);
    assert_eq!(lake.rows(), None, "a folder without a table needs no cover");
    let first = lake.stage(2);
    lake.reveal(&first);
    lake.cover(2, 1);
    assert_eq!(lake.rows(), Some(0));
    let second = lake.stage(3);
    assert_eq!(lake.rows(), Some(0));
    lake.reveal(&second);
    assert_eq!(lake.rows(), Some(3));
}

#[test]
fn late_writers_of_an_earlier_run_change_nothing() {
    let lake = Lake::new();
    let withdrawn = lake.stage(1);
    lake.cover(1, 2);
    lake.reveal(&withdrawn);
    assert_eq!(lake.rows(), Some(0));
    lake.reveal(&lake.stage(2));
    lake.cover(1, 1);
    lake.reveal(&withdrawn);
    assert_eq!(lake.rows(), Some(2));
}

#[test]
fn a_draft_never_stands_in_for_a_revealed_file_with_other_bytes() {
    let lake = Lake::new();
    let request = lake.stage(1);
    let location = stage::stage(&lake.files, &request).unwrap().table.metadata_location;
    lake.files.write_new(&location, b"other").unwrap();
    assert!(reveal(&lake.files, &location).is_err());

    lake.files.delete(&draft_of(&location).unwrap(), Unpublished::Draft).unwrap();
    stage::stage(&lake.files, &request).unwrap();
    assert_eq!(read_unpublished(&lake.files, &location).unwrap(), b"other");
}

#[test]
fn a_folder_is_free_unless_it_has_a_table_of_any_kind() {
    let lake = Lake::new();
    let location = &lake.plan.target.location;
    let foreign = || folder_contents(&lake.files, location).unwrap();
    assert_eq!(folder_contents(&lake.files, &format!("{location}/missing")).unwrap(), FolderContents::Free);
    lake.reveal(&lake.stage(1));
    let folder = path_of(location).unwrap();
    std::fs::create_dir_all(folder.join("_day=1/hour=2")).unwrap();
    for (harmless, content) in [("_SUCCESS", "{}"), (".DS_Store", "x"), ("data_$folder$", "")] {
        std::fs::write(folder.join(harmless), content).unwrap();
    }
    assert_eq!(foreign(), FolderContents::Table);
    lake.cover(1, 1);
    lake.stage(2);
    assert_eq!(foreign(), FolderContents::Free, "a covered table and a draft leave it free");
    std::fs::write(folder.join("_day=1/hour=2/part-0"), "row").unwrap();
    assert_eq!(foreign(), FolderContents::Foreign("_day=1".to_owned()));
    std::fs::write(folder.join("000000_0"), "row").unwrap();
    assert_eq!(foreign(), FolderContents::Foreign("000000_0".to_owned()));
}

#[test]
fn a_job_lists_an_unused_folder_once_and_the_next_job_lists_it_again() {
    let lake = Lake::new();
    let location = &lake.plan.target.location;
    let folder = path_of(location).unwrap();
    let contents = || folder_contents(&lake.files, location).unwrap();
    std::fs::create_dir_all(&folder).unwrap();
    ActivityGauge::for_job().within(|| {
        assert_eq!(contents(), FolderContents::Free);
        std::fs::write(folder.join("000000_0"), "row").unwrap();
        assert_eq!(contents(), FolderContents::Free);
    });
    assert_eq!(ActivityGauge::for_job().within(contents), FolderContents::Foreign("000000_0".to_owned()));
}

#[test]
fn a_job_that_finds_its_folder_free_still_outnumbers_a_cover() {
    let lake = Lake::new();
    let validate = |run| {
        ActivityGauge::for_job().within(|| {
            assert_eq!(folder_contents(&lake.files, &lake.plan.target.location).unwrap(), FolderContents::Free);
            lake.stage(run)
        })
    };
    std::fs::create_dir_all(path_of(&lake.plan.target.location).unwrap()).unwrap();
    lake.reveal(&validate(1));
    assert_eq!(lake.rows(), Some(1));
    lake.cover(1, 1);
    lake.reveal(&validate(2));
    assert_eq!(lake.rows(), Some(2));
}
