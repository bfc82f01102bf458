//! Infers the columns of CSV and JSON files, and reports the facts by which the planner judges them.

use skein_engine_formats::text::plain::{KnownTypes, PlainSettings};
use skein_model::note::{NameList, TextNote};
use skein_model::plan::merge;
use skein_model::source::{InspectionPurpose, KnownColumns, RuleInputs, SourceColumn};
use skein_model::types::{DataType, StructField};

use super::TableSurvey;
use super::names::MAX_NOTED;
use crate::findings::Findings;
use crate::inspection::known_columns;
use crate::inspection::text_table::Columns;

/// The known columns that the files are read with; none if the files have none of them, and so are another table.
fn known_fields(known: &KnownColumns, survey: &TableSurvey, keys: &[String]) -> Vec<StructField> {
    let mut stored = known_columns::stored(known, keys);
    if !survey.fields.names().is_empty() && !stored.iter().any(|column| survey.fields.has(&column.name)) {
        return Vec::new();
    }
    // Writers of JSON leave out nulls. A header names every column, so the lack of one is a difference.
    if known.purpose == InspectionPurpose::Comparison && survey.is_csv() {
        stored.retain(|column| survey.fields.has(&column.name));
    }
    let field = |column: &SourceColumn| StructField { name: column.name.clone(), data_type: column.data_type.clone() };
    stored.into_iter().map(field).collect()
}

pub(super) fn inferred(
    survey: &TableSurvey,
    known: Option<&KnownColumns>,
    keys: &[String],
    settings: &PlainSettings,
    findings: &mut Findings,
) -> Columns {
    let rules = &settings.rules;
    let is_strict = !settings.keeps_old_reading;
    let mut doubts = Vec::new();
    let start = known.map(|known| known_fields(known, survey, keys)).unwrap_or_default();
    let mut columns: Columns = match known.filter(|_| !start.is_empty()) {
        None => survey.fields.columns(&mut doubts),
        Some(known) => {
            let fields =
                KnownTypes { purpose: known.purpose, is_strict, notes: &mut doubts }.columns(&survey.fields, &start);
            fields.into_iter().map(|field| (field.name, field.data_type)).collect()
        }
    };
    columns.retain(|(name, _)| !keys.iter().any(|key| key.eq_ignore_ascii_case(name)));
    doubts.retain(|doubt| !is_settled_by_cast(doubt, rules));
    for (name, data_type) in &columns {
        survey.fields.report(name, data_type, &mut findings.facts);
    }
    merge::forget_uncompared_numbers(&mut findings.facts, rules);
    if survey.is_csv() {
        for (name, _) in columns.iter().filter(|(_, data_type)| *data_type != DataType::String) {
            survey.fields.marks(name).into_iter().for_each(|mark| findings.notation(name, mark));
        }
    }
    let typed: Vec<String> = columns.iter().map(|(name, data_type)| format!("{name} {data_type}")).collect();
    findings.note(TextNote::TypesInferred {
        columns: NameList::first(MAX_NOTED, &typed),
        starts_from_table: !start.is_empty(),
    });
    if doubts.len() > MAX_NOTED {
        let more = doubts.split_off(MAX_NOTED).len();
        doubts.push(TextNote::MoreStayStrings { columns: more });
    }
    doubts.into_iter().for_each(|doubt| findings.note(doubt));
    if known.is_none()
        && let Some(hint) = survey.fields.type_hint(&columns, rules, survey.is_csv())
    {
        findings.note(hint);
    }
    let absent: Vec<&str> =
        start.iter().map(|field| field.name.as_str()).filter(|name| !survey.fields.has(name)).collect();
    known_columns::note_absent(&absent, findings);
    columns
}

/// Whether a note says that a column stays a string, although the policy casts it.
fn is_settled_by_cast(note: &TextNote, rules: &RuleInputs) -> bool {
    matches!(note, TextNote::StaysString { column, .. } if rules.cast_of(column).is_some())
}
