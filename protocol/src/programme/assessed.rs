//! The totals of assessments, which say how much there is before any policy selects it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::access::Rights;
use crate::access::tables::ConnectionRules;
use crate::assess::{Assessment, TableGroup, TableStatus};
use crate::ids::{ConnectionName, TableName};
use crate::ledger::{Answer, State};

/// The ledger keeps so many; the oldest go first.
const MAX_DATABASES: usize = 10_000;

/// One database at its last complete assessment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AssessedDatabase {
    /// The source connection.
    pub connection: ConnectionName,
    /// Its name.
    pub database: String,
    /// When it was assessed, milliseconds since 1970.
    pub at_millis: u64,
    /// Its tables, without views.
    pub tables: u64,
    /// Those that need a decision or are refused.
    pub held_up: u64,
    /// Bytes of their data files.
    pub bytes: u64,
}

impl AssessedDatabase {
    /// The totals of the databases that an assessment has seen whole.
    #[must_use]
    pub fn of(assessment: &Assessment, is_whole: impl Fn(&TableGroup) -> bool) -> Vec<Self> {
        let whole = assessment.databases.iter().filter(|group| is_whole(group)).take(MAX_DATABASES);
        let totals = whole.map(|group| Self {
            connection: assessment.connection.clone(),
            database: group.name.clone(),
            at_millis: assessment.at_millis,
            tables: group.tables - group.count(TableStatus::View),
            held_up: group.count(TableStatus::Decision) + group.count(TableStatus::Refused),
            bytes: group.bytes,
        });
        totals.collect()
    }

    /// Whether a caller may see every table of it. Only a pattern for all tables matches this name.
    #[must_use]
    pub fn is_shown(&self, rules: &ConnectionRules, rights: &Rights) -> bool {
        rules.show(rights, &TableName::new(&self.database, "\0".repeat(300)))
    }
}

impl State {
    /// The assessed databases, by connection and name.
    pub fn assessed(&self) -> impl Iterator<Item = &AssessedDatabase> {
        self.assessed.values()
    }
}

/// Applies [`crate::ledger::Entry::Assessed`].
pub(crate) fn record_assessment(state: &mut State, databases: &[AssessedDatabase]) -> Answer {
    state.assessed.extend(databases.iter().map(|one| ((one.connection.clone(), one.database.clone()), one.clone())));
    if state.assessed.len() > MAX_DATABASES {
        let mut all = Vec::from_iter(std::mem::take(&mut state.assessed));
        all.sort_by_key(|(_, one)| std::cmp::Reverse(one.at_millis));
        state.assessed.extend(all.into_iter().take(MAX_DATABASES));
    }
    Answer::Applied
}
