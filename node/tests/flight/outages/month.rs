//! Three nodes follow tables that are written eight times a day, through outages of up to a day, and nobody helps.
//!
//! Time passes in steps. The nodes live through the end of each, and their wall clocks skip the rest: an idle fleet only exchanges
//! heartbeats, and a month of those costs hours.

use std::time::Duration;

use skein_ledger::Phase;
use skein_testing::scripted::{Change, Outage};
use tokio::time::{Instant, sleep};

use super::{alerts, webhook};
use crate::support::company::Company;
use crate::support::site::{add_tables, policy, simulate, table};

const TABLES: [&str; 4] = ["a", "b", "c", "d"];
const SPEC: &str = "  run: { attempts: 1 }\n  follow: { every: 1min, settle: 5s }\n  verify: { every: 24h }";
const STEP: Duration = Duration::from_secs(3 * 3600);
const STEPS_A_DAY: u64 = 8;
/// A node notices within a minute that its clock has jumped, and a round follows.
const AWAKE: Duration = Duration::from_secs(70);
/// Time for the interrupted round, a verification that is due, and the polls and the round that follow.
const CATCHING_UP: Duration = Duration::from_secs(10 * 60);

/// The days of the test, and the steps that its outages last in turn.
fn size() -> (u64, &'static [u64]) {
    let is_full = std::env::var_os("SKEIN_TEST_SIZE").is_some_and(|size| size == "full");
    if is_full { (30, &[STEPS_A_DAY, 2, 3, 5]) } else { (1, &[2]) }
}

fn write(company: &Company, step: u64) {
    let change = if step.is_multiple_of(4) { Change::Append(vec![10_000_000 + step]) } else { Change::Replace };
    for name in TABLES {
        assert!(company.world.change(&table(name), &change));
    }
}

async fn pass(company: &Company, step: &mut u64) {
    *step += 1;
    company.skip(STEP - AWAKE);
    sleep(AWAKE).await;
    let site = &company.sites[0];
    for name in TABLES {
        assert_eq!((site.phase(name), site.problem(name)), (Phase::Committed, String::new()), "{name} in step {step}");
    }
}

/// Lets time pass without skips until every table equals its source.
async fn catch_up(company: &Company, step: u64) {
    let world = &company.world;
    let deadline = Instant::now() + CATCHING_UP;
    for name in TABLES {
        while world.visible(&table(name)) != Some(world.source(&table(name))) {
            assert!(Instant::now() < deadline, "{name} is still behind in step {step}");
            sleep(Duration::from_secs(1)).await;
        }
    }
}

#[test]
fn a_fleet_follows_its_tables_through_outages_and_needs_no_person() {
    simulate(async {
        let company = Company::with(3, |_, config| config.alerts = Some(webhook())).await;
        let (site, world) = (&company.sites[0], &company.world);
        add_tables(world, &TABLES, 2, 3);
        site.apply(&policy(SPEC)).await;
        site.until_committed().await;
        let (days, lengths) = size();
        let mut step = 0;
        let mut expected = Vec::new();
        let mut entries_of_steps = Vec::new();
        for (outage, length) in Outage::ALL.into_iter().cycle().zip(lengths.iter().cycle()) {
            if step >= days * STEPS_A_DAY {
                break;
            }
            world.begin_outage(outage);
            for number in 0..*length {
                let before = site.node.status().applied_index;
                write(&company, step);
                pass(&company, &mut step).await;
                // The pauses are short at first, and have their full length from the second step on.
                if number > 0 {
                    entries_of_steps.push(site.node.status().applied_index - before);
                }
            }

            world.heal();
            write(&company, step);
            pass(&company, &mut step).await;
            catch_up(&company, step).await;
            for _ in 0..2 {
                pass(&company, &mut step).await;
            }
            expected.extend(["opened", "resolved"].map(|event| format!("{event} outage {}", outage.connection())));
        }
        let mut sent: Vec<String> = company.hosts.iter().flat_map(|host| alerts(&host.outbound)).collect();
        sent.sort();
        expected.sort();
        assert_eq!(sent, expected);
        assert_eq!(world.violations(), Vec::<String>::new());
        let usual = entries_of_steps.iter().sum::<u64>() / entries_of_steps.len() as u64;
        assert!(usual < 100, "the ledger is busy during outages: {entries_of_steps:?}");
    });
}
