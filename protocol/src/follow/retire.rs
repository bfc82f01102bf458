//! The source of a table that was handed over: writes that came too late, and the statements that free its space.

use std::collections::BTreeSet;

use super::{SourceEntry, SourceListing, TableIndex};
use crate::api::{Retirement, partitions};
use crate::hash::Hash256;
use crate::ids::TableName;
use crate::inspection::DescribedBy;
use crate::problem::{Code, Problem};

/// Partitions that an alert names; further ones are counted.
const NAMED: usize = 20;

/// The fingerprint of the changes that a complete listing shows, and their problem. `None` if there are none.
#[must_use]
pub fn late_writes(index: &TableIndex, listing: &SourceListing) -> Option<(u64, Problem)> {
    let changed = Some(index.changed(listing)).filter(|changed| !changed.is_empty())?;
    let mut names: Vec<String> = changed.keys().take(NAMED).map(|partition| index.name(partition)).collect();
    names.extend((changed.len() > NAMED).then(|| format!("and {} more", changed.len() - NAMED)));
    let why = format!(
        "{} changed: {}. The new table does not have these changes",
        partitions(changed.len() as u64),
        names.join(", ")
    );
    let next = "move the job that writes it, and write those rows to the new table; then resume. Or run `skein cutover --revert`, \
                which copies them";
    let problem = Problem::new(Code::LateWrite, "the old table was written after the hand-over", why, next);
    Some((Hash256::of(format!("{changed:?}").as_bytes()).first_word() | 1, problem.of(&index.rules.source.dataset)))
}

/// What can be freed of a source that is now called `name`. Skein runs none of the statements.
#[must_use]
pub fn retirement(index: &TableIndex, listing: &SourceListing, name: &TableName, entry: SourceEntry) -> Retirement {
    let (source, target) = (&index.rules.source, &index.rules.target);
    let files = || listing.files.iter().chain(listing.acid.iter().flat_map(|acid| &acid.delete_files));
    let elsewhere = files().filter(|file| file.path.starts_with('/') || file.path.contains("://"));
    let mut folders: BTreeSet<&str> = elsewhere.filter_map(|file| Some(file.path.rsplit_once('/')?.0)).collect();
    folders.insert(source.location.trim_end_matches('/'));
    let plain = |location: &str| format!("{}/", location.trim_start_matches("file://"));
    folders.retain(|folder| !plain(&target.location).starts_with(&plain(folder)));

    let table = [&name.database, &name.table].map(|part| format!("`{}`", part.replace('`', "``"))).join(".");
    let (drop, commands) = match entry {
        _ if matches!(source.described_by, DescribedBy::Iceberg { .. }) => {
            (Some(format!("DROP TABLE {table} PURGE;")), Vec::new())
        }
        SourceEntry::OwnsFiles => (Some(format!("DROP TABLE {table};")), Vec::new()),
        entry => {
            let drop = (entry == SourceEntry::KeepsFiles).then(|| format!("DROP TABLE {table};"));
            (drop, folders.into_iter().map(removal).collect())
        }
    };
    let (count, bytes) = files().fold((0, 0), |(count, bytes), file| (count + 1, bytes + file.bytes));
    Retirement {
        dataset: source.dataset.clone(),
        files: count,
        bytes,
        drop,
        commands,
        shared_files: 0,
        retired_at: None,
        is_dropped: false,
    }
}

/// The shell command that removes a folder.
fn removal(folder: &str) -> String {
    let (program, folder) = match folder.split_once("://") {
        None => ("rm -r", folder.to_owned()),
        Some(("file", path)) => ("rm -r", path.to_owned()),
        Some(("s3" | "s3a" | "s3n", rest)) => ("aws s3 rm --recursive", format!("s3://{rest}/")),
        Some(("gs", _)) => ("gcloud storage rm --recursive", folder.to_owned()),
        Some(_) => ("hadoop fs -rm -r", folder.to_owned()),
    };
    format!("{program} '{}'", folder.replace('\'', r"'\''"))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_folder_stays_one_word_of_its_command() {
        assert_eq!(super::removal("/w/it's; x"), r"rm -r '/w/it'\''s; x'");
        assert_eq!(super::removal("s3a://b/t"), "aws s3 rm --recursive 's3://b/t/'");
    }
}
