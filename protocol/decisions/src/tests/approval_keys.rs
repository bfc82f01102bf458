//! Pins the keys under which rules are approved. Another key would make a followed table ask for a new approval.

use skein_model::ids::TableName;
use skein_model::inspection::Inspection;
use skein_model::plan::change::ChangeMode;
use skein_model::plan::{Plan, Planned};
use skein_model::round::{PlannedRound, SourceListing};
use skein_planner::merge;
use skein_planner::samples::{inspection, planned, policy, ready};

use crate::{fixture, rules};

fn merged() -> Plan {
    let second = Inspection { dataset: TableName::new("music", "more"), ..inspection() };
    let union = merge::unite(&policy(""), vec![inspection(), second], &Default::default());
    let Planned::Ready(plan) = planned("  strategy: merge\n", &union) else { panic!("the tables are alike") };
    *plan
}

/// The keys of the first copy, and of a round with a question.
fn keys(mut plan: Plan) -> [String; 2] {
    let listing = SourceListing { identity: "the table".to_owned(), ..SourceListing::default() };
    let partitions = plan.partitions();
    rules::mark(&mut plan, &policy(""), &listing, &partitions);
    let first = rules::approval(&plan, true, None);
    let mut round = PlannedRound::empty(3, fixture::head());
    round.partitions.dropped.push("dt=1".to_owned());
    rules::into_round(&mut plan, round);
    assert_eq!(rules::approval(&plan, false, None).key, first.key, "a round runs under the first approval");
    let asked = rules::approval(&plan, false, Some("a partition is gone".to_owned()));
    [first.key.to_string(), asked.key.to_string()]
}

#[test]
fn approval_keys_never_change() {
    let plans = [
        ready(""),
        ready("  clean: [{ keepOne: { key: [i, dt], orderBy: [{ column: ts }] } }]\n"),
        merged(),
        fixture::plan(Some(ChangeMode::Append)),
    ];
    let expected = [
        [
            "0abc5566731f31fef46d06d1cfaf2697d2646380299c002ea62f8cee15871bb9",
            "b7a5875f697bfbeb772ba919dd1f7f56533093f538e258f4166e78e9fe14d36c",
        ],
        [
            "1765e70090533cdad3f1e33f01004a0bf2d3fad9dec1fe312573e614fab7a6cc",
            "bfea7bdc1bd6b49b15c3ff1f26208528ff34f3ea8c6adf15cd537e54b725bbb2",
        ],
        [
            "2a2f3f3e01aefeeeae187bbc7042a25a6af2bf8a2dbeadade7255283fe63bffa",
            "dc3dd2d9edf7a7765093843f8467e03f63b51bd555663e48a8e92c06b5b1eb93",
        ],
        [
            "d79c03d22f8bff454368c00c92d710d1930a37a8ea6511a0c8ae9ba2a8d0d6fd",
            "7613ab1510c9c7472041139161de45654c398df9fc95659c7333c71712385249",
        ],
    ];
    assert_eq!(plans.map(keys), expected);
}
