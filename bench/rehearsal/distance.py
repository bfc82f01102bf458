"""A TCP proxy that delays each request and counts the traffic. It is a program of its own, so that its CPU time can be told apart.

  distance.py SECONDS NAME=LISTEN_HOST:PORT=UPSTREAM_PORT...

Each line of standard input is answered with the counters. Clients of HTTP/1.1 and Thrift wait for each response, so a request begins
with the first bytes after a response. Nothing else is parsed, and the kernel moves the bytes.
"""

from __future__ import annotations

import fcntl
import json
import os
import socket
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable

PIPE_BYTES = 1 << 20
METHODS = ("GET", "HEAD", "PUT", "POST", "DELETE")
COUNTERS: dict[str, Counter[str]] = {}
LOCK = threading.Lock()


def count(service: str, what: str, amount: int) -> None:
    with LOCK:
        COUNTERS[service][what] += amount


def kind_of(request: bytes) -> str:
    line = request.partition(b"\r\n")[0].decode("latin-1")
    method = line.partition(" ")[0]
    if method == "GET" and "list-type=" in line:
        return "LIST"
    return method if method in METHODS else "calls"


class Link:
    """One connection through the proxy."""

    def __init__(self, service: str, client: socket.socket, server: socket.socket, delay: float) -> None:
        self.service = service
        self.client = client
        self.server = server
        self.delay = delay
        self.is_answered = True

    def run(self) -> None:
        with self.client, self.server:
            for end in (self.client, self.server):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            responses = threading.Thread(target=self.pump, args=(self.server, self.client, "bytes down", self.note_response), daemon=True)
            responses.start()
            self.pump(self.client, self.server, "bytes up", self.delay_request)
            responses.join()

    def note_response(self, _: bytes) -> None:
        self.is_answered = True

    def delay_request(self, first_bytes: bytes) -> None:
        if self.is_answered:
            self.is_answered = False
            count(self.service, kind_of(first_bytes), 1)
            time.sleep(self.delay)

    def pump(self, source: socket.socket, sink: socket.socket, counter: str, before: Callable[[bytes], None]) -> None:
        reader, writer = os.pipe()
        fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, PIPE_BYTES)
        try:
            while first_bytes := source.recv(512, socket.MSG_PEEK):
                before(first_bytes)
                left = os.splice(source.fileno(), writer, PIPE_BYTES)
                count(self.service, counter, left)
                while left:
                    left -= os.splice(reader, sink.fileno(), left)
        except OSError:
            # Lost hosts and abandoned requests break their connections. The shutdown below tells the other side.
            count(self.service, "broken connections", 1)
        finally:
            os.close(reader)
            os.close(writer)
            hang_up(sink)


def hang_up(end: socket.socket) -> None:
    try:
        end.shutdown(socket.SHUT_RDWR)
    except OSError:
        # Its peer has closed it already.
        return


def serve(service: str, listener: socket.socket, upstream: int, delay: float) -> None:
    while True:
        client, _ = listener.accept()
        link = Link(service, client, socket.create_connection(("127.0.0.1", upstream)), delay)
        threading.Thread(target=link.run, daemon=True).start()


def main() -> None:
    for route in sys.argv[2:]:
        service, address, upstream = route.split("=")
        host, port = address.split(":")
        COUNTERS[service] = Counter()
        listener = socket.create_server((host, int(port)), backlog=1024)
        threading.Thread(target=serve, args=(service, listener, int(upstream), float(sys.argv[1])), daemon=True).start()
    for _ in sys.stdin:
        with LOCK:
            print(json.dumps(COUNTERS), flush=True)


if __name__ == "__main__":
    main()
