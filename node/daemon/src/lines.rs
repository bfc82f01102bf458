//! Keeps the newest log lines about migrations in memory, and queues the warnings and errors among them for the ledger.
//!
//! A line is about a migration if it, or a span around it, names one. Only lines of Skein's own code are kept.

use std::collections::VecDeque;
use std::fmt::{Debug, Write};
use std::sync::{Arc, OnceLock};
use std::time::{Instant, SystemTime};

use parking_lot::Mutex;
use skein_model::ids::MigrationId;
use skein_model::secret::Secrets;
use skein_model::shown;
use skein_node_cluster::host::{LogLines, WarningQueue};
use skein_rpc::calls::{LINE_CHARS, LogLevel, LogLine};
use tracing::field::{Field, Visit};
use tracing::level_filters::LevelFilter;
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Level, Metadata, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::filter::filter_fn;
use tracing_subscriber::layer::Context;
use tracing_subscriber::registry::LookupSpan;

/// Lines that are kept: those of the last thousands of batches.
const LINES_KEPT: usize = 20_000;
/// Bytes that their text may take.
const BYTES_KEPT: usize = 2 << 20;

/// The newest lines. Clones are the same.
#[derive(Debug, Clone, Default)]
pub(crate) struct Lines {
    kept: Arc<Mutex<KeptLines>>,
    warnings: Arc<WarningQueue>,
    secrets: Arc<OnceLock<Secrets>>,
}

#[derive(Debug, Default)]
struct KeptLines {
    /// The oldest first.
    lines: VecDeque<(MigrationId, LogLine)>,
    bytes: usize,
}

impl KeptLines {
    fn push(&mut self, migration: MigrationId, line: LogLine) {
        self.bytes += line.text.capacity();
        while (self.lines.len() >= LINES_KEPT || self.bytes > BYTES_KEPT)
            && let Some((_, oldest)) = self.lines.pop_front()
        {
            self.bytes -= oldest.text.capacity();
        }
        self.lines.push_back((migration, line));
    }
}

impl LogLines for Lines {
    fn of(&self, migration: MigrationId, most: usize) -> Vec<LogLine> {
        let kept = self.kept.lock();
        let about = kept.lines.iter().rev().filter(|(about, _)| *about == migration);
        let mut newest: Vec<LogLine> = about.take(most).map(|(_, line)| line.clone()).collect();
        newest.reverse();
        newest
    }

    fn warnings(&self) -> Option<&WarningQueue> {
        Some(self.warnings.as_ref())
    }
}

impl Lines {
    /// What hears of lines.
    pub(crate) fn layer<S>(&self) -> impl Layer<S> + use<S>
    where
        S: Subscriber + for<'a> LookupSpan<'a>,
    {
        let own = |metadata: &Metadata<'_>| metadata.target().starts_with("skein_");
        Keeper(self.clone()).with_filter(filter_fn(own).with_max_level_hint(LevelFilter::INFO))
    }

    /// Sets the secrets to remove from lines, which can quote a service's answer. The log starts before they are read.
    pub(crate) fn hiding(self, secrets: Secrets) -> Self {
        self.secrets.get_or_init(|| secrets);
        self
    }

    fn keep(&self, migration: MigrationId, level: LogLevel, text: &str) {
        let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        let at_millis = u64::try_from(since.as_millis()).unwrap_or(u64::MAX);
        // Before the line is shortened, which could leave half of a secret.
        let text = self.secrets.get().map_or_else(|| text.to_owned(), |secrets| secrets.hide(text));
        let line = LogLine { at_millis, level, text: shown::shortened(&text, LINE_CHARS) };
        self.warnings.push(migration, &line);
        self.kept.lock().push(migration, line);
    }
}

struct Keeper(Lines);

/// A span that names a migration.
struct Work {
    migration: MigrationId,
    since: Instant,
    fields: Fields,
}

/// What a line or a span says.
#[derive(Default)]
struct Fields {
    migration: Option<MigrationId>,
    message: String,
    rest: String,
}

impl<S: Subscriber + for<'a> LookupSpan<'a>> Layer<S> for Keeper {
    fn on_new_span(&self, attributes: &Attributes<'_>, id: &Id, context: Context<'_, S>) {
        let mut fields = Fields::default();
        attributes.record(&mut fields);
        if let (Some(span), Some(migration)) = (context.span(id), fields.migration) {
            span.extensions_mut().insert(Work { migration, since: Instant::now(), fields });
        }
    }

    fn on_record(&self, id: &Id, values: &Record<'_>, context: Context<'_, S>) {
        if let Some(span) = context.span(id)
            && let Some(work) = span.extensions_mut().get_mut::<Work>()
        {
            values.record(&mut work.fields);
        }
    }

    fn on_event(&self, event: &Event<'_>, context: Context<'_, S>) {
        let mut fields = Fields::default();
        event.record(&mut fields);
        let around = || {
            let mut scope = context.event_scope(event)?;
            scope.find_map(|span| span.extensions().get::<Work>().map(|work| work.migration))
        };
        if let Some(migration) = fields.migration.or_else(around) {
            self.0.keep(migration, level(event.metadata().level()), &format!("{}{}", fields.message, fields.rest));
        }
    }

    fn on_close(&self, id: Id, context: Context<'_, S>) {
        let Some(span) = context.span(&id) else { return };
        // Not held while the line is written.
        let work = span.extensions_mut().remove::<Work>();
        if let Some(Work { migration, since, fields }) = work {
            // A span with the field `began` is made when its work is over, so its own duration means nothing.
            let text = if span.fields().field("began").is_some() {
                format!("{} ended{}", span.name(), fields.rest)
            } else {
                format!("{} ended after {} ms{}", span.name(), since.elapsed().as_millis(), fields.rest)
            };
            self.0.keep(migration, LogLevel::Info, &text);
        }
    }
}

fn level(level: &Level) -> LogLevel {
    match *level {
        Level::ERROR => LogLevel::Error,
        Level::WARN => LogLevel::Warn,
        _ => LogLevel::Info,
    }
}

impl Visit for Fields {
    fn record_str(&mut self, field: &Field, value: &str) {
        match field.name() {
            "message" => value.clone_into(&mut self.message),
            "migration" => self.migration = value.parse().ok(),
            name => drop(write!(self.rest, " {name}={value}")),
        }
    }

    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        self.record_str(field, &format!("{value:?}"));
    }
}

#[cfg(test)]
mod tests {
    use tracing_subscriber::layer::SubscriberExt;

    use super::*;

    #[test]
    fn lines_belong_to_the_migration_that_they_or_their_work_name() {
        let lines = Lines::default();
        let (one, other) = ("00000000-0000-0000-0000-000000000001", "00000000-0000-0000-0000-000000000002");
        let subscriber = tracing_subscriber::registry().with(lines.layer());
        tracing::subscriber::with_default(subscriber, || {
            tracing::warn!(target: "skein_node", migration = one, code = "IO", "tried again later");
            tracing::info!(target: "skein_node", "about nothing");
            tracing::error!(target: "object_store", migration = one, "foreign");
            let work = tracing::info_span!(target: "skein_node", "batch", migration = other, batch = "0.1", end = tracing::field::Empty);
            work.in_scope(|| tracing::info!(target: "skein_engine", "read"));
            work.record("end", "recorded");
        });
        let of = |migration: &str| {
            let lines = lines.of(migration.parse().unwrap(), 10);
            lines.into_iter().map(|line| (line.level, line.text)).collect::<Vec<_>>()
        };
        assert_eq!(of(one), [(LogLevel::Warn, "tried again later code=IO".to_owned())]);
        let [read, ended] = &of(other)[..] else { panic!("two lines: {:?}", of(other)) };
        assert_eq!(read.1, "read");
        assert!(
            ended.1.starts_with("batch ended after ") && ended.1.ends_with(" ms batch=0.1 end=recorded"),
            "{ended:?}"
        );
        assert_eq!(lines.of(other.parse().unwrap(), 1).len(), 1);
    }

    #[test]
    fn no_part_of_a_secret_is_kept_or_queued() {
        let lines = Lines::default().hiding(Secrets::new(["hunter2-hunter2-hunter2"]));
        let id = "00000000-0000-0000-0000-000000000001".parse().unwrap();
        lines.keep(id, LogLevel::Warn, &format!("{}hunter2-hunter2-hunter2", "x".repeat(LINE_CHARS - 10)));
        let kept = lines.of(id, 1).remove(0);
        assert!(kept.text.ends_with("x(secret)"), "{kept:?}");
        assert_eq!(lines.warnings.take(|_| false).lines, [(id, kept)]);
    }

    #[test]
    fn fewer_long_lines_are_kept() {
        let lines = Lines::default();
        let id = "00000000-0000-0000-0000-000000000001".parse().unwrap();
        let long = "é".repeat(LINE_CHARS);
        (0..3_000).for_each(|_| lines.keep(id, LogLevel::Info, &long));
        let bytes: usize = lines.of(id, usize::MAX).iter().map(|line| line.text.len()).sum();
        assert!((BYTES_KEPT / 4..=BYTES_KEPT).contains(&bytes), "{bytes}");
    }

    #[test]
    fn the_oldest_lines_make_room() {
        let (lines, id) = (
            Lines::default(),
            MigrationId::derive(&"p".into(), skein_model::ids::Generation(1), &"a.b".parse().unwrap()),
        );
        for number in 0..=LINES_KEPT {
            lines.keep(id, LogLevel::Info, &number.to_string());
        }
        let all = lines.of(id, usize::MAX);
        assert_eq!((all.len(), all[0].text.as_str()), (LINES_KEPT, "1"));
    }
}
