//! Derives the definitions from the declarations. A first definition needs a majority of the members; a change needs all of them.
//!
//! For example, A, B and C have no `writerTimeZone`. A and then B restart with one. Both now differ from the definition, so C does
//! the connection's work. While C restarts, its last declaration still counts, and the work waits. Once C declares the zone too, the
//! definition changes, and all three match it. At no time do two nodes work with different zones.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::connection::StorageIdentity;
use skein_model::ids::NodeId;

use super::{Declaration, Definition, Definitions, Identification, Shared, counts};
use crate::members::Member;

impl Definitions {
    pub(crate) fn declare(&mut self, node: NodeId, declaration: Declaration) {
        self.declared.insert(node, declaration);
    }

    /// Updates the definitions after a change of declarations or members, and returns whether any has changed.
    pub(crate) fn settle(&mut self, members: &BTreeMap<NodeId, Member>) -> bool {
        self.declared.retain(|node, _| members.get(node).is_some_and(counts));
        let size = members.values().filter(|member| counts(member)).count();
        let have_all_declared = size > 0 && self.declared.len() == size;
        let declared_items = self.declared.values().flat_map(|declaration| declaration.items.keys());
        let items: BTreeSet<&Shared> = declared_items.chain(self.agreed.keys()).collect();
        let mut agreed = BTreeMap::new();
        for item in items {
            let declared: Vec<&Definition> = self.declared.values().filter_map(|one| one.items.get(item)).collect();
            if declared.is_empty() && have_all_declared {
                continue;
            }
            if let Some(mut definition) = agree_on_settings(self.agreed.get(item), &declared, size) {
                agree_on_identity(&mut definition, &declared, size);
                agreed.insert(item.clone(), definition);
            }
        }
        let has_changed = agreed != self.agreed;
        self.agreed = agreed;
        has_changed
    }
}

fn majority(size: usize) -> usize {
    size / 2 + 1
}

fn agree_on_settings(present: Option<&Definition>, declared: &[&Definition], size: usize) -> Option<Definition> {
    let needed = if present.is_some() { size } else { majority(size) };
    for candidate in declared {
        let is_new = present.is_none_or(|present| present.settings != candidate.settings);
        if is_new && declared.iter().filter(|other| other.settings == candidate.settings).count() >= needed {
            return Some(Definition { settings: candidate.settings.clone(), identity: Identification::Pending });
        }
    }
    present.cloned()
}

/// An identity that only adds detail, as after a lake's first write, is no change and needs a majority.
fn agree_on_identity(definition: &mut Definition, declared: &[&Definition], size: usize) {
    let with_same_settings = declared.iter().filter(|one| one.settings == definition.settings);
    let identities: Vec<&StorageIdentity> = with_same_settings.filter_map(|one| one.identity.known()).collect();
    for &candidate in &identities {
        let confirming = identities.iter().filter(|other| other.conflict(candidate).is_none());
        let is_agreed = match definition.identity.known() {
            Some(present) if present.conflict(candidate).is_some() => {
                confirming.filter(|other| other.conflict(present).is_some()).count() == size
            }
            Some(present) if present.detail() >= candidate.detail() => false,
            _ => confirming.filter(|other| other.detail() >= candidate.detail()).count() >= majority(size),
        };
        if is_agreed {
            definition.identity = Identification::Known(candidate.clone());
        }
    }
}
