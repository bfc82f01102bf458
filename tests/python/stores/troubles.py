"""`skein copy` against services that throttle it or refuse its credentials. usage: troubles.py PROGRAMS STORY"""

import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[1] / "lives"))

import pyarrow as pa  # noqa: E402
from rig import require  # noqa: E402
from scene import DAY_SECONDS, SOURCES, parquet, random_rows  # noqa: E402
from store import Request, Response, Store, refusal  # noqa: E402

KEYS = {"AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "b"}
# Prints the next session at each run.
KEY_PROGRAM = """#!/bin/sh
echo $PPID >> "$HOME/runs"
printf '{"Version": 1, "AccessKeyId": "a", "SecretAccessKey": "b", "SessionToken": "session-%d"}' $(wc -l < "$HOME/runs")
"""


def copy(store: Store, folder: Path, variables: dict[str, str], *options: str) -> tuple[int, str]:
    """The exit code and the output, on one line."""
    environment = {
        "PATH": os.environ["PATH"],
        "HOME": str(folder),
        "AWS_EC2_METADATA_DISABLED": "true",
        "AWS_ENDPOINT_URL": store.endpoint,
        "AWS_REGION": "us-east-1",
    }
    command = [str(Path(sys.argv[1]).resolve() / "skein"), "copy", "s3://old/w", f"s3://new/{folder.name}", *options]
    done = subprocess.run(command, cwd=folder, env=environment | variables, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    return done.returncode, " ".join((done.stdout + done.stderr).split())


def add_days(store: Store, table: str, days: int) -> None:
    for day in range(days):
        store.put(f"{SOURCES}/{table}/dt={day}/0.parquet", parquet(pa.table({"id": [day]})), DAY_SECONDS)


def is_source_read(request: Request) -> bool:
    return request.kind == "GET" and request.key.startswith(SOURCES)


def is_new_data(request: Request) -> bool:
    return request.key.startswith("new/") and request.key.endswith(".parquet")


def rate_limit(store: Store, folder: Path) -> None:
    files = 200
    reads_per_second = 60
    add_days(store, "t", files)
    allowance = 0.0
    counted_at = time.monotonic()

    def throttle(request: Request) -> Response | None:
        nonlocal allowance, counted_at
        if not is_source_read(request):
            return None
        now = time.monotonic()
        allowance = min(reads_per_second / 4, allowance + (now - counted_at) * reads_per_second)
        counted_at = now
        if allowance < 1:
            return refusal(503, "SlowDown")
        allowance -= 1
        return None

    store.fault = throttle
    code, said = copy(store, folder, KEYS)
    require(code == 0, said)
    reads = store.log.of("GET", below=SOURCES)
    refused = sum(read.status == 503 for read in reads)
    require(0 < refused < len(reads) / 2, f"{refused} of {len(reads)} reads were refused")


def key_program(store: Store, folder: Path) -> None:
    for table in "abcd":
        add_days(store, table, 2)
    (folder / "keys").write_text(KEY_PROGRAM)
    (folder / "config").write_text(f"[default]\ncredential_process = exec sh {folder}/keys\n")
    expired = None

    def expire_at_first_data_file(request: Request) -> Response | None:
        nonlocal expired
        session = request.headers["x-amz-security-token"]
        if expired is None and is_new_data(request):
            expired = session
        return refusal(400, "ExpiredToken") if session == expired else None

    store.fault = expire_at_first_data_file
    code, said = copy(store, folder, {"AWS_CONFIG_FILE": str(folder / "config")})
    require(code == 0, said)
    callers = (folder / "runs").read_text().split()
    # Before the command starts its node, `skein-node look-up` lists the source.
    require(len(callers) == 3, f"the program was run by {callers}")
    require(callers[1] == callers[2], f"the program was run by {callers}")


def expired_keys(store: Store, folder: Path) -> None:
    """The file is larger than the tail that comes with its first request, so a decoder is at work when the keys are refused."""
    store.put(f"{SOURCES}/orange/0.parquet", parquet(random_rows(1 << 20, 1)), DAY_SECONDS)

    steps: dict[str, Callable[[Request], bool]] = {
        "footer": is_source_read,
        "rows": lambda request: is_source_read(request) and not request.headers.get("range", "").startswith("bytes=-"),
        "upload": is_new_data,
        "read-back": lambda request: is_new_data(request) and request.kind == "GET",
        "metadata": lambda request: request.kind == "PUT" and request.key.endswith(".avro"),
    }
    for step, is_refused in steps.items():
        store.fault = lambda request, is_refused=is_refused: refusal(400, "ExpiredToken") if is_refused(request) else None
        (folder / step).mkdir()
        code, said = copy(store, folder / step, KEYS)
        require(code != 0, f"{step}: {said}")
        require("renew the credentials" in said, f"{step}: {said}")
        require("ATTEMPTS_EXHAUSTED" not in said, f"{step}: {said}")


def renewed_keys(store: Store, folder: Path) -> None:
    """Each file is one batch, and the keys expire between the two."""
    content = parquet(random_rows(33 << 20, 1))
    for day in range(2):
        store.put(f"{SOURCES}/t/dt={day}/0.parquet", content, DAY_SECONDS)
    (folder / "policy.yaml").write_text("run: { maxParallel: 1 }")
    data = f"new/{folder.name}/db/t/data"
    store.fault = lambda request: refusal(400, "ExpiredToken") if is_source_read(request) and store.keys(data) else None
    code, said = copy(store, folder, KEYS, "--policy", "policy.yaml")
    require(code == 3, said)
    finished = store.keys(data)
    require(len(finished) == 1, f"the first command wrote {finished}")

    store.fault = None
    store.take_log()
    code, said = copy(store, folder, KEYS, "--policy", "policy.yaml")
    require(code == 0, said)
    require(set(finished) < set(store.keys(data)), f"{finished} is not among {store.keys(data)}")
    read = store.log.of(below=SOURCES).read()
    require(read < 1.1 * len(content), f"the second command read {read} bytes")


def keys_expired_in_first_batch(store: Store, folder: Path) -> None:
    """The batch can neither finish nor delete its own files."""
    days = 4
    add_days(store, "t", days)
    data = f"new/{folder.name}/db/t/data"
    store.fault = lambda _: refusal(400, "ExpiredToken") if store.keys(data) else None
    code, said = copy(store, folder, KEYS)
    require(code == 3, said)
    abandoned = store.keys(data)
    require(abandoned, "the first command wrote no file")

    store.fault = None
    code, said = copy(store, folder, KEYS)
    require(code == 0, said)
    require(len(store.keys(data)) == days, f"{abandoned} are still among {store.keys(data)}")


def keys_still_expired(store: Store, folder: Path) -> None:
    """The second sync must first clean up after the stopped one, which the store refuses too."""
    add_days(store, "t", 1)
    require(copy(store, folder, KEYS)[0] == 0, "the first copy failed")
    store.put(f"{SOURCES}/t/dt=1/0.parquet", parquet(pa.table({"id": [1]})), DAY_SECONDS)
    has_expired = False

    def expire_at_first_data_file(request: Request) -> Response | None:
        nonlocal has_expired
        has_expired |= is_new_data(request)
        return refusal(400, "ExpiredToken") if has_expired and not request.key.startswith("old") else None

    store.fault = expire_at_first_data_file
    for _ in range(2):
        code, said = copy(store, folder, KEYS)
        require(code == 3, said)
        require("renew the credentials" in said, said)
    store.fault = None
    code, said = copy(store, folder, KEYS)
    require(code == 0, said)


def refused_uploads(store: Store, folder: Path) -> None:
    """Each upload is repeated within its request, so no file is written under a second name."""
    add_days(store, "t", 1)
    refusals = [refusal(409, "ConditionalRequestConflict"), refusal(503, "SlowDown")]
    store.fault = lambda request: refusals.pop() if refusals and request.kind == "PUT" and is_new_data(request) else None
    code, said = copy(store, folder, KEYS)
    require(code == 0, said)
    uploads = store.log.of("PUT", below=f"new/{folder.name}/db/t/data")
    require([upload.status for upload in uploads] == [503, 409, 200], f"the uploads were {list(uploads)}")
    require(len({upload.key for upload in uploads}) == 1, f"the uploads were {list(uploads)}")


def requester_pays(store: Store, folder: Path) -> None:
    add_days(store, "t", 1)
    option = "aws_request_payer=true"

    def deny_unless_paid(request: Request) -> Response | None:
        is_paid = request.headers.get("x-amz-request-payer") == "requester"
        return refusal(403, "AccessDenied") if request.key.startswith("old") and not is_paid else None

    store.fault = deny_unless_paid
    code, said = copy(store, folder, KEYS)
    require(code != 0, said)
    require(option in said, said)
    code, said = copy(store, folder, KEYS, "--storage", option)
    require(code == 0, said)


def archived_text(store: Store, folder: Path) -> None:
    """The window that the refusal advises avoids the archived file."""
    for day in range(3):
        store.put(f"{SOURCES}/t/dt={day}/0.csv", b"id,name\n1,a\n2,b\n", DAY_SECONDS)
    store.fault = lambda request: refusal(403, "InvalidObjectState") if is_source_read(request) and "dt=0/" in request.key else None
    code, said = copy(store, folder, KEYS, "--dry-run")
    require(code != 0, said)
    require("dt=0/0.csv" in said, said)
    require("--partitions" in said, said)
    code, said = copy(store, folder, KEYS, "--partitions", "dt >= '1'")
    require(code == 0, said)


def login(store: Store, folder: Path) -> None:
    add_days(store, "t", 1)
    store.fault = lambda request: Response(401) if request.key.startswith("v1/") else None
    code, said = copy(store, folder, KEYS, "--catalog", store.endpoint)
    require(code != 0, said)
    require("rest.credential" in said, said)
    require(0 < len(store.log.of(below="v1/")) <= 3, f"the catalog was asked again and again: {store.log}")


if __name__ == "__main__":
    stories = {story.__name__: story for story in (rate_limit, refused_uploads, requester_pays, archived_text, key_program, login)}
    stories |= {story.__name__: story for story in (expired_keys, renewed_keys, keys_expired_in_first_batch, keys_still_expired)}
    with tempfile.TemporaryDirectory(prefix="skein-trouble-") as temporary, Store() as stand_in:
        stories[sys.argv[2]](stand_in, Path(temporary))
