//! The fixes of common causes. They go by a problem's kind, and the verifier checks each of them.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use skein_expr::{Expression, Kind};
use skein_ledger::proposals::ProposalEffect;
use skein_model::data_plane::Failure;
use skein_model::partitioning::Transform;
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::shown::number;
use skein_model::source::SourceColumn;
use skein_model::text::sql::quote_identifier;
use skein_model::types::DataType;
use skein_policy::{IfMissing, Policy, PolicyEdit, RowCheck, SchemaRules, Tolerance};

use super::keys::{self, RemovedRows};
use super::risks::Loss;
use crate::Workbench;
use crate::values::{cast_of, find, free_name, is_time, same_name};
use crate::verify::{self, Focus, Obstacle, Sample, Setback};

/// Tolerances that are proposed, so that tables with like counts share a proposal.
const PERCENTS: [f64; 9] = [0.01, 0.1, 1.0, 2.0, 5.0, 10.0, 20.0, 50.0, 100.0];
/// With more broken rows than this percentage the rule is at fault, and not the rows.
pub(super) const FEW_PERCENT: f64 = 5.0;

/// The answer to one problem.
pub(super) enum Cure {
    Edit(Box<Fix>),
    /// The likely cause is known, and only a person can decide.
    Ask {
        cause: String,
        next: String,
    },
}

impl From<Fix> for Cure {
    fn from(fix: Fix) -> Self {
        Self::Edit(Box::new(fix))
    }
}

/// One edit and the reason for it.
#[derive(Debug)]
pub(super) struct Fix {
    /// A later fix of the same subject takes its place.
    pub(super) subject: String,
    pub(super) edit: PolicyEdit,
    pub(super) finding: String,
    pub(super) doubts: Vec<String>,
    pub(super) loss: Option<Loss>,
    /// An effect that the edit alone does not show.
    pub(super) least_effect: Option<ProposalEffect>,
    /// A condition that every sampled row must meet afterwards.
    pub(super) proof: Option<RowCheck>,
    /// A sample with the rows that do not meet it now.
    pub(super) sample: Option<Sample>,
}

impl Fix {
    pub(super) fn new(edit: PolicyEdit, finding: impl Into<String>) -> Self {
        Self {
            subject: edit.to_string(),
            edit,
            finding: finding.into(),
            doubts: Vec::new(),
            loss: None,
            least_effect: None,
            proof: None,
            sample: None,
        }
    }

    pub(super) fn unless(mut self, doubt: impl Into<String>) -> Self {
        self.doubts.push(doubt.into());
        self
    }

    fn tolerate(of: Tolerance, percent: f64, finding: String) -> Self {
        let percent = PERCENTS.into_iter().find(|step| *step > percent).unwrap_or(100.0).to_string();
        Self { subject: format!("{of:?}"), ..Self::new(PolicyEdit::Tolerate { of, percent }, finding) }
    }
}

/// What has been seen of a table under the fixes so far.
pub(super) struct Evidence<'a> {
    pub(super) bench: &'a dyn Workbench,
    /// The policy without any fix.
    pub(super) policy: &'a Policy,
    pub(super) focus: Focus,
    /// The rows from which notations are told.
    pub(super) seen: Option<Sample>,
}

/// A sample, or none if the table has no plan even so.
pub(super) fn sampled(outcome: Result<Sample, Setback>) -> Result<Option<Sample>, Failure> {
    match outcome {
        Ok(sample) => Ok(Some(sample)),
        Err(Setback::Obstacle(obstacle)) => Ok(obstacle.sample),
        Err(Setback::Away(failure)) => Err(failure),
    }
}

impl<'a> Evidence<'a> {
    pub(super) fn new(bench: &'a dyn Workbench, policy: &'a Policy, focus: Focus) -> Self {
        Self { bench, policy, focus, seen: None }
    }

    pub(super) fn rules(&self) -> Cow<'a, SchemaRules> {
        self.policy.spec.schema_of(&self.focus.table)
    }

    /// The fix for a problem that plan or sample show.
    pub(super) async fn fix(
        &mut self,
        obstacle: &Obstacle,
        fixes: &BTreeMap<String, Fix>,
    ) -> Result<Option<Cure>, Failure> {
        let Obstacle { problem, columns, sample } = obstacle;
        let fix = match (problem.code, sample) {
            (Code::CastFailed, Some(sample)) => rejects(sample).or_else(|| self.give_up(sample)),
            // A fix's own proof is no check of the policy.
            (Code::CheckFailed | Code::ExpressionFailed, Some(sample)) if fixes.values().all(|fix| fix.proof.is_none()) => rejects(sample),
            (Code::ColumnMissing, _) => return self.missing(problem, columns).await,
            (Code::ColumnExists, _) => self.existing(problem, columns),
            (Code::RuleInapplicable, _) => self.no_time(problem).await?,
            (Code::PartitionLayout, _) if problem.kind() == Some(ProblemKind::Subfolder) => Some(
                Fix::new(PolicyEdit::Subfolders {}, "it has folders that are no partitions")
                    .unless("the files in these folders are taken for rows of the table; Hive on Tez shows them, and other engines do not"),
            ),
            _ => None,
        };
        Ok(fix.map(Cure::from))
    }

    /// A column that must be a date, to be cast or partitioned by, and is a string or a number.
    async fn no_time(&mut self, problem: &Problem) -> Result<Option<Fix>, Failure> {
        let rules = self.rules();
        let (cast, partitioned) = match problem.kind() {
            Some(ProblemKind::RuleDoesNotFit { rule, column }) if rule == "cast" => (cast_of(&rules, &column), None),
            Some(ProblemKind::TransformDoesNotFit { transform, column }) => {
                (None, transform.parse::<Transform>().ok().map(|transform| (transform, column)))
            }
            _ => return Ok(None),
        };
        let (name, wanted) = match (cast, &partitioned) {
            (Some(rule), _) if is_time(&rule.data_type) => (rule.column.as_str(), rule.data_type.clone()),
            (_, Some((Transform::Year | Transform::Month | Transform::Day, name))) => (name.as_str(), DataType::Date),
            (_, Some((Transform::Hour, name))) => (name.as_str(), DataType::Timestamp),
            _ => return Ok(None),
        };
        let name = rules
            .rename
            .iter()
            .find(|rule| cast.is_none() && same_name(&rule.to, name))
            .map_or(name, |rule| &rule.from);
        let Some(sample) = sampled(verify::raw_sample(self.bench, self.policy, &self.focus).await)? else {
            return Ok(None);
        };
        let Some(column) = find(sample.columns(), name) else { return Ok(None) };
        self.read(&sample, column, &wanted).await
    }

    fn existing(&self, problem: &Problem, columns: &[SourceColumn]) -> Option<Fix> {
        let column = match problem.kind()? {
            ProblemKind::AddedColumnExists { column } => {
                let finding = format!("it has a column {column} already, whose values stay");
                return Some(Fix::new(PolicyEdit::Skip { rule: "add".to_owned(), column }, finding));
            }
            ProblemKind::DuplicateColumn { column } => find(columns, &column)?.name.clone(),
            _ => return None,
        };
        let (to, finding) = (
            free_name(columns, &format!("{column}_source")),
            format!("it has a column {column}, and a rule gives that name to another"),
        );
        let rules = self.rules();
        let doubt = rules.rename.iter().find(|rule| same_name(&rule.to, &column)).map(|rule| {
            let old = &rule.from;
            format!(
                "{column} gets only the values of {old}. If the source has renamed {old} to {column}, dismiss this, compute {column} as coalesce({column}, {old}), and drop {old}"
            )
        });
        Some(Fix { doubts: Vec::from_iter(doubt), ..Fix::new(PolicyEdit::Rename { column, to }, finding) })
    }

    /// The fix for a tolerance that the whole table exceeds.
    pub(super) async fn fix_by_counts(&self, problem: &Problem, sample: &Sample) -> Result<Option<Cure>, Failure> {
        let target = |name: &str| sample.plan.target.columns.iter().find(|column| column.name == name);
        let (of, column, share, count) = match problem.kind() {
            // Nulls in every column are no cure for a wrong separator, and the problem names the right one.
            Some(ProblemKind::OnlyNulls { column, has_other_separator: false }) => {
                return Ok(target(&column).and_then(|column| column.origin.source_column()).map(allow_nulls));
            }
            Some(ProblemKind::NullKeys) => {
                return Ok(keys::keep_null_keys(self.policy, &sample.widened(self.bench).await?));
            }
            Some(ProblemKind::ToleranceExceeded { tolerance, column, percent, count }) => {
                (tolerance, column.as_deref().and_then(target), percent, count)
            }
            _ => return Ok(None),
        };
        let Ok(percent) = share.parse::<f64>() else { return Ok(None) };
        let what = match of {
            Tolerance::Removed => "count as duplicates",
            Tolerance::Filtered => "are removed by the filter",
            Tolerance::Rejected => "break a rule",
            Tolerance::InvalidUtf8 => {
                let tolerate = Fix::tolerate(of, percent, format!("{share} % ({count} strings) are not UTF-8"));
                let Some(column) = column else { return Ok(Some(tolerate.into())) };
                return Ok(Some(self.encoding(&column.name, &tolerate.finding).await?.unwrap_or(tolerate).into()));
            }
        };
        let rows = if count == 1 { "1 row".to_owned() } else { format!("{count} rows") };
        let lost = format!("{rows} ({percent} %)");
        let which = match (of, &self.policy.spec.filter) {
            (Tolerance::Filtered, Some(filter)) => format!("those for which {} is not true", filter.source()),
            _ => format!("those that {what}"),
        };
        let tolerate = Fix::tolerate(of, percent, format!("{lost} that {what}"));
        let tolerate = Fix { loss: Some(Loss { what: lost, which }), ..tolerate };
        Ok(Some(match of {
            Tolerance::Removed => {
                let removed = RemovedRows { count, percent };
                keys::examine(self.policy, &sample.widened(self.bench).await?, removed, tolerate)
            }
            _ => tolerate.into(),
        }))
    }

    /// Single unreadable bytes among Latin letters are those of a Western European code page.
    async fn encoding(&self, column: &str, finding: &str) -> Result<Option<Fix>, Failure> {
        const UNREADABLE: char = char::REPLACEMENT_CHARACTER;
        let Ok(sql) = Expression::parse(&format!("instr({}, '{UNREADABLE}') = 0", quote_identifier(column)), Kind::Row)
        else {
            return Ok(None);
        };
        let (proof, mut probing) =
            (RowCheck { sql, name: Some("readable".to_owned()), if_missing: IfMissing::Skip }, self.policy.clone());
        probing.spec.validate.rows = vec![proof.clone()];
        let Some(sample) = sampled(verify::check(self.bench, Arc::new(probing), &self.focus).await)? else {
            return Ok(None);
        };
        let text: String = sample
            .result
            .rows
            .iter()
            .flat_map(|row| row.before.iter().flatten())
            .filter(|value| !value.is_ascii())
            .cloned()
            .collect();
        let (unreadable, letters) =
            (text.matches(UNREADABLE).count(), text.chars().filter(char::is_ascii_alphabetic).count());
        // Any other character was read as UTF-8, and another encoding would ruin it.
        let is_western =
            unreadable > 0 && unreadable <= letters && text.chars().all(|c| c.is_ascii() || c == UNREADABLE);
        let fix = Fix::new(
            PolicyEdit::Encoding { name: "windows-1252".to_owned() },
            format!("{finding}, and the unreadable bytes are single ones among Latin letters"),
        );
        let fix = fix.unless("another code page, such as windows-1250, gives other letters: read the sample rows");
        Ok(is_western.then_some(Fix { proof: Some(proof), sample: Some(sample), ..fix }))
    }
}

fn allow_nulls(column: &str) -> Cure {
    let fix = Fix::new(
        PolicyEdit::AllowNulls { column: column.to_owned() },
        format!("no value of {column} in the files fits its type, so Hive shows only nulls"),
    );
    let doubt =
        "the values stay in the source's files alone; to migrate them, correct the type where the table is described";
    fix.unless(doubt).into()
}

/// A table of rejects, if few rows break a rule.
fn rejects(sample: &Sample) -> Option<Fix> {
    let (percent, result) = (sample.broken_percent(), &sample.result);
    let finding = format!("{} of {} rows break a rule", number(result.broken), number(result.read));
    (percent <= FEW_PERCENT).then(|| Fix::tolerate(Tolerance::Rejected, percent, finding))
}
