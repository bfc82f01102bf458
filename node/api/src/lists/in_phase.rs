//! Migrations of one phase that wait for people: plans to approve, failures to look at.
//!
//! In: a filter, a caller's rights. Out: what it selects, in the order of lists, whole or by pages. There are few beside all
//! migrations, so each is looked at. Not here: lists of all migrations (`listing`).

use std::collections::BTreeSet;

use skein_ledger::access::Rights;
use skein_ledger::cause::Cause;
use skein_ledger::policies::PolicyRecord;
use skein_ledger::{Migration, Phase, State};
use skein_model::ids::{Generation, MigrationId, PolicyName, TableName};
use skein_model::problem::Code;
use skein_protocol::api::{ApprovalFilter, Page, QuarantineFilter};
use skein_protocol::search::Search;

use super::merging::key;
use crate::error::ApiError;
use crate::request::paging;
use crate::request::visibility::{awaits, sees_policy};

/// A place in the order.
type Place = (TableName, Generation, MigrationId);

/// A filter that was understood.
#[derive(Debug)]
pub struct InPhase {
    phase: Phase,
    policy: Option<PolicyName>,
    labels: Vec<(String, String)>,
    words: Vec<Search>,
    codes: BTreeSet<Code>,
    /// The key of a cause.
    cause: Option<String>,
    limit: usize,
    after: Option<Place>,
    /// Whose migrations the caller sees.
    rights: Rights,
}

impl InPhase {
    /// Plans that wait for an approval. Their pages are in another order.
    pub(crate) fn waiting(filter: &ApprovalFilter, rights: &Rights) -> Result<Self, ApiError> {
        let ApprovalFilter { policy, label, text, .. } = filter.clone();
        let same = QuarantineFilter { policy, label, text, ..QuarantineFilter::default() };
        Ok(Self { phase: Phase::Approval, ..Self::quarantined(&same, rights)? })
    }

    /// What failed for good.
    pub fn quarantined(filter: &QuarantineFilter, rights: &Rights) -> Result<Self, ApiError> {
        let codes = filter.code.as_deref().unwrap_or_default().split(',').map(str::trim);
        Ok(Self {
            phase: Phase::Quarantined,
            policy: filter.policy.clone(),
            labels: paging::labels(filter.label.as_deref())?,
            words: Search::words(filter.text.as_deref()),
            codes: codes.filter(|text| !text.is_empty()).map(code).collect::<Result<_, _>>()?,
            cause: filter.cause.clone().filter(|cause| !cause.is_empty()),
            limit: paging::limit(filter.limit)?,
            after: paging::place(filter.cursor.as_deref(), place)?,
            rights: rights.clone(),
        })
    }

    /// Everything that is selected, on all pages, in order.
    pub fn all<'a>(&self, state: &'a State) -> Vec<&'a Migration> {
        let matching =
            |migration: &&Migration| state.record_of(migration).is_some_and(|record| self.matches(record, migration));
        let mut all: Vec<&Migration> = state.in_phase(self.phase).filter(matching).collect();
        all.sort_unstable_by(|one, other| key(one).cmp(&key(other)));
        all
    }

    /// The page that is wanted, each item in the form that `row` gives it.
    pub fn page<R>(&self, state: &State, row: impl Fn(&Migration) -> R) -> Page<R> {
        paging::page(
            &self.all(state),
            self.limit,
            |one| self.after.as_ref().is_some_and(|(dataset, generation, id)| key(one) <= (dataset, *generation, *id)),
            |one| format!("{}\n{}\n{}", one.generation, one.id, one.dataset),
            |one| row(one),
        )
    }

    /// Whether the filter selects a migration, whatever its phase.
    pub(crate) fn matches(&self, record: &PolicyRecord, migration: &Migration) -> bool {
        let problem = migration.problem.as_deref();
        (sees_policy(&self.rights, record) || awaits(&self.rights, migration))
            && self.policy.as_ref().is_none_or(|policy| *policy == migration.policy)
            && self.labels.iter().all(|label| record.policy.labels.contains(label))
            && (self.codes.is_empty() || problem.is_some_and(|problem| self.codes.contains(&problem.code)))
            && self.words.iter().all(|word| names(migration, word))
            && self.cause.as_ref().is_none_or(|key| problem.is_some_and(|problem| Cause::of(problem).key() == *key))
    }
}

/// Whether a word is in one of a migration's names or in its problem's code.
fn names(migration: &Migration, word: &Search) -> bool {
    word.finds(&migration.dataset.to_string())
        || word.finds(&migration.target.to_string())
        || word.finds(&migration.policy.0)
        || migration.problem.as_ref().is_some_and(|problem| word.finds(problem.code.as_str()))
}

fn code(text: &str) -> Result<Code, ApiError> {
    let known = Code::ALL.iter().copied().find(|code| code.as_str().eq_ignore_ascii_case(text));
    known.ok_or_else(|| paging::wrong("code", format!("{text:?} is not a code"), "`skein docs errors` lists the codes"))
}

fn place(plain: &str) -> Option<Place> {
    let mut parts = plain.splitn(3, '\n');
    let (generation, id, dataset) = (parts.next()?, parts.next()?, parts.next()?);
    Some((dataset.parse().ok()?, Generation(generation.parse().ok()?), id.parse().ok()?))
}
