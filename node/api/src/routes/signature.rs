//! The query, body and answer of a route, taken from the types in its handler's signature. The OpenAPI document therefore cannot
//! disagree with the handler.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Path, State};
use axum::handler::Handler;
use axum::http::HeaderMap;
use axum::response::Response;
use axum::{Extension, Form, Json};
use schemars::{JsonSchema, Schema, SchemaGenerator};

use crate::Api;
use crate::request::extract::{Call, JsonBody, Params};

type SchemaOf = fn(&mut SchemaGenerator) -> Schema;

/// The format of a request's or a response's body.
#[derive(Clone, Copy, Default)]
pub enum Media {
    /// None.
    #[default]
    Nothing,
    /// A JSON document.
    Json(SchemaOf),
    /// A policy document, in YAML or JSON.
    Policy(SchemaOf),
    /// A form, as browsers encode it.
    Form(SchemaOf),
    /// Lines of JSON.
    Lines(SchemaOf),
    /// Text of this media type.
    Text(&'static str),
    /// Some JSON document.
    AnyJson,
    /// A file of this media type.
    File(&'static str),
}

pub(super) fn of<T: JsonSchema>(generator: &mut SchemaGenerator) -> Schema {
    generator.subschema_for::<T>()
}

/// The data that a route takes and returns.
#[derive(Default)]
pub struct Signature {
    pub(super) query: Option<SchemaOf>,
    pub(super) body: Media,
    pub(super) answer: Media,
}

/// A parameter or the result of a handler.
pub trait Described {
    /// Adds what the type shows. A raw body or response shows nothing, so its route names the media.
    fn describe(_: &mut Signature) {}
}

impl Described for Call {}
impl<T> Described for State<T> {}
impl<T> Described for Path<T> {}
impl<T> Described for Extension<T> {}
impl<T> Described for Option<Extension<T>> {}
impl Described for HeaderMap {}
impl Described for Body {}
impl Described for Response {}
impl Described for &str {}
impl Described for () {}

impl<T: JsonSchema> Described for Params<T> {
    fn describe(signature: &mut Signature) {
        signature.query = Some(of::<T>);
    }
}

impl<T: JsonSchema> Described for JsonBody<T> {
    fn describe(signature: &mut Signature) {
        signature.body = Media::Json(of::<T>);
    }
}

impl<T: JsonSchema> Described for Form<T> {
    fn describe(signature: &mut Signature) {
        signature.body = Media::Form(of::<T>);
    }
}

impl<T: JsonSchema> Described for Json<T> {
    fn describe(signature: &mut Signature) {
        signature.answer = Media::Json(of::<T>);
    }
}

impl<T: Described, E> Described for Result<T, E> {
    fn describe(signature: &mut Signature) {
        T::describe(signature);
    }
}

/// A handler whose parameters and result are all described. `T` is axum's tuple of a marker and the parameters.
pub trait Endpoint<T>: Handler<T, Arc<Api>> {
    /// The data that the handler takes and returns.
    fn signature() -> Signature;
}

/// Implements [`Endpoint`] for the functions with this many parameters, because generics cannot cover several numbers.
macro_rules! endpoint {
    ($($parameter:ident),*) => {
        impl<F, Marker, Answer, $($parameter: Described),*> Endpoint<(Marker, $($parameter,)*)> for F
        where
            F: FnOnce($($parameter),*) -> Answer + Handler<(Marker, $($parameter,)*), Arc<Api>>,
            Answer: Future<Output: Described>,
        {
            fn signature() -> Signature {
                let mut signature = Signature::default();
                $($parameter::describe(&mut signature);)*
                Answer::Output::describe(&mut signature);
                signature
            }
        }
    };
}

endpoint!();
endpoint!(A);
endpoint!(A, B);
endpoint!(A, B, C);
endpoint!(A, B, C, D);
