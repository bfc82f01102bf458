//! Trouble with a service costs no finished batch.

use std::time::Duration;

use skein_ledger::Phase;
use skein_model::data_plane::{Failure, Service};
use skein_model::problem::{Code, ProblemKind};
use skein_testing::scripted::{Call, Change, Effect, Fault};
use tokio::time::sleep;

use crate::failures::problem;
use crate::support::site::{Site, policy, simulate, table};

/// A table of six batches, of which all after the fourth fail.
async fn failing_after_four(failure: Failure, spec: &str) -> Site {
    let site = Site::with_tables(&["a"], 6, 3).await;
    site.world.fault(Fault::always(Call::RunBatch, Effect::Fail(failure)).after(4));
    site.apply(&policy(spec)).await;
    site
}

/// Ends the trouble, and returns the number of batches that were done before `action` or run after it.
async fn batches_after(site: &Site, action: &str) -> u64 {
    let done = site.look("a", |table| table.batch_counts().0);
    assert!(done >= 3, "{done} batches are done");
    site.world.heal();
    let before = site.world.calls(Call::RunBatch);
    site.act(action, "a").await;
    site.until_committed().await;
    site.until_at_rest().await;
    site.assert_whole("a");
    site.world.calls(Call::RunBatch) - before + u64::from(done)
}

#[test]
fn a_retry_continues_from_the_batches_of_exhausted_attempts() {
    for (adds_file, batches) in [(false, 6), (true, 7)] {
        simulate(async {
            let site = failing_after_four(Failure::transient(problem(Code::Io)), "  run: { attempts: 2 }").await;
            site.until_phase("a", Phase::Quarantined).await;
            site.until_at_rest().await;
            assert_eq!(site.problem("a"), "ATTEMPTS_EXHAUSTED");
            if adds_file {
                site.world.change(&table("a"), &Change::AddPartition(vec![100]));
            }
            assert_eq!(batches_after(&site, "retry").await, batches);
        });
    }
}

#[test]
fn refused_credentials_pause_at_once_and_keep_the_batches() {
    for action in ["resume", "retry"] {
        simulate(async {
            let refused = Failure::transient(problem(Code::Io).with_kind(ProblemKind::CredentialsRefused));
            let site = failing_after_four(refused, "  run: { maxParallel: 1 }").await;
            site.until_phase("a", Phase::Paused).await;
            assert_eq!(site.node.stats().batches_failed, 1);
            assert_eq!(site.look("a", |table| table.problem.as_ref()?.kind()), Some(ProblemKind::CredentialsRefused));
            assert_eq!(batches_after(&site, action).await, 6);
        });
    }
}

#[test]
fn throttling_uses_no_attempt() {
    simulate(async {
        let throttled = Failure::transient(problem(Code::Io).with_kind(ProblemKind::Throttled));
        let site = failing_after_four(throttled.outage_of(Service::Target), "  run: { attempts: 1 }").await;
        sleep(Duration::from_secs(3600)).await;
        assert_eq!(site.look("a", |table| (table.phase, table.batch_counts())), (Phase::Execution, (4, 6)));
        site.world.heal();
        site.until_committed().await;
        site.assert_whole("a");
        assert_eq!(site.look("a", |table| table.run.0), 1);
    });
}
