//! Files of Hive 0.11 and 0.12. They may lack stripe statistics and the precision of decimals, both of which the decoder demands, so
//! it gets a completed tail in the place of the file's own.

use super::blocks::{Codec, packed_plainly};
use super::message::{Field, Fields, messages};
use skein_model::varint;

pub(super) const DECIMAL: u64 = 14;
const MOST_DIGITS: u64 = 38;
/// Digits after the point that Hive itself assumes for such decimals.
const USUAL_SCALE: u64 = 18;

/// Whether these bytes are a postscript of the first release, which has no magic bytes: the footer's length, the codec, and perhaps
/// the size of its blocks. The end of a truncated file is hardly ever that.
pub(super) fn is_postscript(script: &[u8]) -> bool {
    let tags: Vec<_> = Fields::of(script).map(|field| field.map(|(tag, _)| tag)).collect();
    matches!(tags[..], [Some(1), Some(2)] | [Some(1), Some(2), Some(3)])
}

/// Whether the footer's message `of_type` is a decimal without a precision.
pub(super) fn lacks_precision(of_type: &[u8]) -> bool {
    let number = |tag| {
        Fields::of(of_type).flatten().find_map(|field| {
            if let (found, Field::Number(number)) = field { (found == tag).then_some(number) } else { None }
        })
    };
    number(1) == Some(DECIMAL) && number(5).unwrap_or(0) == 0
}

/// The end of the file from its footer on. Of two fields with one tag the later counts, so fields are only appended.
pub(super) fn completed_tail(footer: &[u8], postscript: &[u8], codec: Codec) -> Option<Vec<u8>> {
    let statistics: Vec<&[u8]> = messages(footer, 7).collect();
    let (mut plain, mut column) = (Vec::new(), 0);
    for field in Fields::of(footer) {
        match field? {
            // Statistics are left out: the decoder does not understand all early ones.
            (7, _) => {}
            (4, Field::Bytes(of_type)) => {
                let mut of_type = of_type.to_vec();
                if lacks_precision(&of_type) {
                    let room = MOST_DIGITS
                        .saturating_sub(statistics.get(column).map_or(0, |of_column| whole_digits(of_column)));
                    put(&mut of_type, 5, Field::Number(MOST_DIGITS));
                    put(&mut of_type, 6, Field::Number(USUAL_SCALE.min(room)));
                }
                put(&mut plain, 4, Field::Bytes(&of_type));
                column += 1;
            }
            (tag, field) => put(&mut plain, tag, field),
        }
    }
    let mut tail = packed_plainly(&plain, codec);
    let mut postscript = postscript.to_vec();
    put(&mut postscript, 1, Field::Number(tail.len() as u64));
    put(&mut postscript, 5, Field::Number(0));
    tail.extend(&postscript);
    tail.push(u8::try_from(postscript.len()).ok()?);
    Some(tail)
}

/// Digits before the point of a column's least and greatest decimal. The decoder's 128 bits must have room for them.
fn whole_digits(statistics: &[u8]) -> u64 {
    let bounds = messages(statistics, 6).flat_map(|decimals| messages(decimals, 1).chain(messages(decimals, 2)));
    bounds.map(|text| text.iter().take_while(|byte| **byte != b'.').count() as u64).max().unwrap_or(0)
}

fn put(message: &mut Vec<u8>, tag: u64, field: Field<'_>) {
    let (kind, number, bytes) = match field {
        Field::Number(number) => (0, number, &[][..]),
        Field::Bytes(bytes) => (2, bytes.len() as u64, bytes),
    };
    varint::put(message, tag << 3 | kind);
    varint::put(message, number);
    message.extend(bytes);
}
