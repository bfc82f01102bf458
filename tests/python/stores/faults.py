"""Faults of a store never cause a wrong row. Each fault strikes a table of its own, and one policy copies them all."""

import re
from abc import ABC, abstractmethod
from collections import Counter
from dataclasses import dataclass, field, replace

from rig import require, wait_until
from scene import Scene, parquet, random_rows
from store import Request, Response, Store, refusal

# A batch decodes such a file from memory, so only the validation downloads it.
SMALL = 64 << 10
# With 16 MiB of memory, a batch downloads such a file in several ranges.
MEDIUM = 3 << 20
# Such a file is uploaded in parts.
LARGE = 9 << 20
COLUMNS = 2


def is_data(request: Request, bucket: str) -> bool:
    return request.key.startswith(f"{bucket}/") and request.key.endswith(".parquet")


def with_one_wrong_bit(content: bytes) -> bytes:
    """The bit is inside an incompressible value, so the file can still be decoded."""
    changed = bytearray(content)
    changed[len(content) // 3] ^= 1
    return bytes(changed)


def overwrite(store: Store, key: str, content: bytes) -> None:
    """Keeps the object's time, so that only its ETag shows the change."""
    modified = store.objects[key].modified
    store.objects[key] = replace(store.put(key, content), modified=modified)


def without_etags(request: Request, response: Response) -> Response:
    if request.kind in ("GET", "HEAD"):
        response.headers.pop("ETag", None)
    if request.kind == "LIST":
        response.body = re.sub(rb"<ETag>.*?</ETag>", b"", response.body)
    return response


@dataclass(kw_only=True)
class StoreFault(ABC):
    table_bytes: int = MEDIUM
    # The problem with which the table must stop. Without one, Skein must overcome the fault by itself.
    problem: str | None = None
    has_struck: bool = False

    @abstractmethod
    def answer(self, scene: Scene, request: Request) -> Response: ...


@dataclass(kw_only=True)
class Throttling(StoreFault):
    """Refuses the first attempt at each request."""

    refused: set[str] = field(default_factory=set)
    kinds: set[str] = field(default_factory=set)

    def answer(self, scene: Scene, request: Request) -> Response:
        identity = f"{request.kind} {request.key} {request.query} {request.headers.get('range')}"
        if identity in self.refused:
            return scene.store.answer(request)
        self.refused.add(identity)
        self.kinds.add(request.kind)
        self.has_struck = self.kinds >= {"LIST", "GET", "PUT", "POST", "PART"}
        return refusal(503, "SlowDown")


@dataclass(kw_only=True)
class ShortBodies(StoreFault):
    """Breaks off each download half-way. The request for the rest ends at the same byte, and succeeds."""

    cut: set[tuple[str, int]] = field(default_factory=set)

    def answer(self, scene: Scene, request: Request) -> Response:
        response = scene.store.answer(request)
        if request.kind != "GET" or response.status >= 300:
            return response
        ranged = re.search(r"-(\d+)/", response.headers.get("Content-Range", ""))
        ending = (request.key, int(ranged[1]) + 1 if ranged else len(response.body))
        if ending not in self.cut:
            self.cut.add(ending)
            response.cut_after = len(response.body) // 2
            self.has_struck = {key.partition("/")[0] for key, _ in self.cut if key.endswith(".parquet")} == {"old", "new"}
        return response


@dataclass(kw_only=True)
class ReplacedSource(StoreFault):
    """Replaces the source file between two ranges of its rows."""

    obeys_if_match: bool
    # The original returns after one request, so that no later listing can reveal a mixture of both.
    is_restored: bool
    ranges: int = 0

    def answer(self, scene: Scene, request: Request) -> Response:
        store = scene.store
        if not self.obeys_if_match:
            request.headers.pop("if-match", None)
        if is_data(request, "old") and (bounds := re.fullmatch(r"bytes=(\d+)-(\d+)", request.headers.get("range", ""))):
            self.ranges += int(bounds[2]) - int(bounds[1]) > SMALL
        if self.has_struck or self.ranges < 2:
            return store.answer(request)
        original = store.objects[request.key]
        other_rows = random_rows(self.table_bytes // COLUMNS, COLUMNS, seed=1)
        overwrite(store, request.key, parquet(other_rows))
        response = store.answer(request)
        self.has_struck = True
        if self.is_restored:
            store.objects[request.key] = original
        else:
            scene.rows[request.key] = other_rows
        return response


@dataclass(kw_only=True)
class WrongBytesStored(StoreFault):
    kind: str

    def answer(self, scene: Scene, request: Request) -> Response:
        if request.kind == self.kind and is_data(request, "new") and not self.has_struck:
            request.body = with_one_wrong_bit(request.body)
            self.has_struck = True
        return scene.store.answer(request)


@dataclass(kw_only=True)
class ReplacedAfterReadBack(StoreFault):
    has_etags: bool
    bytes_read: Counter[str] = field(default_factory=Counter)

    def answer(self, scene: Scene, request: Request) -> Response:
        response = scene.store.answer(request)
        if request.kind == "GET" and is_data(request, "new") and not self.has_struck:
            self.bytes_read[request.key] += len(response.body)
            content = scene.store.objects[request.key].content
            # A decoder can skip the magic number at the file's start.
            if self.bytes_read[request.key] >= len(content) - len(b"PAR1"):
                overwrite(scene.store, request.key, with_one_wrong_bit(content))
                self.has_struck = True
        return response if self.has_etags else without_etags(request, response)


class NoEtags(StoreFault):
    def answer(self, scene: Scene, request: Request) -> Response:
        self.has_struck |= request.kind == "GET" and is_data(request, "new")
        return without_etags(request, scene.store.answer(request))


def faults_by_table() -> dict[str, StoreFault]:
    return {
        "throttled": Throttling(table_bytes=LARGE),
        "cut_short": ShortBodies(),
        "replaced": ReplacedSource(obeys_if_match=True, is_restored=False, problem="SOURCE_CHANGED"),
        "replaced_unconditional": ReplacedSource(obeys_if_match=False, is_restored=False, problem="SOURCE_CHANGED"),
        "restored": ReplacedSource(obeys_if_match=True, is_restored=True),
        "restored_unconditional": ReplacedSource(obeys_if_match=False, is_restored=True),
        "wrong_small": WrongBytesStored(kind="PUT", table_bytes=SMALL, problem="DIFFERENCE"),
        "wrong_large": WrongBytesStored(kind="PART", table_bytes=LARGE),
        "overwritten": ReplacedAfterReadBack(has_etags=True, problem="DIFFERENCE"),
        "overwritten_untagged": ReplacedAfterReadBack(has_etags=False, problem="DIFFERENCE"),
        "untagged": NoEtags(),
    }


def await_outcomes(scene: Scene) -> dict[str, str | None]:
    """The problem of each table, once all are published or stopped."""
    tables: list[dict[str, str]] = []

    def have_ended() -> bool:
        tables[:] = scene.run("list", "--policy", "faults", "-o", "json").expect(0).json()["items"]
        return all(table["phase"] in ("committed", "paused", "quarantined") for table in tables)

    wait_until(have_ended, "every table to be published or to stop")
    return {table["dataset"].removeprefix("db."): None if table["phase"] == "committed" else table["problem"] for table in tables}


def faulty_store(scene: Scene) -> None:
    faults = faults_by_table()
    for table, fault in faults.items():
        scene.add_file(table, random_rows(fault.table_bytes // COLUMNS, COLUMNS))

    def strike(request: Request) -> Response | None:
        for name in re.split("[/-]", f"{request.key}/{request.query.get('prefix', '')}"):
            if name in faults:
                return faults[name].answer(scene, request)
        return None

    scene.store.fault = strike
    scene.apply("faults", list(faults), run={"memory": "16MiB"})
    outcomes = await_outcomes(scene)
    traffic = scene.store.take_log()
    print(f"  problems: {outcomes}")
    for table, fault in faults.items():
        require(fault.has_struck, f"the fault of db.{table} has not struck")
        require(outcomes[table] == fault.problem, f"db.{table} ends with the problem {outcomes[table]}, expected {fault.problem}")
        if fault.problem:
            require(not scene.catalog().table_exists(f"db.{table}"), f"db.{table} has stopped, but is published")
            scene.run("retry", f"db.{table}").expect(0)
    scene.run("wait", "faults").expect(0)
    scene.store.fault = None
    for table in faults:
        scene.judge(table)
    for key in scene.published_files("untagged"):
        reads = traffic.of(below=key).read() / scene.store.size(key)
        require(1.99 <= reads <= 2.3, f"without ETags, each new byte must be read twice, but is read {reads:.2f} times")
