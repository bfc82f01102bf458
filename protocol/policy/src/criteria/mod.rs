//! What must hold before a table is published, who approves, and how much may be used.
//!
//! Holds: [`Validate`], [`Approval`], [`Run`]. Not here: the judgement of evidence (`evidence`).

mod column_glob;
mod rows;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;
use skein_model::expr::{Expression, Kind};
use skein_model::ids::PolicyName;
use skein_model::loss::{LossAnswer, LossKind, UnknownLoss};

use super::error::PolicyCode;
use super::quantity::{MemorySize, Percent};
use super::rules::IfMissing;
use super::witness::Witness;
use super::yaml::decode::{BadText, Decode, Decoder};
use super::yaml::names;
use super::yaml::tree::{Node, Value};
use super::yaml::values::choice;
pub use column_glob::ColumnGlob;
pub use rows::{Example, Rejects, RowCheck};

/// Highest priority.
pub const MAX_PRIORITY: u8 = 100;
/// Most approvals that a policy may want of a plan: more people than that review nothing together.
pub const MAX_APPROVALS: u8 = 10;
/// Most batches of one policy at once: more than the slots of any fleet.
pub const MAX_PARALLEL: u32 = 10_000;
/// Most attempts at a batch. The pauses between them grow to five minutes, so this is more than a working day.
pub const MAX_ATTEMPTS: u32 = 100;
/// Most policies that a policy waits for: more than a person keeps in mind.
pub const MAX_AFTER: usize = 100;

/// The checks. Any difference pauses the migration, and nothing is published.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Validate {
    /// Comparisons after each batch. An empty list leaves everything to the end.
    #[serde(default = "each_batch")]
    pub each_batch: Vec<BatchComparison>,
    /// Comparisons of the whole table before it is published; `count` is always among them.
    #[serde(default = "at_end", rename = "final")]
    pub at_end: Vec<FinalComparison>,
    /// SQL checks of the whole target table before it is published.
    #[serde(default)]
    pub checks: Vec<Check>,
    /// Conditions on each row. A row that breaks one stops the table, or is rejected.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rows: Vec<RowCheck>,
    /// Limits on how much data may be removed or changed. Exceeding one pauses the migration.
    #[serde(default)]
    pub tolerances: Tolerances,
    /// The reaction to a difference.
    #[serde(default)]
    pub on_difference: OnDifference,
    /// Makes your own Hive or Spark compute the same figures over the source before a table is published. It needs
    /// `checksum` in `eachBatch`.
    pub witness: Option<Witness>,
    /// The reaction to a partition that is unlike its table's history; `report` by default.
    pub anomalies: Option<AnomalyMode>,
}

choice! {
    /** The reaction to a partition that is unlike its table's history. */
    AnomalyMode {
        /** Nothing is profiled or scored. */
        Off = "off",
        /** The finding is shown, and the partition is published. */
        Report = "report",
        /** The table or the round is held until a person decides. */
        Pause = "pause",
    } default Report
}

fn each_batch() -> Vec<BatchComparison> {
    vec![BatchComparison::Count, BatchComparison::Checksum]
}

fn at_end() -> Vec<FinalComparison> {
    vec![FinalComparison::Count, FinalComparison::Checksum, FinalComparison::Nulls, FinalComparison::Spark64]
}

impl Default for Validate {
    fn default() -> Self {
        Self {
            each_batch: each_batch(),
            at_end: at_end(),
            checks: Vec::new(),
            rows: Vec::new(),
            tolerances: Tolerances::default(),
            on_difference: OnDifference::default(),
            witness: None,
            anomalies: None,
        }
    }
}

choice! {
    /** A comparison after each batch. */
    BatchComparison {
        /** Rows read = rows kept + rows removed by each rule; rows kept = rows read back. */
        Count = "count",
        /** The same for checksums over all columns; the staged files are read back. */
        Checksum = "checksum",
    } default Count
}

choice! {
    /** A comparison of the whole table. */
    FinalComparison {
        /** The row counts of the batches, the manifests and the snapshot's summary. */
        Count = "count",
        /** Checksums over all columns, and the content of each staged file. */
        Checksum = "checksum",
        /** The number of nulls in each column. */
        Nulls = "nulls",
        /** The minimum and maximum of each column that can be sorted. */
        MinMax = "minmax",
        /** A checksum that others can compute with Spark on the source; its query is printed in the report. */
        Spark64 = "spark64",
    } default Count
}

/// An SQL check of the whole target table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Check {
    /// Its name in reports; by default its position.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// A boolean expression over aggregates of the target's columns. It must be true; false and null pause the migration.
    pub sql: Expression,
    /// The behaviour if a target lacks one of the columns.
    #[serde(default)]
    pub if_missing: IfMissing,
}

impl Check {
    /// Its name in reports, when it is number `index` (from 0) of its policy.
    #[must_use]
    pub fn label(&self, index: usize) -> String {
        self.name.clone().unwrap_or_else(|| format!("checks[{index}]"))
    }
}

/// Limits on removed rows. Exceeding one pauses the migration.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Tolerances {
    /// The share of rows that the `clean` rules may remove, out of the rows that reach them; no limit by default.
    pub removed_rows_percent: Option<Percent>,
    /// The share of the source's rows that the filter may remove. By default it must keep at least one row; 100 allows
    /// an empty result.
    pub filtered_rows_percent: Option<Percent>,
    /// Columns that may become all null because none of their values fits the column's type. Any other such column
    /// pauses the migration, since the usual cause is a wrong type in the table's definition.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub only_nulls: Vec<ColumnGlob>,
    /// The share of a column's values that may contain invalid bytes, which become U+FFFD. Setting it accepts that loss.
    pub invalid_utf8_percent: Option<Percent>,
    /// Whether `clean` and an upsert may compare values that reading has changed, such as timestamps that lost their nanoseconds,
    /// and may treat nulls in a key as equal.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub changed_keys: bool,
}

choice! {
    /** What to do when something differs. */
    OnDifference {
        /** The migration stops with the first differing batch and column; nothing is published. */
        Pause = "pause",
    } default Pause
}

/// The approvals that a plan needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Approval {
    /// Whether a person must approve each plan. If not, plans are approved as they are made, in the policy's name.
    #[serde(default = "required")]
    pub required: bool,
    /// The people who may approve.
    #[serde(default)]
    pub by: Approver,
    /// How many people must approve a plan; by default 1.
    #[serde(default = "one", skip_serializing_if = "is_one")]
    #[schemars(range(min = 1, max = MAX_APPROVALS))]
    pub count: u8,
    /// Whether the person who applied the policy is barred from approving its plans.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub not_by_submitter: bool,
    /// A round or a first load waits for an approval, even with `required: false`, if it leaves a table with more than
    /// this share of its rows gone since the last approval; by default 10. An append waits before it removes any row, and
    /// a round of `replacePartitions` before it displaces any. 100 allows all of that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_removed_percent: Option<Percent>,
}

impl Approval {
    /// `maxRemovedPercent`, or its default.
    #[must_use]
    pub fn removal_limit(&self) -> Percent {
        self.max_removed_percent.unwrap_or_else(|| Percent::try_from(10.0).expect("it is a percentage"))
    }
}

fn one() -> u8 {
    1
}

fn is_one(count: &u8) -> bool {
    *count == 1
}

fn required() -> bool {
    true
}

impl Default for Approval {
    fn default() -> Self {
        Self { required: true, by: Approver::default(), count: 1, not_by_submitter: false, max_removed_percent: None }
    }
}

choice! {
    /** Who may approve. */
    Approver {
        /** An approver whose token was created for the policy's team, or an administrator. */
        Owner = "owner",
        /** Any approver who can see the policy. */
        Any = "any",
    } default Owner
}

/// The policy's priority, and its limits on resources.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Run {
    /// Migrations with a higher number go first.
    #[serde(default = "priority")]
    #[schemars(range(min = 0, max = MAX_PRIORITY))]
    pub priority: u8,
    /// Up to 100 policies that must finish first. Plans are made and approved meanwhile, and the first batch runs when
    /// every table of those policies is published or cancelled.
    #[serde(default)]
    #[schemars(length(max = MAX_AFTER))]
    pub after: Vec<PolicyName>,
    /// The most batches of this policy that run at once in the whole fleet; by default the number of slots.
    #[schemars(range(min = 1, max = MAX_PARALLEL))]
    pub max_parallel: Option<u32>,
    /// How often a batch is tried before its migration is quarantined. Outages do not count.
    #[serde(default = "attempts")]
    #[schemars(range(min = 1, max = MAX_ATTEMPTS))]
    pub attempts: u32,
    /// The most working memory of a batch, at least 16MiB. It can lower the node's `batchMemory`, but not raise it.
    pub memory: Option<MemorySize>,
}

fn priority() -> u8 {
    50
}

fn attempts() -> u32 {
    5
}

impl Default for Run {
    fn default() -> Self {
        Self { priority: priority(), after: Vec::new(), max_parallel: None, attempts: attempts(), memory: None }
    }
}

impl Decode for Validate {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        decoder.object(node, |fields| {
            let each_batch = fields.set("eachBatch").unwrap_or_else(each_batch);
            let at_end = fields.with("final", |node, decoder| {
                let list: Vec<FinalComparison> = super::yaml::decode::distinct(node, decoder);
                // Broken items are read as `count`, so nothing is said twice.
                let is_list = matches!(node.value, Value::List(_));
                if is_list && !list.contains(&FinalComparison::Count) {
                    let message = "`count` is missing: no table is published uncounted";
                    decoder.report(node.at, PolicyCode::PolicyOutOfRange, message, None);
                }
                list
            });
            Self {
                each_batch,
                at_end: at_end.unwrap_or_else(self::at_end),
                checks: fields.or_default("checks"),
                rows: fields.or_default("rows"),
                tolerances: fields.or_default("tolerances"),
                on_difference: fields.or_default("onDifference"),
                witness: fields.optional("witness"),
                anomalies: fields.optional("anomalies"),
            }
        })
    }
}

impl Decode for Check {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        decoder.object(node, |fields| {
            let name = |node: &Node, decoder: &mut Decoder<'_>| {
                decoder.parse(node, PolicyCode::PolicyBadName, names::label_value)
            };
            let sql = |node: &Node, decoder: &mut Decoder<'_>| {
                decoder.predicate(node, Kind::Aggregate).unwrap_or_else(always)
            };
            Self {
                name: fields.with("name", name).flatten(),
                sql: fields.with("sql", sql).unwrap_or_else(|| fields.required("sql")),
                if_missing: fields.or_default("ifMissing"),
            }
        })
    }
}

/// Stands in for a check that could not be read.
fn always() -> Expression {
    Expression::parse("count(*) >= 0", Kind::Aggregate).expect("the text is an expression of the allowed kind")
}

/// Checks read their expression themselves; this is what stands in where it is missing.
impl Decode for Expression {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        decoder.predicate(node, Kind::Aggregate).unwrap_or_else(always)
    }
}

impl Decode for Tolerances {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        decoder.object(node, |fields| Self {
            removed_rows_percent: fields.optional("removedRowsPercent"),
            filtered_rows_percent: fields.optional("filteredRowsPercent"),
            only_nulls: fields.set("onlyNulls").unwrap_or_default(),
            invalid_utf8_percent: fields.optional("invalidUtf8Percent"),
            changed_keys: fields.optional("changedKeys").unwrap_or_default(),
        })
    }
}

impl Decode for LossAnswer {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        let parse = |text: &str| text.parse().map_err(|error: UnknownLoss| BadText::new(error.to_string()));
        decoder
            .parse(node, PolicyCode::PolicyBadName, parse)
            .unwrap_or(Self { kind: LossKind::NulledValues, percent: None })
    }
}

impl Decode for Approval {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        decoder.object(node, |fields| Self {
            required: fields.or("required", true),
            by: fields.or_default("by"),
            count: fields.within("count", 1..=MAX_APPROVALS).unwrap_or_else(one),
            not_by_submitter: fields.or_default("notBySubmitter"),
            max_removed_percent: fields.optional("maxRemovedPercent"),
        })
    }
}

/// Names of other policies, each once.
fn after(node: &Node, decoder: &mut Decoder<'_>) -> Vec<PolicyName> {
    let names: Vec<PolicyName> = super::yaml::decode::distinct(node, decoder);
    if names.len() > MAX_AFTER {
        let message = format!("{} policies are named; {MAX_AFTER} are allowed", names.len());
        decoder.report(node.at, PolicyCode::PolicyOutOfRange, message, None);
    }
    names
}

impl Decode for Run {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        decoder.object(node, |fields| Self {
            priority: fields.within("priority", 0..=MAX_PRIORITY).unwrap_or_else(priority),
            after: fields.with("after", after).unwrap_or_default(),
            max_parallel: fields.within("maxParallel", 1..=MAX_PARALLEL),
            attempts: fields.within("attempts", 1..=MAX_ATTEMPTS).unwrap_or_else(attempts),
            memory: fields.optional("memory"),
        })
    }
}
