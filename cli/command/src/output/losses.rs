//! Prints one question for each kind of loss, however many tables have it.

use std::collections::BTreeMap;

use skein_model::ids::TableName;
use skein_model::loss::{LossKind, LossQuestion};
use skein_model::problem::{Code, Problem};
use skein_protocol::programme::InboxItem;

use super::{counted, field, fitted, one_line, some_of};

const KEY_WIDTH: usize = 13;

fn block(heading: &str, example: &str, kind: LossKind, how_to_accept: &str) -> String {
    fitted(&format!("\n{}: {}\n", Code::LossNotAccepted, one_line(heading)))
        + &field("  why", KEY_WIDTH, example)
        + &field("  to keep", KEY_WIDTH, kind.how_to_keep())
        + &field("  to accept", KEY_WIDTH, how_to_accept)
}

/// The questions among the inbox items of a node.
pub(crate) fn losses_of_policies(items: &[InboxItem]) -> Vec<String> {
    let mut blocks = Vec::new();
    for item in items {
        let (Some(loss), Some(example)) = (item.loss, &item.example) else { continue };
        let why = format!("{}: {}", example.dataset, example.why.as_deref().unwrap_or_default());
        let mut how = format!("add {} to `spec.accept` of policy {}, and apply it", loss.answer, item.policy);
        if items.iter().any(|other| other.policy == item.policy && other.is_about_pending_version()) {
            how += ". If its pending version has that answer, approve the version";
        }
        blocks.push(block(&item.summary, &why, loss.answer.kind, &how));
    }
    blocks
}

/// The questions among the problems of the named tables of `skein copy`.
pub(crate) fn losses_of_copy<'a>(tables: impl IntoIterator<Item = (&'a TableName, &'a Problem)>) -> String {
    let mut by_kind: BTreeMap<LossKind, (LossQuestion, Vec<&TableName>, &Problem)> = BTreeMap::new();
    for (name, problem) in tables {
        for question in LossQuestion::of(problem) {
            let uncounted = LossQuestion { count: 0, ..*question };
            let (all, names, _) = by_kind.entry(question.answer.kind).or_insert((uncounted, Vec::new(), problem));
            *all = all.joined(*question);
            names.push(name);
        }
    }
    let mut text = String::new();
    for (kind, (loss, names, example)) in by_kind {
        let heading = format!("{} would lose {loss}: {}", counted(names.len() as u64, "table"), some_of(&names));
        let how = format!("run the same command with --accept {}", loss.answer);
        text += &block(&heading, &format!("{}: {}", names[0], example.why), kind, &how);
    }
    text
}
