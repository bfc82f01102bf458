use super::*;
use skein_model::source::SourceFiles;

/// A table whose columns are no partition columns. `who` has this type.
fn people(who: &str) -> Inspection {
    let column = |(name, data_type): (&str, &str)| SourceColumn {
        name: name.to_owned(),
        data_type: data_type.parse().unwrap(),
        partition: false,
    };
    let mut people = inspection();
    people.columns = [("id", "int"), ("email", "string"), ("who", who)].map(column).to_vec();
    people.files = people.files.range(0..1).collect();
    people.files.update_at(0, |file| file.partition.clear());
    people.files.update_at(0, |file| file.path = "part-0".to_owned());
    people
}

const WHO: &str = "struct<email:string,country:string>";

fn mask(column: &str) -> String {
    format!("  schema: {{ mask: [{{ column: {column}, with: redact, ifMissing: skip }}] }}\n")
}

fn is_refused(spec: &str, table: &Inspection) -> bool {
    match planned(spec, table) {
        Planned::Ready(_) => false,
        Planned::Refused(refusal) => {
            assert!(refusal.problems.iter().all(|problem| problem.code == Code::RuleInapplicable), "{refusal:?}");
            assert!(!format!("{refusal:?}").contains("SECRET"), "{refusal:?}");
            true
        }
    }
}

#[test]
fn a_mask_is_refused_if_any_file_is_partitioned_by_its_values() {
    for (partitioned, masked, refused) in [
        ("email", "EMAIL", true),
        ("who.email", "who.email", true),
        ("who.email", "who", true),
        ("dropped", "dropped", true),
        ("who.country", "who.email", false),
        ("id", "email", false),
    ] {
        let mut table = people(WHO);
        table.partitioned_columns.insert(partitioned.to_owned());
        table.notes.push(skein_model::note::ListingNote::EmptyFiles {
            files: 1,
            first_file: "data/x=SECRET/part-0".to_owned(),
        });
        assert_eq!(is_refused(&mask(masked), &table), refused, "{masked} beside {partitioned}");
    }
}

#[test]
fn a_mask_is_refused_if_imported_files_have_its_values_in_their_folders() {
    let mut table = people(WHO);
    table.files.update_at(0, |file| file.path = "/old/people/email=SECRET/part-0".to_owned());
    assert!(is_refused(&mask("email"), &table));
    assert!(!is_refused(&mask("who.email"), &table));
}

#[test]
fn a_table_that_cannot_be_listed_is_refused_without_its_partition_values() {
    let mut table = Inspection { files: SourceFiles::new(), columns: Vec::new(), ..people(WHO) };
    table.problems.push(Problem::new(
        Code::SourceUnreadable,
        "/t/email=SECRET/a cannot be read",
        "it is gone",
        "restore it",
    ));
    let Planned::Refused(refusal) = planned(&mask("email"), &table) else { panic!("it is planned") };
    assert_eq!(refusal.problems[0].what, "/t/email=AAAAAA/a cannot be read");
}

#[test]
fn a_mask_is_refused_if_one_table_of_a_merge_is_partitioned_by_it() {
    let other = Inspection { dataset: "music.other".parse().unwrap(), ..people(WHO) };
    let union = merge::unite(&policy(""), vec![other, inspection()], &Default::default());
    assert!(union.columns.iter().all(|column| !column.partition));
    assert!(union.partitioned_columns.contains("dt"));
    assert!(is_refused(&mask("dt"), &union));
}

#[test]
fn a_mask_or_a_drop_is_skipped_only_where_the_data_cannot_have_its_field() {
    let drop = "  schema: { drop: [{ column: who.email, ifMissing: skip }] }\n";
    for (who, refused) in [("string", true), ("binary", true), ("int", false), ("struct<name:string>", false)] {
        assert_eq!(is_refused(&mask("who.email"), &people(who)), refused, "{who}");
        assert_eq!(is_refused(drop, &people(who)), refused, "{who}");
    }
    assert!(is_refused(&mask("who.contact.email"), &people("struct<contact:string>")));
}

#[test]
fn a_mask_finds_a_field_below_a_name_with_a_dot() {
    let mut table = people(WHO);
    table.columns[2].name = "user.contact".to_owned();
    let Planned::Ready(plan) = planned(&mask("user.contact.email"), &table) else { panic!("it is refused") };
    assert!(plan.masking.hides("user.contact"));
}

#[test]
fn the_shown_plan_of_a_comparison_has_no_partition_value_of_a_table_that_may_lack_the_masks() {
    let mut table = people(WHO);
    table.files.update_at(0, |file| file.path = "data/email=SECRET/part-0".to_owned());
    table.files.update_at(0, |file| file.partition = vec![Some("email=SECRET".to_owned())]);
    let source = people(WHO);
    let Planned::Ready(mut plan) = comparison::plan(planned(&mask("email"), &source), &source, table, None) else {
        panic!("it is refused")
    };
    plan.hide_compared_partitions();
    assert!(!serde_json::to_string(&plan).unwrap().contains("SECRET"));
}

/// The unused masks of a policy that selects `people` and a table with only an id, or the advice of its refusal.
fn unused(spec: &str) -> Result<Vec<String>, String> {
    let mut ids = people(WHO);
    ids.dataset.table = "ids".to_owned();
    ids.columns.truncate(1);
    let tables = [ids, people(WHO)];
    let policy = crate::samples::policy(spec);
    let mut search = skein_policy::MaskSearch::new(&policy.spec, &tables.clone().map(|table| table.dataset));
    tables.iter().for_each(|table| search.add(table));
    let masks = search.finish().map_err(|problem| problem.next)?;
    Ok(masks.into_iter().map(|mask| mask.column).collect())
}

#[test]
fn a_mask_that_matches_no_table_is_refused_if_a_column_has_nearly_its_name() {
    for (typed, meant) in
        [("emial", "email"), ("E_Mail", "email"), ("who.contry", "who.country"), ("country", "who.country")]
    {
        assert!(unused(&mask(typed)).unwrap_err().contains(&format!("did you mean {meant}?")), "{typed}");
    }
}

#[test]
fn other_masks_are_unused_unless_one_table_has_their_column() {
    for matching in ["EMAIL", "who.country"] {
        assert_eq!(unused(&mask(matching)), Ok(Vec::new()));
    }
    for absent in ["ssn", "ip", "detail"] {
        assert_eq!(unused(&mask(absent)).unwrap(), [absent]);
    }
    let beside_dropped = mask("who.contry").replace("schema: {", "schema: { drop: [who.country],");
    assert_eq!(unused(&beside_dropped).unwrap(), ["who.contry"]);
    let for_no_table = "  exceptions: [{ datasets: [x.y], schema: { mask: [{ column: email, with: redact }] } }]\n";
    assert_eq!(unused(for_no_table).unwrap(), ["email"]);
}

fn plan_of_people(spec: &str) -> Plan {
    match planned(spec, &people(WHO)) {
        Planned::Ready(plan) => *plan,
        Planned::Refused(refusal) => panic!("{refusal:?}"),
    }
}

#[test]
fn a_computed_column_is_masked_whatever_its_type() {
    let computed = "{ name: login, sql: lower(email) }, { name: number, sql: email, type: int }";
    let plan =
        plan_of_people(&format!("  schema: {{ mask: [{{ column: email, with: redact }}], compute: [{computed}] }}\n"));
    let sql: Vec<_> = plan.target.columns[3..].iter().map(|column| format!("{:?}", column.origin)).collect();
    assert!(sql[0].contains("THEN '***' END"), "{sql:?}");
    assert!(sql[1].contains("CASE WHEN FALSE"), "{sql:?}");
    assert_eq!(plan.target.columns[4].data_type, DataType::Int);
}

#[test]
fn a_computed_column_cannot_read_a_masked_value_through_another_one() {
    let computed = "{ name: login, sql: lower(email) }, { name: again, sql: upper(login) }";
    let spec = format!("  schema: {{ mask: [{{ column: email, with: redact }}], compute: [{computed}] }}\n");
    assert!(matches!(planned(&spec, &people(WHO)), Planned::Refused(_)));
}

#[test]
fn the_input_of_a_masked_computed_column_is_guarded() {
    let rules =
        "compute: [{ name: contact, sql: lower(email) }], mask: [{ column: contact, with: redact }], drop: [email]";
    let masking = plan_of_people(&format!("  schema: {{ {rules} }}\n")).masking;
    assert!(masking.guards("email"));
    assert!(!masking.guards("id"));
}
