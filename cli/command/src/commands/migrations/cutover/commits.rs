//! Finds out whether the scanned commits are the code that will run: from their remotes, or else from the person.

use anyhow::Result;
use skein_consumers::delivery::remote_heads;
use skein_protocol::consumers::{JudgedScan, SeenCommits};

use crate::input::{is_dialogue, require_consent};
use crate::output::{self, note};

const ASKED_AT_ONCE: usize = 16;

/// The heads of the repositories that git can reach from here. The fleet checks those that it follows itself.
pub(super) fn seen(scans: &[JudgedScan]) -> SeenCommits {
    let heads_of = |scan: &JudgedScan| Some((scan.repository.clone(), remote_heads(scan.commit.as_ref()?)?));
    let mut seen = SeenCommits::default();
    let scans = Vec::from_iter(scans.iter().filter(|scan| !scan.is_followed));
    for some in scans.chunks(ASKED_AT_ONCE) {
        std::thread::scope(|scope| {
            let calls: Vec<_> = some.iter().map(|scan| scope.spawn(move || heads_of(scan))).collect();
            seen.heads.extend(calls.into_iter().filter_map(|call| call.join().expect("no thread panics")));
        });
    }
    seen
}

/// Names the scans that no remote vouches for, and confirms them. A person who is asked afterwards answers for them too.
pub(super) fn confirm(scans: &[JudgedScan], seen: &mut SeenCommits) {
    let unchecked = output::by_key(scans.iter().filter_map(|scan| Some((scan.why_unchecked(seen)?, scan))));
    for (why, scans) in unchecked {
        let names = output::some_of(scans.iter().map(|scan| &scan.summary));
        note!("Skein cannot check that this is the code that will run, because {why}: {names}");
        seen.confirmed.extend(scans.iter().map(|scan| scan.id.clone()));
    }
}

/// Confirms the code again when the writers are stopped. The request has already answered for the code that was scanned by then.
pub(super) fn confirm_again(scans: Vec<JudgedScan>, seen: &mut SeenCommits, yes: bool) -> Result<()> {
    let unchecked = scans.into_iter().filter(|scan| scan.why_unchecked(seen).is_some());
    let (newer, requested): (Vec<_>, Vec<_>) = unchecked.partition(|scan| scan.is_newer_than_request);
    // A remote may have answered at the request, and be out of reach now.
    let (of_git, others): (Vec<_>, Vec<_>) = requested.into_iter().partition(|scan| scan.commit.is_some());
    seen.confirmed.extend(others.into_iter().map(|scan| scan.id));
    confirm(&of_git, seen);
    if newer.is_empty() {
        return Ok(());
    }
    if !yes && !is_dialogue() {
        let names = output::some_of(newer.iter().map(|scan| &scan.summary));
        note!("Only --yes confirms that this is the code that will run: {names}");
        return Ok(());
    }
    confirm(&newer, seen);
    require_consent("is this the code that will run?", yes)
}
