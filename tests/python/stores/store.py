"""An in-memory stand-in for S3 on loopback, with a request log, a speed for each connection, and a hook for faults.

Objects are named `bucket/key`, and every bucket exists. Signatures and checksums are not checked.
To imitate another service, subclass `Store` and override `answer`.
"""

import bisect
import contextlib
import itertools
import re
import socketserver
import threading
import time
import urllib.parse
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from xml.sax.saxutils import escape, unescape

ACCESS_KEY = "test-key"
SECRET_KEY = "test-secret"
REGION = "us-east-1"
KEYS_PER_PAGE = 1000
CHUNK_BYTES = 1 << 20


@dataclass
class Request:
    method: str
    key: str
    query: dict[str, str]
    # The names are in lower case.
    headers: dict[str, str]
    body: bytes

    @property
    def kind(self) -> str:
        """LIST, PART for a part of an upload, DELETE also for several keys, the call of a JSON API such as Glue's, or the method."""
        if "list-type" in self.query:
            return "LIST"
        if "partNumber" in self.query:
            return "PART"
        if "delete" in self.query:
            return "DELETE"
        return self.headers.get("x-amz-target", self.method)


@dataclass
class Response:
    status: int
    headers: dict[str, str] = field(default_factory=dict)
    body: bytes | memoryview = b""
    # Closes the connection after this many bytes of the body, although `Content-Length` announces all of them.
    cut_after: int | None = None


def refusal(status: int, code: str) -> Response:
    return Response(status, body=f"<Error><Code>{code}</Code></Error>".encode())


def document(root: str, content: str) -> Response:
    return Response(200, body=f"<{root}>{content}</{root}>".encode())


@dataclass(frozen=True)
class StoredObject:
    content: bytes
    etag: str
    modified: time.struct_time


@dataclass(frozen=True)
class LogEntry:
    kind: str
    key: str
    status: int
    # Bytes of objects. Listings and error messages do not count.
    read: int
    written: int
    # The range or the query.
    detail: str


class Traffic(list[LogEntry]):
    """Requests in the order of their arrival."""

    def of(self, *kinds: str, below: str = "") -> "Traffic":
        return Traffic(entry for entry in self if (not kinds or entry.kind in kinds) and entry.key.startswith(below))

    def read(self) -> int:
        return sum(entry.read for entry in self)

    def written(self) -> int:
        return sum(entry.written for entry in self)

    def __str__(self) -> str:
        return ", ".join(f"{count} {kind}" for kind, count in Counter(entry.kind for entry in self).most_common())


def sleep_until(moment: float) -> None:
    if (seconds := moment - time.monotonic()) > 0:
        time.sleep(seconds)


class Connection(socketserver.StreamRequestHandler):
    """Parses HTTP itself, because the standard library's parser would take as much CPU time as the client."""

    disable_nagle_algorithm = True
    server: "Store"

    def handle(self) -> None:
        # Clients close connections when they cancel a request or exit.
        with contextlib.suppress(ConnectionError):
            while line := self.rfile.readline():
                began = time.monotonic()
                request = self.receive(line)
                response = self.server.serve(request)
                self.send(response, began + self.server.latency_seconds + len(request.body) / self.server.bytes_per_second)
                if response.cut_after is not None:
                    return

    def receive(self, first_line: bytes) -> Request:
        method, target, _ = first_line.decode().split()
        headers = {}
        while line := self.rfile.readline().strip():
            name, _, value = line.decode().partition(":")
            headers[name.lower()] = value.strip()
        if "transfer-encoding" in headers:
            raise NotImplementedError("the store reads only bodies that have a Content-Length")
        if "expect" in headers:
            self.wfile.write(b"HTTP/1.1 100 Continue\r\n\r\n")
        length = int(headers.get("content-length", 0))
        body = self.rfile.read(length)
        if len(body) < length:
            raise ConnectionAbortedError
        path, _, query = target.partition("?")
        return Request(method, urllib.parse.unquote(path)[1:], dict(urllib.parse.parse_qsl(query, keep_blank_values=True)), headers, body)

    def send(self, response: Response, due: float) -> None:
        headers = "".join(f"{name}: {value}\r\n" for name, value in response.headers.items())
        sleep_until(due)
        self.wfile.write(f"HTTP/1.1 {response.status} -\r\n{headers}\r\n".encode())
        body = memoryview(response.body)[: response.cut_after]
        for start in range(0, len(body), CHUNK_BYTES):
            chunk = body[start : start + CHUNK_BYTES]
            due += len(chunk) / self.server.bytes_per_second
            sleep_until(due)
            self.wfile.write(chunk)


class Store(socketserver.ThreadingTCPServer):
    """Serves from its creation until the end of its `with` block. All settings can be changed while it runs."""

    daemon_threads = True
    request_queue_size = 1024

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Connection)
        self.endpoint = f"http://127.0.0.1:{self.server_address[1]}"
        self.latency_seconds = 0.0
        self.bytes_per_second = float("inf")
        # Sees each request first, under the lock. It may change the request or the objects, and may respond in place of `answer`.
        self.fault: Callable[[Request], Response | None] | None = None
        self.log = Traffic()
        self.lock = threading.RLock()
        self.objects: dict[str, StoredObject] = {}
        self.sorted_keys: list[str] = []
        self.uploads: dict[str, dict[int, bytes]] = {}
        self.serials = itertools.count(1)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def storage_options(self) -> dict[str, str]:
        """The `storage` of a Skein connection."""
        return {
            "aws_endpoint": self.endpoint,
            "aws_access_key_id": ACCESS_KEY,
            "aws_secret_access_key": SECRET_KEY,
            "aws_region": REGION,
            "aws_allow_http": "true",
        }

    def pyiceberg_properties(self) -> dict[str, str]:
        return {"s3.endpoint": self.endpoint, "s3.access-key-id": ACCESS_KEY, "s3.secret-access-key": SECRET_KEY, "s3.region": REGION}

    def put(self, key: str, content: bytes, age_seconds: float = 0) -> StoredObject:
        with self.lock:
            if key not in self.objects:
                bisect.insort(self.sorted_keys, key)
            self.objects[key] = StoredObject(content, f'"{next(self.serials):032x}"', time.gmtime(time.time() - age_seconds))
            return self.objects[key]

    def remove(self, key: str) -> None:
        with self.lock:
            if self.objects.pop(key, None):
                del self.sorted_keys[bisect.bisect_left(self.sorted_keys, key)]

    def keys(self, below: str) -> list[str]:
        with self.lock:
            return [key for key in self.sorted_keys if key.startswith(below)]

    def size(self, below: str) -> int:
        with self.lock:
            return sum(len(self.objects[key].content) for key in self.keys(below))

    def take_log(self) -> Traffic:
        """The requests since the last call."""
        with self.lock:
            taken = self.log
            self.log = Traffic()
            return taken

    def serve(self, request: Request) -> Response:
        """Logs the request before its response is sent, so that the log is complete when a client has finished."""
        with self.lock:
            response = self.fault(request) if self.fault else None
            if response is None:
                response = self.answer(request)
            response.headers.setdefault("Content-Length", str(len(response.body)))
            if request.method == "HEAD":
                response.body = b""
            kind = request.kind
            read = len(memoryview(response.body)[: response.cut_after]) if kind == "GET" and response.status < 300 else 0
            written = len(request.body) if kind in ("PUT", "PART") else 0
            detail = request.headers.get("range") or " ".join(f"{name}={value}" for name, value in request.query.items())
            self.log.append(LogEntry(kind, request.key, response.status, read, written, detail))
            return response

    def answer(self, request: Request) -> Response:
        """The response of a healthy store. Runs under the lock."""
        if "uploads" in request.query or "uploadId" in request.query:
            return self.multipart_upload(request)
        match request.kind:
            case "LIST":
                return self.list_objects(request)
            case "GET" | "HEAD":
                return self.get_object(request)
            case "PUT":
                return self.put_object(request, request.body)
            case "DELETE":
                return self.delete_objects(request)
        return refusal(400, "InvalidRequest")

    def get_object(self, request: Request) -> Response:
        found = self.objects.get(request.key)
        if not found:
            return refusal(404, "NoSuchKey")
        if request.headers.get("if-match", found.etag) != found.etag:
            return refusal(412, "PreconditionFailed")
        headers = {"ETag": found.etag, "Last-Modified": time.strftime("%a, %d %b %Y %H:%M:%S GMT", found.modified)}
        if "range" not in request.headers:
            return Response(200, headers, found.content)
        size = len(found.content)
        first, last = request.headers["range"].removeprefix("bytes=").split("-")
        start = int(first) if first else max(0, size - int(last))
        end = min(size, int(last) + 1) if first and last else size
        if start >= end:
            return refusal(416, "InvalidRange")
        return Response(206, headers | {"Content-Range": f"bytes {start}-{end - 1}/{size}"}, memoryview(found.content)[start:end])

    def put_object(self, request: Request, content: bytes) -> Response:
        if request.headers.get("if-none-match") == "*" and request.key in self.objects:
            return refusal(412, "PreconditionFailed")
        return Response(200, {"ETag": self.put(request.key, content).etag})

    def delete_objects(self, request: Request) -> Response:
        if "delete" not in request.query:
            self.remove(request.key)
            return Response(204)
        names = re.findall("<Key>(.*?)</Key>", request.body.decode())
        for name in names:
            self.remove(f"{request.key.rstrip('/')}/{unescape(name)}")
        return document("DeleteResult", "".join(f"<Deleted><Key>{name}</Key></Deleted>" for name in names))

    def multipart_upload(self, request: Request) -> Response:
        if "uploads" in request.query:
            upload = str(next(self.serials))
            self.uploads[upload] = {}
            return document("InitiateMultipartUploadResult", f"<UploadId>{upload}</UploadId>")
        upload = request.query["uploadId"]
        if upload not in self.uploads:
            return refusal(404, "NoSuchUpload")
        if request.kind == "PART":
            self.uploads[upload][int(request.query["partNumber"])] = request.body
            return Response(200, {"ETag": f'"{next(self.serials):032x}"'})
        parts = self.uploads.pop(upload)
        if request.kind == "DELETE":
            return Response(204)
        numbers = re.findall(r"<PartNumber>(\d+)</PartNumber>", request.body.decode())
        response = self.put_object(request, b"".join(parts[int(number)] for number in numbers))
        if response.status != 200:
            return response
        return document("CompleteMultipartUploadResult", f"<ETag>{self.objects[request.key].etag}</ETag>")

    def list_objects(self, request: Request) -> Response:
        query = request.query
        bucket = request.key.rstrip("/") + "/"
        prefix = bucket + query.get("prefix", "")
        page_size = min(KEYS_PER_PAGE, int(query.get("max-keys", KEYS_PER_PAGE)))
        start = bytes.fromhex(query.get("continuation-token", "")).decode() or f"{bucket}{query.get('start-after', '')}\0"
        position = bisect.bisect_left(self.sorted_keys, max(prefix, start))
        objects: list[str] = []
        folders: list[str] = []
        ending = "<IsTruncated>false</IsTruncated>"
        while position < len(self.sorted_keys) and (key := self.sorted_keys[position]).startswith(prefix):
            if len(objects) + len(folders) == page_size:
                ending = f"<IsTruncated>true</IsTruncated><NextContinuationToken>{key.encode().hex()}</NextContinuationToken>"
                break
            if query.get("delimiter") and (slash := key.find("/", len(prefix))) >= 0:
                folders.append(f"<CommonPrefixes><Prefix>{escape(key[len(bucket) : slash])}/</Prefix></CommonPrefixes>")
                # "0" is the character after "/", so this skips the folder.
                position = bisect.bisect_left(self.sorted_keys, key[:slash] + "0")
                continue
            found = self.objects[key]
            objects.append(
                f"<Contents><Key>{escape(key.removeprefix(bucket))}</Key><ETag>{found.etag}</ETag><Size>{len(found.content)}</Size>"
                f"<LastModified>{time.strftime('%Y-%m-%dT%H:%M:%S.000Z', found.modified)}</LastModified></Contents>"
            )
            position += 1
        return document("ListBucketResult", ending + "".join(objects + folders))
