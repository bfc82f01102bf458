//! `object_store` sends every delete to Azure as a Blob Batch, which OneLake answers with 400. Each request in a batch is
//! authorised by itself, so it can then be sent alone.

use hyper::StatusCode;
use hyper::header::{CONTENT_TYPE, HeaderValue};
use object_store::client::{HttpError, HttpRequest, HttpRequestBody, HttpResponse};

use super::{StoreClient, buffered};

/// Sends a batch whose only request is `delete`. A denial of that request becomes the status of the batch.
pub(super) async fn send(
    client: &StoreClient,
    batch: HttpRequest,
    delete: HttpRequest,
) -> Result<HttpResponse, HttpError> {
    let (mut response, body) = buffered(client.send(batch).await?).await?;
    if response.status() == StatusCode::BAD_REQUEST {
        return client.send(delete).await.map(response_of);
    }
    if body.split(|byte| *byte == b'\n').any(|line| line.starts_with(b"HTTP/1.1 403 ")) {
        *response.status_mut() = StatusCode::FORBIDDEN;
    }
    Ok(response)
}

/// The request in a Blob Batch that deletes exactly one object. `None` for any other request.
pub(super) fn only_delete(batch: &HttpRequest) -> Option<HttpRequest> {
    let uri = batch.uri();
    if !uri.query()?.split('&').any(|pair| pair == "comp=batch") {
        return None;
    }
    let (_, request) = std::str::from_utf8(batch.body().as_bytes()?).ok()?.split_once("\r\nDELETE ")?;
    let (path, headers) = request.split_once(" HTTP/1.1\r\n")?;
    if headers.contains("\r\nDELETE ") || !path.starts_with(uri.path()) {
        return None;
    }
    let mut delete = hyper::Request::delete(format!("{}://{}{path}", uri.scheme()?, uri.authority()?));
    for (name, value) in headers.lines().map_while(|line| line.split_once(": ")) {
        delete = delete.header(name, value);
    }
    delete.body(HttpRequestBody::empty()).ok()
}

/// The batch's response for that of its one request. A failure stays as it is, for the library to retry or report.
fn response_of(delete: HttpResponse) -> HttpResponse {
    let status = delete.status();
    if !status.is_success() && status != StatusCode::NOT_FOUND {
        return delete;
    }
    let body = format!("--part\r\nContent-ID: 0\r\n\r\nHTTP/1.1 {status}\r\nContent-Length: 0\r\n\r\n\r\n--part--\r\n");
    let mut batch = HttpResponse::new(body.into());
    batch.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("multipart/mixed; boundary=part"));
    batch
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader, Read, Write};
    use std::net::{TcpListener, TcpStream};

    use object_store::ObjectStoreExt;
    use skein_model::secret::Secret;

    /// Answers one request as OneLake does.
    fn answer(mut stream: &TcpStream) {
        let mut input = BufReader::new(stream);
        let head: Vec<String> =
            input.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
        let length = head.iter().find_map(|line| line.strip_prefix("content-length: ")).unwrap_or("0");
        input.read_exact(&mut vec![0; length.parse().unwrap()]).unwrap();
        let status = match head[0].trim_end_matches(" HTTP/1.1") {
            _ if !head.iter().any(|line| line == "authorization: Bearer tester") => 401,
            "DELETE /workspace/item/a%20b" => 202,
            "DELETE /workspace/item/gone" => 404,
            "DELETE /workspace/item/locked" => 403,
            _ => 400,
        };
        write!(stream, "HTTP/1.1 {status} x\r\nConnection: close\r\nContent-Length: 0\r\n\r\n").unwrap();
    }

    #[tokio::test]
    async fn a_store_that_refuses_batches_gets_single_deletes() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let endpoint = format!("http://{}", listener.local_addr().unwrap());
        std::thread::spawn(move || listener.incoming().take(6).for_each(|stream| answer(&stream.unwrap())));
        let options = [
            ("azure_storage_endpoint", endpoint.as_str()),
            ("azure_storage_account_name", "onelake"),
            ("azure_storage_token", "tester"),
            ("allow_http", "true"),
        ];
        let options = options.map(|(name, value)| (name.to_owned(), Secret::new(value))).into();
        let store = crate::files::objects::client("az://workspace", &options, None).unwrap();

        store.delete(&"item/a b".into()).await.unwrap();
        assert!(matches!(store.delete(&"item/gone".into()).await, Err(object_store::Error::NotFound { .. })));
        assert!(store.delete(&"item/locked".into()).await.unwrap_err().to_string().contains("403 Forbidden"));
    }
}
