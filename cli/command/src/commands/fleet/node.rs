//! `node`: the nodes of the fleet.

use anyhow::Result;
use skein_ledger::Standing;
use skein_protocol::api::{DrainRequest, NodeDetail, NodeRow, encoded};

use crate::args::NodeCommand;
use crate::client::Client;
use crate::client::names::{self, Names};
use crate::commands::migrations::list;
use crate::input::require_consent;
use crate::output::{self, Table, Tone, note};

const NODE_LINES: usize = 24;

pub(crate) fn run(client: &Client, command: &NodeCommand) -> Result<()> {
    match command {
        NodeCommand::List { all } => {
            let mut rows = client.fleet()?.nodes;
            rows.retain(|row| *all || row.standing != Standing::Removed);
            if !output::document(&rows)? {
                output::print(&table(&rows, true))?;
            }
        }
        NodeCommand::Show { node } => {
            let detail: NodeDetail = client.get(&path(client, node)?, &[])?;
            if !output::document(&detail)? {
                output::print(&text(&detail))?;
                for cause in client.fleet()?.causes.iter().filter(|cause| cause.node == Some(detail.row.node)) {
                    output::verdict(Tone::Attention, &cause.summary)?;
                }
                if detail.row.is_silent() {
                    let purpose = "start skein-node on its machine again; only if it will never be back, remove it";
                    output::next(purpose, &["node", "remove", node]);
                }
            }
        }
        NodeCommand::Drain { node, cancel, reason } => {
            let request = DrainRequest { cancel: *cancel, reason: reason.clone() };
            let row: NodeRow = client.post(&format!("{}/drain", path(client, node)?), &request)?;
            if !output::document(&row)? {
                let said = if *cancel { "takes work again" } else { "hands its work over" };
                note!("node {} {said}", title(&row));
                output::next("see what it owns", &["node", "show", node]);
            }
        }
        NodeCommand::Remove { node, reason, yes } => return remove(client, node, reason, *yes),
    }
    Ok(())
}

fn path(client: &Client, node: &str) -> Result<String> {
    Ok(format!("/v1/nodes/{}", encoded(&names::resolve(client, node)?)))
}

/// Its name, or else its id.
pub(crate) fn title(row: &NodeRow) -> String {
    row.name.as_deref().map_or_else(|| row.node.to_string(), output::one_line)
}

fn remove(client: &Client, node: &str, reason: &str, yes: bool) -> Result<()> {
    let detail: NodeDetail = client.get(&path(client, node)?, &[])?;
    let row = &detail.row;
    output::tell(&table(std::slice::from_ref(row), true));
    let question = format!(
        "remove node {} for good? It is {} and owns {}; it can only come back as a new node.",
        title(row),
        row.standing_word(),
        output::counted(row.owned.into(), "migration")
    );
    require_consent(&question, yes)?;
    let row: NodeRow = client.delete(&format!("/v1/nodes/{}", row.node), &[("reason", reason.to_owned())])?;
    if !output::document(&row)? {
        note!("node {} is removed", title(&row));
    }
    Ok(())
}

/// One line for each node.
pub(crate) fn table(rows: &[NodeRow], addresses: bool) -> String {
    let names = Names::of(rows);
    let mut table = Table::new(&[
        "NODE",
        "STANDING",
        "ROLE",
        ">SLOTS",
        "??>BACKLOG",
        "?>OWNED",
        "???>UNSTARTED",
        "??ZONE",
        "???VERSION",
        ">HEARD",
        "ADDRESS",
        "??API",
    ]);
    let mut rows = Vec::from_iter(rows);
    rows.sort_by_key(|row| (!row.is_silent(), row.name.clone()));
    // A fleet that scales has removed hundreds of these.
    for row in rows.into_iter().filter(|row| row.machine.is_none() || row.standing != Standing::Removed) {
        table.row(&[
            &names.label(row.node),
            &output::standing(row),
            &row.role.as_str(),
            &slots(row),
            &row.backlog_seconds.map(output::seconds).unwrap_or_default(),
            &output::number(row.owned.into()),
            &output::number(row.unstarted.into()),
            &row.zone,
            &row.version,
            &heard(row),
            &row.address,
            &if addresses { row.api.as_str() } else { "" },
        ]);
    }
    table.limited(NODE_LINES, "nodes")
}

/// Slots in use of all slots.
pub(crate) fn slots(row: &NodeRow) -> String {
    match row.slots_busy {
        Some(busy) => format!("{busy}/{}", row.slots),
        None => format!("?/{}", row.slots),
    }
}

/// How long ago it was heard.
pub(crate) fn heard(row: &NodeRow) -> String {
    match row.last_heard_millis {
        Some(0..1000) => "now".to_owned(),
        Some(millis) => format!("{} ago", output::seconds(millis / 1000)),
        None => "never".to_owned(),
    }
}

fn text(detail: &NodeDetail) -> String {
    let row = &detail.row;
    let mut text = format!("node {}\n", output::bold(&title(row)));
    let mut line = |key: &str, value: &str| text += &output::field(key, 11, value);
    line("standing", row.standing_word());
    line("role", row.role.as_str());
    if output::is_verbose() {
        line("number", &row.node.to_string());
        line("session", &row.session.to_string());
    }
    line("address", &row.address);
    line("api", &row.api);
    line("zone", &row.zone);
    line("version", &row.version);
    line("slots", &format!("{} in use", slots(row)));
    line("backlog", &row.backlog_seconds.map_or_else(|| "not heard".to_owned(), output::seconds));
    line("heard", &heard(row));
    line("owns", &format!("{}, {} not started", output::counted(row.owned.into(), "migration"), row.unstarted));
    if !row.note.is_empty() {
        line("note", &row.note);
    }
    text += &output::section(&output::phase_counts(">MIGRATIONS", &detail.phases));
    text + &output::section(&list::table(&detail.running))
}
