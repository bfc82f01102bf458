//! Sums judgements up, so that an overview of any number of tables stays short.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::cause::Cause;
use skein_model::ids::TableName;

use super::{Judge, Judgement};
use crate::api::{Condition, ConditionGroup};

/// The tables that a group names.
const NAMED: usize = 20;

/// Gathers tables by their condition and its cause.
#[derive(Debug, Default)]
pub struct ConditionGroups<'a>(BTreeMap<(Condition, Option<Cause>), Members<'a>>);

#[derive(Debug)]
struct Members<'a> {
    tables: u64,
    names: BTreeSet<&'a TableName>,
    first: Judgement<'a>,
}

impl<'a> ConditionGroups<'a> {
    /// Adds a table.
    pub fn add(&mut self, judged: &Judgement<'a>) {
        let key = (judged.condition, judged.problem.as_deref().map(Cause::of));
        let empty = || Members { tables: 0, names: BTreeSet::new(), first: judged.clone() };
        let members = self.0.entry(key).or_insert_with(empty);
        members.tables += 1;
        members.names.insert(&judged.table.dataset);
        if members.names.len() > NAMED {
            members.names.pop_last();
        }
        if judged.table.dataset < members.first.table.dataset {
            members.first = judged.clone();
        }
    }

    /// The groups, the most urgent and then the largest first.
    #[must_use]
    pub fn finish(self, judge: &Judge<'a>) -> Vec<ConditionGroup> {
        let mut groups = Vec::new();
        for Members { tables, names, first } in self.0.into_values() {
            let mut problem = first.problem.as_deref().cloned();
            if let Some(problem) = &mut problem {
                problem.what = judge.state.with_node_names(&problem.what);
                if let Some(number) = judge.fixes.ready_for(first.table) {
                    problem.next = format!("review the agent's fix, proposal {number}");
                }
            }
            let names = names.into_iter().cloned().collect();
            groups.push(ConditionGroup { condition: first.condition, tables, code: first.code(), names, problem });
        }
        groups.sort_by_key(|group| (group.condition, Reverse(group.tables)));
        groups
    }
}
