//! Gathering: what waits in a queue becomes one commit, up to a limit in number and bytes.

use tokio::sync::mpsc::UnboundedReceiver;

/// Most items, and most bytes of items, in one commit.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Most {
    pub(crate) items: usize,
    pub(crate) bytes: usize,
}

/// Something of a known size.
pub(crate) trait Weighed {
    /// Bytes of its frame.
    fn bytes(&self) -> usize;
}

/// Waits for an item, and takes it with what is queued behind it, up to the limits; `held` keeps what did not fit for the next
/// call. A first item of any size is taken. None when the queue is closed and empty.
pub(crate) async fn gather<T: Weighed>(
    queued: &mut UnboundedReceiver<T>,
    held: &mut Option<T>,
    most: Most,
) -> Option<(Vec<T>, usize)> {
    let first = match held.take() {
        Some(first) => first,
        None => queued.recv().await?,
    };
    // Everybody who got the answers of the last commit can queue again before this one is closed.
    tokio::task::yield_now().await;
    let mut bytes = first.bytes();
    let mut items = vec![first];
    while items.len() < most.items {
        match queued.try_recv() {
            Ok(next) if bytes + next.bytes() <= most.bytes => {
                bytes += next.bytes();
                items.push(next);
            }
            Ok(next) => {
                *held = Some(next);
                break;
            }
            Err(_) => break,
        }
    }
    Some((items, bytes))
}
