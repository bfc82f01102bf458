//! A stand-in for a Hive metastore, which answers as a test tells it to, down to the last byte.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

use skein_model::connection::{Authentication, HiveMetastore};
use thrift::protocol::{
    TBinaryInputProtocol, TBinaryOutputProtocol, TFieldIdentifier, TInputProtocol, TListIdentifier, TMessageIdentifier,
    TMessageType, TOutputProtocol, TStructIdentifier, TType,
};

/// What a test writes into an answer.
pub type Output<'a> = TBinaryOutputProtocol<&'a mut Vec<u8>>;

/// What is done about a call.
pub enum Reaction {
    /// These bytes are sent.
    Send(Vec<u8>),
    /// These bytes are sent, and the connection is closed.
    SendAndClose(Vec<u8>),
    /// Nothing, for ever.
    Silence,
}

/// Starts a server; `answer` gets each call's name and number.
pub fn start(answer: impl FnMut(&str, i32) -> Reaction + Send + 'static) -> SocketAddr {
    serve(false, answer)
}

/// The same, where requests come in frames.
pub fn serve(framed: bool, mut answer: impl FnMut(&str, i32) -> Reaction + Send + 'static) -> SocketAddr {
    serve_requests(framed, move |call, sequence, _| answer(call, sequence))
}

/// The same, where `answer` also gets the bytes of each request. Each connection has its own thread.
pub fn serve_requests(framed: bool, answer: impl FnMut(&str, i32, &[u8]) -> Reaction + Send + 'static) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let answer = Arc::new(Mutex::new(answer));
    thread::spawn(move || {
        for stream in listener.incoming() {
            let mut stream = stream.unwrap();
            let answer = Arc::clone(&answer);
            thread::spawn(move || {
                while let Some((call, sequence, bytes)) = request(&stream, framed) {
                    let reaction = answer.lock().unwrap()(&call, sequence, &bytes);
                    // The caller may have hung up on a long answer.
                    match reaction {
                        Reaction::Send(bytes) => drop(stream.write_all(&bytes)),
                        Reaction::SendAndClose(bytes) => {
                            drop(stream.write_all(&bytes));
                            break;
                        }
                        Reaction::Silence => {}
                    }
                }
            });
        }
    });
    address
}

struct Recording<'a> {
    stream: &'a TcpStream,
    bytes: Vec<u8>,
}

impl Read for Recording<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.stream.read(buffer)?;
        self.bytes.extend(&buffer[..count]);
        Ok(count)
    }
}

/// Reads a call to its end.
fn request(stream: &TcpStream, framed: bool) -> Option<(String, i32, Vec<u8>)> {
    let mut recording = Recording { stream, bytes: Vec::new() };
    let mut input = TBinaryInputProtocol::new(&mut recording, true);
    if framed {
        input.read_i32().ok()?;
    }
    let begin = input.read_message_begin().ok()?;
    input.skip(TType::Struct).ok()?;
    Some((begin.name, begin.sequence_number, recording.bytes))
}

/// The configuration of a connection to `addresses`.
pub fn config(addresses: &[SocketAddr]) -> HiveMetastore {
    HiveMetastore {
        subfolders: Vec::new(),
        uris: addresses.iter().map(|address| format!("thrift://{address}")).collect(),
        catalog: None,
        allowed_roots: vec!["/".to_owned()],
        authentication: Authentication::None,
        service_principal: None,
        qop: Default::default(),
        hadoop: Default::default(),
        tls: false,
        ca_file: None,
        locations: Vec::new(),
        framed: false,
        storage: Default::default(),
        connect_seconds: 30,
        call_seconds: 60,
        writer_time_zone: None,
        writer_time_zones: Vec::new(),
        hive_version: Default::default(),
    }
}

/// A message whose struct `content` writes.
pub fn message(kind: TMessageType, call: &str, sequence: i32, content: impl FnOnce(&mut Output<'_>)) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut output = TBinaryOutputProtocol::new(&mut bytes, true);
    output.write_message_begin(&TMessageIdentifier::new(call, kind, sequence)).unwrap();
    structure(&mut output, content);
    bytes
}

/// The answer to a call: the result in field 0.
pub fn reply(call: &str, sequence: i32, kind: TType, result: impl FnOnce(&mut Output<'_>)) -> Vec<u8> {
    message(TMessageType::Reply, call, sequence, |output| field(output, 0, kind, result))
}

/// The answer to a call: an exception.
pub fn exception(call: &str, sequence: i32, number: i16, text: &str) -> Vec<u8> {
    message(TMessageType::Reply, call, sequence, |output| {
        field(output, number, TType::Struct, |output| structure(output, |output| text_field(output, 1, text)));
    })
}

/// A struct.
pub fn structure(output: &mut Output<'_>, content: impl FnOnce(&mut Output<'_>)) {
    output.write_struct_begin(&TStructIdentifier::new("")).unwrap();
    content(output);
    output.write_field_stop().unwrap();
    output.write_struct_end().unwrap();
}

/// A field.
pub fn field(output: &mut Output<'_>, number: i16, kind: TType, content: impl FnOnce(&mut Output<'_>)) {
    output.write_field_begin(&TFieldIdentifier::new("", kind, number)).unwrap();
    content(output);
    output.write_field_end().unwrap();
}

/// A text in a field.
pub fn text_field(output: &mut Output<'_>, number: i16, text: &str) {
    field(output, number, TType::String, |output| output.write_string(text).unwrap());
}

/// A list of texts.
pub fn texts(output: &mut Output<'_>, texts: &[&str]) {
    output.write_list_begin(&TListIdentifier::new(TType::String, i32::try_from(texts.len()).unwrap())).unwrap();
    for text in texts {
        output.write_string(text).unwrap();
    }
    output.write_list_end().unwrap();
}
