//! Hive's function classes judge computed columns on generated values. Where Hive 3 and 4 differ, Skein must agree with one.

use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, StringArray};
use serde_json::json;
use skein_engine_rows::transform::Transform;
use skein_model::ids::{Generation, MigrationId};
use skein_model::inspection::Inspection;
use skein_model::plan::{Plan, Planned};
use skein_model::random::Random;

use crate::hive::Hive;
use crate::table::Order;
use crate::values;

const COLUMNS: [(&str, &str); 10] = [
    ("s", "string"),
    ("t", "string"),
    ("j", "string"),
    ("written", "string"),
    ("n", "int"),
    ("days", "int"),
    ("seconds", "bigint"),
    ("d", "date"),
    ("e", "date"),
    ("ts", "timestamp"),
];

const EXPRESSIONS: &str = r"md5(s)
sha1(s)
sha2(s, 224)
sha2(s, 256)
sha2(s, 384)
sha2(s, 512)
crc32(s)
regexp_extract(s, '([a-z]+)@(.*)', 2)
regexp_extract(s, '(\\d+)|(a)')
regexp_extract(s, 'b*', 0)
split(s, ',')
split(s, '[ @]+')
split(s, 'a*')
split(s, ',')[n]
size(split(s, '\\.'))
concat_ws('-', split(s, ','))
concat_ws(t, array(s, t))
lpad(s, n, t)
rpad(s, n, t)
lpad(s, 6, '0')
repeat(t, n)
get_json_object(j, '$')
get_json_object(j, '$.a')
get_json_object(j, '$.a.b')
get_json_object(j, '$.a[0]')
get_json_object(j, '$.b[1].a')
get_json_object(j, '$.a[*]')
get_json_object(j, '$.a[*].b')
date_format(ts, 'yyyy-MM-dd HH:mm:ss.SSS')
date_format(ts, 'dd/MM/yy hh:mm a')
date_format(d, 'EEE, d MMM yyyy')
date_format(d, 'EEEE MMMM M')
from_unixtime(seconds, 'yyyyMMdd HH')
unix_timestamp(written, 'dd/MM/yyyy HH:mm')
from_utc_timestamp(ts, 'Europe/Stockholm')
to_utc_timestamp(ts, 'America/New_York')
from_utc_timestamp(ts, 'Asia/Kolkata')
date_add(d, days)
date_sub(d, days)
date_add(ts, n)
datediff(d, e)
datediff(ts, e)
array(s, t, 'x')
array(n, days)[n]
map('k', s, 'l', t)
map('k', s, 'l', t)['l']
map_keys(map('k', n, 'l', days))
map_values(map('k', n, 'l', days))
named_struct('a', s, 'b', d, 'c', array(n))";

fn json_value(random: &mut Random, depth: u32) -> String {
    let several = |random: &mut Random, keys: &[&str]| {
        let some: Vec<_> = keys.iter().filter(|_| random.below(4) > 0).collect();
        some.into_iter().map(|key| format!("{key}{}", json_value(random, depth - 1))).collect::<Vec<_>>().join(",")
    };
    match if depth == 0 { 0 } else { random.below(3) + u64::from(depth == 3) } {
        0 => random
            .pick(&["1", "-20", "2.5", "1.0", "true", "null", "\"x\"", "\"\"", r#""é \"q\" \n""#, "12345678901"])
            .to_owned(),
        1 => format!("[{}]", several(random, &["", " ", ""])),
        _ => format!("{{{}}}", several(random, &["\"a\": ", "\"b\":", "\"c d\":"])),
    }
}

fn value(random: &mut Random, column: &str) -> Option<String> {
    let (year, month, day) = (1950 + random.below(85), 1 + random.below(12), 1 + random.below(28));
    let (hour, minute) = (random.below(24), random.below(60));
    let pieces = ["a", "b", "ann", "@", ",", ",", " ", ".", "7", "42", "é", "ß", "語", "😀", "X", "\t"];
    let value = match column {
        "s" | "t" => (0..random.below(if column == "s" { 8 } else { 3 })).map(|_| random.pick(&pieces)).collect(),
        "j" if random.below(20) == 0 => random.pick(&["", "no JSON", "{\"a\":", "7"]).to_owned(),
        "j" => json_value(random, 3),
        "written" if random.below(10) == 0 => random.pick(&["", "soon", "2024-01-01", "01/02/2024"]).to_owned(),
        "written" => format!("{day:02}/{month:02}/{year} {hour:02}:{minute:02}"),
        "n" => (random.below(12).cast_signed() - 2).to_string(),
        "days" => (random.below(20_000).cast_signed() - 10_000).to_string(),
        "seconds" => (random.below(4_000_000_000).cast_signed() - 1_000_000_000).to_string(),
        "d" | "e" => format!("{year}-{month:02}-{day:02}"),
        _ if random.below(8) == 0 => random
            .pick(&["2024-03-10 02:30:00", "2024-11-03 01:30:00", "2024-03-31 01:00:00", "2024-02-29 00:00:00"])
            .to_owned(),
        _ => format!(
            "{year}-{month:02}-{day:02} {hour:02}:{minute:02}:{:02}.{:06}",
            random.below(60),
            random.below(1_000_000)
        ),
    };
    (random.below(12) > 0).then_some(value)
}

/// The plan whose last column is computed as `sql`.
fn plan(sql: &str) -> Plan {
    let document = json!({ "apiVersion": "skein/v1", "kind": "MigrationPolicy", "metadata": { "name": "p", "owner": "t" }, "spec": {
        "source": { "connection": "a", "include": ["a.b"] }, "target": { "connection": "b" },
        "schema": { "compute": [{ "name": "value", "sql": sql }] },
    } });
    let policy = skein_policy::parse(&document.to_string()).unwrap_or_else(|errors| panic!("{sql}: {errors:?}"));
    let columns = COLUMNS.map(|(name, kind)| json!({ "name": name, "type": kind, "partition": false }));
    let inspection: Inspection = serde_json::from_value(json!({
        "dataset": "a.b", "connection": "a", "location": "/a", "describedBy": "description", "format": { "kind": "parquet" },
        "columns": columns, "files": [], "problems": [], "notes": [], "target": { "location": "/b" },
    }))
    .expect("it is an inspection");
    let id = MigrationId::derive(&policy.metadata.name, Generation(1), &inspection.dataset);
    match skein_planner::plan(&policy, id, Generation(1), &inspection.dataset, &inspection) {
        Planned::Ready(plan) => *plan,
        Planned::Refused(refusal) => panic!("{sql}: {:?}", refusal.problems),
    }
}

/// The first differences of each expression.
pub(crate) fn compare(hives: &mut [Hive], rows: usize, random: &mut Random) -> Vec<String> {
    let rows: Vec<_> = (0..rows).map(|_| COLUMNS.map(|(name, _)| value(random, name))).collect();
    let mut differences = Vec::new();
    for sql in EXPRESSIONS.lines() {
        let mut order = Order::new("evaluate");
        order.text(sql);
        order.count(COLUMNS.len());
        COLUMNS.iter().flat_map(|(name, kind)| [name, kind]).for_each(|text| order.text(text));
        order.count(rows.len());
        for value in rows.iter().flatten() {
            order.count(usize::from(value.is_some()));
            value.iter().for_each(|text| order.text(text));
        }
        let shown: Vec<_> = hives.iter_mut().map(|hive| hive.ask(&order)).collect();
        if shown.iter().any(|one| one.row_type.is_err()) {
            differences.push(format!("{sql}: {:?}", shown.iter().map(|one| &one.row_type).collect::<Vec<_>>()));
            continue;
        }
        let plan = plan(sql);
        let mut transform = Transform::new(&plan, &Default::default()).expect("the plan fits its source");
        let columns = transform.source_schema().fields().iter().enumerate().map(|(at, field)| {
            let texts: ArrayRef = Arc::new(rows.iter().map(|row| row[at].as_deref()).collect::<StringArray>());
            arrow::compute::cast(&texts, field.data_type()).expect("they are values of the type")
        });
        let batch =
            RecordBatch::try_new(transform.source_schema().clone(), columns.collect()).expect("it has the schema");
        // Skein stops at a conversion that fails. Hive must give null for such a row.
        let (computed, _) =
            transform.column_or_null(COLUMNS.len(), &batch).unwrap_or_else(|error| panic!("{sql}: {error}"));
        let readable =
            |bytes: &Vec<u8>| values::shown(&plan.target.columns[COLUMNS.len()].data_type, &mut bytes.as_slice());
        let (mut judged, mut of_both, mut wrong) = (0, 0, Vec::new());
        for (at, row) in rows.iter().enumerate() {
            let mut own = Vec::new();
            values::write(&computed, at, &mut own);
            let answers: Vec<&Vec<u8>> = shown.iter().filter_map(|one| one.rows[at].as_ref().ok()).collect();
            // At an empty match, Java splits an emoji in halves and shows each as `?`. Skein keeps it whole.
            if sql == "split(s, 'a*')" && row[0].as_ref().is_some_and(|text| text.contains('😀')) {
                continue;
            }
            judged += usize::from(!answers.is_empty());
            of_both += usize::from(!answers.is_empty() && answers.iter().all(|answer| **answer == own));
            if !answers.is_empty() && !answers.contains(&&own) {
                let used = COLUMNS
                    .iter()
                    .zip(row)
                    .filter(|((name, _), _)| sql.split(|c: char| !c.is_alphabetic()).any(|word| word == *name));
                let (used, answers): (Vec<_>, Vec<_>) =
                    (used.map(|(_, value)| value).collect(), answers.into_iter().map(readable).collect());
                wrong.push(format!("{sql} of {used:?}: Hive {answers:?}, Skein {}", readable(&own)));
            }
        }
        eprintln!(
            "{sql}: {judged} rows judged, {} differ, {} equal only one version",
            wrong.len(),
            judged.saturating_sub(of_both + wrong.len())
        );
        wrong.sort_by_key(String::len);
        differences.extend(wrong.into_iter().take(3));
        differences.extend(
            (judged < rows.len() / 2).then(|| {
                format!("{sql}: Hive fails on most rows: {:?}", shown[0].rows.iter().find(|row| row.is_err()))
            }),
        );
    }
    differences
}
