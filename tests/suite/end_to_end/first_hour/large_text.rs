//! Text files that are split, and types that are inferred in batches, with tiny sizes.

use super::shell;

const TABLES: &str = r#"
mkdir -p old/db.db/hive old/db.db/plain
(echo id,version; seq 300 | awk '{print $1 % 100 "," $1}'; echo end) > old/db.db/hive/0
(echo id,version,note; seq 300 | awk '{print $1 % 100 "," $1 ",\"a\nb\""}'; echo 7,300.5,c) > old/db.db/plain/0.csv
cat > tables.json <<END
{"tables": {"db.plain": {"csv": {}}, "db.hive": {
  "serde": "org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe",
  "columns": [{"name": "id", "type": "int"}, {"name": "version", "type": "int"}],
  "storage": {"field.delim": ",", "skip.header.line.count": "1", "skip.footer.line.count": "1"}}}}
END
cat > rules.yaml <<END
apiVersion: skein/v1
kind: MigrationPolicy
metadata: { name: newest, owner: me }
spec:
  source: { connection: legacy, include: ["db.*"] }
  target: { connection: lake }
  clean: [{ keepOne: { key: [id], orderBy: [{ column: version, direction: desc }] } }]
END
"#;

#[test]
fn split_text_is_deduplicated_synced_and_verified_like_whole_files() {
    let folder = tempfile::tempdir().unwrap();
    let run = |script: &str| shell(folder.path(), script).ended_with(0).stdout;
    let arguments = "old lake --description tables.json --policy rules.yaml";
    let tiny = format!("SKEIN_TEST_GRANULARITY=tiny skein copy {arguments}");
    run(TABLES);
    assert_eq!(run(&format!("{tiny} --dry-run -o json")).matches("\"borders\"").count(), 2);
    run(&tiny);
    // With the normal sizes, the comparison reads each file in one pass.
    run(&format!("skein compare {arguments}"));
    run(&format!("echo 500,1,d >> old/db.db/plain/0.csv; {tiny} --verify"));
    run(&format!("SKEIN_TEST_GRANULARITY=tiny skein compare {arguments}"));
    run(&format!("skein compare {arguments}"));
}
