//! The macro that declares a topic's notes, each beside its sentence.

/// Declares an enum with its JSON form and its `Display`.
///
/// Each variant is followed by the arguments of `format!` for its sentence, in which its fields are references. A field that the
/// sentence does not use causes a compiler warning. That is intended: a note must not disclose more than its sentence does.
macro_rules! sentences {
    (
        $(#[$attribute:meta])*
        pub enum $name:ident {
            $($variant:ident $({ $($field:ident: $type:ty),+ $(,)? })? => ($sentence:literal $(, $argument:expr)* $(,)?),)+
        }
    ) => {
        $(#[$attribute])*
        #[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
        #[serde(tag = "kind", rename_all = "camelCase", rename_all_fields = "camelCase")]
        #[allow(missing_docs, reason = "the sentence beside each variant explains it and its fields")]
        pub enum $name {
            $($variant $({ $($field: $type),+ })?,)+
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                match self {
                    $(Self::$variant $({ $($field),+ })? => write!(f, $sentence $(, $argument)*),)+
                }
            }
        }
    };
}
