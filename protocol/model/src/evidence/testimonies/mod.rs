//! What a witness and the batches computed, in the form in which it is stored and compared.

pub(crate) mod facts;
pub(crate) mod testimony;
pub(crate) mod value;
