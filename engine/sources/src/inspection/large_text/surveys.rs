//! The surveys that batches make of a large table, and their use in its next inspection.
//!
//! They work as a cache. A survey is used only for exactly the files and settings that it was made with, and the inspection
//! reads all other files itself. So its result is the same with or without them, and it alone reports invalid files.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use serde::{Deserialize, Serialize};
use skein_engine_formats::schema::decoding::{DecodeFailure, guarded};
use skein_engine_formats::text::TextError;
use skein_engine_formats::text::plain::{FileSurvey, PlainSettings, SeenFields, SurveyError, TextFile};
use skein_engine_storage::failure::{OrInternal, internal};
use skein_engine_storage::files::Files;
use skein_engine_storage::places::{Places, place_of};
use skein_model::data_plane::Failure;
use skein_model::plan::{BatchInput, PlanSource};
use skein_model::problem::Code;
use skein_model::source::{RuleInputs, SourceFile, SourceFiles, even_borders};
use twox_hash::XxHash3_128;

use crate::read::failures::{decode_failure, open, verify};

/// Everything beside its files that a survey depends on.
#[derive(Serialize, Deserialize)]
pub(crate) struct SurveySettings {
    pub(crate) plain: PlainSettings,
    /// [`PlainSettings`] serialises none of these three.
    pub(crate) is_json: Option<bool>,
    #[serde(default)]
    pub(crate) rules: RuleInputs,
    #[serde(default)]
    pub(crate) keeps_old_reading: bool,
    pub(crate) partition_keys: Vec<String>,
    pub(crate) piece_bytes: u64,
}

impl SurveySettings {
    pub(crate) fn encoded(&self) -> String {
        to_json(self)
    }

    /// Includes the release, because another one may infer other types.
    fn fingerprint(&self, files: impl Iterator<Item = SourceFile>) -> String {
        let mut hasher = XxHash3_128::new();
        hasher.write(to_json(&(env!("CARGO_PKG_VERSION"), self)).as_bytes());
        for file in files {
            hasher.write(to_json(&(file.path, file.bytes, file.modified_nanos, file.version)).as_bytes());
        }
        format!("{:032x}", hasher.finish_128())
    }
}

fn to_json(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("it has no maps, so it always has a JSON form")
}

#[derive(Serialize, Deserialize)]
struct StoredSurvey<T> {
    first_path: String,
    files: usize,
    fingerprint: String,
    found: T,
}

#[derive(Serialize, Deserialize)]
#[expect(clippy::large_enum_variant, reason = "only a few hundred are held at once")]
enum Surveyed {
    Files(FileRun),
    /// Some pieces of one file; without a survey if the file cannot be split.
    Pieces(Range<usize>, Option<FileSurvey>),
    /// The file has changed since the batch was planned.
    Nothing,
}

/// The surveys of consecutive files, in a few bytes for each.
#[derive(Default, Serialize, Deserialize)]
struct FileRun {
    /// The different surveys, without their counts and the details of their values.
    outlines: Vec<FileSurvey>,
    files: VecDeque<RunFile>,
    /// The details of all files together.
    values: SeenFields,
}

/// The number of a file's outline, its rows and its pieces. A tuple is stored without names.
#[derive(Serialize, Deserialize)]
struct RunFile(usize, u64, Vec<(u64, u64)>);

/// Runs a batch that infers types, and returns the content of its result. `on_file` is called before each file is read.
pub fn survey_inputs(
    files: &Files,
    source: &PlanSource,
    settings: &str,
    inputs: &[BatchInput],
    on_file: &dyn Fn(&SourceFile) -> Result<(), Failure>,
) -> Result<String, Failure> {
    let mut settings: SurveySettings = serde_json::from_str(settings).or_internal("inferring types")?;
    settings.plain.is_json = settings.is_json;
    settings.plain.rules = settings.rules.clone();
    settings.plain.keeps_old_reading = settings.keeps_old_reading;
    let first = inputs.first().ok_or_else(|| internal("inferring types", "the batch has no file"))?;
    let planned = || inputs.iter().map(|input| source.files.at(input.file as usize));
    let first_file = source.files.at(first.file as usize);
    let batch = SurveyBatch { places: Places::from(files.clone()), source, settings: &settings, on_file };
    let found = if let Some((first, count)) = first.row_groups {
        let numbers = first as usize..first as usize + count as usize;
        match batch.read(&first_file, |text| Ok(text.survey_pieces(numbers.clone())?))? {
            None => Surveyed::Nothing,
            // For example, it is compressed. Its other batches find that too, and end at once.
            Some(None) if first == 0 => Surveyed::Files(batch.run(planned())?),
            Some(found) => Surveyed::Pieces(numbers, found),
        }
    } else {
        Surveyed::Files(batch.run(planned())?)
    };
    let files = if let Surveyed::Files(run) = &found { run.files.len() } else { 1 };
    let fingerprint = settings.fingerprint(planned().take(files));
    Ok(to_json(&StoredSurvey { first_path: first_file.path, files, fingerprint, found }))
}

struct SurveyBatch<'a> {
    places: Places,
    source: &'a PlanSource,
    settings: &'a SurveySettings,
    on_file: &'a dyn Fn(&SourceFile) -> Result<(), Failure>,
}

impl SurveyBatch<'_> {
    /// Stops before the first file that is invalid or has changed.
    fn run(&self, files: impl Iterator<Item = SourceFile>) -> Result<FileRun, Failure> {
        let mut run = FileRun::default();
        let mut numbers = BTreeMap::new();
        for file in files {
            let verdict = self.read(&file, |text| unless_unreadable(text.survey()))?;
            let Some(SurveyVerdict::Valid(mut survey)) = verdict else { break };
            run.values.merge(survey.fields.clone());
            survey.fields.reduce_to_outline(&self.settings.partition_keys);
            let rows = std::mem::take(&mut survey.rows);
            let pieces = std::mem::take(&mut survey.pieces);
            let number = *numbers.entry(to_json(&survey)).or_insert(run.outlines.len());
            if number == run.outlines.len() {
                run.outlines.push(*survey);
            }
            run.files.push_back(RunFile(number, rows, pieces));
        }
        Ok(run)
    }

    /// `None` if the file has changed. That needs no pause, because nobody has approved a list of files yet.
    fn read<T>(
        &self,
        file: &SourceFile,
        survey: impl FnOnce(&TextFile<'_>) -> Result<T, DecodeFailure>,
    ) -> Result<Option<T>, Failure> {
        (self.on_file)(file)?;
        let Self { places, source, settings, .. } = self;
        let path = place_of(&source.location, &file.path);
        let outcome = open(places, &path, file, &source.dataset).and_then(|opened| {
            let name = &path.to_string_lossy();
            let text = TextFile {
                file: &opened,
                name,
                settings: &settings.plain,
                piece_bytes: settings.piece_bytes,
                threads: 1,
            };
            let found = guarded(|| survey(&text))
                .map_err(|failure| decode_failure(failure, places, &path, file, &source.dataset))?;
            verify(places, &path, file, &source.dataset).map(|()| found)
        });
        match outcome {
            Err(failure) if failure.code() == Code::SourceChanged => Ok(None),
            outcome => outcome.map(Some),
        }
    }
}

/// The verdict on a file's content.
pub(crate) enum SurveyVerdict {
    Valid(Box<FileSurvey>),
    Invalid(SurveyError),
}

/// Separates a failure to read a file from a verdict on its content.
pub(crate) fn unless_unreadable(outcome: Result<FileSurvey, SurveyError>) -> Result<SurveyVerdict, DecodeFailure> {
    match outcome {
        Ok(survey) => Ok(SurveyVerdict::Valid(Box::new(survey))),
        Err(SurveyError::Text(error @ TextError::Io(_))) => Err(error.into()),
        Err(error) => Ok(SurveyVerdict::Invalid(error)),
    }
}

/// The batches' knowledge of one file.
pub(crate) enum KnownSurvey {
    /// The file's outline. The last file of a batch also has the values of all its files.
    Outline(FileSurvey, SeenFields),
    /// The survey of all its pieces; `None` if it cannot be split.
    Pieces(Option<FileSurvey>),
    Unknown,
}

/// Hands out the batches' surveys, file by file. Only one batch's is decoded at a time.
pub(crate) struct KnownSurveys<'a> {
    settings: &'a SurveySettings,
    files: &'a SourceFiles,
    by_first_path: BTreeMap<String, Vec<&'a str>>,
    run: FileRun,
    position: usize,
}

impl<'a> KnownSurveys<'a> {
    pub(crate) fn new(settings: &'a SurveySettings, files: &'a SourceFiles, contents: &'a [String]) -> Self {
        let mut by_first_path: BTreeMap<String, Vec<&str>> = BTreeMap::new();
        for content in contents {
            if let Some(stored) = decoded::<serde::de::IgnoredAny>(content) {
                by_first_path.entry(stored.first_path).or_default().push(content);
            }
        }
        Self { settings, files, by_first_path, run: FileRun::default(), position: 0 }
    }

    /// Must be called once for each file, in their order.
    pub(crate) fn next_file(&mut self) -> KnownSurvey {
        let known = if self.run.files.is_empty() { self.load() } else { self.next_of_run() };
        self.position += 1;
        known
    }

    fn next_of_run(&mut self) -> KnownSurvey {
        let Some(RunFile(outline, rows, pieces)) = self.run.files.pop_front() else { return KnownSurvey::Unknown };
        let is_last = self.run.files.is_empty();
        let values = if is_last { std::mem::take(&mut self.run.values) } else { SeenFields::default() };
        let mut survey = self.run.outlines[outline].clone();
        survey.rows = rows;
        survey.pieces = pieces;
        KnownSurvey::Outline(survey, values)
    }

    /// Decodes the surveys that begin with the present file.
    fn load(&mut self) -> KnownSurvey {
        let file = self.files.at(self.position);
        let mut joined: Option<FileSurvey> = None;
        let mut next_piece = 0;
        for stored in self.by_first_path.remove(&file.path).into_iter().flatten().filter_map(decoded::<Surveyed>) {
            let listed = self.files.range(self.position..self.files.len().min(self.position + stored.files));
            if self.settings.fingerprint(listed) != stored.fingerprint {
                return KnownSurvey::Unknown;
            }
            match stored.found {
                Surveyed::Files(run) => {
                    self.run = run;
                    return self.next_of_run();
                }
                Surveyed::Pieces(numbers, survey) if numbers.start == next_piece => {
                    next_piece = numbers.end;
                    joined = match joined {
                        Some(before) => survey.and_then(|survey| before.followed_by(survey)),
                        None => survey,
                    };
                    if joined.is_none() {
                        return KnownSurvey::Pieces(None);
                    }
                }
                Surveyed::Pieces(..) | Surveyed::Nothing => return KnownSurvey::Unknown,
            }
        }
        let is_complete = next_piece == even_borders(file.bytes, self.settings.piece_bytes).len() + 1;
        if is_complete { KnownSurvey::Pieces(joined) } else { KnownSurvey::Unknown }
    }
}

fn decoded<T: serde::de::DeserializeOwned>(content: &str) -> Option<StoredSurvey<T>> {
    serde_json::from_str(content)
        .inspect_err(|error| tracing::warn!(%error, "a batch's survey cannot be decoded, so its files are read again"))
        .ok()
}
