use skein_model::anomaly::{ColumnContent, CommonValues, DistinctSketch, ValueKind};
use skein_model::random::Random;
use skein_model::time::civil::date_parts;
use skein_model::types::DataType;

use super::*;

const FIRST_DAY: i64 = 20_000;

/// A plan whose only profiled column is `price`, over these partitions.
fn plan(profiles: &[PartitionProfile]) -> Plan {
    let mut plan = skein_planner::samples::ready("");
    let key = |name: &str| SourceColumn { name: name.into(), data_type: DataType::String, partition: true };
    plan.source.columns = vec![key("dt"), key("shop")];
    plan.target.columns.truncate(1);
    plan.target.columns[0].name = "price".into();
    let file = plan.source.files.at(0);
    let file = |profile: &PartitionProfile| skein_model::source::SourceFile {
        partition: profile.partition.clone(),
        ..file.clone()
    };
    plan.source.files = profiles.iter().map(file).collect();
    plan
}

fn profile((day, shop): (i64, u64), rows: u64, mean: f32) -> PartitionProfile {
    let (year, month, day) = date_parts(FIRST_DAY + day);
    let (id, kind) = (ColumnProfile::id_of("price"), ValueKind::Number);
    let price =
        ColumnProfile { id, kind, mean, spread: mean / 4.0, magnitude: mean.log2(), ..ColumnProfile::default() };
    let partition = vec![Some(format!("{year}-{month:02}-{day:02}")), Some(format!("{shop:04}"))];
    PartitionProfile { partition, rows, columns: vec![price] }
}

/// Days of shops of different sizes, with quiet weekends, growth and noise.
fn shops(seed: u64, days: i64, shops: u64) -> Vec<PartitionProfile> {
    let mut random = Random(seed);
    let one = |(day, shop): (i64, u64)| {
        let rows = (1 + shop) * (1000 + day.unsigned_abs() + random.below(60)) / if day % 7 < 2 { 3 } else { 1 };
        profile((day, shop), rows, (20 + shop) as f32 + day as f32 / 50.0 + random.below(100) as f32 / 100.0)
    };
    (0..days).flat_map(|day| (0..shops).map(move |shop| (day, shop))).map(one).collect()
}

fn scored(profiles: &[PartitionProfile], expected: &[Pattern]) -> Scoring {
    score(&plan(profiles), ScoredTable { new: profiles, ..ScoredTable::default() }, expected, 0)
}

#[test]
fn weekends_growth_and_other_series_are_no_findings_and_a_fault_is_one_wherever_it_is() {
    for seed in 0..40_i64 {
        let days = 15 + seed * 25;
        let mut profiles = shops(seed.unsigned_abs(), days, 2);
        assert_eq!(scored(&profiles, &[]).findings, [], "seed {seed}");
        let at = Random(seed.unsigned_abs()).place(profiles.len());
        profiles[at].columns[0].mean *= 100.0;
        let scoring = scored(&profiles, &[]);
        let names: Vec<&str> = scoring.findings.iter().map(|finding| finding.partition.as_str()).collect();
        assert_eq!(names, [partition_name(&plan(&profiles).source.columns, &profiles[at].partition)], "seed {seed}");
        assert_eq!((scoring.scored, scoring.unscored), (2 * days.unsigned_abs(), 0));
    }
}

#[test]
fn half_of_the_rows_are_missed_where_counts_vary_and_a_lasting_drop_is_one_finding() {
    let named = |profiles: &[PartitionProfile], at: usize| {
        let name = partition_name(&plan(profiles).source.columns, &profiles[at].partition);
        scored(profiles, &[]).findings.iter().any(|finding| finding.partition == name)
    };
    let mut found = 0;
    for seed in 0..20 {
        let (mut profiles, mut random) = (shops(seed, 300, 1), Random(seed));
        profiles.iter_mut().for_each(|profile| profile.rows = profile.rows * (72 + random.below(57)) / 100);
        assert!(scored(&profiles, &[]).findings.len() <= 4, "seed {seed}");
        let at = random.place(profiles.len());
        profiles[at].rows /= 2;
        found += usize::from(named(&profiles, at));
    }
    assert!(found >= 16, "{found} of 20");

    let mut profiles = shops(1, 300, 1);
    profiles[150..].iter_mut().for_each(|profile| profile.rows /= 10);
    assert!(named(&profiles, 150) && (140..160).all(|at| at == 150 || !named(&profiles, at)));
}

#[test]
fn a_short_series_and_a_day_that_still_fills_are_not_judged_by_their_rows() {
    assert_eq!(scored(&shops(1, 14, 1), &[]), Scoring { unscored: 14, ..Scoring::default() });
    let (history, new) = (shops(1, 40, 1), [profile((40, 0), 100, 21.0)]);
    let findings = |today: i64| {
        let table = ScoredTable { new: &new, history: &history, present: &[] };
        score(&plan(&new), table, &[], (FIRST_DAY + today).unsigned_abs() * 86_400_000).findings
    };
    assert_eq!((findings(40).len(), findings(41).len()), (0, 1));
}

#[test]
fn a_finding_that_is_not_expected_is_kept_however_many_odder_ones_are_expected() {
    let mut profiles = shops(3, 30, 150);
    profiles[20 * 150..21 * 150].iter_mut().for_each(|profile| profile.columns[0].mean *= 1000.0);
    profiles[25 * 150].rows /= 4;
    let first = scored(&profiles, &[]);
    assert_eq!((first.findings.len(), first.more), (MAX_FINDINGS, 51));
    let expected = [first.findings[0].signals[0].pattern.clone()];
    assert_eq!(scored(&profiles, &expected).findings[0].signals[0].pattern.statistic, Statistic::Rows);
}

#[test]
fn profiles_merge_as_their_rows_would_and_are_stored_whole() {
    let of = |values: std::ops::Range<u32>, nulls: u32| {
        let (count, mut sketch) = (values.len() as f32, DistinctSketch::default());
        values.clone().for_each(|value| sketch.add(skein_model::random::mix(value.into()) as u32));
        let mut profile =
            profile((0, 0), (values.len() + nulls as usize) as u64, (values.start + values.end - 1) as f32 / 2.0);
        let (spread, nulls) = (((count * count - 1.0) / 12.0).sqrt(), nulls as f32 / profile.rows as f32);
        profile.columns[0] = ColumnProfile { spread, nulls, distinct: count, sketch, ..profile.columns[0] };
        profile
    };
    let merged = |other: PartitionProfile| super::merged(vec![of(0..300, 100), other]).remove(0);
    let (both, whole) = (merged(of(300..1000, 0)), of(0..1000, 100));
    let figures =
        |profile: &PartitionProfile| [profile.columns[0].nulls, profile.columns[0].mean, profile.columns[0].spread];
    assert!(
        figures(&both).into_iter().zip(figures(&whole)).all(|(one, other)| (one / other - 1.0).abs() < 1e-4),
        "{both:?}"
    );
    assert!((800.0..1200.0).contains(&both.columns[0].distinct) && merged(of(0..300, 0)).columns[0].distinct == 300.0);
    assert_eq!(serde_json::from_str::<PartitionProfile>(&serde_json::to_string(&both).unwrap()).unwrap(), both);
}

#[test]
fn a_table_keeps_its_newest_profiles_within_bounds() {
    for (days, count, kept) in [(200, 3, 360), (40, 1000, 30_000)] {
        let (profiles, mut history) = (shops(1, days, count), Vec::new());
        history::update(&mut history, &plan(&profiles[..1]).source.columns, &profiles);
        assert!(
            history.len() == kept && history.contains(&profiles[profiles.len() - 1]) && !history.contains(&profiles[0])
        );
    }
}

/// The sentences of a table's findings, sorted. Its partition keys are `keys`.
fn sentences(keys: &[&str], table: ScoredTable<'_>) -> Vec<String> {
    let mut plan = plan(table.new);
    let key = |name: &&str| SourceColumn { name: (*name).into(), data_type: DataType::String, partition: true };
    plan.source.columns = keys.iter().map(key).collect();
    let new = merged(table.new.to_vec());
    let findings = score(&plan, ScoredTable { new: &new, ..table }, &[], 0).findings;
    let mut sentences: Vec<String> = findings.iter().map(|one| sentence(&one.partition, &one.signals[0])).collect();
    sentences.sort();
    sentences
}

fn of_first_copy(keys: &[&str], new: &[PartitionProfile]) -> Vec<String> {
    sentences(keys, ScoredTable { new, ..ScoredTable::default() })
}

/// A day of 100 rows in lower case, of which 75 have one value. Days with the same `digest` have the same rows.
fn steady(day: i64, digest: i64) -> PartitionProfile {
    let mut profile = profile((day, 0), 100, 20.0);
    let content = ColumnContent {
        digest: digest as u32,
        is_whole: true,
        lower_case: 1.0,
        common: mostly(1),
        negative: 0.0,
        upper_case: 0.0,
    };
    profile.partition.truncate(1);
    profile.columns[0].distinct = 20.0;
    profile.columns[0].content = Some(content);
    profile
}

fn mostly(hash: u16) -> CommonValues {
    let mut common = CommonValues::default();
    common.offer(hash, 0.75);
    common
}

fn steady_days(days: impl Iterator<Item = i64>) -> Vec<PartitionProfile> {
    days.map(|day| steady(day, day)).collect()
}

#[test]
fn a_sign_a_case_and_another_common_value_are_findings_once_every_node_can_read_them() {
    let usual = steady(20, 20).columns[0].content.unwrap();
    for (kind, mean, content, words) in [
        (ValueKind::Number, -20.0, ColumnContent { negative: 1.0, ..usual }, "negative numbers in `price` is 100 %"),
        (ValueKind::Number, -20.0, usual, "mean of `price` is -20; comparable days have 20"),
        (ValueKind::Text, 20.0, ColumnContent { lower_case: 0.0, ..usual }, "lower-case strings in `price` is 0 %"),
        (ValueKind::Text, 20.0, ColumnContent { common: mostly(2), ..usual }, "is 0 %; comparable days have 75 %"),
        (ValueKind::Text, 20.0, ColumnContent { digest: 19, ..usual }, "its 100 rows repeat those of dt=2024-10-23"),
    ] {
        let mut new = steady_days(0..30);
        new.iter_mut().for_each(|profile| profile.columns[0].kind = kind);
        new[20].columns[0] = ColumnProfile { mean, content: Some(content), ..new[20].columns[0] };
        let found = of_first_copy(&["dt"], &new);
        assert!(found.len() == 1 && found[0].starts_with("dt=2024-10-24") && found[0].contains(words), "{found:?}");
    }
}

#[test]
fn snapshots_that_repeat_by_nature_are_no_findings_and_a_stuck_feed_is_one() {
    let found = |days: i64, digest: fn(i64) -> i64| {
        of_first_copy(&["dt"], &(0..days).map(|day| steady(day, digest(day))).collect::<Vec<_>>())
    };
    for days in [16, 30, 200] {
        assert_eq!(found(days, |_| 0), [""; 0], "it never changes");
        assert_eq!(found(days, |day| day / 10), [""; 0], "it seldom changes");
        assert_eq!(found(days, |day| day - i64::from(day % 7 == 3)), [""; 0], "it rests on Sundays");
    }
    let stuck = "dt=2024-10-29: its 100 rows repeat those of dt=2024-10-28; the next 4 partitions are alike";
    assert_eq!(found(30, |day| day.min(24)), [stuck]);
}

#[test]
fn a_missing_partition_is_named_as_the_others_in_every_schedule() {
    let check = |keys: &[&str], days: Vec<i64>, spell: fn((i64, i64, i64)) -> String| {
        let one = |day: &i64| PartitionProfile {
            partition: spell(date_parts(FIRST_DAY + day)).split('&').map(|value| Some(value.to_owned())).collect(),
            ..steady(*day, *day)
        };
        let all: Vec<PartitionProfile> = days.iter().take(32).map(one).collect();
        assert_eq!(of_first_copy(keys, &all), [""; 0]);
        for at in 1..all.len() - 1 {
            let mut rest = all.clone();
            let values = rest.remove(at).partition.into_iter().flatten();
            let name: Vec<String> = keys.iter().zip(values).map(|(key, value)| format!("{key}={value}")).collect();
            let words = ": it is missing or empty; the partitions around it have 100 rows";
            assert_eq!(of_first_copy(keys, &rest), [name.join("/") + words]);
        }
    };
    let days = |is_due: fn(&i64) -> bool| (0..4000).filter(is_due).collect::<Vec<_>>();
    let months = days(|day| date_parts(FIRST_DAY + day).2 == 1);
    let quarters = months.iter().copied().step_by(3).collect();
    let month_ends = months.iter().map(|day| day - 1).collect();
    for schedule in [days(|day| day % 7 > 1), days(|day| day % 7 == 0), days(|day| day % 2 == 0), quarters, month_ends]
    {
        check(&["dt"], schedule, |(y, m, d)| format!("{y}-{m:02}-{d:02}"));
    }
    check(&["land", "dth"], days(|_| true), |(y, m, d)| format!("se&{y}{m:02}{d:02}07"));
    check(&["year", "month", "day"], days(|_| true), |(y, m, d)| format!("{y}&{m}&{d}"));
    check(&["year", "month"], months.clone(), |(y, m, _)| format!("{y}&{m:02}"));
    check(&["month"], months, |(y, m, _)| format!("{y}-{m:02}"));
}

#[test]
fn series_without_a_schedule_have_few_missing_partitions() {
    for one_in in [2, 4, 10] {
        let mut random = Random(one_in);
        let found = |_| of_first_copy(&["dt"], &steady_days((0..100).filter(|_| !random.one_in(one_in)))).len();
        let count: usize = (0..20).map(found).sum();
        assert!(count <= 20, "{count} of 2,000 days, if one in {one_in} has no rows");
    }
}

#[test]
fn a_round_finds_only_its_own_gaps_and_a_partition_without_a_profile_is_none() {
    let history = steady_days((0..40).filter(|day| *day != 20));
    let count = |new: PartitionProfile, present: &[&Partition]| {
        sentences(&["dt"], ScoredTable { new: &[new], history: &history, present }).len()
    };
    assert_eq!([20, 40, 42, 60, 900].map(|day| count(steady(day, day), &[])), [0, 0, 2, 1, 0]);
    assert_eq!(count(steady(41, 41), &[&steady(40, 40).partition]), 0);
    let dropped = |day| PartitionProfile { rows: 0, ..steady(day, day) };
    assert_eq!([0, 10].map(|day| count(dropped(day), &[])), [0, 1]);
}

#[test]
fn an_hour_is_missing_once_a_later_one_has_come_and_can_repeat_the_hour_before() {
    let hour = |hour: i64, digest: i64| {
        let mut profile = steady(hour / 24, digest);
        profile.partition.push(Some((hour % 24).to_string()));
        profile
    };
    let history: Vec<PartitionProfile> = (0..490).map(|one| hour(one, one)).collect();
    let found = |new| sentences(&["dt", "hr"], ScoredTable { new: &[new], history: &history, present: &[] });
    assert_eq!(found(hour(490, 490)), [""; 0]);
    assert_eq!(found(hour(490, 489)), ["dt=2024-10-24/hr=10: its 100 rows repeat those of dt=2024-10-24/hr=9"]);
    assert_eq!(
        found(hour(491, 491)),
        ["dt=2024-10-24/hr=10: it is missing or empty; the partitions around it have 100 rows"]
    );
}

#[test]
fn contents_merge_and_are_stored_beside_the_columns_of_format_7() {
    let mut profile = steady(0, 3);
    let mut other = steady(0, 4);
    other.columns[0].content.as_mut().unwrap().common = mostly(2);
    profile.merge(&other);
    let content = profile.columns[0].content.unwrap();
    assert!(content.digest == 7 && (content.common.share_at_most(2) - 0.375).abs() < 1e-3, "{content:?}");

    let mut stored = serde_json::to_value(&profile).unwrap();
    assert_eq!(serde_json::from_value::<PartitionProfile>(stored.clone()).unwrap(), profile);
    stored.as_object_mut().unwrap().remove("contents");
    profile.columns[0].content = None;
    assert_eq!(serde_json::from_value::<PartitionProfile>(stored).unwrap(), profile);
}
