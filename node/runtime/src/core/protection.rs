//! Brings plans before the ledger's protections of sources. The decision is [`State::restrictions`].

use std::borrow::Borrow;
use std::collections::BTreeMap;

use skein_ledger::entry::FoundSources;
use skein_ledger::protection::{SourceReader, SourceTable, SourceUse};
use skein_ledger::{Entry, Migration, Phase, State};
use skein_model::ids::TableName;
use skein_model::lifecycle::{LocationKey, original_name};
use skein_model::plan::{Plan, PlanKind};
use skein_model::problem::{Code, Problem};
use skein_planner::withheld::Withheld;
use skein_policy::Policy;
use skein_policy::rules::exception::is_part_of;

use super::{Core, DocumentError};

const PLANS_PER_ENTRY: usize = 100;

/// What the protections of its sources keep from those who try or inspect a plan.
#[derive(Debug, Default)]
pub struct Restricted {
    /// The columns whose values must not be shown.
    pub withheld: Withheld,
    /// Whether another policy hides columns of the source.
    pub is_foreign: bool,
    /// Present if the plan's rules must not be tried on rows, because that would test a hidden column for values.
    pub refusal: Option<Problem>,
    /// The teams whose approval the plan needs, each with the reason.
    pub questions: BTreeMap<String, String>,
}

impl Core {
    /// The sources of `plan`, and what `policy` does with their columns.
    pub(crate) fn source_use(&self, policy: &Policy, plan: &Plan) -> SourceUse {
        let mut tables = Vec::new();
        for source in plan.sources() {
            let location = self.resolved(&source.connection, &source.location);
            let location = location.as_ref().unwrap_or(&source.location);
            tables.push(SourceTable {
                connection: source.connection.clone(),
                dataset: original_name(&source.dataset),
                location: (!location.is_empty()).then(|| Borrow::<str>::borrow(&LocationKey::of(location)).to_owned()),
            });
        }
        let names = plan.source.columns.iter().map(|column| &column.name).chain(&plan.source.reading.dropped);
        let names: Vec<&str> = names.map(String::as_str).collect();
        SourceUse {
            changes_schema: plan.round().is_some_and(|round| round.changes_schema),
            ..SourceUse::new(policy, &original_name(&plan.source.dataset), tables, Some(&names))
        }
    }

    /// Applies the protections of its sources to a plan under `policy`, which may be a draft.
    pub async fn restricted(&self, policy: &Policy, plan: &Plan) -> Result<Restricted, DocumentError> {
        let mut restricted = Restricted::default();
        // The protections of an earlier release are recorded when its last node is upgraded.
        if !self.ledger.is_upgraded() {
            restricted.withheld = Withheld::everything(plan);
            return Ok(restricted);
        }
        while !Box::pin(self.find_sources()).await? {}
        let source = self.source_use(policy, plan);
        self.ledger.read(|state| {
            let migration = self.running_under(state, policy, &source);
            let reader = SourceReader {
                policy: &policy.metadata.name,
                team: &policy.metadata.owner,
                source: &source,
                migration,
            };
            for restriction in state.restrictions(reader) {
                if restriction.needs_approval {
                    let team = restriction.protection.team.clone();
                    restricted.questions.entry(team).or_insert_with(|| restriction.question(reader.policy));
                }
                let Some(columns) = &restriction.protection.columns else { continue };
                restricted.is_foreign |= restriction.protection.policy != *reader.policy;
                let has = |path: &str| plan.source.columns.iter().any(|column| is_part_of(path, &column.name));
                // Another table over the same files has its own names for the columns.
                let is_renamed = columns.names != source.columns.names
                    || restriction.exposed.iter().any(|column| column.is_present && !has(&column.path));
                let paths: Vec<&str> = restriction.exposed.iter().map(|column| column.path.as_str()).collect();
                let withheld = if is_renamed { Withheld::everything(plan) } else { Withheld::of_paths(&paths, plan) };
                restricted.withheld.unite(withheld);
                let has_tests = !source.columns.uses.is_empty() || !source.columns.checked.is_empty();
                if restriction.is_probed || is_renamed && has_tests {
                    let team = &restriction.protection.team;
                    let why = format!("its rules would test values that team {team} hides ({})", paths.join(", "));
                    let next =
                        format!("apply the policy and have team {team} approve it, or try the rules with `examples`");
                    let what = format!("the rows of {}", restriction.dataset);
                    restricted.refusal = Some(Problem::new(Code::Forbidden, what, why, next));
                }
            }
        });
        Ok(restricted)
    }

    /// The table's migration, if `policy` is the version in force and no plan of that migration waits for an approval.
    fn running_under<'a>(&self, state: &'a State, policy: &Policy, source: &SourceUse) -> Option<&'a Migration> {
        let in_force = self.parsed_policy(state.policies().get(&policy.metadata.name)?)?;
        state.named(&source.tables.first()?.dataset).find(|one| {
            let has_passed = one.is_settled() || one.table_plan().is_some() && one.phase.is_active();
            one.policy == policy.metadata.name
                && has_passed
                && one.phase != Phase::Approval
                && in_force.spec == policy.spec
        })
    }

    /// Records the sources of some migrations that the ledger asks for. Returns true if it has asked for none.
    pub(crate) async fn find_sources(&self) -> Result<bool, DocumentError> {
        let unread: Vec<Migration> = self.ledger.read(|state| {
            let mut all: Vec<&Migration> =
                state.protections().unread().iter().filter_map(|id| state.migration(*id)).collect();
            // The team that has published its masks first decides about a source.
            all.sort_by_key(|one| (one.committed_at.unwrap_or(u64::MAX), one.created_at));
            all.into_iter().take(PLANS_PER_ENTRY).cloned().collect()
        });
        let mut found = Vec::new();
        for migration in &unread {
            found.push(self.sources_of(migration).await?);
        }
        if !found.is_empty() {
            self.record(Entry::SourcesFound(found)).await?;
        }
        Ok(unread.is_empty())
    }

    async fn sources_of(&self, migration: &Migration) -> Result<FoundSources, DocumentError> {
        let mut plan: Option<Plan> = None;
        if let Some(summary) = migration.table_plan().or(migration.first_plan()) {
            match self.document("the plan", summary.hash).await {
                Ok(stored) => plan = Some(stored),
                // One lost plan must not stop the work of all teams.
                Err(DocumentError::Bad(problem)) => tracing::warn!(%problem, "a source is known only by its name"),
                Err(error) => return Err(error),
            }
        }
        let (version, in_force, planned) = self.ledger.read(|state| match state.record_of(migration) {
            Some(record) => {
                (record.policy.hash, self.parsed_policy(record), self.parsed_version(record.version_of(migration)))
            }
            None => Default::default(),
        });
        let source_use = |policy: &Policy| match &plan {
            Some(plan) => self.source_use(policy, plan),
            None => {
                let connection = &policy.spec.source.connection;
                let table = |name: &TableName| SourceTable {
                    connection: connection.clone(),
                    dataset: name.clone(),
                    location: None,
                };
                SourceUse::new(policy, &migration.dataset, migration.datasets().map(table).collect(), None)
            }
        };
        let reads_rows = plan.as_ref().is_some_and(|plan| {
            matches!(plan.kind(), PlanKind::FirstCopy | PlanKind::Comparison(_) | PlanKind::Update(_))
        });
        Ok(FoundSources {
            migration: migration.id,
            version,
            in_force: in_force.as_deref().map(source_use),
            planned: planned.as_deref().filter(|_| reads_rows).map(source_use),
        })
    }
}
