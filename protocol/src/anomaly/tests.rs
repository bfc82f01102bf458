use super::*;
use crate::random::Random;
use crate::time::civil::date_parts;
use crate::types::DataType;

const FIRST_DAY: i64 = 20_000;

/// A plan whose only profiled column is `price`, over these partitions.
fn plan(profiles: &[PartitionProfile]) -> Plan {
    let mut plan = crate::planner::sample("");
    let key = |name: &str| SourceColumn { name: name.into(), data_type: DataType::String, partition: true };
    plan.source.columns = vec![key("dt"), key("shop")];
    plan.target.columns.truncate(1);
    plan.target.columns[0].name = "price".into();
    let file = plan.source.files[0].clone();
    let file = |profile: &PartitionProfile| crate::inspection::SourceFile {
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
    score(&plan(profiles), (profiles, &[]), expected, 0)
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
        score(&plan(&new), (&new, &history), &[], (FIRST_DAY + today).unsigned_abs() * 86_400_000).findings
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
        values.clone().for_each(|value| sketch.add(crate::random::mix(value.into()) as u32));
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
