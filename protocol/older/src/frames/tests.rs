//! Types that have grown since a format was released.

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use skein_wire::{Format, plain};

use super::layout::{Container, Content, Named, Shape};
use super::*;

/// As a release had it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct Released {
    name: String,
    state: ReleasedState,
    sizes: BTreeMap<u16, Vec<i64>>,
    ratio: f64,
    pair: (bool, Option<u32>),
    hash: [u8; 4],
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
enum ReleasedState {
    Idle,
    Running { since: u64 },
    Failed(String),
}

/// As it is today: with a field between others, two at the end, and another variant.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct Today {
    name: String,
    labels: Vec<String>,
    state: State,
    sizes: BTreeMap<u16, Vec<i64>>,
    ratio: f64,
    pair: (bool, Option<u32>),
    hash: [u8; 4],
    owner: Option<String>,
    before: (State, f64),
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
enum State {
    Paused { by: String },
    Idle,
    Running { since: u64, slots: u8 },
    Failed(String),
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
enum Code {
    #[serde(rename = "NEW_CODE")]
    New,
    #[serde(rename = "INTERNAL")]
    Internal,
}

const LAYOUT: &str = r#"{
    "frames": {"Thing": {"TYPENAME": "Thing"}, "Code": {"TYPENAME": "Code"}},
    "types": {
        "Thing": {"STRUCT": [
            {"name": "STR"}, {"state": {"TYPENAME": "State"}}, {"sizes": {"MAP": {"KEY": "U16", "VALUE": {"SEQ": "I64"}}}},
            {"ratio": "F64"}, {"pair": {"TUPLE": ["BOOL", {"OPTION": "U32"}]}}, {"hash": {"TUPLEARRAY": {"CONTENT": "U8", "SIZE": 4}}}
        ]},
        "State": {"ENUM": {
            "0": {"Idle": "UNIT"}, "1": {"Running": {"STRUCT": [{"since": "U64"}]}}, "2": {"Failed": {"NEWTYPE": "STR"}}
        }},
        "Code": {"ENUM": {"0": {"NOT_FOUND": "UNIT"}, "1": {"INTERNAL": "UNIT"}}}
    }
}"#;

const TODAY: &str = r#"{
    "frames": {"Thing": {"TYPENAME": "Today"}, "Code": {"TYPENAME": "Code"}},
    "types": {
        "Today": {"STRUCT": [
            {"name": "STR"}, {"labels": {"SEQ": "STR"}}, {"state": {"TYPENAME": "State"}},
            {"sizes": {"MAP": {"KEY": "U16", "VALUE": {"SEQ": "I64"}}}}, {"ratio": "F64"},
            {"pair": {"TUPLE": ["BOOL", {"OPTION": "U32"}]}}, {"hash": {"TUPLEARRAY": {"CONTENT": "U8", "SIZE": 4}}},
            {"owner": {"OPTION": "STR"}}, {"before": {"TUPLE": [{"TYPENAME": "State"}, "F64"]}}
        ]},
        "State": {"ENUM": {
            "0": {"Paused": {"STRUCT": [{"by": "STR"}]}}, "1": {"Idle": "UNIT"},
            "2": {"Running": {"STRUCT": [{"since": "U64"}, {"slots": "U8"}]}}, "3": {"Failed": {"NEWTYPE": "STR"}}
        }},
        "Code": {"ENUM": {"0": {"NEW_CODE": "UNIT"}, "1": {"INTERNAL": "UNIT"}}}
    }
}"#;

fn read<T: DeserializeOwned>(frame: &str, stored: &[u8]) -> Result<(T, usize), Mismatch> {
    let mut newest = Vec::new();
    let length = convert(frame, stored, &Layout::parse(LAYOUT), &Layout::parse(TODAY), &mut newest)?;
    let (value, read) = plain::read(&newest).map_err(Mismatch::Wrong)?;
    assert_eq!(read, newest.len());
    Ok((value, length))
}

fn write(frame: &str, value: &impl Serialize) -> Result<Vec<u8>, Mismatch> {
    let mut written = Vec::new();
    convert(frame, &bytes(value), &Layout::parse(TODAY), &Layout::parse(LAYOUT), &mut written).map(|_| written)
}

fn released(state: ReleasedState) -> Released {
    let sizes = BTreeMap::from([(7, vec![-1, 0, 300, i64::MIN]), (300, vec![])]);
    Released { name: "geese".to_owned(), state, sizes, ratio: -0.5, pair: (true, Some(70_000)), hash: [1, 2, 3, 255] }
}

fn today(state: State) -> Today {
    let Released { name, sizes, ratio, pair, hash, .. } = released(ReleasedState::Idle);
    Today {
        name,
        labels: Vec::new(),
        state,
        sizes,
        ratio,
        pair,
        hash,
        owner: None,
        before: (State::Paused { by: String::new() }, 0.0),
    }
}

fn bytes(value: &impl Serialize) -> Vec<u8> {
    let mut bytes = Vec::new();
    plain::write(value, &mut bytes).unwrap();
    bytes
}

#[test]
fn a_type_that_gained_fields_and_variants_reads_and_writes_what_a_release_did() {
    let pairs = [
        (ReleasedState::Idle, State::Idle),
        (ReleasedState::Running { since: u64::MAX }, State::Running { since: u64::MAX, slots: 0 }),
        (ReleasedState::Failed("it rains".to_owned()), State::Failed("it rains".to_owned())),
    ];
    for (before, now) in pairs {
        let (stored, now) = (bytes(&released(before)), today(now));
        assert_eq!(read::<Today>("Thing", &stored).unwrap(), (now.clone(), stored.len()));
        assert_eq!(write("Thing", &now).unwrap(), stored);
    }
}

#[test]
fn what_a_format_has_no_place_for_is_refused_by_name() {
    let refused = |value: &Today| write("Thing", value).unwrap_err().to_string();
    let labelled = Today { labels: vec!["x".to_owned()], ..today(State::Idle) };
    assert_eq!(refused(&labelled), "it has no Today.labels");
    assert_eq!(refused(&today(State::Paused { by: String::new() })), "it has no State Paused");
    assert_eq!(refused(&today(State::Running { since: 1, slots: 2 })), "it has no Running.slots");
    for before in
        [(State::Idle, 0.0), (State::Paused { by: "x".to_owned() }, 0.0), (State::Paused { by: String::new() }, 2.0)]
    {
        assert_eq!(refused(&Today { before, ..today(State::Idle) }), "it has no Today.before");
    }
}

#[test]
fn an_older_node_gets_a_code_that_it_knows_for_a_new_one() {
    let written = write("Code", &Code::New).unwrap();
    assert_eq!(read::<Code>("Code", &written).unwrap(), (Code::Internal, 1));
}

#[test]
fn bytes_that_end_early_or_lie_about_lengths_are_refused() {
    let stored = bytes(&released(ReleasedState::Failed("it rains".to_owned())));
    for end in 0..stored.len() {
        assert!(read::<Today>("Thing", &stored[..end]).is_err(), "{end} bytes were accepted");
    }
    let lying = [&[253][..], &u64::MAX.to_le_bytes(), b"geese"].concat();
    let refused = read::<Today>("Thing", &lying).unwrap_err().to_string();
    assert_eq!(refused, "18446744073709551615 elements are said to follow in 5 bytes");
}

#[test]
fn a_type_whose_fields_were_moved_or_changed_is_refused() {
    let stored = bytes(&released(ReleasedState::Idle));
    let refused = |from: &str, to: &str| {
        let changed = Layout::parse(&LAYOUT.replace(from, to));
        convert("Thing", &stored, &Layout::parse(LAYOUT), &changed, &mut Vec::new()).unwrap_err().to_string()
    };
    assert_eq!(
        refused(
            r#"{"name": "STR"}, {"state": {"TYPENAME": "State"}}"#,
            r#"{"state": {"TYPENAME": "State"}}, {"name": "STR"}"#
        ),
        "Thing.state has another position in the other format"
    );
    assert_eq!(refused("F64", "F32"), "one format has F64 where the other has F32");
}

/// Panics unless `newest` has every field and variant of `older`, with the same types and the fields in their order.
fn assert_grew(name: &str, older: &Container, newest: &Container) {
    let fields = |older: &[Named<Shape>], newest: &[Named<Shape>]| {
        let mut newest = newest.iter();
        for field in older {
            assert!(newest.any(|other| other == field), "{name}.{} was removed, moved or changed", field.name);
        }
    };
    match (older, newest) {
        (Container::Struct(older), Container::Struct(newest)) => fields(older, newest),
        (Container::Enum(older), Container::Enum(newest)) => {
            for variant in older.values() {
                let same = newest.values().find(|other| other.name == variant.name).map(|other| &other.value);
                match (&variant.value, same) {
                    (Content::Struct(older), Some(Content::Struct(newest))) => fields(older, newest),
                    (older, newest) => assert_eq!(Some(older), newest, "{name} {}", variant.name),
                }
            }
        }
        _ => assert_eq!(older, newest, "{name}"),
    }
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the layout is a file")]
fn the_newest_format_has_every_frame_field_and_variant_of_the_older_ones() {
    let path = format!("{}/../formats/{}.json", env!("CARGO_MANIFEST_DIR"), Format::NEWEST.0);
    let newest = Layout::parse(&std::fs::read_to_string(path).unwrap());
    assert!(layout(Format::NEWEST.0).is_none());
    for number in Format::OLDEST.0..Format::NEWEST.0 {
        let older = layout(number).unwrap();
        for (name, shape) in &older.frames {
            assert_eq!(newest.frame(name), Ok(shape));
        }
        for (name, container) in &older.types {
            assert_grew(name, container, newest.container(name).unwrap());
        }
    }
}

proptest::proptest! {
    #[test]
    fn any_released_value_is_converted_and_back_to_the_same_bytes(
        name in ".{0,300}",
        since: u64,
        sizes: BTreeMap<u16, Vec<i64>>,
        pair: (bool, Option<u32>),
    ) {
        let stored = bytes(&Released { name, sizes, pair, ..released(ReleasedState::Running { since }) });
        let (value, length) = read::<Today>("Thing", &stored).unwrap();
        assert_eq!(length, stored.len());
        assert_eq!(write("Thing", &value).unwrap(), stored);
    }
}
