//! Partition projection of Athena and Trino: the table's properties compute its partitions, and the metastore's do not count.

use skein_model::problem::{Code, Problem};
use skein_model::time::civil::{date_parts, days_of};
use skein_model::time::pattern::{TimeLibrary, TimePattern};

use super::TableDescription;
use super::metastore::PlacedPartition;
use super::properties::{Properties, is_true};

/// Most partitions: each is looked for in the store.
const MAX_PARTITIONS: usize = 1_000_000;
const TEMPLATE: &str = "storage.location.template";

/// Whether the table's partitions are projected.
pub(crate) fn is_enabled(table: &TableDescription) -> bool {
    table.properties.get("projection.enabled").is_some_and(|value| is_true(value))
        && !table.partition_columns.columns.is_empty()
}

/// The folder around all projected partitions, if a template places them.
pub(crate) fn common_folder(table: &TableDescription) -> Option<&str> {
    if !is_enabled(table) {
        return None;
    }
    let (fixed, _) = table.properties.get(TEMPLATE)?.split_once("${")?;
    Some(fixed.rsplit_once('/')?.0)
}

/// The partitions of a table at `location` whose partition columns are `keys`; `now` is in seconds since 1970.
pub(crate) fn partitions(
    properties: &Properties,
    keys: &[String],
    location: &str,
    now: i64,
) -> Result<Vec<PlacedPartition>, Problem> {
    expand(properties, keys, location, now).map_err(|why| {
        Problem::new(
            Code::LayoutUnsupported,
            "The table's partition projection cannot be expanded",
            why,
            "Give each partition column a projection with a fixed list of values, or register the partitions and set \
             projection.enabled=false",
        )
    })
}

fn expand(properties: &Properties, keys: &[String], location: &str, now: i64) -> Result<Vec<PlacedPartition>, String> {
    let usual =
        || keys.iter().fold(location.trim_end_matches('/').to_owned(), |path, key| format!("{path}/{key}=${{{key}}}"));
    let mut partitions = vec![(Vec::new(), properties.get(TEMPLATE).cloned().unwrap_or_else(usual))];
    for key in keys {
        let placeholder = format!("${{{key}}}");
        if partitions.first().is_some_and(|(_, template)| !template.contains(&placeholder)) {
            return Err(format!("{TEMPLATE} lacks {placeholder}"));
        }
        let values = ColumnProjection { properties, key }.values(now)?;
        if values.len().saturating_mul(partitions.len()) > MAX_PARTITIONS {
            return Err(format!("it has more than {MAX_PARTITIONS} partitions"));
        }
        let with = |(before, template): &(Vec<Option<String>>, String), value: &String| {
            (before.iter().cloned().chain([Some(value.clone())]).collect(), template.replace(&placeholder, value))
        };
        partitions =
            partitions.iter().flat_map(|partition| values.iter().map(move |value| with(partition, value))).collect();
    }
    Ok(partitions.into_iter().map(|(values, location)| PlacedPartition::at(values, location)).collect())
}

/// The properties `projection.KEY.*`.
struct ColumnProjection<'a> {
    properties: &'a Properties,
    key: &'a str,
}

/// A step between dates.
#[derive(Clone, Copy)]
enum TimeStep {
    Seconds(i64),
    Months(i64),
}

impl ColumnProjection<'_> {
    fn name(&self, setting: &str) -> String {
        format!("projection.{}.{setting}", self.key)
    }

    fn get(&self, setting: &str) -> Option<&str> {
        self.properties.get(&self.name(setting)).map(|value| value.trim())
    }

    fn required(&self, setting: &str) -> Result<&str, String> {
        self.get(setting).ok_or_else(|| format!("{} is missing", self.name(setting)))
    }

    fn invalid(&self, setting: &str) -> String {
        format!("{}={:?} is not valid", self.name(setting), self.get(setting).unwrap_or_default())
    }

    fn positive(&self, setting: &str) -> Result<u16, String> {
        self.get(setting)
            .map_or(Some(1), |text| text.parse().ok().filter(|number| *number > 0))
            .ok_or_else(|| self.invalid(setting))
    }

    fn range(&self, bound: impl Fn(&str) -> Option<i64>) -> Result<(i64, i64), String> {
        let bounds = self.required("range")?.split_once(',');
        bounds
            .and_then(|(first, last)| Some((bound(first.trim())?, bound(last.trim())?)))
            .ok_or_else(|| self.invalid("range"))
    }

    /// At most one more than a table may have.
    fn values(&self, now: i64) -> Result<Vec<String>, String> {
        let mut values: Vec<String> = match self.required("type")?.to_ascii_lowercase().as_str() {
            "enum" => self.required("values")?.split(',').map(|value| value.trim().to_owned()).collect(),
            "integer" => {
                let ((first, last), digits) =
                    (self.range(|text| text.parse().ok())?, usize::from(self.positive("digits")?));
                let numbers = (first..=last).step_by(self.positive("interval")?.into()).take(MAX_PARTITIONS + 1);
                numbers.map(|number| format!("{number:0digits$}")).collect()
            }
            "date" => self.dates(now)?,
            other => return Err(format!("{}={other:?} has no fixed list of values", self.name("type"))),
        };
        values.sort_unstable();
        values.dedup();
        Ok(values)
    }

    fn dates(&self, now: i64) -> Result<Vec<String>, String> {
        let pattern: TimePattern =
            self.required("format")?.parse().map_err(|why| format!("{}: {why}", self.name("format")))?;
        let finest = [('s', "SECONDS"), ('m', "MINUTES"), ('H', "HOURS"), ('d', "DAYS"), ('M', "MONTHS")];
        let usual = finest.into_iter().find(|(letter, _)| pattern.has(*letter)).map_or("YEARS", |(_, unit)| unit);
        let step =
            TimeStep::of(self.get("interval.unit").unwrap_or(usual)).ok_or_else(|| self.invalid("interval.unit"))?;
        let interval = i64::from(self.positive("interval")?);
        let seconds = |text: &str| Some(pattern.parse(text, TimeLibrary::Spark)?.micros / 1_000_000);
        // A relative bound is cut to the pattern's precision.
        let (first, last) =
            self.range(|text| seconds(&relative(text, now).map_or(text.to_owned(), |time| pattern.format(time))))?;
        let times = (0..).map(|count| step.after(first, count * interval)).take_while(|time| *time <= last);
        let values: Vec<String> = times.take(MAX_PARTITIONS + 1).map(|time| pattern.format(time)).collect();
        if values.len() > MAX_PARTITIONS {
            return Err(format!("it has more than {MAX_PARTITIONS} partitions"));
        }
        Ok(values)
    }
}

/// The time of `NOW`, `NOW-3YEARS` or `NOW + 1 DAY`.
fn relative(text: &str, now: i64) -> Option<i64> {
    let text = text.to_ascii_uppercase().replace(' ', "");
    let distance = text.strip_prefix("NOW")?;
    if distance.is_empty() {
        return Some(now);
    }
    let (count, unit) = distance.split_at(distance.find(|c: char| c.is_ascii_alphabetic())?);
    Some(TimeStep::of(unit)?.after(now, count.parse::<i32>().ok()?.into()))
}

impl TimeStep {
    fn of(unit: &str) -> Option<Self> {
        Some(match unit.to_ascii_uppercase().trim_end_matches('S') {
            "SECOND" => Self::Seconds(1),
            "MINUTE" => Self::Seconds(60),
            "HOUR" => Self::Seconds(3_600),
            "DAY" => Self::Seconds(86_400),
            "WEEK" => Self::Seconds(7 * 86_400),
            "MONTH" => Self::Months(1),
            "YEAR" => Self::Months(12),
            _ => return None,
        })
    }

    fn after(self, time: i64, count: i64) -> i64 {
        match self {
            Self::Seconds(seconds) => time + count * seconds,
            Self::Months(months) => {
                let (year, month, day) = date_parts(time.div_euclid(86_400));
                let first_of = |months: i64| days_of(months.div_euclid(12), months.rem_euclid(12) + 1, 1);
                let month = year * 12 + month - 1 + count * months;
                (first_of(month) + day - 1).min(first_of(month + 1) - 1) * 86_400 + time.rem_euclid(86_400)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// At 2024-03-31 12:00.
    fn locations(keys: &[&str], settings: &[(&str, &str)]) -> Result<Vec<String>, String> {
        let name = |name: &str| if name == TEMPLATE { name.to_owned() } else { format!("projection.{name}") };
        let properties = settings.iter().map(|(key, value)| (name(key), (*value).to_owned())).collect();
        let keys: Vec<String> = keys.iter().map(|key| (*key).to_owned()).collect();
        Ok(expand(&properties, &keys, "/t/", 1_711_886_400)?.into_iter().map(|partition| partition.location).collect())
    }

    #[test]
    fn lists_numbers_and_dates_are_combined() {
        let settings = [
            ("r.type", "enum"),
            ("r.values", "eu, us"),
            ("n.type", "integer"),
            ("n.range", "8,11"),
            ("n.interval", "2"),
            ("n.digits", "2"),
        ];
        assert_eq!(
            locations(&["r", "n"], &settings).unwrap(),
            ["/t/r=eu/n=08", "/t/r=eu/n=10", "/t/r=us/n=08", "/t/r=us/n=10"]
        );
        let settings =
            [("d.type", "date"), ("d.format", "yyyy/MM"), ("d.range", "NOW-1MONTH,NOW"), (TEMPLATE, "/in/${d}/")];
        assert_eq!(locations(&["d"], &settings).unwrap(), ["/in/2024/02/", "/in/2024/03/"]);
    }

    #[test]
    fn a_projection_without_a_fixed_or_small_enough_list_is_refused_by_name() {
        assert_eq!(
            locations(&["u"], &[("u.type", "injected")]).unwrap_err(),
            "projection.u.type=\"injected\" has no fixed list of values"
        );
        assert!(
            locations(&["n"], &[("n.type", "integer"), ("n.range", "0,99999999999")])
                .unwrap_err()
                .contains("more than 1000000")
        );
        assert_eq!(locations(&["n"], &[]).unwrap_err(), "projection.n.type is missing");
    }
}
