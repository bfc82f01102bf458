//! An index as a later release may have stored it.

use serde_json::json;
use skein_model::ids::Run;
use skein_planner::samples::ready;

use crate::index::TableIndex;

#[test]
fn an_index_whose_plan_has_anything_unknown_is_refused_by_name() {
    for (pointer, name, value, named) in [
        ("", "format", json!(200), "format 200"),
        ("", "sampling", json!({}), "plan.sampling"),
        ("/source/format", "skipRows", json!(0), "plan.source.format.skipRows"),
        ("/target/columns/1/conversion", "rounds", json!(true), "plan.target.columns[1].conversion.rounds"),
        ("/strategy", "kind", json!("teleport"), "teleport"),
    ] {
        let mut plan = json!(ready(""));
        plan.pointer_mut(pointer).unwrap()[name] = value;
        let mut index = json!(TableIndex::of_first(&ready(""), Run(1), Vec::new()));
        index["follow"] = plan;
        assert!(serde_json::from_value::<TableIndex>(index).unwrap_err().to_string().contains(named));
    }
}
