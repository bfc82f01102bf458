//! Calls of Spark's DataFrame API that name a table or its folder.

use std::collections::BTreeMap;
use std::ops::Range;

use itertools::Itertools;
use skein_protocol::consumers::{ColumnFate, OldColumn, TableMapping};

use super::lexer::{Program, Text, variable};
use crate::edit::{Edit, Nesting};
use crate::lexer;
use crate::mentions::has_word;
use crate::names::{Legacy, Named, has_same_shape, lost_columns, lost_name, old_shape, quoted, was_partitioned};
use crate::reader::{Reader, Reading, unchanged};
use crate::repository::{DynamicReach, Engine, Runner};
use crate::sql::doubt::{Doubt, DoubtKind};
use crate::sql::moved::{check_catalog, check_overwrite, has_same_layout, repartitioned};
use crate::sql::rules::{self, UNFILTERED, computed_columns};
use crate::sql::writes::new_items;
use crate::sql::{Rewrite, Use};

/// A call whose first argument is a name or a path.
pub(super) struct Call {
    /// The token of the method's name.
    method: usize,
    /// The tokens of all arguments, and of the first.
    arguments: Range<usize>,
    first: Range<usize>,
    /// The masked text of the first.
    range: Range<usize>,
    text: Option<Text>,
    /// Whether the first is an expression with strings, such as `prefix + "orders"`.
    is_computed: bool,
}

/// Finds the calls, and makes a hole of each argument that is no string.
pub(super) fn calls(program: &mut Program<'_>) -> BTreeMap<usize, Call> {
    let mut calls = BTreeMap::new();
    for method in 2..program.tokens.len() {
        let (name, receiver) = (program.tokens[method].text, program.tokens[method - 2].text.to_lowercase());
        let is_spark =
            ["spark", "read", "context", "ctx", "session", "hive", ")"].iter().any(|part| receiver.contains(part));
        let is_wanted = match name {
            "insertInto" | "saveAsTable" | "writeTo" | "toTable" | "refreshTable" => true,
            "table" => is_spark,
            "parquet" | "orc" => receiver == "read",
            _ => false,
        };
        let mut cursor = program.cursor(method + 1);
        let Some(arguments) = cursor.group().filter(|_| is_wanted && program.sees(method - 1, ".")) else {
            continue;
        };
        let Some(first) = cursor.items(arguments.clone()).into_iter().next().filter(|first| !first.is_empty()) else {
            continue;
        };
        let is_whole = |text: &&Text| {
            text.tokens == first || program.format_arguments(text).is_some_and(|format| format.end == first.end)
        };
        let text = program.text_at(first.start).filter(is_whole).cloned();
        let range = text.as_ref().map_or_else(|| program.bytes(&first), |text| text.range.clone());
        let expression = variable(&program.code.original[range.clone()]);
        let has_strings = expression.contains(['"', '\'']);
        if text.is_none() && !has_strings {
            program.code.cut(range.clone(), expression);
        }
        let is_computed = text.is_none() && has_strings;
        calls.insert(method, Call { method, arguments, first, range, text, is_computed });
    }
    calls
}

/// Adds the unit of a call, and gives the tokens that it explains.
pub(super) fn read<'m>(
    reader: Reader<'_, 'm>,
    program: &Program<'_>,
    call: &Call,
    reading: &mut Reading<'m>,
) -> Option<Range<usize>> {
    let method = program.tokens[call.method].text;
    reading.explained.push(program.tokens[call.method].range());
    if call.is_computed {
        if matches!(method, "insertInto" | "saveAsTable" | "writeTo" | "toTable") {
            note_computed_writer(program, call, reading);
        }
        return None;
    }
    let whole = [lexer::Token {
        kind: lexer::Kind::Text,
        start: call.range.start,
        text: &program.code.text[call.range.clone()],
    }];
    let is_folder = matches!(method, "parquet" | "orc");
    let tokens = if is_folder { whole.to_vec() } else { lexer::lex(&program.code.text, call.range.clone()).ok()? };
    tokens.first()?;
    let mut unit = reader.unit(&program.code, &tokens, reading, |site| {
        let mut rewrite = Rewrite::default();
        let found = if is_folder {
            let path = site.expanded(call.range.clone());
            let table = path
                .ok()
                .and_then(|path| site.tables.at(&path))
                .filter(|(_, is_whole)| *is_whole && call.arguments == call.first);
            table.and_then(|(table, _)| Use::new(Named::Old(table), call.range.clone(), false))
        } else {
            site.find(&(0..tokens.len()), !matches!(method, "table" | "refreshTable"), &mut rewrite)
        };
        let Some(mut found) = found else { return rewrite };
        // Only a table of Spark's newer API takes `writeTo`.
        found.needs_iceberg = method == "writeTo";
        found.is_moved |= found.needs_iceberg && site.tables.keeps_name(found.table) && found.obstacles.is_empty();
        found.reads_rows &= method != "refreshTable";
        if method == "table" {
            unchanged::release_unparsed(site.tables, Runner::Spark, program.code.original, &mut found);
        }
        if found.is_moved {
            check_catalog(site.tables, Runner::Spark, &mut found);
            check_moved(program, call, reader.repository.dynamic_reach, &mut found);
        } else if found.is_pending() && found.obstacles.is_empty() {
            let table = found.table;
            let outcome = match method {
                "refreshTable" => Ok(Vec::new()),
                "writeTo" | "toTable" => {
                    found.doubt(DoubtKind::Unchecked, format!("no rule knows what {method} did with the old table"));
                    Ok(Vec::new())
                }
                "insertInto" | "saveAsTable" if reader.source().name.ends_with(".java") => {
                    Err("it needs writeTo, which throws a checked exception in Java".to_owned())
                }
                "insertInto" | "saveAsTable" => write(program, call, &mut found),
                _ => Ok(select(program, call, &mut found, method == "table" && site.tables.keeps_name(table))),
            };
            match outcome {
                Ok(edits) => rewrite.edits = edits,
                Err(why) => found.refuse(why),
            }
            if is_folder {
                found.change("read the table: Iceberg's folder also keeps replaced rows");
                let table = format!("table({})", literal(&site.tables.new_name(found.table)));
                rewrite.replace(program.bytes(&(call.method..call.arguments.end + 1)), table);
            } else {
                site.rename(&mut found, false, &mut rewrite);
            }
        }
        rewrite.uses.push(found);
        rewrite
    });
    if unit.rewrite.uses.is_empty() && is_folder {
        return None;
    }
    let within = |edit: &&mut Edit| call.range.contains(&edit.start) && !is_folder;
    let spell = |edit: &mut Edit| edit.escape(|name| call.text.as_ref()?.literals[0].spelt(name)).is_some();
    let ends_outside =
        call.text.as_ref().is_some_and(|text| text.literals.iter().all(|one| one.content.end != text.range.end));
    if !unit.rewrite.edits.iter_mut().filter(within).all(|edit| spell(edit) && !ends_outside) {
        unit.rewrite.hold("its new name does not fit into the string");
    }
    if unit.rewrite.open.is_empty() {
        reading.mentions.explain(call.range.clone());
    }
    (unit.sql, unit.anchor) = (None, Some(program.anchor(call.method)));
    if unit.rewrite.writes() {
        unit.known_mode = program.mode_at(call.method + 1);
    }
    // Any line of the program can change a DataFrame, so a mark vouches for the whole file.
    let is_plain = |one: &Use<'_>| !one.writes && one.doubts.is_empty() && rules::missing_rows(one.table).is_none();
    if unit.rewrite.uses.iter().all(is_plain) {
        unit.checked_text = Some(statement(program, call).to_owned());
    }
    let name = program.function_name(call.method + 1);
    // Other libraries have a method `table` too.
    let is_shown = method != "table" || program.runner(call.method + 1) == Some(Runner::Spark);
    let engine = match Engine::of_function(reader.source(), &name) {
        Some(stated) => stated,
        None if is_shown => Engine::by_call(Runner::Spark, &name),
        None => reader.unshown("", Some(&name)),
    };
    if let Some(question) = engine.question() {
        unit.ask(question);
    } else if engine.runner != Runner::Spark {
        unit.rewrite.leave_unchecked("the rules know this call only as one of Spark's");
    }
    unit.engine = Some(engine);
    reading.units.push(unit);
    Some(call.first.clone())
}

/// Lists a writer whose table an expression names, unless its last string is the table's name, and so a mention.
fn note_computed_writer(program: &Program<'_>, call: &Call, reading: &mut Reading<'_>) {
    let Some(last) = program.texts.iter().rfind(|text| call.first.contains(&text.tokens.start)) else { return };
    let string = program.content(last);
    let ends_name = last.tokens.end == call.first.end && string.contains('.') && program.holes(last).is_empty();
    if !ends_name {
        reading.writes_any_table = true;
        reading.not_understood(call.range.start, "it writes a table whose name the program computes");
    }
}

/// A string literal that Python, Scala and Java read alike.
pub(super) fn literal(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

fn list(items: impl IntoIterator<Item = String>) -> String {
    items.into_iter().map(|item| literal(&item)).join(", ")
}

/// The columns of the DataFrame that a call is made on, if the call before it lists them all as strings.
fn listed_columns(program: &Program<'_>, call: &Call) -> Option<Vec<String>> {
    let close = call.method - 2;
    let open = program.parents[close]
        .filter(|open| program.sees(close, ")") && program.calls(*open, "select|selectExpr|toDF"))?;
    let name = |item: Range<usize>| {
        let text = program.text_at(item.start).filter(|text| text.tokens == item && program.holes(text).is_empty())?;
        let found = pattern!(r"(?:^|[\s.])`?(\w+)`?$").captures(program.content(text))?;
        Some(found[1].to_owned())
    };
    let names: Vec<String> =
        program.cursor(open).items(open + 1..close).into_iter().map(name).collect::<Option<_>>()?;
    (!names.is_empty()).then_some(names)
}

/// The whole statement that has a call.
fn statement<'a>(program: &Program<'a>, call: &Call) -> &'a str {
    let first = program.starts[call.method];
    let end = (call.method..program.tokens.len()).find(|at| program.starts[*at] != first);
    program.written(&(first..end.unwrap_or(program.tokens.len())))
}

/// Gives the DataFrame its old columns. What the program does with them is not known.
fn select(program: &Program<'_>, call: &Call, found: &mut Use<'_>, keeps_name: bool) -> Vec<Edit> {
    let table = found.table;
    let is_other = |column: &&OldColumn| column.padding().is_some() || matches!(column.now, ColumnFate::Changed(_));
    for column in table.columns.iter().filter(is_other).filter(|column| has_word(program.code.original, &column.name)) {
        let why = format!("the program names {}, whose values or comparisons change", column.name);
        found.doubts.insert(Doubt::about(DoubtKind::ChangedValues, &column.name, why));
    }
    if has_same_shape(table) {
        return Vec::new();
    }
    let by_hand = "its table keeps its name, so a second run could not tell that it is rewritten: give it the old columns with selectExpr";
    if let Some(why) = lost_columns(table).or_else(|| keeps_name.then(|| by_hand.to_owned())) {
        found.doubt(DoubtKind::Columns, why);
        return Vec::new();
    }
    found.change("select the old columns with selectExpr");
    let qualifies = program.texts.iter().any(|text| program.content(text).contains(&format!("{}.", table.old.table)));
    let alias = if qualifies { format!(".alias({})", literal(&table.old.table)) } else { String::new() };
    vec![Edit::insert(
        program.tokens[call.arguments.end].end(),
        Nesting::EndsTable,
        format!(".selectExpr({}){alias}", list(old_shape(table, ""))),
    )]
}

/// The token of `write` in the chain before the call, and the mode that the chain sets.
fn chain(program: &Program<'_>, call: &Call) -> Option<(usize, String)> {
    let statement = program.starts[call.method];
    let write =
        (statement + 1..call.method).rfind(|at| program.tokens[*at].text == "write" && program.sees(at - 1, "."))?;
    let (mut cursor, mut mode) = (program.cursor(write + 1), String::new());
    cursor.eat("( )");
    let mut is_mode = |argument: &Range<usize>| {
        let mut value = program.cursor(argument.start);
        value.eat("mode|saveMode|overwrite =");
        let is_constant = match &program.tokens[value.at..argument.end] {
            [only] => only.kind == lexer::Kind::Text || only.is("true|false"),
            [.., class, _, _] => class.text == "SaveMode" && value.name().is_some_and(|name| name.end == argument.end),
            _ => false,
        };
        if !is_constant {
            return false;
        }
        let last = program.tokens[argument.end - 1].unquoted().to_lowercase();
        mode = match last.as_str() {
            "overwrite" | "true" => "overwrite".to_owned(),
            "append" | "false" => "append".to_owned(),
            _ => return false,
        };
        true
    };
    while cursor.at + 1 < call.method {
        let sets_mode = cursor.eat(". mode");
        (sets_mode || cursor.eat(". format|partitionBy")).then_some(())?;
        let argument = cursor.group().filter(|argument| !argument.is_empty())?;
        (!sets_mode || is_mode(&argument)).then_some(())?;
    }
    cursor
        .items(call.arguments.clone())
        .iter()
        .skip(1)
        .all(|argument| !argument.is_empty() && is_mode(argument))
        .then_some((write, mode))
}

/// The call that computes the new columns from the old ones, unless they are the same.
fn conversion(table: &TableMapping) -> Result<Option<String>, String> {
    if has_same_layout(table) && has_same_shape(table) {
        return Ok(None);
    }
    Ok(Some(format!(".selectExpr({})", list(new_items(table, |column| quoted(&column.name))?))))
}

/// Rewrites a writer only where a DataFrame with other columns than the table's makes the new code fail.
fn write(program: &Program<'_>, call: &Call, found: &mut Use<'_>) -> Result<Vec<Edit>, String> {
    let (table, by_position) = (found.table, program.sees(call.method, "insertInto"));
    let (write, mode) = chain(program, call).ok_or("no rule knows the options of its writer")?;
    let conversion = conversion(table)?;
    let mut edits = Vec::new();
    let action = match mode.as_str() {
        "" if !by_position => return Err("it creates the old table".to_owned()),
        _ if !by_position && conversion.is_some() => {
            return Err(
                "the table's columns change, and those of its DataFrame are not known: convert them, and use writeTo"
                    .to_owned(),
            );
        }
        "overwrite" if was_partitioned(table) && !by_position => {
            return Err("saveAsTable would replace the table and its partitioning: use writeTo with overwritePartitions(), or with overwrite(lit(True)) for all rows".to_owned());
        }
        "overwrite" if was_partitioned(table) && table.is_repartitioned => {
            return Err("it overwrites the partitions that get rows, and the new table has others".to_owned());
        }
        "overwrite" if was_partitioned(table) => {
            found.keep_other_partitions();
            found.change("call overwritePartitions, or it would erase all other partitions");
            "overwritePartitions()"
        }
        "overwrite" if program.is_python && program.sees(program.starts[write], "else|elif|except|finally|case") => {
            return Err("it needs an import before it: give it a line of its own".to_owned());
        }
        "overwrite" => {
            found.change("overwrite all rows, or it would replace the table and its partitioning");
            if program.is_python {
                // An import within a function would make the program's own `lit` local to all of that function.
                edits.push(program.line_before(call.method, "from pyspark.sql.functions import lit as skein_lit"));
                "overwrite(skein_lit(True))"
            } else {
                "overwrite(org.apache.spark.sql.functions.lit(true))"
            }
        }
        _ => {
            found.change("append by the names of the columns");
            "append()"
        }
    };
    if table.kept_rows.is_some() {
        found.change(UNFILTERED);
    }
    found.changes.extend(rules::applied(table));
    let old_names = table.columns.iter().map(|column| column.name.clone());
    let names = if by_position { format!(".toDF({})", list(old_names)) } else { String::new() };
    let before = program.tokens[write - 1].start..program.tokens[call.method + 1].end();
    edits.push(Edit::replace(before, format!("{names}{}.writeTo(", conversion.unwrap_or_default())));
    edits.push(Edit::replace(
        program.bytes(&call.first).end..program.tokens[call.arguments.end].end(),
        format!(").{action}"),
    ));
    Ok(edits)
}

/// Checks a call that names the new table. No engine can verify it, so what its text does not show is left to a person.
fn check_moved(program: &Program<'_>, call: &Call, reach: DynamicReach, found: &mut Use<'_>) {
    let table = found.table;
    let method = program.tokens[call.method].text;
    let mut after = program.cursor(call.arguments.end + 1);
    if !found.writes {
        if method != "table" {
            return;
        }
        let converts = after.eat(". selectExpr") && after.group().is_some();
        if !converts {
            let named = table.columns.iter().filter(|old| has_word(program.code.original, &old.name));
            let lost =
                |old: &OldColumn| Some(Doubt::about(DoubtKind::Columns, &old.name, lost_name(table, &old.name)?));
            found.doubts.extend(named.filter_map(lost));
        }
        let own = program.bytes(&(call.method..after.at));
        let others = [&program.code.original[..own.start], &program.code.original[own.end..]];
        for column in rules::changed_columns(table) {
            let names = [column.name.as_str(), column.successor().unwrap_or(&column.name)];
            if names.iter().any(|name| others.iter().any(|code| has_word(code, name))) {
                found.doubts.insert(rules::computes_with(found.table, column));
            }
        }
        return;
    }
    if let Some(names) = listed_columns(program, call) {
        found.faults.extend(names.iter().filter_map(|name| lost_name(table, name)));
        let kept = table.columns.iter().filter_map(Legacy::successor);
        let missing = kept.filter(|new| !names.iter().any(|name| name.eq_ignore_ascii_case(new)));
        found.faults.extend(missing.map(|new| format!("its DataFrame lacks the column {new}")));
    }
    let mode = chain(program, call).map(|(_, mode)| mode);
    let replaces = "replace the table or erase rows: use writeTo(…) directly with append() or overwritePartitions()";
    match (method, mode.as_deref()) {
        ("writeTo", _) if after.eat(". append (") => {}
        ("writeTo", _) if after.eat(". overwritePartitions (") => {
            found.faults.extend(table.is_repartitioned.then(|| repartitioned(table)));
        }
        ("writeTo", _) if after.eat(". overwrite (") => {
            let advice = match table.is_repartitioned {
                true => "check that its condition selects only the rows that the old code replaced",
                false => "call overwritePartitions(), unless its condition is meant",
            };
            if was_partitioned(table) {
                found.doubt(DoubtKind::Deletion, format!("its overwrite may erase other partitions: {advice}"));
            }
        }
        ("writeTo", _) if after.sees(".") && program.sees(after.at + 1, "replace|createOrReplace") => {
            found.object(format!("it would {replaces}"));
        }
        ("saveAsTable", Some("overwrite")) => found.object(format!("it would {replaces}")),
        ("insertInto", Some("overwrite")) => {
            check_overwrite(found, !was_partitioned(table), program.mode_at(call.method + 1).as_deref(), reach);
        }
        ("insertInto", Some(_)) | ("saveAsTable", Some("append")) => {}
        _ => found.doubt(DoubtKind::Deletion, format!("it may {replaces}")),
    }
    // A formatter may change the quotes, the line breaks and the last comma.
    let squeezed = |code: &str| code.replace(|c: char| c.is_whitespace() || "\"',\\".contains(c), "");
    let converts = conversion(table).ok().flatten().is_some_and(|call_text| {
        squeezed(statement(program, call)).contains(&format!("{}.write", squeezed(&call_text)))
    });
    if !converts {
        found.doubts.extend(computed_columns(table).map(rules::unapplied));
        if method == "insertInto" && !has_same_layout(table) {
            found.doubt(
                DoubtKind::Columns,
                "insertInto goes by position, and the columns have changed: use writeTo, which goes by name",
            );
        }
    }
}
