"""A proxy on loopback that counts HTTP requests, and the bytes of those that are under way at once.

Holds: a body counts with its whole `Content-Length` from its first byte until the answer's last, since the client has to hold it.
"""

from __future__ import annotations

import re
import socket
import threading
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass

LENGTH = re.compile(rb"\r\ncontent-length: *(\d+)", re.IGNORECASE)


@dataclass
class Exchange:
    """The request that is under way on one connection."""

    method: str = ""
    held: int = 0
    # Bytes of the answer that have not passed; None before its first.
    left: int | None = None


def sizes(start: bytes) -> tuple[int, int]:
    """Bytes of the head and of the body of a message that begins so."""
    head = start.partition(b"\r\n\r\n")[0]
    found = LENGTH.search(head)
    return len(head) + 4, int(found[1]) if found else 0


class Proxy:
    """Passes connections on to a port, until the process ends. Each request is held for `delay` seconds first."""

    def __init__(self, port: int, delay: float = 0.0) -> None:
        self.delay = delay
        self.requests: Counter[str] = Counter()
        self.passed = self.in_flight = self.most_in_flight = 0
        self.lock = threading.Lock()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port: int = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, args=(port,), daemon=True).start()

    def accept(self, port: int) -> None:
        while True:
            client, _ = self.listener.accept()
            server, exchange = socket.create_connection(("127.0.0.1", port)), Exchange()
            for source, sink, note in ((client, server, self.asked), (server, client, self.answered)):
                sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                threading.Thread(target=self.pass_on, args=(source, sink, note, exchange), daemon=True).start()

    def pass_on(self, source: socket.socket, sink: socket.socket, note: Callable[[Exchange, bytes], None], exchange: Exchange) -> None:
        try:
            while data := source.recv(1 << 18):
                with self.lock:
                    self.passed += len(data)
                    begins = note == self.asked and not (exchange.method and exchange.left is None)
                    note(exchange, data)
                if begins and self.delay:
                    time.sleep(self.delay)
                sink.sendall(data)
            sink.shutdown(socket.SHUT_WR)
        except OSError:
            # One side is gone; the other learns it from the closed socket.
            sink.close()

    def asked(self, exchange: Exchange, data: bytes) -> None:
        if exchange.method and exchange.left is None:
            return
        exchange.method, exchange.left = data.partition(b" ")[0].decode(), None
        self.requests[exchange.method] += 1
        self.hold(exchange, sizes(data)[1])

    def answered(self, exchange: Exchange, data: bytes) -> None:
        if exchange.left is None:
            head, body = sizes(data)
            body = 0 if exchange.method == "HEAD" else body
            exchange.left = head + body
            self.hold(exchange, exchange.held + body)
        exchange.left -= len(data)
        if exchange.left <= 0:
            self.hold(exchange, 0)

    def hold(self, exchange: Exchange, size: int) -> None:
        self.in_flight += size - exchange.held
        self.most_in_flight = max(self.most_in_flight, self.in_flight)
        exchange.held = size
