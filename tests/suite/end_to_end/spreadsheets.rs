//! CSV files as spreadsheets save them.

use serde_json::{Map, json};
use skein_tests::{World, policy};

const PLAIN: &str = "id,name\n1,Zoë\n2,\"a, \"\"b\"\"\"\n";

#[test]
fn csv_as_spreadsheets_save_it_gives_the_same_rows_or_is_refused_by_name() {
    let header = json!({ "skip.header.line.count": "1" });
    let utf16 = |text: &str| text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>();
    let files = [
        ("plain", PLAIN.into(), header.clone(), ""),
        ("windows", format!("\u{feff}{}", PLAIN.replace('\n', "\r\n")).into(), header.clone(), ""),
        ("mac", PLAIN.trim_end().replace('\n', "\r").into(), header.clone(), ""),
        ("titled", format!("Plays,\n,\n{PLAIN}").into(), json!({ "skip.header.line.count": "3" }), ""),
        ("semicolons", "\u{feff}\"1\";\"Zoë\"\n\"2\";\"a, \"\"b\"\"\"\n".into(), json!({ "separatorChar": ";" }), ""),
        ("unicode", utf16("\u{feff}id,name\r\n1,Ann\r\n"), header, "FORMAT_UNSUPPORTED"),
        (
            "ansi",
            b"1,Zo\xeb\r\n2,\"a, \"\"b\"\"\"\r\n".to_vec(),
            json!({ "serialization.encoding": "windows-1252" }),
            "",
        ),
    ];
    let world = World::with(&[("music.db/typed/0", "FROM (VALUES ('1', 'Zoë'), ('2', 'a, \"b\"')) t(id, name)")]);
    let mut tables = Map::new();
    for (name, bytes, storage, _) in &files {
        let folder = world.warehouse().join("music.db").join(name);
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(folder.join("sheet.csv"), bytes).unwrap();
        let columns = json!([{ "name": "id", "type": "string" }, { "name": "name", "type": "string" }]);
        let serde = "org.apache.hadoop.hive.serde2.OpenCSVSerde";
        tables.insert((*name).to_owned(), json!({ "columns": columns, "serde": serde, "storage": storage }));
    }
    world.describe(&json!({ "database": "music", "tables": tables }));
    let node = world.start();
    node.cli.migrate(&policy("all", "music.*", ""));
    let checksum = |dataset: &str| node.cli.document(&["report", dataset])["table"]["found"].clone();
    let expected = checksum("music.typed");
    assert_eq!(expected["rows"], 2);
    for (name, _, _, code) in files {
        let dataset = format!("music.{name}");
        node.cli.expect(&dataset, if code.is_empty() { "committed" } else { "quarantined" }, code);
        assert!(!code.is_empty() || checksum(&dataset) == expected, "{name} has other rows");
    }
}
