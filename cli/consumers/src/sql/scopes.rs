//! Walks a statement's queries, and knows which tables each part of them sees.
//!
//! Columns are edited where they stand. Where that is not certain to keep the meaning, the table is *bridged*: a subquery in its
//! place gives the old columns, and nothing else of it is edited.

use std::collections::{BTreeSet, HashSet};

use skein_protocol::consumers::OldColumn;
use sqlparser::ast::{
    Expr, Ident, JoinConstraint, JoinOperator, ObjectName, OrderBy, OrderByKind, Query, Select, SelectItem,
    SelectItemQualifiedWildcardKind, SetExpr, SetOperator, TableAlias, TableFactor, TableWithJoins,
    WildcardAdditionalOptions,
};

use super::masked::MaskedColumn;
use super::parse::token_of;
use super::statement::{Statement, Verb};
use super::{Rewrite, Site, Use};
use crate::edit::Nesting;
use crate::lexer::{Cursor, Span};
use crate::names::{
    Legacy, has_column, has_same_shape, lost_columns, lost_name, old_column, old_shape, prefix_of, quoted,
};
use crate::sql::doubt::{Doubt, DoubtKind};

/// A column that a part of a query sees.
#[derive(Debug, Clone)]
pub(super) struct Column<'m> {
    /// In lower case; empty for an expression without an alias.
    pub(super) name: String,
    /// The use and the column whose values it has, also through subqueries.
    pub(super) origin: Option<(usize, &'m OldColumn)>,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Relation<'m> {
    /// The name that qualifies its columns, in lower case.
    pub(super) alias: Option<String>,
    pub(super) columns: Vec<Column<'m>>,
    /// Whether it may have further columns.
    pub(super) is_open: bool,
    /// Its use, if it is an old table itself.
    pub(super) table: Option<usize>,
    /// Its use, if it is a new table.
    pub(super) moved: Option<usize>,
    /// Its columns whose values come from a column of a new table that the policy has changed.
    pub(super) masked: Vec<MaskedColumn<'m>>,
    /// Whether `*` leaves it out, as the right side of a semi join.
    is_hidden: bool,
}

impl Relation<'_> {
    /// A relation whose columns are not known.
    fn open() -> Self {
        Self { is_open: true, ..Self::default() }
    }
}

pub(super) struct Walker<'a, 'm> {
    pub(super) site: Site<'a, 'm>,
    statement: &'a Statement,
    pub(super) rewrite: Rewrite<'m>,
    pub(super) scopes: Vec<Vec<Relation<'m>>>,
    named_queries: Vec<(String, Relation<'m>)>,
    /// The starts of the names of the tables that are bridged, and of those that the walk finds must be.
    bridged: BTreeSet<usize>,
    to_bridge: BTreeSet<usize>,
    /// The uses whose names qualify columns.
    pub(super) qualifying: HashSet<usize>,
    /// Names without a qualifier. A new column of such a name would capture it.
    pub(super) unqualified: HashSet<String>,
    /// Tokens that are dealt with.
    pub(super) done: HashSet<usize>,
    /// Whether the next `*` is that of `EXISTS`, and so names no columns.
    pub(super) is_exists: bool,
    /// Whether the text of the current expression is the name of an output.
    pub(super) keeps_text: bool,
}

/// The reads of a statement, and the table of its `DELETE`, `UPDATE` or `MERGE`.
pub(super) fn reads<'m>(site: Site<'_, 'm>, statement: &Statement) -> Rewrite<'m> {
    let mut bridged = BTreeSet::new();
    loop {
        let (rewrite, scopes, named_queries, qualifying, unqualified, done) = Default::default();
        let (to_bridge, is_exists) = (bridged.clone(), false);
        let mut walker = Walker {
            site,
            statement,
            rewrite,
            scopes,
            named_queries,
            bridged,
            to_bridge,
            qualifying,
            unqualified,
            done,
            is_exists,
            keeps_text: false,
        };
        for query in &statement.queries {
            let result = walker.query(query);
            walker.note_result(&result, statement.is_opaque);
        }
        walker.bridge_captures();
        if walker.to_bridge == walker.bridged {
            return walker.finish();
        }
        bridged = walker.to_bridge;
    }
}

impl<'m> Walker<'_, 'm> {
    /// Whether the columns of a use are edited where they stand.
    pub(super) fn is_direct(&self, table: usize) -> bool {
        !self.bridged.contains(&self.rewrite.uses[table].range.start)
    }

    /// Whether an output of the current select is named by its text, as on Spark, and the statement's result can show that name.
    pub(super) fn shows_names(&self) -> bool {
        let is_in_expression = self.scopes.iter().rev().skip(1).any(|scope| !scope.is_empty());
        let inserts = self.statement.targets.iter().any(|(_, verb)| matches!(verb, Verb::Insert(_) | Verb::Change));
        self.site.tables.is_spark() && !is_in_expression && !inserts
    }

    pub(super) fn bridge(&mut self, table: usize) {
        let found = &self.rewrite.uses[table];
        self.to_bridge.extend((!has_same_shape(found.table)).then_some(found.range.start));
    }

    /// Bridges the tables among `relations`, all of whose columns are needed.
    pub(super) fn bridge_whole(&mut self, relations: &[Relation<'m>]) {
        for table in relations.iter().filter_map(|relation| relation.table) {
            self.bridge(table);
            let found = &mut self.rewrite.uses[table];
            found.obstacles.extend(lost_columns(found.table));
        }
    }

    /// Finds an old name of a column in code that names the new table, unless something else may have that name.
    pub(super) fn check_moved_column(&mut self, path: &[&Ident], outputs: &[Column<'m>]) {
        let first = path[0].value.to_lowercase();
        let relations = || self.scopes.iter().rev().flatten();
        let qualified = relations().find(|relation| relation.alias.as_ref() == Some(&first)).zip(path.get(1));
        let may_have_it = |relation: &Relation<'m>| match relation.moved {
            Some(position) => has_column(self.rewrite.uses[position].table, &first),
            None => relation.is_open || relation.columns.iter().any(|column| column.name == first),
        };
        let is_alias = || {
            let mut pairs = self.site.tokens.windows(2);
            outputs.iter().any(|output| output.name == first)
                || pairs.any(|pair| pair[0].is("AS") && pair[1].content().eq_ignore_ascii_case(&first))
        };
        let (positions, name): (Vec<usize>, &str) = match qualified {
            Some((relation, name)) => (relation.moved.into_iter().collect(), &name.value),
            None if relations().any(may_have_it) => return,
            None => (relations().filter_map(|relation| relation.moved).collect(), &first),
        };
        let lost = |position: usize| Some((position, lost_name(self.rewrite.uses[position].table, name)?));
        if let Some((position, why)) = positions.into_iter().find_map(lost)
            && (qualified.is_some() || !is_alias())
        {
            self.rewrite.uses[position].doubts.insert(Doubt::about(DoubtKind::Columns, &name.to_lowercase(), why));
        }
    }

    fn bridge_captures(&mut self) {
        for position in 0..self.rewrite.uses.len() {
            let Use { table, is_moved, .. } = self.rewrite.uses[position];
            let mut added = table.new_columns.iter().filter(|new| old_column(table, &new.name).is_none());
            if !is_moved
                && (self.statement.is_opaque || added.any(|new| self.unqualified.contains(&new.name.to_lowercase())))
            {
                self.bridge(position);
            }
        }
    }

    fn finish(mut self) -> Rewrite<'m> {
        let mut uses = std::mem::take(&mut self.rewrite.uses);
        for (position, found) in uses.iter_mut().enumerate().filter(|(_, found)| !found.is_moved) {
            let (table, is_bridged) = (found.table, self.bridged.contains(&found.range.start));
            let (alias, end) = (format!(" {}", quoted(&table.old.table)), found.range.end);
            if is_bridged && found.writes {
                found.refuse("it changes rows of a table whose columns change");
            } else if is_bridged {
                found.obstacles.extend(lost_columns(table).filter(|_| self.statement.is_opaque));
                found.change("a subquery gives the old columns");
                let begin = format!("(SELECT {} FROM ", old_shape(table, "").join(", "));
                let finish = format!("){}", if found.lacks_alias { &alias } else { "" });
                self.rewrite.insert(found.range.start, Nesting::BeginsValue, begin);
                self.rewrite.insert(end, Nesting::EndsTable, finish);
            } else if found.lacks_alias
                && self.qualifying.contains(&position)
                && table.old.table != table.new.table
                && !self.site.tables.keeps_name(table)
            {
                self.rewrite.insert(end, Nesting::EndsTable, alias);
            }
            self.site.rename(found, !found.changes.is_empty(), &mut self.rewrite);
        }
        Rewrite { uses, ..self.rewrite }
    }

    pub(super) fn query(&mut self, query: &Query) -> Relation<'m> {
        let outer = self.named_queries.len();
        for named in query.with.iter().flat_map(|with| &with.cte_tables) {
            let name = named.alias.name.value.to_lowercase();
            if query.with.as_ref().is_some_and(|with| with.recursive) {
                self.named_queries.push((name.clone(), Relation::open()));
            }
            let relation = self.query(&named.query);
            let relation = self.aliased(relation, Some(&named.alias));
            self.named_queries.push((name, relation));
        }
        let relation = self.set(&query.body, query.order_by.as_ref());
        self.named_queries.truncate(outer);
        relation
    }

    /// The order of a set operation names only its outputs, which stay.
    fn set(&mut self, body: &SetExpr, order: Option<&OrderBy>) -> Relation<'m> {
        match body {
            SetExpr::Select(select) => self.select(select, order),
            SetExpr::Query(query) => self.query(query),
            SetExpr::SetOperation { left, right, op, .. } => {
                let mut relation = self.set(left, None);
                let right = self.set(right, None);
                if *op != SetOperator::Union {
                    self.check_all_values(&relation);
                    self.check_all_values(&right);
                }
                relation.masked.extend(right.masked_by_position(&relation));
                for (column, other) in relation.columns.iter_mut().zip(right.columns) {
                    column.origin = column.origin.or(other.origin);
                }
                relation
            }
            other => {
                self.expressions(other, &[]);
                Relation::open()
            }
        }
    }

    fn select(&mut self, select: &Select, order: Option<&OrderBy>) -> Relation<'m> {
        let is_exists = std::mem::take(&mut self.is_exists);
        let (mut relations, mut constraints) = (Vec::new(), Vec::new());
        select.from.iter().for_each(|from| self.joined(from, &mut relations, &mut constraints));
        for view in &select.lateral_views {
            let columns =
                view.lateral_col_alias.iter().map(|name| Column { name: name.value.to_lowercase(), origin: None });
            let (alias, is_open) = (last_name(&view.lateral_view_name), view.lateral_col_alias.is_empty());
            relations.push(Relation { alias, columns: columns.collect(), is_open, ..Relation::default() });
        }
        self.scopes.push(relations.clone());
        let mut merges_columns = false;
        for constraint in constraints {
            match constraint {
                JoinConstraint::On(condition) => self.expressions(condition, &[]),
                JoinConstraint::Using(names) => {
                    names.iter().filter_map(last_name).for_each(|name| self.using(&relations, &name))
                }
                JoinConstraint::Natural => {
                    self.bridge_whole(&relations);
                    relations.iter().for_each(|relation| self.check_all_values(relation));
                }
                JoinConstraint::None => {}
            }
            merges_columns |= matches!(constraint, JoinConstraint::Using(_) | JoinConstraint::Natural);
        }
        let mut output = Relation::default();
        relations.retain(|relation| !relation.is_hidden);
        for item in &select.projection {
            match item {
                SelectItem::Wildcard(_) if is_exists => {}
                SelectItem::Wildcard(star) => self.star(&relations, (None, star), merges_columns, &mut output),
                SelectItem::QualifiedWildcard(SelectItemQualifiedWildcardKind::ObjectName(name), star) => {
                    let own: Vec<_> = relations.iter().filter(|one| one.alias == last_name(name)).cloned().collect();
                    output.is_open |= own.is_empty();
                    self.star(&own, (Some(name), star), false, &mut output);
                }
                SelectItem::UnnamedExpr(expr) => self.add_output(expr, None, &mut output),
                SelectItem::ExprWithAlias { expr, alias } => self.add_output(expr, Some(alias), &mut output),
                other => {
                    self.expressions(other, &[]);
                    output.is_open = true;
                }
            }
        }
        select.selection.iter().for_each(|condition| self.date_range(condition));
        self.expressions(&select.selection, &[]);
        self.expressions(&select.lateral_views, &[]);
        self.expressions(&select.named_window, &[]);
        self.expressions(&select.group_by, &[]);
        self.expressions(&select.having, &output.columns);
        self.expressions(&select.qualify, &output.columns);
        let order =
            order.and_then(|order| if let OrderByKind::Expressions(terms) = &order.kind { Some(terms) } else { None });
        let terms = order.into_iter().flatten().chain(&select.sort_by).map(|term| &term.expr);
        for term in terms.chain(&select.cluster_by).chain(&select.distribute_by) {
            let is_output = |name: &str| output.columns.iter().any(|column| column.name.eq_ignore_ascii_case(name));
            if matches!(term, Expr::Identifier(name) if is_output(&name.value)) {
                continue;
            }
            let edits = self.rewrite.edits.len();
            self.expressions(term, &output.columns);
            // After DISTINCT only outputs can be named.
            if select.distinct.is_some() && self.rewrite.edits.len() > edits {
                relations.iter().filter_map(|relation| relation.table).for_each(|table| self.bridge(table));
            }
        }
        self.scopes.pop();
        output
    }

    fn add_output(&mut self, expr: &Expr, alias: Option<&Ident>, output: &mut Relation<'m>) {
        let column = self.output(expr, alias);
        let masked: Vec<_> = self.masked_values(expr).iter().map(|one| one.named(Some(&column.name))).collect();
        // Later items and HAVING can use the alias.
        if let Some(scope) = self.scopes.last_mut().filter(|_| alias.is_some() && !masked.is_empty()) {
            scope.push(Relation { masked: masked.clone(), ..Relation::default() });
        }
        output.masked.extend(masked);
        output.columns.push(column);
    }

    fn using(&mut self, relations: &[Relation<'m>], name: &str) {
        for relation in relations {
            relation.masked.iter().filter(|one| one.may_be(name)).for_each(|one| self.object_to(one));
            let origin = relation.columns.iter().find(|column| column.name == name).and_then(|column| column.origin);
            if let Some((table, column)) = origin {
                self.check_values(table, column, false);
                relation.table.into_iter().filter(|_| !column.stays()).for_each(|table| self.bridge(table));
            }
        }
    }

    fn star(
        &mut self,
        relations: &[Relation<'m>],
        (name, star): (Option<&ObjectName>, &WildcardAdditionalOptions),
        merges_columns: bool,
        output: &mut Relation<'m>,
    ) {
        output.columns.extend(relations.iter().flat_map(|relation| relation.columns.clone()));
        output.masked.extend(relations.iter().flat_map(|relation| relation.masked.clone()));
        output.is_open |= relations.iter().any(|relation| relation.is_open);
        let tables: Vec<usize> = relations.iter().filter_map(|relation| relation.table).collect();
        let is_qualified = name.is_some() || relations.len() > 1;
        self.qualifying.extend(tables.iter().filter(|_| name.is_some()));
        for table in &tables {
            let found = &mut self.rewrite.uses[*table];
            found.obstacles.extend(lost_columns(found.table));
        }
        let is_changed = |table: &usize| self.is_direct(*table) && !has_same_shape(self.rewrite.uses[*table].table);
        let changed: Vec<usize> = tables.into_iter().filter(is_changed).collect();
        let Some(token) = token_of(star.wildcard_token.0.span).filter(|_| !changed.is_empty()) else { return };
        let lacks_alias = is_qualified && relations.iter().any(|relation| relation.alias.is_none());
        if merges_columns || lacks_alias || star.opt_except.is_some() {
            return self.bridge_whole(relations);
        }
        let mut items = Vec::new();
        for relation in relations {
            let qualifier = prefix_of(relation.alias.as_deref().filter(|_| is_qualified));
            self.qualifying.extend(relation.table.filter(|_| is_qualified));
            match relation.table.filter(|table| changed.contains(table)).map(|table| &mut self.rewrite.uses[table]) {
                Some(found) => {
                    found.change("* lists the old columns");
                    items.extend(old_shape(found.table, &qualifier));
                }
                None => items.push(format!("{qualifier}*")),
            }
        }
        let first = name.and_then(span_of).map_or(token, |name| name.start);
        self.rewrite.replace(self.site.bytes(&(first..token + 1)), items.join(", "));
    }

    fn joined<'q>(
        &mut self,
        from: &'q TableWithJoins,
        relations: &mut Vec<Relation<'m>>,
        constraints: &mut Vec<&'q JoinConstraint>,
    ) {
        use JoinOperator as J;
        self.factor(&from.relation, relations, constraints);
        for join in &from.joins {
            let first = relations.len();
            self.factor(&join.relation, relations, constraints);
            match &join.join_operator {
                J::Semi(on) | J::LeftSemi(on) | J::Anti(on) | J::LeftAnti(on) => {
                    relations[first..].iter_mut().for_each(|relation| relation.is_hidden = true);
                    constraints.push(on);
                }
                J::Join(on)
                | J::Inner(on)
                | J::Left(on)
                | J::LeftOuter(on)
                | J::Right(on)
                | J::RightOuter(on)
                | J::FullOuter(on)
                | J::CrossJoin(on) => constraints.push(on),
                other => self.opaque(other, relations),
            }
        }
    }

    fn factor<'q>(
        &mut self,
        factor: &'q TableFactor,
        relations: &mut Vec<Relation<'m>>,
        constraints: &mut Vec<&'q JoinConstraint>,
    ) {
        let open = Relation::open();
        let (relation, alias) = match factor {
            TableFactor::Table { name, alias, args: None, .. } => {
                (self.table(name, alias.is_none()).unwrap_or(open), alias)
            }
            TableFactor::Derived { lateral, subquery, alias, .. } => {
                self.scopes.push(if *lateral { relations.clone() } else { Vec::new() });
                let relation = self.query(subquery);
                self.scopes.pop();
                (relation, alias)
            }
            TableFactor::NestedJoin { table_with_joins, alias: None } => {
                return self.joined(table_with_joins, relations, constraints);
            }
            TableFactor::NestedJoin { table_with_joins, alias } => {
                let mut inner = Vec::new();
                self.joined(table_with_joins, &mut inner, constraints);
                self.bridge_whole(&inner);
                (Relation { masked: inner.into_iter().flat_map(|one| one.masked).collect(), ..open }, alias)
            }
            TableFactor::Pivot { table, alias, .. } | TableFactor::Unpivot { table, alias, .. } => {
                let mut inner = Vec::new();
                self.factor(table, &mut inner, constraints);
                self.bridge_whole(&inner);
                inner.iter().for_each(|relation| self.check_all_values(relation));
                (open, alias)
            }
            TableFactor::Table { alias, .. }
            | TableFactor::Function { alias, .. }
            | TableFactor::UNNEST { alias, .. } => {
                self.scopes.push(relations.clone());
                self.expressions(factor, &[]);
                self.scopes.pop();
                (open, alias)
            }
            other => {
                self.opaque(other, relations);
                (open, &None)
            }
        };
        let relation = self.aliased(relation, alias.as_ref());
        relations.push(relation);
    }

    fn opaque(&mut self, part: &impl sqlparser::ast::Visit, relations: &[Relation<'m>]) {
        self.bridge_whole(relations);
        self.expressions(part, &[]);
    }

    fn aliased(&mut self, mut relation: Relation<'m>, alias: Option<&TableAlias>) -> Relation<'m> {
        let Some(alias) = alias else { return relation };
        relation.alias = Some(alias.name.value.to_lowercase());
        if !alias.columns.is_empty() {
            self.bridge_whole(std::slice::from_ref(&relation));
            let origins = relation.columns.iter().filter(|_| !relation.is_open).map(|column| column.origin);
            let named = alias.columns.iter().zip(origins.chain(std::iter::repeat(None)));
            let columns = named.map(|(column, origin)| Column { name: column.name.value.to_lowercase(), origin });
            let renamed = Relation { columns: columns.collect(), ..Relation::default() };
            relation.masked = relation.masked_by_position(&renamed);
            relation.columns = renamed.columns;
            relation.is_open = false;
        }
        relation
    }

    fn table(&mut self, name: &ObjectName, lacks_alias: bool) -> Option<Relation<'m>> {
        let (span, site) = (span_of(name)?, self.site);
        let alias = last_name(name).filter(|_| !site.has_hole(span.end - 1));
        let alias = alias.map(|name| name.rsplit('.').next().unwrap_or_default().to_owned());
        let named =
            self.named_queries.iter().rfind(|(own, _)| span.len() == 1 && Some(own) == last_name(name).as_ref());
        if let Some((_, relation)) = named {
            return Some(relation.clone());
        }
        let writes =
            self.statement.targets.iter().any(|(target, verb)| *target == span && matches!(verb, Verb::Change));
        let other = Relation { alias, ..Relation::open() };
        let Some(mut found) = site.find(&span, writes, &mut self.rewrite) else { return Some(other) };
        found.lacks_alias = lacks_alias;
        let mut after = Cursor { tokens: site.tokens, at: span.end };
        let is_sampled = after.eat("TABLESAMPLE");
        if after.eat("( BUCKET") && is_sampled && !found.is_moved {
            found.refuse("it samples buckets, and Iceberg's hash is another: filter by a hash of the column");
        }
        let (table, is_known) = (found.table, !found.is_moved && !found.table.columns.is_empty());
        // Each branch of a multi-insert has the same `FROM`.
        let position = self.rewrite.uses.iter().position(|known| known.range == found.range).unwrap_or_else(|| {
            self.rewrite.uses.push(found);
            self.rewrite.uses.len() - 1
        });
        let columns =
            table.columns.iter().map(|old| Column { name: old.name.to_lowercase(), origin: Some((position, old)) });
        let alias = Some(table.old.table.to_lowercase());
        self.qualifying.extend((!is_known).then_some(position));
        Some(if is_known {
            Relation { alias, columns: columns.collect(), table: Some(position), ..Relation::default() }
        } else if self.rewrite.uses[position].is_moved {
            Relation { moved: Some(position), masked: MaskedColumn::of_table(table, position), ..other }
        } else {
            other
        })
    }
}

fn last_name(name: &ObjectName) -> Option<String> {
    Some(name.0.last()?.as_ident()?.value.to_lowercase())
}

fn span_of(name: &ObjectName) -> Option<Span> {
    let token = |part: &sqlparser::ast::ObjectNamePart| token_of(part.as_ident()?.span);
    Some(token(name.0.first()?)?..token(name.0.last()?)? + 1)
}
