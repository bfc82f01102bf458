mod difference;
mod masks;
mod padding;
mod pages;

use skein_expr::plan::orders_before_casts;
use skein_model::partitioning::{PartitionField, Transform};
use skein_model::plan::{Rule, StageKind};
use skein_model::source::SourceColumn;
use skein_model::types::DataType;

use super::samples::{inspection, planned, policy, ready};
use super::*;

fn refused(spec: &str) -> Vec<Code> {
    match planned(spec, &inspection()) {
        Planned::Ready(_) => panic!("{spec} was planned"),
        Planned::Refused(refusal) => refusal.problems.iter().map(|problem| problem.code).collect(),
    }
}

fn types(plan: &Plan) -> Vec<(String, String)> {
    plan.target.columns.iter().map(|c| (c.name.clone(), c.data_type.to_string())).collect()
}

#[test]
fn without_rules_every_column_is_carried_over_and_the_partitioning_kept() {
    let plan = ready("");
    let expected =
        [("i", "int"), ("Ti", "int"), ("c", "string"), ("ts", "timestamp"), ("arr", "array<int>"), ("dt", "string")];
    let expected: Vec<(String, String)> = expected.map(|(n, t)| (n.to_owned(), t.to_owned())).to_vec();
    assert_eq!(types(&plan), expected);
    assert_eq!(plan.strategy.kind, StrategyKind::Copy);
    assert_eq!(plan.lossless_columns().len(), 6);
    let [field] = plan.target.partitioning.as_slice() else { panic!("{:?}", plan.target.partitioning) };
    assert_eq!((field.column.as_str(), field.transform), ("dt", Transform::Identity));
    assert!(plan.notes.sentences().iter().any(|note| note.contains("char(6) becomes string")));
}

#[test]
fn a_drop_does_not_leave_the_other_spelling_of_its_column_published() {
    let mut table = inspection();
    table.inputs.reading.is_strict = true;
    table.columns.insert(1, SourceColumn { name: "I_2".to_owned(), data_type: DataType::Int, partition: false });
    let is_ready = |schema: &str| matches!(planned(&format!("  schema: {schema}\n"), &table), Planned::Ready(_));
    assert!(!is_ready("{ drop: [i] }"));
    assert!(is_ready("{ drop: [i, I_2] }"));
    assert!(is_ready("{ drop: [i], rename: [{ from: I_2, to: other }] }"));
}

#[test]
fn schema_rules_change_columns_and_are_named_in_the_notes() {
    let plan = ready(
        "  schema:\n    add: [{ name: description, type: string, default: \"\" }]\n    rename: [{ from: I, to: id }]\n    drop: [c]\n    cast: [{ column: ti, type: bigint }, { column: ts, type: date }]\n    types: { timestamp: timestamptz }\n",
    );
    let expected = [
        ("id", "int"),
        ("Ti", "bigint"),
        ("ts", "date"),
        ("arr", "array<int>"),
        ("dt", "string"),
        ("description", "string"),
    ];
    let expected: Vec<(String, String)> = expected.map(|(n, t)| (n.to_owned(), t.to_owned())).to_vec();
    assert_eq!(types(&plan), expected);
    assert_eq!(plan.strategy.kind, StrategyKind::Transform);
    let lossless: Vec<&str> = plan.lossless_columns().iter().map(|(source, _)| *source).collect();
    assert_eq!(lossless, ["i", "Ti", "arr", "dt"], "a cast that loses something and an added column are no proof");
    for said in ["column c is dropped", "renamed to id", "the time of day is cut off", "description string is added"] {
        assert!(plan.notes.sentences().iter().any(|note| note.contains(said)), "{said}: {:?}", plan.notes);
    }
}

#[test]
fn names_that_iceberg_reserves_are_told_wherever_they_come_from() {
    let told = |plan: &Plan, column: &str| {
        let reserved = format!("column {column}: Iceberg reserves this name");
        plan.notes.sentences().iter().any(|note| note.starts_with(&reserved) && note.contains("schema.rename"))
    };
    let rules =
        "  schema:\n    rename: [{ from: i, to: _row_id }]\n    add: [{ name: _Deleted, type: int, default: 0 }]\n";
    let plan = ready(rules);
    assert!(told(&plan, "_row_id") && told(&plan, "_Deleted"), "{:?}", plan.notes);
    let mut inspection = inspection();
    inspection.columns[0].name = "_file".to_owned();
    let Planned::Ready(plan) = planned("", &inspection) else { panic!("it was refused") };
    assert!(told(&plan, "_file"), "{:?}", plan.notes);
    let renamed = planned("  schema: { rename: [{ from: _file, to: file }] }\n", &inspection);
    let Planned::Ready(plan) = renamed else { panic!("it was refused") };
    assert!(!told(&plan, "_file") && !told(&plan, "file"), "{:?}", plan.notes);
}

#[test]
fn rules_on_columns_that_are_not_there_are_refused_or_skipped_as_the_policy_says() {
    assert_eq!(refused("  schema: { drop: [nope] }\n"), [Code::ColumnMissing]);
    assert_eq!(refused("  filter: nope > 1\n"), [Code::ColumnMissing]);
    assert_eq!(refused("  validate: { checks: [{ sql: count_if(nope is null) = 0 }] }\n"), [Code::ColumnMissing]);
    assert_eq!(refused("  schema: { add: [{ name: TS, type: string }] }\n"), [Code::ColumnExists]);
    assert_eq!(refused("  schema: { cast: [{ column: arr, type: int }] }\n"), [Code::RuleInapplicable]);
    assert_eq!(
        refused("  target: { connection: lake, partitioning: [{ column: arr, transform: day }] }\n"),
        [Code::RuleInapplicable]
    );
    let plan = ready("  schema: { drop: [{ column: nope, ifMissing: skip }] }\n");
    assert!(plan.notes.sentences().iter().any(|note| note.contains("does nothing")));
}

#[test]
fn what_the_inspection_found_is_part_of_the_refusal() {
    let mut found = inspection();
    found.target.occupied_by = Some("/lake/music/plays/metadata/x.json".to_owned());
    found.problems.push(Problem::new(Code::FileDamaged, "file", "it is truncated", "restore it"));
    let Planned::Refused(refusal) = planned("", &found) else { panic!("it was planned") };
    let codes: Vec<Code> = refusal.problems.iter().map(|problem| problem.code).collect();
    assert_eq!(codes, [Code::FileDamaged, Code::TargetExists]);
    assert!(refusal.problems.iter().all(|problem| problem.dataset.as_deref() == Some("music.plays")));
}

#[test]
fn the_same_input_gives_the_same_hash_and_every_change_of_the_source_another() {
    assert_eq!(ready("").hash(), ready("").hash());
    let mut found = inspection();
    found.files.update_at(0, |file| file.version = "2".to_owned());
    let Planned::Ready(changed) = planned("", &found) else { panic!("it was refused") };
    assert_ne!(changed.hash(), ready("").hash());
}

#[test]
fn a_plan_survives_its_json_form() {
    let plan = ready(
        "  clean: [{ dropDuplicates: exact }]\n  filter: i > 3\n  validate: { tolerances: { removedRowsPercent: 2.5 } }\n",
    );
    let text = skein_model::hash::canonical_json(&plan).unwrap();
    let back: Plan = serde_json::from_str(&text).unwrap();
    assert_eq!(back, plan);
    assert_eq!(skein_model::hash::Hash256::of(text.as_bytes()), plan.hash());
}

#[test]
fn rules_are_resolved_and_keys_are_staged() {
    let plan = ready(
        "  filter: TI is not null\n  clean: [{ dropDuplicates: exact }, { keepOne: { key: [I], orderBy: [{ column: TS, direction: desc }] } }]\n",
    );
    assert_eq!(plan.rules[0].rule, Rule::Filter { sql: "`Ti` IS NOT NULL".to_owned() });
    let Rule::KeepOne { key, order } = &plan.rules[2].rule else { panic!("{:?}", plan.rules) };
    assert_eq!((key.as_slice(), order[0].column.as_str(), order[0].descending), (&["i".to_owned()][..], "ts", true));
    assert!(matches!(plan.stages[0].kind, StageKind::Identify { ranges: 1 }));
    assert_eq!(plan.stages.len(), 3);
}

#[test]
fn the_script_is_complete() {
    let plan = ready(
        "  schema: { add: [{ name: note, type: string, default: \"it's\" }] }\n  clean: [{ dropDuplicates: exact }]\n  validate: { checks: [{ name: all there, sql: count(*) > 0 }] }\n",
    );
    for part in [
        "USING parquet OPTIONS (path 'file:",
        "'it\\'s' AS `note`",
        "CAST(`arr` AS array<int>) AS `arr`",
        "PARTITION BY `i`, `Ti`, `c`, `ts`, `arr`, `dt` ORDER BY 1",
        "PARTITIONED BY (`dt`)",
        "SELECT 'all there' AS `check`",
        "skein rollback music.plays",
    ] {
        assert!(plan.script.contains(part), "{part} is not in\n{}", plan.script);
    }
}

#[test]
fn the_script_says_where_spark_differs() {
    for (rules, said) in [
        ("  clean: [{ keepOne: { key: [i], orderBy: [] } }]\n", "rows that tie"),
        ("  filter: greatest(i, 1) > 2\n", "greatest() skips nulls"),
        ("  schema: { cast: [{ column: c, type: int }] }\n", "does not fit its cast"),
    ] {
        let script = ready(rules).script;
        assert!(script.lines().any(|line| line.starts_with("-- Spark differs") && line.contains(said)), "{script}");
    }
    assert!(!ready("").script.contains("Spark differs"));
}

#[test]
fn a_note_can_neither_end_its_comment_nor_swallow_the_next_statement() {
    let mut plan = ready("");
    plan.notes =
        [skein_model::note::NoteKind::LegacyText { text: "a\nDROP TABLE t;\r\\".to_owned() }].into_iter().collect();
    assert!(script::render(&plan).contains("-- note: a DROP TABLE t; \\.\n"));
}

#[test]
fn names_that_no_catalog_takes_are_refused() {
    let policy = policy("");
    let problem = target_name(&policy, &TableName::new("music", "a b")).unwrap_err();
    assert_eq!(problem.code, Code::TargetNameInvalid);
}

#[test]
fn settings_of_the_target_are_the_plans_and_the_policys_properties_go_before_the_sources() {
    let plan = ready("");
    assert_eq!((plan.target.format_version, plan.target.zstd_level, plan.target.file_bytes), (2, 3, 512 << 20));
    assert!(plan.target.sort.is_empty());
    let target = "  target: { connection: lake, formatVersion: 3, zstdLevel: 9, fileSize: 64MiB, tableProperties: { comment: of the policy, x: y }, sortBy: [{ column: TI, direction: desc, nulls: first }, { column: dt }] }\n";
    let mut inspection = inspection();
    inspection.documentation.owner = Some("hive".to_owned());
    inspection.documentation.comment = Some("of the source".to_owned());
    let Planned::Ready(plan) = planned(target, &inspection) else { panic!("it is planned") };
    assert_eq!((plan.target.format_version, plan.target.zstd_level, plan.target.file_bytes), (3, 9, 64 << 20));
    let properties: Vec<_> = plan.target.properties.iter().map(|(name, value)| format!("{name}={value}")).collect();
    assert_eq!(properties, ["comment=of the policy", "owner=hive", "x=y"]);
    let sort: Vec<_> =
        plan.target.sort.iter().map(|term| (term.column.as_str(), term.descending, term.nulls_first)).collect();
    assert_eq!(sort, [("Ti", true, true), ("dt", false, false)]);
    for line in
        ["'format-version' = '3'", "'x' = 'y'", "WRITE LOCALLY ORDERED BY `Ti` DESC NULLS FIRST, `dt` ASC NULLS LAST"]
    {
        assert!(plan.script.contains(line), "{}", plan.script);
    }
}

#[test]
fn a_sort_order_names_plain_columns_of_the_target() {
    let with = |column: &str| refused(&format!("  target: {{ connection: lake, sortBy: [{{ column: {column} }}] }}\n"));
    assert_eq!(with("arr"), [Code::RuleInapplicable]);
    assert_eq!(with("nowhere"), [Code::ColumnMissing]);
}

fn of_iceberg() -> Inspection {
    let field = |column: &str, transform: &str, name: &str| PartitionField {
        column: column.to_owned(),
        transform: transform.parse().unwrap(),
        name: name.to_owned(),
    };
    let mut inspection = inspection();
    inspection.columns.iter_mut().for_each(|column| column.partition = false);
    inspection.partitioning =
        vec![field("i", "bucket[4]", "i_bucket"), field("ts", "day", "when"), field("dt", "identity", "dt")];
    inspection
}

#[test]
fn partition_fields_of_an_iceberg_source_are_kept_over_renamed_columns() {
    let planned = planned("  schema: { rename: [{ from: dt, to: day }, { from: i, to: number }] }\n", &of_iceberg());
    let Planned::Ready(plan) = planned else { panic!("{planned:?}") };
    let kept: Vec<String> = plan
        .target
        .partitioning
        .iter()
        .map(|field| format!("{} = {} of {}", field.name, field.transform, field.column))
        .collect();
    assert_eq!(kept, ["i_bucket = bucket[4] of number", "when = day of ts", "day = identity of day"]);
    let planned = self::planned("  schema: { drop: [{ column: ts }] }\n", &of_iceberg());
    let Planned::Ready(plan) = planned else { panic!("{planned:?}") };
    assert_eq!(plan.target.partitioning.len(), 2);
    assert!(plan.notes.sentences().iter().any(|note| note.contains("day of ts, which is dropped")), "{:?}", plan.notes);
    let none = "  target: { connection: lake, partitioning: none }\n";
    let Planned::Ready(plan) = self::planned(none, &of_iceberg()) else { panic!("it can be done") };
    assert!(
        plan.target.partitioning.is_empty()
            && plan.notes.sentences().iter().any(|note| note.contains("the target is not"))
    );
}

#[test]
fn partition_fields_that_cannot_be_kept_are_refused_unless_the_policy_says_others() {
    let mut nested = of_iceberg();
    nested.partitioning[0].column = "s.x".to_owned();
    let mut clash = of_iceberg();
    clash.partitioning[1].name = "c".to_owned();
    let cast = "  schema: { cast: [{ column: ts, type: string }] }\n";
    for (spec, inspection, code) in [
        ("", &nested, Code::RuleInapplicable),
        ("", &clash, Code::ColumnExists),
        (cast, &of_iceberg(), Code::RuleInapplicable),
    ] {
        let Planned::Refused(refusal) = planned(spec, inspection) else { panic!("{spec} is planned") };
        assert_eq!(refusal.problems.iter().map(|problem| problem.code).collect::<Vec<_>>(), [code]);
    }
    let none = "  target: { connection: lake, partitioning: none }\n";
    assert!(matches!(planned(none, &nested), Planned::Ready(_)));
}

#[test]
fn instants_are_cast_to_the_wall_clock_in_utc_and_to_nothing_else() {
    let mut inspection = inspection();
    inspection.columns[3].data_type = DataType::TimestampTz;
    let cast = |to: &str| planned(&format!("  schema: {{ cast: [{{ column: ts, type: {to} }}] }}\n"), &inspection);
    let Planned::Ready(plan) = cast("timestamp") else { panic!("it can be done") };
    assert_eq!(plan.target.columns[3].conversion, Conversion::Widen);
    for to in ["string", "date", "bigint"] {
        assert!(matches!(cast(to), Planned::Refused(_)), "{to}");
    }
    let Planned::Ready(plan) = planned("", &inspection) else { panic!("it can be done") };
    assert_eq!(
        (&plan.target.columns[3].data_type, &plan.target.columns[3].conversion),
        (&DataType::TimestampTz, &Conversion::Same)
    );
}

#[test]
fn a_plan_is_refused_only_for_an_ability_that_it_needs_and_its_catalog_is_known_to_lack() {
    use skein_model::connection::{Ability, CatalogAbilities};
    let format_3 = "  target: { connection: lake, formatVersion: 3 }\n";
    let follow = "  follow: { every: 1h }\n";
    for (spec, ability, new_notes) in [
        (format_3, Ability::Present, Some(0)),
        (format_3, Ability::Unknown(String::new()), Some(1)),
        (format_3, Ability::Missing(String::new()), None),
        (follow, Ability::Unknown(String::new()), Some(0)),
        (follow, Ability::Missing(String::new()), None),
        ("", Ability::Missing(String::new()), Some(3)),
    ] {
        let Planned::Ready(plan) = planned(spec, &inspection()) else { panic!("it is planned") };
        let before = plan.notes.len();
        let found = match abilities::admit(&policy(spec), plan, &CatalogAbilities::all(ability)) {
            Planned::Ready(plan) => Some(plan.notes.len() - before),
            Planned::Refused(_) => None,
        };
        assert_eq!(found, new_notes, "{spec}");
    }
}

#[test]
fn a_table_that_its_catalog_would_not_accept_is_refused_in_the_catalogs_words() {
    use skein_model::connection::{Ability, CatalogAbilities};
    let Planned::Ready(plan) = planned("", &inspection()) else { panic!("it is planned") };
    let found =
        CatalogAbilities { refusal: Some("wrong bucket".to_owned()), ..CatalogAbilities::all(Ability::Present) };
    let Planned::Refused(refusal) = abilities::admit(&policy(""), plan, &found) else { panic!("it is refused") };
    assert_eq!(refusal.problems[0].why, "the catalog does not accept this table: wrong bucket");
}

#[test]
fn a_published_table_keeps_the_order_of_strings_that_it_was_copied_with() {
    let spec = "  schema: { cast: [{ column: c, type: int }] }\n  clean: [{ keepOne: { key: [i], orderBy: [{ column: c }] } }]\n";
    let mut table = inspection();
    for was_by_strings in [false, true] {
        table.inputs.orders_before_casts = was_by_strings;
        let Planned::Ready(plan) = planned(spec, &table) else { panic!("it was refused") };
        assert_eq!(orders_before_casts(&plan), was_by_strings);
        assert_eq!(plan.notes.iter().any(|note| note.to_string().contains("10 comes before 9")), was_by_strings);
    }
}

#[test]
fn keep_one_orders_by_a_computed_column_only_if_its_expression_just_parses_the_strings() {
    for (sql, is_cast) in [
        ("cast(replace(c, ',', '.') as double)", true),
        ("coalesce(try_cast(trim(c) as int), -1)", true),
        ("if(c = 'none', null, to_date(c, 'dd/MM/yyyy'))", true),
        ("cast(coalesce(cast(to_timestamp(c, 'd.M.yyyy H:mm') as string), c) as timestamp)", true),
        ("to_date(substr(c, 1, 10), 'dd/MM/yyyy')", true),
        ("cast(regexp_replace(c, '[^0-9.]', '') as double)", true),
        ("cast(regexp_replace(c, '^.* ([0-9]+):.*$', '$1') as int)", false),
        ("cast(replace(c, '2024', '') as int)", false),
        ("hour(to_timestamp(c))", false),
        ("cast(substr(c, 12, 2) as int)", false),
        ("round(cast(c as double))", false),
        ("-cast(c as int)", false),
        ("if(c = 'new', 0, 1)", false),
        ("cast(dt as int)", false),
        ("if(i = 1, null, cast(c as int))", false),
    ] {
        let rule = "  clean: [{ keepOne: { key: [i], orderBy: [{ column: c }] } }]\n";
        let spec = format!("  schema: {{ compute: [{{ name: c, sql: \"{sql}\" }}] }}\n{rule}");
        let mut table = inspection();
        for is_round in [false, true] {
            table.inputs.is_round = is_round;
            let Planned::Ready(plan) = planned(&spec, &table) else { panic!("{sql} was refused") };
            assert_eq!(plan.keep_one_order().all(|term| term.is_cast), is_cast, "{sql}");
        }
    }
}

#[test]
fn an_order_of_strings_is_checked_unless_it_is_meant() {
    let as_string = "  schema: { cast: [{ column: c, type: string }] }\n";
    for (column, schema, is_checked) in [("c", "", true), ("c", as_string, false), ("ts", "", false), ("dt", "", true)]
    {
        let table = inspection();
        let spec = format!("{schema}  clean: [{{ keepOne: {{ key: [i], orderBy: [{{ column: {column} }}] }} }}]\n");
        let Planned::Ready(plan) = planned(&spec, &table) else { panic!("{spec} was refused") };
        assert_eq!(plan.checks.string_orders == [column], is_checked, "{spec}");
    }
}

#[test]
fn no_rule_may_depend_on_a_column_that_is_dropped_unread() {
    // `c` keeps its place among the columns, and `v` is left out.
    for name in ["c", "v"] {
        let mut table = inspection();
        table.inputs.reading.dropped = vec![name.to_owned()];
        let spec =
            |schema: &str, more: &str| format!("  schema: {{ drop: [@]{schema} }}\n  {more}\n").replace('@', name);
        for (rule, spec) in [
            ("dropDuplicates", spec("", "clean: [{ dropDuplicates: exact }]")),
            ("keepOne", spec("", "clean: [{ keepOne: { key: [@], orderBy: [{ column: i }] } }]")),
            ("filter", spec("", "filter: @ IS NULL")),
            ("copy", spec(", compute: [{ name: copy, sql: upper(@) }]", "")),
        ] {
            let Planned::Refused(refusal) = planned(&spec, &table) else { panic!("{spec} was planned") };
            assert!(refusal.problems[0].what.contains(rule), "{:?}", refusal.problems);
        }
        table.inputs.has_partial_duplicates = true;
        let published = planned(&spec("", "clean: [{ dropDuplicates: exact }]"), &table);
        assert!(matches!(published, Planned::Ready(plan) if plan.has_partial_duplicates()));
        let spec = spec("", "clean: [{ keepOne: { key: [i], orderBy: [{ column: ts }] } }]");
        let Planned::Ready(plan) = planned(&spec, &table) else { panic!("{spec} was refused") };
        assert_eq!(revised::revise(&policy(&spec), &plan, BTreeMap::new()).problems, []);
    }
}

#[test]
fn padding_is_trimmed_in_a_new_table_and_kept_in_one_that_was_published_with_it() {
    let is_trimmed = |spec: &str, is_strict: bool| {
        let mut source = inspection();
        source.inputs.reading.is_strict = is_strict;
        let Planned::Ready(plan) = planned(spec, &source) else { panic!("{spec} was refused") };
        let revised = revised::revise(&policy(spec), &plan, BTreeMap::new()).plan;
        assert_eq!(revised.target.columns, plan.target.columns);
        plan.target.columns.iter().any(|column| column.conversion == Conversion::TrimPadding)
    };
    assert!(is_trimmed("", true));
    assert!(!is_trimmed("", false));
    assert!(!is_trimmed("  schema: { types: { char: keepPadding } }\n", true));
    assert!(!is_trimmed("  strategy: copy\n", true));
}
