use serde_json::json;

use super::*;
use crate::samples::ready as sample;

/// A plain plan with one more field, or another value, in the object at `pointer`.
fn stored(pointer: &str, name: &str, value: Value) -> Value {
    let mut plan = json!(sample(""));
    plan.pointer_mut(pointer).unwrap()[name] = value;
    plan
}

#[test]
fn an_admitted_plan_has_the_newest_format() {
    let Planned::Ready(plan) = admit(Planned::Ready(Box::new(sample("")))) else { panic!("the plan is small") };
    assert_eq!(plan.format, u32::from(Format::NEWEST.0));
    assert!(plan.escapes_dots());
}

#[test]
fn a_plan_with_anything_unknown_is_refused_by_name() {
    for (pointer, name, value, named) in [
        ("", "format", json!(200), "format 200"),
        ("", "sampling", json!({}), "plan.sampling"),
        ("/source/format", "skipRows", json!(0), "plan.source.format.skipRows"),
        ("/target/columns/1/conversion", "rounds", json!(true), "plan.target.columns[1].conversion.rounds"),
        ("/strategy", "kind", json!("teleport"), "teleport"),
    ] {
        let plan = stored(pointer, name, value);
        let problem = read(canonical_json(&plan).unwrap().as_bytes()).unwrap_err();
        assert!(problem.code == Code::PlanChanged && problem.why.contains(named), "{problem}");
    }
}

#[test]
fn a_plan_is_read_whatever_its_spacing_and_its_empty_fields() {
    let plan = serde_json::to_vec_pretty(&stored("/target", "sort", json!([]))).unwrap();
    assert_eq!(read(&plan), Ok(sample("")));
}

#[test]
fn a_plan_above_a_limit_is_refused_with_advice() {
    let plan = sample("");
    let mut limits = limits::LIMITS;
    limits.bytes = canonical_json(&plan).unwrap().len() as u64;
    assert_eq!(limits.exceeded_by(&plan), None);
    limits.bytes -= 1;
    assert!(limits.exceeded_by(&plan).unwrap().next.starts_with("compact the small files"));
    limits.batches = 0;
    assert!(limits.exceeded_by(&plan).unwrap().why.contains("batches"));
}
