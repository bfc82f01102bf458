//! Notes on text tables, CSV and JSON lines.

use crate::note::phrases::{NameList, optional};

sentences! {
    /// How text is split into columns, and which types these get.
    pub enum TextNote {
        LowerCaseKeys => (
            "OpenX's JsonSerDe turns all keys to lower case, also those of maps and within strings; so does the new \
             table.",
        ),
        CsvUnderHiveRules { hazard: String } => (
            "{hazard}, as in Hive. For ordinary CSV, describe the table with `\"csv\": {{}}` in place of the SerDe \
             (`skein docs csv`).",
        ),
        OpenQuotes { lines: usize } => (
            "{lines} of the sampled lines end within quotes: a value has a line break, or a quote is not closed. \
             OpenCSVSerde ends the row with the line: Hive shows null for that value and those behind it, and the \
             next line as a row of its own. The new table is the same.",
        ),
        OpenCsvStrings => (
            "OpenCSVSerde shows all columns as strings, and so they are migrated, whatever the description says.",
        ),
        ColumnOrder {
            columns: Vec<String>,
            has_more: bool,
            evidence: OrderEvidence,
            sampled_rows: usize,
            sampled_files: usize,
            types_of: Option<String>,
        } => (
            "The description names the columns in sorted order, which tells nothing of the order of the text's \
             fields. They are read as {}{}: {evidence}. {sampled_rows} sampled rows of {sampled_files} files were \
             held against it. Check it before you approve, or describe the columns as a list.{}",
            columns.join(", "),
            optional(*has_more, ", …"),
            types_of.as_deref().map(borrowed_types).unwrap_or_default(),
        ),
        Remark { file: String, remark: String } => ("At least one file ({file}) {remark}."),
        MoreStayStrings { columns: usize } => ("{columns} more columns stay strings for such reasons."),
        DescribedButAbsent { columns: NameList } => (
            "Described, not found in the files, and null where they lack it: {columns}.",
        ),
        TypesInferred { columns: NameList, starts_from_table: bool } => (
            "{}: {columns}. To change them, edit the file that `skein copy --save-description FILE` writes.",
            if *starts_from_table {
                "Types are those of the table where they hold every value, and are inferred otherwise"
            } else {
                "Types are inferred from every row"
            },
        ),
        JsonLines { files: usize, encoding: String } => ("{} read as JSON lines in {encoding}.", files_are(*files)),
        Csv { files: usize, encoding: String, has_header: bool, has_decimal_commas: bool, separator: char } => (
            "{} read as CSV in {encoding}, with {}{} and {separator:?} between fields.",
            files_are(*files),
            if *has_header { "a header" } else { "no header" },
            optional(*has_decimal_commas, ", decimal commas"),
        ),
        Quoting { files: usize, quote: Option<char>, escape: Option<char> } => (
            "{} read {}{}. The `csv` settings `quote` and `escape` change that.",
            files_are(*files),
            quote.map_or("without quoting, so quotes are a part of the values".to_owned(), |quote| format!("with {quote} around values")),
            escape.map(|escape| format!(", and with {escape} as the escape character")).unwrap_or_default(),
        ),
        RepeatedNames { file: String, columns: NameList } => (
            "The header of {file:?} repeats names, so these columns have a suffix: {columns}. schema.rename gives them other names.",
        ),
        JsonBeyondLines { file: String } => (
            "At least one file ({file}) has an array of objects, or objects that span lines. Each object is a row.",
        ),
        BadLines { lines: u64, file: String } => (
            "Lines that cannot be parsed go to the table of rejects: {lines}, the first in {file:?}.",
        ),
        ComparedAsFloat { column: String } => (
            "Column {column:?} is a float in the table, so its values are rounded to 32 bits before they are \
             compared.",
        ),
        SpellingsComparedAsNumbers { column: String } => (
            "Duplicates are found by the numbers in column {column:?} and not by their spellings, so 2.1 equals 2.10.",
        ),
        QuotesNotCompared { column: String } => (
            "Duplicates are found by the text of the values in column {column:?}, so the JSON string \"1\" equals the number 1.",
        ),
        StaysString { column: String, why: StringReason } => ("Column {column:?} stays a string: {why}."),
        JsonText { column: String } => (
            "Column {column:?} has strings and other JSON values, so it holds JSON text, and its strings keep their quotes. \
             A cast in the policy reads them without.",
        ),
        JsonQuotesDropped { column: String } => (
            "Column {column:?} is described as a string, so JSON values such as 5 and \"5\" become equal. To keep them apart, \
             list it under `json_text` in the description's `jsonl`.",
        ),
        MayConvert { columns: Vec<String>, has_null_words: bool } => (
            "These columns are strings, although most of their values look like numbers, times or booleans: {}. {}To \
             convert them, use schema.cast or schema.compute (`skein docs csv`).",
            NameList::first(10, columns),
            optional(*has_null_words, "If text such as NA means null, add --null-text (a description's `null_text`). "),
        ),
    }
}

sentences! {
    /// The reason for choosing an order of the columns.
    pub enum OrderEvidence {
        NoRows => ("there are no rows that could be misread"),
        OnlyReadable => ("no other order lets every value be read as its column's type"),
        Hint { origin: String } => ("that is their order in {origin}, and every value can be read so"),
        OnlyAsWritten => ("no other order lets every value look as Hive writes its column's type"),
    }
}

sentences! {
    /// The reason why no other type is inferred for a column.
    pub enum StringReason {
        NoValues => ("it has no values"),
        SomeOffsets => ("only some of its times have an offset"),
        IrregularShapes => ("no struct or array has the keys and shapes of all its values, so they are kept as JSON"),
        NumbersAsStrings => ("some of its numbers have leading zeros, or are strings in JSON"),
        UnclearForm { form: String } => ("values of the form {form:?} are not plainly numbers or times"),
        StringsAmongOthers { form: String } => (
            "beside numbers, times or booleans it has strings of the form {form:?}",
        ),
        SeveralTypes => ("its values have several types"),
        AmbiguousMark => ("the mark before its last three digits may begin a fraction or group thousands"),
        SeveralSpellings => ("one number may have two spellings there, such as 2.1 and 2.10"),
        TooManyDigits => ("neither a double nor a decimal holds all the digits of its numbers"),
    }
}

fn files_are(files: usize) -> String {
    if files == 1 { "1 file is".to_owned() } else { format!("{files} files are") }
}

fn borrowed_types(table: &str) -> String {
    format!(" The types that the values were held against are those of {table}.")
}
