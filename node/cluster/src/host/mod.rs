//! What a node needs of its machine, as traits: time, randomness, disk, sockets.

mod blocking;
mod clock;
mod disk;
mod entropy;
pub mod files;
mod forges;
mod log;
mod network;
mod outbound;
mod processors;
mod programs;
mod provider;
mod wall_time;
mod warnings;

pub use blocking::{Blocking, BlockingError, Work};
pub use clock::Clock;
pub use disk::{FileIdentity, LedgerDisk};
pub use entropy::Entropy;
pub use files::{FileMode, MAX_NODE_FILE_BYTES, NodeFiles};
pub use forges::{Forges, Rewriter};
pub use log::{LogLines, NoLog};
pub use network::{ByteStream, HttpListener, Network, StreamListener};
pub use outbound::{
    MAX_OUTBOUND_ANSWER_BYTES, Mail, MailError, MailServer, MailTls, Outbound, OutboundAnswer, OutboundCall,
    OutboundError, OutboundMethod, Proxy,
};
pub use processors::Processors;
pub use programs::{ProgramCall, Programs};
pub use provider::{Invitation, Provider};
pub use wall_time::WallTime;
pub use warnings::WarningQueue;
