//! How far a table has come on its way from a policy to its retirement.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use skein_ledger::consumers::{UseStanding, VIEWS_REPOSITORY};
use skein_ledger::tasks::{Comparison, Depth};
use skein_ledger::{Migration, Phase, State};
use skein_model::ids::{PolicyName, TableName};
use skein_model::named_enum;

named_enum! {
    /// The furthest step of the programme that a table has reached.
    pub enum TableStage {
        /// A policy selects it, and it is not published.
        Planned = "planned",
        /// It is published.
        Copied = "copied",
        /// It equalled its source at the last poll, sync or verification.
        InStep = "in-step",
        /// It is in step, and the recorded scans found no code that still needs its source.
        ConsumersMoved = "consumers-moved",
        /// Its writers own it.
        HandedOver = "handed-over",
        /// Its source is retired.
        Retired = "retired",
    }
}

impl TableStage {
    /// In words.
    #[must_use]
    pub fn name(self) -> String {
        let name = match self {
            Self::Planned => "planned",
            Self::Copied => "published",
            Self::InStep => "in sync",
            Self::ConsumersMoved => "consumers moved",
            Self::HandedOver => "cut over",
            Self::Retired => "retired",
        };
        name.to_owned()
    }
}

pub(crate) fn is_in_step(migration: &Migration) -> bool {
    let Some(following) = migration.following.as_deref().filter(|_| migration.phase == Phase::Committed) else {
        return false;
    };
    let lag = &following.lag;
    lag.as_of > 0
        && lag.behind == 0
        && lag.problem.is_none()
        && migration.held() == 0
        && !is_doubted(migration)
        && following.left_out.is_none()
}

/// The last verification, unless a round has changed the table since.
pub(crate) fn current_verdict(table: &Migration) -> Option<(Comparison, Depth)> {
    let following = table.following.as_deref()?;
    let last = following.verified.as_ref().filter(|last| last.rounds == following.rounds)?;
    Some((last.result, last.depth))
}

pub(crate) fn is_doubted(table: &Migration) -> bool {
    current_verdict(table).is_some_and(|(result, _)| result > Comparison::Behind)
}

pub(crate) fn is_verified(table: &Migration) -> bool {
    matches!(current_verdict(table), Some((Comparison::Equal, Depth::Full | Depth::Final)))
}

/// The recorded scans of a policy's consumers. They are indexed at the first question, so keep one for all tables of a policy.
#[derive(Debug)]
pub struct PolicyScans<'a> {
    state: &'a State,
    policy: &'a PolicyName,
    unmoved: OnceCell<BTreeMap<&'a TableName, UnmovedUses>>,
}

/// The kinds of code that still use a source table.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct UnmovedUses {
    pub(crate) has_writers: bool,
    pub(crate) has_readers: bool,
    pub(crate) has_differences: bool,
}

impl<'a> PolicyScans<'a> {
    /// The scans of a policy.
    #[must_use]
    pub fn of(state: &'a State, policy: &'a PolicyName) -> Self {
        Self { state, policy, unmoved: OnceCell::new() }
    }

    /// The stage of one of the policy's migrations. A comparison has none, nor has one that was cancelled or superseded.
    #[must_use]
    pub fn stage(&self, migration: &Migration) -> Option<TableStage> {
        (is_counted(self.state, migration) && !migration.compares).then(|| match migration.handover() {
            Some(handover) if handover.retired.is_some() => TableStage::Retired,
            Some(_) => TableStage::HandedOver,
            None if !migration.is_published() => TableStage::Planned,
            None if !is_in_step(migration) => TableStage::Copied,
            None if self.show_no_use_of(migration) => TableStage::ConsumersMoved,
            None => TableStage::InStep,
        })
    }

    /// Whether a table counts as "consumers moved". A cut-over is no evidence of that, so later stages need the scans too.
    #[must_use]
    pub fn have_consumers_moved(&self, migration: &Migration) -> bool {
        self.stage(migration) >= Some(TableStage::ConsumersMoved) && self.show_no_use_of(migration)
    }

    /// Whether the scans show code that still writes the source of a published table which Skein looks after.
    #[must_use]
    pub fn has_unmoved_writers(&self, table: &Migration) -> bool {
        let is_included = table.left_out().is_none() || table.is_handed_over();
        table.is_published() && is_included && !table.has_retired_source() && self.unmoved(table).has_writers
    }

    fn show_no_use_of(&self, migration: &Migration) -> bool {
        self.cover(migration) && self.unmoved(migration) == UnmovedUses::default()
    }

    /// Whether there are scans, and each has looked for this table and understood all files.
    pub(crate) fn cover(&self, migration: &Migration) -> bool {
        let mut scans =
            self.state.repositories(self.policy).filter(|one| one.repository != VIEWS_REPOSITORY).peekable();
        let since = migration.created_at.max(migration.rules_changed_at());
        scans.peek().is_some() && scans.all(|one| one.scan.unread_files == 0 && one.at_millis >= since)
    }

    pub(crate) fn unmoved(&self, migration: &Migration) -> UnmovedUses {
        let all = self.unmoved.get_or_init(|| {
            let mut all: BTreeMap<&TableName, UnmovedUses> = BTreeMap::new();
            let consumers = self.state.repositories(self.policy).flat_map(|one| &one.scan.consumers);
            for consumer in consumers.filter(|consumer| !consumer.has_moved()) {
                let uses = all.entry(&consumer.table).or_default();
                uses.has_writers |= consumer.writes;
                uses.has_readers |= !consumer.writes;
                uses.has_differences |= consumer.standing() == UseStanding::Differs;
            }
            all
        });
        let own = || migration.datasets().filter_map(|table| all.get(table));
        UnmovedUses {
            has_writers: own().any(|uses| uses.has_writers),
            has_readers: own().any(|uses| uses.has_readers),
            has_differences: own().any(|uses| uses.has_differences),
        }
    }
}

/// Whether a migration belongs to the programme.
pub(crate) fn is_counted(state: &State, migration: &Migration) -> bool {
    migration.phase != Phase::Cancelled && !state.is_superseded(migration)
}

/// The source that a table was proved to equal. Every verdict of equality takes these words, so that none leaves out a window.
pub(crate) fn proved_source(window: Option<&str>) -> String {
    skein_model::source::with_window(if window.is_some() { "a part of its source" } else { "its source" }, window)
}
