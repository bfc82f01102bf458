"""The rules of real REST catalogs: allowed locations, keys of KMS, nested namespaces, and the removal of old metadata files."""

import json
from typing import Any

from placed import WAREHOUSE, PlacingCatalog, error
from pyiceberg.table.metadata import TableMetadata, TableMetadataUtil
from rig import require
from scene import Scene
from store import Request, Response

TARGET = {"connection": "registered"}
NEEDS_ATTENTION = 3


def kms(key: str) -> dict[str, str]:
    return {"s3.sse.type": "kms", "s3.sse.key": key}


class StrictCatalog(PlacingCatalog):
    """Also registers tables, as Lakekeeper does: only inside its storage profile, and keeping only their current metadata files."""

    def __init__(self, scene: Scene) -> None:
        self.defaults: dict[str, str] = {}
        self.table_configs: dict[str, dict[str, str]] = {}
        self.staged: list[dict[str, Any]] = []
        super().__init__(scene)

    def connections(self) -> dict[str, Any]:
        connections = super().connections()
        registered = connections["placed"] | {"rest": {"uri": self.endpoint}}
        return connections | {"registered": registered, "outside": registered | {"warehouse": "s3://new/outside"}}

    def answer(self, request: Request) -> Response:
        body = json.loads(request.body or "{}")
        if body.get("stage-create"):
            self.staged.append(body)
        location = body.get("metadata-location") or body.get("location") or WAREHOUSE
        if not location.startswith(WAREHOUSE):
            return Response(400, body=f"{location} is not below the storage profile".encode())
        match request.method, request.key.split("/")[1:]:
            case "GET", ["config"]:
                return Response(200, body=json.dumps({"defaults": self.defaults}).encode())
            case "GET", ["namespaces"]:
                children = {"": [["db"]], "db": [["db", "eu"]]}[request.query.get("parent", "")]
                return Response(200, body=json.dumps({"namespaces": children}).encode())
            case "GET", ["namespaces", "db", "tables"]:
                return Response(200, body=json.dumps({"identifiers": [{"name": name} for name in self.tables]}).encode())
            case "POST", ["namespaces", "db", "register"]:
                if body["name"] in self.tables:
                    return error(409, "AlreadyExistsException")
                content = self.scene.store.objects[location.removeprefix("s3://")].content
                self.tables[body["name"]] = location, TableMetadataUtil.parse_raw(content.decode())
                return self.load(body["name"])
            case "DELETE", ["namespaces", "db", "tables", name] if self.tables.pop(name, None):
                return Response(204)
        response = super().answer(request)
        config = self.table_configs.get(body.get("name") or request.key.rpartition("/")[2])
        if config and response.status == 200:
            response.body = json.dumps(json.loads(bytes(response.body)) | {"config": config}).encode()
        return response

    def keep(self, name: str, metadata: TableMetadata) -> Response:
        replaced = self.tables.get(name)
        response = super().keep(name, metadata)
        if replaced:
            self.scene.store.remove(replaced[0].removeprefix("s3://"))
        return response


def refused_location(scene: Scene) -> None:
    """One staged creation decides, whether or not the namespace exists."""
    with StrictCatalog(scene) as catalog:
        for table in ("early", "late", "good"):
            scene.add_days(table, range(2))
        for table in ("early", "late"):
            scene.apply(table, [table], target={"connection": "outside"})
            scene.run("wait", table).expect(NEEDS_ATTENTION)
            shown = scene.run("show", f"db.{table}", "-o", "json").stdout
            require("is not below the storage profile" in shown, f"db.{table} has stopped for another reason: {shown}")
            catalog.has_namespace = True
        policy = scene.folder / "policy.json"
        policy.write_text(policy.read_text().replace("late", "good"))
        preview = scene.run("plan", str(policy)).expect(1)
        require("storage profile" in " ".join(preview.stdout.split()), str(preview))
        require(not scene.store.keys("new/outside/"), "files were written for a table that the catalog refuses")
        require(not catalog.tables, "a refused table is visible")

        catalog.staged.clear()
        scene.copy("good", target=TARGET)
        require(len(catalog.staged) == 1, f"the table was staged as {catalog.staged}")
        [staged] = catalog.staged
        require(staged["location"] == f"{WAREHOUSE}/db/good", f"another location was staged: {staged}")
        require([field["name"] for field in staged["schema"]["fields"]] == ["id", "dt"], f"another schema was staged: {staged}")
        require([field["name"] for field in staged["partition-spec"]["fields"]] == ["dt"], f"other partitions were staged: {staged}")


def encrypted_writes(scene: Scene) -> None:
    """Data and metadata get the catalog's key without vended credentials, also from a node that has not planned the table."""
    keys: list[str | None] = []

    def note_key(request: Request) -> None:
        if request.kind == "PUT":
            keys.append(request.headers.get("x-amz-server-side-encryption-aws-kms-key-id"))

    def require_key(expected: str) -> None:
        require(set(keys) == {expected}, f"files were written with the keys {keys}, expected {expected}")
        keys.clear()

    with StrictCatalog(scene) as catalog:
        catalog.defaults = kms("of-catalog")
        catalog.table_configs = {"own": kms("of-table"), "placed": kms("of-placed"), "secret": {"s3.sse.type": "custom"}}
        scene.store.fault = note_key
        for table in ("usual", "own", "placed", "secret"):
            scene.add_days(table, range(2))
        scene.copy("usual", target=TARGET)
        require_key("of-catalog")
        scene.copy("placed", target={"connection": "placed"})
        require_key("of-placed")

        scene.apply("own", ["own"], target=TARGET, approval={"required": True})
        scene.run("wait", "own").expect(0, NEEDS_ATTENTION)
        scene.kill()
        scene.start()
        scene.run("approve", "db.own", "--yes").expect(0)
        scene.run("wait", "own").expect(0)
        scene.add_days("own", range(2, 3))
        scene.run("sync", "db.own", "--wait").expect(0)
        require_key("of-table")

        scene.apply("secret", ["secret"], target=TARGET)
        scene.run("wait", "secret").expect(NEEDS_ATTENTION)
        require("s3.sse.type=custom" in scene.run("show", "db.secret", "-o", "json").stdout, "db.secret has stopped for another reason")
        require(not keys, "a file was written without the encryption that the catalog asks for")


def removed_metadata_files(scene: Scene) -> None:
    """Rounds, verifications, bundles and rollbacks need no earlier metadata file, on both ways of publishing."""
    with StrictCatalog(scene) as catalog:
        for table in ("registered", "placed"):
            scene.add_days(table, range(1))
            scene.copy(table, target={"connection": table})
            for day in (1, 2):
                scene.add_days(table, range(day, day + 1))
                scene.run("sync", f"db.{table}", "--wait").expect(0)
            require(catalog.ids(table) == [0, 1, 2], f"db.{table} has other rows than its source")
            scene.run("verify", f"db.{table}").expect(0)
            scene.run("bundle", f"db.{table}", "--file", str(scene.folder / f"{table}.zip")).expect(0)
            scene.run("rollback", f"db.{table}", "--yes", "--reason", "a test").expect(0)
            require(table not in catalog.tables or catalog.ids(table) == [], f"db.{table} still has rows")


def nested_namespace(scene: Scene) -> None:
    with StrictCatalog(scene) as catalog:
        answer = scene.run("copy", catalog.endpoint, str(scene.folder / "other"), "--include", "*.*")
        require("nested namespaces are left out: db.eu.*" in " ".join(answer.stderr.split()), str(answer))
