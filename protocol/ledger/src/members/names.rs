//! Shows the nodes in recorded sentences by their names.
//!
//! The ledger records a node's number, because a name can change. Only text on its way to a person is rewritten.

use skein_model::ids::NodeId;

/// Replaces each number that follows the word "node" in `text` by its `label`.
pub fn with_labels(text: &str, label: impl Fn(NodeId) -> String) -> String {
    let mut parts = text.split("node ");
    let mut shown = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (word, rest) = part.split_at(part.find(|c: char| !c.is_alphanumeric() && c != '-').unwrap_or(part.len()));
        shown.push_str("node ");
        shown.push_str(&word.parse().map_or_else(|_| word.to_owned(), |number| label(NodeId(number))));
        shown.push_str(rest);
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_numbers_of_nodes_are_replaced() {
        let shown = |text: &str| with_labels(text, |node| format!("n{node}"));
        assert_eq!(shown("batch 7 moved to node 7, from node 12"), "batch 7 moved to node n7, from node n12");
        assert_eq!(shown("node 7f3a and node 7-b are a node each"), "node 7f3a and node 7-b are a node each");
    }
}
