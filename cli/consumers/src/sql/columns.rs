//! Resolves the columns of expressions, and edits those that change.

use std::ops::ControlFlow;

use itertools::{Itertools, chain};
use skein_protocol::consumers::{ColumnFate, OldColumn};
use sqlparser::ast::{
    AccessExpr, BinaryOperator as Op, Expr, FunctionArg, FunctionArgExpr, FunctionArguments, Ident, Query, Visit,
    Visitor,
};

use super::parse::token_of;
use super::rules;
use super::scopes::{Column, Walker};
use crate::edit::{Edit, Nesting};
use crate::lexer::{Cursor, Kind, has_token};
use crate::names::{Legacy, prefix_of, quoted, successors};

/// Columns that tell where a row is stored.
const VIRTUAL_COLUMNS: &str = "input__file__name|block__offset__inside__file|row__id";

/// A column of an old table, where an expression names it.
#[derive(Clone, Copy)]
struct Hit<'m> {
    /// Its use.
    table: usize,
    column: &'m OldColumn,
    /// Whether the expression names it in the table, and not in a subquery.
    is_in_table: bool,
    /// The scope and the position of its relation.
    place: (usize, usize),
    /// The first token of the qualifiers, and that of its own name.
    first: usize,
    token: usize,
    /// Whether nothing follows its name.
    is_whole: bool,
}

/// The names that an expression begins with, if it is a column or a field of one.
pub(super) fn path(expr: &Expr) -> Vec<&Ident> {
    match expr {
        Expr::Identifier(name) => vec![name],
        Expr::CompoundIdentifier(names) => names.iter().collect(),
        Expr::CompoundFieldAccess { root, access_chain } => {
            let fields = access_chain.iter().map_while(|access| match access {
                AccessExpr::Dot(Expr::Identifier(name)) => Some(name),
                _ => None,
            });
            let root = path(root);
            if root.is_empty() { root } else { root.into_iter().chain(fields).collect() }
        }
        _ => Vec::new(),
    }
}

fn conjuncts<'e>(condition: &'e Expr, all: &mut Vec<&'e Expr>) {
    match condition {
        Expr::BinaryOp { left, op: Op::And, right } => [left, right].into_iter().for_each(|side| conjuncts(side, all)),
        other => all.push(other),
    }
}

impl<'m> Walker<'_, 'm> {
    /// Edits the columns within `part`. `outputs` are the columns of the select list, where it sees them.
    pub(super) fn expressions(&mut self, part: &impl Visit, outputs: &[Column<'m>]) {
        let ControlFlow::Continue(()) =
            part.visit(&mut Expressions { walker: self, outputs, depth: 0, parameters: Vec::new() });
    }

    fn resolve(&mut self, expr: &Expr) -> Option<Hit<'m>> {
        let path = path(expr);
        let names: Vec<String> = path.iter().map(|name| name.value.to_lowercase()).collect();
        let (first, mut passes_unknown) = (token_of(path.first()?.span)?, false);
        for (level, scope) in self.scopes.iter().enumerate().rev() {
            let has = |position: usize, name: &str| scope[position].columns.iter().find(|column| column.name == name);
            let qualified = [0, 1].into_iter().find_map(|at| {
                let (alias, name) = (names.get(at)?, names.get(at + 1)?);
                let position = scope.iter().position(|relation| relation.alias.as_ref() == Some(alias))?;
                let database = scope[position].table.map(|table| &self.rewrite.uses[table].table.old.database);
                let fits = at == 0 || database.is_some_and(|database| database.eq_ignore_ascii_case(&names[0]));
                (fits && (scope[position].is_open || has(position, name).is_some())).then_some((position, at + 1))
            });
            let unqualified =
                || (0..scope.len()).find(|position| has(*position, &names[0]).is_some()).map(|position| (position, 0));
            let Some((position, at)) = qualified.or_else(unqualified) else {
                passes_unknown |= scope.iter().any(|relation| relation.is_open);
                continue;
            };
            let (origin, is_in_table) =
                (has(position, &names[at]).and_then(|column| column.origin), scope[position].table.is_some());
            self.unqualified.extend((at == 0).then(|| names[0].clone()));
            let (table, column) = origin?;
            self.qualifying.extend((at > 0 && is_in_table).then_some(table));
            // A table of unknown columns in an inner scope may have one of this name.
            if passes_unknown && at == 0 && is_in_table && !column.stays() {
                self.bridge(table);
            }
            let is_whole = at + 1 == names.len() && !matches!(expr, Expr::CompoundFieldAccess { .. });
            return Some(Hit {
                table,
                column,
                is_in_table,
                place: (level, position),
                first,
                token: token_of(path[at].span)?,
                is_whole,
            });
        }
        self.unqualified.insert(names[0].clone());
        if self.site.tokens[first].is(VIRTUAL_COLUMNS) {
            self.rewrite.hold("it reads one of Hive's virtual columns, which Iceberg lacks");
        }
        None
    }

    /// A variable can hold SQL, whose columns no edit reaches. After an operator, one without a value is taken for a literal.
    fn check_fragment(&mut self, token: usize) {
        let tokens = self.site.tokens;
        let Some(hole) = self.site.code.holes_in(&tokens[token].range()).first() else { return };
        let follows = |back: usize, words: &str| token >= back && tokens[token - back].is(words);
        let is_operand = follows(1, "=|==|<|>|<=|>=|<>|!=|+|-|*|/|BETWEEN|LIKE|LIMIT|INTERVAL")
            || follows(2, "IN")
            || follows(3, "BETWEEN");
        let is_sql = match (self.site.value)(hole) {
            Some(value) => value.text.split('\'').step_by(2).any(|part| part.contains(char::is_alphabetic)),
            None => !is_operand,
        };
        let tables: Vec<usize> = self.scopes.iter().flatten().filter_map(|relation| relation.table).collect();
        tables.into_iter().filter(|_| is_sql).for_each(|table| self.bridge(table));
    }

    fn is_edited(&self, hit: Hit<'m>) -> bool {
        hit.is_in_table && self.is_direct(hit.table) && !hit.column.stays()
    }

    /// The prefix of the column's new name: the qualifier that it has, or one that keeps other tables from claiming it.
    fn qualifier(&mut self, hit: Hit<'m>) -> String {
        if hit.token > hit.first {
            return self.site.copy(&(hit.token - 2..hit.token));
        }
        let (name, (level, position)) = (hit.column.successor().unwrap_or_default(), hit.place);
        let all = self
            .scopes
            .iter()
            .enumerate()
            .skip(level)
            .flat_map(|(at, scope)| (0..).map(move |position| (at, position)).zip(scope));
        let is_contested = all.filter(|(place, _)| *place != hit.place).any(|(_, other)| {
            let new = other
                .table
                .iter()
                .flat_map(|table| &self.rewrite.uses[*table].table.new_columns)
                .map(|column| &column.name);
            other.is_open
                || other
                    .columns
                    .iter()
                    .map(|column| &column.name)
                    .chain(new)
                    .any(|other| other.eq_ignore_ascii_case(name))
        });
        let alias = self.scopes[level][position].alias.as_ref().filter(|_| is_contested);
        self.qualifying.extend(alias.map(|_| hit.table));
        prefix_of(alias.map(String::as_str))
    }

    /// Refuses a column that is gone, and one whose values change unless it only `is_output`.
    pub(super) fn check_values(&mut self, table: usize, column: &OldColumn, is_output: bool) {
        let (found, name) = (&mut self.rewrite.uses[table], &column.name);
        match column.now {
            ColumnFate::Dropped => found.refuse(format!("the policy drops the column {name}")),
            ColumnFate::Changed(_) if !is_output => {
                found.doubts.insert(rules::computes_with(found.table, column));
            }
            _ => {}
        }
    }

    /// Edits one column. `is_cast` says whether it gets its old type back.
    fn edit(&mut self, hit: Hit<'m>, is_output: bool, is_cast: bool) {
        if !self.done.insert(hit.token) {
            return;
        }
        self.check_values(hit.table, hit.column, is_output);
        let column = hit.column;
        if hit.token == hit.first + 4 {
            self.rewrite.replace(self.site.bytes(&(hit.first..hit.first + 2)), "");
        }
        let Some(new) = column.successor().filter(|_| self.is_edited(hit)) else { return };
        if !is_cast && new.eq_ignore_ascii_case(&column.name) {
            return;
        }
        if self.keeps_text && !self.rewrite.uses[hit.table].writes {
            self.bridge(hit.table);
        }
        let qualifier = self.qualifier(hit);
        let value =
            column.value(&qualifier).filter(|_| is_cast).unwrap_or_else(|| format!("{qualifier}{}", quoted(new)));
        let found = &mut self.rewrite.uses[hit.table];
        if found.writes && !matches!(column.now, ColumnFate::Kept(_)) && has_token(self.site.tokens, "UPDATE") {
            found.refuse(format!("it updates a table whose column {} changes", column.name));
        }
        found.change(match &column.now {
            ColumnFate::Cast(_) if column.data_type == "timestamp" => {
                format!(
                    "{} has no zone now, and is cast back in the session's, which must be the writers'",
                    column.name
                )
            }
            _ => {
                format!("{} is {}", column.name, column.value("").filter(|_| is_cast).unwrap_or_else(|| new.to_owned()))
            }
        });
        self.rewrite.replace(self.site.bytes(&(hit.first.max(hit.token.saturating_sub(2))..hit.token + 1)), value);
    }

    /// Edits an item of a select list. It keeps its name.
    pub(super) fn output(&mut self, expr: &Expr, alias: Option<&Ident>) -> Column<'m> {
        let (mut inner, mut brackets, mut is_plain) = (expr, 0, true);
        while let Expr::Nested(expr) | Expr::Cast { expr, .. } = inner {
            is_plain &= matches!(inner, Expr::Nested(_));
            (inner, brackets) = (expr, brackets + 1);
        }
        let resolved = self.resolve(inner);
        if resolved.is_none() && is_plain {
            self.done.extend(path(inner).first().and_then(|name| token_of(name.span)));
        }
        let hit = resolved.filter(|hit| hit.is_whole);
        if let Some(hit) = hit {
            self.edit(hit, is_plain, true);
            let close = |token: usize| Cursor { tokens: self.site.tokens, at: token + 1 }.find(")").unwrap_or(token);
            let last = (0..brackets).fold(hit.token, |token, _| close(token));
            if alias.is_none() && self.is_edited(hit) && !self.rewrite.uses[hit.table].writes {
                let name = format!(" AS {}", self.site.copy(&(hit.token..hit.token + 1)));
                self.rewrite.insert(self.site.tokens[last].end(), Nesting::EndsValue, name);
            }
        }
        let is_named_by_text = alias.is_none() && path(inner).is_empty() && self.shows_names();
        let outer = std::mem::replace(&mut self.keeps_text, is_named_by_text);
        self.expressions(expr, &[]);
        self.keeps_text = outer;
        let name = alias.or(path(inner).pop()).map(|name| name.value.to_lowercase()).unwrap_or_default();
        Column { name, origin: hit.filter(|_| is_plain).map(|hit| (hit.table, hit.column)) }
    }

    /// Spark names the fields of a struct after its columns, as it names outputs. Hive numbers them.
    fn field(&mut self, value: &Expr) {
        if self.site.tables.is_spark() && !path(value).is_empty() {
            self.output(value, None);
        }
    }

    /// Bridges the table of a column that gives its name to a field, where no alias can stand.
    fn keep_name(&mut self, value: &Expr) {
        if let Some(hit) = self.resolve(value).filter(|hit| self.is_edited(*hit)) {
            self.bridge(hit.table);
        }
    }

    /// Makes a range of the date from conditions on its year, month and day, so that partitions are still skipped.
    pub(super) fn date_range(&mut self, condition: &Expr) {
        // Hive has no `make_date`.
        if !self.site.tables.is_spark() {
            return;
        }
        let mut all = Vec::new();
        conjuncts(condition, &mut all);
        let mut parts = Vec::new();
        for conjunct in all {
            let Expr::BinaryOp { left, op: Op::Eq, right } = conjunct else { continue };
            let Some(hit) = self.resolve(left).filter(|hit| hit.is_whole && self.is_edited(*hit)) else { continue };
            let is_variable = matches!(**right, Expr::Identifier(_)) && self.site.has_hole(hit.token + 2);
            parts.extend((is_variable || matches!(**right, Expr::Value(_))).then_some(hit));
        }
        let Some(year) = parts.iter().find(|hit| matches!(hit.column.now, ColumnFate::Year(_))).copied() else {
            return;
        };
        let date = year.column.successor().unwrap_or_default().to_owned();
        let part =
            |fate: ColumnFate| parts.iter().find(|hit| hit.table == year.table && hit.column.now == fate).copied();
        let month = part(ColumnFate::Month(date.clone()));
        let day = month.and(part(ColumnFate::Day(date.clone())));
        let value = |hit: Option<Hit<'m>>| {
            hit.map_or_else(|| "1".to_owned(), |hit| self.site.copy(&(hit.token + 2..hit.token + 3)))
        };
        let first = format!("make_date({}, {}, {})", value(Some(year)), value(month), value(day));
        let column = format!("{}{}", self.qualifier(year), quoted(&date));
        let range = match (month, day) {
            (_, Some(_)) => format!("{column} = {first}"),
            _ => format!(
                "{column} >= {first} AND {column} < add_months({first}, {})",
                if month.is_some() { 1 } else { 12 }
            ),
        };
        for hit in [Some(year), month, day].into_iter().flatten() {
            self.done.insert(hit.token);
            let (tokens, end) = (self.site.tokens, hit.token + 3);
            self.rewrite.edits.push(match () {
                () if hit.token == year.token => Edit::replace(self.site.bytes(&(hit.first..end)), range.clone()),
                () if hit.token > year.token => Edit::replace(self.site.bytes(&(hit.first - 1..end)), ""),
                () => Edit::replace(tokens[hit.first].start..tokens[end].end(), ""),
            });
        }
        self.rewrite.uses[year.table].change(format!("the parts of the date are a range of {date}"));
    }

    /// Spark pads both sides when it compares a `char` with a literal or another `char`. It does not for Iceberg's strings.
    fn compare(&mut self, operands: &[&Expr]) {
        let hits: Vec<Hit<'m>> =
            operands.iter().filter_map(|operand| self.resolve(operand)).filter(|hit| hit.is_whole).collect();
        let literal = |operand: &&Expr| if let Expr::Value(value) = operand { token_of(value.span) } else { None };
        let literals: Vec<usize> =
            operands.iter().filter_map(literal).filter(|at| self.site.tokens[*at].kind == Kind::Text).collect();
        if let [hit] = hits.as_slice()
            && literals.len() + 1 == operands.len()
            && matches!(hit.column.now, ColumnFate::Cast(_))
        {
            // Without the cast, partitions are still skipped.
            let table = self.rewrite.uses[hit.table].table;
            let is_date = successors(table, hit.column).any(|new| new.data_type == "date");
            let is_day = |at: &usize| {
                self.site.has_hole(*at)
                    || (self.site.tokens[*at].text.len() == 12 && self.site.tokens[*at].text.matches('-').count() == 2)
            };
            if is_date && hit.column.data_type == "string" && literals.iter().all(is_day) {
                self.edit(*hit, false, false);
            }
        }
        let padded: Vec<Hit<'m>> = hits.iter().filter(|hit| hit.column.padding().is_some()).copied().collect();
        let is_computed =
            |operand: &&Expr| !matches!(operand, Expr::Value(_) | Expr::Function(_)) && path(operand).is_empty();
        let others = operands.iter().filter(|operand| !path(operand).is_empty() || is_computed(operand)).count();
        let has_one_length = padded.len() == operands.len()
            && padded.iter().all(|hit| hit.column.padding() == padded[0].column.padding());
        if padded.is_empty() || others > padded.len() || has_one_length {
            return;
        }
        let blank_ended =
            literals.into_iter().filter(|at| self.site.tokens[*at].content().ends_with(' ')).map(|at| at..at + 1);
        for span in padded.iter().map(|hit| hit.first..hit.token + 1).chain(blank_ended) {
            let bytes = self.site.bytes(&span);
            self.rewrite.insert(bytes.start, Nesting::BeginsValue, "rtrim(");
            self.rewrite.insert(bytes.end, Nesting::EndsValue, ")");
        }
        for hit in padded {
            self.rewrite.uses[hit.table].change(format!("{} is compared without its padding", hit.column.name));
        }
    }

    fn compute(&mut self, operands: [&Expr; 2]) {
        let is_narrow = |hit: &Hit<'m>| hit.is_whole && matches!(hit.column.data_type.as_str(), "tinyint" | "smallint");
        if let [Some(hit), Some(_)] = operands.map(|operand| self.resolve(operand).filter(is_narrow)) {
            let OldColumn { name, data_type, .. } = hit.column;
            self.rewrite.uses[hit.table]
                .refuse(format!("{name} is an int now: where a {data_type} overflowed, the result is another"));
        }
    }
}

struct Expressions<'w, 'a, 'm> {
    walker: &'w mut Walker<'a, 'm>,
    outputs: &'w [Column<'m>],
    /// How deep the visit is within subqueries, which the walker has dealt with.
    depth: usize,
    /// The parameters of the enclosing lambdas.
    parameters: Vec<String>,
}

impl Expressions<'_, '_, '_> {
    fn column(&mut self, expr: &Expr) {
        let (walker, names) = (&mut *self.walker, path(expr));
        let first = names.first().and_then(|name| Some((token_of(name.span)?, name.value.to_lowercase())));
        first.iter().for_each(|(token, _)| walker.check_fragment(*token));
        if first.as_ref().is_some_and(|(_, name)| !self.parameters.contains(name)) {
            walker.check_moved_column(&names, self.outputs);
            walker.check_masked_values(expr);
        }
        let is_new = |(token, name): &(usize, String)| !walker.done.contains(token) && !self.parameters.contains(name);
        if let Some((_, name)) = first.filter(is_new)
            && let Some(hit) = walker.resolve(expr)
        {
            // Whether such a name means the output or the table's column depends on the engine and on what encloses it.
            let output = self.outputs.iter().find(|output| output.name == name && hit.token == hit.first);
            if walker.is_edited(hit)
                && output.is_some_and(|output| output.origin.is_none_or(|(_, column)| column != hit.column))
            {
                walker.bridge(hit.table);
            }
            let takes_new_name =
                |output: &Column<'_>| hit.column.successor().is_some_and(|new| new.eq_ignore_ascii_case(&output.name));
            if walker.is_edited(hit) && self.outputs.iter().any(|output| output.name != name && takes_new_name(output))
            {
                walker.bridge(hit.table);
            }
            walker.edit(hit, false, true);
        }
        if let Expr::CompoundFieldAccess { access_chain, .. } = expr {
            let fields = access_chain
                .iter()
                .flat_map(|access| if let AccessExpr::Dot(field) = access { path(field) } else { Vec::new() });
            walker.done.extend(names.into_iter().chain(fields).filter_map(|name| token_of(name.span)));
        }
    }
}

impl Visitor for Expressions<'_, '_, '_> {
    type Break = std::convert::Infallible;

    fn pre_visit_query(&mut self, query: &Query) -> ControlFlow<Self::Break> {
        if self.depth == 0 {
            let is_exists = self.walker.is_exists;
            let result = self.walker.query(query);
            if !is_exists {
                self.walker.check_all_values(&result);
            }
        }
        self.depth += 1;
        ControlFlow::Continue(())
    }

    fn post_visit_query(&mut self, _: &Query) -> ControlFlow<Self::Break> {
        self.depth -= 1;
        ControlFlow::Continue(())
    }

    fn pre_visit_expr(&mut self, expr: &Expr) -> ControlFlow<Self::Break> {
        match expr {
            _ if self.depth > 0 => {}
            Expr::Exists { .. } => self.walker.is_exists = true,
            Expr::Tuple(values) => values.iter().for_each(|value| self.walker.keep_name(value)),
            Expr::Lambda(lambda) => {
                self.parameters.extend(lambda.params.iter().map(|one| one.name.value.to_lowercase()))
            }
            Expr::BinaryOp { left, op: Op::Eq | Op::NotEq | Op::Lt | Op::LtEq | Op::Gt | Op::GtEq, right } => {
                self.walker.compare(&[left, right])
            }
            Expr::BinaryOp { left, op: Op::Plus | Op::Minus | Op::Multiply, right } => {
                self.walker.compute([left, right])
            }
            Expr::Between { expr, low, high, .. } => self.walker.compare(&[expr, low, high]),
            Expr::InList { expr, list, .. } => self.walker.compare(&chain([&**expr], list).collect_vec()),
            Expr::Case { operand: Some(operand), conditions, .. } => {
                self.walker.compare(&chain([&**operand], conditions.iter().map(|when| &when.condition)).collect_vec());
            }
            Expr::Struct { values, .. } => values.iter().for_each(|value| self.walker.field(value)),
            Expr::Function(function) => {
                let (name, FunctionArguments::List(list)) = (function.name.to_string().to_lowercase(), &function.args)
                else {
                    return ControlFlow::Continue(());
                };
                let has_unit = list.args.len() == 3
                    && ["timestampadd", "timestampdiff", "dateadd", "datediff", "date_add", "date_diff"]
                        .contains(&&*name);
                for (position, argument) in list.args.iter().enumerate() {
                    let FunctionArg::Unnamed(argument) = argument else { continue };
                    match argument {
                        FunctionArgExpr::Expr(Expr::Identifier(unit)) if has_unit && position == 0 => {
                            self.walker.done.extend(token_of(unit.span));
                        }
                        FunctionArgExpr::Expr(value) if name == "struct" => self.walker.field(value),
                        FunctionArgExpr::Expr(value) if name == "arrays_zip" => self.walker.keep_name(value),
                        FunctionArgExpr::Expr(_) => {}
                        _ if name != "count" => {
                            let relations = self.walker.scopes.last().cloned().unwrap_or_default();
                            self.walker.bridge_whole(&relations);
                        }
                        _ => {}
                    }
                }
            }
            _ => self.column(expr),
        }
        ControlFlow::Continue(())
    }

    fn post_visit_expr(&mut self, expr: &Expr) -> ControlFlow<Self::Break> {
        if let (Expr::Lambda(lambda), 0) = (expr, self.depth) {
            self.parameters.truncate(self.parameters.len() - lambda.params.iter().count());
        }
        ControlFlow::Continue(())
    }
}
