"""The requests to a REST catalog that places its tables, and a table that is replaced while its rows are copied."""

import json
import uuid
from typing import Any

from pyiceberg.catalog.rest import CreateTableRequest, RestCatalog
from pyiceberg.exceptions import CommitFailedException
from pyiceberg.partitioning import PartitionSpec
from pyiceberg.table import CommitTableRequest
from pyiceberg.table.metadata import TableMetadata, new_table_metadata
from pyiceberg.table.sorting import UNSORTED_SORT_ORDER
from pyiceberg.table.update import update_table_metadata
from rig import require, wait_until
from scene import Scene
from store import Request, Response, Store

WAREHOUSE = "s3://new/placed"
TARGET = {"connection": "placed"}


def error(status: int, kind: str) -> Response:
    return Response(status, body=json.dumps({"error": {"code": status, "type": kind, "message": kind}}).encode())


class PlacingCatalog(Store):
    """Gives each table a new folder. Its one namespace, `db`, must be created first."""

    def __init__(self, scene: Scene) -> None:
        super().__init__()
        self.scene = scene
        self.has_namespace = False
        self.tables: dict[str, tuple[str, TableMetadata]] = {}
        self.calls: list[str] = []
        scene.kill()
        scene.sections["connections"] = scene.connections() | self.connections()
        scene.start()

    def connections(self) -> dict[str, Any]:
        rest = {"uri": self.endpoint, "managedLocations": True}
        return {"placed": {"kind": "iceberg", "warehouse": WAREHOUSE, "rest": rest, "storage": self.scene.store.storage_options()}}

    def answer(self, request: Request) -> Response:
        match request.method, request.key.split("/")[1:]:
            case "GET", ["config"]:
                self.calls.append("config")
                return Response(200, body=b'{"defaults": {}, "overrides": {}}')
            case "POST", ["namespaces"]:
                self.calls.append("namespace")
                self.has_namespace = True
                return Response(200, body=request.body)
            case "POST", ["namespaces", "db", "tables"] if self.has_namespace:
                return self.create(json.loads(request.body))
            case "GET", ["namespaces", "db", "tables", name]:
                self.calls.append(f"load {name}")
                return self.load(name)
            case "POST", ["namespaces", "db", "tables", name] if name in self.tables:
                self.calls.append(f"commit {name}")
                return self.commit(name, json.loads(request.body))
        return error(404, "NoSuchNamespaceException")

    def load(self, name: str) -> Response:
        if name not in self.tables:
            return error(404, "NoSuchTableException")
        location, metadata = self.tables[name]
        return Response(200, body=f'{{"metadata-location": "{location}", "metadata": {metadata.model_dump_json()}}}'.encode())

    def keep(self, name: str, metadata: TableMetadata) -> Response:
        location = f"{metadata.location}/metadata/{len(metadata.metadata_log):05}-{uuid.uuid4()}.metadata.json"
        self.scene.store.put(location.removeprefix("s3://"), metadata.model_dump_json().encode())
        self.tables[name] = location, metadata
        return self.load(name)

    def create(self, body: dict[str, Any]) -> Response:
        asked = CreateTableRequest.model_validate({"location": None, "partition-spec": {"fields": []}, "write-order": None} | body)
        order = asked.write_order or UNSORTED_SORT_ORDER
        metadata = new_table_metadata(asked.table_schema, asked.partition_spec or PartitionSpec(), order, f"{WAREHOUSE}/{uuid.uuid4()}", dict(asked.properties))
        if asked.stage_create:
            return Response(200, body=f'{{"metadata": {metadata.model_dump_json()}}}'.encode())
        self.calls.append(f"create {asked.name}")
        return error(409, "AlreadyExistsException") if asked.name in self.tables else self.keep(asked.name, metadata)

    def commit(self, name: str, body: dict[str, Any]) -> Response:
        asked = CommitTableRequest.model_validate(body | {"identifier": {"namespace": ["db"], "name": name}})
        location, base = self.tables[name]
        try:
            for requirement in asked.requirements:
                requirement.validate(base)
        except CommitFailedException:
            return error(409, "CommitFailedException")
        return self.keep(name, update_table_metadata(base, asked.updates, metadata_location=location))

    def recreate(self, name: str) -> None:
        """Another user drops the table, and creates one with the same name, columns and folder."""
        _, old = self.tables[name]
        self.keep(name, new_table_metadata(old.schema(), old.spec(), UNSORTED_SORT_ORDER, old.location))

    def require_calls(self, step: str, expected: list[str]) -> None:
        with self.lock:
            calls, self.calls = self.calls, []
        require(calls == expected, f"{step} has asked the catalog for {calls}, expected {expected}")

    def ids(self, name: str) -> list[int]:
        table = RestCatalog("placed", uri=self.endpoint, **self.scene.store.pyiceberg_properties()).load_table(f"db.{name}")
        return sorted(table.scan().to_arrow()["id"].to_pylist())


def placed_copy_and_round(scene: Scene) -> None:
    """Each job loads the table once, and each change is confirmed by a further load."""

    def copy(table: str, every: str) -> None:
        polls = scene.metric("skein_follow_polls_total")
        scene.add_days(table, range(3))
        scene.copy(table, target=TARGET, follow={"every": every, "settle": "1s"})
        wait_until(lambda: scene.metric("skein_follow_polls_total") > polls, "the poll that follows the publication")

    with PlacingCatalog(scene) as catalog:
        # The first table pays for the configuration and the namespace.
        copy("first", every="366d")
        catalog.calls.clear()
        scene.store.take_log()
        copy("t", every="366d")
        catalog.require_calls("the copy", ["load t", "create t", "load t", "load t", "commit t", "load t"])
        traffic = scene.store.take_log().of(below="new")
        require(all(request.status < 300 for request in traffic), f"the copy has asked for missing objects: {list(traffic)}")
        # Three data files and three of metadata, each written and read back. The reservation is read twice, and the result once.
        require(len(traffic) <= 15, f"the copy has made {len(traffic)} requests to the lake: {list(traffic)}")

        scene.add_days("t", range(3, 4))
        traffic = scene.traffic_of("sync", "db.t", "--wait").of(below="new")
        catalog.require_calls("the round", ["load t", "load t", "load t", "commit t", "load t"])
        require(len(traffic) <= 11, f"the round has made {len(traffic)} requests to the lake: {list(traffic)}")
        require(catalog.ids("t") == [0, 1, 2, 3], "db.t has other rows than its source")

        copy("polled", every="1s")
        catalog.calls.clear()
        polls, _ = scene.await_polls(4)
        # A poll may be under way at either end.
        require(polls - 1 <= catalog.calls.count("load polled") <= polls + 2, f"{polls} polls have asked for {catalog.calls}")


def replaced_reservation(scene: Scene) -> None:
    """No load lies between the first batch and the commit's verdict, or between that verdict and the commit."""
    with PlacingCatalog(scene) as catalog:

        def during_the_batch(request: Request) -> None:
            if request.kind == "PUT":
                scene.store.fault = None
                catalog.recreate("early")

        def before_the_commit(request: Request) -> None:
            if request.method == "POST" and request.key.endswith("/tables/late"):
                catalog.fault = None
                catalog.recreate("late")

        scene.store.fault = during_the_batch
        catalog.fault = before_the_commit
        for table in ("early", "late"):
            scene.add_days(table, range(1))
            scene.apply(table, [table], target=TARGET)
            scene.run("wait", table).expect(3)
            shown = scene.run("show", f"db.{table}", "-o", "json").stdout
            require("TARGET_TAKEN" in shown, f"db.{table} has stopped for another reason: {shown}")
            require(catalog.ids(table) == [], f"the other user's db.{table} has got rows")
