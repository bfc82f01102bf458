"""A real node that copies tables of the database `db` from the bucket `old` to the bucket `new`, with pyiceberg as the judge."""

import datetime
import json
import random
import ssl
import urllib.request
from pathlib import Path
from typing import Any, Self

import pyarrow as pa
import pyarrow.parquet as pq
from pyiceberg.catalog.sql import SqlCatalog
from rig import Node, require, wait_until
from store import Request, Response, Store, Traffic

SOURCES = "old/w/db.db"
DAY_SECONDS = 86400
VALUE_BYTES = 8 << 10


def random_rows(column_bytes: int, columns: int, seed: int = 0) -> pa.Table:
    """Long, incompressible values give a large file that even a debug build copies quickly."""
    draw = random.Random(seed)
    ids = range(column_bytes // VALUE_BYTES)
    return pa.table({"id": ids} | {f"c{column}": [draw.randbytes(VALUE_BYTES) for _ in ids] for column in range(columns)})


def parquet(rows: pa.Table) -> bytes:
    """One row group in small pages. Tables of the same size get the same layout, so a mixture of their bytes can still be decoded."""
    sink = pa.BufferOutputStream()
    pq.write_table(rows, sink, compression="none", use_dictionary=False, write_statistics=False, data_page_size=1 << 16, write_batch_size=8)
    return bytes(sink.getvalue())


def storage_descriptor(folder: str) -> dict[str, Any]:
    return {
        "Location": f"s3://{folder}",
        "Columns": [{"Name": "id", "Type": "bigint"}],
        "InputFormat": "org.apache.hadoop.hive.ql.io.parquet.MapredParquetInputFormat",
        "SerdeInfo": {"SerializationLibrary": "org.apache.hadoop.hive.ql.io.parquet.serde.ParquetHiveSerDe"},
    }


class StoreWithGlue(Store):
    """Also answers as a read-only Glue with the one table `db.daily`, whose partitions are its present folders."""

    def answer(self, request: Request) -> Response:
        if not request.kind.startswith("AWSGlue."):
            return super().answer(request)
        table = {
            "Name": "daily",
            "CreateTime": 1e9,
            "PartitionKeys": [{"Name": "dt", "Type": "string"}],
            "StorageDescriptor": storage_descriptor(f"{SOURCES}/daily"),
        }
        folders = sorted({key.rpartition("/")[0] for key in self.keys(f"{SOURCES}/daily/")})
        partitions = [{"Values": [folder.partition("=")[2]], "StorageDescriptor": storage_descriptor(folder)} for folder in folders]
        answers = {
            "AWSGlue.GetDatabases": {"DatabaseList": [{"Name": "db"}]},
            "AWSGlue.GetTables": {"TableList": [table]},
            "AWSGlue.GetTable": {"Table": table},
            "AWSGlue.GetPartitions": {"Partitions": partitions},
        }
        if request.kind not in answers:
            return Response(400, body=b'{"__type": "InvalidInputException"}')
        return Response(200, body=json.dumps(answers[request.kind]).encode())


class Scene(Node):
    def __init__(self, programs: Path, folder: Path, store: StoreWithGlue) -> None:
        super().__init__(programs, folder)
        self.store = store
        # The rows of each source file, by its key.
        self.rows: dict[str, pa.Table] = {}

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    def connections(self) -> dict[str, Any]:
        storage = self.store.storage_options()
        return {
            "legacy": {"kind": "hive-files", "warehouse": "s3://old/w", "storage": storage},
            "glue": {"kind": "glue", "endpoint": self.store.endpoint, "allowedRoots": ["s3://old"], "storage": storage},
            "lake": {"kind": "iceberg", "catalogFile": str(self.lake / "catalog.db"), "warehouse": "s3://new/w", "storage": storage},
        }

    def add_file(self, table: str, rows: pa.Table) -> None:
        key = f"{SOURCES}/{table}/0.parquet"
        self.store.put(key, parquet(rows), DAY_SECONDS)
        self.rows[key] = rows

    def add_days(self, table: str, days: range, rows: int = 1) -> None:
        """Adds partitions of one file each."""
        for day in days:
            date = str(datetime.date(2020, 1, 1) + datetime.timedelta(day))
            key = f"{SOURCES}/{table}/dt={date}/0.parquet"
            self.rows[key] = pa.table({"id": pa.array([day] * rows, pa.int64())})
            self.store.put(key, parquet(self.rows[key]), DAY_SECONDS)

    def apply(self, policy: str, tables: list[str], connection: str = "legacy", **spec: Any) -> None:
        source = {"connection": connection, "include": [f"db.{table}" for table in tables]}
        spec = {"source": source, "target": {"connection": "lake"}, "approval": {"required": False, "maxRemovedPercent": 100}} | spec
        document = {"apiVersion": "skein/v1", "kind": "MigrationPolicy", "metadata": {"name": policy, "owner": "team"}, "spec": spec}
        (self.folder / "policy.json").write_text(json.dumps(document))
        self.run("apply", str(self.folder / "policy.json")).expect(0)

    def copy(self, table: str, connection: str = "legacy", **spec: Any) -> None:
        """Publishes the table under a policy of the same name."""
        self.apply(table, [table], connection, **spec)
        self.run("wait", table).expect(0)

    def traffic_of(self, *words: str) -> Traffic:
        self.store.take_log()
        self.run(*words).expect(0)
        return self.store.take_log()

    def metric(self, name: str) -> float:
        token = (self.folder / "data/token").read_text().strip()
        request = urllib.request.Request(f"https://{self.address}/metrics", headers={"Authorization": f"Bearer {token}"})
        with urllib.request.urlopen(request, context=ssl.create_default_context(cafile=self.folder / "data/ca.pem")) as response:
            lines = response.read().decode().splitlines()
        return next(float(line.split()[-1]) for line in lines if line.startswith(name))

    def await_polls(self, count: int) -> tuple[int, Traffic]:
        """Waits for at least `count` further polls to end. Returns their number, and the requests meanwhile."""
        before = self.metric("skein_follow_polls_total")
        self.store.take_log()
        wait_until(lambda: self.metric("skein_follow_polls_total") >= before + count, "polls")
        traffic = self.store.take_log()
        require(self.metric("skein_follow_polls_failed_total") == 0, "a poll has failed")
        return int(self.metric("skein_follow_polls_total") - before), traffic

    def catalog(self) -> SqlCatalog:
        return SqlCatalog("skein", uri=f"sqlite:///{self.lake}/catalog.db", **self.store.pyiceberg_properties())

    def published_files(self, table: str) -> list[str]:
        return [task.file.file_path.removeprefix("s3://") for task in self.catalog().load_table(f"db.{table}").scan().plan_files()]

    def judge(self, table: str) -> None:
        """The published table has exactly the values of its source files."""
        expected = pa.concat_tables(rows for key, rows in self.rows.items() if key.startswith(f"{SOURCES}/{table}/"))
        found = self.catalog().load_table(f"db.{table}").scan(selected_fields=tuple(expected.column_names)).to_arrow()
        require(found.cast(expected.schema).sort_by("id").equals(expected.sort_by("id")), f"db.{table} has other rows than its source")
