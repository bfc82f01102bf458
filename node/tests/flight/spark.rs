//! Tables that a policy gives to Spark, in both of its roles.

use std::time::Duration;

use skein_ledger::Phase;
use skein_model::data_plane::Failure;
use skein_model::plan::SparkRole;
use skein_model::problem::Code;
use skein_testing::scripted::{Call, Change, Effect, Fault, SPARK, spark_connection};
use tokio::time::sleep;

use crate::failures::problem;
use crate::lifecycle::rounds::ground;
use crate::support::site::{DAWN, Site, policy, simulate, table};

const RANGES: u32 = 4;
const MINUTE: Duration = Duration::from_secs(60);
const FOLLOW: &str = "  follow: { every: 1min, settle: 10s }";

/// Runs a test on a node with a slot for each range. No staging table may be left afterwards.
fn in_both_roles(test: impl AsyncFn(&Site)) {
    for role in [SparkRole::Writes, SparkRole::Reads] {
        println!("role: {role:?}");
        simulate(async {
            let mut ground = ground(RANGES);
            ground.config.slots = 4;
            ground.config.connections.insert(SPARK.into(), spark_connection());
            if role == SparkRole::Reads {
                ground.world.make_opaque(&table("a"));
            }
            let site = ground.start(DAWN).await.unwrap();
            test(&site).await;
            sleep(5 * MINUTE).await;
            assert_eq!(site.world.staging_tables(), Vec::<String>::new());
        });
    }
}

async fn apply(site: &Site, spec: &str) {
    site.apply(&policy(&format!("  spark: {{ connection: {SPARK}, rangeSize: 1KiB }}\n{spec}"))).await;
}

fn no_answer() -> Failure {
    Failure::unknown(problem(Code::SparkFailed))
}

#[test]
fn a_statement_without_an_answer_doubles_no_row_and_costs_only_its_range() {
    let late = Effect::LateBy(no_answer(), Duration::from_millis(1));
    for effect in [Effect::Fail(no_answer()), Effect::FailAfter(no_answer()), late] {
        in_both_roles(async |site| {
            site.world.fault(Fault::once(Call::SparkStatement, effect.clone()).after(2));
            apply(site, "").await;
            site.until_committed().await;
            site.assert_whole("a");
            assert_eq!(site.world.calls(Call::SparkStatement), u64::from(RANGES) + 1);
        });
    }
}

#[test]
fn a_wrong_result_is_not_published_even_if_the_policy_only_counts_rows() {
    for effect in [Effect::LoseRow, Effect::DoubleRow, Effect::ChangeRow] {
        in_both_roles(async |site| {
            site.world.fault(Fault::once(Call::SparkStatement, effect.clone()));
            apply(site, "  validate: { eachBatch: [count], final: [count] }").await;
            sleep(MINUTE).await;
            assert_eq!(site.problem("a"), "DIFFERENCE");
            assert_eq!(site.world.read(&table("a")), None);
            site.act("retry", "a").await;
            site.until_committed().await;
            site.assert_whole("a");
        });
    }
}

#[test]
fn max_parallel_limits_the_statements() {
    in_both_roles(async |site| {
        let hold = site.world.hold(Call::SparkStatement, None);
        apply(site, "  run: { maxParallel: 2 }").await;
        sleep(MINUTE).await;
        assert_eq!(site.world.awaited_statements(), 2);
        hold.release();
        site.until_committed().await;
    });
}

#[test]
fn a_cancellation_stops_the_statements() {
    in_both_roles(async |site| {
        let mut hold = site.world.hold(Call::SparkStatement, None);
        apply(site, "").await;
        hold.entered(RANGES).await;
        site.act("cancel", "a").await;
        site.until_at_rest().await;
        assert_eq!(site.world.awaited_statements(), 0);
        assert_eq!(site.world.read(&table("a")), None);
    });
}

#[test]
fn a_followed_partition_that_changes_under_its_statement_is_planned_again_and_finished_ranges_are_kept() {
    in_both_roles(async |site| {
        site.world.fault(Fault::once(Call::SparkStatement, Effect::Slow(MINUTE)).after(RANGES - 1));
        apply(site, &format!("{FOLLOW}\n  run: {{ maxParallel: 1 }}")).await;
        sleep(MINUTE / 2).await;
        assert_eq!(site.world.awaited_statements(), 1);
        site.world.change(&table("a"), &Change::BeginOverwrite(vec![70], vec![71]));
        site.world.change(&table("a"), &Change::FinishJobs);
        site.until_committed().await;
        site.assert_whole("a");
        assert_eq!(site.world.calls(Call::SparkStatement), u64::from(RANGES) + 1);
    });
}

#[test]
fn a_file_that_only_spark_has_seen_is_a_change_of_the_source_and_no_difference() {
    in_both_roles(async |site| {
        site.world.fault(Fault::once(Call::SparkSession, Effect::GrowSource));
        apply(site, FOLLOW).await;
        site.until_committed().await;
        site.assert_whole("a");
    });
}

#[test]
fn a_staging_table_that_its_batch_cannot_remove_is_removed_later() {
    in_both_roles(async |site| {
        site.world.fault(Fault::once(Call::DropStaging, Effect::Fail(Failure::transient(problem(Code::Io)))));
        apply(site, "").await;
        site.until_committed().await;
        assert_eq!(site.world.calls(Call::SparkStatement), u64::from(RANGES));
    });
}

#[test]
fn a_migration_that_is_cancelled_between_two_plans_leaves_no_staging_table() {
    in_both_roles(async |site| {
        let mut statements = site.world.hold(Call::SparkStatement, None);
        apply(site, "").await;
        statements.entered(RANGES).await;
        site.act("pause", "a").await;
        site.until_phase("a", Phase::Paused).await;
        let mut planning = site.world.hold(Call::Inspect, None);
        site.act("retry", "a").await;
        planning.entered(1).await;
        site.act("cancel", "a").await;
    });
}
