//! Declares a mapping of a policy once. The type, its stored form, its JSON Schema, its errors and its form fields follow from that.

/// Makes a struct of keys. Each has its name in the document, its label in forms, and optionally its own decoder, which may use
/// the keys before it.
macro_rules! keys {
    (
        $(#[doc = $doc:literal])* $name:ident {
            $(required { $($(#[doc = $r_doc:literal])* $r_key:literal as $r_title:literal => $r:ident: $r_type:ty $(= $r_by:expr)?,)+ })?
            $(optional { $($(#[doc = $o_doc:literal])* $o_key:literal as $o_title:literal => $o:ident: $o_type:ty $(= $o_by:expr)?,)+ })?
            $(defaults { $($(#[doc = $d_doc:literal])* $d_key:literal as $d_title:literal => $d:ident: $d_type:ty $(= $d_by:expr)?,)+ })?
        }
    ) => {
        $(#[doc = $doc])*
        #[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
        #[serde(deny_unknown_fields)]
        pub struct $name {
            $($($(#[doc = $r_doc])* #[serde(rename = $r_key)] #[schemars(title = $r_title)] pub $r: $r_type,)+)?
            $($(
                $(#[doc = $o_doc])*
                #[serde(rename = $o_key, default, skip_serializing_if = "Option::is_none")]
                #[schemars(title = $o_title)]
                pub $o: Option<$o_type>,
            )+)?
            $($($(#[doc = $d_doc])* #[serde(rename = $d_key, default)] #[schemars(title = $d_title)] pub $d: $d_type,)+)?
        }

        impl $crate::yaml::decode::Decode for $name {
            fn decode(node: &$crate::yaml::tree::Node, decoder: &mut $crate::yaml::decode::Decoder<'_>) -> Self {
                use $crate::yaml::keys::key;
                decoder.object(node, |fields| {
                    $($(let $r: $r_type = key!(fields, $r_key $(, $r_by)?).unwrap_or_else(|| fields.required($r_key));)+)?
                    $($(let $o: Option<$o_type> = key!(fields, $o_key $(, $o_by)?);)+)?
                    $($(let $d: $d_type = key!(fields, $d_key $(, $d_by)?).unwrap_or_default();)+)?
                    Self { $($($r,)+)? $($($o,)+)? $($($d,)+)? }
                })
            }
        }
    };
}

/// Reads one key, by its type or by its own decoder.
macro_rules! key {
    ($fields:ident, $key:literal) => {
        $fields.optional($key)
    };
    ($fields:ident, $key:literal, $by:expr) => {
        $fields.with($key, $by)
    };
}

pub(crate) use {key, keys};
