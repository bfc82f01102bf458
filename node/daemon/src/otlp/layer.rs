//! Turns the node's spans into those of OpenTelemetry. A span belongs to a trace if it names a migration, or its parent does.

use std::borrow::Cow;
use std::fmt::Debug;
use std::time::{Duration, Instant, SystemTime};

use opentelemetry::trace::{SpanContext, SpanId, SpanKind, Status, TraceFlags, TraceId, TraceState};
use opentelemetry::{InstrumentationScope, KeyValue};
use opentelemetry_sdk::trace::{IdGenerator, RandomIdGenerator, SpanData, SpanEvents, SpanLinks};
use skein_model::hash::Hash256;
use skein_model::ids::MigrationId;
use tracing::Subscriber;
use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id, Record};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;
use tracing_subscriber::registry::LookupSpan;

use super::Traces;

/// Ends that are failures. Others are ends that the record knows how to go on from, or none at all.
const FAILURES: [&str; 2] = ["error", "failed"];

/// Listens to spans.
#[derive(Debug)]
pub(super) struct Spans {
    to: Traces,
    scope: InstrumentationScope,
}

/// A span that is not over.
#[derive(Debug)]
struct Open {
    trace: TraceId,
    own: SpanId,
    parent: SpanId,
    /// The length of its summed children so far. They are laid end to end.
    summed: Duration,
    at: SystemTime,
    since: Instant,
    fields: Fields,
}

/// What a span says of itself.
#[derive(Debug, Default)]
struct Fields {
    all: Vec<KeyValue>,
    migration: Option<MigrationId>,
    run: u64,
    batch: Option<String>,
    attempt: u64,
    job: Option<String>,
    end: Option<String>,
    /// Whether another node asked for it.
    borrowed: bool,
    /// Present in the root span: the start of the run, in milliseconds since 1970.
    began: Option<u64>,
    /// Present if it sums up many short stretches: their length.
    micros: Option<u64>,
}

impl Spans {
    pub(super) fn new(to: Traces) -> Self {
        Self { to, scope: InstrumentationScope::builder("skein").with_version(env!("CARGO_PKG_VERSION")).build() }
    }
}

impl<S: Subscriber + for<'a> LookupSpan<'a>> Layer<S> for Spans {
    fn on_new_span(&self, attributes: &Attributes<'_>, id: &Id, context: Context<'_, S>) {
        let mut fields = Fields::default();
        attributes.record(&mut fields);
        let Some(span) = context.span(id) else { return };
        let (mut at, random) = (SystemTime::now(), RandomIdGenerator::default().new_span_id());
        let (trace, own, parent) = if let Some(migration) = fields.migration {
            let trace = trace_id(migration, fields.run);
            let root = batch_span_id(trace, "migration", 0);
            match fields.batch.as_ref().map(|batch| batch_span_id(trace, batch, fields.attempt)) {
                None if fields.began.is_some() => (trace, root, SpanId::INVALID),
                // A node that runs a batch for another knows the id that the owner gives it.
                Some(owners) if fields.borrowed => (trace, random, owners),
                own => (trace, own.unwrap_or(random), root),
            }
        } else {
            let Some(parent) = span.parent() else { return };
            let mut extensions = parent.extensions_mut();
            let Some(parent) = extensions.get_mut::<Open>() else { return };
            if let Some(micros) = fields.micros {
                at = parent.at + parent.summed;
                parent.summed += Duration::from_micros(micros);
            }
            (parent.trace, random, parent.own)
        };
        span.extensions_mut().insert(Open {
            trace,
            own,
            parent,
            at,
            since: Instant::now(),
            summed: Duration::ZERO,
            fields,
        });
    }

    fn on_record(&self, id: &Id, values: &Record<'_>, context: Context<'_, S>) {
        if let Some(span) = context.span(id)
            && let Some(open) = span.extensions_mut().get_mut::<Open>()
        {
            values.record(&mut open.fields);
        }
    }

    fn on_close(&self, id: Id, context: Context<'_, S>) {
        let Some(span) = context.span(&id) else { return };
        // Not held while the span is handed on.
        let open = span.extensions_mut().remove::<Open>();
        if let Some(open) = open {
            self.to.take(open.finish(span.name(), self.scope.clone()));
        }
    }
}

impl Open {
    fn finish(self, name: &'static str, scope: InstrumentationScope) -> SpanData {
        let Self { trace, own, parent, at, since, fields, .. } = self;
        SpanData {
            span_context: SpanContext::new(trace, own, TraceFlags::SAMPLED, false, TraceState::default()),
            parent_span_id: parent,
            parent_span_is_remote: fields.borrowed,
            span_kind: if fields.borrowed { SpanKind::Server } else { SpanKind::Internal },
            name: fields.job.map_or(Cow::Borrowed(name), Cow::Owned),
            start_time: fields.began.map_or(at, |millis| SystemTime::UNIX_EPOCH + Duration::from_millis(millis)),
            // The clock may have been set meanwhile.
            end_time: at + fields.micros.map_or_else(|| since.elapsed(), Duration::from_micros),
            attributes: fields.all,
            dropped_attributes_count: 0,
            events: SpanEvents::default(),
            links: SpanLinks::default(),
            status: match fields.end {
                Some(end) if FAILURES.contains(&end.as_str()) => Status::error(end),
                _ => Status::Unset,
            },
            instrumentation_scope: scope,
        }
    }
}

/// The trace of one run of a migration: the same on all nodes.
pub(super) fn trace_id(migration: MigrationId, run: u64) -> TraceId {
    TraceId::from(migration.0.as_u128() ^ u128::from(run))
}

/// The span that a batch has at its owner: the same wherever it is computed. An attempt is given once in a run.
pub(super) fn batch_span_id(trace: TraceId, batch: &str, attempt: u64) -> SpanId {
    SpanId::from(Hash256::of(format!("span\n{trace}\n{batch}\n{attempt}").as_bytes()).first_word())
}

impl Fields {
    fn text(&mut self, field: &Field, value: String) {
        match field.name() {
            "migration" => self.migration = value.parse().ok(),
            "batch" => self.batch = Some(value.clone()),
            "job" => self.job = Some(value.clone()),
            "end" => self.end = Some(value.clone()),
            _ => {}
        }
        self.all.push(KeyValue::new(format!("skein.{}", field.name()), value));
    }
}

impl Visit for Fields {
    fn record_u64(&mut self, field: &Field, value: u64) {
        match field.name() {
            "run" => self.run = value,
            "attempt" => self.attempt = value,
            "began" => self.began = Some(value),
            "micros" => self.micros = Some(value),
            "owner" => self.borrowed = true,
            _ => {}
        }
        let key = format!("skein.{}", field.name());
        self.all.push(match i64::try_from(value) {
            Ok(number) => KeyValue::new(key, number),
            // Collectors have no larger numbers; texts keep all digits.
            Err(_) => KeyValue::new(key, value.to_string()),
        });
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.text(field, value.to_owned());
    }

    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        self.text(field, format!("{value:?}"));
    }
}
