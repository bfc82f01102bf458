//! The model that engine and control plane share: types, connections, plans, evidence and the trait `DataPlane`.
//!
//! It knows no policy, ledger or API, so a change of those does not rebuild the engine.

pub mod anomaly;
pub mod connection;
pub mod data_plane;
pub mod defects;
pub mod evidence;
pub mod glob;
pub mod hash;
pub mod ids;
pub mod inspection;
pub mod loss;
pub mod note;
pub mod omission;
pub mod outgoing;
pub mod pages;
pub mod partitioning;
pub mod plan;
pub mod problem;
pub mod random;
pub mod round;
pub mod secret;
pub mod shown;
pub mod source;
pub mod sums;
pub mod text;
pub mod time;
pub mod transactional;
pub mod types;
pub mod varint;
pub mod witness;
pub mod wording;
