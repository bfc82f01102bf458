//! "Moved" is a checked result, whoever made the edit.

mod frames;
mod results;

use serde_json::json;
use skein_consumers::{Options, Scan};
use skein_ledger::consumers::ConsumerState::{Fine, Moved, NeedsEdit, NeedsPerson};
use skein_protocol::consumers::{ColumnFate, TableMapping};

use crate::{MODE, ON_SPARK, OVERWRITE, STATED, files, kept_names, options, rewrite_with, states};

const MASK: &str = "CAST(concat('*\\\\', right(`id`, 2)) AS string)";
const MOVED_OVERWRITE: &str = "INSERT OVERWRITE TABLE lake.music_v2.cities PARTITION (dt) SELECT 1, 2";

/// `music.towns` with its `id` masked by this SQL, or by a keyed hash.
pub(crate) fn masked(sql: Option<&str>) -> Options {
    let mut options = options();
    let towns = &mut options.mapping.tables[1];
    towns.columns[0].now = serde_json::from_value(json!({ "changed": "id" })).expect("it is a fate");
    towns.new_columns[0].sql = sql.map(str::to_owned);
    options
}

pub(crate) fn unpartitioned() -> Options {
    let mut options = options();
    options.mapping.tables[1].partitioning.clear();
    options.mapping.tables[1].is_repartitioned = true;
    options
}

pub(crate) fn scan(options: &Options, name: &str, text: &str) -> Scan {
    let text = text.replace("WRITE_ALL", MOVED_OVERWRITE).replace("NEW", "lake.music_v2.cities").replace("MODE", MODE);
    let stated = if name.ends_with(".hql") { (STATED, "*: hive") } else { ON_SPARK };
    Scan::of(&files(&[(name, &text), stated]), options)
}

/// The comments that a scan offers to a person.
pub(crate) fn marks_of(scan: &Scan) -> Vec<String> {
    let doubts = scan.uses.iter().flat_map(|one| &one.doubts).map(|doubt| &doubt.mark);
    doubts.chain(scan.unread.iter().flat_map(|one| &one.mark)).cloned().collect()
}

pub(crate) fn mark_of(scan: &Scan) -> Option<String> {
    marks_of(scan).into_iter().next()
}

/// Checks that each code is clean if its reason is empty, and otherwise needs a person for that reason.
#[track_caller]
pub(crate) fn judged(options: &Options, cases: &[(&str, &str, &str)]) {
    for (name, text, reason) in cases {
        let scan = scan(options, name, text);
        let states = states(&scan);
        if reason.is_empty() {
            assert!(scan.is_clean() && !states.is_empty(), "{text}: {scan:?}");
        } else {
            assert!(
                states.iter().any(|(state, note)| *state == NeedsPerson && note.contains(reason)),
                "{text}: {states:?}"
            );
        }
    }
}

#[test]
fn an_overwrite_that_only_got_the_new_name_stays_open_until_its_mode_is_certain() {
    let erases = "erase all other partitions";
    judged(
        &options(),
        &[
            ("a.sql", "WRITE_ALL", erases),
            ("a.sql", "INSERT OVERWRITE NEW SELECT 1, 2", erases),
            ("a.sql", "-- SET MODE=dynamic;\nWRITE_ALL", erases),
            ("a.sql", "SET MODE=dynamic; RESET MODE; WRITE_ALL", erases),
            ("a.sql", "{% if a %} SET MODE=dynamic; {% endif %} WRITE_ALL", erases),
            ("a.sql", "SET MODE=${mode}; WRITE_ALL", erases),
            ("a.sql", "SET MODE=dynamic; WRITE_ALL", ""),
            ("a.sql", "INSERT OVERWRITE NEW PARTITION (dt='a') SELECT 1", ""),
            ("a.sql", "SET MODE=dynamic; INSERT OVERWRITE NEW PARTITION (dt='a') SELECT 1", "old rows would stay"),
            (
                "a.sql",
                "MERGE INTO NEW t USING (SELECT 1 AS id) s ON false WHEN NOT MATCHED BY SOURCE THEN DELETE",
                erases,
            ),
            ("a.sql", "MERGE INTO NEW t USING x.y s ON false WHEN NOT MATCHED BY SOURCE AND true THEN DELETE", erases),
            ("a.sh", "spark-sql -e 'WRITE_ALL'", erases),
            ("a.sh", "spark-sql --conf MODE=dynamic -e 'WRITE_ALL'", ""),
            ("a.py", "spark.sql('WRITE_ALL')", erases),
            ("a.py", "if a:\n    spark.conf.set('MODE', 'dynamic')\nspark.sql('WRITE_ALL')", erases),
            ("a.py", "if a: spark.conf.set('MODE', 'dynamic')\nspark.sql('WRITE_ALL')", erases),
            ("a.py", "spark.conf.set('MODE', 'dynamic')\nlog()\nspark.sql('WRITE_ALL')", ""),
            ("a.py", "other.write.option('MODE', 'dynamic').parquet(path)\nspark.sql('WRITE_ALL')", erases),
            ("a.py", "old = spark.conf.get('MODE', 'dynamic')\nspark.sql('WRITE_ALL')", erases),
            ("a.py", "UNUSED = {'MODE': 'dynamic'}\nspark.sql('WRITE_ALL')", erases),
            ("a.py", "if a: b = b.config('MODE', 'dynamic')\nspark.sql('WRITE_ALL')", erases),
            ("a.py", "if a:\n    log()\n    b = b.config('MODE', 'dynamic')\nspark.sql('WRITE_ALL')", erases),
            ("a.py", "b = b.config('MODE', 'dynamic') if a else b\nspark.sql('WRITE_ALL')", erases),
            ("a.py", "def make():\n    return b.config('MODE', 'dynamic')\nspark.sql('WRITE_ALL')", ""),
            ("a.sql", "DELETE FROM NEW; INSERT INTO NEW SELECT 1, 2", "may erase any partition"),
            ("a.sql", "TRUNCATE TABLE NEW; INSERT INTO NEW SELECT 1, 2", "may erase any partition"),
            ("a.sql", "DELETE FROM NEW WHERE dt = 2; INSERT INTO NEW SELECT 1, 2", ""),
            ("a.sh", "hive -e 'INSERT OVERWRITE TABLE music_v2.cities PARTITION (dt=1) SELECT 1'", "old rows stay"),
            (
                "a.sh",
                "hive -e 'DELETE FROM music_v2.cities WHERE dt = 1; INSERT OVERWRITE TABLE music_v2.cities PARTITION (dt=1) SELECT 1'",
                "",
            ),
            ("a.py", "df.write.insertInto('NEW', overwrite=True)", erases),
            (
                "a.py",
                "s = builder.config('MODE', 'dynamic').getOrCreate()\ndf.write.insertInto('NEW', overwrite=True)",
                "",
            ),
            ("a.py", "df.write.mode('overwrite').saveAsTable('NEW')", "replace the table"),
            ("a.py", "df.writeTo('NEW').createOrReplace()", "replace the table"),
            ("a.py", "df.writeTo('NEW').overwrite(lit(True))", "erase other partitions"),
            ("a.py", "df.writeTo('NEW').overwritePartitions()", ""),
        ],
    );
    judged(
        &unpartitioned(),
        &[
            ("a.sql", "SET MODE=dynamic; INSERT OVERWRITE TABLE NEW SELECT 1, 2", "has no partitions"),
            ("a.py", "df.writeTo('NEW').overwritePartitions()", "has no partitions"),
            ("a.py", "df.writeTo('NEW').overwrite(day)", "only the rows that the old code replaced"),
        ],
    );
    judged(
        &kept_names(),
        &[("a.sql", "INSERT OVERWRITE TABLE music.towns /* iceberg */ PARTITION (dt) SELECT 1, 2", erases)],
    );
}

#[test]
fn the_delete_before_an_overwrite_on_hive_must_remove_exactly_its_partition() {
    let other = "exactly this partition";
    for (condition, partition, reason) in [
        ("dt = '1'", "dt='1'", ""),
        ("(`DT` = '01')", "dt=01", ""),
        ("dt = '${day}'", "dt='${day}'", ""),
        ("dt IS NULL", "dt='__HIVE_DEFAULT_PARTITION__'", ""),
        ("dt = '2'", "dt='1'", other),
        ("dt = 'A'", "dt='a'", other),
        ("dt >= '1'", "dt='1'", other),
        ("dt = '1' OR true", "dt='1'", other),
        ("dt = '1' AND id = '2'", "dt='1'", other),
        ("id = '1'", "dt='1'", other),
        ("1 = 1", "dt='1'", other),
        ("dt = '${old}'", "dt='${day}'", other),
        ("dt = ${day}", "dt='${day}'", other),
        ("dt = '1' ${more}", "dt='1'", other),
        ("dt = CAST('1' AS int)", "dt='1'", other),
    ] {
        let text = format!(
            "DELETE FROM music_v2.cities WHERE {condition}; INSERT OVERWRITE TABLE music_v2.cities PARTITION ({partition}) SELECT 1"
        );
        judged(&options(), &[("a.hql", &text, reason)]);
    }
    let delete = "DELETE FROM music_v2.cities WHERE dt = '${day}';";
    let insert = "INSERT OVERWRITE TABLE music_v2.cities PARTITION (dt='${day}') SELECT id FROM";
    judged(
        &options(),
        &[
            ("a.hql", &format!("{{% if a %}} {delete} {{% endif %}} {insert} x.y"), "old rows stay"),
            ("a.sh", &format!("hive -e \"{delete}\"\nday=$2\nhive -e \"{insert} x.y\""), "old rows stay"),
            ("a.hql", &format!("{delete} {insert} music_v2.cities"), "reads the table"),
            ("a.sql", "DELETE FROM NEW WHERE 1 = 1", "may erase any partition"),
            ("a.sql", "DELETE FROM NEW WHERE true", "may erase any partition"),
        ],
    );
    let text = format!("{} {insert} x.y", delete.replace("${day}", "first"));
    let marked = format!("-- {}\n{text}", mark_of(&scan(&options(), "a.hql", &text)).unwrap());
    assert!(scan(&options(), "a.hql", &marked).is_clean());
    assert!(!scan(&options(), "a.hql", &marked.replace("first", "second")).is_clean());
}

#[test]
fn a_deletion_stays_open_unless_it_names_its_partitions() {
    let open = "may erase any partition";
    for (condition, reason) in [
        ("dt = '${day}'", ""),
        ("(c.dt IN ('a', 'b') OR dt IS NULL) AND id > 3", ""),
        ("dt = date_sub(current_date(), 1)", ""),
        ("dt IS NOT NULL", open),
        ("dt <> ''", open),
        ("dt < '2020'", open),
        ("dt = dt", open),
        ("dt = 'a' OR id = 1", open),
        ("NOT dt = 'a'", open),
        ("dt NOT IN ('a')", open),
        ("dt = 'a' IS NOT NULL", open),
        ("CASE WHEN id = 1 AND dt = 'a' AND id = 1 THEN false ELSE true END", open),
        ("id = 1", open),
    ] {
        let delete = format!("DELETE FROM NEW c WHERE {condition}");
        let merge = "MERGE INTO NEW c USING x.y s ON c.id = s.id WHEN";
        let unmatched = format!("{merge} NOT MATCHED BY SOURCE AND {condition} THEN DELETE");
        let matched = format!("{merge} MATCHED AND {condition} THEN DELETE");
        judged(&options(), &[("a.sql", &delete, reason), ("a.sql", &unmatched, reason), ("a.sql", &matched, reason)]);
        // With a kept name, an edit looks like old code.
        judged(&kept_names(), &[("a.sql", &delete.replace("NEW", "music.towns"), reason)]);
    }
    judged(&options(), &[("a.sql", "DELETE FROM NEW WHERE dt IN (SELECT day FROM x.y)", open)]);
    let merge = "MERGE INTO NEW t USING x.y s ON";
    judged(
        &options(),
        &[
            ("a.sql", &format!("{merge} t.id = s.id AND t.dt = 'a' WHEN MATCHED THEN DELETE"), ""),
            ("a.sql", &format!("{merge} t.dt = 'a' WHEN NOT MATCHED BY SOURCE AND t.id > 1 THEN DELETE"), open),
            ("a.sql", &format!("{merge} true WHEN MATCHED AND s.dt = 'a' THEN DELETE"), open),
            ("a.sql", &format!("{merge} true WHEN MATCHED AND t.dt = day THEN DELETE"), open),
            ("a.sql", "DELETE FROM NEW WHERE 1 = 1 {% if x %} AND dt = 'a' {% endif %}", open),
            ("a.sql", "DELETE FROM NEW WHERE dt = 'a' ${more}", open),
            ("a.py", "spark.sql(\"DELETE FROM NEW WHERE dt = 'a' \" + more)", open),
            ("a.py", "q = \"DELETE FROM NEW WHERE dt = 'a'\"\nq += ' OR dt < 1'\nspark.sql(q)", open),
        ],
    );
    judged(&kept_names(), &[("a.sql", "TRUNCATE TABLE music.towns", open)]);
    for options in [options(), kept_names()] {
        let (scan, _) =
            rewrite_with(&options, &[("a.sql", "ALTER TABLE music.towns DROP PARTITION (dt < 'a')"), ON_SPARK]);
        assert!(states(&scan)[0].1.contains(open), "{scan:?}");
    }
}

#[test]
fn the_rules_own_delete_fits_a_partition_of_any_type() {
    for data_type in ["string", "int", "bigint", "date", "decimal(4,2)"] {
        let mut options = options();
        for column in &mut options.mapping.tables[1].columns {
            column.partition = true;
        }
        let towns = &mut options.mapping.tables[1];
        towns.columns[1].data_type = data_type.to_owned();
        towns
            .columns
            .insert(0, serde_json::from_value(json!({ "name": "n", "type": "int", "now": { "kept": "n" } })).unwrap());
        towns
            .new_columns
            .insert(0, serde_json::from_value(json!({ "name": "n", "type": "int", "sql": "`n`" })).unwrap());
        for value in ["'1'", "01", "-1", "${day}", "'${day}'", "\"a-${day}\"", "NULL"] {
            let old = format!("INSERT OVERWRITE TABLE music.towns PARTITION (id='a', dt={value}) SELECT 1");
            let (scan, new) = rewrite_with(&options, &[("a.hql", &old), (STATED, "*: hive")]);
            assert_eq!(states(&scan)[0].0, NeedsEdit, "{old}");
            judged(&options, &[("a.hql", &new[0], ""), ("a.hql", &new[0].replace("id = 'a' AND", ""), "exactly")]);
        }
    }
}

#[test]
fn a_writer_does_not_leave_the_list_by_getting_the_new_name() {
    judged(
        &options(),
        &[
            ("a.py", "load('NEW')", "no rule can check"),
            ("a.py", "load('cities')", "no rule can check"),
            ("a.sh", "./load.sh cities", "no rule can check"),
            ("a.sql", "OPTIMIZE NEW", "no rule can check"),
            ("a.sql", "MSCK REPAIR TABLE NEW", "fail on Iceberg"),
            ("a.sql", "ALTER TABLE NEW DROP PARTITION (dt='a')", "use DELETE"),
            ("a.sql", "INSERT INTO music_v2.cities SELECT 1, 2", "lacks the catalog"),
            ("a.sh", "hive -e 'INSERT INTO NEW SELECT 1, 2'", "Hive runs it"),
            ("a.py", "T = 'NEW'\nspark.table(T)\nload(T)", "may read or write"),
            ("a.py", "HivePartitionSensor(table='NEW', partition='x', metastore_conn_id='a')", "never registers"),
        ],
    );
}

#[test]
fn a_writer_that_may_name_the_new_table_is_listed_and_checked() {
    let unknown = "may write the new table";
    judged(
        &options(),
        &[
            ("a.sql", "INSERT INTO lake.${db}.plays SELECT id, song, '', dt FROM x.y", unknown),
            ("a.sql", "INSERT INTO ${catalog}.music_v2.cities SELECT 1, 2", unknown),
            ("a.sql", "INSERT OVERWRITE iceberg.music_v2.cities SELECT 1, 2", "erase all other partitions"),
            ("a.sql", "USE ${db}; INSERT INTO cities SELECT 1, 2", unknown),
            ("a.sql", "DELETE FROM iceberg.music_v2.cities WHERE id = 1", unknown),
            ("a.py", "df.writeTo('iceberg.music_v2.cities').append()", unknown),
            ("a.py", "load('iceberg.music_v2.cities')", unknown),
            ("a.sql", "INSERT INTO lake.music_v2.citeis SELECT 1, 2", "misspelling of lake.music_v2.cities"),
            ("a.sql", "INSERT INTO lake.musik_v2.cities SELECT 1, 2", "misspelling of lake.music_v2.cities"),
        ],
    );
    for other in [
        "INSERT INTO lake.other.cities SELECT 1",
        "INSERT INTO lake.music_v2.cities_1 SELECT 1",
        "INSERT INTO mysql.music_v2.cities SELECT 1",
    ] {
        assert_eq!(states(&scan(&options(), "a.sql", other)), [], "{other}");
    }
    judged(&kept_names(), &[("a.sql", "INSERT OVERWRITE lake.music.towns SELECT 1, 2", "erase all other partitions")]);
}

#[test]
fn a_writer_of_the_old_table_or_of_another_catalog_is_never_moved() {
    for (name, text) in [
        ("a.sh", "hive -e 'INSERT INTO music.towns /* iceberg */ SELECT 1, 2'"),
        ("a.sh", "trino --execute 'INSERT INTO music.towns /* iceberg */ SELECT 1, 2'"),
        ("a.sql", "INSERT INTO spark_catalog.music.towns /* iceberg */ SELECT 1, 2"),
        ("a.sql", "INSERT INTO spark_catalog.music_v2.cities SELECT 1, 2"),
    ] {
        assert!(!scan(&options(), name, text).is_clean(), "{text}");
    }
}

#[test]
fn a_writer_of_a_table_whose_columns_are_not_known_stays_open() {
    let mut options = options();
    let TableMapping { old, new, .. } = options.mapping.tables[1].clone();
    options.mapping.tables[1] = TableMapping::of_names(old, new, Some("it is merged".to_owned()));
    judged(
        &options,
        &[
            ("a.sql", "WRITE_ALL", "it is merged"),
            ("a.py", "df.writeTo('NEW').overwrite(lit(True))", "it is merged"),
            ("a.sql", "SELECT 1 FROM NEW", ""),
        ],
    );
}

#[test]
fn an_item_must_have_its_columns_name_where_the_columns_have_shifted() {
    // The old columns are id, song and dt, and the new ones id, dt and note.
    let mut shifted = options();
    let plays = &mut shifted.mapping.tables[0];
    plays.columns[1].now = ColumnFate::Dropped;
    plays.new_columns.swap(1, 3);
    plays.new_columns.pop();
    let by_position = "goes by position";
    judged(
        &shifted,
        &[
            ("a.sql", "INSERT INTO lake.music_v2.plays SELECT a, b, c FROM x.y", by_position),
            ("a.sql", "INSERT INTO lake.music_v2.plays SELECT id, trim(song) song, trim(dt) dt FROM x.y", by_position),
            ("a.sql", "INSERT INTO lake.music_v2.plays VALUES (1, 'a', 'b')", by_position),
            ("a.sql", "INSERT INTO lake.music_v2.plays SELECT a, trim(c) dt, '' AS note FROM x.y", ""),
            ("a.sql", "INSERT INTO lake.music_v2.plays (id, dt) SELECT a, c FROM x.y", ""),
        ],
    );
    let mut renamed = options();
    renamed.mapping.tables[0].new_columns.remove(2);
    judged(
        &renamed,
        &[
            ("a.sql", "INSERT INTO lake.music_v2.plays SELECT title, id, dt FROM x.y", by_position),
            ("a.sql", "INSERT INTO lake.music_v2.plays SELECT * FROM x.y", ""),
        ],
    );
}

#[test]
fn a_partitions_value_must_be_masked_too() {
    let mut options = options();
    let towns = &mut options.mapping.tables[1];
    towns.columns[1].now = ColumnFate::Changed("dt".to_owned());
    towns.new_columns[1].sql = Some("sha2(`dt`, 256)".to_owned());
    judged(&options, &[("a.sql", "INSERT INTO NEW PARTITION (dt='a') SELECT id FROM x.y", "write dt as sha2")]);
}

#[test]
fn moved_code_must_have_the_new_columns_in_their_order() {
    judged(
        &options(),
        &[
            ("a.sql", "SELECT song FROM lake.music_v2.plays", "no column song: use title"),
            ("a.sql", "SELECT 1 FROM lake.music_v2.plays p JOIN other o ON p.song = o.id", "use title"),
            ("a.sql", "SELECT song FROM lake.music_v2.plays p JOIN other o ON p.id = o.id", ""),
            ("a.py", "spark.table('lake.music_v2.plays').select('song')", "use title"),
            (
                "a.sql",
                "INSERT INTO lake.music_v2.plays SELECT id, song, dt FROM x.y",
                "select exactly id, title, note, dt",
            ),
            ("a.sql", "INSERT INTO lake.music_v2.plays SELECT id, song, dt, '' FROM x.y", "goes by position"),
            ("a.sql", "INSERT INTO lake.music_v2.plays SELECT * FROM x.y", "goes by position"),
            ("a.sql", "INSERT INTO lake.music_v2.plays (id, song) VALUES (1, 2)", "use title"),
            ("a.sql", "INSERT INTO lake.music_v2.plays SELECT id, song, '', dt FROM x.y", ""),
        ],
    );
}

#[test]
fn a_moved_writer_must_show_the_mask() {
    let unmasked = "write id as CAST(concat(";
    judged(
        &masked(Some(MASK)),
        &[
            ("a.sql", "INSERT INTO NEW SELECT id, dt FROM x.y", unmasked),
            ("a.sql", r"INSERT INTO NEW SELECT concat('*\\', right(id, 4)), dt FROM x.y", unmasked),
            ("a.sql", r"INSERT INTO NEW SELECT concat('*\\', right(id, 2)) || id, dt FROM x.y", unmasked),
            (
                "a.sql",
                r"INSERT INTO NEW SELECT concat('*\\', right(id, 2)), dt FROM x.y UNION ALL SELECT id, dt FROM x.z",
                unmasked,
            ),
            ("a.sql", r"INSERT INTO NEW SELECT CONCAT('*\\', RIGHT(trim(y.code), 2)) AS id, dt FROM x.y", ""),
            ("a.sql", "MERGE INTO NEW t USING x.y s ON t.dt = s.dt WHEN NOT MATCHED THEN INSERT *", unmasked),
            ("a.sql", "MERGE INTO music.towns t USING x.y s ON t.dt = s.dt WHEN NOT MATCHED THEN INSERT *", unmasked),
            ("a.sql", "UPDATE NEW SET id = 'a'", unmasked),
            ("a.sql", "DELETE FROM NEW WHERE dt = 'a'", ""),
            ("a.py", "df.writeTo('NEW').append()", unmasked),
        ],
    );
}

#[test]
fn the_rules_own_edits_of_masked_tables_pass_the_checks() {
    let mut merging = masked(Some(MASK));
    merging.mapping.tables[1].is_repartitioned = true;
    for (options, name, text) in [
        (masked(Some(MASK)), "a.sql", OVERWRITE.to_owned()),
        (masked(Some(MASK)), "a.sh", format!("spark-sql -e \"{OVERWRITE}\"")),
        (masked(Some(MASK)), "a.sh", format!("spark-sql -e '{OVERWRITE}'")),
        (masked(Some(MASK)), "a.py", format!("spark.sql('{OVERWRITE}')")),
        (masked(Some(MASK)), "a.py", "df.write.insertInto('music.towns', overwrite=True)".to_owned()),
        (merging, "a.sql", "INSERT OVERWRITE music.towns PARTITION (dt='a') SELECT 1".to_owned()),
    ] {
        let (_, new) = rewrite_with(&options, &[(name, &text)]);
        assert_eq!(states(&Scan::of(&files(&[(name, &new[0])]), &options)), [(Moved, "")], "{new:?}");
    }
}

#[test]
fn a_writer_under_a_keyed_hash_lists_every_edit_and_the_new_name_alone_settles_nothing() {
    let options = masked(None);
    let before = scan(&options, "a.sql", OVERWRITE);
    for edit in
        ["the table is lake.music_v2.cities", "partitionOverwriteMode=dynamic", "write id as the policy's keyed hash"]
    {
        assert!(before.uses[0].edits.iter().any(|one| one.contains(edit)), "{edit}: {before:?}");
        assert!(before.uses[0].consumer.note.contains(edit), "{edit}");
    }
    judged(&options, &[("a.sql", "WRITE_ALL", "erase all other partitions"), ("a.sql", "WRITE_ALL", "keyed hash")]);
}

#[test]
fn a_filter_of_the_policy_keeps_a_rewritten_writer_open() {
    let mut options = options();
    options.mapping.tables[1].kept_rows = Some("SELECT * FROM skein_source WHERE `id` > 0".to_owned());
    let (_, new) = rewrite_with(&options, &[("a.sql", OVERWRITE)]);
    judged(&options, &[("a.sql", &new[0], "WHERE `id` > 0"), ("a.sql", "DELETE FROM NEW WHERE dt = 1 AND id = 1", "")]);
}

#[test]
fn a_persons_mark_settles_one_statement_until_it_or_its_rules_change() {
    for (options, name, text, comment) in [
        (masked(None), "a.sql", "SET MODE=dynamic; WRITE_ALL + 7", "--"),
        (masked(None), "a.py", "df.limit(7).writeTo('NEW').append()", "#"),
        (options(), "a.py", "load('NEW', 7)", "#"),
        (options(), "a.sql", "INSERT INTO ${target} SELECT 7", "--"),
        (kept_names(), "a.sh", "trino --execute 'INSERT INTO music.towns SELECT 7, 2'", "#"),
    ] {
        let mark = mark_of(&scan(&options, name, text)).expect("it is offered");
        let marked = format!("{comment} {mark}\n{text}");
        assert!(scan(&options, name, &marked).is_clean(), "{marked}");
        assert!(scan(&options, name, &format!("{text}  {comment} {mark}")).is_clean(), "{text}");
        assert!(!scan(&options, name, &format!("{comment} {mark}\n{}", text.replace('7', "8"))).is_clean(), "{text}");
    }
    let mark = mark_of(&scan(&options(), "a.sql", "WRITE_ALL")).unwrap();
    assert!(!scan(&masked(None), "a.sql", &format!("-- {mark}\nWRITE_ALL")).is_clean(), "the policy has a mask now");
    assert!(!scan(&options(), "a.sql", &format!("-- {}\nWRITE_ALL", mark.replace("checked", "verified"))).is_clean());
    let old = scan(&options(), "a.sql", "MSCK REPAIR TABLE music.towns");
    assert_eq!(mark_of(&old), None, "it would go on writing the old table");
    let put = scan(&kept_names(), "a.sh", "hdfs dfs -put rows /hive/plays/dt=1");
    assert_eq!(states(&put)[0].0, NeedsPerson);
    assert_eq!(mark_of(&put), None, "it would go on writing the old folder");
}

#[test]
fn a_mark_stops_counting_when_the_code_that_its_statement_relies_on_changes() {
    let mut kept = masked(None);
    kept.mapping.keeps_names = true;
    let kept_overwrite = "SET MODE=dynamic; INSERT OVERWRITE lake.music.towns /* iceberg */ SELECT 1, 2";
    for (options, name, text, [old, new]) in [
        (masked(None), "a.sql", "SET MODE=dynamic; WRITE_ALL", ["SET MODE=dynamic;", ""]),
        (kept, "a.sql", kept_overwrite, ["SET MODE=dynamic;", ""]),
        (
            masked(None),
            "a.py",
            "spark.conf.set('MODE', 'dynamic')\ndf.write.insertInto('NEW', overwrite=True)",
            ["dynamic", "static"],
        ),
        (options(), "a.py", "load(df,\n  'NEW',\n  mode='append')", ["append", "overwrite"]),
        (options(), "a.sql", "INSERT INTO ${target}\nSELECT 7", ["7", "8"]),
        (
            masked(None),
            "a.sql",
            "CREATE TEMP VIEW v AS SELECT hmac(id), dt FROM x.y; CREATE TEMP VIEW w AS SELECT * FROM v; INSERT INTO NEW SELECT * FROM w",
            ["hmac(id)", "id"],
        ),
    ] {
        let comment = if name == "a.py" { "#" } else { "--" };
        let marks = marks_of(&scan(&options, name, text)).join(&format!("\n{comment} "));
        assert!(!marks.is_empty(), "{text}");
        let marked = format!("{comment} {marks}\n{text}");
        assert!(scan(&options, name, &marked).is_clean(), "{marked}");
        assert!(!scan(&options, name, &marked.replace(old, new)).is_clean(), "{marked}");
    }
    let blind = "INSERT INTO ${target} SELECT 7";
    let marked = format!("-- {}\n{blind}", mark_of(&scan(&options(), "a.sql", blind)).unwrap());
    assert!(!scan(&masked(None), "a.sql", &marked).is_clean(), "the policy has a mask now");
}

#[test]
fn a_baseline_hides_no_writer_that_has_become_dangerous() {
    for (options, known, now, is_clean) in [
        (kept_names(), "INSERT INTO music.towns SELECT 1, 2", OVERWRITE, false),
        (options(), OVERWRITE, "WRITE_ALL", false),
        (options(), "WRITE_ALL", "\nWRITE_ALL", true),
    ] {
        let mut current = scan(&options, "a.sql", now);
        current.leave_out(&json!(scan(&options, "a.sql", known))).unwrap();
        assert_eq!(current.is_clean(), is_clean, "{known}, then {now}");
    }
}

#[test]
fn a_file_without_comments_has_its_mark_in_the_stated_engines() {
    let job = ("job.json", r#"{"target": "lake.music_v2.cities"}"#);
    let mark = mark_of(&Scan::of(&files(&[job]), &options())).unwrap();
    let stated = format!("# {mark} job.json\r\n");
    assert!(Scan::of(&files(&[job, (STATED, &stated)]), &options()).is_clean());
    for copy in ["other.json", "old/job.json", "job.json.json"] {
        assert!(!Scan::of(&files(&[(copy, job.1), (STATED, &stated)]), &options()).is_clean(), "{copy}");
    }
    let without_path = files(&[job, (STATED, &format!("# {mark}"))]);
    assert!(!Scan::of(&without_path, &options()).is_clean());
    assert!(without_path.warnings()[0].contains("add the path"));
}

#[test]
fn a_wildcard_in_a_path_begins_no_comment() {
    for command in [
        "dfs -rm -r /tmp/stage/*",
        "ADD JAR /opt/lib/*",
        "!ls /*",
        "ADD JAR ${lib}/*",
        "ADD JAR lib/*.jar",
        "SET hivevar:in=${base}/*",
    ] {
        let text = format!(
            "{command};\nINSERT OVERWRITE TABLE music.towns PARTITION (dt)\nSELECT /*+ MAPJOIN(b) */ a.id, dt FROM raw.a a JOIN raw.b b ON a.id = b.id;"
        );
        let scan = Scan::of(&files(&[("a.hql", &text)]), &options());
        assert_eq!(Vec::from_iter(scan.uses.iter().map(|one| (one.consumer.line, one.consumer.writes))), [(2, true)]);
    }
}

#[test]
fn statements_that_fail_on_iceberg_or_give_other_names_go_to_a_person() {
    let legacy = "spark.sql.storeAssignmentPolicy=LEGACY";
    judged(
        &kept_names(),
        &[
            ("a.sql", "SHOW COLUMNS IN music.towns", "no SHOW COLUMNS"),
            ("a.sql", &format!("SET {legacy}; INSERT INTO music.towns SELECT 1, 2"), "forbids"),
            ("a.sql", "DESCRIBE music.towns", ""),
        ],
    );
    judged(
        &options(),
        &[
            ("a.sql", "SHOW COLUMNS IN NEW", "no SHOW COLUMNS"),
            ("a.sql", &format!("SET {legacy}; INSERT INTO NEW SELECT 1, 2"), "forbids"),
            (
                "a.py",
                "spark.conf.set('spark.sql.storeAssignmentPolicy', 'legacy')\ndf.write.insertInto('music.towns')",
                "forbids",
            ),
            (
                "a.py",
                "names = spark.sql('DESCRIBE music.plays').collect()\nspark.table('music.plays').select(names)",
                "lists the columns",
            ),
        ],
    );
    let insert = "INSERT INTO music.towns SELECT 1, 2";
    let run = format!("spark-sql \\\n  --conf {legacy} -f a.sql");
    let scan = Scan::of(&files(&[("a.sql", insert), ("b.sql", insert), ("run.sh", &run)]), &options());
    assert_eq!(Vec::from_iter(states(&scan).into_iter().map(|(state, _)| state)), [NeedsPerson, NeedsEdit]);
    assert_eq!(states(&self::scan(&kept_names(), "a.sql", &format!("-- SET {legacy};\n{insert}"))), [(Fine, "")]);
}
