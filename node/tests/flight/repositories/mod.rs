//! The fleet follows repositories, and cuts tables and code over together.

mod deployed;
mod following;
mod merging;
mod slots;

use std::time::Duration;

use serde_json::{Value, json};
use skein_ledger::consumers::PullState;
use skein_ledger::cutover::CutoverStep;
use skein_testing::forge::{ForgeCall, Job};
use tokio::time::sleep;

use crate::support::forge::{ETL, REPORTS, Shop, UNATTENDED};
use crate::support::site::{simulate, table};

/// Virtual time in which everything that is due happens many times over.
const A_WHILE: Duration = Duration::from_secs(180);

impl Shop {
    /// An unattended cut-over that is approved, and waits for its slot.
    async fn approved() -> Self {
        let shop = Self::start(UNATTENDED).await;
        shop.approve(1).await;
        sleep(A_WHILE).await;
        shop
    }

    fn count(&self, call: ForgeCall) -> usize {
        self.forge.calls().iter().filter(|(kind, _)| *kind == call).count()
    }

    fn pull_states(&self, repository: &str) -> Vec<PullState> {
        self.forge.pulls(repository).iter().map(|pull| pull.state).collect()
    }

    fn all_tables(&self) -> Value {
        json!(["a", "b", "c"].map(|name| self.site.id(name)))
    }

    #[track_caller]
    fn assert_untouched(&self) {
        assert_eq!(self.forge.writer_actions(), [""; 0]);
        assert_eq!(self.count(ForgeCall::Merge), 0);
    }

    /// Waits for the end of a cut-over, after which each repository's only pull request is merged and all tables are on probation.
    async fn finish(&self, number: u64) {
        self.reach(number, CutoverStep::Done).await;
        sleep(A_WHILE).await;
        for repository in [ETL, REPORTS] {
            assert_eq!(self.pull_states(repository), [PullState::Merged], "{repository}");
            assert_eq!(self.forge.unmoved_jobs(repository), [""; 0]);
        }
        for name in ["a", "b", "c"] {
            assert!(self.site.look(name, |table| table.handover().is_some()), "{name}");
            self.site.assert_whole(name);
        }
        assert_eq!(self.forge.violations(), [""; 0]);
        assert_eq!(self.step(number + 1), None);
    }
}

#[track_caller]
fn assert_names(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part} in {text}");
    }
}

#[test]
fn an_answer_and_an_approval_lead_from_the_policy_to_the_probation() {
    simulate(async {
        let shop = Shop::new().await;
        shop.forge.commit(REPORTS, &[Job::writing("weekly.sql", &[table("c")]).with_doubt()]);
        shop.apply(UNATTENDED).await;
        sleep(A_WHILE).await;
        assert_eq!(shop.step(1), None);
        assert_names(&shop.inbox().await, &["weekly.sql", REPORTS]);

        let question = &shop.repositories().await[1]["questions"][0]["id"];
        let answer =
            json!({ "repository": REPORTS, "question": question, "choice": 0, "reason": "the cluster sets it" });
        shop.site.post("/v1/policies/p/answers", answer.to_string()).await;
        shop.approve(1).await;
        sleep(A_WHILE).await;
        shop.assert_untouched();
        assert!(shop.forge.pulls(ETL)[0].is_draft);

        shop.skip_to(2);
        shop.finish(1).await;
        assert_eq!(shop.forge.writer_actions(), ["stop", "switch"]);
        assert_eq!(shop.count(ForgeCall::Merge), 2);
        assert_eq!(shop.site.get("/v1/inbox").await, json!([]));
    });
}
