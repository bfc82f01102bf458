//! The description of a policy's changes for the code that uses its tables, and the questions about that code to the agent's model.

mod followed;
mod gate;

pub use followed::{AnswerRequest, RepositoryView};
pub use gate::{BranchHead, CodeGate, JudgedScan, SeenCommits};
pub use skein_decisions::consumers::{
    ColumnFate, Mapping, NewColumn, OldColumn, RewriteQuestion, RewriteReply, TableMapping, ViewMapping,
};
