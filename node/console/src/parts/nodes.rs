//! What pages call nodes.

use std::collections::BTreeMap;

use maud::{Markup, html};
use skein_model::ids::NodeId;
use skein_node_api::Api;

/// The names of the fleet's members.
pub(crate) struct NodeNames(BTreeMap<NodeId, String>);

impl NodeNames {
    pub(crate) fn read(api: &Api) -> Self {
        Self(
            api.core.ledger.read(|state| state.members().keys().map(|node| (*node, state.node_label(*node))).collect()),
        )
    }

    /// A node's name, or else its number.
    pub(crate) fn of(&self, node: NodeId) -> String {
        self.0.get(&node).cloned().unwrap_or_else(|| node.to_string())
    }

    /// The same for a node's number as a filter has it.
    pub(crate) fn of_text(&self, number: &str) -> String {
        number.parse().map_or_else(|_| number.to_owned(), |number| self.of(NodeId(number)))
    }

    /// The name, which leads to the node's page.
    pub(crate) fn link(&self, node: NodeId) -> Markup {
        html! { a href={ "/console/nodes/" (node) } { (self.of(node)) } }
    }
}
