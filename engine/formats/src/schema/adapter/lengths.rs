//! Cuts and pads the strings of `char` and `varchar` columns.

use std::borrow::Cow;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, StringBuilder};

use crate::schema::char_length::{limit, pad};

/// What becomes of the blanks at the end of a string with a length.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Blanks {
    /// They are characters like all others: `varchar`.
    Count,
    /// They fill the string up to its length: `char`. One that has its length without the `surplus` at its end stays as it is.
    Fill {
        /// Characters that may follow a value of full length.
        surplus: &'static [char],
    },
}

pub(super) fn lengths(array: ArrayRef, length: u32, blanks: Blanks, shortened: &mut u64) -> ArrayRef {
    let padded = blanks != Blanks::Count;
    let strings = array.as_string::<i32>();
    let fits = |text: &str| {
        let characters = text.chars().count();
        if padded { characters == length as usize } else { characters <= length as usize }
    };
    if strings.iter().flatten().all(fits) {
        return array;
    }
    let mut builder = StringBuilder::with_capacity(strings.len(), strings.value_data().len());
    for text in strings {
        builder.append_option(text.map(|text| {
            if let Blanks::Fill { surplus } = blanks
                && text.ends_with(' ')
                && text.trim_end_matches(surplus).chars().count() == length as usize
            {
                return Cow::Borrowed(text);
            }
            let significant = if padded { text.trim_end_matches(' ') } else { text };
            *shortened += u64::from(limit(significant, length).len() < significant.len());
            if padded { pad(text, length) } else { Cow::Borrowed(limit(text, length)) }
        }));
    }
    Arc::new(builder.finish())
}
