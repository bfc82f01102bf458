//! Cuts a line into fields as Spark's CSV reader does.

use std::borrow::Cow;

use skein_model::source::SparkCsvOptions;

use crate::text::lines::MAX_FIELDS;

/// The fields of `line`; none for null. An error for quotes that Spark's versions repair in different ways.
pub(super) fn fields<'a>(line: &'a str, options: &SparkCsvOptions) -> Result<Vec<Option<Cow<'a, str>>>, String> {
    let (mut fields, mut rest) = (Vec::new(), Some(line));
    while let Some(text) = rest {
        if fields.len() == MAX_FIELDS {
            return Err(format!("it has more than {MAX_FIELDS} fields"));
        }
        let field = match options.quote.and_then(|quote| Some((quote, text.strip_prefix(quote)?))) {
            Some((quote, inside)) => {
                let number = fields.len() + 1;
                let unclear = || format!("field {number} has a quote that is neither escaped nor the field's end");
                let (field, after) = quoted(inside, quote, options.escape);
                rest = if after.is_empty() {
                    None
                } else {
                    Some(after.strip_prefix(&options.separator).ok_or_else(unclear)?)
                };
                Some(Cow::Owned(field))
            }
            None => {
                let (field, after) =
                    text.split_once(&options.separator).map_or((text, None), |(field, after)| (field, Some(after)));
                rest = after;
                (!field.is_empty()).then_some(Cow::Borrowed(field))
            }
        };
        fields.push(field.filter(|field| *field != options.null_text));
    }
    Ok(fields)
}

/// The field that ends at the closing quote or with the line, and the text after it.
fn quoted(inside: &str, quote: char, escape: Option<char>) -> (String, &str) {
    let (mut field, mut rest) = (String::new(), inside.chars());
    while let Some(character) = rest.next() {
        let is_special = |next: &char| *next == quote || Some(*next) == escape;
        match rest.clone().next().filter(is_special) {
            Some(next) if Some(character) == escape => {
                field.push(next);
                rest.next();
            }
            _ if character == quote => break,
            _ => field.push(character),
        }
    }
    (field, rest.as_str())
}
