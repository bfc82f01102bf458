//! The rules about columns. Each has a file of its own, and a line in the list below.
//!
//! A rule lowers to changes of a [`Projection`]: names, types and SQL expressions, which engine, script and witness already know.
//! All rules name the source's columns as they are in the source, so their order in a document means nothing.

mod default_value;
pub mod exception;
mod forms;
pub mod projection;
mod types;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_expr::Expression;
use skein_model::note::Warning;
use skein_model::types::DataType;

use super::error::PolicyCode;
use super::yaml::decode::{Decode, Decoder};
use super::yaml::names;
use super::yaml::tree::Node;
use super::yaml::values::choice;
pub use default_value::{DefaultValue, MAX_DEFAULT_CHARS};
pub use exception::{Exception, OmittedRule};
pub use forms::{FieldForm, RuleForm, rule_forms};
pub use mask::MaskWith;
use projection::{NotLowered, Projection};
pub use types::{CharRule, IntegerRule, TimestampRule, TypeRules};

/// Makes [`SchemaRules`] of the list of rules. Those of the first release are stored even when empty, as they were then.
macro_rules! schema_rules {
    ($($(#[$attribute:meta])* $key:ident: $rule:ident,)+) => {
        $(pub use $key::$rule;)+

        /// What happens to columns.
        #[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
        #[serde(rename_all = "camelCase", deny_unknown_fields)]
        pub struct SchemaRules {
            $($(#[$attribute])* #[serde(default)] pub $key: Vec<$rule>,)+
            /// The mapping of Hive types that Iceberg lacks, for columns without a cast. `varchar` always becomes
            /// `string`.
            #[serde(default)]
            pub types: TypeRules,
        }

        /// Each kind of rule with its key.
        const KINDS: &[(&str, &RuleKind)] = &[$((stringify!($key), &$key::KIND),)+];

        impl SchemaRules {
            /// Every rule, in the order in which they are lowered.
            pub fn all(&self) -> Vec<ListedRule<'_>> {
                let mut all = Vec::new();
                $(all.extend(self.$key.iter().enumerate().map(|(index, rule)| {
                    ListedRule { key: stringify!($key), kind: &$key::KIND, index, rule }
                }));)+
                all
            }

            /// The rules of an exception that extends these. A rule takes the position of the one that it replaces.
            fn extended_by(&self, exception: &Exception) -> Self {
                Self {
                    $($key: exception.extend(stringify!($key), &self.$key, &exception.schema.$key),)+
                    types: exception.schema.types.clone(),
                }
            }
        }

        impl Decode for SchemaRules {
            fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
                decoder.object(node, |fields| Self {
                    $($key: fields.or(stringify!($key), Vec::new()),)+
                    types: fields.or_default("types"),
                })
            }
        }
    };
}

mod add;
mod cast;
mod compute;
mod describe;
mod drop;
mod mask;
mod order;
mod rename;

schema_rules! {
    /// Renames columns, or fields of structs.
    rename: RenameColumn,
    /// Drops columns, even of unsupported types, or fields of structs. Fields inside arrays and maps cannot be dropped.
    drop: DropColumn,
    /// Converts columns to other types. A value that does not fit breaks the rule; it never becomes null.
    cast: CastColumn,
    /// Sets the comments of columns.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    describe: DescribeColumn,
    /// Computes columns from SQL expressions. New columns come after the source's columns.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    compute: ComputeColumn,
    /// Masks columns, or fields of structs. Null stays null. Exceptions, and computed columns that read a masked one, inherit
    /// the mask.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    mask: MaskColumn,
    /// Adds columns that have the same value in every row. They come last, in this order.
    add: AddColumn,
    /// Puts these columns first, in this order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    order: OrderColumn,
}

/// What all rules of a kind have in common.
#[derive(Debug)]
pub(crate) struct RuleKind {
    /// The heading of its list in forms.
    pub(crate) title: &'static str,
    /// The label of the button that adds one.
    pub(crate) action: &'static str,
    /// Completes "the column is …".
    pub(crate) done: &'static str,
    /// The key that names the column. None if the name alone is a rule.
    pub(crate) column_key: Option<&'static str>,
    /// The key of `add` that does the same for a new column, if this rule cannot be about one.
    pub(crate) key_of_add: Option<&'static str>,
    /// Whether it contradicts `strategy: copy`.
    pub(crate) transforms: bool,
}

/// A rule about one column.
pub trait ColumnRule {
    /// The column that it names.
    fn column(&self) -> &str;

    /// What to do when a table lacks a column that it needs.
    fn if_missing(&self) -> IfMissing;

    /// Applies it to a table's columns.
    fn lower(&self, columns: &mut Projection<'_>) -> Result<(), NotLowered>;

    /// Why its keys cannot be meant together.
    fn contradiction(&self) -> Option<String> {
        None
    }

    /// What is allowed, and probably not meant.
    fn warning(&self) -> Option<Warning> {
        None
    }

    /// Its SQL, if the policy has written some.
    fn expression(&self) -> Option<&Expression> {
        None
    }
}

/// A rule with its place in the document.
pub struct ListedRule<'a> {
    /// The key of its list, such as `mask`.
    pub key: &'static str,
    pub(crate) kind: &'static RuleKind,
    pub(crate) index: usize,
    /// The rule itself.
    pub rule: &'a dyn ColumnRule,
}

/// Makes a rule that is a column's name alone, or that name with `ifMissing`.
macro_rules! named_column {
    ($(#[doc = $doc:literal])* $name:ident) => {
        $(#[doc = $doc])*
        #[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
        #[serde(rename_all = "camelCase", from = "super::NameOrRule")]
        pub struct $name {
            /// The column.
            pub column: String,
            /// What to do when a table has no such column.
            pub if_missing: super::IfMissing,
        }

        impl From<super::NameOrRule> for $name {
            fn from(form: super::NameOrRule) -> Self {
                match form {
                    super::NameOrRule::Name(column) => Self { column, if_missing: super::IfMissing::default() },
                    super::NameOrRule::Rule(rule) => Self { column: rule.column, if_missing: rule.if_missing },
                }
            }
        }

        impl super::Decode for $name {
            fn decode(node: &super::Node, decoder: &mut super::Decoder<'_>) -> Self {
                Self::from(match node.value {
                    $crate::yaml::tree::Value::Scalar(_) => super::NameOrRule::Name(String::decode(node, decoder)),
                    _ => super::NameOrRule::Rule(super::NamedColumn::decode(node, decoder)),
                })
            }

            fn blank() -> Self {
                Self::from(super::NameOrRule::Name(String::new()))
            }
        }
    };
}
use named_column;

/// A column's name, alone or with what to do when it is missing.
#[derive(Deserialize, JsonSchema)]
#[serde(untagged)]
enum NameOrRule {
    /// The column's name in the source.
    Name(String),
    /// The column, and what to do when a table has no such column.
    Rule(NamedColumn),
}

super::yaml::keys::keys! {
    /// A column that a rule names.
    NamedColumn {
        required {
            /// Its name in the source.
            "column" as "Column" => column: String,
        }
        defaults {
            /// What to do when a table has no such column.
            "ifMissing" as "If the column is missing" => if_missing: IfMissing,
        }
    }
}

choice! {
    /** What to do when a table lacks a column that a rule names. */
    IfMissing {
        /** The table is not migrated; its plan says why. */
        Refuse = "refuse",
        /** The rule does nothing for this table; its plan says so. */
        Skip = "skip",
    } default Refuse
}

choice! {
    /** What to do when a table has the column that a rule adds. */
    IfExists {
        /** The table is not migrated; its plan says why. */
        Refuse = "refuse",
        /** The table's own column stays as it is; its plan says so. */
        Skip = "skip",
    } default Refuse
}

/// A type that a target column can have.
fn target_type(node: &Node, decoder: &mut Decoder<'_>) -> DataType {
    let data_type = DataType::decode(node, decoder);
    if !data_type.is_target_type() {
        let hint = match data_type {
            DataType::TinyInt | DataType::SmallInt => Some("use int".to_owned()),
            DataType::Char { .. } | DataType::Varchar { .. } => Some("use string".to_owned()),
            _ => None,
        };
        decoder.report(node.at, PolicyCode::PolicyBadType, format!("Iceberg has no type {data_type}"), hint);
    }
    data_type
}

fn prose(node: &Node, decoder: &mut Decoder<'_>) -> String {
    decoder.parse(node, PolicyCode::PolicyOutOfRange, names::prose).unwrap_or_default()
}
