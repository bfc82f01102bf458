//! Two people fetch one policy, edit it, and apply their files.

use serde_json::{Value, json};
use skein_tests::{World, policy};

#[test]
fn a_fetched_policy_cannot_undo_a_mask_and_the_approver_sees_each_reason() {
    let world = World::with(&[("crm.db/people/a", "SELECT 1 AS id, 'secret' AS email")]);
    let node = world.start();
    let cli = &node.cli;
    let apply = |document: &Value, reason| cli.run_with(&["apply", "-", "--reason", reason], &document.to_string());
    cli.apply(&policy("crm", "crm.people", "approval: { notBySubmitter: true }"));
    let mut first = cli.document(&["policies", "show", "crm"])["document"].take();
    let mut second = first.clone();
    let masks = json!([{ "column": "email", "with": "redact" }]);
    first["spec"]["schema"]["mask"] = masks.clone();
    apply(&first, "addresses are personal").ended_with(0);

    second["metadata"]["description"] = json!("our customers");
    let refused = apply(&second, "for the catalog").ended_with(1).stderr;
    let mask_line = "+ spec.schema.mask  { column: email, with: redact }";
    assert!(refused.contains(mask_line), "{refused}");

    second["spec"]["schema"]["mask"] = masks;
    apply(&second, "for the catalog").ended_with(0);
    let shown = cli.run(&["approvals", "--all"]).ended_with(0).stdout;
    for part in [mask_line, "Reason of admin: addresses are personal", "Reason of admin: for the catalog"] {
        assert!(shown.contains(part), "{part} is not in:\n{shown}");
    }
}
