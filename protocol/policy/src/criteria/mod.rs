//! What must hold before a table is published, who approves, and how much may be used.
//!
//! Holds: [`Validate`], [`Approval`], [`Run`]. Not here: the judgement of evidence (`evidence`).

mod column_glob;
mod rows;

use skein_expr::{Expression, Kind};
use skein_model::ids::PolicyName;
use skein_model::loss::{LossAnswer, LossKind, UnknownLoss};

use super::error::PolicyCode;
use super::quantity::{MemorySize, Percent};
use super::rules::IfMissing;
use super::witness::Witness;
use super::yaml::decode::{BadText, Decode, Decoder, distinct};
use super::yaml::names;
use super::yaml::section::section;
use super::yaml::tree::{Node, Value};
use super::yaml::values::choice;
pub use column_glob::ColumnGlob;
pub use rows::{Example, Rejects, RowCheck};

/// Highest priority.
const MAX_PRIORITY: u8 = 100;
/// Most approvals that a policy may want of a plan: more people than that review nothing together.
pub const MAX_APPROVALS: u8 = 10;
/// Most batches of one policy at once: more than the slots of any fleet.
const MAX_PARALLEL: u32 = 10_000;
/// Most attempts at a batch. The pauses between them grow to five minutes, so this is more than a working day.
const MAX_ATTEMPTS: u32 = 100;
/// Most policies that a policy waits for: more than a person keeps in mind.
const MAX_AFTER: usize = 100;

section! {
    /// The checks. Any difference pauses the migration, and nothing is published.
    #[serde(default)]
    pub struct Validate: Default {
        /// Comparisons after each batch. An empty list leaves everything to the end.
        each_batch: Vec<BatchComparison> = set().unwrap_or_else(each_batch),
        /// Comparisons of the whole table before it is published; `count` is always among them.
        at_end as "final": Vec<FinalComparison> = with(final_comparisons).unwrap_or_else(at_end),
        /// SQL checks of the whole target table before it is published.
        checks: Vec<Check> = or_default(),
        /// Conditions on each row. A row that breaks one stops the table, or is rejected.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        rows: Vec<RowCheck> = or_default(),
        /// Limits on how much data may be removed or changed. Exceeding one pauses the migration.
        tolerances: Tolerances = or_default(),
        /// The reaction to a difference.
        on_difference: OnDifference = or_default(),
        /// Makes your own Hive or Spark compute the same figures over the source before a table is published. It needs
        /// `checksum` in `eachBatch`.
        witness: Option<Witness> = optional(),
        /// The reaction to a partition that is unlike its table's history; `report` by default.
        anomalies: Option<AnomalyMode> = optional(),
    }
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

section! {
    /// An SQL check of the whole target table.
    pub struct Check {
        /// Its name in reports; by default its position.
        name: Option<String> = parsed(PolicyCode::PolicyBadName, names::label_value),
        /// A boolean expression over aggregates of the target's columns. It must be true; false and null pause the migration.
        sql: Expression = required(),
        /// The behaviour if a target lacks one of the columns.
        #[serde(default)]
        if_missing: IfMissing = or_default(),
    }
}

impl Check {
    /// Its name in reports, when it is number `index` (from 0) of its policy.
    #[must_use]
    pub fn label(&self, index: usize) -> String {
        self.name.clone().unwrap_or_else(|| format!("checks[{index}]"))
    }
}

section! {
    /// Limits on removed rows. Exceeding one pauses the migration.
    #[serde(default)]
    pub struct Tolerances: Default {
        /// The share of rows that the `clean` rules may remove, out of the rows that reach them; no limit by default.
        removed_rows_percent: Option<Percent> = optional(),
        /// The share of the source's rows that the filter may remove. By default it must keep at least one row; 100 allows
        /// an empty result.
        filtered_rows_percent: Option<Percent> = optional(),
        /// Columns that may become all null because none of their values fits the column's type. Any other such column
        /// pauses the migration, since the usual cause is a wrong type in the table's definition.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        only_nulls: Vec<ColumnGlob> = set().unwrap_or_default(),
        /// The share of a column's values that may contain invalid bytes, which become U+FFFD. Setting it accepts that loss.
        invalid_utf8_percent: Option<Percent> = optional(),
        /// Whether `clean` and an upsert may compare values that reading has changed, such as timestamps that lost their nanoseconds,
        /// and may treat nulls in a key as equal.
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        changed_keys: bool = or_default(),
    }
}

choice! {
    /** What to do when something differs. */
    OnDifference {
        /** The migration stops with the first differing batch and column; nothing is published. */
        Pause = "pause",
    } default Pause
}

section! {
    /// The approvals that a plan needs.
    #[derive(Copy)]
    #[serde(default)]
    pub struct Approval: Default {
        /// Whether a person must approve each plan. If not, plans are approved as they are made, in the policy's name.
        required: bool = or(true),
        /// The people who may approve.
        by: Approver = or_default(),
        /// How many people must approve a plan; by default 1.
        #[serde(skip_serializing_if = "is_one")]
        #[schemars(range(min = 1, max = MAX_APPROVALS))]
        count: u8 = within(1..=MAX_APPROVALS).unwrap_or(1),
        /// Whether the person who applied the policy is barred from approving its plans.
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        not_by_submitter: bool = or_default(),
        /// A round or a first load waits for an approval, even with `required: false`, if it leaves a table with more than
        /// this share of its rows gone since the last approval; by default 10. An append waits before it removes any row, and
        /// a round of `replacePartitions` before it displaces any. 100 allows all of that.
        max_removed_percent: Option<Percent> = optional(),
    }
}

impl Approval {
    /// `maxRemovedPercent`, or its default.
    #[must_use]
    pub fn removal_limit(&self) -> Percent {
        self.max_removed_percent.unwrap_or_else(|| Percent::try_from(10.0).expect("it is a percentage"))
    }
}

fn is_one(count: &u8) -> bool {
    *count == 1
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

section! {
    /// The policy's priority, and its limits on resources.
    #[serde(default)]
    pub struct Run: Default {
        /// Migrations with a higher number go first.
        #[schemars(range(min = 0, max = MAX_PRIORITY))]
        priority: u8 = within(0..=MAX_PRIORITY).unwrap_or(50),
        /// Up to 100 policies that must finish first. Plans are made and approved meanwhile, and the first batch runs when
        /// every table of those policies is published or cancelled.
        #[schemars(length(max = MAX_AFTER))]
        after: Vec<PolicyName> = with(after).unwrap_or_default(),
        /// The most batches of this policy that run at once in the whole fleet; by default the number of slots.
        #[schemars(range(min = 1, max = MAX_PARALLEL))]
        max_parallel: Option<u32> = within(1..=MAX_PARALLEL),
        /// How often a batch is tried before its migration is quarantined. Outages do not count.
        #[schemars(range(min = 1, max = MAX_ATTEMPTS))]
        attempts: u32 = within(1..=MAX_ATTEMPTS).unwrap_or(5),
        /// The most working memory of a batch, at least 16MiB. It can lower the node's `batchMemory`, but not raise it.
        memory: Option<MemorySize> = optional(),
    }
}

fn final_comparisons(node: &Node, decoder: &mut Decoder<'_>) -> Vec<FinalComparison> {
    let list: Vec<FinalComparison> = distinct(node, decoder);
    // Broken items are read as `count`, so nothing is said twice.
    if matches!(node.value, Value::List(_)) && !list.contains(&FinalComparison::Count) {
        let message = "`count` is missing: no table is published uncounted";
        decoder.report(node.at, PolicyCode::PolicyOutOfRange, message, None);
    }
    list
}

/// Stands in for a check that could not be read.
fn always() -> Expression {
    Expression::parse("count(*) >= 0", Kind::Aggregate).expect("the text is an expression of the allowed kind")
}

/// An expression is that of a check, unless its key has a reader of its own.
impl Decode for Expression {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        decoder.predicate(node, Kind::Aggregate).unwrap_or_else(always)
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

/// Names of other policies, each once.
fn after(node: &Node, decoder: &mut Decoder<'_>) -> Vec<PolicyName> {
    let names: Vec<PolicyName> = distinct(node, decoder);
    if names.len() > MAX_AFTER {
        let message = format!("{} policies are named; {MAX_AFTER} are allowed", names.len());
        decoder.report(node.at, PolicyCode::PolicyOutOfRange, message, None);
    }
    names
}
