"""Limits on the requests for a source that has more objects than one listing shows."""

import json

from costs import require_between
from rig import require, wait_until
from scene import DAY_SECONDS, SOURCES, Scene
from store import Request


def add_checksum_files(scene: Scene, for_each_file: int) -> None:
    """They lengthen the listing, and cost the copy nothing."""
    for key in scene.rows:
        for number in range(for_each_file):
            scene.store.put(f"{key.rpartition('/')[0]}/.{number}.parquet.crc", b"crc", DAY_SECONDS)


def recent_partitions(scene: Scene) -> None:
    """A poll takes the first keys, the keys after the partitions, and one range of partitions."""
    scene.add_days("daily", range(501))
    add_checksum_files(scene, 5)
    scene.copy("daily", "glue", follow={"every": "1s", "settle": "1s"}, target={"connection": "lake", "partitioning": "none"})
    scene.await_polls(1)
    polls, traffic = scene.await_polls(3)
    require_between("listings for each poll", len(traffic.of("LIST", below="old")) / polls, 1, 4, traffic)
    scene.add_days("daily", range(501, 504))
    scene.run("sync", "db.daily", "--wait").expect(0)
    scene.judge("daily")


def verification_and_probation(scene: Scene) -> None:
    """The table has a side file, which the probation must open although its listing takes several requests."""
    files = 100
    scene.add_days("export", range(files))
    add_checksum_files(scene, 10)
    manifest = f"{SOURCES}/export/manifest"
    scene.store.put(manifest, json.dumps({"entries": [{"url": f"s3://{key}"} for key in scene.rows]}).encode(), DAY_SECONDS)
    scene.copy("export", cutover={"quiet": "1s"}, target={"connection": "lake", "partitioning": "none"})
    verification = scene.traffic_of("verify", "db.export")

    scene.run("cutover", "--policy", "export", "--yes")
    scene.run("cutovers", "1", "--wait")
    scene.run("cutover", "--policy", "export", "--confirm").expect(0)
    scene.store.take_log()
    # A check opens the side file once, so the listings between two such requests are those of one check.
    wait_until(lambda: len(scene.store.log.of("GET", below=manifest)) >= 2, "two checks of the probation")
    traffic = scene.store.take_log().of(below="old")
    first, second, *_ = (position for position, entry in enumerate(traffic) if entry.key == manifest)
    require_between("listings of a check", sum(entry.kind == "LIST" for entry in traffic[first:second]), 2, 8, traffic)
    require("on probation cannot be" not in (scene.folder / "node.log").read_text(), "a check of the probation has failed")
    reads = len(verification.of("GET", "HEAD", below="old"))
    require_between("source reads of a verification", reads, files, files + 2, verification)


def doubled_slashes(scene: Scene) -> None:
    """Hidden keys with `//` are omissions, also in a table whose listing would be split. A data file with `//` stops its table."""
    scene.add_days("large", range(4))
    add_checksum_files(scene, 300)
    scene.add_days("small", range(2))
    hidden = ("/_old.parquet", "dt=2020-01-01//.older.parquet")
    for table in ("small", "large"):
        for path in (*hidden, "/_SUCCESS"):
            scene.store.put(f"{SOURCES}/{table}/{path}", b"bytes", DAY_SECONDS)
        scene.store.put(f"{SOURCES}/{table}/dt=2020-01-02//", b"", DAY_SECONDS)
        scene.copy(table)
        scene.judge(table)
        report = scene.run("report", f"db.{table}", "-o", "json").expect(0).stdout
        for path in hidden:
            require(f'"{path}"' in report, f"the report of db.{table} does not list {path}")
        require("_SUCCESS" not in report, "a known marker is listed as an omission")

    key = f"{SOURCES}/refused//0.parquet"
    scene.store.put(key, b"bytes", DAY_SECONDS)
    scene.apply("refused", ["refused"])
    scene.run("wait", "refused").expect(3)
    shown = scene.run("show", "db.refused", "-o", "json")
    require(key in shown.stdout, f"the key is not named: {shown}")


def late_file_during_retirement(scene: Scene) -> None:
    """A file arrives while the new table is read, or while a side file of the source is opened."""
    store = scene.store
    scene.add_days("retired", range(1))
    [source] = scene.rows
    manifest = f"{SOURCES}/retired/manifest"
    store.put(manifest, json.dumps({"entries": [{"url": f"s3://{source}"}]}).encode(), DAY_SECONDS)
    scene.copy("retired", cutover={"quiet": "1s"})
    scene.run("cutover", "--policy", "retired", "--yes")
    scene.run("cutovers", "1", "--wait")
    scene.run("cutover", "--policy", "retired", "--confirm").expect(0)
    late = source.replace("0.parquet", "late.parquet")

    def retire_with_write_at(trigger: str) -> None:
        def write(request: Request) -> None:
            if request.kind == "GET" and request.key == trigger:
                store.put(late, store.objects[source].content)

        store.fault = write
        answer = scene.run("retire", "db.retired", "--dry-run", "-o", "json")
        store.fault = None
        require(late in store.objects, f"{trigger} was not read")
        require("late.parquet" in answer.stdout, f"a file that arrived while {trigger} was read is missed: {answer}")
        store.remove(late)

    retire_with_write_at(scene.published_files("retired")[0])
    retire_with_write_at(manifest)
