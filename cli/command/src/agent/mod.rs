//! `agent` and `proposals`: asks for changes of a policy, shows them, and accepts them or writes them into a file.

mod job_tools;
pub(crate) mod mcp;

use std::time::Duration;

use anyhow::{Result, bail};
use skein_ledger::proposals::{ProposalEffect, ProposalKind, ProposalState};
use skein_model::ids::PolicyName;
use skein_protocol::api::{AgentRequest, ApplyAnswer, ProposalDecision, ProposalDetail, ProposalRow};

use crate::args::{AgentArgs, ProposalsArgs, ProposalsCommand};
use crate::client::{Client, given};
use crate::commands::preview;
use crate::exit::Exit;
use crate::fixes::{self, get, patch};
use crate::input::{confirm, read_policy};
use crate::next_step;
use crate::output::{self, Table, Tone, counted_as, note, one_line};
use crate::progress::Progress;

const INTERVAL: Duration = Duration::from_millis(100);
/// Sample rows that a terminal shows of one proposal.
const SHOWN_ROWS: usize = 2;

pub(crate) fn ask(client: &Client, arguments: &AgentArgs) -> Result<Exit> {
    let AgentArgs { wish, policy, dataset, write } = arguments;
    let name = policy.to_string_lossy();
    let is_file = policy.is_file() || name == "-" || name.contains(['/', '.']);
    if *write && (!is_file || name == "-") {
        bail!("--write needs a policy file, and {name} is none\nnext: leave it out, and accept the proposal instead");
    }
    let request = AgentRequest {
        wish: wish.clone().unwrap_or_default(),
        policy: (!is_file).then(|| PolicyName(name.to_string())),
        document: is_file.then(|| read_policy(policy)).transpose()?,
        dataset: dataset.clone(),
    };
    let rows: Vec<ProposalRow> = client.post("/v1/proposals", &request)?;
    let Some(row) = rows.first().filter(|row| row.kind == ProposalKind::Wish) else {
        return list(&rows);
    };
    let (mut progress, mut detail) = (Progress::new(), get(client, row.number)?);
    while detail.row.state == ProposalState::Working {
        progress.show(&format!("the agent is working on proposal {}", row.number));
        std::thread::sleep(INTERVAL);
        detail = get(client, row.number)?;
    }
    progress.end("");
    if !output::document(&detail)? {
        output::print(&render(&detail))?;
    }
    match (&detail.body.change, write) {
        (None, _) => return Ok(Exit::Failure),
        (Some(_), true) => drop(patch(&detail, policy)?),
        (Some(_), false) => suggest_next(&detail, &name),
    }
    Ok(Exit::Success)
}

fn suggest_next(detail: &ProposalDetail, file: &str) {
    let number = detail.row.number.to_string();
    let is_unasked_loss = detail.row.kind != ProposalKind::Wish && detail.row.effect == Some(ProposalEffect::Loses);
    match detail.row.state {
        _ if detail.body.change.is_none() => {}
        ProposalState::Open if is_unasked_loss => {
            note!(
                "\nThis proposal drops data or loosens a check. If you want that, run `skein proposals accept {number}`."
            );
        }
        ProposalState::Open => output::next("accept it", &["proposals", "accept", &number]),
        _ => output::next("write it into your policy file", &["proposals", "patch", &number, file]),
    }
}

pub(crate) fn proposals(client: &Client, arguments: &ProposalsArgs) -> Result<Exit> {
    match &arguments.command {
        None => {
            let query = given([("policy", &arguments.policy), ("all", &Some(arguments.all.to_string()))]);
            return list(&client.get::<Vec<ProposalRow>>("/v1/proposals", &query)?);
        }
        Some(ProposalsCommand::Show { number, sent }) => {
            let detail = get(client, fixes::number_of(client, number)?)?;
            if !output::document(&detail)? {
                output::print(&if *sent { exchanges(&detail) } else { render(&detail) })?;
                suggest_next(&detail, "FILE");
            }
        }
        Some(ProposalsCommand::Accept { number, reason, yes }) => {
            let number = fixes::number_to_accept(client, number, *yes)?;
            let mut decision = ProposalDecision { reason: reason.clone(), generation: None };
            if !yes {
                let detail = get(client, number)?;
                output::tell(&render(&detail));
                if !confirm(
                    &format!("Accept proposal {number} ({})?", ProposalEffect::label(detail.row.effect)),
                    false,
                )? {
                    return Ok(Exit::Failure);
                }
                decision.generation = detail.generation;
            }
            let answer: ApplyAnswer = client.post(&format!("/v1/proposals/{number}/accept"), &decision)?;
            if !output::document(&answer)? {
                let planned = counted_as(answer.created.into(), "table is", "tables are");
                let ApplyAnswer { policy, generation, .. } = &answer;
                output::verdict(
                    Tone::Good,
                    &format!("policy {policy} is at generation {generation}: {planned} planned again"),
                )?;
                output::print(&output::warnings::of_policy(&answer.warnings, &answer.published))?;
                note!("If you keep the policy in a file, update it with `skein proposals patch {number} FILE`.");
                next_step::of_policy(client, &policy.0);
            }
        }
        Some(ProposalsCommand::Dismiss { number, reason }) => {
            let number = fixes::number_of(client, number)?;
            let decision = ProposalDecision { reason: reason.clone(), generation: None };
            let row: ProposalRow = client.post(&format!("/v1/proposals/{number}/dismiss"), &decision)?;
            if !output::document(&row)? {
                output::say(&format!("proposal {number} is dismissed\n"))?;
            }
        }
        Some(ProposalsCommand::Patch { number, file }) => {
            let detail = get(client, fixes::number_of(client, number)?)?;
            output::patch(&patch(&detail, file)?)?;
            output::next("see what the file would do", &["plan", &file.to_string_lossy()]);
        }
    }
    Ok(Exit::Success)
}

pub(crate) fn table(rows: &[ProposalRow]) -> String {
    let mut table = Table::new(&[">NUMBER", "?POLICY", "??STATE", "TABLES", "EFFECT", "~PROPOSAL"]);
    for row in rows {
        let tables = match row.tables.as_slice() {
            [] => String::new(),
            [table] => table.to_string(),
            [first, others @ ..] => format!("{first} +{}", others.len()),
        };
        let effect = ProposalEffect::label(row.effect);
        table.row(&[&row.number, &row.policy, &row.state, &tables, &effect, &row.summary]);
    }
    table.limited(output::LIST_LINES, "proposals")
}

fn list(rows: &[ProposalRow]) -> Result<Exit> {
    match rows.first() {
        _ if output::document(&rows)? => {}
        None => output::none("proposals", false),
        Some(first) => {
            output::print(&table(rows))?;
            output::next("read one", &["proposals", "show", &first.number.to_string()]);
        }
    }
    Ok(Exit::Success)
}

/// Lines of other people's text, without what a terminal would obey.
fn printable(text: &str) -> String {
    text.lines().map(|line| one_line(line) + "\n").collect()
}

fn exchanges(detail: &ProposalDetail) -> String {
    let all = detail.body.exchanges.iter().zip(1..).map(|(one, number)| {
        format!(
            "call {number}, sent:\n{}\nreply, after {} tokens:\n{}\noutcome: {}\n\n",
            one.sent, one.tokens, one.reply, one.outcome
        )
    });
    let none = if detail.row.model.is_some() {
        "No call of this proposal is here that you may read."
    } else {
        "Nothing was sent to a model."
    };
    printable(&all.reduce(|all, one| all + &one).unwrap_or_else(|| none.to_owned()))
}

pub(crate) fn render(ProposalDetail { row, body, replanned, rows, trouble, .. }: &ProposalDetail) -> String {
    let mut text =
        output::fitted(&format!("{}: {}\n", output::bold(&format!("Proposal {}", row.number)), one_line(&row.summary)));
    let author =
        row.model.as_ref().map_or_else(|| "the agent's rules".to_owned(), |model| format!("the model {model}"));
    let decided = row.decided_by.as_ref().map(|by| format!(" by {by}")).unwrap_or_default();
    let others = (*replanned > 0)
        .then(|| format!("{} planned again", counted_as((*replanned).into(), "other table is", "other tables are")));
    let facts = [
        ("policy", Some(format!("{}; {}{decided}", row.policy, row.state))),
        ("effect", Some(format!("{}, by {author}", ProposalEffect::label(row.effect)))),
        ("tables", Some(output::some_of(&row.tables))),
        ("also", others),
        ("wish", body.wish.clone()),
        (
            "problem",
            body.problem.as_ref().map(|problem| format!("{}: {}: {}", problem.code, problem.what, problem.why)),
        ),
        ("to do", body.next.clone()),
        ("trouble", trouble.as_ref().map(|problem| problem.brief())),
    ];
    text.extend(facts.into_iter().filter_map(|(name, value)| Some(output::field(name, 9, &value?))));
    text += &section("Please confirm", &body.doubts);
    if !body.diff.is_empty() {
        text += &format!("\n{}", printable(&body.diff));
    }
    if let Some(mut rows) = rows.clone() {
        rows.rows.sort_by_key(|row| {
            (!body.offenders.contains(&(row.file.clone(), row.row)), !row.after.iter().any(|cell| cell.changed))
        });
        rows.rows.truncate(SHOWN_ROWS);
        text += &format!("\n{}", preview::render(&rows));
    }
    text += &section("Found", &body.findings);
    text += &section("Verified", &body.verified);
    text + &section("Not verified", &body.unverified)
}

fn section(title: &str, lines: &[String]) -> String {
    if lines.is_empty() {
        return String::new();
    }
    let items: String = lines.iter().map(|line| output::hanging("  - ", line)).collect();
    output::titled(title, &items)
}
