use std::io::{Cursor, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::Duration;

use skein_engine_catalogs::metastore::tree::{Tree, Value, list, structure, text};
use skein_model::connection::{ServerAuthentication, Transport};
use skein_model::problem::Code;
use skein_model::secret::Secret;
use thrift::protocol::TType;

use super::message;
use super::*;
use crate::batch::fixture::Warehouse;

/// States of an operation.
const RUNNING: i32 = 1;
const FINISHED: i32 = 2;
const ERROR: i32 = 5;

/// What a server does with a query.
#[derive(Clone)]
enum Query {
    /// Gives these texts.
    Row(Vec<Option<&'static str>>),
    /// Fails.
    Fails(&'static str),
    /// Never ends.
    Lasts,
    /// The same, and the engine takes this long to start.
    StartsIn(Duration),
}

/// A server that answers every query alike; it tells each call's name with what is in it.
fn serve(sasl: bool, query: Query) -> (SocketAddr, Receiver<(String, Tree)>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let (told, calls) = channel();
    thread::spawn(move || {
        for stream in listener.incoming() {
            let (stream, told, query) = (stream.unwrap(), told.clone(), query.clone());
            // Whoever asks may hang up at any time.
            thread::spawn(move || attend(stream, sasl, &query, &told));
        }
    });
    (address, calls)
}

fn attend(mut stream: TcpStream, sasl: bool, query: &Query, told: &Sender<(String, Tree)>) -> Option<()> {
    if sasl {
        let mut message = || {
            let mut head = [0; 5];
            stream.read_exact(&mut head).ok()?;
            let mut payload = vec![0; u32::from_be_bytes([head[1], head[2], head[3], head[4]]) as usize];
            stream.read_exact(&mut payload).ok()?;
            Some((head[0], payload))
        };
        assert_eq!(message()?, (1, b"PLAIN".to_vec()));
        let (_, who) = message()?;
        let (status, why) =
            if who == b"\0me\0hunter2-hunter2" { (5, &b""[..]) } else { (3, &b"Error validating the login"[..]) };
        let length = u32::try_from(why.len()).unwrap().to_be_bytes();
        stream.write_all(&[&[status], &length[..], why].concat()).ok()?;
    }
    loop {
        let (call, sequence, argument) = if sasl {
            let mut length = [0; 4];
            stream.read_exact(&mut length).ok()?;
            let mut frame = vec![0; u32::from_be_bytes(length) as usize];
            stream.read_exact(&mut frame).ok()?;
            message::called(Cursor::new(frame))?
        } else {
            message::called(&stream)?
        };
        let reply = message::reply(&call, sequence, &answer(&call, &argument, query));
        told.send((call, argument)).ok()?;
        if sasl {
            stream.write_all(&u32::try_from(reply.len()).unwrap().to_be_bytes()).ok()?;
        }
        stream.write_all(&reply).ok()?;
    }
}

fn answer(call: &str, argument: &Tree, query: &Query) -> Value {
    let fine = (1, structure([(1, Value::Int(0))]));
    let handle = structure([(1, structure([(1, text("guid")), (2, text("secret"))]))]);
    match call {
        "OpenSession" => structure([fine, (2, Value::Int(5)), (3, handle)]),
        "GetInfo" => {
            if let (Query::StartsIn(time), Some(17)) = (query, argument.int(2)) {
                thread::sleep(*time);
            }
            let said = if argument.int(2) == Some(17) { "Spark SQL" } else { "4.0.5" };
            structure([fine, (2, structure([(1, text(said))]))])
        }
        "ExecuteStatement" => structure([fine, (2, handle)]),
        "GetOperationStatus" => match query {
            Query::Row(_) => structure([fine, (2, Value::Int(FINISHED))]),
            Query::Fails(why) => structure([fine, (2, Value::Int(ERROR)), (5, text(why))]),
            Query::Lasts | Query::StartsIn(_) => structure([fine, (2, Value::Int(RUNNING))]),
        },
        "FetchResults" => {
            let Query::Row(texts) = query else { panic!("nothing is there to be fetched") };
            let column = |cell: &Option<&str>| {
                let nulls = Value::Bytes(vec![u8::from(cell.is_none())]);
                structure([(7, structure([(1, list(TType::String, [text(cell.unwrap_or_default())])), (2, nulls)]))])
            };
            let columns = list(TType::Struct, texts.iter().map(column));
            structure([fine, (3, structure([(1, Value::Long(0)), (3, columns)]))])
        }
        _ => structure([fine]),
    }
}

fn config(address: SocketAddr, sasl: bool) -> HiveServer2 {
    HiveServer2 {
        address: address.to_string(),
        transport: Transport::Binary,
        path: None,
        authentication: if sasl { ServerAuthentication::Plain } else { ServerAuthentication::NoSasl },
        user: Some("me".to_owned()),
        password: sasl.then(|| Secret::new("hunter2-hunter2")),
        service_principal: None,
        qop: Default::default(),
        hadoop: Default::default(),
        tls: false,
        ca_file: None,
        engine: None,
        settings: Default::default(),
        staging: None,
    }
}

/// A request about a table of one column with the numbers 1 to 3.
fn request(seconds: u64) -> WitnessRequest {
    let warehouse = Warehouse::new();
    let numbers: arrow::array::ArrayRef = Arc::new(arrow::array::Int32Array::from(vec![1, 2, 3]));
    warehouse.add("0", &arrow::array::RecordBatch::try_from_iter([("n", numbers)]).unwrap());
    let plan = warehouse.plan("  validate: { witness: { connection: hs2 } }");
    WitnessRequest { plan: Arc::new(plan), at_once: 1, partitions_at_a_time: 9, seconds }
}

fn ask(config: HiveServer2, seconds: u64) -> Result<Answer, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(Arc::new(LegacyServer::new(config, Arc::default())).ask(request(seconds)))
}

fn names(calls: &Receiver<(String, Tree)>) -> Vec<String> {
    // The session's end is told by a thread of its own.
    let mut names = Vec::new();
    while names.last().is_none_or(|last| last != "CloseSession") {
        names.push(calls.recv_timeout(Duration::from_secs(60)).expect("the session is closed").0);
    }
    names
}

#[test]
fn a_question_is_asked_in_one_session_with_and_without_sasl() {
    for sasl in [true, false] {
        let row = Query::Row(vec![Some("3"), Some("3"), Some("6"), Some("1"), Some("3"), Some("-5")]);
        let (address, calls) = serve(sasl, row);
        let answer = ask(config(address, sasl), 60).unwrap();
        assert_eq!((answer.engine, answer.version.as_str(), answer.queries), (LegacyEngine::Spark, "4.0.5", 1));
        let column = &answer.facts.columns[0];
        assert_eq!((answer.facts.rows, column.nulls, column.greatest.as_deref()), (3, 0, Some("3")));
        let calls = names(&calls);
        let expected = ["OpenSession", "GetInfo", "GetInfo", "ExecuteStatement", "GetOperationStatus", "FetchResults"];
        assert_eq!(calls, expected.into_iter().chain(["CloseOperation", "CloseSession"]).collect::<Vec<_>>());
    }
}

#[test]
fn what_the_engine_refuses_is_said_in_its_words_and_not_asked_again() {
    let (address, calls) =
        serve(true, Query::Fails("AnalysisException: Table not found: d.t\n\tat org.apache.X.y(X.java:1)"));
    let failure = ask(config(address, true), 3_600).unwrap_err();
    assert_eq!(failure.code(), Code::CatalogUnavailable);
    assert!(
        failure.problem.why.ends_with("refuses a query: AnalysisException: Table not found: d.t"),
        "{}",
        failure.problem.why
    );
    assert_eq!(names(&calls).iter().filter(|call| *call == "ExecuteStatement").count(), 1);

    let (failing, _calls) = serve(true, Query::Fails("HiveException: Error while processing row {\"ssn\":\"078\"}"));
    let why = ask(config(failing, true), 3_600).unwrap_err().problem.why;
    assert!(why.ends_with("HiveException; see the server's log for the message, which may quote a value"), "{why}");

    let mut wrong = config(address, true);
    wrong.password = Some(Secret::new("something else"));
    let failure = ask(wrong, 3_600).unwrap_err();
    assert!(failure.problem.why.contains("Error validating the login"), "{}", failure.problem.why);
    assert!(!format!("{failure:?}").contains("something else"));
}

#[test]
fn a_query_that_strict_mode_refuses_is_asked_again_with_a_condition_on_the_partition() {
    let (address, calls) = serve(true, Query::Fails("SemanticException No partition predicate for Alias \"t\""));
    let warehouse = Warehouse::new();
    let numbers: arrow::array::ArrayRef = Arc::new(arrow::array::Int32Array::from(vec![1]));
    warehouse.add("dt=1/0", &arrow::array::RecordBatch::try_from_iter([("n", numbers)]).unwrap());
    let plan = Arc::new(warehouse.plan("  validate: { witness: { connection: hs2 } }"));
    let server = LegacyServer::new(config(address, true), Arc::default());
    server.compute(&WitnessRequest { plan, ..request(60) }, &Cancel::default()).unwrap_err();
    let asked = calls.try_iter().filter(|(call, _)| call == "ExecuteStatement");
    let filtered: Vec<bool> = asked.map(|(_, call)| call.text(2).unwrap().contains("`dt` IS NOT NULL")).collect();
    assert_eq!(filtered, [false, true]);
}

#[test]
fn a_query_that_takes_too_long_is_cancelled() {
    let (address, calls) = serve(true, Query::Lasts);
    let failure = ask(config(address, true), 1).unwrap_err();
    assert!(failure.problem.why.contains("did not answer within 1 s"), "{}", failure.problem.why);
    assert!(failure.problem.next.contains("timeLimit"), "{}", failure.problem.next);
    assert!(names(&calls).ends_with(&["CancelOperation", "CloseOperation", "CloseSession"].map(str::to_owned)));
}

#[test]
fn a_statement_that_takes_too_long_fails_alone_and_leaves_its_session_open() {
    let (address, calls) = serve(true, Query::Lasts);
    let (mut session, _) = crate::SqlSession::open(&config(address, true)).unwrap();
    let outcome = session.run("SELECT 1", true, std::time::Duration::from_secs(1)).unwrap();
    let crate::StatementOutcome::Refused(why) = outcome else { panic!("{outcome:?}") };
    assert!(why.contains("did not answer within 1 s"), "{why}");
    drop(session);
    assert!(names(&calls).ends_with(&["CancelOperation", "CloseOperation", "CloseSession"].map(str::to_owned)));
}

#[test]
fn an_engine_that_nobody_reaches_is_given_up_in_time() {
    let nobody = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let failure = ask(config(nobody, true), 1).unwrap_err();
    assert_eq!(failure.code(), Code::CatalogUnavailable);
    assert!(failure.problem.why.contains("cannot be reached"), "{}", failure.problem.why);
}

#[test]
fn a_caller_who_goes_away_leaves_no_query_behind() {
    let (address, calls) = serve(true, Query::Lasts);
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
    let server = Arc::new(LegacyServer::new(config(address, true), Arc::default()));
    let asked = runtime.spawn(server.ask(request(3_600)));
    while calls.recv_timeout(Duration::from_secs(60)).expect("it is asked").0 != "GetOperationStatus" {}
    asked.abort();
    assert!(names(&calls).contains(&"CancelOperation".to_owned()));
}

#[test]
#[ignore = "waits three minutes"]
fn an_engine_may_take_as_long_to_start_as_kyuubi_allows() {
    let (address, _calls) = serve(false, Query::StartsIn(Duration::from_secs(180)));
    assert!(LegacyServer::new(config(address, false), Arc::default()).version().unwrap().ends_with("4.0.5"));
}
