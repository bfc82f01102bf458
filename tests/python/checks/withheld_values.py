"""Calls every route and console page of a real node, and searches the answers for values of withheld columns.

The routes come from the node's OpenAPI document and the console's table of routes. Each must succeed at least once, unless it is
listed in WITHOUT_ROWS. A new route is therefore searched by itself, or fails this test until it is given a valid request.
"""

import argparse
import gzip
import http.client
import itertools
import json
import re
import ssl
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import urlencode

import pyarrow as pa
import pyarrow.parquet as pq
from pyiceberg.catalog.sql import SqlCatalog

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[1] / "lives"))

from rig import PATIENCE_SECONDS, Fault, Node, require, wait_until  # noqa: E402

CONSOLE_ROUTES = Path(__file__).resolve().parents[3] / "node/console/src/routes.rs"
MARKER = "qzwithheld"
# The value of an ordinary column. It shows that the walk reaches rows at all.
CONTROL = "qzordinary"
SPELLINGS = (MARKER, MARKER.upper(), MARKER.encode().hex(), ",".join(map(str, MARKER.encode())))
SCHEMA: dict[str, Any] = {
    "compute": [{"name": "contact", "sql": "upper(phone)"}],
    "mask": [{"column": "email", "with": "redact"}, {"column": "contact", "with": "redact"}],
    "drop": ["ssn", "phone"],
}
BOUNDS = {"final": ["count", "checksum", "minmax"]}
# These sign in or change something, and read no rows. They are called without valid input, so they need not succeed.
WITHOUT_ROWS = {
    "GET": "/console/sign-in/provider /console/sign-in/callback /console/{*rest}",
    "DELETE": "/v1/connections/{name}/usage /v1/fleet/tokens/{hash} /v1/nodes/{id} /v1/sessions/{person} /v1/tokens/{token} /v1/views/{id}",
    "POST": """
        /v1/actions /v1/connections/{name}/usage /v1/cutovers/{number}/decision /v1/decisions /v1/detach /v1/fleet/tokens /v1/follow /v1/late
        /v1/messages/test /v1/migrations/{id}/anomalies /v1/nodes/{id}/drain /v1/policies/{name}/consumers /v1/policies/{name}/rewrites
        /v1/policies/{name}/answers /console/policies/{name}/answers
        /v1/policies/{name}/accept /v1/proposals/{number}/accept /v1/proposals/{number}/dismiss
        /v1/outlines /v1/quarantine/discard /v1/quarantine/replay /v1/retire /v1/retire/results /v1/revert
        /v1/sign-in/device /v1/sign-in/device/poll /v1/sign-in/logout /v1/sign-out /v1/sync /v1/tokens /v1/unchanged /v1/unfollow /v1/verify /v1/views
        /console/act /console/approvals /console/assessments /console/bulk /console/bulk/confirm /console/cutovers/{number}
        /console/migrations/{id}/anomalies /console/migrations/{id}/rollback /console/nodes/{id}/drain /console/proposals
        /console/proposals/{number} /console/quarantine /console/sign-in /console/sign-out /console/tokens /console/tokens/{token}/revoke
        /console/migrations/{id}/accept /console/usage /console/usage/forget /console/views /console/views/{id}/delete
    """,
}


class Route(NamedTuple):
    method: str
    template: str


class Reply(NamedTuple):
    status: int
    headers: http.client.HTTPMessage
    text: str


class Person:
    """The holder of a token, who is also signed in to the console."""

    def __init__(self, node: Node, name: str, *rights: str) -> None:
        self.name = name
        tls = ssl.create_default_context(cafile=node.folder / "data/ca.pem")
        tls.verify_flags &= ~ssl.VERIFY_X509_STRICT
        self.connection = http.client.HTTPSConnection(node.address, context=tls, timeout=PATIENCE_SECONDS)
        token = node.run("token", "create", name, *rights, "-o", "json").expect(0).json()["token"]
        # A version beyond all releases gets the newest form of every answer.
        self.headers = {"Authorization": f"Bearer {token}", "Sec-Fetch-Site": "same-origin", "Skein-Api-Version": "99.0"}
        self.csrf = ""
        self.last_call = 0.0
        self.headers["Cookie"] = self.call("POST", "/console/sign-in", {"token": token}).headers["Set-Cookie"].split(";")[0]
        self.csrf = re.findall(r'name="csrf" value="(\w+)"', self.call("GET", "/console").text)[0]

    def call(self, method: str, path: str, body: dict[str, Any] | None = None) -> Reply:
        if path.startswith("/console"):
            media_type, content = "application/x-www-form-urlencoded", urlencode({"csrf": self.csrf, **(body or {})})
        else:
            media_type, content = "application/json", json.dumps(body)
        # The node closes idle connections, and a new one for each call would be slow.
        if time.monotonic() - self.last_call > 1:
            self.connection.close()
        self.last_call = time.monotonic()
        self.connection.request(method, path, None if body is None else content, self.headers | {"Content-Type": media_type})
        response = self.connection.getresponse()
        is_stream = response.headers["Content-Type"] == "text/event-stream"
        data = response.read1() if is_stream else response.read()
        # The node also closes a connection if it has not read the request's body.
        if is_stream or body is not None:
            self.connection.close()
        if data.startswith(b"\x1f\x8b"):
            data = gzip.decompress(data)
        return Reply(response.status, response.headers, data.decode(errors="replace"))

    def document(self, path: str, body: dict[str, Any] | None = None) -> Any:
        reply = self.call("GET" if body is None else "POST", path, body)
        require(reply.status < 300, f"{path}: {reply.text}")
        return json.loads(reply.text)


def people(count: int) -> pa.Table:
    withheld = {column: [f"{MARKER}-{column}-{row}" for row in range(count)] for column in ("email", "ssn", "phone")}
    return pa.table({"id": range(count), "city": [CONTROL] * count, **withheld})


def policy(table: str, team: str = "red", **spec: Any) -> dict[str, Any]:
    usual = {"source": {"connection": "legacy", "include": [f"crm.{table}"]}, "target": {"connection": "lake"}, "schema": SCHEMA}
    return {"apiVersion": "skein/v1", "kind": "MigrationPolicy", "metadata": {"name": f"{team}-{table}", "owner": team}, "spec": usual | spec}


class Walk:
    def __init__(self, node: Node) -> None:
        self.node = node
        self.admin = Person(node, "ada", "--role", "admin")
        self.policies: dict[str, dict[str, Any]] = {}
        self.hashes: set[str] = set()
        self.succeeded: set[Route] = set()
        self.with_rows: set[Route] = set()
        self.leaks: list[str] = []

    def phase(self, table: str) -> str:
        return str(self.admin.document(f"/v1/migrations/crm.{table}")["row"]["phase"])

    def wait_for(self, table: str, *phases: str) -> None:
        wait_until(lambda: self.phase(table) in phases, f"{table} to reach {phases}")

    def migrate(self, table: str, phase: str, **spec: Any) -> None:
        folder = self.node.warehouse / f"crm.db/{table}/day=1"
        folder.mkdir(parents=True)
        pq.write_table(people(3), folder / "a.parquet")
        self.policies[table] = policy(table, **spec)
        self.admin.document("/v1/policies", self.policies[table])
        self.wait_for(table, "approval", phase)
        if self.phase(table) != phase:
            self.node.run("approve", f"crm.{table}", "--yes").expect(0)
            self.wait_for(table, phase)

    def prepare(self) -> None:
        """Brings a table into each state that has rows, bounds or examples to show."""
        self.migrate("waiting", "approval")

        self.migrate("published", "committed", validate=BOUNDS, cutover={"quiet": "1s", "require": []})
        self.node.run("cutover", "crm.published", "--yes").expect(3)
        self.admin.document("/v1/cutovers/1/decision", {"decision": "approve"})
        self.node.run("cutovers", "1", "--wait").expect(3)
        self.node.run("cutover", "crm.published", "--yes", "--confirm").expect(0)

        # The evidence of the first copy has the bounds of the clear values.
        self.migrate("remasked", "committed", validate=BOUNDS, schema={})
        self.remember_hashes(self.admin.call("GET", "/v1/migrations/crm.remasked/report").text)
        self.policies["remasked"] = policy("remasked", validate=BOUNDS)
        self.admin.document("/v1/policies", self.policies["remasked"])
        self.node.run("approve", "crm.remasked", "--yes").expect(0)
        self.node.run("sync", "crm.remasked", "--wait").expect(0)

        # A verification finds a difference, and then the removal of all rules waits for an approval.
        self.migrate("unmasking", "committed")
        pq.write_table(people(4), self.node.warehouse / "crm.db/unmasking/day=1/a.parquet")
        self.node.run("verify", "crm.unmasking").expect(3)
        self.admin.document("/v1/policies", policy("unmasking", schema={}, approval={"required": False}))
        self.node.run("approve", "--policy", "red-unmasking", "--yes").expect(0)
        self.node.run("sync", "crm.unmasking", "--wait").expect(3)
        self.wait_for("unmasking", "approval")

        # The error would quote a value of `phone`, which here is withheld only as the input of a masked column.
        self.migrate("failing", "quarantined", schema=SCHEMA | {"drop": ["ssn"], "cast": [{"column": "phone", "type": "int"}]})
        wait_until(lambda: self.admin.document("/v1/proposals"), "the agent's proposal")

        # Another tool has made this table, with a withheld column as its partitioning, and with one row too many.
        catalog = SqlCatalog("skein", uri=f"sqlite:///{self.node.lake}/catalog.db?timeout=60", warehouse=f"file://{self.node.lake}")
        rows = people(4).append_column("day", pa.array(["1"] * 4))
        other = catalog.create_table("crm.compared", rows.schema)
        other.update_spec().add_identity("email").commit()
        other.append(rows)
        masks = [{"column": column, "with": "redact"} for column in ("email", "ssn", "phone")]
        self.migrate("compared", "quarantined", strategy="compare", schema={"mask": masks})

        self.admin.document("/v1/connections/legacy/assessment", {})
        wait_until(lambda: self.admin.call("GET", "/v1/connections/legacy/assessment.json").status == 200, "the assessment")

    def routes(self) -> list[Route]:
        paths = self.admin.document("/v1/openapi.json")["paths"]
        routes = [Route(method.upper(), path) for path, methods in paths.items() for method in methods]
        source = CONSOLE_ROUTES.read_text().split("fn all()")[1]
        pages = re.findall(r'"(/[^"]*)",.*?\b(get|post)\(', source, re.DOTALL)
        require(len(pages) == len(re.findall(r"^ {8}\w", source, re.MULTILINE)), "the console's table of routes was misread")
        routes += [Route(method.upper(), path) for path, method in pages]
        # Requests can make proposals, and any answer can name a blob.
        return sorted(routes, key=lambda route: ("/blobs/" in route.template, route.method == "GET"))

    def values(self, parameter: str) -> list[str]:
        """The values of a parameter, which is named with the part of the path before it."""
        if parameter == "proposals/{number}":
            return [str(proposal["number"]) for proposal in self.admin.document("/v1/proposals?all=true")]
        if parameter == "nodes/{id}":
            return [str(self.admin.document("/v1/status")["node"])]
        if parameter == "assets/{name}":
            return re.findall(r"/console/assets/([\w.-]+)", self.admin.call("GET", "/console").text)
        tables = [f"crm.{table}" for table in self.policies]
        known = {
            "migrations/{id}": tables,
            "approvals/{id}": tables,
            "quarantine/{id}": tables,
            "policies/{name}": [f"red-{table}" for table in self.policies],
            "connections/{name}": ["legacy"],
            "assessments/{name}": ["legacy"],
            "{name}/{file}": ["assessment.html", "assessment.json", "assessment.csv"],
            "json/{document}": ["migration", "plan", "report", "lineage"],
            "cutovers/{number}": ["1"],
            "errors/{code}": ["FORBIDDEN"],
            "blobs/{hash}": sorted(self.hashes),
        }
        return known.get(parameter, ["none"])

    def bodies(self) -> dict[str, list[dict[str, Any]]]:
        """Valid requests for the routes that plan, preview or try something."""
        documents = list(self.policies.values())
        # Drafts without any rule for the approved tables: one as a new policy, and one as an edit of the table's own.
        documents.append(policy("published", "blue", schema={}, target={"connection": "lake", "name": "own.copy"}))
        documents.append(policy("unmasking", schema={}))
        forms = [{"document": json.dumps(one), "step": "preview", "try": "1", "look": one["spec"]["source"]["include"][0]} for one in documents]
        # The form for a new migration shows no plan under a name that is taken.
        forms = [{**form, "edited": one["metadata"]["name"], "base": "1"} for form, one in zip(forms, documents, strict=True)]
        published = self.admin.document("/v1/migrations/crm.remasked")["row"]["id"]
        return {
            "/v1/lint": documents,
            "/v1/plan": documents,
            "/v1/preview": documents,
            "/v1/policies": [self.policies["waiting"]],
            "/v1/proposals": [{"document": json.dumps(one), **wish} for one in documents[-2:] for wish in ({}, {"wish": "lower-case city"})],
            "/v1/actions/preview": [{"action": "retry", "filter": {}}],
            "/v1/cutovers": [{"migrations": [published], "dryRun": True}],
            "/v1/migrations/{id}/rollback": [{"partitions": ["day=1"], "remove": True, "dryRun": True}],
            "/v1/connections/{name}/check": [{"table": "crm.published"}],
            "/v1/connections/{name}/assessment": [{}],
            "/console/new": forms,
            "/console/migrations/{id}/mapping": [{"name-0": "key"} | {f"column-{at}": name for at, name in enumerate([*people(0).column_names, "day"])}],
        }

    def paths(self, route: Route) -> Iterator[str]:
        queries = {"/console/events": "?after=0", "/v1/plan": "?sample=true", "/v1/reports": "?details=true", "/v1/events": "?after=0&limit=500"}
        parts = route.template.split("/")
        choices = [self.values(f"{before}/{part}") if part.startswith("{") else [part] for before, part in itertools.pairwise(parts)]
        for chosen in itertools.product(*choices):
            yield "/" + "/".join(chosen) + queries.get(route.template, "")

    def remember_hashes(self, text: str) -> None:
        self.hashes.update(re.findall(r"\b[0-9a-f]{64}\b", text))

    def search(self, place: str, text: str) -> None:
        for spelling in SPELLINGS:
            if (at := text.find(spelling)) >= 0:
                self.leaks.append(f"{place} shows {text[max(0, at - 100) : at + 30]!r}")

    def visit(self, person: Person, route: Route, path: str, body: dict[str, Any] | None) -> None:
        reply = person.call(route.method, path, body)
        self.search(f"{route.method} {path} for {person.name}", f"{reply.headers}{reply.text}")
        if "/audit" not in path:
            self.remember_hashes(reply.text)
        if reply.status < 400 and "/sign-in" not in reply.headers.get("Location", ""):
            self.succeeded.add(route)
        if CONTROL in reply.text:
            self.with_rows.add(route)

    def run(self) -> None:
        routes = self.routes()
        without_rows = {Route(method, path) for method, paths in WITHOUT_ROWS.items() for path in paths.split()}
        viewer = Person(self.node, "vera", "--role", "viewer", "--team", "red")
        outsider = Person(self.node, "otto", "--role", "admin", "--team", "blue")
        # The log keeps only a caller's first refusals of each minute.
        outsider.call("GET", "/console/migrations/crm.waiting")
        bodies = self.bodies()
        for person in (self.admin, viewer, outsider):
            for route in routes:
                if route.method == "GET":
                    for path in self.paths(route):
                        self.visit(person, route, path, None)
                elif route.template in bodies:
                    for path, body in itertools.product(self.paths(route), bodies[route.template]):
                        self.visit(person, route, path, body)
                else:
                    self.visit(person, route, re.sub(r"\{.*?\}", "none", route.template), None)
        self.node.run("token", "revoke", "vera").expect(0)
        viewer.call("GET", "/console/inbox")
        log = (self.node.folder / "node.log").read_text()
        self.search("the node's log", log)
        unreached = [f"{' '.join(route)} never succeeded" for route in routes if route not in self.succeeded | without_rows]
        require(not self.leaks and not unreached, "\n".join(self.leaks + unreached))
        for route in (Route("POST", "/v1/preview"), Route("POST", "/console/new"), Route("GET", "/console/approvals/{id}")):
            require(route in self.with_rows, f"{route} showed no value at all")
        for refusal in ("vera.*/v1/preview.*FORBIDDEN", "otto.*crm.waiting.*NOT_FOUND", "/console/inbox.*session has ended"):
            require(re.search(f"a call was refused.*{refusal}", log), f"the log lacks the refusal {refusal}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--programs", type=Path, required=True, help="the folder with skein and skein-node")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="skein-withheld-") as folder:
        node = Node(options.programs.resolve(), Path(folder))
        try:
            node.start()
            walk = Walk(node)
            walk.prepare()
            walk.run()
        except Fault as fault:
            print(f"FAILED: {fault}")
            return 1
        finally:
            node.kill()
    return 0


if __name__ == "__main__":
    sys.exit(main())
