//! How the newest format lays out what nodes store and send, traced from today's types and compared with its file.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;

use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, VoteRequest, VoteResponse};
use openraft::{BasicNode, SnapshotMeta, Vote};
use serde_reflection::{Format as Shape, FormatHolder as _, Samples, Tracer, TracerConfig};
use skein_ledger::access::{Permission, Role, SessionKind};
use skein_ledger::audit::Action;
use skein_ledger::consumers::{ConsumerState, ProofLevel, PullState, StatementResult};
use skein_ledger::cutover::{CutoverDecision, CutoverStep};
use skein_ledger::entry::{Request, TransferReason, Work};
use skein_ledger::exports::{ExportStep, MilestoneKind};
use skein_ledger::fold::{Fold, Folded, Folding, Proposal};
use skein_ledger::logs::{LogLevel, LogLine};
use skein_ledger::migration::WithdrawReason;
use skein_ledger::migration::history::{ApprovalNeed, HistoryEvent, RequestOutcome, TaskName};
use skein_ledger::outage::{BlockedJob, OutageChange, Resource};
use skein_ledger::outbox::Topic;
use skein_ledger::proposals::{ProposalEffect, ProposalKind};
use skein_ledger::tasks::{Comparison, Depth, Task, TaskEnd};
use skein_ledger::views::Audience;
use skein_ledger::{Answer, Entry, Phase, Standing, State};
use skein_model::data_plane::Class;
use skein_model::hash::Hash256;
use skein_model::problem::{Code, Problem, ProblemKind, Tolerance};
use skein_rpc::calls::{BatchAnswer, BatchCall, Heartbeat, LogCall, Pulse, StealAnswer, StealRequest};
use skein_rpc::peer::{ApiSignRequest, Gossip, JoinRequest, Joined, RenewRequest, SignRequest, Signed};
use skein_wire::{Format, Kind};

use crate::ledger::envelope::RaftEnvelope;
use crate::ledger::opening::Identity;
use crate::ledger::raft::{self, Batch, LogId, SnapshotAnswer, Types};

macro_rules! frames {
    ($tracer:ident, $samples:ident, $($name:expr => $type:ty,)*) => {
        BTreeMap::from([$(($name.to_owned(), $tracer.trace_type::<$type>(&$samples).unwrap().0)),*])
    };
}

macro_rules! enums {
    ($tracer:ident, $samples:ident, $($type:ty),*) => {
        $($tracer.trace_type::<$type>(&$samples).unwrap();)*
    };
}

/// The file of the newest format: one line for each frame and type.
fn traced() -> String {
    // What a table's name and an id may be; other texts and bytes may be anything.
    let config = TracerConfig::default()
        .default_string_value("a.b".to_owned())
        .default_borrowed_str_value("a.b")
        .default_borrowed_bytes_value(&[0; 16]);
    let (mut tracer, samples) = (Tracer::new(config), Samples::new());
    enums!(tracer, samples, Code, Class, Phase, Standing, Action, Role, Permission, LogLevel);
    enums!(
        tracer,
        samples,
        skein_model::loss::LossKind,
        Tolerance,
        ProblemKind,
        ApprovalNeed,
        RequestOutcome,
        TaskName
    );
    enums!(tracer, samples, skein_ledger::members::HostFault, skein_ledger::protection::Concealment);
    enums!(tracer, samples, skein_ledger::tasks::MaskStatus, skein_ledger::policies::versions::VersionOutcome);
    enums!(tracer, samples, skein_ledger::definitions::Identification, skein_ledger::definitions::Shared);
    enums!(tracer, samples, Resource, Work, BlockedJob, OutageChange, skein_protocol::api::BottleneckCause);
    enums!(tracer, samples, SessionKind, Topic, ProposalEffect, ProposalKind, skein_model::plan::SparkRole);
    enums!(tracer, samples, skein_model::anomaly::Statistic, MilestoneKind, ExportStep);
    enums!(tracer, samples, ConsumerState, ProofLevel, PullState, StatementResult, skein_ledger::following::LeftOut);
    enums!(tracer, samples, skein_ledger::repositories::RepositoryOutcome);
    enums!(tracer, samples, Comparison, Depth, CutoverDecision, CutoverStep, Task, TaskEnd, HistoryEvent);
    enums!(tracer, samples, Request, TransferReason, WithdrawReason, Audience, Answer, Entry);
    enums!(tracer, samples, Folding<Answer>, openraft::EntryPayload<Types<State>>);
    let mut frames: BTreeMap<String, Shape> = frames!(tracer, samples,
        "LogEntry" => raft::Entry<State>,
        "Vote" => Vote<u64>,
        "LogPosition" => LogId,
        "SnapshotMeta" => SnapshotMeta<u64, BasicNode>,
        "LedgerIdentity" => Identity,
        "Proposal" => Proposal<Entry>,
        "LargeProposal" => Proposal<Entry>,
        "Snapshot" => Folded<State>,
        "SnapshotPart" => <State as Fold>::Part,
        "RaftAppend" => AppendEntriesRequest<Types<State>>,
        "RaftAppend answer" => AppendEntriesResponse<u64>,
        "RaftVote" => VoteRequest<u64>,
        "RaftVote answer" => VoteResponse<u64>,
        "RaftSnapshot" => InstallSnapshotRequest<Types<State>>,
        "RaftSnapshot answer" => SnapshotAnswer,
        "RaftEnvelope" => RaftEnvelope,
        "RaftEnvelope answer" => RaftEnvelope,
        "Propose" => Batch<Entry>,
        "Propose answer" => Vec<Folding<Answer>>,
        "ReadIndex" => (),
        "ReadIndex answer" => u64,
        "Heartbeat" => Heartbeat,
        "Heartbeat answer" => Pulse,
        "BlobPut" => Vec<Vec<u8>>,
        "BlobPut answer" => Vec<Hash256>,
        "BlobGet" => Hash256,
        "BlobGet answer" => Option<Vec<u8>>,
        "BlobsMissing" => Vec<Hash256>,
        "BlobsMissing answer" => Vec<Hash256>,
        "Steal" => StealRequest,
        "Steal answer" => StealAnswer,
        "RunBatch" => BatchCall,
        "RunBatch answer" => BatchAnswer,
        "Join" => JoinRequest,
        "Join answer" => Joined,
        "Renew" => RenewRequest,
        "Renew answer" => Signed,
        "Gossip" => Gossip,
        "Sign" => SignRequest,
        "Sign answer" => Signed,
        "SignApi" => ApiSignRequest,
        "SignApi answer" => Signed,
        "AuthorityKey" => skein_rpc::peer::AuthorityKey,
        "AuthorityKey answer" => bool,
        "Probe" => skein_rpc::calls::ProbeCall,
        "Probe answer" => bool,
        "SlotTimes" => (),
        "SlotTimes answer" => Vec<skein_protocol::bottleneck::SlotTimes>,
        "Polls" => u64,
        "Polls answer" => (u64, Vec<skein_rpc::calls::PollTime>),
        "Observe" => Vec<u8>,
        "Observe answer" => Vec<u8>,
        "LogLines" => LogCall,
        "LogLines answer" => Vec<LogLine>,
        "Refusal" => Problem,
    );
    frames.values_mut().for_each(|shape| shape.normalize().unwrap());
    let kinds = Kind::STORED.iter().chain(&Kind::TRAVELLING).filter(|kind| **kind != Kind::Answer);
    kinds.for_each(|kind| assert!(frames.contains_key(&format!("{kind:?}")), "what does {kind:?} hold?"));
    let types = tracer.registry().unwrap();
    let mut file = "{\n\"frames\": {\n".to_owned();
    lines(&mut file, &frames);
    file.push_str("},\n\"types\": {\n");
    lines(&mut file, &types);
    file.push_str("}\n}\n");
    file
}

fn lines<T: serde::Serialize>(file: &mut String, entries: &BTreeMap<String, T>) {
    for (number, (name, entry)) in entries.iter().enumerate() {
        let end = if number + 1 == entries.len() { "" } else { "," };
        writeln!(file, "\"{name}\": {}{end}", serde_json::to_string(entry).unwrap()).unwrap();
    }
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the file belongs to the repository, not to a node")]
fn the_newest_format_lays_out_todays_types() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../protocol/formats/{}.json", Format::NEWEST.0));
    let today = traced();
    if std::env::var_os("SKEIN_BLESS").is_some() {
        std::fs::write(&path, &today).unwrap();
    }
    let written = std::fs::read_to_string(&path).unwrap_or_default();
    let changed: Vec<&str> = today.lines().filter(|line| !written.lines().any(|known| known == *line)).collect();
    assert!(
        today == written,
        "what nodes store or send is not laid out as {} says: {changed:#?}\n\
         If a release has this format, begin the next one; see docs/adr/0031-formats-that-grow.md",
        path.display()
    );
}
