//! What of an event somebody sees: the migrations of its own teams, those that it asked for, and no number that tells of others.

use std::collections::BTreeSet;

use skein_ledger::access::Rights;
use skein_ledger::{Phase, State};
use skein_model::ids::{MigrationId, PolicyName};
use skein_model::shown;

use super::{Happened, Part};
use crate::api::{Event, EventKind, EventMigration, SHOWN_MIGRATIONS};

/// Which events are wanted.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Selection {
    /// Those of this policy.
    pub policy: Option<PolicyName>,
    /// Those of this migration.
    pub migration: Option<MigrationId>,
    /// Those of these kinds; none: all.
    pub kinds: BTreeSet<EventKind>,
}

impl Selection {
    /// Whether what belongs to no policy is wanted, too.
    fn wants_nodes(&self) -> bool {
        self.policy.is_none() && self.migration.is_none()
    }
}

impl Happened {
    /// Whether there is anything in it for somebody with these rights who wants `selection`.
    #[must_use]
    pub fn concerns(&self, state: &State, rights: &Rights, selection: &Selection) -> bool {
        if !selection.kinds.is_empty() && !selection.kinds.contains(&self.kind) {
            return false;
        }
        if self.is_about_nodes() && selection.wants_nodes() {
            return true;
        }
        self.visible(state, rights, selection).any(|part| match selection.migration {
            Some(wanted) => part.migrations.iter().any(|(id, _)| *id == wanted),
            None => true,
        })
    }

    /// The event as somebody with these rights sees it who wants `selection`; none if there is nothing in it.
    #[must_use]
    pub fn seen(&self, state: &State, rights: &Rights, selection: &Selection) -> Option<Event> {
        if !self.concerns(state, rights, selection) {
            return None;
        }
        let parts: Vec<&Part> = self.visible(state, rights, selection).collect();
        let all = || {
            let each = parts.iter().flat_map(|part| &part.migrations);
            each.filter(|(id, _)| selection.migration.is_none_or(|wanted| wanted == *id))
        };
        let shown = |(id, phase): &(MigrationId, Phase)| {
            let dataset = state.migration(*id)?.dataset.clone();
            Some(EventMigration { id: *id, dataset, phase: *phase })
        };
        let migrations: Vec<EventMigration> = all().take(SHOWN_MIGRATIONS).filter_map(shown).collect();
        let policy = match parts.as_slice() {
            [one] => Some(one.policy.clone()),
            _ => None,
        };
        let count = all().count() as u64;
        Some(Event {
            index: self.index,
            at_millis: self.at_millis,
            actor: self.actor.clone(),
            kind: self.kind,
            what: self.sentence(state, policy.as_ref(), &migrations, count),
            policy,
            migrations,
            migrations_count: count,
            nodes: self.nodes.clone(),
            transfer: self.transfer,
        })
    }

    /// It is worth telling without any migration.
    fn is_about_nodes(&self) -> bool {
        !self.nodes.is_empty() && self.transfer.is_none()
    }

    fn visible<'a>(
        &'a self,
        state: &'a State,
        rights: &'a Rights,
        selection: &'a Selection,
    ) -> impl Iterator<Item = &'a Part> {
        let covered = |part: &&Part| {
            rights.teams.is_none()
                || state.policies().get(&part.policy).is_some_and(|record| rights.cover(&record.policy.owner))
        };
        let wanted = |part: &&Part| selection.policy.as_ref().is_none_or(|policy| *policy == part.policy);
        self.parts.iter().filter(wanted).filter(covered)
    }

    fn sentence(
        &self,
        state: &State,
        policy: Option<&PolicyName>,
        migrations: &[EventMigration],
        count: u64,
    ) -> String {
        let detail = state.with_node_names(&self.detail);
        if self.is_about_nodes() {
            let nodes: Vec<String> = self.nodes.iter().map(|node| state.node_label(*node)).collect();
            let (word, nodes) = (if nodes.len() == 1 { "node" } else { "nodes" }, nodes.join(", "));
            let concerned = match count {
                0 => String::new(),
                _ => format!("; this concerns {}", shown::counted(count, "migration")),
            };
            return format!("{word} {nodes}: {detail}{concerned}");
        }
        match (self.kind, policy, migrations) {
            (EventKind::PolicyApplied, Some(policy), _) => format!("policy {policy}: {detail}"),
            (_, _, [one]) if count == 1 => format!("{}: {detail}", one.dataset),
            _ => format!("{} migrations: {detail}", shown::number(count)),
        }
    }
}
