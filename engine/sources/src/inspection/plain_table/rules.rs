//! Corrects the inferred types of CSV and JSON columns, so that a policy's rules see what the files hold.

use skein_engine_formats::text::plain::SeenFields;
use skein_model::note::{StringReason, TextNote};
use skein_model::omission::Omission;
use skein_model::problem::{Code, Problem};
use skein_model::source::RuleInputs;
use skein_model::types::DataType;

use crate::findings::Findings;

/// The type in which the rules get the column `name`, for which `inferred` holds every value.
///
/// * A cast to a string gets the text: as a double, `2.10` would become `2.1`.
/// * A cast to a decimal gets the digits: as a double, `1.005` would be rounded down. A published column keeps its type.
/// * A rule that removes duplicates gets the text if one number may have two spellings. A published column keeps its
///   type, and the planner asks whether its numbers may be compared as numbers. It also asks that about arrays and structs.
pub(super) fn type_for_rules(
    name: &str,
    inferred: &DataType,
    published: Option<&DataType>,
    fields: &SeenFields,
    rules: &RuleInputs,
    findings: &mut Findings,
) -> Result<DataType, Problem> {
    let is_published = published.is_some();
    let is_compared = rules.compares(name);
    let has_one_spelling = matches!(inferred, DataType::BigInt | DataType::Date) || !inferred.is_primitive();
    let is_number = matches!(inferred, DataType::BigInt | DataType::Double | DataType::Decimal { .. });
    let mut is_mixed = is_compared && is_number && fields.has_mixed_spellings(name);
    let is_cast_to_text = rules.cast_of(name) == Some(&DataType::String) && !has_one_spelling;
    let has_mixed_parts = is_compared && has_numbers(inferred) && fields.has_mixed_spellings_within(name);
    if is_mixed && is_published && !is_cast_to_text || has_mixed_parts {
        omit_spellings(name, fields, findings);
        findings.note(TextNote::SpellingsComparedAsNumbers { column: name.to_owned() });
        is_mixed = false;
    }
    // `keepOne` orders strings by the numbers to which they are cast.
    let is_cast_to_number = rules.cast_of(name).is_some_and(DataType::is_number);
    if is_number && rules.orders_by(name) && (is_mixed && !is_cast_to_number || is_cast_to_text) {
        return Err(Problem::new(
            Code::RuleInapplicable,
            format!("Column {name:?} orders duplicates, and another rule needs its text"),
            "as strings, 10 comes before 9; as numbers, 2.1 and 2.10 are one value",
            "Describe the column as a string or as a number; `skein docs csv` has examples",
        ));
    }
    if is_cast_to_text {
        return Ok(DataType::String);
    }
    if is_mixed {
        findings.note(TextNote::StaysString { column: name.to_owned(), why: StringReason::SeveralSpellings });
        return Ok(DataType::String);
    }
    let wants_digits = matches!(rules.cast_of(name), Some(DataType::Decimal { .. })) && *inferred == DataType::Double;
    let exact = if wants_digits && !is_published { fields.exact_decimal(name) } else { None };
    Ok(exact.unwrap_or_else(|| inferred.clone()))
}

/// Whether a note only says that a column would need a cast, and the policy has one.
pub(super) fn is_settled_by_cast(note: &TextNote, rules: &RuleInputs) -> bool {
    let TextNote::StaysString { column, why } = note else { return false };
    matches!(why, StringReason::UnclearForm { .. } | StringReason::NumbersAsStrings) && rules.cast_of(column).is_some()
}

/// Lists a column that keeps a type of numbers, if a rule may take two spellings in it for one value.
pub(super) fn omit_spellings(name: &str, fields: &SeenFields, findings: &mut Findings) {
    if fields.has_mixed_spellings(name) || fields.has_mixed_spellings_within(name) {
        let how = "compared as numbers when duplicates are removed, although one number may have two spellings";
        findings.omit(Omission::changed_values(name, how, 0));
    }
}

/// Whether the type is a number, or has one among its parts.
pub(super) fn has_numbers(data_type: &DataType) -> bool {
    data_type.contains(&DataType::is_number)
}
