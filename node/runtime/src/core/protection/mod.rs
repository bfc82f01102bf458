//! Brings plans before the ledger's protections of sources. The decision is [`State::restrictions`].

pub mod values;

use std::borrow::Borrow;
use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::entry::FoundSources;
use skein_ledger::protection::{Concealment, HiddenColumn, Protection, SourceReader, SourceTable, SourceUse};
use skein_ledger::{Entry, Migration, Phase, State};
use skein_model::connection::is_object;
use skein_model::hash::Hash256;
use skein_model::ids::TableName;
use skein_model::plan::{Origin, Plan, PlanKind};
use skein_model::problem::{Code, Problem};
use skein_model::round::{LocationKey, original_name};
use skein_model::source::SourceFiles;
use skein_node_cluster::ledger::Ledger;
use skein_planner::withheld::Withheld;
use skein_policy::Policy;
use skein_policy::rules::exception::is_part_of;

use super::{Core, DocumentError};

const PLANS_PER_ENTRY: usize = 100;
/// Most lists of files whose places are cached.
const CACHED_LISTINGS: usize = 4_096;

/// The restrictions that the protections of a plan's sources put on its trials and readers.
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
    pub async fn source_use(&self, policy: &Policy, plan: &Plan) -> Result<SourceUse, DocumentError> {
        Ok(source_use(policy, plan, self.source_tables(plan).await?))
    }

    async fn source_tables(&self, plan: &Plan) -> Result<Vec<SourceTable>, DocumentError> {
        let mut tables = Vec::new();
        for source in plan.sources() {
            let key = |place: &str| key_of(self.resolved(&source.connection, place).as_deref().unwrap_or(place));
            let mut table = SourceTable::named(source.connection.clone(), original_name(&source.dataset));
            table.location = (!source.location.is_empty()).then(|| key(&source.location));
            // On a disk, any file or folder may be a link.
            if source.location.starts_with('/') || source.files.has_files_outside(&source.location) {
                let places = self.outside_places(&source.location, &source.files).await?;
                let keys = places.iter().map(|place| if place.starts_with('/') { key_of(place) } else { key(place) });
                table.add_places(keys);
            }
            tables.push(table);
        }
        Ok(tables)
    }

    /// The result is cached, because every request for a document of a plan needs it, and it costs a system call for each file.
    async fn outside_places(&self, location: &str, files: &SourceFiles) -> Result<BTreeSet<String>, DocumentError> {
        let listing = Hash256::of_document(&(location, files)).expect("a list of files has a JSON form");
        if let Some(known) = self.outside_places.lock().get(&listing) {
            return Ok(known.clone());
        }
        let mut files = files.clone();
        self.load_files(&mut files).await?;
        let disk = self.env.files.clone();
        let location = location.to_owned();
        let places = self.compute(move || places_of(&files, &location, |path| disk.resolve_given(path))).await?;
        let mut cache = self.outside_places.lock();
        if cache.len() >= CACHED_LISTINGS {
            cache.clear();
        }
        cache.insert(listing, places.clone());
        Ok(places)
    }

    /// Records the protections of the plans that an upgrade or a new mask has left unread, so that [`own_masks`] has them.
    pub async fn find_all_sources(&self) -> Result<(), DocumentError> {
        self.ledger.require_upgrade().await?;
        while !Box::pin(self.find_sources()).await? {}
        Ok(())
    }

    /// Records the masks of the ledger named `origin`. Its table names mean nothing here.
    pub async fn inherit_masks(&self, origin: &str, mut masks: Vec<Protection>) -> Result<(), DocumentError> {
        for mask in &mut masks {
            mask.source.connection = format!("{INHERITED}{origin}").as_str().into();
        }
        for part in masks.chunks(PLANS_PER_ENTRY) {
            if !self.ledger.read(|state| part.iter().all(|mask| state.protections().knows(mask))) {
                self.record(Entry::MasksInherited(part.to_vec())).await?;
            }
        }
        Ok(())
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
        if self.ledger.read(|state| state.protections().all().is_empty()) {
            return Ok(restricted);
        }
        let source = Box::pin(self.source_use(policy, plan)).await?;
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
    pub async fn find_sources(&self) -> Result<bool, DocumentError> {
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

    async fn plan_with_tables(&self, hash: Hash256) -> Result<(Plan, Vec<SourceTable>), DocumentError> {
        let plan = self.document("the plan", hash).await?;
        let tables = self.source_tables(&plan).await?;
        Ok((plan, tables))
    }

    async fn sources_of(&self, migration: &Migration) -> Result<FoundSources, DocumentError> {
        let mut plan = None;
        let summary = migration.table_plan().or(migration.first_plan());
        if let Some(summary) = summary {
            match self.plan_with_tables(summary.hash).await {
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
            Some((plan, tables)) => source_use(policy, plan, tables.clone()),
            None => {
                let table = |name: &TableName| SourceTable::named(policy.spec.source.connection.clone(), name.clone());
                SourceUse::new(policy, &migration.dataset, migration.datasets().map(table).collect(), None)
            }
        };
        let reads_rows = plan.as_ref().is_some_and(|(plan, _)| {
            matches!(plan.kind(), PlanKind::FirstCopy | PlanKind::Comparison(_) | PlanKind::Update(_))
        });
        let mut in_force = in_force.as_deref().map(source_use);
        let was_never_recorded = summary.is_some_and(|summary| summary.source.is_none());
        if was_never_recorded
            && migration.committed_at.is_some()
            && let Some((found, (plan, _))) = in_force.as_mut().zip(plan.as_ref())
        {
            add_masks_of_plan(plan, &mut found.columns.hidden);
        }
        Ok(FoundSources {
            migration: migration.id,
            version,
            in_force,
            planned: planned.as_deref().filter(|_| reads_rows).map(source_use),
        })
    }
}

/// Begins the name of the connection under which another ledger's masks are recorded.
const INHERITED: &str = "ledger-";

/// The masks that a ledger's own plans have recorded, for [`Core::inherit_masks`] of another. `None` while it has plans that a node
/// must still read for their sources.
#[must_use]
pub fn own_masks(ledger: &Ledger<State>) -> Option<Vec<Protection>> {
    ledger.read(|state| {
        let protections = state.protections();
        let is_read = state.migrations().is_empty() || ledger.is_upgraded() && protections.unread().is_empty();
        let is_own = |one: &&Protection| one.columns.is_some() && !one.source.connection.0.starts_with(INHERITED);
        is_read.then(|| protections.all().iter().filter(is_own).cloned().collect())
    })
}

fn source_use(policy: &Policy, plan: &Plan, tables: Vec<SourceTable>) -> SourceUse {
    let names = plan.source.columns.iter().map(|column| &column.name).chain(&plan.source.reading.dropped);
    let names: Vec<&str> = names.map(String::as_str).collect();
    SourceUse {
        changes_schema: plan.round().is_some_and(|round| round.changes_schema),
        ..SourceUse::new(policy, &original_name(&plan.source.dataset), tables, Some(&names))
    }
}

/// Adds the masks of a plan that its policy no longer has. One that cannot be told from its expression counts as the strongest.
fn add_masks_of_plan(plan: &Plan, hidden: &mut Vec<HiddenColumn>) {
    for column in &plan.target.columns {
        let Origin::Computed { sql, replaces: Some(source) } = &column.origin else { continue };
        if !plan.masking.hides(source) || hidden.iter().any(|one| one.is_masked() && is_part_of(&one.path, source)) {
            continue;
        }
        let mask = plan.masking.name_of(source, sql).unwrap_or_default();
        let with = match mask.split_once(' ').unwrap_or((&mask, "")) {
            ("hash", _) => Concealment::Hash,
            ("keyedHash", _) => Concealment::KeyedHash,
            ("keepLast", last) => last.parse().map_or(Concealment::Redact, Concealment::KeepLast),
            _ => Concealment::Redact,
        };
        hidden.push(HiddenColumn { path: source.clone(), with, is_present: true });
    }
}

fn key_of(place: &str) -> String {
    Borrow::<str>::borrow(&LocationKey::of(place)).to_owned()
}

/// The folders of those `files` that are stored outside `location`, and the files outside it that links lead to.
fn places_of(files: &SourceFiles, location: &str, follow_links: impl Fn(&str) -> String) -> BTreeSet<String> {
    let real = |path: &str| if path.starts_with('/') { follow_links(path) } else { path.to_owned() };
    let own = key_of(&real(location));
    let mut places = BTreeSet::new();
    for file in files {
        let is_absolute = file.path.starts_with('/') || is_object(&file.path);
        let path = if is_absolute { file.path } else { format!("{location}/{}", file.path) };
        let found = real(&path);
        if !key_of(&found).starts_with(&own) {
            let folder = found.rsplit_once('/').filter(|_| found == path).map(|(folder, _)| folder.to_owned());
            places.insert(folder.unwrap_or(found));
        }
    }
    places
}
