use serde_json::json;
use skein_model::omission::{Omission, OmissionKind};
use skein_model::source::{IcebergFormat, SourceFormat};

use super::*;
use crate::samples::ready as sample;

/// A plain plan with one more field, or another value, in the object at `pointer`.
fn stored(pointer: &str, name: &str, value: Value) -> Value {
    let mut plan = json!(sample(""));
    plan.pointer_mut(pointer).unwrap()[name] = value;
    plan
}

fn declared(mut plan: Plan) -> u32 {
    declare(&mut plan);
    plan.format
}

#[test]
fn a_plan_declares_the_format_that_released_nodes_gave_it() {
    for (pointer, name, value, format) in [
        ("", "undo", json!("a plain copy"), 1),
        ("/checks", "sql", json!([{"name": "some", "sql": "count(*) > 0"}]), 1),
        ("/source", "format", json!({"kind": "parquet", "byPosition": true}), 1),
        ("/source", "reading", json!({"subfolders": true, "names": {}}), 1),
        ("/strategy", "kind", json!("adopt"), 1),
        ("", "format", json!(8), 8),
        ("/target", "location", json!("catalog://lake/db.t"), 8),
        ("/target", "distinctCounts", json!(true), 8),
        ("/checks", "toleratesChangedKeys", json!(true), 10),
    ] {
        assert_eq!(declared(serde_json::from_value(stored(pointer, name, value)).unwrap()), format, "{name}");
    }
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
fn iceberg_files_that_differ_from_their_partition_need_format_9() {
    let mut plan = sample("");
    plan.omissions.add(Omission::of_column(OmissionKind::OverriddenValues, "dt"));
    assert_eq!(declared(plan.clone()), 1);
    plan.source.format = SourceFormat::Iceberg(IcebergFormat::default());
    assert_eq!(declared(plan), 9);
}

#[test]
fn iceberg_tables_with_orc_avro_or_uuids_need_format_9() {
    for has_orc_or_avro in [true, false] {
        let mut plan = sample("");
        plan.source.format = SourceFormat::Iceberg(IcebergFormat { has_orc_or_avro, ..IcebergFormat::default() });
        if !has_orc_or_avro {
            plan.source.columns[0].data_type = "struct<id:uuid>".parse().unwrap();
        }
        assert_eq!(declared(plan), 9);
    }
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

#[test]
fn an_export_keeps_the_format_of_its_rules() {
    let mut plan = sample("");
    plan.notes.push(skein_model::note::ListingNote::ReadAsExport);
    assert_eq!(declared(plan), 1);
}
