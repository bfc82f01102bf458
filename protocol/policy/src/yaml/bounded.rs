//! Reads YAML files other than policies, with a limit on their size after aliases are expanded.

use std::cell::Cell;
use std::fmt;

use serde::de::{DeserializeSeed, Deserializer, EnumAccess, Error, MapAccess, SeqAccess, VariantAccess, Visitor};
use serde_yaml_ng::Value;

/// Most memory that a document may expand to.
const MAX_EXPANDED_BYTES: usize = 32 << 20;
/// The memory of one value besides its string, roughly.
const VALUE_BYTES: usize = 64;

/// Parses a YAML document. It is measured first, by the same parser and without keeping any value.
///
/// # Errors
/// When the document is too large, or is not YAML.
pub(super) fn parse(text: &str) -> Result<Value, serde_yaml_ng::Error> {
    let bytes = Cell::new(0);
    match SizeCounter(&bytes).deserialize(serde_yaml_ng::Deserializer::from_str(text)) {
        Err(_) if bytes.get() > MAX_EXPANDED_BYTES => Err(Error::custom(format_args!(
            "the document takes more than {} MiB after its aliases are expanded",
            MAX_EXPANDED_BYTES >> 20
        ))),
        Err(error) => Err(error),
        Ok(()) => serde_yaml_ng::from_str(text),
    }
}

/// Accepts any value, adds up its size, and stops at the limit.
#[derive(Clone, Copy)]
struct SizeCounter<'a>(&'a Cell<usize>);

impl SizeCounter<'_> {
    fn add<E: Error>(self, bytes: usize) -> Result<(), E> {
        self.0.set(self.0.get() + bytes);
        if self.0.get() > MAX_EXPANDED_BYTES { Err(E::custom("too large")) } else { Ok(()) }
    }
}

impl<'de> DeserializeSeed<'de> for SizeCounter<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        self.add(VALUE_BYTES)?;
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for SizeCounter<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any YAML value")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<(), E> {
        self.add(text.len())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        while items.next_element_seed(self)?.is_some() {}
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<(), A::Error> {
        while entries.next_entry_seed(self, self)?.is_some() {}
        Ok(())
    }

    /// A value with a tag.
    fn visit_enum<A: EnumAccess<'de>>(self, tagged: A) -> Result<(), A::Error> {
        let ((), value) = tagged.variant_seed(self)?;
        value.newtype_variant_seed(self)
    }

    fn visit_bool<E: Error>(self, _: bool) -> Result<(), E> {
        Ok(())
    }

    fn visit_i64<E: Error>(self, _: i64) -> Result<(), E> {
        Ok(())
    }

    fn visit_u64<E: Error>(self, _: u64) -> Result<(), E> {
        Ok(())
    }

    fn visit_i128<E: Error>(self, _: i128) -> Result<(), E> {
        Ok(())
    }

    fn visit_u128<E: Error>(self, _: u128) -> Result<(), E> {
        Ok(())
    }

    fn visit_f64<E: Error>(self, _: f64) -> Result<(), E> {
        Ok(())
    }

    fn visit_unit<E: Error>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_none<E: Error>(self) -> Result<(), E> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_of_value_is_read_as_without_the_limit() {
        let all = "a: &a [x, true, -1, 1, 1.5, ~, !tag { b: c }]\nb: *a\n";
        for text in ["", "# nothing\n", all] {
            assert_eq!(parse(text).unwrap(), serde_yaml_ng::from_str::<Value>(text).unwrap());
        }
        assert!(parse("a: [").is_err());
    }

    #[test]
    fn a_small_document_that_expands_beyond_the_limit_is_refused() {
        let long = "x".repeat(100_000);
        for anchored in [long.clone(), format!("!tag {long}"), format!("[{}]", "1,".repeat(5_000))] {
            let text = format!("a: &a {anchored}\nb: [{}]", "*a,".repeat(1_000));
            let error = parse(&text).unwrap_err().to_string();
            assert!(error.contains("after its aliases are expanded"), "{error}");
        }
    }
}
