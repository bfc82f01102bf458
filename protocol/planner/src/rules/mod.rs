//! The policy's rules that remove rows, for one dataset: columns resolved, expressions rendered.

use skein_expr::plan::parses;
use skein_expr::typed::NotPlanned;
use skein_expr::{Expression, Kind};
use skein_model::inspection::Inspection;
use skein_model::note::{Notes, RuleNote, Warning};
use skein_model::plan::{Origin, PlannedRule, Rule};
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::types::DataType;
use skein_policy::rules::exception::is_part_of;
use skein_policy::{CleanRule, IfMissing, KeepOne, Policy, Upsert};

use super::columns::{Columns, find, same_name, term};

/// Planned rules, and what was found on the way.
#[derive(Debug, Default)]
pub(super) struct Rules {
    pub(super) rules: Vec<PlannedRule>,
    /// The columns whose order the batches check.
    pub(super) string_orders: Vec<String>,
    pub(super) notes: Notes,
    pub(super) problems: Vec<Problem>,
}

pub(super) fn rules(policy: &Policy, inspection: &Inspection, columns: &Columns) -> Rules {
    let mut rules = Rules::default();
    for column in inspection.unread() {
        for rule in readers_of(column, policy, inspection, columns, &mut rules.notes) {
            let why =
                format!("it needs the values of {column}, which is dropped unread because its type is not supported");
            let next = "take the rule out, or use only other columns; keepOne with those as its key removes duplicates";
            rules.problems.push(Problem::new(Code::RuleInapplicable, rule, why, next));
        }
    }
    if let Some(filter) = &policy.spec.filter {
        rules.filter(filter, inspection);
    }
    for (index, rule) in policy.spec.clean.iter().enumerate() {
        let id = format!("clean[{index}]");
        match rule {
            CleanRule::DropDuplicates(_) => rules.rules.push(PlannedRule { id, rule: Rule::DropExactDuplicates }),
            CleanRule::KeepOne(keep) => rules.keep_one(id, index, keep, policy, inspection, columns),
        }
    }
    let orders = rules
        .rules
        .iter()
        .flat_map(|planned| if let Rule::KeepOne { order, .. } = &planned.rule { order.as_slice() } else { &[] });
    for term in orders.filter(|term| columns.masking.hides(&term.column)) {
        let why = "the column is masked, and the values of an order are written to scratch files";
        rules.problems.push(Problem::new(
            Code::RuleInapplicable,
            format!("keepOne: order by {}", term.column),
            why,
            "order by another column",
        ));
    }
    if let Some(upsert) = &policy.spec.target.upsert {
        rules.upsert(upsert, policy, inspection, columns);
    }
    let keyed = rules.rules.iter().filter(|rule| matches!(rule.rule, Rule::KeepOne { .. })).count();
    if keyed > 1 {
        rules.problems.push(Problem::new(
            Code::RuleInapplicable,
            "clean",
            "only one keepOne rule can work on a table",
            "move the second into a policy of its own, over the first one's target",
        ));
    }
    rules
}

/// The names of the rules whose results depend on the source's column or field `path`.
fn readers_of(
    path: &str,
    policy: &Policy,
    inspection: &Inspection,
    columns: &Columns,
    notes: &mut Notes,
) -> Vec<String> {
    let reads = |expression: &Expression| expression.columns().iter().any(|column| same_name(&column.name, path));
    let mut readers = Vec::new();
    if policy.spec.filter.as_ref().is_some_and(reads) {
        readers.push("filter".to_owned());
    }
    for rule in &policy.spec.clean {
        match rule {
            CleanRule::DropDuplicates(_) if inspection.inputs.has_partial_duplicates => {
                notes.push(Warning::DuplicatesWithoutColumn { column: path.to_owned() });
            }
            CleanRule::DropDuplicates(_) => readers.push("dropDuplicates".to_owned()),
            CleanRule::KeepOne(keep) => {
                let mut named = keep.key.iter().chain(keep.order_by.iter().map(|order| &order.column));
                // Of a column that is left out, `ifMissing` decides.
                if named.any(|name| is_part_of(path, name) && find(&inspection.columns, name).is_some()) {
                    readers.push("keepOne".to_owned());
                }
            }
        }
    }
    for column in &columns.target {
        if let Origin::Computed { sql, .. } = &column.origin
            && reads(&Expression::of_plan(sql, Kind::Row).expect("the planner has parsed it"))
        {
            readers.push(format!("compute of {}", column.name));
        }
    }
    readers
}

impl Rules {
    fn upsert(&mut self, upsert: &Upsert, policy: &Policy, inspection: &Inspection, columns: &Columns) {
        for order in &upsert.order_by {
            let target = columns.target.iter().find(|column| same_name(&column.name, &order.column));
            if let Some(strings) = target.filter(|column| column.data_type == DataType::String) {
                let source = strings.origin.source_column().unwrap_or(&strings.name);
                self.order_by_strings(&strings.name, source, policy, inspection);
            }
        }
        let mut exact = |name: &String| {
            let found = columns.target.iter().find(|column| same_name(&column.name, name));
            let (code, why) = match found {
                Some(column) if column.data_type.is_primitive() => return column.name.clone(),
                Some(_) => (Code::RuleInapplicable, "arrays, maps and structs are no keys and have no order"),
                None => (Code::ColumnMissing, "the target has no such column"),
            };
            self.problems.push(Problem::new(
                code,
                format!("upsert by {name}"),
                why,
                "name a primitive column of the target",
            ));
            name.clone()
        };
        let key = upsert.key.iter().map(&mut exact).collect();
        let order = upsert.order_by.iter().map(|order| term(order, &exact(&order.column))).collect();
        self.rules.push(PlannedRule { id: "upsert".to_owned(), rule: Rule::Upsert { key, order } });
    }

    /// Has the batches check the order of the column `name`, whose strings come from the column `source`.
    fn order_by_strings(&mut self, name: &str, source: &str, policy: &Policy, inspection: &Inspection) {
        let schema = policy.spec.schema_of(&inspection.dataset);
        // A cast to a string says that this order is meant.
        if !schema.cast.iter().any(|cast| same_name(&cast.column, source) && cast.data_type.is_text()) {
            self.string_orders.push(name.to_owned());
        }
    }

    fn filter(&mut self, filter: &Expression, inspection: &Inspection) {
        let columns: Vec<(&str, &DataType)> =
            inspection.columns.iter().map(|column| (column.name.as_str(), &column.data_type)).collect();
        let mut filter = filter.with_numbers(|path| inspection.numerals(path));
        if inspection.inputs.reading.is_strict {
            filter = filter.with_trimmed_fields(&columns);
        }
        match filter.planned(&columns) {
            Ok(sql) => {
                self.notes.push(RuleNote::Filter { sql: sql.clone() });
                self.rules.push(PlannedRule { id: "filter".to_owned(), rule: Rule::Filter { sql } });
            }
            Err(NotPlanned::Columns(unknown)) => self.problems.push(Problem::new(
                Code::ColumnMissing,
                "filter",
                unknown.to_string(),
                "correct the filter, or exclude the table",
            )),
            Err(NotPlanned::Meaning(objection)) => {
                self.problems.push(Problem::new(Code::RuleInapplicable, "filter", objection.why, objection.next));
            }
        }
    }

    fn keep_one(
        &mut self,
        id: String,
        position: usize,
        keep: &KeepOne,
        policy: &Policy,
        inspection: &Inspection,
        columns: &Columns,
    ) {
        let named = keep.key.iter().chain(keep.order_by.iter().map(|order| &order.column));
        let missing: Vec<&String> = named.filter(|name| find(&inspection.columns, name).is_none()).collect();
        if !missing.is_empty() {
            let list = missing.iter().map(|name| name.as_str()).collect::<Vec<_>>().join(", ");
            match keep.if_missing {
                IfMissing::Skip => self.notes.push(RuleNote::SkippedWithoutColumns {
                    rule: id,
                    columns: missing.into_iter().cloned().collect(),
                }),
                IfMissing::Refuse => self.problems.push(keep_one_lacks_column(position, &list)),
            }
            return;
        }
        let exact =
            |name: &String| find(&inspection.columns, name).map_or_else(String::new, |column| column.name.clone());
        for order in &keep.order_by {
            let column = find(&inspection.columns, &order.column);
            if column.is_some_and(|column| !column.data_type.is_primitive()) {
                self.problems.push(Problem::new(
                    Code::RuleInapplicable,
                    format!("{id}: order by {}", order.column),
                    "lists, maps and structs have no order",
                    "order by a plain column",
                ));
            }
        }
        let key: Vec<String> = keep.key.iter().map(exact).collect();
        let mut order = Vec::new();
        for wanted in &keep.order_by {
            let mut term = term(wanted, &exact(&wanted.column));
            let source = find(&inspection.columns, &term.column);
            match source.and_then(|source| columns.target.iter().find(|target| parses(target, source))) {
                // Another order would rewrite a published table.
                Some(cast) if inspection.inputs.orders_before_casts => {
                    let cast_to = cast.data_type.clone();
                    self.notes.push(Warning::OrderedAsStrings { column: term.column.clone(), cast_to });
                }
                Some(_) => term.is_cast = true,
                None if source.is_some_and(|column| column.data_type.is_text()) => {
                    self.order_by_strings(&term.column, &term.column, policy, inspection);
                }
                None => {}
            }
            order.push(term);
        }
        self.rules.push(PlannedRule { id, rule: Rule::KeepOne { key, order } });
    }
}

/// A `keepOne` rule names columns that the table lacks.
fn keep_one_lacks_column(position: usize, columns: &str) -> Problem {
    let why = format!("the table has no column {columns}");
    let next = "correct the rule, or let it skip such tables (ifMissing: skip)";
    Problem::new(Code::ColumnMissing, "keepOne", why, next).with_kind(ProblemKind::KeepOneLacksColumn { position })
}
