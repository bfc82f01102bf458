//! The audit log: lists with filters, the whole of it as lines, its head.
//!
//! The newest records are in the ledger's state, older ones in blobs. Records of a policy are for whoever sees the policy; what
//! concerns everybody (nodes, tokens, sign-ins) is for administrators without teams. A team that protects a source also sees the
//! decisions on the plans that have waited for it.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use axum::Json;
use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use futures::stream;
use skein_ledger::State as LedgerState;
use skein_ledger::access::{Permission, Rights};
use skein_ledger::audit::{Action, Head, Record, SEALED_AT_ONCE, Sealed, abridged};
use skein_ledger::members::names::with_labels;
use skein_model::ids::{NodeId, PolicyName};
use skein_node_runtime::core::Core;
use skein_protocol::api::{AuditFilter, AuditHeadQuery, AuditPage};
use skein_protocol::report::period;
use skein_protocol::search::Search;

use super::reports::time;
use crate::Api;
use crate::error::{ApiError, JsonResult};
use crate::request::extract::{Call, Params};
use crate::request::headers::JSON_LINES;
use crate::request::paging;
use crate::request::visibility::{reviews, visible_policies};

/// Blobs that are searched for one page: 65,000 records take a fraction of a second.
const MOST_SEARCHED: usize = 16;
/// What a blob of old records is called when it cannot be had.
const BLOB: &str = "a part of the audit log";

/// A filter that was understood.
#[derive(Debug, Clone)]
pub struct Wanted {
    actor: Option<String>,
    actions: Option<BTreeSet<Action>>,
    text: Option<Search>,
    /// From when until before when, milliseconds since 1970.
    times: Range<u64>,
    oldest_first: bool,
    limit: usize,
    /// The last record of the page before.
    pub after: Option<u64>,
}

impl Wanted {
    pub fn new(filter: AuditFilter) -> Result<Self, ApiError> {
        let actions = paging::text(filter.action);
        let actions = actions.map(|text| text.split(',').map(|word| action(word.trim())).collect()).transpose()?;
        let since = time("since", filter.since.as_deref(), period::begin)?;
        let until = time("until", filter.until.as_deref(), period::end)?;
        Ok(Self {
            actor: paging::text(filter.actor),
            actions,
            text: filter.text.as_deref().map(Search::new),
            times: since.unwrap_or(0)..until.unwrap_or(u64::MAX),
            oldest_first: filter.oldest_first.unwrap_or(false),
            limit: paging::limit(filter.limit)?,
            after: paging::place(filter.cursor.as_deref(), |place| place.parse().ok())?,
        })
    }

    /// Whether a record comes after the page before.
    fn is_ahead(&self, sequence: u64) -> bool {
        self.after.is_none_or(|after| if self.oldest_first { sequence > after } else { sequence < after })
    }

    /// Whether a blob may have something that is wanted.
    fn reaches(&self, sealed: &Sealed) -> bool {
        let nearest = if self.oldest_first { sealed.last.sequence } else { sealed.first };
        self.is_ahead(nearest) && sealed.latest >= self.times.start && sealed.earliest < self.times.end
    }

    fn matches(&self, record: &Record, sight: &AuditScope) -> bool {
        let has = |search: &Search| {
            let shown = with_labels(&record.subject, |node| sight.nodes.get(&node).cloned().unwrap_or_default());
            [&record.subject, &shown, &record.reason].iter().any(|part| search.finds(part))
                || search.names_in(record).next().is_some()
        };
        self.is_ahead(record.sequence)
            && self.times.contains(&record.at_millis)
            && self.actor.as_ref().is_none_or(|actor| *actor == record.actor.to_lowercase())
            && self.actions.as_ref().is_none_or(|actions| actions.contains(&record.action))
            && self.text.as_ref().is_none_or(has)
    }

    /// The first `most` of `records` that are wanted and seen, in the order that is asked for.
    fn pick(&self, records: &[Record], sight: &AuditScope, most: usize) -> Vec<Record> {
        let wanted = |record| sight.shown(record).filter(|shown| self.matches(shown, sight)).map(Cow::into_owned);
        if self.oldest_first {
            records.iter().filter_map(wanted).take(most).collect()
        } else {
            records.iter().rev().filter_map(wanted).take(most).collect()
        }
    }
}

fn action(text: &str) -> Result<Action, ApiError> {
    Action::from_name(text).ok_or_else(|| {
        let known: Vec<&str> = Action::ALL.iter().map(|action| action.as_str()).collect();
        let next = format!("write one of {}", known.join(", "));
        paging::wrong("action", format!("{text:?} is not an action"), &next)
    })
}

/// Which records a caller sees, and how.
struct AuditScope {
    /// What belongs to no policy.
    general: bool,
    /// The policies; none: all.
    policies: Option<BTreeSet<PolicyName>>,
    /// The sources, by reading policy, whose plans have waited for one of the caller's teams.
    reviewed: BTreeMap<PolicyName, BTreeSet<String>>,
    /// Records have the numbers of nodes, and people search for their names.
    nodes: BTreeMap<NodeId, String>,
}

impl AuditScope {
    fn of(state: &LedgerState, rights: &Rights) -> Self {
        let seen = || visible_policies(state, rights);
        let policies = rights.teams.is_some().then(|| seen().map(|record| record.policy.name.clone()).collect());
        let nodes = state.members().keys().map(|node| (*node, state.node_label(*node))).collect();
        let mut reviewed: BTreeMap<PolicyName, BTreeSet<String>> = BTreeMap::new();
        for migration in state.migrations().values().filter(|one| reviews(rights, one)) {
            reviewed.entry(migration.policy.clone()).or_default().insert(migration.dataset.to_string());
        }
        Self { general: rights.has_for_all(Permission::Administer), policies, reviewed, nodes }
    }

    /// The record as the caller sees it. A protecting team gets an excerpt with its own sources, which the hash does not cover.
    fn shown<'a>(&self, record: &'a Record) -> Option<Cow<'a, Record>> {
        let Some(policy) = &record.policy else { return self.general.then_some(Cow::Borrowed(record)) };
        if self.policies.as_ref().is_none_or(|seen| seen.contains(policy)) {
            return Some(Cow::Borrowed(record));
        }
        // The decision on a version has the same actions, but counts no migrations.
        if !matches!(record.action, Action::PlansApproved | Action::PlansRejected) || record.migrations == 0 {
            return None;
        }
        let sources = self.reviewed.get(policy)?;
        let tables: Vec<String> = record.tables.iter().filter(|table| sources.contains(*table)).cloned().collect();
        if tables.is_empty() {
            return None;
        }
        Some(Cow::Owned(Record {
            subject: format!("policy {policy}: {}", abridged(tables.iter())),
            migrations: record.migrations.min(u32::try_from(tables.len()).unwrap_or(u32::MAX)),
            tables,
            ..record.clone()
        }))
    }
}

/// A page of what is wanted and seen.
pub async fn page(core: &Core, rights: &Rights, wanted: &Wanted) -> Result<AuditPage, ApiError> {
    // One more than is shown says whether there is more.
    let most = wanted.limit.saturating_add(1);
    let (sight, mut sealed, recent) = core.ledger.read(|state| {
        let (sight, log) = (AuditScope::of(state, rights), state.audit());
        let sealed: Vec<Sealed> = log.sealed().iter().copied().filter(|sealed| wanted.reaches(sealed)).collect();
        let recent = wanted.pick(log.recent(), &sight, most);
        (sight, sealed, recent)
    });
    let (mut items, last) = if wanted.oldest_first { (Vec::new(), recent) } else { (recent, Vec::new()) };
    if !wanted.oldest_first {
        sealed.reverse();
    }
    for (searched, sealed) in sealed.iter().enumerate() {
        if items.len() >= most {
            break;
        }
        if searched == MOST_SEARCHED {
            let before = if wanted.oldest_first { sealed.first - 1 } else { sealed.last.sequence + 1 };
            return Ok(AuditPage { items, next: Some(cursor(before)) });
        }
        let records: Vec<Record> = core.document(BLOB, sealed.blob).await?;
        items.extend(wanted.pick(&records, &sight, most - items.len()));
    }
    items.extend(last);
    let more = items.len() > wanted.limit;
    items.truncate(wanted.limit);
    let next = items.last().filter(|_| more).map(|last| cursor(last.sequence));
    Ok(AuditPage { items, next })
}

fn cursor(sequence: u64) -> String {
    paging::cursor(&sequence.to_string())
}

pub(crate) async fn list(Call(api, caller): Call, Params(filter): Params<AuditFilter>) -> JsonResult<AuditPage> {
    page(&api.core, &caller.rights, &Wanted::new(filter)?).await.map(Json)
}

/// Everything that is wanted and seen, the oldest first, as lines of JSON.
pub async fn export(Call(api, caller): Call, Params(filter): Params<AuditFilter>) -> Result<Response, ApiError> {
    let oldest_first = Some(filter.oldest_first.unwrap_or(true));
    let wanted = Wanted { limit: SEALED_AT_ONCE, ..Wanted::new(AuditFilter { oldest_first, ..filter })? };
    let pages = stream::try_unfold(Some(wanted), move |wanted| {
        let (core, rights) = (api.core.clone(), caller.rights.clone());
        async move {
            let Some(wanted) = wanted else { return Ok::<_, std::io::Error>(None) };
            let failed = |error: ApiError| std::io::Error::other(error.into_problem().to_string());
            let page = page(&core, &rights, &wanted).await.map_err(failed)?;
            let mut text = Vec::new();
            for record in &page.items {
                serde_json::to_writer(&mut text, record)?;
                text.push(b'\n');
            }
            let after = paging::place(page.next.as_deref(), |place| place.parse().ok()).map_err(failed)?;
            Ok(Some((Bytes::from(text), after.map(|after| Wanted { after: Some(after), ..wanted }))))
        }
    });
    Ok(([(header::CONTENT_TYPE, JSON_LINES)], Body::from_stream(pages)).into_response())
}

/// The head as it was after a record, or as it is.
pub(crate) async fn head(State(api): State<Arc<Api>>, Params(query): Params<AuditHeadQuery>) -> JsonResult<Head> {
    let (found, sealed) = api.core.ledger.read(|state| {
        let log = state.audit();
        let Some(at) = query.at.filter(|at| *at < log.head().sequence) else { return (Some(log.head()), None) };
        let recent = log.recent().iter().find(|record| record.sequence == at).map(Record::head);
        let sealed = log.sealed().iter().find(|sealed| (sealed.first..=sealed.last.sequence).contains(&at)).copied();
        (recent, sealed)
    });
    let (None, Some(sealed), Some(at)) = (found, sealed, query.at) else { return Ok(Json(found.unwrap_or_default())) };
    let records: Vec<Record> = api.core.document(BLOB, sealed.blob).await?;
    Ok(Json(records.iter().find(|record| record.sequence == at).map(Record::head).unwrap_or_default()))
}
