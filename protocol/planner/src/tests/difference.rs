use skein_model::ids::{Generation, MigrationId};

use crate::difference::*;
use crate::samples::ready as sample;

fn said(difference: &PlanDifference) -> Vec<String> {
    let text = |value: &Option<String>| value.clone().unwrap_or_else(|| "–".to_owned());
    let line = |change: &PlanChange| {
        format!("{:?} {}: {} -> {}", change.part, change.name, text(&change.before), text(&change.after))
    };
    difference.changes.iter().map(line).collect()
}

#[test]
fn another_generation_of_the_same_plan_is_no_difference() {
    let before = sample("");
    let mut after = before.clone();
    after.generation = Generation(2);
    after.migration = MigrationId::derive(&after.policy, after.generation, &after.source.dataset);
    after.script = crate::script::render(&after);
    let difference = difference(&before, &after);
    assert_ne!(difference.before, difference.after);
    assert!(difference.is_same(), "{difference:?}");
}

#[test]
fn columns_rules_and_the_script_are_compared() {
    let before = sample("  schema: { add: [{ name: x, type: string }] }\n");
    let after = sample("  schema: { drop: [c] }\n  clean: [{ dropDuplicates: exact }]\n");
    let difference = difference(&before, &after);
    let said = said(&difference);
    for wanted in ["TargetColumn c: string, from c", "TargetColumn x: string, always null -> –"] {
        assert!(said.iter().any(|line| line.starts_with(wanted)), "{wanted}: {said:#?}");
    }
    assert!(said.contains(&"Rule dropDuplicates: – -> removes exact duplicates".to_owned()), "{said:#?}");
    let lines: Vec<&ScriptLine> = difference.script.iter().flatten().collect();
    assert!(lines.iter().any(|line| line.fate == Fate::Added && line.text.contains("ROW_NUMBER")), "{lines:#?}");
    assert!(lines.iter().any(|line| line.fate == Fate::Removed && line.text.contains("AS `x`")), "{lines:#?}");
    // What is not shown is equal: put together, the later lines are the later script.
    for line in lines {
        let text = line.after.and_then(|number| after.script.lines().nth(number as usize - 1));
        assert!(text.is_none_or(|text| text == line.text), "{line:?}");
    }
}

#[test]
fn a_source_that_grew_is_told_by_its_size_alone() {
    let before = sample("");
    let mut after = before.clone();
    after.source.files.push(after.source.files.at(0));
    let difference = difference(&before, &after);
    assert!(difference.is_same());
    assert_eq!((difference.size_before.files, difference.size_after.files), (2, 3));
    assert_eq!((difference.size_before.rows, difference.size_after.rows), (Some(20), Some(30)));
}

#[test]
fn a_line_break_in_a_name_begins_no_line_of_the_script() {
    let before = sample("");
    let mut after = before.clone();
    after.script.push_str("SELECT `x\n-- nothing else changes`;\n");
    let difference = difference(&before, &after);
    let added = difference.script.iter().flatten().filter(|line| line.fate == Fate::Added);
    let added: Vec<&str> = added.map(|line| line.text.as_str()).collect();
    assert_eq!(added, ["SELECT `x`{U+000A}`-- nothing else changes`;"]);
}
