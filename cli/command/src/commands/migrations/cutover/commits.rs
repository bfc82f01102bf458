//! Finds out whether the scanned commits are the code that will run: from their remotes, or else from the person.

use anyhow::Result;
use skein_consumers::delivery::remote_heads;
use skein_protocol::consumers::{JudgedScan, SeenCommits};

use crate::input::require_consent;
use crate::output::{self, note};

const ASKED_AT_ONCE: usize = 16;

/// The heads of the repositories that git can reach from here.
pub(super) fn seen(scans: &[JudgedScan]) -> SeenCommits {
    let heads_of = |scan: &JudgedScan| Some((scan.repository.clone(), remote_heads(scan.commit.as_ref()?)?));
    let mut seen = SeenCommits::default();
    for some in scans.chunks(ASKED_AT_ONCE) {
        std::thread::scope(|scope| {
            let calls: Vec<_> = some.iter().map(|scan| scope.spawn(move || heads_of(scan))).collect();
            seen.heads.extend(calls.into_iter().filter_map(|call| call.join().expect("no thread panics")));
        });
    }
    seen
}

/// Names the commits that no remote vouches for, and confirms them. Unless `yes`, the person is asked first.
pub(super) fn confirm(scans: &[JudgedScan], seen: &mut SeenCommits, yes: bool) -> Result<()> {
    for scan in scans {
        let Some(why) = scan.why_unchecked(seen) else { continue };
        note!(
            "Skein cannot check that this is the code that will run, because {why}: {}",
            output::one_line(&scan.summary)
        );
        seen.confirmed.push(scan.id.clone());
    }
    require_consent("is this the code that will run?", yes || seen.confirmed.is_empty())
}

/// Confirms only the code with which the cut-over was requested, as a script's `--confirm` does. The node judges the rest.
pub(super) fn confirm_requested(scans: Vec<JudgedScan>, seen: &mut SeenCommits) -> Result<()> {
    let (newer, requested): (Vec<_>, Vec<_>) = scans.into_iter().partition(|scan| scan.is_newer_than_request);
    for scan in newer.iter().filter(|scan| scan.why_unchecked(seen).is_some()) {
        note!("Only --yes confirms that this is the code that will run: {}", output::one_line(&scan.summary));
    }
    confirm(&requested, seen, true)
}
