//! Logs the calls that are refused for lack of a credential or a right. Anyone can cause these, so their number is limited, and
//! they never reach the ledger.
//!
//! The status does not reveal every refusal: an action on several tables lists them in its answer, and a form shows them on its
//! page. A refusal is therefore noted where it is raised, in a variable of the task that answers the call.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;
use parking_lot::Mutex;
use skein_ledger::access::Rights;
use skein_model::problem::{Code, Problem};
use skein_model::shown::shortened;

const WINDOW: Duration = Duration::from_secs(60);
/// Lines in a window for one caller, or for one address without a credential.
const LINES_PER_SOURCE: u32 = 30;
/// Callers in a window, and as many addresses. They are counted apart, so that strangers cannot hide a caller's refusals.
const MAX_SOURCES: usize = 50;
const MAX_FIELD_CHARS: usize = 300;

#[derive(Default)]
struct CallNotes {
    caller: Option<String>,
    is_limited_to_teams: bool,
    refusal: Option<Problem>,
}

tokio::task_local! {
    static NOTES: RefCell<CallNotes>;
}

/// Names the caller of the present call. This drops any refusal by a way of authentication that was tried before.
pub fn note_caller(name: &str, rights: &Rights) {
    let is_limited_to_teams = rights.teams.is_some();
    change_notes(|notes| *notes = CallNotes { caller: Some(name.to_owned()), is_limited_to_teams, refusal: None });
}

/// Notes a problem of the present call, if it is the lack of a credential or a right.
pub fn note(problem: &Problem) {
    change_notes(|notes| {
        let is_refusal = match problem.code {
            Code::Unauthorized | Code::Forbidden => true,
            // Whatever belongs to another team is answered as if it did not exist.
            Code::NotFound => notes.is_limited_to_teams && notes.refusal.is_none(),
            _ => false,
        };
        if is_refusal {
            notes.refusal = Some(problem.clone());
        }
    });
}

fn change_notes(change: impl FnOnce(&mut CallNotes)) {
    // A background task answers no call, and so has no notes.
    let _ = NOTES.try_with(|notes| change(&mut notes.borrow_mut()));
}

#[derive(Default)]
pub(crate) struct RefusalLog(Mutex<LineBudget>);

impl RefusalLog {
    /// Answers a call that arrived at the monotonic time `now`, and logs it if it is refused.
    pub(crate) async fn watch(&self, request: Request, next: Next, address: IpAddr, now: Duration) -> Response {
        let method = request.method().clone();
        let uri = request.uri().clone();
        let answering = async { (next.run(request).await, NOTES.with(RefCell::take)) };
        let (response, CallNotes { caller, refusal, .. }) = NOTES.scope(RefCell::default(), answering).await;
        let Some(problem) = refusal else { return response };
        // A page that merely leaves out a part which the caller may not see was not refused.
        if method.is_safe() && response.status().is_success() {
            return response;
        }
        let admitted = self.0.lock().admit(caller.as_deref(), address, now);
        if let Some(omitted) = admitted {
            tracing::warn!(
                caller = caller.as_deref(),
                %address,
                method = %shortened(method.as_str(), MAX_FIELD_CHARS),
                path = shortened(&without_tokens(uri.path()), MAX_FIELD_CHARS).as_str(),
                table = problem.dataset.as_ref().map(ToString::to_string),
                code = %problem.code,
                why = shortened(&problem.brief(), MAX_FIELD_CHARS).as_str(),
                omitted,
                "a call was refused"
            );
        }
        response
    }
}

/// A person who revokes a token may paste its secret in the place of its name.
fn without_tokens(path: &str) -> String {
    match path.split_once("/tokens/") {
        Some((before, _)) => format!("{before}/tokens/…"),
        None => path.to_owned(),
    }
}

/// The lines that were logged in the present window.
#[derive(Default)]
struct LineBudget {
    since: Duration,
    callers: BTreeMap<String, u32>,
    addresses: BTreeMap<String, u32>,
    omitted: u64,
}

impl LineBudget {
    /// If a line may be logged, returns how many were omitted since the last one.
    fn admit(&mut self, caller: Option<&str>, address: IpAddr, now: Duration) -> Option<u64> {
        if now >= self.since + WINDOW {
            *self = Self { since: now, omitted: self.omitted, ..Self::default() };
        }
        let (sources, source) = match caller {
            Some(name) => (&mut self.callers, name.to_owned()),
            None => (&mut self.addresses, address.to_string()),
        };
        let is_spent = sources.get(&source).map_or(sources.len() >= MAX_SOURCES, |lines| *lines >= LINES_PER_SOURCE);
        if is_spent {
            self.omitted += 1;
            return None;
        }
        *sources.entry(source).or_default() += 1;
        Some(std::mem::take(&mut self.omitted))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_is_limited_and_counted_and_hides_no_known_caller() {
        let mut budget = LineBudget::default();
        let address = |host: u8| IpAddr::from([127, 0, 0, host]);
        let flood = (0..200).flat_map(|host| [host; 100]);
        let logged: Vec<u64> = flood.filter_map(|host| budget.admit(None, address(host), Duration::ZERO)).collect();
        assert_eq!(logged.len(), 1_500);
        let omitted_last = budget.admit(Some("ann"), address(0), Duration::ZERO).unwrap();
        assert_eq!(logged.iter().sum::<u64>() + omitted_last, 18_500);
        assert_eq!(budget.admit(None, address(0), Duration::ZERO), None);
        assert_eq!(budget.admit(None, address(0), WINDOW), Some(1));
    }

    #[test]
    fn a_token_in_a_path_is_not_logged() {
        assert_eq!(without_tokens("/v1/tokens/skein_0123"), "/v1/tokens/…");
        assert_eq!(without_tokens("/v1/tokens"), "/v1/tokens");
    }
}
