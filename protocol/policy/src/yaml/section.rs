//! Declares a section of a policy together with the way in which each of its keys is read.

/// Makes a struct and its decoder. A key is its field's name in camel case, unless it is given after `as`. The call after `=`
/// is a method of [`Fields`](super::fields::Fields) without its first argument, the key. A field that is `None` is not stored.
///
/// With `: Default` after its name, the struct's default is what an empty mapping decodes to.
macro_rules! section {
    (
        $(#[$meta:meta])* pub struct $name:ident $(: $default:ident)? {
            $(
                $(#[$field_meta:meta])* $field:ident $(as $key:literal)?: $field_type:ty
                    = $read:ident($($argument:expr),*) $(.$then:ident($($then_argument:expr),*))*,
            )+
        }
    ) => {
        #[serde_with::skip_serializing_none]
        #[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
        #[serde(rename_all = "camelCase", deny_unknown_fields)]
        $(#[$meta])*
        pub struct $name {
            $($(#[$field_meta])* $(#[serde(rename = $key)])? pub $field: $field_type,)+
        }

        impl $crate::yaml::decode::Decode for $name {
            fn decode(node: &$crate::yaml::tree::Node, decoder: &mut $crate::yaml::decode::Decoder<'_>) -> Self {
                decoder.object(node, |fields| Self {
                    $($field: {
                        let key = $crate::yaml::section::camel_case([$($key,)? stringify!($field)][0]);
                        fields.$read(&key $(, $argument)*) $(.$then($($then_argument),*))*
                    },)+
                })
            }
        }

        $(impl $default for $name {
            fn default() -> Self {
                $crate::yaml::decode::Decode::blank()
            }
        })?
    };
}

pub(crate) use section;

/// `max_parallel` as `maxParallel`.
pub(crate) fn camel_case(field: &str) -> String {
    let mut words = field.split('_');
    let first = words.next().unwrap_or_default().to_owned();
    words.fold(first, |key, word| key + &word[..1].to_uppercase() + &word[1..])
}
