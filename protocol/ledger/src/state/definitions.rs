//! Compares a member with the fleet's definitions, and puts a difference into words.

use std::collections::BTreeSet;

use skein_model::defects::{self, Defect};
use skein_model::ids::NodeId;
use skein_model::problem::{Code, Problem};
use skein_wire::Format;

use super::State;
use crate::definitions::{Definition, Definitions, Identification, Mismatch, Shared, counts};
use crate::fold::Fold;
use crate::members::{Member, Standing};

impl State {
    /// The fleet's connections and masking keys.
    #[must_use]
    pub fn definitions(&self) -> &Definitions {
        &self.definitions
    }

    /// Whether the fleet has definitions, and another member from which `node` could differ.
    #[must_use]
    pub fn is_bound_by_definitions(&self, node: NodeId) -> bool {
        self.format() >= Format::DEFINITIONS
            && self.members.values().any(|member| member.node != node && counts(member))
            && !defects::is(Defect::DifferenceIgnored)
    }

    /// Why `node` may not use `item`. An item that no member has is no mismatch: the work itself fails, and names it.
    #[must_use]
    pub fn mismatch(&self, node: NodeId, item: &Shared) -> Option<Mismatch> {
        if !self.is_bound_by_definitions(node) {
            return None;
        }
        if !self.member(node).is_some_and(|member| self.has_declared(member)) {
            return Some(Mismatch::Pending);
        }
        let Some(agreed) = self.definitions.agreed().get(item) else {
            let is_declared = self.members.keys().any(|node| self.definitions.declared_by(*node, item).is_some());
            return self.awaits_declarations(item).or(is_declared.then_some(Mismatch::NoMajority));
        };
        let Some(own) = self.definitions.declared_by(node, item) else { return Some(Mismatch::Missing) };
        if own.settings != agreed.settings {
            return Some(Mismatch::Settings(own.settings.differences(&agreed.settings)));
        }
        if self.is_identity_disputed(item, agreed) {
            return Some(Mismatch::NoMajority);
        }
        match (&own.identity, agreed.identity.known()) {
            (Identification::Pending, _) => Some(Mismatch::Pending),
            (Identification::Known(own), Some(agreed)) => {
                own.conflict(agreed).map(|place| Mismatch::OtherData(place.to_owned()))
            }
            (Identification::Known(_), None) => self.awaits_declarations(item).or(Some(Mismatch::NoMajority)),
            (Identification::Failed, _) if self.is_identified(item, agreed) => Some(Mismatch::Unidentified),
            // A connection that no node reaches has an outage, which its jobs report.
            (Identification::Failed, _) => self.awaits_declarations(item),
        }
    }

    /// Every way in which `node` is known to differ.
    #[must_use]
    pub fn mismatches(&self, node: NodeId) -> Vec<(Shared, Mismatch)> {
        let Some(own) = self.definitions.declaration(node) else { return Vec::new() };
        let items: BTreeSet<&Shared> = own.items.keys().chain(self.definitions.agreed().keys()).collect();
        let found = items.into_iter().filter_map(|item| Some((item.clone(), self.mismatch(node, item)?)));
        found.filter(|(_, mismatch)| *mismatch != Mismatch::Pending).collect()
    }

    /// Whether a majority finds the same other storage. Either side may have the stale mount, so neither may work. A host that
    /// finds nothing has only lost its mount.
    fn is_identity_disputed(&self, item: &Shared, agreed: &Definition) -> bool {
        let Some(present) = agreed.identity.known() else { return false };
        let mut others = Vec::new();
        for member in self.counted_members() {
            if let Some(declared) = self.definitions.declared_by(member.node, item)
                && let Some(identity) = declared.identity.known()
                && let Some(place) = identity.conflict(present)
                && declared.settings == agreed.settings
                && identity.paths.get(place).is_none_or(|path| !path.is_unused)
            {
                others.push(identity);
            }
        }
        let size = self.counted_members().count();
        others.iter().any(|one| 2 * others.iter().filter(|other| other.conflict(one).is_none()).count() > size)
    }

    /// Refuses a step that cannot be undone while half of the members or more contradict a definition, which may be the wrong one.
    ///
    /// # Errors
    /// The difference of one of these members.
    pub fn check_undisputed(&self, item: &Shared) -> Result<(), Problem> {
        let mut differing = Vec::new();
        for member in self.counted_members() {
            if let Some(mismatch @ (Mismatch::Settings(_) | Mismatch::OtherData(_))) = self.mismatch(member.node, item)
            {
                differing.push((member.node, mismatch));
            }
        }
        let size = self.counted_members().count();
        match differing.first() {
            Some((node, mismatch)) if 2 * differing.len() >= size => {
                let problem = self.mismatch_problem(*node, item, mismatch);
                let why = format!("it is different on {} of {size} nodes; {}", differing.len(), problem.why);
                Err(Problem { why, next: "make all nodes agree first".to_owned(), ..problem })
            }
            _ => Ok(()),
        }
    }

    fn counted_members(&self) -> impl Iterator<Item = &Member> {
        self.members.values().filter(|member| counts(member))
    }

    fn has_declared(&self, member: &Member) -> bool {
        self.definitions.declaration(member.node).is_some_and(|declaration| declaration.session == member.session)
    }

    fn awaits_declarations(&self, item: &Shared) -> Option<Mismatch> {
        let is_awaited = |member: &Member| {
            let declared = self.definitions.declared_by(member.node, item);
            !self.has_declared(member) || declared.is_some_and(|one| one.identity == Identification::Pending)
        };
        self.active().any(is_awaited).then_some(Mismatch::Pending)
    }

    fn is_identified(&self, item: &Shared, agreed: &Definition) -> bool {
        let mut declared = self.active().filter_map(|member| self.definitions.declared_by(member.node, item));
        declared.any(|one| one.settings == agreed.settings && one.identity.known().is_some())
    }

    /// Names the node, the difference and the remedy.
    #[must_use]
    pub fn mismatch_problem(&self, node: NodeId, item: &Shared, mismatch: &Mismatch) -> Problem {
        const RESTART: &str =
            "correct the node's configuration and restart it; an intended change takes effect when every node has it";
        let name = self.node_label(node);
        let (why, next) = match mismatch {
            Mismatch::Pending => {
                let why = format!("node {name} has not yet compared {item} with the other nodes");
                return Problem::new(Code::NoSession, item.to_string(), why, "try again, or ask another node");
            }
            Mismatch::Missing => (format!("node {name} lacks {item}"), RESTART),
            Mismatch::NoMajority => (
                format!("the nodes disagree about {item}: {}", self.disagreement(node, item)),
                "give every node the same settings and mounts, and restart those whose configuration you change",
            ),
            Mismatch::Settings(keys) => {
                let keys: Vec<String> = keys.iter().map(|key| key.describe("the fleet")).collect();
                (format!("node {name} differs in {item}: {}", keys.join("; ")), RESTART)
            }
            Mismatch::OtherData(place) => (
                format!("node {name} sees other data than the fleet at {place} of {item}"),
                "give every node the same storage there; a local path must be a shared mount",
            ),
            Mismatch::Unidentified => (
                format!("node {name} cannot reach the storage or the catalog of {item}"),
                "run `skein connections check` to see why",
            ),
        };
        let mut next = next.to_owned();
        if let Some(absent) = self.members.values().find(|member| counts(member) && member.standing != Standing::Active)
        {
            let absent = self.node_label(absent.node);
            next = format!(
                "{next}. Node {absent} is down and still counts: start it, or remove it with `skein node remove`"
            );
        }
        Problem::new(Code::ConnectionUnknown, item.to_string(), why, next)
    }

    /// The first difference between `node` and another member.
    fn disagreement(&self, node: NodeId, item: &Shared) -> String {
        let name = format!("node {}", self.node_label(node));
        let Some(own) = self.definitions.declared_by(node, item) else { return format!("{name} lacks it") };
        for member in self.members.values().filter(|member| member.node != node && counts(member)) {
            let other_name = format!("node {}", self.node_label(member.node));
            let Some(other) = self.definitions.declared_by(member.node, item) else {
                return format!("{name} has it, and {other_name} does not");
            };
            if let Some(key) = own.settings.differences(&other.settings).first() {
                return format!("on {name}, {}", key.describe(&other_name));
            }
            let Some(identity) = other.identity.known() else { return format!("{other_name} cannot reach it") };
            if let Some(place) = own.identity.known().and_then(|own| own.conflict(identity)) {
                return format!("{name} and {other_name} see different data at {place}");
            }
        }
        "the nodes see different data".to_owned()
    }
}
