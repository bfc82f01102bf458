//! Recognises a statement by its first words, and parses the queries within it. Parsers for Rust know few of Hive's statements.

use itertools::Itertools;
use sqlparser::ast::Query;

use super::parse::{self, Piece, Unparsed};
use crate::lexer::{Cursor, Span, Token, has_token};

/// Longest statement. Walking its tree takes stack for each `AND` and `UNION`.
const MAX_TOKENS: usize = 200_000;
pub(super) const DEFINES: &str =
    "it defines the old table: remove it, or define the new one as `skein show --script` does";
pub(super) const STAGE: &str =
    "Iceberg has no folders of partitions: put a staging table over the files, and insert from it";

/// A statement's effect on a table that it names outside of its queries.
#[derive(Debug, Clone)]
pub(crate) enum Verb {
    Insert(Insert),
    /// With the specs of the partitions.
    Delete(Vec<Span>),
    ShowPartitions(Option<Span>),
    Analyze,
    /// `DESCRIBE` or `SHOW CREATE TABLE`, whose result has the names of the columns.
    Describe,
    ShowColumns,
    /// `CREATE … IF NOT EXISTS`, which leaves a migrated table as it is.
    CreateIfMissing,
    /// It works on the new table as it is.
    Same {
        writes: bool,
    },
    /// `DELETE`, `UPDATE` or `MERGE`. The table is also one of the statement's query.
    Change,
    /// It needs a person, and why.
    Manual(&'static str),
    /// The same, where it only reads.
    ManualRead(&'static str),
}

impl Verb {
    pub(crate) fn writes(&self) -> bool {
        match self {
            Self::Insert(_) | Self::Delete(_) | Self::CreateIfMissing | Self::Change | Self::Manual(_) => true,
            Self::ShowPartitions(_) | Self::Analyze | Self::Describe | Self::ShowColumns | Self::ManualRead(_) => false,
            Self::Same { writes } => *writes,
        }
    }
}

#[derive(Debug, Clone)]
pub(crate) struct Insert {
    pub(crate) overwrites: bool,
    /// The contents of the brackets.
    pub(crate) partition: Option<Span>,
    pub(crate) columns: Option<Span>,
}

/// A statement's effect on its session.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) enum Effect {
    #[default]
    None,
    Use(Span),
    /// `SET` or `RESET`.
    Set,
    /// A temporary view or table.
    Temporary(Span),
}

#[derive(Debug, Default)]
pub(crate) struct Statement {
    pub(crate) targets: Vec<(Span, Verb)>,
    pub(crate) queries: Vec<Query>,
    /// Where its verb is. A `WITH` clause ends there.
    pub(crate) verb_at: usize,
    /// The query whose rows it gives or writes, if there is exactly one.
    pub(crate) body: Option<Span>,
    /// Whether it has parts whose columns are not resolved.
    pub(crate) is_opaque: bool,
    /// Whether a variable or the program adds a clause to it.
    pub(crate) has_unknown_clause: bool,
    pub(crate) effect: Effect,
    /// Where a `DELETE` or a `MERGE` removes rows.
    pub(super) removals: Vec<Removal>,
}

/// A `DELETE`, or a clause of `MERGE` that ends with one.
#[derive(Debug)]
pub(super) struct Removal {
    /// The token that qualifies the columns of its table.
    pub(super) alias: usize,
    /// All of them hold for the removed rows.
    pub(super) conditions: Vec<Span>,
    pub(super) is_by_source: bool,
}

impl Statement {
    /// Whether it makes a view or a table, which other statements can read.
    pub(crate) fn creates(&self, tokens: &[Token<'_>]) -> bool {
        matches!(self.effect, Effect::Temporary(_)) || tokens[self.verb_at].is("CREATE|REPLACE|ALTER")
    }

    /// Whether its result depends on the rows of the tables that it reads, and not only on their definitions.
    pub(crate) fn reads_rows(&self) -> bool {
        !self.queries.is_empty() || matches!(self.targets.first(), Some((_, Verb::ShowPartitions(_))))
    }

    /// Whether it does nothing to a table that exists, so that its `LOCATION` is never used.
    pub(crate) fn creates_if_missing(&self) -> bool {
        matches!(self.targets.first(), Some((_, Verb::CreateIfMissing)))
    }
}

/// Whether a statement that writes a table may add rows or change values.
pub(super) fn gives_rows(tokens: &[Token<'_>]) -> bool {
    let verbs = "INSERT|UPDATE|LOAD|IMPORT|MSCK|REPAIR|RECOVER|ADD|EXCHANGE";
    has_token(tokens, verbs) || tokens[0].is("CREATE|REPLACE") && has_token(tokens, "SELECT")
}

struct Reader<'a> {
    cursor: Cursor<'a>,
    statement: Statement,
}

pub(crate) fn read(tokens: &[Token<'_>]) -> Result<Statement, Unparsed> {
    if tokens.len() > MAX_TOKENS {
        return Err((tokens[0].start, format!("a statement has more than {MAX_TOKENS} tokens")));
    }
    let mut reader = Reader { cursor: Cursor::new(tokens), statement: Statement::default() };
    reader.cursor.eat("EXPLAIN EXTENDED|FORMATTED|COST|CODEGEN");
    reader.cursor.eat("EXPLAIN");
    let start = reader.cursor.at;
    let verb = reader.cursor.find("SELECT|INSERT|MERGE|DELETE|UPDATE|FROM").filter(|_| reader.cursor.sees("WITH"));
    reader.cursor.at = verb.filter(|verb| !tokens[*verb].is("SELECT")).unwrap_or(start);
    reader.statement.verb_at = reader.cursor.at;
    reader.statement(start..reader.cursor.at)?;
    Ok(reader.statement)
}

impl Reader<'_> {
    fn unknown(&self) -> Unparsed {
        let tokens = self.cursor.tokens;
        let words = tokens.iter().skip(self.statement.verb_at).take(2).map(|token| token.text).join(" ");
        let words = skein_model::shown::shortened(&words, 40);
        (
            tokens.get(self.cursor.at).unwrap_or(&tokens[0]).start,
            format!("the statement that begins with {words} is not known"),
        )
    }

    fn name(&mut self) -> Result<Span, Unparsed> {
        self.cursor.name().ok_or_else(|| self.unknown())
    }

    fn target(&mut self, verb: Verb) -> Result<(), Unparsed> {
        let name = self.name()?;
        self.statement.targets.push((name, verb));
        Ok(())
    }

    fn query(&mut self, with: &Span, pieces: impl IntoIterator<Item = Piece>) -> Result<(), Unparsed> {
        let all = [Piece::Tokens(with.clone()), Piece::Words("(")].into_iter().chain(pieces).chain([Piece::Words(")")]);
        self.statement.queries.push(*parse::query(self.cursor.tokens, &all.collect_vec())?);
        Ok(())
    }

    /// The rest of the statement is its query.
    fn body(&mut self, with: &Span) -> Result<(), Unparsed> {
        let rest = self.cursor.at..self.cursor.tokens.len();
        self.statement.body = Some(rest.clone());
        match self.cursor.eat("TABLE") {
            true => {
                self.statement.is_opaque = true;
                self.query(with, [Piece::Words("SELECT 1 FROM"), Piece::Tokens(rest.start + 1..rest.end)])
            }
            false => self.query(with, [Piece::Tokens(rest)]),
        }
    }

    fn statement(&mut self, with: Span) -> Result<(), Unparsed> {
        let (end, cursor) = (self.cursor.tokens.len(), &mut self.cursor);
        if cursor.sees("SELECT|WITH|VALUES|(|TABLE") {
            self.body(&with)
        } else if cursor.eat("INSERT") {
            self.insert()?;
            self.body(&with)
        } else if cursor.sees("FROM") {
            self.multi_insert(&with)
        } else if cursor.eat("CREATE") || cursor.eat("REPLACE") {
            self.create()
        } else if cursor.eat("ALTER TABLE|VIEW") {
            self.alter()
        } else if cursor.eat("DELETE FROM") {
            let rest = cursor.at..end;
            let keyword = cursor.find("WHERE");
            let conditions = Vec::from_iter(keyword.map(|keyword| keyword + 1..end));
            self.target(Verb::Change)?;
            self.statement.removals.push(Removal {
                alias: keyword.unwrap_or(end) - 1,
                conditions,
                is_by_source: false,
            });
            self.query(&with, [Piece::Words("SELECT 1 FROM"), Piece::Tokens(rest)])
        } else if cursor.eat("UPDATE") {
            let (table, set, condition) = (cursor.at, cursor.find("SET"), cursor.find("WHERE").unwrap_or(end));
            let set = set.filter(|set| *set < condition).ok_or_else(|| self.unknown())?;
            self.target(Verb::Change)?;
            let from = [Piece::Words("FROM"), Piece::Tokens(table..set), Piece::Tokens(condition..end)];
            self.query(&with, [Piece::Words("SELECT"), Piece::Tokens(set + 1..condition)].into_iter().chain(from))
        } else if cursor.eat("MERGE INTO") {
            self.merge(&with)
        } else {
            self.command()
        }
    }

    fn command(&mut self) -> Result<(), Unparsed> {
        let cursor = &mut self.cursor;
        if cursor.eat("DROP TABLE|VIEW") {
            cursor.eat("IF EXISTS");
            self.target(Verb::Manual(
                "it drops the old table: a job that makes its table anew must keep the new one's layout",
            ))
        } else if cursor.eat("TRUNCATE TABLE") {
            let name = self.name()?;
            let verb = self.partition().map_or(Verb::Same { writes: true }, |spec| Verb::Delete(vec![spec]));
            self.statement.targets.push((name, verb));
            Ok(())
        } else if cursor.eat("MSCK REPAIR TABLE") || cursor.eat("MSCK|REPAIR TABLE") {
            self.target(Verb::Manual(STAGE))
        } else if cursor.sees("LOAD|IMPORT|EXPORT") {
            cursor.at = cursor.find("TABLE").map_or(cursor.tokens.len(), |table| table + 1);
            self.target(Verb::Manual(STAGE))
        } else if cursor.eat("ANALYZE TABLE") {
            self.target(Verb::Analyze)
        } else if cursor.eat("SHOW PARTITIONS") {
            let target = (self.name()?, Verb::ShowPartitions(self.partition()));
            self.statement.targets.push(target);
            Ok(())
        } else if cursor.eat("CACHE TABLE") || cursor.eat("CACHE LAZY TABLE") {
            let Some(query) = cursor.find("SELECT|WITH|AS") else { return self.target(Verb::Same { writes: false }) };
            self.statement.effect = Effect::Temporary(self.name()?);
            self.cursor.at = query + usize::from(self.cursor.tokens[query].is("AS"));
            self.body(&(0..0))
        } else if cursor.eat("SHOW COLUMNS IN|FROM") {
            self.inspect(Verb::ShowColumns)
        } else if cursor.eat("SHOW CREATE TABLE") || cursor.eat("DESCRIBE|DESC") {
            self.inspect(Verb::Describe)
        } else if cursor.eat("UNCACHE TABLE") || cursor.eat("SHOW TBLPROPERTIES") || cursor.eat("REFRESH") {
            self.inspect(Verb::Same { writes: false })
        } else if cursor.eat("USE") {
            cursor.eat("DATABASE|SCHEMA");
            self.statement.effect = Effect::Use(self.name()?);
            Ok(())
        } else if cursor.eat("SET|RESET") {
            self.statement.effect = Effect::Set;
            Ok(())
        } else if cursor.eat("ADD|LIST|DFS|SOURCE|SHOW|DROP|CLEAR|ALTER|!|QUIT|EXIT|CALL|RELOAD") {
            Ok(())
        } else if cursor.eat("GRANT|REVOKE") {
            cursor.at = cursor.find("ON").map_or(cursor.at, |on| on + 1);
            cursor.eat("TABLE");
            self.target(Verb::Same { writes: false })
        } else {
            Err(self.unknown())
        }
    }

    /// The rest of a statement that asks about a table.
    fn inspect(&mut self, verb: Verb) -> Result<(), Unparsed> {
        while self.cursor.eat("TABLE|EXTENDED|FORMATTED|IF|EXISTS") {}
        let name = self.name()?;
        let is_whole = name.end == self.cursor.tokens.len() || self.cursor.sees("(");
        let verb =
            if is_whole { verb } else { Verb::ManualRead("it describes a column or a partition of the old table") };
        self.statement.targets.push((name, verb));
        Ok(())
    }

    fn partition(&mut self) -> Option<Span> {
        self.cursor.eat("PARTITION").then(|| self.cursor.group()).flatten()
    }

    /// Passes what stands between `INSERT` and the query.
    fn insert(&mut self) -> Result<(), Unparsed> {
        let overwrites = self.cursor.eat("OVERWRITE");
        self.cursor.eat("INTO");
        if self.cursor.eat("LOCAL DIRECTORY") || self.cursor.eat("DIRECTORY") {
            while !self.begins_query() {
                self.cursor.at = self.cursor.group().map_or(self.cursor.at + 1, |group| group.end + 1);
            }
            return Ok(());
        }
        self.cursor.eat("TABLE");
        let (name, partition) = (self.name()?, self.partition());
        let mut obstacle = self.cursor.eat("IF NOT EXISTS").then_some("Iceberg has no IF NOT EXISTS for partitions");
        let columns = if self.begins_query() { None } else { self.cursor.group() };
        if self.cursor.eat("BY NAME") || self.cursor.eat("REPLACE WHERE") {
            obstacle = Some("no rule knows BY NAME and REPLACE WHERE");
            self.cursor.at = self.cursor.find("SELECT|WITH|VALUES").unwrap_or(self.cursor.at);
        }
        let verb = obstacle.map_or(Verb::Insert(Insert { overwrites, partition, columns }), Verb::Manual);
        self.statement.targets.push((name, verb));
        Ok(())
    }

    fn begins_query(&self) -> bool {
        let first = self.cursor.tokens.iter().skip(self.cursor.at).find(|token| !token.is("("));
        first.is_none_or(|token| token.is("SELECT|VALUES|TABLE|FROM|WITH"))
    }

    /// Hive's `FROM source INSERT … SELECT … INSERT … SELECT …`.
    fn multi_insert(&mut self, with: &Span) -> Result<(), Unparsed> {
        let end = self.cursor.tokens.len();
        let from = self.cursor.at..self.cursor.find("INSERT|SELECT").ok_or_else(|| self.unknown())?;
        self.cursor.at = from.end;
        while self.cursor.at < end {
            if self.cursor.eat("INSERT") {
                self.insert()?;
            }
            let after = Cursor { at: self.cursor.at + 1, ..self.cursor };
            let next = after.find("INSERT").unwrap_or(end);
            let clauses =
                after.find("WHERE|GROUP|HAVING|ORDER|SORT|DISTRIBUTE|CLUSTER|LIMIT|LATERAL").unwrap_or(end).min(next);
            self.query(with, [self.cursor.at..clauses, from.clone(), clauses..next].map(Piece::Tokens))?;
            self.cursor.at = next;
        }
        for (_, verb) in &mut self.statement.targets {
            *verb = Verb::Manual("Iceberg's overwrites differ for each target: write one INSERT … SELECT for each");
        }
        Ok(())
    }

    fn create(&mut self) -> Result<(), Unparsed> {
        let mut is_temporary = false;
        while self.cursor.eat("OR|REPLACE|EXTERNAL|GLOBAL|MATERIALIZED|TRANSACTIONAL|MANAGED|TEMP|TEMPORARY") {
            is_temporary |= self.cursor.tokens[self.cursor.at - 1].is("TEMP|TEMPORARY");
        }
        if !self.cursor.eat("TABLE|VIEW") {
            return if self.cursor.sees("FUNCTION|DATABASE|SCHEMA|NAMESPACE|MACRO|ROLE") {
                Ok(())
            } else {
                Err(self.unknown())
            };
        }
        let if_missing = self.cursor.eat("IF NOT EXISTS");
        if is_temporary {
            self.statement.effect = Effect::Temporary(self.name()?);
        } else {
            self.target(if if_missing { Verb::CreateIfMissing } else { Verb::Manual(DEFINES) })?;
        }
        if self.cursor.eat("LIKE") {
            self.target(Verb::ManualRead("it copies the old table's definition: write the columns out"))?;
        }
        self.as_query()
    }

    fn as_query(&mut self) -> Result<(), Unparsed> {
        while let Some(at) = self.cursor.find("AS|SELECT") {
            self.cursor.at = at + usize::from(self.cursor.tokens[at].is("AS"));
            if self.begins_query() {
                return self.body(&(0..0));
            }
        }
        Ok(())
    }

    fn alter(&mut self) -> Result<(), Unparsed> {
        let name = self.name()?;
        let mut specs = Vec::new();
        if self.cursor.eat("DROP") {
            self.cursor.eat("IF EXISTS");
            while let Some(spec) = self.partition() {
                specs.push(spec);
                self.cursor.eat(",");
            }
        }
        let adds = self.cursor.sees("ADD|RECOVER") && self.cursor.find("PARTITION|PARTITIONS").is_some();
        let verb = match () {
            () if !specs.is_empty() => Verb::Delete(specs),
            () if adds => Verb::Manual(STAGE),
            () => Verb::Manual("it alters the old table: decide what that means for the new one"),
        };
        self.statement.targets.push((name, verb));
        self.as_query()
    }

    fn merge(&mut self, with: &Span) -> Result<(), Unparsed> {
        let (table, using) = (self.cursor.at, self.cursor.find("USING").ok_or_else(|| self.unknown())?);
        let mut clauses = Cursor { at: using, ..self.cursor };
        while !clauses.eat("WHEN MATCHED") && !clauses.eat("WHEN NOT MATCHED") {
            clauses.at = Cursor { at: clauses.at + 1, ..clauses }.find("WHEN").ok_or_else(|| self.unknown())?;
        }
        let when = clauses.at - if self.cursor.tokens[clauses.at - 2].is("NOT") { 3 } else { 2 };
        if let Some(select) = self.cursor.tokens[when..].iter().find(|token| token.is("SELECT")) {
            return Err((select.start, "a clause of its MERGE has a subquery".to_owned()));
        }
        self.target(Verb::Change)?;
        self.statement.body = Cursor { at: using + 1, ..self.cursor }.group();
        self.statement.is_opaque = true;
        let mut pieces = vec![
            Piece::Words("SELECT 1 FROM"),
            Piece::Tokens(table..using),
            Piece::Words("JOIN"),
            Piece::Tokens(using + 1..when),
            Piece::Words("WHERE TRUE"),
        ];
        let on = Cursor { at: using, ..self.cursor }.find("ON").filter(|on| *on < when).map(|on| on + 1..when);
        let mut cursor = Cursor { at: when, ..self.cursor };
        while let Some(matched) = cursor.find("MATCHED") {
            cursor.at = matched + 1;
            let is_by_source = cursor.eat("BY SOURCE");
            cursor.eat("BY TARGET");
            let start = cursor.eat("AND").then_some(cursor.at);
            while !cursor.eat("THEN DELETE|UPDATE|INSERT") {
                // A CASE in the condition has a THEN of its own.
                cursor.eat("THEN");
                cursor.at = cursor.find("THEN").ok_or_else(|| self.unknown())?;
            }
            let condition = start.map(|start| start..cursor.at - 2);
            if let Some(condition) = condition.clone() {
                pieces.extend([Piece::Words("AND ("), Piece::Tokens(condition), Piece::Words(")")]);
            }
            if cursor.tokens[cursor.at - 1].is("DELETE") {
                let of_join = if is_by_source { None } else { on.clone() };
                let conditions = condition.into_iter().chain(of_join).collect();
                self.statement.removals.push(Removal { alias: using - 1, conditions, is_by_source });
            }
        }
        self.query(with, pieces)
    }
}
