use super::*;

#[test]
fn a_renamed_table_is_stored_outside_of_its_staging_database_or_warned_of() {
    let staged = TableName::new("stage", "t");
    let name = TableName::new("db", "t");
    assert_eq!(final_location("/w/stage/t", &staged, &name).as_deref(), Some("/w/db/t-iceberg"));
    assert_eq!(final_location("/w/db/new", &TableName::new("db", "new"), &name), None);
    assert_eq!(warning("/w/db/t-iceberg", &staged, &name), None);
    for location in ["/w/stage/t", "/w/stage/t/metadata/0.json"] {
        assert!(
            warning(location, &staged, &name).is_some_and(|warning| warning.to_string().contains("below /w/stage:"))
        );
    }
}
