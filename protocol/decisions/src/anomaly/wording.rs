//! Findings in words.

use skein_ledger::cause::anomaly::{cause, is_time, subject};
use skein_model::anomaly::{MIN_HISTORY, Signal, Statistic};
use skein_model::plan::Plan;
use skein_model::shown;

/// A signal in one sentence, with its figures.
#[must_use]
pub fn sentence(partition: &str, signal: &Signal) -> String {
    let Signal { pattern, value, low, high, lasts, .. } = signal;
    let shown = |digits| [value, low, high].map(|one| figure(pattern.statistic, *one, digits));
    // As few digits as tell the value from the usual ones.
    let [value, low, high] =
        (3..7).map(shown).find(|[value, low, high]| value != low && value != high).unwrap_or_else(|| shown(7));
    let usual = if low == high { low } else { format!("{low} to {high}") };
    let lasts = match lasts {
        0 => String::new(),
        1 => "; the next partition is alike".to_owned(),
        lasts => format!("; the next {lasts} partitions are alike"),
    };
    let finding = match (pattern.statistic, &signal.repeats) {
        (_, Some(earlier)) => format!("its {value} rows repeat those of {earlier}"),
        (Statistic::Missing, _) => format!("it is missing or empty; the partitions around it have {usual} rows"),
        _ => format!("{} is {value}; comparable days have {usual}", subject(pattern)),
    };
    format!("{partition}: {finding}{lasts}")
}

/// A signal for the ledger and its alerts, without the figures of a column: it may get a mask later.
pub(super) fn stored_sentence(partition: &str, signal: &Signal) -> String {
    if signal.pattern.column.is_none() {
        return sentence(partition, signal);
    }
    let mut finding = cause(&signal.pattern);
    finding[..1].make_ascii_lowercase();
    format!("{partition}: {finding}")
}

/// How many partitions were scored, and why others were not. `open` are the findings that are not expected.
#[must_use]
pub fn summary(plan: Option<&Plan>, counts: Option<(u64, u64)>, open: u64) -> String {
    let history = format!("{} partitions of one series", MIN_HISTORY + 1);
    match counts {
        Some((scored @ 1.., unscored)) => {
            let found = if open == 0 { "None".to_owned() } else { shown::number(open) };
            let verb = if open > 1 { "are" } else { "is" };
            let rest = Some(unscored).filter(|count| *count > 0).map(|count| {
                format!(" Not scored, for want of a date or of history, or for their age: {}.", shown::number(count))
            });
            format!(
                "{found} of {} scored partitions {verb} unlike the table's history.{}",
                shown::number(scored),
                rest.unwrap_or_default()
            )
        }
        _ => match plan.map(|plan| (plan.anomalies, plan.dated_partitions.unwrap_or_else(|| plan.periods().count()))) {
            None | Some((Some(_), _)) if counts.is_none() => {
                "Not scored yet: that is part of its validation.".to_owned()
            }
            Some((None, 0)) => "Not scored: the source has no partition key that is a date.".to_owned(),
            Some((None, dated)) if dated > MIN_HISTORY => {
                "Not scored: its policy has validate.anomalies: off, or an earlier release planned it.".to_owned()
            }
            _ => format!("Not scored: there is too little history. It takes {history}."),
        },
    }
}

fn figure(statistic: Statistic, value: f64, digits: i32) -> String {
    use Statistic::{Commonest, Empty, Garbled, LowerCase, Negative, NonAscii, Nulls, UpperCase, UsualValue, Zeros};
    match statistic {
        Nulls | Zeros | Empty | Commonest | NonAscii | Garbled | Negative | UpperCase | LowerCase | UsualValue => {
            format!("{} %", number(value * 100.0, digits))
        }
        _ if is_time(statistic) => {
            let minutes = (value * 60.0).round() as i64;
            let clock = format!("{:02}:{:02}", minutes.rem_euclid(1440) / 60, minutes.rem_euclid(60));
            match minutes.div_euclid(1440) {
                0 => clock,
                1 => format!("{clock} of the next day"),
                -1 => format!("{clock} of the day before"),
                days => format!(
                    "{} days {}",
                    shown::number(days.unsigned_abs()),
                    if days < 0 { "earlier" } else { "later" }
                ),
            }
        }
        _ => number(value, digits),
    }
}

/// With at least so many significant digits.
fn number(value: f64, digits: i32) -> String {
    if value != 0.0 && !(1e-6..1e15).contains(&value.abs()) {
        return format!("{value:.*e}", digits as usize - 1);
    }
    let decimals = if value == 0.0 { 0 } else { (digits - 1 - value.abs().log10().floor() as i32).max(0) };
    let text = format!("{:.*}", decimals as usize, value.abs());
    let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
    let whole = whole.parse().map_or_else(|_| whole.to_owned(), shown::number);
    let text = format!("{}{whole}.{}", if value < 0.0 { "-" } else { "" }, fraction.trim_end_matches('0'));
    text.trim_end_matches('.').to_owned()
}
