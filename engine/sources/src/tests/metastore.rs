//! A source whose metastore answers wrongly, or changes between two calls.

use std::sync::mpsc::{self, Receiver};

use skein_engine_storage::files::Files;
use skein_engine_testing::metastore as stand_in;
use skein_engine_testing::metastore::{
    Output, Reaction, config, exception, field, reply, structure, text_field, texts,
};
use skein_model::glob::DatabaseScope;
use skein_model::ids::TableName;
use skein_model::inspection::TargetState;
use skein_model::problem::Code;
use skein_model::round::{ListRequest, PartitionScope};
use skein_model::source::ReadOptions;
use thrift::protocol::{TListIdentifier, TMapIdentifier, TOutputProtocol, TType};

use super::Warehouse;
use crate::HiveSource;
use crate::hive::Origin;

/// The field in which a metastore sends its exception for a missing table.
const NO_SUCH_TABLE: i16 = 2;

#[test]
fn an_unreadable_answer_stops_a_table_only_if_a_new_connection_gives_one_too() {
    for (unreadable, code) in [(1, Code::NotFound), (2, Code::FrameInvalid)] {
        let mut calls = 0;
        let address = stand_in::start(move |call, sequence| {
            calls += 1;
            Reaction::Send(if calls <= unreadable {
                vec![0; 8]
            } else {
                exception(call, sequence, NO_SUCH_TABLE, "no such table")
            })
        });
        let files = Files::new(Default::default());
        let source = HiveSource::of_metastore("legacy".into(), config(&[address]), files);
        let target = TargetState { location: "/none".to_owned(), occupied_by: None };
        assert_eq!(source.inspect(&TableName::new("db", "t"), target).unwrap_err().code(), code);
    }
}

#[test]
fn a_table_that_is_renamed_while_it_is_listed_is_missing_and_not_empty() {
    let partition_columns = |output: &mut Output<'_>| {
        output.write_list_begin(&TListIdentifier::new(TType::Struct, 1)).unwrap();
        structure(output, |output| {
            text_field(output, 1, "dt");
            text_field(output, 2, "string");
        });
    };
    let table =
        move |output: &mut Output<'_>| structure(output, |output| field(output, 8, TType::List, partition_columns));
    let found = move |output: &mut Output<'_>| structure(output, |output| field(output, 1, TType::Struct, table));
    for names in [&[][..], &["dt=1"][..]] {
        let mut is_renamed = false;
        let address = stand_in::start(move |call, sequence| {
            Reaction::Send(match call {
                "get_table_req" if !std::mem::replace(&mut is_renamed, true) => {
                    reply(call, sequence, TType::Struct, found)
                }
                "get_partition_names" => reply(call, sequence, TType::List, |output| texts(output, names)),
                "get_partitions_by_names" => reply(call, sequence, TType::List, |output| {
                    output.write_list_begin(&TListIdentifier::new(TType::Struct, 0)).unwrap();
                }),
                _ => exception(call, sequence, NO_SUCH_TABLE, "no such table"),
            })
        });
        let source = HiveSource::of_metastore("legacy".into(), config(&[address]), Files::new(Default::default()));
        let request = ListRequest::all("legacy".into(), TableName::new("music", "plays"), Default::default());
        assert_eq!(source.list_partitions(&request).unwrap_err().code(), Code::NotFound);
    }
}

#[test]
fn a_forbidden_database_fails_only_the_listings_that_select_it() {
    let address = stand_in::serve_requests(false, |call, sequence, request| {
        Reaction::Send(match call {
            "get_all_databases" => reply(call, sequence, TType::List, |output| texts(output, &["db", "payroll"])),
            _ if String::from_utf8_lossy(request).contains("payroll") => {
                exception(call, sequence, 1, "Permission denied")
            }
            _ => reply(call, sequence, TType::List, |output| texts(output, &["t"])),
        })
    });
    let source = HiveSource::of_metastore("legacy".into(), config(&[address]), Files::new(Default::default()));
    let source = crate::Source::Hive(source);
    let select = |pattern: &str| {
        source.select_in(&DatabaseScope::Matching { include: vec![pattern.parse().unwrap()], exclude: Vec::new() })
    };
    assert_eq!(select("db.*").unwrap(), [TableName::new("db", "t")]);
    assert!(select("*.t").unwrap_err().problem.why.contains("Permission denied"));
}

#[test]
fn each_table_is_visited_once_and_in_order_and_is_asked_for_alone_only_if_a_list_lacks_it() {
    let names: Vec<String> = (0..160).map(|number| format!("t{number:03}")).collect();
    // The lists of tables have all, lack the first ten, or are refused.
    for (first_in_lists, asked_alone) in [(Some(0), 0), (Some(10), 10), (None, 160)] {
        let listed = names.clone();
        let (tell, single_calls) = mpsc::channel();
        let address = stand_in::start(move |call, sequence| {
            let listed: Vec<&str> = listed.iter().map(String::as_str).collect();
            let table = |output: &mut Output<'_>, name: &str| structure(output, |output| text_field(output, 1, name));
            let tables = |output: &mut Output<'_>, names: &[&str]| {
                output.write_list_begin(&TListIdentifier::new(TType::Struct, names.len().try_into().unwrap())).unwrap();
                names.iter().for_each(|name| table(output, name));
            };
            Reaction::Send(match (call, first_in_lists) {
                ("get_all_databases", _) => reply(call, sequence, TType::List, |output| texts(output, &["db"])),
                ("get_all_tables", _) => reply(call, sequence, TType::List, |output| texts(output, &listed)),
                ("get_table_req", _) => {
                    tell.send(()).unwrap();
                    reply(call, sequence, TType::Struct, |output| {
                        structure(output, |output| field(output, 1, TType::Struct, |output| table(output, "t")));
                    })
                }
                (_, Some(first)) => reply(call, sequence, TType::Struct, |output| {
                    structure(output, |output| {
                        field(output, 1, TType::List, |output| tables(output, &listed[first..]))
                    });
                }),
                (_, None) => exception(call, sequence, 1, "one table cannot be read"),
            })
        });
        let source = HiveSource::of_metastore("legacy".into(), config(&[address]), Files::new(Default::default()));
        let Origin::Metastore(metastore) = &source.origin else { panic!("the source has no metastore") };
        let mut visited = Vec::new();
        let outcome = metastore.visit_tables(&mut |name, _| {
            visited.push(name);
            Ok(())
        });
        outcome.unwrap();
        assert_eq!(visited, Vec::from_iter(names.iter().map(|name| TableName::new("db", name))));
        assert_eq!(single_calls.try_iter().count(), asked_alone);
    }
}

fn columns(output: &mut Output<'_>, name: &str) {
    output.write_list_begin(&TListIdentifier::new(TType::Struct, 1)).unwrap();
    structure(output, |output| {
        text_field(output, 1, name);
        text_field(output, 2, "string");
    });
}

/// A metastore with the table `music.t`, whose partitions are `dt=1` and `dt=2`. The receiver gets the name of each call.
fn with_two_partitions(warehouse: &Warehouse) -> (HiveSource, Receiver<String>) {
    warehouse.parquet("t/dt=1/a", 1);
    warehouse.parquet("t/dt=2/a", 2);
    let folder = warehouse.path("t").display().to_string();
    let (tell, calls) = mpsc::channel();
    let address = stand_in::serve_requests(false, move |call, sequence, request| {
        tell.send(call.to_owned()).unwrap();
        let storage = |output: &mut Output<'_>, below: &str| {
            structure(output, |output| {
                field(output, 1, TType::List, |output| columns(output, "s"));
                text_field(output, 2, &format!("{folder}/{below}"));
            });
        };
        let table = |output: &mut Output<'_>| {
            structure(output, |output| {
                field(output, 7, TType::Struct, |output| storage(output, ""));
                field(output, 8, TType::List, |output| columns(output, "dt"));
            });
        };
        let partitions = |output: &mut Output<'_>| {
            let is_asked = |day: &&str| String::from_utf8_lossy(request).contains(&format!("dt={day}"));
            let days: Vec<&str> = ["1", "2"].into_iter().filter(is_asked).collect();
            output.write_list_begin(&TListIdentifier::new(TType::Struct, days.len().try_into().unwrap())).unwrap();
            for day in days {
                structure(output, |output| {
                    field(output, 1, TType::List, |output| texts(output, &[day]));
                    field(output, 6, TType::Struct, |output| storage(output, &format!("dt={day}")));
                });
            }
        };
        let empty = |output: &mut Output<'_>| output.write_list_begin(&TListIdentifier::new(TType::Struct, 0)).unwrap();
        Reaction::Send(match call {
            "get_table_req" => reply(call, sequence, TType::Struct, |output| {
                structure(output, |output| field(output, 1, TType::Struct, table));
            }),
            "get_partition_names" => reply(call, sequence, TType::List, |output| texts(output, &["dt=1", "dt=2"])),
            "get_partitions_by_names" => reply(call, sequence, TType::List, partitions),
            "list_privileges" => reply(call, sequence, TType::List, empty),
            _ => reply(call, sequence, TType::Struct, |output| {
                structure(output, |output| field(output, 1, TType::List, empty));
            }),
        })
    });
    (HiveSource::of_metastore("legacy".into(), config(&[address]), Files::new(Default::default())), calls)
}

#[test]
fn an_inspection_asks_the_metastore_only_for_what_the_listing_lacks_and_finds_the_same() {
    let warehouse = Warehouse::new(None);
    let (source, calls) = with_two_partitions(&warehouse);
    let name = TableName::new("music", "t");
    let second = || PartitionScope::Only([vec![Some("2".to_owned())]].into());
    for (listed, inspected, is_published, files, expected_calls) in [
        (PartitionScope::All, PartitionScope::All, false, 2, 7),
        (PartitionScope::All, PartitionScope::All, true, 2, 0),
        (PartitionScope::All, second(), true, 1, 0),
        (second(), second(), true, 1, 0),
        (second(), PartitionScope::All, true, 2, 3),
    ] {
        let all = ListRequest::all("legacy".into(), name.clone(), Default::default());
        let listing = source.list_partitions(&ListRequest { scope: listed, is_inspected_next: true, ..all }).unwrap();
        assert_eq!(
            calls.try_iter().collect::<Vec<_>>(),
            ["get_table_req", "get_partition_names", "get_partitions_by_names"]
        );

        let inspect = |observation| {
            let mut reading = ReadOptions { observation, ..ReadOptions::default() };
            reading.rules.is_published = is_published;
            source.inspect_part(&name, TargetState::default(), (&inspected, &reading)).unwrap()
        };
        let inspection = inspect(listing.observation);
        assert_eq!(calls.try_iter().count(), expected_calls);
        assert_eq!(inspection.problems, []);
        assert_eq!(inspection.files.len(), files);
        assert_eq!(inspection, inspect(None));
        calls.try_iter().for_each(drop);
    }
}

#[test]
fn a_table_is_sparks_own_if_its_provider_is_not_hive() {
    let address = stand_in::serve_requests(false, move |call, sequence, request| {
        let provider = if String::from_utf8_lossy(request).contains("using") { "parquet" } else { "hive" };
        let properties = |output: &mut Output<'_>| {
            output.write_map_begin(&TMapIdentifier::new(TType::String, TType::String, 1)).unwrap();
            output.write_string("spark.sql.sources.provider").unwrap();
            output.write_string(provider).unwrap();
            output.write_map_end().unwrap();
        };
        let table = |output: &mut Output<'_>| structure(output, |output| field(output, 9, TType::Map, properties));
        Reaction::Send(reply(call, sequence, TType::Struct, |output| {
            structure(output, |output| field(output, 1, TType::Struct, table));
        }))
    });
    let source = HiveSource::of_metastore("legacy".into(), config(&[address]), Files::new(Default::default()));
    let names = ["using", "stored"].map(|name| TableName::new("db", name));
    assert_eq!(crate::Source::Hive(source).spark_tables(names.to_vec()).unwrap(), names[..1]);
}

#[test]
fn views_are_told_by_lists_of_names_and_a_materialized_view_is_not_a_plain_one() {
    let (tell, read) = mpsc::channel();
    let address = stand_in::serve_requests(false, move |call, sequence, request| {
        let request = String::from_utf8_lossy(request);
        let names = |names: &[&str]| reply(call, sequence, TType::List, |output| texts(output, names));
        Reaction::Send(match call {
            "get_tables_by_type" if request.contains("VIRTUAL_VIEW") => names(&["plain"]),
            "get_tables_by_type" => names(&["stored"]),
            "get_table_req" => {
                tell.send(request.contains("stored")).unwrap();
                let table =
                    |output: &mut Output<'_>| structure(output, |output| text_field(output, 12, "MATERIALIZED_VIEW"));
                reply(call, sequence, TType::Struct, |output| {
                    structure(output, |output| field(output, 1, TType::Struct, table));
                })
            }
            _ => names(&[]),
        })
    });
    let source = HiveSource::of_metastore("legacy".into(), config(&[address]), Files::new(Default::default()));
    let names = ["plain", "stored", "table"].map(|name| TableName::new("db", name));
    assert_eq!(crate::Source::Hive(source).plain_views(names.to_vec()).unwrap(), names[..1]);
    assert_eq!(read.try_iter().collect::<Vec<_>>(), [true], "only the materialized view's entry is read");
}
