//! Records in a table who writes it.

use skein_decisions::lifecycle::commit::{HandoverMark, Marking, marking};
use skein_model::data_plane::Failure;
use skein_model::lifecycle::TagRequest;
use skein_model::problem::{Code, Problem};

use super::{Effect, Goal, Sent, Verdict};
use crate::actors::work::{WorkError, Worker};
use crate::lifecycle::published::Published;

impl Worker {
    pub(in crate::actors::work) async fn mark_table(
        &self,
        published: &Published,
        mark: HandoverMark,
    ) -> Result<(), WorkError> {
        self.commit(Marked { published, mark }).await
    }
}

struct Marked<'a> {
    published: &'a Published,
    mark: HandoverMark,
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
        let guest = worker.context.is_change.then_some(worker.context.id);
        let Some(Marking { properties, tag }) = marking(&head, guest, worker.context.fence.run, self.mark) else {
            return Ok(Verdict::End(()));
        };
        let request = TagRequest {
            connection: connection.clone(),
            name: name.clone(),
            base: head.metadata_location,
            properties,
            tag,
            expired: Vec::new(),
            removes_tag: false,
        };
        Ok(Verdict::Send(Effect::Tag(request)))
    }
}
