//! Records in a table who writes it.

use skein_decisions::commit::guest::marking;
use skein_decisions::commit::{HandoverMark, Marking};
use skein_ledger::tasks::GivenUp;
use skein_model::data_plane::Failure;
use skein_model::problem::{Code, Problem};
use skein_model::round::{TagRequest, TargetVersion};
use skein_node_runtime::published::Published;

use super::{Effect, Goal, Sent, Verdict};
use crate::work::Worker;
use crate::work::error::WorkError;

impl Worker {
    pub(in crate::work) async fn mark_table(
        &self,
        published: &Published,
        mark: HandoverMark,
        reverting: Option<Reverting>,
    ) -> Result<(), WorkError> {
        self.commit(Marked { published, mark, reverting }).await
    }
}

/// The verdict under which a revert marks its table.
#[derive(Clone, Copy)]
pub(crate) struct Reverting {
    /// The version that was judged.
    pub(crate) judged: TargetVersion,
    /// The writes that the same commit gives up, and the proved version to which it returns.
    pub(crate) undone: Option<(GivenUp, TargetVersion)>,
}

struct Marked<'a> {
    published: &'a Published,
    mark: HandoverMark,
    reverting: Option<Reverting>,
}

impl Goal for Marked<'_> {
    type End = ();
    const READINGS: u32 = 12;

    async fn judge(&mut self, worker: &Worker, _: &Sent) -> Result<Verdict<()>, WorkError> {
        let Published { connection, name, uuid, .. } = self.published;
        let Some(head) = self.published.head(&worker.core).await?.filter(|head| head.uuid == *uuid) else {
            let what = format!("recording who writes {name}");
            let next = "Run `skein cutover --revert` for the table, and find out who changed it";
            return Err(Failure::permanent(Problem::new(
                Code::TargetModified,
                what,
                "the table is no longer under its name",
                next,
            ))
            .into());
        };
        let mut marking = marking(&head, worker.context.guest, worker.context.fence.run, self.mark);
        let mut returns_to = None;
        match self.reverting {
            Some(Reverting { undone: Some((_, proved)), .. }) if head.version == proved => {}
            Some(Reverting { judged, .. }) if head.version != judged => {
                let (why, next) = ("it was written during its revert", "stop its writers; the table is checked again");
                let problem = Problem::new(Code::TargetModified, format!("target {name}"), why, next);
                return Err(Failure::transient(problem).into());
            }
            Some(Reverting { undone: Some((given_up, proved)), .. }) => {
                marking.get_or_insert_default().tag = given_up.tag();
                returns_to = Some(proved);
            }
            _ => {}
        }
        let Some(Marking { properties, tag }) = marking else { return Ok(Verdict::End(())) };
        let request = TagRequest {
            connection: connection.clone(),
            name: name.clone(),
            base: head.metadata_location,
            properties,
            tag,
            returns_to,
            expired: Vec::new(),
            removes_tag: false,
        };
        Ok(Verdict::Send(Effect::Tag(Box::new(request))))
    }
}
