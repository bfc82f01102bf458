//! Notes on columns whose files differ from the table, or whose values do not fit their type.

use crate::note::phrases::{FILE_TYPES, NameList, percent};
use crate::shown;
use crate::types::DataType;

sentences! {
    /// Findings about a source's columns.
    pub enum ColumnNote {
        ReadByPosition { why: String } => ("Columns are taken in the description's order: {why}."),
        ReadByName => (
            "Columns are found by their names in the files, as Hive 2 and 3 and Spark find them. Hive 4 finds those \
             of ORC by their order, and would show other values: if that is what your users have, set hiveVersion \
             of the connection and plan again.",
        ),
        AvroDefault { column: String, default: Option<String>, first_file: String } => (
            "Files that lack column {column:?} have {} there ({first_file:?}).",
            default.as_ref().map_or("null".to_owned(), |value| format!("its default {value}")),
        ),
        OtherDecimals { column: String, first_file: String } => (
            "The decimals of column {column:?} have another precision or scale in {first_file:?} and files like it \
             than in the table: they are rounded, and null where they do not fit, as Hive shows them. The report \
             counts both.",
        ),
        OtherCaseInOrc { column: String, files: usize, all_files: usize, spelling: String, first_file: String } => (
            "Column {column:?} is null, as Hive shows it: {files} of {all_files} files call it {spelling:?}, and \
             Hive tells the case of names in ORC apart. Set orc.schema.evolution.case.sensitive=false on the table \
             if its values are wanted ({first_file:?}).",
        ),
        OtherCaseInAvro { column: String, files: usize, all_files: usize, spelling: String, first_file: String } => (
            "Column {column:?} is null, as Hive shows it: {files} of {all_files} files call it {spelling:?}, and \
             Hive tells the case of names in Avro apart. Give the table the files' schema as avro.schema.literal if \
             its values are wanted ({first_file:?}).",
        ),
        MissingInFiles { column: String, files: usize, all_files: usize, first_file: String } => (
            "Column {column:?} is missing in {files} of {all_files} files and null there ({first_file:?}).",
        ),
        Converted { column: String, place: FilesLike, changes: Vec<String> } => (
            "Column {column:?} has another type in {place}, and is converted as in Hive: {}. The report counts \
             values that are shortened or become null.",
            changes.join("; "),
        ),
        UntypedNulls { column: String } => (
            "Column {column:?} has nulls or empty lists whose type no file tells: string is taken, unless the table \
             has a type for them.",
        ),
        WidenedDecimals { column: String } => (
            "Column {column:?} has decimals of different widths in its files. It gets one type that holds them all, and \
             no value changes.",
        ),
        UnitedTypes { column: String, types: Vec<DataType>, to: DataType } => (
            "Column {column:?} has the types {} in its files. It becomes {to}, and no value changes.",
            types.iter().map(ToString::to_string).collect::<Vec<_>>().join(" and "),
        ),
        CheckedConversion { column: String } => (
            "Column {column:?} is converted to another type. A value that this type does not hold exactly stops the table.",
        ),
        UnmarkedStrings { columns: NameList } => (
            "These columns are binary, because the files' writer does not mark strings, as Impala does not: {columns}. If \
             they hold text, cast them to string with schema.cast.",
        ),
        Unsigned64 { column: String } => (
            "Column {column:?} has unsigned 64-bit integers: decimal(20,0) holds them all.",
        ),
        TimesOfDay { column: String } => (
            "Column {column:?} has times of day. Spark cannot read a table with the type time: for it, use \
             schema.cast to string.",
        ),
        PartitionStaysString { column: String, why: String } => (
            "Partition column {column:?} is a string, because {why}.",
        ),
        PartitionTypeInFiles { column: String, stored_type: DataType } => (
            "Partition column {column:?} is a string, and {stored_type} in the files. {FILE_TYPES} keeps that type.",
        ),
        NotComparedWithFolders { column: String } => (
            "Column {column:?} is in the files, in a type that is not compared with the folders' names. The table \
             has the folders' values.",
        ),
        AbsentFromFiles { columns: Vec<String> } => (
            "The files that were read lack these columns of the table, and give nulls for them: {}.",
            columns.join(", "),
        ),
        OnlyNullsInOtherType { column: String, data_type: DataType, first_file: String } => (
            "Column {column:?} has another type than {data_type} in {first_file:?} and files like it, and only \
             nulls there.",
        ),
        InvalidBytes { column: String, values: u64 } => (
            "Column {column:?}: {} sampled values have invalid bytes, which become U+FFFD as in Hive. If the files \
             are in another encoding, set serialization.encoding.",
            shown::number(*values),
        ),
        NoValueFits { column: String, data_type: DataType, sampled: u64, example_form: Option<String> } => (
            "Column {column:?}: none of {} sampled values fits the type {data_type}{}. If none of the whole table \
             does, the migration pauses before anything is published: correct the column's type, or allow nulls in \
             the policy (validate.tolerances.onlyNulls).",
            shown::number(*sampled),
            example(example_form.as_deref()),
        ),
        ValuesNulled {
            column: String,
            data_type: DataType,
            sampled: u64,
            values: u64,
            example_form: Option<String>,
        } => (
            "Column {column:?}: {} of {} sampled values ({}) do not fit the type {data_type}{}; such values are \
             null, as Hive shows them.",
            shown::number(*values),
            shown::number(*sampled),
            percent(*values, *sampled),
            example(example_form.as_deref()),
        ),
        ValuesShortened { column: String, data_type: DataType, sampled: u64, values: u64 } => (
            "Column {column:?}: {} of {} sampled values ({}) do not fit whole into the type {data_type}; they are \
             shortened, as Hive shows them.",
            shown::number(*values),
            shown::number(*sampled),
            percent(*values, *sampled),
        ),
        MoreMisfits { columns: usize } => ("{columns} more columns have values that do not fit their type."),
    }
}

sentences! {
    /// A group of files with the same schema, named by one example.
    pub enum FilesLike {
        PartitionOfFile { file: String } => ("the partition of {file:?}"),
        File { file: String } => ("{file:?} and files like it"),
        Partition { partition: String } => ("partition {partition:?} and those like it"),
    }
}

fn example(form: Option<&str>) -> String {
    form.map(|form| format!(", for instance of the form {form:?}")).unwrap_or_default()
}
