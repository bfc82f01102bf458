//! Moved code that would leak a masked value, mask it twice, or compare it with a clear one.

use crate::checks::{judged, mark_of, masked, scan};
use crate::options;

const HASH: &str = "CAST(sha2(`id`, 256) AS string)";

#[test]
fn moved_code_that_computes_with_a_masked_column_stays_open() {
    let changed = "whose values the policy changes";
    judged(
        &masked(Some(HASH)),
        &[
            ("a.sql", "SELECT dt FROM NEW WHERE id = 'a'", changed),
            ("a.sql", "DELETE FROM NEW WHERE id IN ('a')", changed),
            ("a.sql", "SELECT 1 FROM NEW c JOIN x.y s ON c.id = s.id", changed),
            ("a.sql", "SELECT 1 FROM (SELECT id FROM NEW) c WHERE id = 'a'", changed),
            ("a.sql", "SELECT 1 FROM (SELECT * FROM NEW) c WHERE id = 'a'", changed),
            ("a.sql", "WITH w AS (SELECT id AS code FROM NEW) SELECT 1 FROM w WHERE w.code = 'a'", changed),
            ("a.sql", "SELECT 1 FROM (SELECT dt, id FROM NEW) c(day, code) WHERE code = 'a'", changed),
            ("a.sql", "SELECT 1 FROM (SELECT a FROM x.y UNION ALL SELECT id FROM NEW) u WHERE a = 'a'", changed),
            ("a.sql", "SELECT 1 FROM (SELECT * FROM x.y UNION ALL SELECT * FROM NEW) u WHERE a = 'a'", changed),
            ("a.sql", "SELECT id AS code FROM NEW HAVING code = 'a'", changed),
            ("a.sql", "SELECT 1 FROM x.y WHERE code IN (SELECT id FROM NEW)", changed),
            ("a.sql", "SELECT 1 FROM x.y JOIN NEW USING (id)", changed),
            ("a.sql", "SELECT 1 FROM NEW WHERE NEW.id = 'a'", changed),
            ("a.sql", "CREATE TEMPORARY VIEW v AS SELECT * FROM NEW; SELECT 1 FROM v WHERE id = 'a'", changed),
            ("a.sql", "SELECT 1 FROM x.y WHERE code IN (SELECT id FROM music.towns)", changed),
            ("a.sql", "SELECT code FROM (SELECT dt, id FROM NEW) c(day, code) WHERE day = 'a'", ""),
            ("a.sql", "SELECT 1 FROM (SELECT id AS code FROM NEW) c WHERE code = sha2('a', 256)", ""),
            ("a.sql", "SELECT 1 FROM x.y WHERE EXISTS (SELECT * FROM NEW WHERE dt = day)", ""),
            ("a.sql", "SELECT 1 FROM (SELECT * FROM NEW UNION ALL SELECT * FROM NEW) u WHERE dt = 'a'", ""),
            ("a.sql", "SELECT id FROM NEW EXCEPT SELECT code FROM x.y", changed),
            ("a.sql", "SELECT code FROM x.y INTERSECT SELECT id FROM music.towns", changed),
            (
                "a.sql",
                "MERGE INTO x.y t USING NEW s ON t.dt = s.dt WHEN MATCHED AND s.id <> t.code THEN DELETE",
                changed,
            ),
            ("a.sql", "CREATE VIEW x.v AS SELECT * FROM NEW; SELECT 1 FROM x.v WHERE id = 'a'", changed),
            ("a.sql", "CREATE TEMPORARY VIEW v AS TABLE NEW; SELECT 1 FROM v WHERE id = 'a'", changed),
            ("a.sql", "CREATE TEMPORARY VIEW v AS SELECT * FROM NEW; SELECT count(*) FROM v", ""),
            ("a.sql", "SELECT 1 FROM (SELECT struct(*) s FROM NEW) WHERE s.id = 'a'", changed),
            ("a.py", "spark.sql('SELECT * FROM NEW').filter(\"id = 'a'\")", changed),
            ("a.py", "spark.sql('SELECT * FROM music.towns').filter(\"id = 'a'\")", changed),
            ("a.sql", "SELECT upper(id) FROM NEW", changed),
            ("a.py", "spark.table('NEW').filter(\"id = 'a'\")", changed),
            ("a.py", "spark.table('NEW').selectExpr('id').filter(\"id = 'a'\")", changed),
            ("a.sql", "SELECT id, c.id AS code FROM NEW c WHERE dt = 'a'", ""),
            ("a.sql", "SELECT 1 FROM NEW c JOIN x.y s ON c.id = sha2(s.id, 256)", ""),
            ("a.sql", "DELETE FROM NEW WHERE dt = 'a' AND id = sha2('a', 256)", ""),
            ("a.py", "spark.table('NEW').count()", ""),
        ],
    );
}

#[test]
fn a_mask_must_get_its_own_clear_value_once() {
    judged(
        &masked(Some(HASH)),
        &[
            ("a.sql", "INSERT INTO NEW SELECT sha2(dt, 256) AS id, dt FROM x.y", "write id as"),
            ("a.sql", "INSERT INTO NEW SELECT sha2(id, 256) AS id, id AS dt FROM x.y", "clear value of id"),
            ("a.sql", "INSERT INTO NEW SELECT sha2(id, 256) AS id, 'b' FROM NEW", "a second time"),
            ("a.sql", "INSERT INTO NEW SELECT id, 'b' FROM NEW", "a second time"),
            ("a.sql", "INSERT INTO music.towns SELECT id, 'b' FROM music.towns", "a second time"),
        ],
    );
}

#[test]
fn a_mark_on_a_dataframe_ends_when_the_code_that_makes_its_rows_changes() {
    let options = masked(Some(HASH));
    let job = "rows = df.selectExpr('sha2(id, 256) AS id', 'dt')\nrows.writeTo('NEW').append()";
    let marked = format!("# {}\n{job}", mark_of(&scan(&options, "a.py", job)).unwrap());
    assert!(scan(&options, "a.py", &marked).is_clean());
    assert!(!scan(&options, "a.py", &marked.replace("sha2(id, 256) AS ", "")).is_clean());
}

#[test]
fn a_writer_of_a_table_that_only_renames_columns_must_fill_each_with_its_own_values() {
    let mut renamed = options();
    renamed.mapping.tables[0].new_columns.remove(2);
    let by_position = "goes by position";
    judged(
        &renamed,
        &[
            ("a.sql", "INSERT INTO lake.music_v2.plays SELECT song, id, dt FROM x.y", by_position),
            ("a.sql", "INSERT INTO lake.music_v2.plays SELECT id, dt FROM x.y", by_position),
            ("a.sql", "INSERT INTO lake.music_v2.plays SELECT id, song, dt, more FROM x.y", by_position),
            ("a.sql", "INSERT INTO lake.music_v2.plays SELECT a.id, b.id, dt FROM x.a, x.b", ""),
            ("a.sql", "INSERT INTO lake.music_v2.plays SELECT explode(m), dt FROM x.y", ""),
            ("a.py", "df.toDF('id', 'song', 'dt').writeTo('lake.music_v2.plays').append()", "use title"),
            ("a.py", "df.select('id', 'dt').writeTo('lake.music_v2.plays').append()", "lacks the column title"),
            ("a.py", "df.selectExpr('id', 'song AS title', 'dt').writeTo('lake.music_v2.plays').append()", ""),
        ],
    );
}

#[test]
fn only_a_hash_may_be_compared_with_the_policys_expression() {
    for (sql, keeps_values_apart) in [
        ("CAST(CASE WHEN `id` IS NOT NULL THEN '***' END AS string)", false),
        ("right(`id`, 2)", false),
        ("sha2(left(`id`, 1), 256)", false),
        ("CAST(sha2(CAST(`id` AS string), 256) AS string)", true),
    ] {
        let options = masked(Some(sql));
        let compared = format!("DELETE FROM NEW WHERE dt = 'a' AND id = {}", sql.replace("`id`", "'a@b'"));
        assert_eq!(scan(&options, "a.sql", &compared).is_clean(), keeps_values_apart, "{sql}");
        let clear = scan(&options, "a.sql", "SELECT 1 FROM NEW WHERE id = 'a@b'");
        assert_eq!(clear.uses[0].consumer.note.contains("write `id =`"), keeps_values_apart, "{sql}");
    }
}

#[test]
fn a_writer_need_not_mask_only_the_values_that_come_from_a_new_table() {
    for (query, must_mask) in [
        ("SELECT id, dt FROM music.towns", true),
        ("SELECT s.id, s.dt FROM x.y s LEFT ANTI JOIN NEW u ON s.dt = u.dt", true),
        ("SELECT id, dt FROM x.y LEFT ANTI JOIN NEW USING (dt)", true),
        ("SELECT u.id, dt FROM NEW u UNION ALL SELECT u.id, dt FROM x.y u", true),
        ("SELECT * FROM x.y LEFT ANTI JOIN NEW USING (dt)", true),
        ("SELECT 'a@b' AS id, dt FROM NEW", true),
        ("SELECT id, dt FROM NEW", false),
        ("SELECT * FROM NEW", false),
        ("SELECT u.id, s.dt FROM x.y s JOIN NEW AS u ON s.dt = u.dt", false),
        ("SELECT cities.id, s.dt FROM x.y s JOIN NEW ON s.dt = cities.dt", false),
    ] {
        let scan = scan(&masked(Some(HASH)), "a.sql", &format!("INSERT INTO NEW {query}"));
        let note = &scan.uses[0].consumer.note;
        assert_eq!(note.contains("write id as"), must_mask, "{query}: {note}");
        assert_eq!(note.contains("a second time"), query.contains("NEW"), "{query}: {note}");
    }
}
