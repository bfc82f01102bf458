//! The kind of table that a plan writes to, and the facts that follow from it.
//!
//! Most callers need only the facts. To them, a new table is one that the migration found without a head and without files, and
//! to which it appends.

use super::{ChangeMode, PlannedChange};
use crate::ids::{ConnectionName, MigrationId, Run, TableName};
use crate::partitioning::{PartitionField, Transform};
use crate::plan::{Plan, PlanTarget};
use crate::round::{HANDOVER_PROPERTY, HANDOVER_REVERTED, HANDOVER_TAG, Ownership, TargetFile, TargetHead};

pub(crate) const KEEPS_NAME: &str = "a merge, or a table that existed before, keeps its name";
pub(crate) const HAS_OTHER_ROWS: &str = "also has the rows of other tables: say which of them are meant";
/// The table's owner holds the results of all batches at once, so a plain copy of more files gets no sums of single files.
const MAX_SUMMED_FILES: usize = 10_000;

/// The kind of a migration's target. The first plan chooses it, and every round keeps it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Target<'a> {
    /// Skein writes the table's first metadata file, and registers it under a free name.
    New,
    /// The catalog chooses the location. It creates an empty table before the first batch, and the first commit fills it.
    Placed,
    /// The table existed before, and others may commit to it at any time.
    Existing(&'a PlannedChange),
}

impl Target<'_> {
    /// The harm that wrong rules could do to rows that are not the migration's.
    #[must_use]
    pub fn risk(self) -> Option<&'static str> {
        match self {
            Self::New | Self::Placed => None,
            Self::Existing(_) => Some("The rows go into a table that exists, where they may replace others."),
        }
    }

    pub(crate) fn obstacle_to_rename(self) -> Option<&'static str> {
        match self {
            Self::New | Self::Placed => None,
            Self::Existing(_) => Some(KEEPS_NAME),
        }
    }

    pub(crate) fn obstacle_to_queries(self) -> Option<&'static str> {
        match self {
            Self::New | Self::Placed => None,
            Self::Existing(_) => Some(HAS_OTHER_ROWS),
        }
    }

    pub(crate) fn max_summed_files(self) -> usize {
        match self {
            Self::New | Self::Placed => MAX_SUMMED_FILES,
            Self::Existing(_) => usize::MAX,
        }
    }

    /// The effect of the first commit on the table, as OpenLineage names it. Added rows have no name there.
    #[must_use]
    pub fn effect_of_commit(self) -> Option<&'static str> {
        match self {
            Self::New | Self::Placed => Some("CREATE"),
            Self::Existing(change) => (change.mode != ChangeMode::Append).then_some("OVERWRITE"),
        }
    }

    /// The same of the rollback.
    #[must_use]
    pub fn effect_of_undo(self) -> &'static str {
        match self {
            Self::New | Self::Placed => "DROP",
            Self::Existing(_) => "OVERWRITE",
        }
    }
}

impl Plan {
    /// The kind of its target.
    #[must_use]
    pub fn target_kind(&self) -> Target<'_> {
        match &self.change {
            Some(change) => Target::Existing(change),
            None if is_placed(&self.target.location) => Target::Placed,
            None => Target::New,
        }
    }

    /// The `ifExists` that it follows. A plan has none if its migration has created the table.
    #[must_use]
    pub fn change_mode(&self) -> Option<ChangeMode> {
        self.change.as_ref().map(|change| change.mode)
    }

    /// How its rows enter the table.
    #[must_use]
    pub fn write_mode(&self) -> ChangeMode {
        self.change_mode().unwrap_or(ChangeMode::Append)
    }

    /// Its change, if that is an upsert.
    #[must_use]
    pub fn upsert(&self) -> Option<&PlannedChange> {
        self.change.as_deref().filter(|change| change.mode == ChangeMode::Upsert)
    }

    /// The state in which it found a table of other writers.
    #[must_use]
    pub fn found_head(&self) -> Option<&TargetHead> {
        self.change.as_ref().map(|change| &change.base)
    }

    /// The [data files](PlannedChange::files) that it found there.
    #[must_use]
    pub fn found_files(&self) -> &[TargetFile] {
        self.change.as_ref().map_or(&[], |change| &change.files)
    }

    /// The migration that created `table`, if its rows are among those that this plan has found.
    #[must_use]
    pub fn found_creator(&self, table: &Ownership) -> Option<MigrationId> {
        self.found_head().and(table.creator())
    }

    /// The state that its commit builds on. The first copy into a new table has none.
    #[must_use]
    pub fn base(&self) -> Option<&TargetHead> {
        self.round().map(|round| &round.base).or(self.found_head())
    }

    /// The partition fields that the policy has chosen. An existing table keeps its own.
    #[must_use]
    pub fn chosen_partitioning(&self) -> &[PartitionField] {
        if self.change.is_none() { &self.target.partitioning } else { &[] }
    }

    /// The partitioning that it gives the target, unless that is by the source's partition columns.
    #[must_use]
    pub fn repartitioning(&self) -> Option<&[PartitionField]> {
        let keys = self.source.partition_columns();
        let before = keys.map(|column| (&column.name, Transform::Identity));
        let after = self.target.partitioning.iter().map(|field| (&field.column, field.transform));
        (self.change.is_none() && !before.eq(after)).then_some(self.target.partitioning.as_slice())
    }

    /// The [written tables](Self::written_tables) that its migration creates.
    pub fn own_tables(&self) -> impl Iterator<Item = &PlanTarget> {
        self.written_tables().filter(|table| self.change.is_none() || table.name != self.target.name)
    }

    /// Its change without anything that follows from the files that the table had.
    #[must_use]
    pub fn bare_change(&self) -> Option<Box<PlannedChange>> {
        let PlannedChange { mode, base, .. } = self.change.as_deref()?;
        Some(Box::new(PlannedChange {
            mode: *mode,
            base: TargetHead::of_table(base.uuid),
            files: Vec::new(),
            table: None,
        }))
    }

    /// Makes a round's change build on `base`.
    pub fn rebase(&mut self, base: &TargetHead) {
        if let Some(change) = &mut self.change {
            change.base = base.clone();
        }
    }

    /// Takes the kind of target from the migration's `first` plan, unless it has a change of its own.
    pub fn inherit_target(&mut self, first: &Self) {
        if self.change.is_none() {
            self.change.clone_from(&first.change);
        }
    }

    /// Whether it copies files of its own target, as [`Self::of_target`] does.
    #[must_use]
    pub fn is_rewrite(&self) -> bool {
        self.target.existing.is_some() && self.change.is_none()
    }
}

/// The property that records a hand-over. In a table that existed before, each migration, the `guest`, has its own.
#[must_use]
pub fn handover_property(guest: Option<MigrationId>) -> String {
    guest.map_or_else(|| HANDOVER_PROPERTY.to_owned(), |migration| format!("{HANDOVER_PROPERTY}.{migration}"))
}

impl Ownership {
    /// The run that handed it over, unless the table shows a revert. 0 if it has only the tag, as before format 8.
    #[must_use]
    pub fn handed_over(&self, guest: Option<MigrationId>) -> Option<Run> {
        match self.properties.get(&handover_property(guest)).map(String::as_str) {
            Some(HANDOVER_REVERTED) => None,
            // No recorded revert is later than a run that cannot be read.
            Some(run) => Some(Run(run.parse().unwrap_or(u32::MAX))),
            None => (guest.is_none() && self.refs.contains_key(HANDOVER_TAG)).then_some(Run(0)),
        }
    }
}

pub(crate) const SCHEME: &str = "catalog://";

/// The location that plans give such a table. The data plane replaces it by the real one whenever it writes.
#[must_use]
pub fn placed_location(connection: &ConnectionName, name: &TableName) -> String {
    format!("{SCHEME}{connection}/{name}")
}

/// Whether `location` is a [`placed_location`].
#[must_use]
pub fn is_placed(location: &str) -> bool {
    location.starts_with(SCHEME)
}
