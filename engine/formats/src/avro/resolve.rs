//! Resolves a file's schema against a table's, as Avro specifies: aliases, defaults, promotions and unions at any depth.
//!
//! In: both schemas. Out: the [`DecodeOp`]s that read the file's rows, and what people should know. Where Avro gives no value, but the file
//! has an obvious one, it is taken: an enum is a text, a fixed length is a length.

use std::collections::{BTreeMap, HashMap};
use std::mem::discriminant;

use serde_json::Value;

use super::defaults::constant;
use super::steps::{Constant, DecodeOp};
use crate::repeated_names::TableNames;
use crate::schema::avro_schema::{Kind, Record, Type};

/// A file's rows as a table's, and differences that do no harm. Fields within columns are named by their paths.
#[derive(Debug, Clone, Default)]
pub struct Resolved {
    /// Reads a row: a part for each column that is made.
    pub(super) step: DecodeOp,
    /// Columns that are not made, by their number in the table's schema.
    pub(super) missing: Vec<usize>,
    /// Fields that the file lacks, with their defaults.
    pub absent: BTreeMap<String, Value>,
    /// Fields that only the file has.
    pub extra: Vec<String>,
    /// Decimals that have another precision or scale in the table.
    pub other_decimals: Vec<String>,
    /// Times whose unit Hive does not know.
    pub other_units: Vec<String>,
}

/// How a table finds its fields in files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Rules {
    /// Whether names that differ in case are different names.
    pub(super) case_sensitive: bool,
    /// Whether columns that a file lacks are left out of its rows, rather than filled in.
    pub(super) partial: bool,
}

/// Resolves the schema `file` against the schema `table`; an error says why no row could be read.
pub(super) fn resolve(file: &Type, table: &Type, rules: Rules) -> Result<Resolved, String> {
    let mut aliases = Aliases::default();
    aliases.gather(table);
    let mut resolver = Resolver { aliases, rules, found: Resolved::default() };
    let (Kind::Record(from), Kind::Record(to)) = (&file.kind, &table.kind) else {
        return Err("rows are no records".to_owned());
    };
    let mut missing = Vec::new();
    let step = resolver.record(from, to, "", rules.partial.then_some(&mut missing))?;
    Ok(Resolved { step, missing, ..resolver.found })
}

/// Former names, as a table's schema tells them.
#[derive(Debug, Default)]
struct Aliases {
    /// Of records, in full.
    records: HashMap<String, String>,
    /// Of fields, by their record's name.
    fields: HashMap<String, HashMap<String, String>>,
}

impl Aliases {
    fn gather(&mut self, of: &Type) {
        match &of.kind {
            Kind::Array(inner) | Kind::Map(inner) => self.gather(inner),
            Kind::Union(branches) => branches.iter().for_each(|branch| self.gather(branch)),
            Kind::Record(record) => {
                let aliases = record.aliases.iter().map(|alias| (alias.clone(), record.name.clone()));
                self.records.extend(aliases);
                for field in &record.fields {
                    let aliases = field.aliases.iter().map(|alias| (alias.clone(), field.name.clone()));
                    self.fields.entry(record.name.clone()).or_default().extend(aliases);
                    self.gather(&field.of);
                }
            }
            _ => {}
        }
    }

    /// What the table calls a field of a file. Aliases of fields count in a record of the same name alone.
    fn current<'a>(&'a self, record: &'a str, field: &'a str) -> &'a str {
        let record = self.records.get(record).map_or(record, String::as_str);
        self.fields.get(record).and_then(|fields| fields.get(field)).map_or(field, String::as_str)
    }
}

struct Resolver {
    aliases: Aliases,
    rules: Rules,
    found: Resolved,
}

impl Resolver {
    fn value(&mut self, file: &Type, table: &Type, path: &str) -> Result<DecodeOp, String> {
        if let Kind::Union(branches) = &file.kind {
            // A branch that does not fit matters only where a value has it.
            let steps: Vec<Result<DecodeOp, String>> =
                branches.iter().map(|branch| self.value(branch, table, path)).collect();
            let fits = |(step, branch): (&Result<DecodeOp, String>, &std::sync::Arc<Type>)| {
                step.is_ok() && (branch.kind != Kind::Null || branches.len() == 1)
            };
            if !steps.iter().zip(branches).any(fits)
                && let Some(why) = steps.iter().find_map(|step| step.as_ref().err())
            {
                return Err(why.clone());
            }
            let refuse = |why| DecodeOp::Refuse(format!("field {path:?}: {why}"));
            return Ok(DecodeOp::Union(steps.into_iter().map(|step| step.unwrap_or_else(refuse)).collect()));
        }
        let conflict = || Err(format!("the file has {}, the table {}", file.shown(), table.shown()));
        if file.kind == Kind::Null {
            return if table.has_null() { Ok(DecodeOp::Null) } else { conflict() };
        }
        if let (Some(members), None) = (table.members().filter(|members| !members.is_empty()), file.members()) {
            return self.member(file, &members, path).map_or_else(conflict, Ok);
        }
        let Some(table) = table.only_branch() else { return conflict() };
        if table.decimal().is_some() && file.decimal().is_some() && file.logical != table.logical {
            self.found.other_decimals.push(path.to_owned());
        }
        if let Some((wanted, padded)) = table.length() {
            return match (&file.kind, file.length()) {
                (_, Some((length, _))) if length == wanted => Ok(DecodeOp::Bytes(None)),
                (_, Some((length, _))) => Ok(DecodeOp::Text { length, padded }),
                (Kind::String | Kind::Bytes | Kind::Enum { .. }, None) => Err(format!(
                    "the file has {} without a maxLength, the table {}, and Hive fails at such values; a string column reads them",
                    file.shown(),
                    table.shown()
                )),
                _ => conflict(),
            };
        }
        Ok(match (&file.kind, &table.kind) {
            (Kind::Boolean, Kind::Boolean) => DecodeOp::Boolean,
            (Kind::Int | Kind::Long, Kind::Long) if table.unit().is_some() => {
                if let Some(unit) = file.unit().filter(|unit| Some(*unit) != table.unit()) {
                    self.found.other_units.push(path.to_owned());
                    return Ok(DecodeOp::Time(unit));
                }
                DecodeOp::Time(table.unit().expect("looked at above"))
            }
            (Kind::Int, Kind::Int) | (Kind::Int | Kind::Long, Kind::Long | Kind::Float | Kind::Double) => {
                DecodeOp::Integer
            }
            (Kind::Float, Kind::Float | Kind::Double) => DecodeOp::Float,
            (Kind::Double, Kind::Double) => DecodeOp::Double,
            (Kind::String, Kind::Bytes) if table.decimal().is_some() => return conflict(),
            (Kind::Bytes, Kind::Bytes) if table.decimal().is_some() => match file.decimal() {
                Some(scale) => DecodeOp::Bytes(Some(scale)),
                None => return conflict(),
            },
            (Kind::Bytes | Kind::String, Kind::Bytes | Kind::String) => DecodeOp::Bytes(None),
            (Kind::Fixed { bytes }, Kind::Bytes) if table.decimal().is_some() => match file.decimal() {
                Some(scale) => DecodeOp::Fixed(*bytes, Some(scale)),
                None => return conflict(),
            },
            (Kind::Fixed { bytes }, Kind::Bytes) => DecodeOp::Fixed(*bytes, None),
            (Kind::Fixed { bytes }, Kind::Fixed { bytes: same }) if bytes == same => DecodeOp::Fixed(*bytes, None),
            (Kind::Enum { symbols, .. }, Kind::Enum { symbols: known, default }) => {
                let symbol =
                    |symbol: &String| if known.contains(symbol) { Some(symbol.clone()) } else { default.clone() };
                DecodeOp::Symbol(symbols.iter().map(symbol).collect())
            }
            (Kind::Enum { symbols, .. }, Kind::String) => DecodeOp::Symbol(symbols.iter().cloned().map(Some).collect()),
            (Kind::Array(from), Kind::Array(to)) => DecodeOp::List(Box::new(self.value(from, to, path)?)),
            (Kind::Map(from), Kind::Map(to)) => {
                DecodeOp::Map(Box::new([DecodeOp::Bytes(None), self.value(from, to, path)?]))
            }
            (Kind::Record(from), Kind::Record(to)) => self.record(from, to, path, None)?,
            _ => return conflict(),
        })
    }

    /// Reads a value into the member of a union that has its kind and its fields, else into the first that takes it.
    fn member(&mut self, file: &Type, members: &[&Type], path: &str) -> Option<DecodeOp> {
        let names = |of: &Type| of.fields().iter().map(|field| field.name.to_lowercase()).collect::<Vec<_>>();
        let mut order: Vec<usize> = (0..members.len()).collect();
        order.sort_by_key(|part| {
            let member = members[*part].only_branch().unwrap_or(members[*part]);
            (discriminant(&member.kind) != discriminant(&file.kind), names(member) != names(file))
        });
        let (part, step) =
            order.into_iter().find_map(|part| Some((part, self.value(file, members[part], path).ok()?)))?;
        let null = |other| (other, Constant { bytes: Vec::new(), step: DecodeOp::Null });
        let absent = (0..members.len()).filter(|other| *other != part).map(null).collect();
        Some(DecodeOp::Record { fields: vec![(step, Some(part))], absent })
    }

    /// With `missing`, fields that the file lacks are told there, and the step makes none of them.
    fn record(
        &mut self,
        file: &Record,
        table: &Record,
        path: &str,
        mut missing: Option<&mut Vec<usize>>,
    ) -> Result<DecodeOp, String> {
        let mut sources: Vec<Option<usize>> = vec![None; table.fields.len()];
        let mut names = TableNames::default();
        for field in &table.fields {
            names.push(&field.name);
        }
        let stored: Vec<&str> = file.fields.iter().map(|field| self.aliases.current(&file.name, &field.name)).collect();
        let columns = names.columns_of(&stored);
        for (position, field) in file.fields.iter().enumerate() {
            let name = stored[position];
            let part = if self.rules.case_sensitive {
                names.exactly(name)
            } else {
                columns[position].or(names.position(name))
            };
            let Some(part) = part else {
                self.found.extra.push(inner(path, &field.name));
                continue;
            };
            if let Some(other) = sources[part].replace(position) {
                let (one, other) = (&field.name, &file.fields[other].name);
                return Err(format!("the file's fields {other:?} and {one:?} are both {:?}", table.fields[part].name));
            }
        }
        let mut fields: Vec<(DecodeOp, Option<usize>)> =
            file.fields.iter().map(|field| (same(&field.of), None)).collect();
        let (mut absent, mut part) = (Vec::new(), 0);
        for (number, (to, source)) in table.fields.iter().zip(sources).enumerate() {
            let path = inner(path, &to.name);
            match source {
                Some(position) => {
                    let step = self.value(&file.fields[position].of, &to.of, &path);
                    fields[position] = (step.map_err(|why| format!("field {path:?}: {why}"))?, Some(part));
                }
                None => {
                    let default = to.default.as_ref().ok_or_else(|| {
                        format!("the file has no field {path:?}, and the table's schema has no default for it")
                    })?;
                    self.found.absent.insert(path.clone(), default.clone());
                    if let Some(missing) = &mut missing {
                        missing.push(number);
                        continue;
                    }
                    let constant = constant(default, &to.of);
                    absent.push((part, constant.map_err(|why| format!("the default of field {path:?}: {why}"))?));
                }
            }
            part += 1;
        }
        Ok(DecodeOp::Record { fields, absent })
    }
}

fn inner(path: &str, name: &str) -> String {
    if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") }
}

/// The step that reads values as they are, or passes over them.
pub(super) fn same(of: &Type) -> DecodeOp {
    match &of.kind {
        Kind::Null => DecodeOp::Null,
        Kind::Boolean => DecodeOp::Boolean,
        Kind::Int | Kind::Long => of.unit().map_or(DecodeOp::Integer, DecodeOp::Time),
        Kind::Float => DecodeOp::Float,
        Kind::Double => DecodeOp::Double,
        Kind::Bytes | Kind::String => DecodeOp::Bytes(of.decimal().filter(|_| of.kind == Kind::Bytes)),
        Kind::Fixed { bytes } => DecodeOp::Fixed(*bytes, None),
        Kind::Enum { symbols, .. } => DecodeOp::Symbol(symbols.iter().cloned().map(Some).collect()),
        Kind::Array(items) => DecodeOp::List(Box::new(same(items))),
        Kind::Map(values) => DecodeOp::Map(Box::new([DecodeOp::Bytes(None), same(values)])),
        Kind::Union(branches) => DecodeOp::Union(branches.iter().map(|branch| same(branch)).collect()),
        Kind::Record(record) => {
            let fields = record.fields.iter().enumerate().map(|(part, field)| (same(&field.of), Some(part)));
            DecodeOp::Record { fields: fields.collect(), absent: Vec::new() }
        }
    }
}
