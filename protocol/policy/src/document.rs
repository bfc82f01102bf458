//! The policy document as types.
//!
//! Holds: [`Policy`], [`Metadata`], [`Spec`]. The parts of the specification have modules of their own.
//! The documentation of types and fields becomes the JSON Schema's.

use std::borrow::Cow;
use std::collections::BTreeMap;

use skein_expr::Expression;
use skein_model::ids::{PolicyName, TableName};
use skein_model::loss::LossAnswer;
use skein_model::plan::PlanSource;
use skein_model::problem::{Code, Problem};
use skein_model::source::{ReadOptions, RuleInputs, SourceFormat, SparkReading};

use super::clean::CleanRule;
use super::criteria::{Approval, Example, Rejects, Run, Validate};
use super::error::{Path, PolicyCode};
use super::follow::Follow;
use super::follow::finish::ReadinessKey;
use super::rules::{CharRule, Exception, SchemaRules};
use super::selection::Source;
use super::target::Target;
use super::yaml::names;
use super::yaml::scalar::Meaning;
use super::yaml::section::section;
use super::yaml::tree::{Node, Value};
use super::yaml::values::choice;
use crate::spark::SparkEngine;

section! {
    /// How a set of tables is migrated.
    pub struct Policy {
        /// The version of the document's format.
        api_version: ApiVersion = required(),
        /// The kind of the document.
        kind: Kind = required(),
        /// The policy's name and owner.
        metadata: Metadata = required(),
        /// The policy's source, target, rules and checks.
        spec: Spec = required(),
    }
}

impl Policy {
    /// Gives an edit the base that its form or request names. The document's own base counts more, except against 0: a
    /// policy that is meant to be new never replaces one.
    #[must_use]
    pub fn based_on(mut self, version: u32) -> Self {
        if version == 0 || self.metadata.base_version.is_none() {
            self.metadata.base_version = Some(version);
        }
        self
    }
}

choice! {
    /** Version of the document's form. */
    ApiVersion {
        /** The first. */
        V1 = "skein/v1",
    } default V1
}

choice! {
    /** Kind of the document. */
    Kind {
        /** A migration policy. */
        MigrationPolicy = "MigrationPolicy",
    } default MigrationPolicy
}

section! {
    /// The policy's name and owner.
    pub struct Metadata {
        /// The policy's name, which is unique in a fleet: 1 to 63 lower-case letters, digits and inner hyphens.
        #[schemars(with = "String", regex(pattern = r"^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$"))]
        name: PolicyName = required(),
        /// The version on which this edit is based. A document that is fetched from a node has it. The edit is refused if it
        /// would undo a later change, and with 0 if the name is taken. It is not stored.
        #[serde(skip_serializing)]
        base_version: Option<u32> = within(0..=u32::MAX),
        /// The team or person that owns the policy and approves its plans: at most 128 letters, digits and `-_.:/@+`.
        #[schemars(regex(pattern = r"^[A-Za-z0-9][A-Za-z0-9_.:/@+-]{0,127}$"))]
        owner: String = parsed_required(PolicyCode::PolicyBadName, names::owner),
        /// Labels for finding the policy. A key has at most 63 letters, digits and `-_./`. The label `wave` also groups
        /// tables in the progress report.
        #[serde(default)]
        labels: BTreeMap<String, String> = or_default(),
        /// The policy's purpose, in a sentence or two.
        description: Option<String> = parsed(PolicyCode::PolicyOutOfRange, names::prose),
    }
}

section! {
    /// The policy's source, target, rules and checks. Rows are read, pass `filter`, `clean` and `schema`, are written, and pass
    /// `validate`.
    pub struct Spec {
        /// The source connection, and the tables to migrate.
        source: Source = required(),
        /// The target connection, and the names and layout of the new tables.
        target: Target = required(),
        /// How the data is moved.
        #[serde(default)]
        strategy: Strategy = or_default(),
        /// Lets a Spark cluster write the new tables, or export the tables that Skein cannot read. A change of this section
        /// does not copy published tables again. An exported table needs Spark for every later round and full verification.
        spark: Option<super::SparkEngine> = optional(),
        /// Rules that change columns. They all apply at once and use the source's column names, so a cast of a renamed
        /// column uses its old name.
        #[serde(default)]
        schema: SchemaRules = or_default(),
        /// Gives some tables different column rules. Only the first exception that matches a table applies to it, but the table
        /// keeps the masks of `schema` and of the later ones.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        exceptions: Vec<Exception> = or_default(),
        /// Rules that remove duplicates. They run in order, after the filter, and see the source's columns and values.
        #[serde(default)]
        clean: Vec<CleanRule> = or_default(),
        /// A boolean expression over the source's columns, including partition columns. Rows for which it is false or null
        /// are removed. A table that lacks one of the columns is always refused, because skipping the filter would publish
        /// rows that were meant to be kept out.
        filter: Option<Expression> = row_condition(),
        /// Checks that must hold before a table is published.
        #[serde(default)]
        validate: Validate = or_default(),
        /// The kinds of data that the tables may lose in reading: `nulledValues`, `shortenedValues`, `invalidBytes`, `skippedText`,
        /// `missingColumns`, `overriddenValues`, `fileNames` and `leftoverFiles`. A table with any other loss pauses before it is
        /// published. A later round asks again if it loses more than twice the share that its table lost at first. An entry such as
        /// `nulledValues=5%` sets that limit, as a share of one column's values. `unkeyedHashes` allows new masks `with: hash`.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        accept: Vec<LossAnswer> = or_default(),
        /// Writes the rows that break a rule to a separate table. Without this section, such a row stops its migration.
        rejects: Option<Rejects> = optional(),
        /// Tests of the policy's rules, which run when a table is planned. Each has an input row and the expected result.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        examples: Vec<Example> = or_default(),
        /// Keeps published tables in sync with their sources. Without this section, a source must not change until its
        /// table is published.
        follow: Option<Follow> = optional(),
        /// Verifies each published table on a schedule, until its cut-over.
        verify: Option<super::Verify> = optional(),
        /// The repositories of the jobs that use the tables. A change of this section does not copy any table again.
        repositories: Option<super::Repositories> = optional(),
        /// Settings of the cut-over, which moves the writing jobs to the new tables. It needs the same approvals as a plan.
        cutover: Option<super::CutoverRules> = optional(),
        /// The agent's permission to act without a person.
        agent: Option<AgentRules> = optional(),
        /// The approvals that a plan needs.
        #[serde(default)]
        approval: Approval = or_default(),
        /// The policy's priority, and its limits on resources.
        #[serde(default)]
        run: Run = or_default(),
    }
}

impl Spec {
    /// Each set of column rules with its place in the document.
    pub(super) fn schemas(&self) -> impl Iterator<Item = (Path, &SchemaRules)> {
        let exceptions = self.exceptions.iter().enumerate();
        let exceptions =
            exceptions.map(|(index, one)| (Path::of("spec.exceptions").item(index).key("schema"), &one.schema));
        std::iter::once((Path::of("spec.schema"), &self.schema)).chain(exceptions)
    }

    /// What the policy may say and probably does not mean, each with its place.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let all = self.schemas().flat_map(|(at, schema)| {
            schema
                .all()
                .into_iter()
                .filter_map(move |one| Some(format!("{}: {}", at.key(one.key).item(one.index), one.rule.warning()?)))
        });
        all.collect()
    }

    /// How the files of `dataset` are listed and inspected.
    #[must_use]
    pub fn reading_of(&self, dataset: &TableName) -> ReadOptions {
        let schema = self.schema_of(dataset);
        let instants = schema.types.timestamp == super::TimestampRule::TimestampTz;
        let dropped = schema.drop.iter().map(|rule| rule.column.clone()).collect();
        let spark = if self.spark_for(dataset).is_some() { SparkReading::IfUnreadable } else { SparkReading::Never };
        let casts = schema.cast.iter().map(|rule| (rule.column.clone(), rule.data_type.clone())).collect();
        let rules = RuleInputs { rejects_lines: self.rejects.is_some(), casts, ..RuleInputs::default() };
        ReadOptions { instants, spark, dropped, rules, ..self.source.reading_of(dataset) }
    }

    /// Whether its tables take their sources' names at the cut-over.
    #[must_use]
    pub fn renames(&self) -> bool {
        self.cutover.as_ref().is_some_and(|rules| rules.rename)
    }

    /// The column rules that the document has for `dataset`. Only [`Self::schema_of`] adds the masks that it inherits.
    #[must_use]
    pub fn written_schema_of(&self, dataset: &TableName) -> Cow<'_, SchemaRules> {
        let exception = self.exceptions.iter().find(|exception| exception.matches(dataset));
        exception.map_or(Cow::Borrowed(&self.schema), |exception| exception.rules(&self.schema))
    }

    /// Gives extending exceptions those `types` of `spec.schema` that they do not set. Only the document tells a default from a
    /// key that is left out.
    pub(crate) fn inherit_types(&mut self, document: &Node) {
        let general = &self.schema.types;
        for (index, exception) in self.exceptions.iter_mut().enumerate().filter(|(_, one)| one.extends) {
            let path = Path::of("spec.exceptions").item(index).key("schema").key("types");
            let is_unset = |key: &'static str| match &document.locate(&path.key(key)).0.value {
                Value::Scalar(scalar) => scalar.meaning() == Meaning::Null,
                _ => true,
            };
            let own = &mut exception.schema.types;
            if is_unset("char") {
                own.char = general.char;
            }
            if is_unset("tinyint") {
                own.tinyint = general.tinyint;
            }
            if is_unset("smallint") {
                own.smallint = general.smallint;
            }
            if is_unset("timestamp") {
                own.timestamp = general.timestamp;
            }
        }
    }
}

choice! {
    /** How the data is moved. */
    Strategy {
        /** Skein chooses for each table, and the plan gives the reason. */
        Auto = "auto",
        /** Rows are written to new files unchanged. Rules that change rows or columns are refused. */
        Copy = "copy",
        /** Rows pass through the policy's rules. */
        Transform = "transform",
        /** All selected tables with the same target name become one table. */
        Merge = "merge",
        /** The Parquet files stay where they are, and the new table refers to them. `auto` never chooses it. */
        Adopt = "adopt",
        /** Nothing is written: each target exists, and is compared with its source under the rules. */
        Compare = "compare",
    } default Auto
}

super::yaml::keys::keys! {
    /// What the agent may do without a person.
    AgentRules {
        defaults {
            /// The proposals that are accepted at once.
            "accept" as "Accept at once" => accept: AutoAccept,
        }
    }
}

choice! {
    /** The proposals that are accepted at once. */
    AutoAccept {
        /** Every proposal waits for a person. */
        Never = "never",
        /** Fixes of stuck tables that lose no row or value, involve no guess, and do not come from a language model. The table must keep the names, types and partitioning that the policy states. */
        Lossless = "lossless",
    } default Never
}

impl Spec {
    /// Keeps the padding of `char(n)` wherever the `earlier` version of the policy does, and this one does not say.
    ///
    /// Releases up to 0.6 stored that default in every policy. Without this, an unchanged file would be a new version with other rules.
    pub fn inherit_padding(&mut self, earlier: &Self) {
        let inherit = |schema: &mut SchemaRules, before: &SchemaRules| {
            if before.types.char == Some(CharRule::KeepPadding) {
                schema.types.char.get_or_insert(CharRule::KeepPadding);
            }
        };
        inherit(&mut self.schema, &earlier.schema);
        for exception in &mut self.exceptions {
            if let Some(before) = earlier.exceptions.iter().find(|before| before.datasets == exception.datasets) {
                inherit(&mut exception.schema, &before.schema);
            } else if exception.extends {
                inherit(&mut exception.schema, &earlier.schema);
            }
        }
    }

    /// The items of readiness that a cut-over needs: `cutover.require`, or else those whose neglect changes or erases rows.
    ///
    /// A job that nobody has scanned for keeps writing the old table, and the probation notices that. But nothing notices a job
    /// that writes clear values into a masked table, or that overwrites the new table under the old name.
    #[must_use]
    pub fn cutover_gates(&self) -> Vec<ReadinessKey> {
        if let Some(stated) = self.cutover.as_ref().and_then(|rules| rules.require.clone()) {
            return stated;
        }
        let mut gates = vec![ReadinessKey::Views, ReadinessKey::Timestamps, ReadinessKey::External];
        let mut schemas = self.exceptions.iter().map(|exception| &exception.schema).chain([&self.schema]);
        if self.renames() || schemas.any(|schema| !schema.mask.is_empty()) {
            gates.push(ReadinessKey::WritersMoved);
        }
        gates
    }

    /// The Spark that may work on `dataset`. Only an inspection tells whether `only_unreadable` leaves it out.
    #[must_use]
    pub fn spark_for(&self, dataset: &TableName) -> Option<&SparkEngine> {
        let spark = self.spark.as_ref()?;
        (spark.tables.is_empty() || spark.tables.iter().any(|glob| glob.matches(dataset))).then_some(spark)
    }

    /// The problem if Spark has read a published table, and the policy no longer gives it to Spark.
    #[must_use]
    pub fn lack_of_spark(&self, table: &PlanSource) -> Option<Problem> {
        let (SourceFormat::Opaque(format), None) = (&table.format, self.spark_for(&table.dataset)) else { return None };
        let what = "The policy no longer gives the table to Spark";
        let why = format!("Skein cannot read {}", format.what);
        let next = "Set spec.spark for it again; the published rows stay";
        Some(Problem::new(Code::FormatUnsupported, what, why, next).of(&table.dataset))
    }
}
