//! Columns and fields of unsupported types that a policy drops.

use skein_model::omission::{Omission, OmissionKind};
use skein_model::source::ReadOptions;

use super::*;
use crate::tests::column_types::rows;

#[test]
fn a_dropped_column_or_field_of_any_type_is_not_read() {
    for unknown in ["timestamp_ns", "variant", "geometry(srid:4326)", "unknown"] {
        let site = Site::new();
        let file = vec![(1, "n", longs([1])), (2, "t", texts(&["a"]))];
        let target = skein_engine_testing::target(&[("n", "bigint"), ("t", "string")]);
        site.table(PlanTarget { format_version: 3, ..target }, vec![(file, vec![])]);
        site.edit(|metadata| {
            let field =
                |id: i32, name: &str, kind: Value| json!({"id": id, "name": name, "required": false, "type": kind});
            let parts = [field(4, "v", json!(unknown)), field(5, "k", json!("int"))];
            let fields = metadata["schemas"][0]["fields"].as_array_mut().unwrap();
            fields[1]["type"] = json!(unknown);
            fields.push(field(3, "s", json!({"type": "struct", "fields": parts})));
        });
        let inspect = |dropped: &[String]| {
            let target = TargetState { location: String::new(), occupied_by: None };
            let reading = ReadOptions { dropped: dropped.to_vec(), ..ReadOptions::default() };
            site.source.inspect_reading(&name(), target, &PartitionScope::All, &reading).unwrap()
        };
        let dropped = ["T", "s.v"].map(str::to_owned);
        assert!(inspect(&dropped[..1]).problems[0].next.contains("s.v"));
        let found = inspect(&dropped);
        assert_eq!(rows(&found), ["1|null"]);
        assert_eq!(found.columns[1].data_type.to_string(), "struct<k:int>");
        assert_eq!(
            found.omissions.entries(),
            dropped.map(|name| Omission::of_column(OmissionKind::UnreadColumn, &name))
        );
    }
}
