//! Copies partitions between a source's entry and its backup, and deletes and creates the source's partition indexes.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use serde::Deserialize;
use serde_json::{Value, json};
use skein_model::data_plane::Failure;
use skein_model::hash::Hash256;
use skein_model::ids::TableName;
use skein_model::round::backup_name;
use skein_model::shown::shortened;
use uuid::Uuid;

use super::GlueEntries;
use super::names::{WholeEntry, input_of};
use crate::glue::marks::{PartitionIndexes, PartitionWrite};
use crate::glue::{ALREADY_EXISTS, NOT_FOUND, SHOWN_CHARS};

const PARTITION_INPUT: [&str; 5] = ["Values", "LastAccessTime", "StorageDescriptor", "Parameters", "LastAnalyzedTime"];
const BATCH_DELETE: &str = "BatchDeletePartition";
/// Glue's limits.
const PARTITIONS_PER_CALL: usize = 100;
const DELETIONS_PER_CALL: usize = 25;
const MAX_COPY_PASSES: usize = 5;
/// How long one try waits for Glue's work on indexes.
const INDEX_WAIT: Duration = Duration::from_secs(300);
/// The limits of the pause between two listings of the indexes.
const SHORTEST_PAUSE: Duration = Duration::from_millis(50);
const LONGEST_PAUSE: Duration = Duration::from_secs(5);
/// Glue's answer while it works on an index of the table.
const INDEX_CONFLICT: &str = "ConflictException";

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct PartitionIndex {
    pub(super) index_name: String,
    keys: Vec<IndexKey>,
    index_status: IndexStatus,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct IndexKey {
    name: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
enum IndexStatus {
    Creating,
    Active,
    Deleting,
    Failed,
}

impl PartitionIndex {
    pub(super) fn is_being_built(&self) -> bool {
        self.index_status == IndexStatus::Creating
    }

    /// Its name and keys, unless it is being deleted.
    pub(super) fn definition(&self) -> Option<(String, Vec<String>)> {
        let keys = self.keys.iter().map(|key| key.name.clone());
        (self.index_status != IndexStatus::Deleting).then(|| (self.index_name.clone(), keys.collect()))
    }
}

/// The entry that gets partitions. The source gets those of the backup, and the others get those of the source.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum CopyInto {
    Draft,
    Backup,
    Source,
}

/// The hash of each partition, by its values. Partitions themselves are not held, since each repeats the table's columns.
pub(super) type PartitionHashes = HashMap<Value, Hash256>;

/// One copy of partitions between two entries.
struct PartitionCopy {
    id: Uuid,
    into: CopyInto,
    from: TableName,
    to: TableName,
    /// The last item that Glue has refused.
    last_error: Option<String>,
}

impl PartitionCopy {
    /// Further partitions may stay in the source, where they may be late writes.
    fn is_complete(&self, wanted: &PartitionHashes, present: &PartitionHashes) -> bool {
        let has_all = wanted.iter().all(|(values, hash)| present.get(values) == Some(hash));
        has_all && (self.into == CopyInto::Source || present.len() == wanted.len())
    }
}

/// The items that wait for one batch operation.
struct PartitionBatch {
    operation: &'static str,
    field: &'static str,
    items: Vec<Value>,
}

impl PartitionBatch {
    fn write_of(&self, item: &Value) -> PartitionWrite {
        let partition = item.get("PartitionInput").unwrap_or(item);
        (partition["Values"].clone(), (self.operation != BATCH_DELETE).then(|| fingerprint(partition).first_word()))
    }
}

/// Glue returns parameters in any order.
fn fingerprint(partition: &Value) -> Hash256 {
    let mut content = Value::Array(vec![partition["StorageDescriptor"].clone(), partition["Parameters"].clone()]);
    content.sort_all_objects();
    Hash256::of(content.to_string().as_bytes())
}

impl GlueEntries<'_> {
    /// Ends only when a listing shows each partition in its new place, because a batch succeeds even if its items fail.
    /// Only a draft may lack the partitions that writers add meanwhile. Any other copy ends with a pass that finds no difference.
    pub(super) fn copy_partitions(&self, into: CopyInto) -> Result<PartitionHashes, Failure> {
        let source = self.request.dataset.clone();
        let backup = backup_name(&source);
        let (from, to) = if into == CopyInto::Source { (backup, source) } else { (source, backup) };
        let mut copy = PartitionCopy { id: Uuid::new_v4(), into, from, to, last_error: None };
        let mut present = self.partition_hashes(&copy.to)?;
        for _ in 0..MAX_COPY_PASSES {
            let wanted = self.copy_differing(&mut copy, &present)?;
            if copy.is_complete(&wanted, &present) {
                return Ok(wanted);
            }
            if into == CopyInto::Draft {
                self.mark_batch(copy.id, None)?;
            }
            present = self.partition_hashes(&copy.to)?;
            if into == CopyInto::Draft && copy.is_complete(&wanted, &present) {
                return Ok(wanted);
            }
        }
        let PartitionCopy { from, to, last_error, .. } = copy;
        let cause = last_error.map(|error| format!(": {}", shortened(&error, SHOWN_CHARS))).unwrap_or_default();
        Err(self.unfinished(&format!("the partitions of {to} still differ from those of {from}{cause}")))
    }

    fn partition_hashes(&self, name: &TableName) -> Result<PartitionHashes, Failure> {
        let mut hashes = PartitionHashes::new();
        self.glue.partitions_as(name, |found: Value| {
            let partition = input_of(found, &PARTITION_INPUT);
            hashes.insert(partition["Values"].clone(), fingerprint(&partition));
        })?;
        Ok(hashes)
    }

    /// Sends the differences from the `present` partitions, and returns those that it has listed.
    fn copy_differing(&self, copy: &mut PartitionCopy, present: &PartitionHashes) -> Result<PartitionHashes, Failure> {
        let PartitionCopy { id, into, from, to, last_error } = copy;
        let mut send = |batch: &mut PartitionBatch| -> Result<(), Failure> {
            let items = std::mem::take(&mut batch.items);
            if items.is_empty() {
                return Ok(());
            }
            if *into == CopyInto::Draft {
                self.mark_batch(*id, Some(items.iter().map(|item| batch.write_of(item)).collect()))?;
            }
            self.cancel.check()?;
            let mut body = json!({ "DatabaseName": to.database, "TableName": to.table });
            body[batch.field] = items.into();
            let answer: Value = self.glue.call(batch.operation, body)?;
            if let Some(error) = answer["Errors"].get(0) {
                *last_error = Some(error.to_string());
            }
            Ok(())
        };
        let mut new =
            PartitionBatch { operation: "BatchCreatePartition", field: "PartitionInputList", items: Vec::new() };
        let mut changed = PartitionBatch { operation: "BatchUpdatePartition", field: "Entries", items: Vec::new() };
        let mut wanted = PartitionHashes::new();
        let mut sent: Result<(), Failure> = Ok(());
        self.glue.partitions_as(from, |found: Value| {
            let partition = input_of(found, &PARTITION_INPUT);
            let hash = fingerprint(&partition);
            wanted.insert(partition["Values"].clone(), hash);
            let (batch, item) = match present.get(&partition["Values"]) {
                _ if sent.is_err() => return,
                Some(known) if *known == hash => return,
                Some(_) => {
                    (&mut changed, json!({ "PartitionValueList": partition["Values"], "PartitionInput": partition }))
                }
                None => (&mut new, partition),
            };
            batch.items.push(item);
            if batch.items.len() == PARTITIONS_PER_CALL {
                sent = send(batch);
            }
        })?;
        sent?;
        send(&mut new)?;
        send(&mut changed)?;
        let stale = present.keys().filter(|values| !wanted.contains_key(values));
        let stale: Vec<Value> = stale.map(|values| json!({ "Values": values })).collect();
        if *into != CopyInto::Source && !stale.is_empty() {
            // The delayed update of an earlier try may have replaced the source, whose listing then proves nothing.
            if !self.entry(from)?.is_some_and(|source| source.is_partitioned()) {
                return Err(self.unfinished("its entry was replaced while the partitions were listed"));
            }
            for items in stale.chunks(DELETIONS_PER_CALL).map(<[Value]>::to_vec) {
                send(&mut PartitionBatch { operation: BATCH_DELETE, field: "PartitionsToDelete", items })?;
            }
        }
        Ok(wanted)
    }

    fn index_request(&self) -> Value {
        json!({ "DatabaseName": self.request.dataset.database, "TableName": self.request.dataset.table })
    }

    /// The source's indexes. Glue also lists those that it failed to build, which do not exist.
    pub(super) fn indexes(&self, source: &WholeEntry) -> Result<Vec<PartitionIndex>, Failure> {
        let mut indexes = Vec::new();
        if source.is_partitioned() {
            self.glue.pages("GetPartitionIndexes", self.index_request(), |page: Vec<PartitionIndex>| {
                indexes.extend(page.into_iter().filter(|index| index.index_status != IndexStatus::Failed));
                true
            })?;
        }
        Ok(indexes)
    }

    pub(super) fn delete_indexes(&self, source: &WholeEntry, saved: &PartitionIndexes) -> Result<(), Failure> {
        self.poll_indexes(source, |present| {
            for index in present.iter().filter(|index| index.index_status == IndexStatus::Active) {
                if !saved.contains_key(&index.index_name) {
                    return Err(self.unfinished(&format!("it has got the new partition index {}", index.index_name)));
                }
                self.change_index("DeletePartitionIndex", "IndexName", json!(index.index_name))?;
            }
            Ok(present.is_empty())
        })
    }

    /// Ends when Glue has begun to build the last one. The table can be used meanwhile.
    pub(super) fn create_indexes(&self, source: &WholeEntry, saved: &PartitionIndexes) -> Result<(), Failure> {
        for (name, keys) in saved {
            self.poll_indexes(source, |present| {
                if let Some(index) = present.iter().find(|index| index.index_name == *name) {
                    return Ok(index.index_status != IndexStatus::Deleting);
                }
                if present.iter().any(|index| index.index_status != IndexStatus::Active) {
                    return Ok(false);
                }
                self.change_index("CreatePartitionIndex", "PartitionIndex", json!({ "IndexName": name, "Keys": keys }))
            })?;
        }
        Ok(())
    }

    /// Says whether Glue has accepted the change. Otherwise the indexes have changed since they were listed.
    fn change_index(&self, operation: &'static str, field: &str, value: Value) -> Result<bool, Failure> {
        self.cancel.check()?;
        let mut body = self.index_request();
        body[field] = value;
        match self.glue.call::<Value>(operation, body) {
            Ok(_) => Ok(true),
            Err(error) if [INDEX_CONFLICT, ALREADY_EXISTS, NOT_FOUND].iter().any(|name| error.is(name)) => Ok(false),
            Err(error) => Err(error.into()),
        }
    }

    /// Lists the indexes until `step` says that it is done.
    fn poll_indexes(
        &self,
        source: &WholeEntry,
        step: impl Fn(&[PartitionIndex]) -> Result<bool, Failure>,
    ) -> Result<(), Failure> {
        let began = Instant::now();
        while !step(&self.indexes(source)?)? {
            std::thread::sleep((began.elapsed() / 4).clamp(SHORTEST_PAUSE, LONGEST_PAUSE));
            self.cancel.check()?;
            if began.elapsed() > INDEX_WAIT {
                return Err(self.unfinished("Glue is still building or deleting one of its partition indexes"));
            }
        }
        Ok(())
    }
}
