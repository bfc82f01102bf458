//! Turns the statements of a file into what may be run. Nothing else reaches the engine.

use std::collections::BTreeSet;

use skein_model::connection::LegacyEngine;
use skein_protocol::consumers::TableMapping;

use super::{access, causes};
use crate::edit::{Edit, Nesting, applied_to_text};
use crate::lexer::Cursor;
use crate::names::{Tables, quoted};
use crate::repository::MODE;
use crate::scan::Runnable;
use crate::sql::rules::PolicyRule;
use crate::sql::statement::{Effect, Statement, Verb};
use crate::sql::{self, Session, Site, Use};

/// Stands for the scratch table in a write. It is no valid name, so a statement with it cannot run by mistake.
pub(super) const SCRATCH: &str = "\u{4}";

#[derive(Debug)]
pub(super) struct Write {
    pub(super) mode: Option<String>,
    pub(super) sql: String,
    /// The same with no rows to insert, and the query of those rows.
    pub(super) without_input: String,
    pub(super) input: Option<String>,
}

#[derive(Debug)]
pub(super) enum Body<'m> {
    Query(String),
    /// `SHOW PARTITIONS`, which cannot be a subquery.
    Listing(String),
    /// Writes to one table that follow each other. A person may have made two of one.
    Writes(&'m TableMapping, Vec<Write>),
    /// Why it cannot be run.
    Unknown(String),
}

#[derive(Debug)]
pub(super) struct Step<'m> {
    /// Settings and temporary views since the last step.
    pub(super) setup: Vec<String>,
    pub(super) body: Body<'m>,
    pub(super) findings: Vec<usize>,
    /// Of a control, the rules that can reach its result, also through temporary views.
    pub(super) rules: BTreeSet<PolicyRule>,
}

/// The code of a comparison.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Side {
    Old,
    New,
    /// The old code, reading the new tables.
    Control,
}

/// The edits that let new code read the new tables before the cut-over, while a kept name is still the old table's.
pub(crate) fn before_cutover(tables: &Tables<'_>, reads: &[Use<'_>]) -> Vec<Edit> {
    let edit = |Use { table, range, lacks_alias, .. }: &Use<'_>| {
        let alias = if *lacks_alias { format!(" {}", quoted(&table.old.table)) } else { String::new() };
        Edit::replace(range.clone(), tables.published_name(table) + &alias)
    };
    if tables.keeps_names() { reads.iter().map(edit).collect() } else { Vec::new() }
}

pub(super) fn of<'m>(tables: &Tables<'m>, script: &[Runnable], side: Side) -> Vec<Step<'m>> {
    let mut session = Session { database: tables.options.database.clone(), ..Session::default() };
    let (mut steps, mut setup) = (Vec::<Step<'m>>::new(), Vec::new());
    let mut of_views = BTreeSet::new();
    // Why nothing more of the file may run.
    let mut barred: Option<String> = None;
    for Runnable { sql, mode, findings } in script {
        session.outer_mode.clone_from(mode);
        let mut rules = of_views.clone();
        let read = |site: Site<'_, 'm>, statement: &Statement| {
            let (body, later) = part(site, statement, side, &mut rules);
            let refusal = barred.clone().or_else(|| access::refusal(site, statement));
            if matches!(statement.effect, Effect::Use(_) | Effect::Temporary(_)) {
                barred.clone_from(&refusal);
            }
            let permitted = match refusal {
                Some(why) => (body.map(|_| Body::Unknown(why)), None),
                None => (body, later),
            };
            (permitted, site.after(statement))
        };
        let read = sql.clone().and_then(|sql| sql::alone(tables, (&sql, &session), read));
        let ((body, later), after) =
            read.unwrap_or_else(|why| (((!findings.is_empty()).then_some(Body::Unknown(why)), None), None));
        session = after.unwrap_or(session);
        if later.is_some() {
            of_views.clone_from(&rules);
        }
        match (body, steps.last_mut().filter(|_| setup.is_empty())) {
            (
                Some(Body::Writes(table, more)),
                Some(Step { body: Body::Writes(last, writes), findings: known, rules: earlier, .. }),
            ) if table.old == last.old => {
                writes.extend(more);
                known.extend(findings.clone());
                earlier.extend(rules);
            }
            (Some(body), _) => {
                steps.push(Step {
                    setup: std::mem::take(&mut setup),
                    body,
                    findings: findings.clone().collect(),
                    rules,
                });
            }
            (None, _) => {}
        }
        setup.extend(later);
    }
    steps
}

/// A statement's comparison, and its setup for later statements. A control adds to `rules`.
fn part<'m>(
    site: Site<'_, 'm>,
    statement: &Statement,
    side: Side,
    rules: &mut BTreeSet<PolicyRule>,
) -> (Option<Body<'m>>, Option<String>) {
    let (text, tokens, uses) = (site.code.original, site.tokens, site.rewrite(statement).uses);
    let written = uses.iter().find(|one| one.writes).map(|one| one.table);
    let (own, others): (Vec<_>, Vec<_>) =
        uses.iter().cloned().partition(|one| written.is_some_and(|table| table.old == one.table.old));
    let mut edits = match side {
        _ if statement.queries.is_empty() => Vec::new(),
        Side::Old => Vec::new(),
        Side::New => before_cutover(site.tables, &others),
        Side::Control => {
            let (edits, reached) = causes::control(site, statement, &others);
            rules.extend(reached);
            edits
        }
    };
    for one in &own {
        let name = text[one.range.clone()].rsplit('.').next().unwrap_or_default();
        edits.push(Edit::replace(
            one.range.clone(),
            if one.lacks_alias { format!("{SCRATCH} AS {name}") } else { SCRATCH.to_owned() },
        ));
    }
    let edited = |range: std::ops::Range<usize>| {
        let within = edits.iter().filter(|edit| range.start <= edit.start && edit.end <= range.end).cloned();
        let cuts = [Edit::replace(0..range.start, ""), Edit::replace(range.end..text.len(), "")];
        applied_to_text(text, &within.chain(cuts.into_iter().filter(|cut| cut.start < cut.end)).collect::<Vec<_>>())
    };
    let with = (statement.verb_at > 0 && tokens[0].is("WITH")).then(|| edited(site.bytes(&(0..statement.verb_at))));
    let body = statement.body.as_ref().filter(|body| !body.is_empty()).map(|body| site.bytes(body));
    let query = body.clone().map(&edited).map(|body| with.map_or(body.clone(), |with| format!("{with} ({body})")));
    if let Some(table) = written {
        // These verbs write the one table that they name, and that name is replaced.
        let is_plain = tokens[statement.verb_at].is("INSERT|DELETE|UPDATE|MERGE|TRUNCATE") && !tokens[0].is("EXPLAIN");
        let is_safe = matches!(statement.targets.as_slice(), [(name, verb)]
            if (is_plain || matches!(verb, Verb::Delete(_))) && own.iter().any(|one| one.range == site.bytes(name)));
        if !is_safe || own.iter().any(|one| text[one.range.clone()].contains('/')) {
            return (Some(Body::Unknown("it cannot run on a scratch table".to_owned())), None);
        }
        let sql = applied_to_text(text, &edits);
        let empty = body.into_iter().flat_map(|body| {
            [
                Edit::insert(body.start, Nesting::BeginsQuery, "SELECT * FROM ("),
                Edit::insert(body.end, Nesting::EndsQuery, ") AS no_rows WHERE false"),
            ]
        });
        let without_input = applied_to_text(text, &edits.iter().cloned().chain(empty).collect::<Vec<_>>());
        return (
            Some(Body::Writes(
                table,
                vec![Write { mode: site.known_mode().map(str::to_owned), sql, without_input, input: query }],
            )),
            None,
        );
    }
    let later = match &statement.effect {
        Effect::Use(_) => Some(text.to_owned()),
        Effect::Set => Some(text.to_owned())
            .filter(|text| tokens.get(1).is_some_and(|key| key.is("spark|hive|TIME")) && !text.contains(MODE)),
        Effect::Temporary(name) => query.as_ref().map(|query| {
            let kind = if site.tables.options.engine == LegacyEngine::Spark {
                "OR REPLACE TEMPORARY VIEW"
            } else {
                "TEMPORARY TABLE"
            };
            let mut after = Cursor { tokens, at: name.end };
            let end = if after.group().is_some() && after.sees("AS") { after.at } else { name.end };
            format!("CREATE {kind} {} AS {query}", &text[site.bytes(&(name.start..end))])
        }),
        Effect::None => None,
    };
    let is_listing = matches!(statement.targets.as_slice(), [(_, Verb::ShowPartitions(_))]);
    (if is_listing { Some(Body::Listing(text.to_owned())) } else { query.map(Body::Query) }, later)
}
