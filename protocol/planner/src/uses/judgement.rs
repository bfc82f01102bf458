//! Judges all uses of one column or field, on the facts of all its files. The result is the type in which it is read.
//!
//! For example, a CSV column `paid` has `5.5`, `5.50` and `10`, and the policy has the filter `paid < due`. A double would lose a
//! spelling, so the column is read and published as strings. The filter still gets the numbers, because the judgement records them
//! as [`Numerals`]. The same happens whether the two spellings are in one file, in two merged tables, or in two rounds.

use std::collections::BTreeMap;

use skein_model::problem::{Code, Problem};
use skein_model::source::{ColumnFacts, Numerals};
use skein_model::types::{DataType, MAX_DECIMAL_PRECISION};

use super::demands::Demands;

/// The places of the decimal in which a cast gets the digits of its numbers. They leave room for every `bigint`.
const EXACT_SCALE: u8 = 18;

/// Everything that the type of one column or field depends on.
pub(super) struct ColumnCase<'a> {
    pub(super) name: &'a str,
    pub(super) facts: &'a ColumnFacts,
    pub(super) demands: &'a Demands,
    /// The types that the inspections of its tables have given it.
    pub(super) inspected: &'a [DataType],
    /// The type in which a table of release 0.6 is read, or in which a verified table was copied.
    pub(super) kept: Option<&'a DataType>,
    /// The decision of the published plan.
    pub(super) recorded: Option<&'a Numerals>,
    pub(super) is_verified: bool,
    /// Whether a compared table gives it a type.
    pub(super) is_typed: bool,
    /// Whether rows with equal values in it can be duplicates, and the policy does not tolerate changed keys.
    pub(super) is_compared: bool,
}

/// How a column or field is read.
pub(super) struct Judgement {
    pub(super) data_type: DataType,
    pub(super) numerals: Option<Numerals>,
}

type Unite = fn(&DataType, &DataType) -> Option<DataType>;

fn united<'a>(mut types: impl Iterator<Item = &'a DataType>, unite: Unite) -> Option<DataType> {
    let first = types.next()?.clone();
    types.try_fold(first, |wide, other| unite(&wide, other))
}

/// Refuses integers that count in different `units`, each of which comes with its first file.
pub(super) fn check_units(path: &str, units: &BTreeMap<String, String>, demands: &Demands) -> Result<(), Problem> {
    if units.len() < 2 || demands.is_dropped && !demands.needs_values() {
        return Ok(());
    }
    let units: Vec<String> = units.iter().map(|(unit, file)| format!("{unit} ({file:?})")).collect();
    Err(Problem::new(
        Code::SchemaConflict,
        format!("Column {path:?} has {}", units.join(" and ")),
        "as integers, its values would mix the units",
        "Rewrite the files with one unit, or drop the column with schema.drop. --file-types keeps times of day as times",
    ))
}

impl ColumnCase<'_> {
    pub(super) fn judge(&self) -> Result<Judgement, Problem> {
        let Self { facts, demands, .. } = self;
        let natural = self.natural_type();
        let number = if facts.has_only_numbers() { self.number_type(natural.clone()) } else { None };
        let kept = self.kept_type(natural.as_ref());
        let data_type = match (kept, &natural, &number) {
            (Some(kept), ..) => kept.clone(),
            _ if natural == Some(DataType::String) || self.needs_text(natural.as_ref()) => DataType::String,
            (_, _, Some(data_type)) | (_, Some(data_type), _) => data_type.clone(),
            _ if !facts.is_declared || demands.is_replaced && self.has_text() => DataType::String,
            _ => return Err(self.conflict()),
        };
        if data_type != DataType::String {
            return Ok(Judgement { data_type, numerals: None });
        }
        if self.is_verified {
            return Ok(Judgement { data_type, numerals: self.recorded.cloned() });
        }
        if !facts.has_only_numbers() {
            return Ok(Judgement { data_type, numerals: self.numerals_among_words()? });
        }
        let number = number.filter(|_| !self.mixes_floats());
        self.check_numerals(number.is_some())?;
        let stay_strings = match &demands.cast {
            _ if facts.is_declared || kept.is_some() && self.recorded.is_none_or(|was| was.stay_strings) => true,
            Some(cast) => !cast.is_number(),
            None if self.is_typed => natural == Some(DataType::String),
            None => facts.is_respelled,
        };
        let numerals =
            number.map(|data_type| Numerals { data_type, has_commas: facts.digits.has_commas, stay_strings });
        Ok(Judgement { data_type, numerals })
    }

    fn stored_type(&self, unite: Unite) -> Option<DataType> {
        united(self.facts.types.iter().map(|(data_type, _)| data_type), unite)
    }

    /// The type that it has without rules.
    fn natural_type(&self) -> Option<DataType> {
        if self.facts.is_declared && self.inspected.iter().all(|one| one.is_primitive()) {
            self.stored_type(DataType::united_if_exact)?;
        }
        united(self.inspected.iter(), DataType::united_if_exact)
    }

    /// Whether some files declare floating-point numbers, and others another type of number, so that 1 is also written as 1.0.
    fn mixes_floats(&self) -> bool {
        let is_float = |(data_type, _): &(DataType, String)| matches!(data_type, DataType::Float | DataType::Double);
        let types = &self.facts.types;
        self.facts.is_declared && self.facts.has_only_numbers() && types.len() > 1 && types.iter().any(is_float)
    }

    fn has_text(&self) -> bool {
        let lacks_text = |one: &DataType| matches!(one, DataType::Binary | DataType::Uuid | DataType::Time);
        self.facts.types.iter().all(|(data_type, _)| data_type.is_primitive() && !lacks_text(data_type))
    }

    /// The type of number for its values. Readers stop at a value that this type does not hold exactly.
    fn number_type(&self, natural: Option<DataType>) -> Option<DataType> {
        let Self { facts, demands, .. } = self;
        let natural = natural.filter(DataType::is_number);
        let is_cast_to = |is_wanted: fn(&DataType) -> bool| demands.cast.as_ref().is_some_and(is_wanted);
        if facts.is_declared {
            let exact = DataType::Decimal { precision: MAX_DECIMAL_PRECISION, scale: EXACT_SCALE };
            return match self.stored_type(DataType::united) {
                Some(certain) => natural.or(Some(certain)),
                None if is_cast_to(|cast| matches!(cast, DataType::Float | DataType::Double)) => Some(DataType::Double),
                None if is_cast_to(DataType::is_number) => Some(exact),
                None if demands.is_replaced => natural.or(Some(exact)),
                None => natural,
            };
        }
        let inferred = match natural {
            Some(natural) if self.inspected.iter().all(|one| *one == natural) => natural,
            _ if self.stored_type(DataType::united) == Some(DataType::BigInt) => DataType::BigInt,
            _ => facts.digits.data_type()?,
        };
        // As a double, 1.005 would be rounded down.
        if inferred == DataType::Double && is_cast_to(|cast| matches!(cast, DataType::Decimal { .. })) {
            return facts.digits.decimal(EXACT_SCALE.into()).or(Some(inferred));
        }
        Some(inferred)
    }

    /// The type that stays as it is, unless the rules are known to get wrong values from it.
    fn kept_type(&self, natural: Option<&DataType>) -> Option<&DataType> {
        let Self { facts, demands, .. } = self;
        let kept = self.kept?;
        let holds = natural == Some(kept) || *kept == DataType::String && (natural.is_none() || demands.is_replaced);
        let is_harmful = if *kept == DataType::String {
            self.mixes_floats() && (demands.as_number || demands.is_order || self.is_compared)
        } else {
            facts.is_spelled && demands.cast == Some(DataType::String) && self.loses_text()
                || facts.is_respelled && (demands.as_text || self.is_compared && demands.cast.is_none())
        };
        (holds && (self.is_verified || !is_harmful)).then_some(kept)
    }

    /// Whether one type for all its values would change the text of some, as from `2.10` to `2.1`, or from `1` to `1.0`.
    fn loses_text(&self) -> bool {
        let has_one_text = |one: DataType| one.integer_bits().is_some() || one == DataType::Date;
        (self.facts.is_spelled || self.facts.types.len() > 1)
            && !self.stored_type(DataType::united_if_exact).is_some_and(has_one_text)
    }

    fn needs_text(&self, natural: Option<&DataType>) -> bool {
        let Self { facts, demands, .. } = self;
        if !self.has_text() || facts.types.is_empty() {
            return false;
        }
        match &demands.cast {
            Some(DataType::String) => self.loses_text(),
            _ if !facts.has_only_numbers() => false,
            _ if demands.as_text && self.loses_text() && (natural.is_some() || !facts.is_declared) => true,
            // A cast to a number says that the spellings do not matter.
            Some(cast) if cast.is_number() => false,
            _ if facts.is_respelled => !self.is_typed || self.is_compared,
            // A conversion that can fail is not worth its risk if no rule needs the numbers.
            _ => {
                let is_uncertain = facts.is_declared && self.stored_type(DataType::united).is_none();
                is_uncertain && demands.is_replaced && (demands.as_text || !demands.needs_values() && !self.is_compared)
            }
        }
    }

    /// Refuses the uses that need the numbers of a column which is read as strings, and cannot get them.
    fn check_numerals(&self, has_type: bool) -> Result<(), Problem> {
        let Self { facts, demands, .. } = self;
        let is_cast_to_number = demands.cast.as_ref().is_some_and(DataType::is_number);
        let has_two_texts = self.mixes_floats() || facts.is_respelled && is_cast_to_number;
        let why = if demands.as_number && !has_type {
            "an expression needs its numbers, and no type holds all of them exactly"
        } else if self.is_compared && has_two_texts && (demands.is_key || is_cast_to_number) {
            "duplicates are found by its numbers, and as strings, 1 differs from 1.0"
        } else if demands.is_order && demands.cast == Some(DataType::String) && self.kept.is_none() {
            "it orders duplicates, and as strings, 10 comes before 9"
        } else {
            return Ok(());
        };
        Err(Problem::new(
            Code::RuleInapplicable,
            format!("Column {:?} is needed both as text and as numbers", self.name),
            why,
            "Use it in only one of these ways, or give it one type: describe the table, or rewrite its files",
        ))
    }

    /// Lets a cast read `12,50` beside `NA`, and refuses the rules that would have to guess what `1.234` means.
    fn numerals_among_words(&self) -> Result<Option<Numerals>, Problem> {
        let Self { facts, demands, .. } = self;
        let has_commas = facts.digits.has_commas;
        // No survey has seen the values of a declared column.
        let is_doubtful = match facts.digits.doubtful_mark {
            Some(mark) => mark == '.' || has_commas,
            None => facts.is_declared && has_commas,
        };
        let is_converted =
            demands.as_number || demands.is_parsed || demands.cast.as_ref().is_some_and(DataType::is_number);
        if is_doubtful && is_converted && self.kept.is_none() {
            return Err(Problem::new(
                Code::SettingNeeded,
                format!("Column {:?} is needed as numbers", self.name),
                "a mark as in 1.234 may begin a fraction or group thousands",
                "If it begins a fraction, set `decimal_comma` in a description: false for 1.234, or true for 1,234. If it groups \
                 thousands, remove it with replace() wherever a rule uses the column",
            ));
        }
        let numerals = Numerals { data_type: DataType::String, has_commas, stay_strings: true };
        Ok((has_commas && !is_doubtful && self.kept.is_none()).then_some(numerals))
    }

    fn conflict(&self) -> Problem {
        let types: Vec<String> = self.facts.types.iter().map(|(one, place)| format!("{one} in {place:?}")).collect();
        let next = if self.has_text() {
            "Cast the column with schema.cast in the policy, or drop it with schema.drop"
        } else {
            "Drop the column with schema.drop in the policy, or rewrite the files"
        };
        let what = format!("Column {:?} is {}", self.name, types.join(" and "));
        Problem::new(Code::SchemaConflict, what, "no type holds all its values exactly", next)
    }
}
