"""A real node on the stand-ins of clouds.

usage: cloud_stories.py PROGRAMS google | regions | rights | settings TLS_URL
"""

import gzip
import json
import sys
import tempfile
from pathlib import Path
from typing import Any

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[1] / "lives"))

import pyarrow as pa  # noqa: E402
from clouds import Amazon, Google  # noqa: E402
from pyiceberg.catalog.sql import SqlCatalog  # noqa: E402
from pyiceberg.io.pyarrow import PyArrowFile, PyArrowFileIO  # noqa: E402
from rig import require, wait_until  # noqa: E402
from scene import DAY_SECONDS, SOURCES, Scene, random_rows  # noqa: E402

# More than one part of an upload.
LARGE_BYTES = 9 << 20


class GoogleThroughS3(PyArrowFileIO):  # type: ignore[misc, unused-ignore]
    """Arrow's own client for Google would use the JSON API, which the stand-in lacks."""

    def new_input(self, location: str) -> PyArrowFile:
        require(location.startswith("gs://"), f"the table refers to {location}")
        return super().new_input(location.replace("gs://", "s3://"))


class CloudScene(Scene):
    scheme = "s3"

    def connections(self) -> dict[str, Any]:
        usual = super().connections()
        return {name: usual[name] | {"warehouse": f"{self.scheme}://{bucket}/w"} for name, bucket in (("legacy", "old"), ("lake", "new"))}

    def await_phase(self, table: str, phase: str) -> Any:
        def shown() -> Any:
            return self.run("show", f"db.{table}", "-o", "json").expect(0).json()

        wait_until(lambda: shown()["row"]["phase"] == phase, f"db.{table} to be {phase}")
        return shown()

    def require_refusal(self, table: str, why: str, advice: str, lake: str = "lake", phase: str = "quarantined") -> None:
        """A table that waits for an outage never stops."""
        self.apply(table, [table], target={"connection": lake}, run={"attempts": 1})
        problem = self.await_phase(table, phase)["problem"]
        require(why in problem["why"], f"{why} is not named: {problem}")
        require(advice in problem["next"], f"{advice} is not advised: {problem}")

    def require_failed_check(self, connection: str, named: str) -> None:
        steps = self.run("connections", "check", connection, "-o", "json").expect(1).json()
        require(named in json.dumps(steps[-1]["problem"]), f"{named} is not named: {steps[-1]}")


class GoogleScene(CloudScene):
    scheme = "gs"

    def catalog(self) -> SqlCatalog:
        properties = self.store.pyiceberg_properties() | {"py-io-impl": f"{__name__}.GoogleThroughS3"}
        return SqlCatalog("skein", uri=f"sqlite:///{self.lake}/catalog.db", **properties)


def google(programs: Path, folder: Path) -> None:
    with Google() as store, GoogleScene(programs, folder, store) as scene:
        scene.add_file("t/day=1", random_rows(LARGE_BYTES, 1))
        scene.run("connections", "check", "legacy").expect(0)
        scene.copy("t", cutover={"quiet": "1s", "probation": "1s"})
        require(len(store.log.of("PART")) >= 2, "no file was uploaded in parts")
        scene.add_file("t/day=2", pa.table({"id": [-1], "c0": [b"next"]}))
        scene.run("sync", "db.t", "--wait").expect(0)
        scene.run("verify", "db.t").expect(0)
        scene.judge("t")

        scene.run("rollback", "db.t", "--yes").expect(0)
        scene.await_phase("t", "rolled_back")
        scene.run("retry", "db.t", "--yes").expect(0)
        scene.await_phase("t", "committed")
        scene.run("cutover", "db.t", "--yes").expect(3)
        scene.add_file("t/day=3", pa.table({"id": [-2], "c0": [b"last"]}))
        scene.run("cutover", "db.t", "--yes", "--confirm").expect(0)
        scene.judge("t")
        require(not store.uploads, "an upload is unfinished")

        for table in ("encoded", "transcoded"):
            key = f"{SOURCES}/{table}/0.csv.gz"
            store.put(key, gzip.compress(b"id,name\n1,a\n2,b\n"), DAY_SECONDS)
            store.encoded[key] = table == "encoded"
            scene.rows[key] = pa.table({"id": [1, 2], "name": ["a", "b"]})
        scene.copy("encoded")
        scene.judge("encoded")
        scene.require_refusal("transcoded", "Content-Encoding", "--clear-content-encoding")


def regions(programs: Path, folder: Path) -> None:
    with Amazon() as store, CloudScene(programs, folder, store) as scene:
        store.regions = {"old": "eu-west-1", "new": "ap-south-1"}
        scene.add_file("t/day=1", random_rows(LARGE_BYTES, 1))
        store.put(f"{SOURCES}/t/_logs//x.log", b"a line", DAY_SECONDS)
        scene.add_file("slashes/day=1", pa.table({"id": [1]}))
        scene.add_file("slashes/day=1/", pa.table({"id": [2]}))
        scene.copy("t", run={"attempts": 1})
        scene.judge("t")
        scene.require_refusal("slashes", "slashes/day=1//0.parquet", "Rename")


def rights(programs: Path, folder: Path) -> None:
    with Amazon() as store, CloudScene(programs, folder, store) as scene:
        scene.add_days("unread", range(1))
        scene.add_file("unwritten/day=1", random_rows(LARGE_BYTES, 1))
        scene.run("connections", "check", "legacy").expect(0)
        for denied, right in {
            "old LIST": "s3:ListBucket",
            "old GET": "s3:GetObject",
            "new GET": "s3:GetObject",
            "new PUT": "s3:PutObject",
            "new DELETE": "s3:DeleteObject",
            "new LIST": "s3:ListBucket",
        }.items():
            store.denied = denied
            scene.require_failed_check("legacy", f"needs {right}")
        store.denied = "old GET"
        scene.require_refusal("unread", "s3:GetObject", "Grant")
        store.denied = "new PUT"
        scene.require_refusal("unwritten", "s3:PutObject", "Grant")

        store.denied = ""
        scene.run("retry", "db.unwritten", "--yes").expect(0)
        scene.await_phase("unwritten", "committed")
        scene.judge("unwritten")

        # The folder of db.unlisted has a table that was renamed.
        [metadata] = [key for key in store.keys("new/w/db/unwritten/") if key.endswith(".metadata.json")]
        renamed = metadata.replace("/unwritten/", "/unlisted/")
        store.put(renamed, store.objects[metadata].content)
        scene.add_days("unlisted", range(1))
        store.denied = "new LIST"
        scene.require_refusal("unlisted", "s3:ListBucket", "Grant")
        require(store.keys("new/w/db/unlisted") == [renamed], "Skein has written to a folder that it may not list")

        scene.run("rollback", "db.unwritten", "--yes").expect(0)
        require(any("/unwritten/metadata/999999999-" in key for key in store.keys("new/")), "the folder is not covered")

        store.denied = ""
        for table in ("unlisted", "unwritten"):
            scene.run("retry", f"db.{table}", "--yes").expect(0)
            scene.await_phase(table, "committed")
            scene.judge(table)
        require(all("/unlisted_skein_1/" in key for key in scene.published_files("unlisted")), "two tables share a folder")
        require(any("/unwritten/metadata/1000000000-" in key for key in store.keys("new/")), "the cover hides the new table")


def settings(programs: Path, folder: Path) -> None:
    # Each lake has one mistake, and the words that must name it.
    mistakes = {
        "missing": ({}, "bucket"),
        "keys": ({"aws_secret_access_key": "another-secret"}, "credentials"),
        "plain": ({"aws_allow_http": "false"}, "allow_http"),
        "untrusted": ({"aws_endpoint": sys.argv[3]}, "caFile"),
    }

    class MistakenScene(CloudScene):
        def connections(self) -> dict[str, Any]:
            connections = super().connections()
            for name, (options, _) in mistakes.items():
                storage = self.store.storage_options() | options
                catalog = f"{self.lake}/{name}.db"
                connections[name] = {"kind": "iceberg", "catalogFile": catalog, "warehouse": f"s3://{name}/w", "storage": storage}
            return connections

    with Amazon() as store, MistakenScene(programs, folder, store) as scene:
        store.regions["keys"] = store.regions["new"]
        for name, (_, named) in mistakes.items():
            scene.add_days(name, range(1))
            scene.require_failed_check(name, named)
            scene.require_refusal(name, named, named, lake=name, phase="paused" if name == "keys" else "quarantined")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="skein-cloud-") as scratch:
        {"google": google, "regions": regions, "rights": rights, "settings": settings}[sys.argv[2]](Path(sys.argv[1]), Path(scratch))
