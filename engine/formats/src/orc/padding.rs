//! ORC stores `char` values with their padding. Hive drops it where the column has become a `string` or a `varchar`.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, StringArray, make_array};
use arrow::error::ArrowError;
use orc_rust::schema::DataType as OrcType;

/// Where in a column the file has `char` values.
pub(super) enum Padding {
    None,
    Here,
    /// For each child of a nested Arrow array.
    Within(Vec<Padding>),
}

impl Padding {
    pub(super) fn of(stored: &OrcType) -> Self {
        match stored {
            OrcType::Char { .. } => Self::Here,
            OrcType::List { child, .. } => Self::within(vec![Self::of(child)]),
            OrcType::Map { key, value, .. } => Self::within(vec![Self::within(vec![Self::of(key), Self::of(value)])]),
            OrcType::Struct { children, .. } => {
                Self::within(children.iter().map(|child| Self::of(child.data_type())).collect())
            }
            OrcType::Union { variants, .. } => Self::within(variants.iter().map(Self::of).collect()),
            _ => Self::None,
        }
    }

    fn within(children: Vec<Self>) -> Self {
        if children.iter().all(|child| matches!(child, Self::None)) { Self::None } else { Self::Within(children) }
    }

    /// `array` without padding. Columns that are still `char` are padded again by their adapter.
    pub(super) fn trim(&self, array: ArrayRef) -> Result<ArrayRef, ArrowError> {
        Ok(match self {
            Self::None => array,
            Self::Here => {
                let trimmed = array.as_string::<i32>().iter().map(|text| text.map(|text| text.trim_end_matches(' ')));
                Arc::new(trimmed.collect::<StringArray>())
            }
            Self::Within(paddings) => {
                let data = array.to_data();
                let children = paddings.iter().zip(data.child_data());
                let children = children.map(|(padding, child)| Ok(padding.trim(make_array(child.clone()))?.to_data()));
                let children = children.collect::<Result<_, ArrowError>>()?;
                make_array(data.into_builder().child_data(children).build()?)
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use arrow::array::{MapBuilder, StringBuilder};

    use super::*;

    #[test]
    fn chars_lose_their_padding_and_strings_keep_their_spaces() {
        let map = |key: &str, value: &str| -> ArrayRef {
            let mut builder = MapBuilder::new(None, StringBuilder::new(), StringBuilder::new());
            builder.keys().append_value(key);
            builder.values().append_value(value);
            builder.append(true).unwrap();
            Arc::new(builder.finish())
        };
        let (key, value) = (OrcType::String { column_index: 1 }, OrcType::Char { column_index: 2, max_length: 3 });
        let padding = Padding::of(&OrcType::Map { column_index: 0, key: key.into(), value: value.into() });
        assert_eq!(&padding.trim(map("a  ", " b ")).unwrap(), &map("a  ", " b"));
    }
}
