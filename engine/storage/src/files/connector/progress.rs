//! Requests that may take any time as long as their bytes move. A request fails only when it has stalled.

use std::error::Error;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use hyper::body::{Body, Frame, SizeHint};
use object_store::client::{HttpError, HttpErrorKind, HttpRequest, HttpRequestBody, HttpResponse, HttpResponseBody};
use tokio::sync::watch;
use tokio::time::{Sleep, sleep};

use super::billing::BilledRequest;
use crate::traffic::TrafficCounter;

/// An upload is handed to the connection in pieces of this size, and each piece that is taken counts as progress.
const PIECE_BYTES: usize = 64 * 1024;
/// Bytes that the connection has taken can still wait in the buffers of sockets and proxies, where their progress cannot be seen.
/// The store gets one more timeout for each so many of them.
const BUFFERED_BYTES_PER_TIMEOUT: usize = 512 * 1024;
/// The most that those buffers are assumed to hold: a whole part of an upload.
const MAX_BUFFERED_BYTES: usize = 8 * 1024 * 1024;

/// Sends a request of the client for the bucket `root`, and counts it.
/// Both it and the body of its response fail after `timeout` without progress.
pub(super) async fn send(
    client: &reqwest::Client,
    root: &str,
    request: HttpRequest,
    timeout: Duration,
) -> Result<HttpResponse, HttpError> {
    let (progress, sent) = watch::channel(0);
    let request = request.map(|body| match body.as_bytes() {
        // Only the library's own short documents are contiguous. In this form they can follow a redirect.
        Some(bytes) => reqwest::Body::from(bytes.clone()),
        None => reqwest::Body::wrap(UploadBody { body, rest: Bytes::new(), progress }),
    });
    let request = reqwest::Request::try_from(request).map_err(http_error)?;
    let mut billed = BilledRequest::new(root, &request, sent.clone());
    let response = tokio::select! {
        biased;
        response = client.execute(request) => response,
        waited = until_stalled(sent, timeout) => return Err(stalled(waited)),
    };
    if response.as_ref().is_err_and(reqwest::Error::is_connect) {
        billed.cancel();
    }
    let response = hyper::Response::<reqwest::Body>::from(response.map_err(http_error)?);
    let counter = billed.counter.clone();
    Ok(response.map(|body| HttpResponseBody::new(DownloadBody { body, counter, timeout, silence: None })))
}

/// Ends when the count of sent bytes has not grown for too long, and returns that time.
async fn until_stalled(mut sent: watch::Receiver<usize>, timeout: Duration) -> Duration {
    loop {
        let buffered = (*sent.borrow_and_update()).min(MAX_BUFFERED_BYTES);
        let allowed = timeout.mul_f64(1.0 + buffered as f64 / BUFFERED_BYTES_PER_TIMEOUT as f64);
        // The channel closes when the whole request is sent. From then on only the time can end this wait.
        tokio::select! {
            biased;
            Ok(()) = sent.changed() => {}
            () = sleep(allowed) => return allowed,
        }
    }
}

/// The body of a request, which counts the bytes that the connection takes.
struct UploadBody {
    body: HttpRequestBody,
    /// The part of the body's last frame that is still to be sent.
    rest: Bytes,
    progress: watch::Sender<usize>,
}

impl Body for UploadBody {
    type Data = Bytes;
    type Error = HttpError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, HttpError>>> {
        while self.rest.is_empty() {
            let Some(frame) = ready!(Pin::new(&mut self.body).poll_frame(context)?) else { return Poll::Ready(None) };
            match frame.into_data() {
                Ok(bytes) => self.rest = bytes,
                Err(trailers) => return Poll::Ready(Some(Ok(trailers))),
            }
        }
        let length = self.rest.len().min(PIECE_BYTES);
        self.progress.send_modify(|sent| *sent += length);
        Poll::Ready(Some(Ok(Frame::data(self.rest.split_to(length)))))
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.rest.len() as u64 + self.body.size_hint().lower())
    }
}

/// The body of a response, which fails when its reader has waited `timeout` for the next bytes.
struct DownloadBody<B> {
    body: B,
    counter: TrafficCounter,
    timeout: Duration,
    /// Runs only while the reader waits, so a reader that is busy is no stall.
    silence: Option<Pin<Box<Sleep>>>,
}

impl<B: Body<Data = Bytes, Error = reqwest::Error> + Unpin> Body for DownloadBody<B> {
    type Data = Bytes;
    type Error = HttpError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, HttpError>>> {
        if let Poll::Ready(frame) = Pin::new(&mut self.body).poll_frame(context) {
            self.silence = None;
            if let Some(Ok(frame)) = &frame {
                self.counter.downloaded(frame.data_ref().map_or(0, Bytes::len));
            }
            return Poll::Ready(frame.map(|frame| frame.map_err(http_error)));
        }
        let timeout = self.timeout;
        ready!(self.silence.get_or_insert_with(|| Box::pin(sleep(timeout))).as_mut().poll(context));
        Poll::Ready(Some(Err(stalled(timeout))))
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

fn stalled(waited: Duration) -> HttpError {
    let why = format!("the request timed out: it made no progress for {:.0} s", waited.as_secs_f64());
    HttpError::new(HttpErrorKind::Timeout, io::Error::new(io::ErrorKind::TimedOut, why))
}

/// Gives an error the kind by which the library decides on a retry, as its own client does. The URL may hold a signature.
fn http_error(error: reqwest::Error) -> HttpError {
    let kind = if error.is_timeout() {
        HttpErrorKind::Timeout
    } else if error.is_connect() {
        HttpErrorKind::Connect
    } else if error.is_decode() {
        HttpErrorKind::Decode
    } else {
        crate::failure::chain(&error).skip(1).find_map(kind_of_cause).unwrap_or(HttpErrorKind::Unknown)
    };
    HttpError::new(kind, error.without_url())
}

fn kind_of_cause(cause: &(dyn Error + 'static)) -> Option<HttpErrorKind> {
    use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, UnexpectedEof};
    if let Some(error) = cause.downcast_ref::<hyper::Error>() {
        let was_closed = error.is_closed() || error.is_incomplete_message() || error.is_body_write_aborted();
        return was_closed.then_some(HttpErrorKind::Request);
    }
    let kind = cause.downcast_ref::<io::Error>()?.kind();
    matches!(kind, BrokenPipe | ConnectionAborted | ConnectionReset | UnexpectedEof)
        .then_some(HttpErrorKind::Interrupted)
}

#[cfg(test)]
mod tests {
    use tokio::sync::mpsc;
    use tokio::time::Instant;

    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(30);
    const PAUSE: Duration = Duration::from_secs(29);

    struct Arriving(mpsc::Receiver<Bytes>);

    impl Body for Arriving {
        type Data = Bytes;
        type Error = reqwest::Error;

        fn poll_frame(
            mut self: Pin<&mut Self>,
            context: &mut Context<'_>,
        ) -> Poll<Option<Result<Frame<Bytes>, reqwest::Error>>> {
            self.0.poll_recv(context).map(|bytes| bytes.map(|bytes| Ok(Frame::data(bytes))))
        }
    }

    /// Downloads a body that has one byte after each pause.
    async fn download(pauses: Vec<Duration>) -> Result<Bytes, HttpError> {
        let (store, arriving) = mpsc::channel(1);
        tokio::spawn(async move {
            for pause in pauses {
                sleep(pause).await;
                store.send(Bytes::from_static(b"x")).await.expect("the reader waits");
            }
        });
        HttpResponseBody::new(DownloadBody {
            body: Arriving(arriving),
            counter: TrafficCounter::default(),
            timeout: TIMEOUT,
            silence: None,
        })
        .bytes()
        .await
    }

    #[tokio::test(start_paused = true)]
    async fn a_download_may_take_hours_and_fails_once_it_stalls() {
        assert_eq!(download(vec![PAUSE; 1_000]).await.unwrap().len(), 1_000);
        let began = Instant::now();
        let error = download(vec![PAUSE, PAUSE, 1_000 * PAUSE]).await.unwrap_err();
        assert_eq!((error.kind(), began.elapsed()), (HttpErrorKind::Timeout, 2 * PAUSE + TIMEOUT));
    }

    #[tokio::test(start_paused = true)]
    async fn an_upload_may_take_hours_and_then_the_store_has_a_bounded_time_to_answer() {
        for (pieces, timeouts) in [(0, 1), (8, 2), (400, 17)] {
            let (progress, sent) = watch::channel(0);
            let payload = object_store::PutPayload::from(vec![7; pieces as usize * PIECE_BYTES]);
            let mut body = UploadBody { body: payload.into(), rest: Bytes::new(), progress };
            tokio::spawn(async move {
                sleep(PAUSE).await;
                while std::future::poll_fn(|context| Pin::new(&mut body).poll_frame(context)).await.is_some() {
                    sleep(PAUSE).await;
                }
            });
            let began = Instant::now();
            until_stalled(sent, TIMEOUT).await;
            assert_eq!(began.elapsed(), pieces * PAUSE + timeouts * TIMEOUT);
        }
    }
}
