//! A switch with which a test proves that no decision depends on how a note, a problem or a history entry is worded.
//!
//! Each of those passes its sentences through [`sentence`]. While a test holds a [`Placeholders`], every sentence that is
//! rendered on its thread is [`PLACEHOLDER`]. Like the known-bad variants, the switch exists only in a build with debug assertions.

/// The text of every sentence while the switch is on.
pub const PLACEHOLDER: &str = "(a sentence)";

/// Returns a rendered sentence, or [`PLACEHOLDER`] if a test on this thread has asked for that.
#[must_use]
pub fn sentence(rendered: impl Into<String>) -> String {
    #[cfg(debug_assertions)]
    if switch::IS_ON.get() {
        return PLACEHOLDER.to_owned();
    }
    rendered.into()
}

#[cfg(debug_assertions)]
pub use switch::Placeholders;

#[cfg(debug_assertions)]
mod switch {
    use std::cell::Cell;
    use std::marker::PhantomData;

    thread_local! {
        pub(super) static IS_ON: Cell<bool> = const { Cell::new(false) };
    }

    /// Replaces the sentences of the current thread until it is dropped. Nodes in virtual time run on their test's thread.
    #[derive(Debug)]
    #[must_use]
    pub struct Placeholders {
        /// The guard must be dropped on the thread whose switch it has set.
        not_send: PhantomData<*const ()>,
    }

    impl Placeholders {
        /// Turns the switch on.
        pub fn on_this_thread() -> Self {
            IS_ON.set(true);
            Self { not_send: PhantomData }
        }
    }

    impl Drop for Placeholders {
        fn drop(&mut self) {
            IS_ON.set(false);
        }
    }
}
