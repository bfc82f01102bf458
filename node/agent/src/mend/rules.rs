//! The fixes of common causes. They read a problem's words, and the verifier catches whatever they misread.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use skein_protocol::data_plane::Failure;
use skein_protocol::expr::nearest::nearest;
use skein_protocol::expr::{Expression, Kind, quote_identifier};
use skein_protocol::inspection::SourceColumn;
use skein_protocol::ledger::proposals::ProposalEffect;
use skein_protocol::policy::{IfMissing, Policy, PolicyEdit, RowCheck, SchemaRules, Tolerance};
use skein_protocol::problem::{Code, Problem};
use skein_protocol::shown::number;
use skein_protocol::types::DataType;

use crate::Workbench;
use crate::values::{self, Reading, find, free_name, is_time, same_name};
use crate::verify::{self, Focus, Obstacle, Sample, Setback};

/// Tolerances that are proposed, so that tables with like counts share a proposal.
const PERCENTS: [f64; 9] = [0.01, 0.1, 1.0, 2.0, 5.0, 10.0, 20.0, 50.0, 100.0];
/// With more broken rows than this percentage the rule is at fault, and not the rows.
const FEW_PERCENT: f64 = 5.0;

/// One edit and the reason for it.
#[derive(Debug)]
pub(super) struct Fix {
    /// A later fix of the same subject takes its place.
    pub(super) subject: String,
    pub(super) edit: PolicyEdit,
    pub(super) finding: String,
    pub(super) doubt: Option<String>,
    /// An effect that the edit alone does not show.
    pub(super) least_effect: Option<ProposalEffect>,
    /// A condition that every sampled row must meet afterwards.
    pub(super) proof: Option<RowCheck>,
    /// A sample with the rows that do not meet it now.
    pub(super) sample: Option<Sample>,
}

impl Fix {
    fn new(edit: PolicyEdit, finding: impl Into<String>) -> Self {
        Self {
            subject: edit.to_string(),
            edit,
            finding: finding.into(),
            doubt: None,
            least_effect: None,
            proof: None,
            sample: None,
        }
    }

    fn unless(self, doubt: impl Into<String>) -> Self {
        Self { doubt: Some(doubt.into()), ..self }
    }

    fn of_reading(column: &str, reading: Reading, values: usize) -> Self {
        let finding = format!("{} of {values} distinct values of {column} are {}", reading.fitting, reading.what);
        let least_effect = reading.has_markers.then_some(ProposalEffect::Loses);
        Self { subject: column.to_owned(), doubt: reading.doubt, least_effect, ..Self::new(reading.edit, finding) }
    }

    fn tolerate(of: Tolerance, percent: f64, finding: String) -> Self {
        let percent = PERCENTS.into_iter().find(|step| *step > percent).unwrap_or(100.0).to_string();
        Self { subject: format!("{of:?}"), ..Self::new(PolicyEdit::Tolerate { of, percent }, finding) }
    }
}

/// What has been seen of a table under the fixes so far.
pub(super) struct Evidence<'a> {
    bench: &'a dyn Workbench,
    /// The policy without any fix.
    policy: &'a Policy,
    focus: Focus,
    values: BTreeMap<String, BTreeSet<String>>,
}

/// A sample, or none if the table has no plan even so.
fn sampled(outcome: Result<Sample, Setback>) -> Result<Option<Sample>, Failure> {
    match outcome {
        Ok(sample) => Ok(Some(sample)),
        Err(Setback::Obstacle(obstacle)) => Ok(obstacle.sample),
        Err(Setback::Away(failure)) => Err(failure),
    }
}

impl<'a> Evidence<'a> {
    pub(super) fn new(bench: &'a dyn Workbench, policy: &'a Policy, focus: Focus) -> Self {
        Self { bench, policy, focus, values: BTreeMap::new() }
    }

    fn rules(&self) -> Cow<'a, SchemaRules> {
        self.policy.spec.schema_of(&self.focus.table)
    }

    /// The fix for a problem that plan or sample show.
    pub(super) async fn fix(
        &mut self,
        obstacle: &Obstacle,
        fixes: &BTreeMap<String, Fix>,
    ) -> Result<Option<Fix>, Failure> {
        let Obstacle { problem, columns, sample } = obstacle;
        Ok(match (problem.code, sample) {
            (Code::CastFailed, Some(sample)) => self.failed_cast(problem, sample, fixes),
            // A fix's own proof is no check of the policy.
            (Code::CheckFailed | Code::ExpressionFailed, Some(sample)) if fixes.values().all(|fix| fix.proof.is_none()) => rejects(sample),
            (Code::ColumnMissing, _) => self.missing(problem, columns),
            (Code::ColumnExists, _) => self.existing(problem, columns),
            (Code::RuleInapplicable, _) => self.no_time(problem).await?,
            (Code::PartitionLayout, _) if problem.why.contains("a folder within a table") || problem.why.contains("subfolders") => Some(
                Fix::new(PolicyEdit::Subfolders {}, "it has folders that are no partitions")
                    .unless("the files in these folders are taken for rows of the table; Hive on Tez shows them, and other engines do not"),
            ),
            (Code::ColumnAmbiguous, _) => ambiguous(problem, columns, &self.rules()),
            _ => None,
        })
    }

    /// The best reading of all values of a column that any sample has had, and how many these are.
    fn read(&mut self, sample: &Sample, column: &SourceColumn, wanted: &DataType) -> Option<(Reading, usize)> {
        let rules = self.rules();
        let rule = rules.cast.iter().find(|rule| same_name(&rule.column, &column.name));
        let stated = rule.and_then(|rule| rule.format.clone());
        let known = self.values.entry(column.name.clone()).or_default();
        known.extend(sample.values(&column.name).into_iter().map(str::to_owned));
        let all: Vec<&str> = known.iter().map(String::as_str).collect();
        let reading = match wanted {
            DataType::Int | DataType::BigInt | DataType::Float | DataType::Double | DataType::Decimal { .. } => {
                values::as_number(column, &all, wanted)
            }
            _ if is_time(wanted) => values::as_time(column, &all, wanted),
            _ => None,
        };
        let mut reading = reading?;
        let doubts = [
            reading.doubt.take(),
            stated
                .map(|format| format!("the policy states the format {format}, and values in it may be read otherwise")),
            reading.ambiguity.and_then(|ambiguity| ambiguity.doubt(sample, &column.name)),
            (reading.fitting < all.len()).then(|| format!("some values of {} have another notation", column.name)),
        ];
        reading.doubt = doubts.into_iter().flatten().next();
        Some((reading, all.len()))
    }

    fn failed_cast(&mut self, problem: &Problem, sample: &Sample, fixes: &BTreeMap<String, Fix>) -> Option<Fix> {
        let plan = &sample.plan;
        let target =
            plan.target.columns.iter().find(|column| problem.why.starts_with(&format!("column {}: ", column.name)))?;
        let source = target.origin.source_column().and_then(|name| find(&plan.source.columns, name));
        let rules = self.rules();
        let rule = source.and_then(|source| rules.cast.iter().find(|rule| same_name(&rule.column, &source.name)));
        let Some(source) = source.filter(|source| rule.is_some() || fixes.contains_key(&source.name)) else {
            return rejects(sample);
        };
        let (column, wanted) = (source.name.clone(), rule.map_or(&target.data_type, |rule| &rule.data_type));
        let present = fixes.get(&column).map(|fix| fix.edit.clone()).or_else(|| {
            rule.map(|rule| PolicyEdit::Cast {
                column: column.clone(),
                data_type: wanted.to_string(),
                format: rule.format.clone().unwrap_or_default(),
            })
        });
        match self.read(sample, source, wanted).filter(|(reading, _)| Some(&reading.edit) != present.as_ref()) {
            Some((reading, values)) => Some(Fix::of_reading(&column, reading, values)),
            None => rejects(sample).or_else(|| {
                let finding = format!(
                    "{} of {} rows have no {wanted} in {column}",
                    number(sample.result.broken),
                    number(sample.result.read)
                );
                let fix =
                    Fix { subject: column.clone(), ..Fix::new(PolicyEdit::Uncast { column: column.clone() }, finding) };
                rule.map(|_| {
                    fix.unless(format!(
                        "readers get {column} as {}, and not as the {wanted} that the policy wants",
                        source.data_type
                    ))
                })
            }),
        }
    }

    /// A column that must be a date, to be cast or partitioned by, and is a string or a number.
    async fn no_time(&mut self, problem: &Problem) -> Result<Option<Fix>, Failure> {
        let rules = self.rules();
        let cast = rules.cast.iter().find(|rule| same_name(&problem.what, &format!("cast of {}", rule.column)));
        let partitioned = problem.what.strip_prefix("partitioning by ").and_then(|rest| rest.split_once(" of "));
        let (name, wanted) = match (cast, partitioned) {
            (Some(rule), _) if is_time(&rule.data_type) => (rule.column.as_str(), rule.data_type.clone()),
            (_, Some(("year" | "month" | "day", name))) => (name, DataType::Date),
            (_, Some(("hour", name))) => (name, DataType::Timestamp),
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
        let column = find(&sample.plan.source.columns, name);
        let read = column.and_then(|column| Some((column, self.read(&sample, column, &wanted)?)));
        Ok(read.map(|(column, (reading, values))| Fix::of_reading(&column.name, reading, values)))
    }

    fn missing(&self, problem: &Problem, columns: &[SourceColumn]) -> Option<Fix> {
        let validate = &self.policy.spec.validate;
        let checks = validate.checks.iter().enumerate().map(|(index, check)| (check.label(index), &check.sql));
        let mut checks =
            checks.chain(validate.rows.iter().enumerate().map(|(index, check)| (check.label(index), &check.sql)));
        if let Some((label, sql)) = checks.find(|(label, _)| problem.what == format!("check {label}")) {
            return Some(Fix::new(
                PolicyEdit::SkipCheck { sql: sql.source().to_owned() },
                format!("it lacks a column of the check {label}"),
            ));
        }
        if problem.what.starts_with("clean[") {
            return Some(Fix::new(
                PolicyEdit::SkipKeepOne {},
                "it lacks a column of keepOne, and keeps its duplicates",
            ));
        }
        let (rule, column) = problem.what.split_once(" of ")?;
        let (rule, column) = (
            ["rename", "drop", "cast", "describe", "compute", "mask", "order"]
                .into_iter()
                .find(|one| *one == rule)?
                .to_owned(),
            column.to_owned(),
        );
        let finding = format!(
            "it has no column {}",
            if rule == "compute" { format!("from which to compute {column}") } else { column.clone() }
        );
        if let Some(to) = nearest(&column, columns.iter().map(|one| one.name.as_str())).filter(|_| rule != "compute") {
            let doubt = format!("column {to} is taken for {column}, because the names are alike");
            return Some(Fix::new(PolicyEdit::Repoint { rule, column, to: to.to_owned() }, finding).unless(doubt));
        }
        let doubt = match rule.as_str() {
            "drop" | "mask" => {
                Some(format!("if the table has the values of {column} under another name, they are published"))
            }
            "compute" => Some(format!("the new table has no computed column {column}")),
            _ => None,
        };
        Some(Fix { doubt, ..Fix::new(PolicyEdit::Skip { rule, column }, finding) })
    }

    fn existing(&self, problem: &Problem, columns: &[SourceColumn]) -> Option<Fix> {
        if let Some(column) = problem.what.strip_prefix("added column ") {
            let edit = PolicyEdit::Skip { rule: "add".to_owned(), column: column.to_owned() };
            return Some(Fix::new(edit, format!("it has a column {column} already, whose values stay")));
        }
        let column = find(columns, problem.what.strip_prefix("column ")?)?.name.clone();
        let (to, finding) = (
            free_name(columns, &format!("{column}_source")),
            format!("it has a column {column}, and a rule gives that name to another"),
        );
        Some(Fix::new(PolicyEdit::Rename { column, to }, finding))
    }

    /// The fix for a tolerance that the whole table exceeds.
    pub(super) async fn fix_by_counts(&self, problem: &Problem, sample: &Sample) -> Result<Option<Fix>, Failure> {
        // Nulls in every column are no cure for a wrong separator, and the problem names the right one.
        if problem.why.contains(skein_protocol::judge::OTHER_SEPARATOR) {
            return Ok(None);
        }
        let Some((compared, found)) =
            problem.why.rsplit_once(", found ").filter(|_| problem.code == Code::ToleranceExceeded)
        else {
            return Ok(None);
        };
        let column = sample
            .plan
            .target
            .columns
            .iter()
            .find(|column| problem.why.contains(&format!(", column {}: ", column.name)));
        if let Some(column) =
            column.and_then(|column| column.origin.source_column()).filter(|_| problem.why.contains("found only nulls"))
        {
            let fix = Fix::new(
                PolicyEdit::AllowNulls { column: column.to_owned() },
                format!("no value of {column} in the files fits its type, so Hive shows only nulls"),
            );
            return Ok(Some(fix.unless("the values stay in the source's files alone; to migrate them, correct the type where the table is described")));
        }
        let kinds = [
            ("cleaning removes", Tolerance::Removed, "are duplicates"),
            ("the filter removes", Tolerance::Filtered, "are removed by the filter"),
            ("break a rule", Tolerance::Rejected, "break a rule"),
            ("no characters", Tolerance::InvalidUtf8, "are not UTF-8"),
        ];
        let percent = found.split_once(" %").and_then(|(percent, _)| percent.parse::<f64>().ok());
        let Some(((_, of, what), percent)) =
            kinds.into_iter().find(|(words, ..)| compared.contains(words)).zip(percent)
        else {
            return Ok(None);
        };
        let tolerate = Fix::tolerate(of, percent, format!("{found} {what}"));
        match column.filter(|_| of == Tolerance::InvalidUtf8) {
            Some(column) => Ok(Some(self.encoding(&column.name, &tolerate.finding).await?.unwrap_or(tolerate))),
            None => Ok(Some(tolerate)),
        }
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

/// A table of rejects, if few rows break a rule.
fn rejects(sample: &Sample) -> Option<Fix> {
    let (percent, result) = (sample.broken_percent(), &sample.result);
    let finding = format!("{} of {} rows break a rule", number(result.broken), number(result.read));
    (percent <= FEW_PERCENT).then(|| Fix::tolerate(Tolerance::Rejected, percent, finding))
}

fn ambiguous(problem: &Problem, columns: &[SourceColumn], rules: &SchemaRules) -> Option<Fix> {
    let column: String = serde_json::from_str(problem.what.rsplit_once("has several columns called ")?.1).ok()?;
    let (to, finding) = (
        free_name(columns, &column.to_lowercase()),
        format!("its files have {column} and a column that differs from it only in case"),
    );
    let mut withheld = rules.mask.iter().map(|rule| &rule.column).chain(rules.drop.iter().map(|rule| &rule.column));
    let is_withheld = withheld.any(|path| same_name(path.split('.').next().unwrap_or(path), &column));
    let doubt = is_withheld.then(|| format!("the policy masks or drops {column}, and that does not reach {to}"));
    Some(Fix { doubt, ..Fix::new(PolicyEdit::RenameInFiles { column, to }, finding) })
}
