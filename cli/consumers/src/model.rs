//! Asks the agent's model for statements that no rule can rewrite. A reply that fails a check goes back to the model with the reason.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use anyhow::Result;
use itertools::Itertools;
use skein_ledger::consumers::ProofLevel;
use skein_model::ids::TableName;
use skein_model::shown::shortened;
use skein_protocol::consumers::{RewriteQuestion, RewriteReply, TableMapping};

use crate::checks::marks::{self, BY_MODEL};
use crate::checks::verdict::Outcome;
use crate::code::{Code, indentation};
use crate::edit::{Edit, Nesting, applied_to_text};
use crate::lexer::{Span, has_token};
use crate::names::{MOVED_MARK, Tables};
use crate::reader::{Reader, Unit};
use crate::repository::Runner;
use crate::sql::{self, Session, Use};

/// Most replies for one statement.
const MAX_REPLIES: usize = 3;

/// Asks the model for one statement.
pub type Ask<'a> = &'a dyn Fn(&RewriteQuestion) -> Result<RewriteReply>;

/// The replies so far, by the positions of the file and of the statement.
pub(crate) struct Consultation<'a> {
    pub(crate) ask: Ask<'a>,
    pub(crate) exchanges: HashMap<(usize, usize), Exchange>,
}

#[derive(Default)]
pub(crate) struct Exchange {
    /// Each rejected reply, with the reason.
    pub(crate) rejected: Vec<(String, String)>,
    /// Why the model has given up.
    declined: Option<String>,
    /// The last reply, if it has failed no check.
    pub(crate) accepted: Option<String>,
    /// The engine's verdict on that reply.
    pub(crate) proof: Option<(ProofLevel, String)>,
}

impl Consultation<'_> {
    /// Gives a held statement the model's edit, if one passes the checks.
    pub(crate) fn consult(&mut self, reader: Reader<'_, '_>, unit: &mut Unit<'_>) -> Result<()> {
        let tables = reader.repository.tables(unit.runner());
        let text = &*reader.source().text;
        // Only a person knows which table a name means, and what else a setting moves.
        let is_plain = |one: &Use<'_>| {
            let name = &text[one.range.clone()];
            one.table.obstacle.is_none() && !one.lacks_database && name.contains('.') && !name.contains(['{', '/', '$'])
        };
        if unit.defines
            || unit.has_outer_cause
            || unit.runner().obstacle().is_some()
            || !unit.rewrite.uses.iter().all(is_plain)
        {
            return Ok(());
        }
        let old = &text[unit.range.clone()];
        let exchange = self.exchanges.entry((reader.file, unit.range.start)).or_default();
        while exchange.accepted.is_none() && exchange.declined.is_none() && exchange.rejected.len() < MAX_REPLIES {
            let reply = (self.ask)(&question(tables, old, unit, &exchange.rejected))?;
            match reply.sql.trim().trim_end_matches(';').trim_end() {
                "" => exchange.declined = Some(reply.cannot),
                new => match checked_reply(tables, unit, old, new) {
                    Ok(new) => exchange.accepted = Some(new),
                    Err(why) => exchange.rejected.push((new.to_owned(), why)),
                },
            }
        }
        let Some(new) = &exchange.accepted else {
            let why = exchange.declined.as_ref().or(exchange.rejected.last().map(|(_, why)| why));
            let why = format!("the model has no rewrite either: {}", shortened(why.map_or("", String::as_str), 150));
            unit.rewrite.uses.iter_mut().filter(|one| one.holds().next().is_some()).for_each(|one| one.refuse(&why));
            return Ok(());
        };
        let is_verified = exchange.proof.as_ref().is_some_and(|(level, _)| *level == ProofLevel::SameResult);
        let mark = if is_verified { earned_mark(new, unit) } else { None };
        let indent = indentation(text, unit.range.start);
        let comments: String =
            [BY_MODEL].into_iter().chain(mark.as_deref()).map(|line| format!("-- {line}\n{indent}")).collect();
        let change = if is_verified {
            "a model rewrote the statement"
        } else {
            "a model rewrote the statement, which stays open until it is verified"
        };
        for one in unit.rewrite.pending() {
            one.changes = [change.to_owned()].into();
            one.obstacles.clear();
            one.doubts.clear();
        }
        unit.rewrite.edits = vec![Edit::replace(unit.range.clone(), comments + new)];
        unit.by_model = true;
        unit.proof.clone_from(&exchange.proof);
        Ok(())
    }
}

/// The mark for the doubts that a later scan will have about an accepted reply.
fn earned_mark(reply: &str, unit: &Unit<'_>) -> Option<String> {
    let mut uses = unit.rewrite.uses.clone();
    for found in &mut uses {
        found.is_moved = true;
        found.doubts.clear();
        marks::add_doubts(found, true);
    }
    marks::verified(reply, unit, &uses)
}

fn question(tables: &Tables<'_>, sql: &str, unit: &Unit<'_>, rejected: &[(String, String)]) -> RewriteQuestion {
    let engine = if unit.runner() == Runner::Hive { "Hive 4" } else { "Spark" };
    let mut reasons = vec![format!("{engine} runs the statement")];
    let mut used = BTreeMap::new();
    for one in &unit.rewrite.uses {
        let outcome = Outcome::of(tables, one, unit);
        reasons.extend(outcome.reasons.into_iter().chain(outcome.edits));
        let new = if tables.keeps_name(one.table) { &one.table.old } else { &one.table.new };
        used.insert(&one.table.old, TableMapping { new: new.clone(), ..one.table.clone() });
    }
    reasons.extend(rejected.iter().map(|(sql, why)| format!("rejected reply: {sql}\nbecause: {why}")));
    let catalog = tables.catalog().unwrap_or_default().to_owned();
    RewriteQuestion { sql: sql.to_owned(), reasons, catalog, tables: used.into_values().collect() }
}

/// The facts about a statement that a reply is judged by.
struct Facts<'m> {
    uses: Vec<Use<'m>>,
    /// The names of the other tables that it writes.
    other_targets: Vec<String>,
    /// Whether it is one query or write, with nothing around it.
    is_plain: bool,
}

impl<'m> Facts<'m> {
    fn of(tables: &Tables<'m>, session: &Session, sql: &str) -> Result<Self, String> {
        let mut code = Code::new(sql);
        code.mask_templates(0..sql.len());
        sql::alone(tables, (&code.text, session), |site, statement| {
            let uses = site.rewrite(statement).uses;
            let is_other = |name: &&Span| uses.iter().all(|one| one.range != site.bytes(name));
            let others = statement.targets.iter().map(|(name, _)| name).filter(is_other);
            let other_targets = others.map(|name| code.text[site.bytes(name)].to_lowercase()).collect();
            let has_files = has_token(site.tokens, "DIRECTORY|LOCATION");
            let whole = site.range();
            let is_bare = whole.start == 0 && ["", MOVED_MARK].contains(&&sql[whole.end..]);
            Self { other_targets, is_plain: !statement.queries.is_empty() && !has_files && is_bare, uses }
        })
    }

    fn accesses(&self) -> BTreeSet<(&TableName, bool)> {
        self.uses.iter().map(|one| (&one.table.old, one.writes)).collect()
    }
}

/// The reply as it is written into the file. It must use the new tables as the statement used the old ones, and pass the checks
/// of any moved statement.
fn checked_reply(tables: &Tables<'_>, unit: &Unit<'_>, old: &str, reply: &str) -> Result<String, String> {
    let session = Session { mode: unit.known_mode.clone(), ..Session::default() };
    let uses = Facts::of(tables, &session, reply)?.uses;
    let kept = uses.iter().filter(|one| !one.is_moved && tables.keeps_name(one.table));
    let marks: Vec<Edit> = kept.map(|one| Edit::insert(one.range.end, Nesting::EndsValue, MOVED_MARK)).collect();
    let new = applied_to_text(reply, &marks);
    let before = Facts::of(tables, &session, old)?;
    let mut after = Facts::of(tables, &session, &new)?;
    if !after.is_plain {
        return Err("its reply is no plain query or write".to_owned());
    }
    if !after.uses.iter().all(|one| one.is_moved) {
        return Err("its reply still uses an old table".to_owned());
    }
    if before.accesses() != after.accesses() || before.other_targets != after.other_targets {
        return Err("its reply reads or writes other tables".to_owned());
    }
    for one in &mut after.uses {
        sql::moved::check_catalog(tables, unit.runner(), one);
        one.faults.extend(sql::early::missing_catalog(tables, one));
    }
    let failed = after
        .uses
        .iter()
        .flat_map(|one| one.faults.iter().chain(one.doubts.iter().map(|doubt| &doubt.why)))
        .join(", and ");
    if failed.is_empty() { Ok(new) } else { Err(failed) }
}
