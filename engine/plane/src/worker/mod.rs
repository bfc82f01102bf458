//! Decoding of foreign files in processes of their own: a file that ends its decoder ends a batch, and never the node.
//!
//! In: requests of the engine. Out: their answers, or what is to be said of a worker's death. Holds: the pool of worker
//! processes, the frames between them and the engine, their limits. Not here: the work itself, which a worker does with
//! an engine of its own (`engine`).
//!
//! The two sides: [`Workers`] in the node (`pool`, `process`, `death`), [`crate::engine::serve()`] in the worker (`limits`).
//! Both speak `frame`s that hold a `message`.

mod death;
pub(crate) mod frame;
mod lane;
pub(crate) mod limits;
pub(crate) mod message;
mod pool;
mod process;
mod program;
#[cfg(test)]
mod tests;

pub use limits::limit_own_process;
pub(crate) use pool::Workers;
pub use program::WorkerProgram;
