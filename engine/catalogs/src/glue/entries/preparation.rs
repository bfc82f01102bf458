//! The part of a swap that is done while the writers still run: trying its rights, and filling a draft of the backup.
//!
//! The draft has the backup's name and the source's partitions, so the swap only replaces its entry and copies the last
//! changes. A cut-over that is given up leaves the draft for the next one.

use serde_json::{Value, json};
use skein_model::data_plane::Failure;
use skein_model::ids::TableName;
use skein_model::round::backup_name;
use skein_model::shown::shortened;

use super::GlueEntries;
use super::names::{Names, WholeEntry};
use super::partitions::CopyInto;
use super::unconfirmed::unconfirmed_batches;
use crate::glue::marks::{DRAFT, with_batch_marks};
use crate::glue::{ACCESS_DENIED, CONCURRENT, NOT_FOUND, SHOWN_CHARS};

/// No entry has this version, so Glue applies no update that requires it.
const ABSENT_VERSION: &str = "999999999";
/// Glue's objections to the content of a trial. They do not say whether the caller has the right.
const INVALID_REQUEST: [&str; 3] = ["InvalidInputException", "ValidationException", "VersionMismatchException"];

/// Glue's answer to a trial that it did not deny for lack of a right.
#[derive(PartialEq)]
enum TrialAnswer {
    Accepted,
    Rejected,
}

/// A draft has no columns, because it lacks the source's grants and filters. It is external and has none of the source's
/// parameters, so that `DROP TABLE` deletes no file of the running table.
pub(super) fn draft_of(source: &WholeEntry) -> Value {
    let mut draft = json!({
        "Description": "Skein's draft of a backup. It can be deleted while no cut-over is under way.",
        "TableType": "EXTERNAL_TABLE",
        "Parameters": { "EXTERNAL": "TRUE", DRAFT: "true" },
        "StorageDescriptor": { "Columns": [] },
    });
    if let Some(keys) = source.input.get("PartitionKeys") {
        draft["PartitionKeys"] = keys.clone();
    }
    if let Some(location) = source.input["StorageDescriptor"].get("Location") {
        draft["StorageDescriptor"]["Location"] = location.clone();
    }
    draft
}

impl GlueEntries<'_> {
    pub(super) fn prepare_swap(&self, names: &Names) -> Result<(), Failure> {
        self.check_swap(names)?;
        let Some(pending) = self.pending_swap(names)? else { return Ok(()) };
        let source = pending.source;
        let dataset = &self.request.dataset;
        let backup = backup_name(dataset);
        let absent = format!("skein_trial_{}", uuid::Uuid::new_v4().simple());
        if !self.indexes(source)?.is_empty() {
            self.try_right(
                "DeletePartitionIndex",
                dataset,
                json!({ "TableName": dataset.table, "IndexName": absent }),
            )?;
        }
        // The backup of an unfinished swap or revert may be the only record of some indexes and partitions.
        if names.saved(self.request).is_some() {
            return Ok(());
        }
        self.put_draft(names, source)?;
        // An endpoint that ignores versions would overwrite a running table's entry with an earlier reading.
        if self.try_update(&backup, draft_of(source))? == TrialAnswer::Rejected {
            self.try_update(dataset, source.input.clone())?;
            self.try_update(&self.request.target, pending.target.input.clone())?;
        }
        if !source.is_partitioned() {
            return Ok(());
        }
        let values = vec![absent; source.partition_key_count()];
        let update = json!({ "PartitionValueList": values, "PartitionInput": { "Values": values } });
        for (operation, field, items) in [
            ("BatchCreatePartition", "PartitionInputList", json!([])),
            ("BatchUpdatePartition", "Entries", json!([update])),
            ("BatchDeletePartition", "PartitionsToDelete", json!([{ "Values": values }])),
        ] {
            self.try_right(operation, &backup, json!({ "TableName": backup.table, field: items }))?;
        }
        self.copy_partitions(CopyInto::Draft).map(drop)
    }

    fn put_draft(&self, names: &Names, source: &WholeEntry) -> Result<(), Failure> {
        let backup = backup_name(&self.request.dataset);
        match names.draft() {
            // The source was created again, and the draft's partitions would not fit its keys.
            Some(draft) if draft.partition_key_count() != source.partition_key_count() => {
                self.delete_once(&backup, draft)?;
                self.put(&backup, None, draft_of(source))
            }
            _ => {
                let present = names.backup.as_ref();
                let marks = unconfirmed_batches(present, self.glue.answered_at());
                self.put(&backup, present, with_batch_marks(draft_of(source), &marks))
            }
        }
    }

    fn try_update(&self, name: &TableName, mut input: Value) -> Result<TrialAnswer, Failure> {
        input["Name"] = name.table.as_str().into();
        let body = json!({ "TableInput": input, "VersionId": ABSENT_VERSION, "SkipArchive": true });
        self.try_right("UpdateTable", name, body)
    }

    /// Sends a request that can change nothing, however late it arrives. AWS checks the caller's rights first.
    fn try_right(&self, operation: &'static str, name: &TableName, mut body: Value) -> Result<TrialAnswer, Failure> {
        self.cancel.check()?;
        body["DatabaseName"] = name.database.as_str().into();
        let why = match self.glue.call::<Value>(operation, body) {
            Ok(answer) if answer["Errors"][0]["ErrorDetail"]["ErrorCode"] == ACCESS_DENIED => {
                shortened(&answer["Errors"][0]["ErrorDetail"].to_string(), SHOWN_CHARS)
            }
            Ok(_) => return Ok(TrialAnswer::Accepted),
            Err(error) if error.is(ACCESS_DENIED) => error.why,
            Err(error) if error.is(CONCURRENT) || error.is(NOT_FOUND) => return Ok(TrialAnswer::Rejected),
            Err(error) if INVALID_REQUEST.iter().any(|exception| error.is(exception)) => {
                tracing::warn!(%name, operation, why = error.why, "a right could not be tried before the cut-over");
                return Ok(TrialAnswer::Rejected);
            }
            Err(error) => return Err(error.into()),
        };
        Err(self
            .refused(format!("the connection {} needs glue:{operation} on {name} ({why})", self.request.connection)))
    }
}
