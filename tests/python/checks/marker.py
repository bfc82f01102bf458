"""Plants a marker in two columns, and takes their table through errors, rejects, alerts, previews, the agent, bundles and a later mask.

After each step it searches every output, everything that the node has sent, and every file outside the source. Only the permitted exits may
have the marker: sample rows and the target's tables, and those only until the columns are masked.
"""

import argparse
import base64
import gzip
import http.server
import io
import json
import re
import shlex
import sys
import tarfile
import tempfile
import threading
import zlib
from pathlib import Path
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[1] / "lives"))

from rig import Fault, Node, require, wait_until  # noqa: E402
from withheld_values import MARKER, SPELLINGS, Person  # noqa: E402

# The value that no cast accepts. It is in a file and a row that a sample does not reach.
BAD = f"{MARKER}-7"
FORM = "aaaaaaaaaa-9"
PLACE = "row 1500 of part-3.parquet"
NUMBER: dict[str, Any] = {"compute": [{"name": "number", "sql": "ssn", "type": "bigint"}]}
MASKS: dict[str, Any] = {"mask": [{"column": column, "with": "redact"} for column in ("ssn", "email")]}
REJECTS = {"maxPercent": 1}
ROUTES = ("", "/plan", "/report", "/lineage", "/log", "/rounds")
PAGES = ("/console/migrations/{}", "/console/migrations/{}/plan", "/console/quarantine", "/console/activity", "/console/inbox")


class Receiver(http.server.ThreadingHTTPServer):
    """Plays the webhook, the chat, the data catalog and the language model, and keeps what each gets."""

    def __init__(self) -> None:
        self.bodies: dict[str, bytes] = {}
        bodies = self.bodies

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                bodies[self.path] = bodies.get(self.path, b"") + self.rfile.read(int(self.headers["Content-Length"]))
                content = json.dumps({"edits": [], "cannot": "it is unclear"})
                answer = json.dumps({"choices": [{"message": {"content": content}, "finish_reason": "stop"}]}).encode()
                self.send_response(200)
                self.send_header("Content-Length", str(len(answer)))
                self.end_headers()
                self.wfile.write(answer)

            def log_message(self, format: str, *args: Any) -> None:
                pass

        super().__init__(("127.0.0.1", 0), Handler)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def sections(self) -> dict[str, Any]:
        host = f"127.0.0.1:{self.server_port}"
        return {
            "alerts": {"url": f"http://{host}/alerts", "secret": "s" * 32, "allowHosts": [host]},
            "messages": {"gatherSeconds": 0, "receivers": [{"name": "chat", "slack": f"http://{host}/chat"}]},
            "dataCatalogs": [{"name": "lineage", "kind": "openlineage", "url": f"http://{host}/lineage"}],
            "agent": {"model": {"api": "openai", "url": f"http://{host}/model", "name": "any"}},
        }


def avro_blocks(data: bytes) -> bytes:
    header, *blocks = data.split(data[-16:])[:-1]
    if b"\x0edeflate" not in header:
        require(not re.search(b"snappy|zstandard", header), "an Avro file has a codec that the search lacks")
        return data
    # A block begins with two variable-length numbers.
    return header + b"".join(zlib.decompress(re.sub(rb"\A([\x80-\xff]*[\x00-\x7f]){2}", b"", block), -15) for block in blocks)


def decoded(data: bytes) -> bytes:
    """The bytes of a file together with all that is compressed in it. The ledger compresses only what it sends."""
    if data.startswith(b"PAR1"):
        return data + repr(pq.read_table(io.BytesIO(data)).to_pydict()).encode()
    if data.startswith(b"Obj\x01"):
        return avro_blocks(data)
    if data.startswith(b"\x1f\x8b"):
        return decoded(gzip.decompress(data))
    if data[257:262] == b"ustar":
        with tarfile.open(fileobj=io.BytesIO(data)) as archive:
            return b"".join(decoded(file.read()) for member in archive if (file := archive.extractfile(member)))
    return data


def has_marker(data: bytes) -> bool:
    # The bounds of checks are in Base64, which has one spelling for each whole group of three bytes.
    encoded = base64.b64encode(MARKER.encode()[: len(MARKER) // 3 * 3])
    return encoded in data or any(spelling.encode() in data for spelling in SPELLINGS)


class Story:
    def __init__(self, node: Node, receiver: Receiver) -> None:
        self.node = node
        self.receiver = receiver
        self.viewer = Person(node, "vera", "--role", "viewer", "--team", "red")
        self.outputs: dict[str, bytes] = {}
        self.hashes: set[str] = set()

    def write(self, table: str) -> None:
        folder = self.node.warehouse / f"crm.db/{table}"
        folder.mkdir(parents=True)
        for file in range(5):
            ssn = [BAD if (file, row) == (3, 1499) else str(row) for row in range(2000)]
            rows = pa.table({"id": range(2000), "ssn": ssn, "email": [f"{MARKER}-{row}@example.org" for row in range(2000)]})
            pq.write_table(rows, folder / f"part-{file}.parquet")

    def run(self, *words: str) -> str:
        answer = self.node.run(*words)
        self.outputs[f"skein {' '.join(words)} ({len(self.outputs)})"] = (answer.stdout + answer.stderr).encode()
        return answer.stdout + answer.stderr

    def phase(self, table: str) -> str:
        return str(self.viewer.document(f"/v1/migrations/crm.{table}")["row"]["phase"])

    def migrate(self, table: str, phase: str, **spec: Any) -> None:
        """Applies a version of the table's policy, and approves whatever waits until the table is in `phase`."""
        source = {"connection": "legacy", "include": [f"crm.{table}"]}
        validate = {"final": ["count", "checksum", "minmax"], "checks": [{"sql": "max(email) is not null", "ifMissing": "skip"}]}
        spec |= {"source": source, "target": {"connection": "lake"}, "validate": validate}
        document = {"apiVersion": "skein/v1", "kind": "MigrationPolicy", "metadata": {"name": table, "owner": "red"}, "spec": spec}
        file = self.node.folder / f"{table}.json"
        file.write_text(json.dumps(document))
        self.run("plan", str(file))
        self.run("apply", str(file))
        wait_until(lambda: self.run("approve", "--policy", table, "--yes") and self.phase(table) == phase, f"{table} to be {phase}")

    def read_everything(self, table: str) -> None:
        name = f"crm.{table}"
        self.node.run("bundle", name, "--file", str(self.node.folder / f"bundle-{len(self.outputs)}.tar.gz")).expect(0)
        for words in (("show", name), ("show", name, "--plan"), ("report", name, "--batches"), ("logs", name), ("lineage", name)):
            self.run(*words, "--verbose")
        for command in ("status", "events", "inbox --all", "quarantine list", "proposals --all", "audit export"):
            self.run(*command.split())
        proposals = [f"/v1/proposals/{one['number']}" for one in self.viewer.document("/v1/proposals?all=true")]
        for path in [f"/v1/migrations/{name}{route}" for route in ROUTES] + [page.format(name) for page in PAGES] + proposals:
            reply = self.viewer.call("GET", path)
            require(reply.status < 500, f"{path}: {reply.text}")
            self.outputs[f"{path} ({len(self.outputs)})"] = reply.text.encode()
            self.hashes.update(re.findall(r"\b[0-9a-f]{64}\b", reply.text))
        for blob in sorted(self.hashes):
            self.outputs[f"blob {blob} ({len(self.outputs)})"] = self.viewer.call("GET", f"/v1/blobs/{blob}").text.encode()

    def files(self) -> dict[str, bytes]:
        found = {}
        for path in self.node.folder.rglob("*"):
            if path.is_file() and self.node.warehouse not in path.parents:
                try:
                    found[str(path.relative_to(self.node.folder))] = decoded(path.read_bytes())
                except FileNotFoundError:
                    # The node has deleted it since the listing.
                    continue
        return found

    def marked(self) -> list[str]:
        return sorted(place for place, data in (self.outputs | self.receiver.bodies | self.files()).items() if has_marker(data))

    def require_only(self, *folders: str) -> None:
        leaks = [place for place in self.marked() if not place.startswith(folders)]
        require(not leaks, "the marker is in:\n" + "\n".join(leaks))

    def fails_before_any_mask(self) -> None:
        self.write("people")
        self.migrate("people", "quarantined", schema=NUMBER)
        said = " ".join(self.run("show", "crm.people").split())
        wait_until(lambda: any(one["state"] != "working" for one in self.viewer.document("/v1/proposals?all=true")), "the agent")
        self.run("agent", "--policy", "people", "repair the ssn of the row that fails")
        paths = {"/alerts", "/chat", "/lineage", "/model/chat/completions"}
        wait_until(lambda: paths <= self.receiver.bodies.keys(), f"calls of {paths}")
        self.read_everything("people")
        self.require_only("lake/")
        require(FORM in said and PLACE in said, f"the error lacks the form or the place: {said}")
        # The search reaches the places in which the value would be.
        everything = self.receiver.bodies | self.files()
        for place in ("/alerts", "node.log", "data/ledger/ledger.redb", "bundle-"):
            require(any(FORM.encode() in data for name, data in everything.items() if name.startswith(place)), f"{place} lacks the form")

        rows = self.node.run("show", "crm.people", "--rows", "--verbose").stdout
        require(PLACE in rows and BAD in rows, f"the preview lacks the row that fails: {rows}")
        require(self.viewer.call("GET", "/v1/migrations/crm.people/preview").status == 403, "a viewer gets rows")

    def fails_in_a_copy(self) -> None:
        rules = self.node.folder / "rules.json"
        rules.write_text(json.dumps({"schema": NUMBER}))
        with tempfile.TemporaryDirectory() as target:
            said = self.run("copy", str(self.node.warehouse / "crm.db/people"), target, "--policy", str(rules))
            command = re.search(r"see the row\s+skein (.*)", said)
            if not command:
                raise Fault(f"the copy does not tell how to see the row: {said}")
            rows = self.node.run(*shlex.split(command[1]), "--verbose").stdout
        require(PLACE in rows and BAD in rows, f"the copy's preview lacks the row that fails: {rows}")

    def fails_in_an_unsampled_partition(self) -> None:
        rules = {
            "CAST_FAILED": {"cast": [{"column": "age", "type": "int"}]},
            "EXPRESSION_FAILED": {"compute": [{"name": "years", "sql": "cast(age as int) + 1"}]},
        }
        for code, schema in rules.items():
            table = code.lower().removesuffix("_failed")
            for day, age in enumerate(["1", "2", "3", "four", "5"], start=1):
                folder = self.node.warehouse / f"crm.db/{table}/dt={day}"
                folder.mkdir(parents=True)
                pq.write_table(pa.table({"id": [day], "age": [age]}), folder / "a.parquet")
            self.migrate(table, "quarantined", schema=schema)
            require(code in self.run("show", f"crm.{table}"), f"the table has not stopped with {code}")
            rows = self.run("show", f"crm.{table}", "--rows", "--verbose")
            require("row 1 of dt=4/a.parquet" in rows and "four" in rows, f"the preview lacks the row that fails: {rows}")

    def publishes_in_clear(self) -> None:
        self.migrate("people", "committed", schema=NUMBER, rejects=REJECTS)
        self.run("verify", "crm.people")
        self.read_everything("people")
        self.require_only("lake/")
        marked = self.marked()
        for kind in (r"people/.*\.parquet", r"people/.*\.avro", r"rejects.*\.parquet"):
            require(any(re.search(kind, place) for place in marked), f"the search finds the marker in no {kind}: {marked}")

    def differs_and_is_synced(self) -> None:
        rows = pa.table({"id": [2000], "ssn": ["1"], "email": [f"{MARKER}-late@example.org"]})
        pq.write_table(rows, self.node.warehouse / "crm.db/people/part-5.parquet")
        shown = self.node.run("verify", "crm.people").expect(3).stdout
        require(f"{MARKER}-late" in shown, f"the verification lacks the row that differs: {shown}")
        self.node.run("sync", "crm.people", "--wait").expect(0)
        self.read_everything("people")
        self.require_only("lake/")

    def fails_under_masks(self) -> None:
        self.write("masked")
        self.migrate("masked", "quarantined", schema=MASKS, filter="cast(ssn as bigint) >= 0")
        require(PLACE in self.run("show", "crm.masked", "--rows", "--verbose"), "the preview lacks the row that fails")
        self.read_everything("masked")
        self.migrate("masked", "committed", schema=MASKS, filter="cast(ssn as bigint) >= 0", rejects=REJECTS)
        self.read_everything("masked")
        self.require_only("lake/crm/people", "lake/crm.db/people")

    def is_masked_later(self) -> None:
        self.migrate("people", "committed", schema=NUMBER | MASKS, rejects=REJECTS)

        def is_purged() -> bool:
            self.run("approve", "--policy", "people", "--yes")
            return not any(place.startswith("lake/") for place in self.marked())

        try:
            wait_until(is_purged, "the clear files to be deleted")
        finally:
            self.run("show", "crm.people", "--rows", "--verbose")
            self.read_everything("people")
            self.require_only()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--programs", type=Path, required=True, help="the folder with skein and skein-node")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="skein-marker-") as folder, Receiver() as receiver:
        node = Node(options.programs.resolve(), Path(folder))
        node.node_settings = {"publicUrl": "https://skein.example"}
        node.sections = receiver.sections()
        try:
            node.start()
            story = Story(node, receiver)
            story.fails_before_any_mask()
            story.fails_in_a_copy()
            story.publishes_in_clear()
            story.differs_and_is_synced()
            story.fails_under_masks()
            story.is_masked_later()
            story.fails_in_an_unsampled_partition()
        except Fault as fault:
            print(f"FAILED: {fault}")
            return 1
        finally:
            node.kill()
    return 0


if __name__ == "__main__":
    sys.exit(main())
