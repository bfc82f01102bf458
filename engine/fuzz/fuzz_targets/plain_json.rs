#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| skein_engine_formats::fuzzing::plain_json(bytes));
