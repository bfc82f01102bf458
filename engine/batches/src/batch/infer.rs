//! Summarises the values of a batch's text files, so that the table's types can be inferred without one pass over all of them.

use skein_model::data_plane::activity::Activity;
use skein_model::data_plane::{BatchResult, Failure};
use skein_model::source::BatchSurvey;

use super::input::wanted_file;
use super::work::{Counters, Work};

pub(super) fn infer(work: &Work<'_>, settings: &str) -> Result<BatchResult, Failure> {
    let source = &work.plan().source;
    let batch = work.batch()?;
    let wanted = batch.inputs.iter().map(|input| wanted_file(source, &source.files.at(input.file as usize), input));
    let files = work.files.clone().throttled(work.throttle.cloned()).reading(wanted);
    let _reading = Activity::Source.begin();
    let content = skein_engine_sources::survey_inputs(&files, source, settings, &batch.inputs, &|file| {
        work.progress.reading(0, &file.path);
        work.cancel.check()
    })?;
    Counters::add(&work.counters.bytes_read, batch.bytes);
    let survey = BatchSurvey { dataset: source.dataset.clone(), content };
    Ok(BatchResult { inference: Some(Box::new(survey)), ..BatchResult::default() })
}
