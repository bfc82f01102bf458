//! The statements that set a source aside, bring it back and delete it, for each kind of source and store.

use super::*;
use crate::retire::RemovalStep;

/// All statements of each step: setting aside, bringing back, deleting.
fn steps(advice: &Retirement) -> [Vec<&str>; 3] {
    let parts = || advice.statements.iter();
    [
        parts().filter_map(|part| part.set_aside.as_deref()).collect(),
        parts().filter_map(|part| part.bring_back.as_deref()).collect(),
        parts().filter_map(|part| part.delete_later.as_deref()).collect(),
    ]
}

fn advice_of(facts: &HandoverFacts) -> Retirement {
    advise(facts, &Surroundings::default()).advice
}

/// The table `db.t` of a metastore.
fn registered(location: &str, entry: SourceEntry) -> HandoverFacts {
    let mut facts = HandoverFacts { entry, source_name: TableName::new("db", "t"), ..migrated(location, "a") };
    facts.index.rules.source.dataset = facts.source_name.clone();
    facts
}

fn in_folder(location: &str) -> HandoverFacts {
    HandoverFacts { naming: EntryNaming::NoCatalog, ..registered(location, SourceEntry::Unregistered) }
}

fn move_aside(facts: &mut HandoverFacts) {
    facts.contents.folders[0].exists = false;
    facts.contents.folders[0].is_set_aside = true;
    facts.listing = None;
}

const RENAME: &str = "ALTER TABLE `db`.`t` RENAME TO `db`.`t_skein_backup`;";
const RENAME_BACK: &str = "ALTER TABLE `db`.`t_skein_backup` RENAME TO `db`.`t`;";
const DROP_RENAMED: &str = "DROP TABLE `db`.`t_skein_backup`;";

#[test]
fn a_folder_moves_into_a_hidden_one_and_is_deleted_there() {
    let advice = advice_of(&in_folder("/w/dt=it's"));
    let [set_aside, bring_back, delete] = steps(&advice);
    let hidden = r"'/w/.dt_it'\''s.skein-retired'";
    assert_eq!(set_aside, [format!(r"mkdir {hidden} && mv '/w/dt=it'\''s' {hidden}")]);
    assert_eq!(bring_back, [format!(r"mv -n '/w/.dt_it'\''s.skein-retired/dt=it'\''s' '/w/' && rmdir {hidden}")]);
    assert_eq!(delete, [format!("rm -r {hidden}")]);
    assert_eq!(advice.commands, [r"rm -r '/w/dt=it'\''s'"]);
}

#[test]
fn an_external_table_on_hdfs_is_renamed_and_its_folder_is_moved() {
    let advice = advice_of(&registered("hdfs://c/w/t", SourceEntry::KeepsFiles));
    let [set_aside, bring_back, delete] = steps(&advice);
    let hidden = "'hdfs://c/w/.t.skein-retired'";
    let away = format!("hadoop fs -mkdir {hidden} && hadoop fs -mv 'hdfs://c/w/t' {hidden}");
    let back = format!("hadoop fs -mv 'hdfs://c/w/.t.skein-retired/t' 'hdfs://c/w/' && hadoop fs -rmdir {hidden}");
    assert_eq!(set_aside, [RENAME, away.as_str()]);
    assert_eq!(bring_back, [RENAME_BACK, back.as_str()]);
    assert_eq!(delete, [DROP_RENAMED, format!("hadoop fs -rm -r {hidden}").as_str()]);
    assert_eq!(advice.drop.as_deref(), Some("DROP TABLE `db`.`t`;"));
}

#[test]
fn managed_and_iceberg_tables_are_only_renamed() {
    let mut facts = registered("/w/t", SourceEntry::OwnsFiles);
    assert_eq!(steps(&advice_of(&facts)), [[RENAME], [RENAME_BACK], [DROP_RENAMED]]);
    make_iceberg(&mut facts);
    let purge = "DROP TABLE `db`.`t_skein_backup` PURGE;";
    assert_eq!(steps(&advice_of(&facts)), [[RENAME], [RENAME_BACK], [purge]]);
}

#[test]
fn a_source_that_cannot_be_set_aside_says_so_and_is_deleted_in_place() {
    let mut object = in_folder("s3://b/t.csv");
    object.contents.folders[0].single_file = Some(7);
    let in_glue = HandoverFacts { naming: EntryNaming::Glue, ..in_folder(FOLDER) };
    for (facts, limit, deletion) in [
        (in_folder(FOLDER), "S3 has no cheap way", "aws s3 rm --recursive 's3://b/w/t/'"),
        (object, "S3 has no cheap way", "aws s3 rm 's3://b/t.csv'"),
        (in_folder("gs://b/t"), "Google Cloud Storage has no", "gcloud storage rm --recursive 'gs://b/t'"),
        (in_folder("abfss://c@a/t"), "Azure Blob Storage has no", "hadoop fs -rm -r 'abfss://c@a/t'"),
        (in_folder("hdfs://c"), "no parent folder", "hadoop fs -rm -r 'hdfs://c'"),
        (in_glue, "Glue cannot rename", "aws s3 rm --recursive 's3://b/w/t/'"),
        (registered(FOLDER, SourceEntry::OwnsFiles), "Hive copies every file", "DROP TABLE `db`.`t`;"),
    ] {
        let advice = advice_of(&facts);
        assert_eq!(steps(&advice), [vec![], vec![], vec![deletion]]);
        assert!(RemovalStep::all(&[advice])[0].advice.concat().contains(limit), "{limit}");
    }
}

#[test]
fn a_name_or_a_folder_that_is_taken_is_never_overwritten_or_deleted() {
    let taken = Surroundings { is_backup_name_taken: true, ..Surroundings::default() };
    let advice = advise(&registered("/w/t", SourceEntry::OwnsFiles), &taken).advice;
    assert_eq!(steps(&advice), [vec![], vec![], vec!["DROP TABLE `db`.`t`;"]]);

    let mut facts = in_folder("/w/t");
    facts.contents.folders[0].is_set_aside = true;
    let advice = advice_of(&facts);
    assert!(advice.withheld.concat().contains("/w/.t.skein-retired"), "{advice:?}");
    assert!(advice.commands.is_empty() && steps(&advice)[0].is_empty() && steps(&advice)[2].is_empty());
}

#[test]
fn data_that_is_set_aside_can_be_brought_back_also_when_its_deletion_is_withheld() {
    let mut facts = registered("/w/t", SourceEntry::KeepsFiles);
    facts.naming = EntryNaming::SetAside;
    facts.source_name = TableName::new("db", "t_skein_backup");
    move_aside(&mut facts);
    let back = vec![RENAME_BACK, "mv -n '/w/.t.skein-retired/t' '/w/' && rmdir '/w/.t.skein-retired'"];
    let delete = vec![DROP_RENAMED, "rm -r '/w/.t.skein-retired'"];
    assert_eq!(steps(&advice_of(&facts)), [vec![], back.clone(), delete]);
    facts.target = None;
    assert_eq!(steps(&advice_of(&facts)), [vec![], back, vec![]]);
}

#[test]
fn shared_and_nested_folders_of_several_sources_are_moved_once() {
    let sources = ["/w/t/inner", "/w/t", "/w/t2", "/w/t"].map(|location| advice_of(&in_folder(location)));
    let steps = RemovalStep::all(&sources);
    assert_eq!(steps.iter().map(|step| step.shell.len()).collect::<Vec<_>>(), [2, 2, 2]);
    assert_eq!(steps[2].shell, ["rm -r '/w/.t.skein-retired'", "rm -r '/w/.t2.skein-retired'"]);
}

#[test]
fn one_obstacle_in_a_merge_withholds_setting_aside_for_all_of_its_tables() {
    let mut damaged = in_folder("/w/u");
    store(&mut damaged, "never-migrated");
    let records = [in_folder("/w/t"), damaged].map(|facts| advise(&facts, &Surroundings::default()));
    assert!(advice_for_all(records.into()).advice.statements.is_empty());
}

#[test]
fn a_single_file_stays_migrated_when_a_rename_changes_its_id() {
    let mut facts = in_folder("/w/t.csv");
    facts.contents.folders[0].single_file = Some(7);
    let record = advise(&facts, &Surroundings::default());
    assert_eq!(record.advice.commands, ["rm '/w/t.csv'"]);

    facts.auxiliary = record.auxiliary;
    listing(&mut facts).files.update_at(0, |file| file.version = "renamed".to_owned());
    let id = listing(&mut facts).files.at(0).id();
    facts.contents.files = facts.contents.files.iter().map(|file| StoredFile { id, ..file }).collect();
    assert_eq!(advice_of(&facts).withheld, Vec::<String>::new());
    facts.contents.folders[0].single_file = Some(8);
    assert!(advice_of(&facts).withheld.concat().contains("never migrated"));
}

#[test]
fn a_purge_of_files_outside_of_the_tables_folder_is_named_or_withheld() {
    let mut facts = registered("/w/t", SourceEntry::Unregistered);
    make_iceberg(&mut facts);
    facts.contents.outside_folders.push("/imports/t".to_owned());
    let advice = advice_of(&facts);
    assert!(advice.drop.is_some() && advice.notes.sentences().concat().contains("/imports/t"), "{advice:?}");
    facts.contents.is_gc_disabled = true;
    let advice = advice_of(&facts);
    assert!(advice.drop.is_none() && advice.statements.is_empty(), "{advice:?}");
    assert!(advice.withheld.concat().contains("/imports/t"), "{advice:?}");
}

#[test]
fn a_table_with_imported_files_gets_no_statement() {
    let mut facts = registered("/w/t", SourceEntry::Unregistered);
    make_iceberg(&mut facts);
    facts.contents.imported_folders.push("/imports/t".to_owned());
    let advice = advice_of(&facts);
    assert_eq!(advice.drop, None);
    assert_eq!(advice.statements, []);
    assert!(advice.withheld.concat().contains("/imports/t"), "{advice:?}");
}

#[test]
fn partitions_with_delete_files_are_named() {
    for (partition, is_named) in [(Some(r#"["1"]"#), true), (Some(r#"["2"]"#), false), (None, true)] {
        let mut facts = sound();
        target(&mut facts).partitions_with_deletes.insert(partition.map(str::to_owned));
        assert_eq!(advice_of(&facts).only_in_source.concat().contains("delete files"), is_named, "{partition:?}");
    }
}

#[test]
fn a_table_of_sparks_migrate_is_purged_only_if_its_hive_backup_would_have_been_found() {
    let mut facts = registered("/w/t", SourceEntry::Unregistered);
    make_iceberg(&mut facts);
    facts.contents.is_migrated_in_place = true;
    let advice = advice_of(&facts);
    assert!(advice.drop.is_none() && advice.statements.is_empty(), "{advice:?}");
    assert!(advice.withheld.concat().contains("db.t_backup_"), "{advice:?}");
    let known = Surroundings { are_hive_neighbours_known: true, ..Surroundings::default() };
    assert!(advise(&facts, &known).advice.drop.is_some());
}

#[test]
fn an_iceberg_table_without_a_catalog_gets_no_statement_that_could_name_another_table() {
    let mut facts = in_folder("/w/t");
    make_iceberg(&mut facts);
    let advice = advice_of(&facts);
    assert!(advice.drop.is_none() && advice.statements.is_empty() && advice.commands.is_empty(), "{advice:?}");
    assert!(advice.withheld.concat().contains("without a catalog"), "{advice:?}");
}
