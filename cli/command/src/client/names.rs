//! Nodes by their names: people see and type names, the API knows ids.

use anyhow::{Result, bail};
use itertools::Itertools;
use skein_ledger::Standing;
use skein_ledger::members::names::with_labels;
use skein_model::ids::NodeId;
use skein_protocol::api::{FleetView, NodeRow, join_values, split_values};

use crate::client::Client;
use crate::output::{note, one_line};

impl Client {
    /// The fleet as the asked node sees it.
    pub(crate) fn fleet(&self) -> Result<FleetView> {
        self.get("/v1/fleet", &[])
    }
}

/// The names of a fleet's nodes.
#[derive(Debug, Default)]
pub(crate) struct Names(Vec<Named>);

#[derive(Debug)]
struct Named {
    node: NodeId,
    name: String,
    removed: bool,
}

impl Names {
    pub(crate) fn of(rows: &[NodeRow]) -> Self {
        let named = |row: &NodeRow| {
            Some(Named { node: row.node, name: row.name.clone()?, removed: row.standing == Standing::Removed })
        };
        Self(rows.iter().filter_map(named).collect())
    }

    /// For showing: what has been answered is still shown, with ids, if the names cannot be had.
    pub(crate) fn get(client: &Client) -> Self {
        client.fleet().map(|view| Self::of(&view.nodes)).unwrap_or_else(|error| {
            note!("nodes are shown by their ids: {error:#}");
            Self::default()
        })
    }

    /// A node's name if that leads back to it, else its id.
    pub(crate) fn label(&self, node: NodeId) -> String {
        let named = self.0.iter().find(|named| named.node == node);
        let unique = named.filter(|named| self.nodes(&named.name) == [node]);
        unique.map_or_else(|| node.to_string(), |named| one_line(&named.name))
    }

    /// A recorded sentence, with labels in place of the numbers of its nodes.
    pub(crate) fn in_text(&self, text: &str) -> String {
        with_labels(text, |node| self.label(node))
    }

    /// Several labels, comma-separated.
    pub(crate) fn labels(&self, nodes: &[NodeId]) -> String {
        nodes.iter().map(|node| self.label(*node)).join(", ")
    }

    /// A machine that came back as another node has the name of the one that was removed.
    fn nodes(&self, name: &str) -> Vec<NodeId> {
        let all = || self.0.iter().filter(move |named| named.name == name);
        let has_member = all().any(|named| !named.removed);
        all().filter(|named| !(has_member && named.removed)).map(|named| named.node).collect()
    }

    /// The id for a name; anything else, such as an id or an address, as it is.
    fn id(&self, given: &str) -> Result<String> {
        match self.nodes(given).as_slice() {
            _ if is_id(given) => Ok(given.to_owned()),
            [] => Ok(given.to_owned()),
            [node] => Ok(node.to_string()),
            several => {
                bail!("several nodes have the name {given:?}\nnext: name one by its id: {}", self.labels(several))
            }
        }
    }
}

fn is_id(given: &str) -> bool {
    given.parse::<u64>().is_ok()
}

/// What the API takes for a node that a person named.
pub(crate) fn resolve(client: &Client, given: &str) -> Result<String> {
    if is_id(given) { Ok(given.to_owned()) } else { Names::of(&client.fleet()?.nodes).id(given) }
}

/// The same for the comma-separated values of a filter.
pub(crate) fn resolve_all(client: &Client, given: &str) -> Result<String> {
    let ids: Vec<String> = split_values(given).iter().map(|one| resolve(client, one)).collect::<Result<_>>()?;
    Ok(join_values(&ids))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(all: &[(u64, &str, bool)]) -> Names {
        Names(
            all.iter().map(|&(node, name, removed)| Named { node: NodeId(node), name: name.into(), removed }).collect(),
        )
    }

    #[test]
    fn a_name_leads_to_the_member_that_has_it_and_not_to_one_that_was_removed() {
        let names = names(&[(1, "north", true), (2, "north", false), (3, "south", true)]);
        let ids = ["north", "south", "1", "10.0.0.1:7401"].map(|given| names.id(given).unwrap());
        assert_eq!(ids, ["2", "3", "1", "10.0.0.1:7401"]);
        assert_eq!(names.labels(&[1, 2, 3, 4].map(NodeId)), "1, north, south, 4");
    }

    #[test]
    fn a_name_that_two_members_have_is_refused_with_their_ids() {
        let error = names(&[(1, "north", false), (2, "north", false)]).id("north").unwrap_err().to_string();
        assert!(error.ends_with("by its id: 1, 2"), "{error}");
    }
}
