//! Reads and writes bytes on local disks, object stores and HDFS, and opens the engine's other network connections, with Kerberos
//! where a server asks for it. This crate also has what all blocking work in the engine shares: cancellation, progress reports, and
//! the conversion of I/O errors into failures with stable codes. It knows nothing of rows or file formats.
//!
//! Start at [`files::Files`].

pub mod blocking;
pub mod cancel;
pub mod classify;
pub mod failure;
pub mod files;
pub mod fingerprint;
pub mod io_runtime;
pub mod kerberos;
pub mod outgoing;
pub mod places;
pub mod programs;
pub mod progress;
pub mod refusal;
pub mod scheduler;
pub mod sockets;
pub mod threads;
mod traffic;
pub mod transport;
