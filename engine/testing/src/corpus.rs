//! Runs the corpus in `engine/fuzz/corpus` through the functions that the fuzzer calls, in an ordinary test run.

use std::path::Path;

/// Changes of each file of the corpus that are tried in each run; the fuzzer tries millions.
const CHANGES: u64 = 20;

/// Passes each file of the corpus of the fuzz target `name` to `read`, unchanged and with a few changes.
pub fn run_corpus(name: &str, read: fn(&[u8])) {
    let corpus = corpus(name);
    assert!(corpus.len() >= 5, "{name} has a corpus");
    for (number, bytes) in (0..).zip(&corpus) {
        read(bytes);
        (0..CHANGES).for_each(|change| read(&changed(bytes, number * CHANGES + change)));
    }
}

/// Whether `engine/fuzz` builds a program of this name.
pub fn has_fuzz_target(name: &str) -> bool {
    include_str!("../../fuzz/Cargo.toml").contains(&format!("name = \"{name}\""))
}

fn corpus(name: &str) -> Vec<Vec<u8>> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../fuzz/corpus").join(name);
    let entries = std::fs::read_dir(&folder).unwrap_or_else(|error| panic!("{}: {error}", folder.display()));
    let mut paths: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    paths.iter().map(|path| std::fs::read(path).unwrap()).collect()
}

/// `bytes` with a few of them changed, doubled or cut off; the same for the same `seed`.
fn changed(bytes: &[u8], seed: u64) -> Vec<u8> {
    let mut state = seed.wrapping_mul(0x9E37_79B9_7F4A_7C15) | 1;
    let mut below = |most: usize| {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        usize::try_from(state % (most as u64 + 1)).unwrap()
    };
    let mut bytes = bytes.to_vec();
    for _ in 0..=below(3) {
        if bytes.is_empty() {
            break;
        }
        let at = below(bytes.len() - 1);
        match below(3) {
            0 => bytes[at] ^= 1 << below(7),
            1 => bytes[at] = [0, 0x7f, 0x80, 0xff, b'\n', b'\\', b'"', b'{'][below(7)],
            2 => bytes.truncate(at),
            _ => bytes.extend_from_within(at..),
        }
    }
    bytes
}
