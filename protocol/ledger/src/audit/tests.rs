//! Whatever is altered, left out, put in or moved is noticed; the form of records never changes.

use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;

/// Records that outsiders can try their programs on, such as the one in `docs/operate/access.md`.
const VECTORS: &str = include_str!("vectors.jsonl");

fn record(actor: &str, action: Action, subject: &str, reason: &str) -> Record {
    Record {
        sequence: 0,
        index: 7,
        at_millis: 1_766_000_000_000,
        actor: actor.to_owned(),
        action,
        subject: subject.to_owned(),
        policy: None,
        migrations: 0,
        tables: Vec::new(),
        partitions: Vec::new(),
        reason: reason.to_owned(),
        entry: Hash256::of(reason.as_bytes()),
        previous: Hash256::default(),
        hash: Hash256::default(),
    }
}

fn chain(records: Vec<Record>) -> Vec<Record> {
    let mut head = Head::default();
    let link = |record: Record| {
        let record = record.linked(head);
        head = record.head();
        record
    };
    records.into_iter().map(link).collect()
}

/// Where the log ends, if all of it fits.
fn end<'a>(records: impl IntoIterator<Item = &'a Record>) -> Result<Head, Misfit> {
    records.into_iter().try_fold(Head::default(), |head, record| follows(head, record).map(|()| record.head()))
}

#[test]
fn the_form_of_records_never_changes() {
    let applied = Record {
        policy: Some("playlists-to-iceberg".into()),
        migrations: 1500,
        ..record("anna", Action::PolicyApplied, "policy playlists-to-iceberg, generation 1: 1500 new", "wave 3")
    };
    let odd = "\"quoted\" \\ back, tab\t, line\n, bell\u{7}, del\u{7f}, ü, 雁, 🪿, \u{2028}, </script>";
    let records = chain(vec![
        applied,
        record("bo@example.com", Action::SignedIn, "console (operator), until 2026-01-01 00:00:00Z", ""),
        record("admin", Action::TokenRevoked, "token bo@example.com", odd),
        record("admin", Action::NodeRemoved, "node 18446744073709551615", "its disk died"),
        Record {
            migrations: 1,
            tables: vec!["lake.plays".to_owned(), "music.plays".to_owned()],
            partitions: vec!["city=Malmö".to_owned()],
            ..record("anna", Action::PartlyRolledBack, "policy music: music.plays (city=Malmö)", "")
        },
    ]);
    let lines: Vec<String> = records.iter().map(|record| serde_json::to_string(record).unwrap()).collect();
    assert_eq!(
        VECTORS.lines().collect::<Vec<_>>(),
        lines,
        "vectors.jsonl shall have these lines:\n{}",
        lines.join("\n")
    );
    assert!(end(&records).is_ok());
}

fn any_record() -> impl Strategy<Value = Record> {
    let action = (0..Action::ALL.len()).prop_map(|at| Action::ALL[at]);
    (any::<(u64, u64, u32, [u8; 32])>(), ".*", action, ".*", prop::option::of("[a-z]{1,9}"), ".*").prop_map(
        |((index, at_millis, migrations, entry), actor, action, subject, policy, reason)| Record {
            index,
            at_millis,
            migrations,
            tables: subject.split_whitespace().map(str::to_owned).collect(),
            partitions: reason.split_whitespace().map(str::to_owned).collect(),
            entry: Hash256(entry),
            policy: policy.map(|name| name.as_str().into()),
            ..record(&actor, action, &subject, &reason)
        },
    )
}

/// Another value of the same kind.
fn altered(value: &Value, by: u64) -> Value {
    match value {
        Value::Number(number) => json!(number.as_u64().unwrap_or_default() ^ (1 << (by % 32))),
        Value::String(text) if text.len() == 64 => json!(Hash256::of(text.as_bytes())),
        Value::String(text) => match Action::ALL.iter().position(|action| action.as_str() == text) {
            Some(at) => json!(Action::ALL[(at + 1) % Action::ALL.len()]),
            None => json!(format!("{text}.")),
        },
        Value::Array(names) => json!(names[1..]),
        _ => json!("policy"),
    }
}

proptest! {
    #[test]
    fn whatever_is_altered_left_out_put_in_or_moved_is_noticed(
        records in prop::collection::vec(any_record(), 2..6),
        at in any::<prop::sample::Index>(),
        other in any::<prop::sample::Index>(),
        by in any::<u64>(),
    ) {
        let records = chain(records);
        let (count, at) = (records.len(), at.index(records.len()));
        let head = end(&records).expect("it was just linked");
        let fits = |records: &[Record]| end(records) == Ok(head);

        let Value::Object(fields) = serde_json::to_value(&records[at]).unwrap() else { unreachable!("a record is an object") };
        for (name, value) in &fields {
            let mut fields = fields.clone();
            fields.insert(name.clone(), altered(value, by));
            let mut tampered = records.clone();
            tampered[at] = serde_json::from_value(Value::Object(fields)).unwrap();
            prop_assert!(!fits(&tampered), "{name} of record {at}");
            // Who gives it a new hash betrays himself at the next record, or at the head that others know.
            tampered[at].hash = tampered[at].computed_hash();
            prop_assert!(name == "hash" || !fits(&tampered), "{name} of record {at}, with its hash");
        }

        let mut left_out = records.clone();
        left_out.remove(at);
        prop_assert!(!fits(&left_out));

        let other = other.index(count);
        if other != at {
            let mut moved = records.clone();
            moved.swap(at, other);
            prop_assert!(!fits(&moved));
        }

        let mut put_in = records.clone();
        put_in.insert(other, records[at].clone());
        prop_assert!(!fits(&put_in));
    }
}
