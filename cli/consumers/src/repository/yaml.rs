//! The scalars of a YAML file, with their positions.

use std::ops::Range;

use saphyr_parser::{Event, Parser, ScalarStyle};

/// Most memory for the paths of a file's scalars. Each scalar repeats all keys above it.
const MAX_PATH_BYTES: usize = 256 << 20;

/// A scalar, with the keys and list positions that lead to it.
pub(crate) struct Leaf {
    pub(crate) path: Vec<String>,
    pub(crate) text: String,
    pub(crate) range: Range<usize>,
    /// Where its key begins.
    pub(crate) key: usize,
}

enum Level {
    Map(Option<(String, usize)>),
    List(usize),
}

pub(crate) fn leaves(text: &str) -> Result<Vec<Leaf>, String> {
    let text_start = if text.starts_with('\u{feff}') { 3 } else { 0 };
    let offsets: Vec<usize> = text[text_start..].char_indices().map(|(at, _)| text_start + at).collect();
    let offset = |chars: usize| offsets.get(chars).copied().unwrap_or(text.len());
    let (mut levels, mut leaves) = (Vec::new(), Vec::new());
    let mut path_bytes = 0;
    for event in Parser::new_from_str(&text[text_start..]) {
        let (event, span) = event.map_err(|error| format!("it is no YAML: {error}"))?;
        let start = offset(span.start.index());
        match (event, levels.last_mut()) {
            (Event::Scalar(key, ..), Some(Level::Map(open @ None))) => {
                *open = Some((key.into_owned(), start));
                continue;
            }
            (Event::MappingStart(..), _) => {
                levels.push(Level::Map(None));
                continue;
            }
            (Event::SequenceStart(..), _) => {
                levels.push(Level::List(0));
                continue;
            }
            (Event::Scalar(value, style, ..), Some(level)) => {
                let key = if let Level::Map(Some((_, key))) = level { *key } else { start };
                let start = start + usize::from(style != ScalarStyle::Plain);
                let name = |level: &Level| match level {
                    Level::Map(key) => key.as_ref().map(|(key, _)| key.clone()).unwrap_or_default(),
                    Level::List(position) => position.to_string(),
                };
                let path: Vec<String> = levels.iter().map(name).collect();
                path_bytes += path.iter().map(|key| size_of::<String>() + key.len()).sum::<usize>();
                if path_bytes > MAX_PATH_BYTES {
                    return Err("its keys are too long or nested too deeply".to_owned());
                }
                let range = start..start + value.len();
                leaves.push(Leaf { path, range, key, text: value.into_owned() });
            }
            (Event::MappingEnd | Event::SequenceEnd, _) => drop(levels.pop()),
            _ => {}
        }
        match levels.last_mut() {
            Some(Level::Map(key)) => *key = None,
            Some(Level::List(position)) => *position += 1,
            None => {}
        }
    }
    Ok(leaves)
}
