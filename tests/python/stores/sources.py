"""Limits on the requests for a source that has more objects than one listing shows."""

import json

from costs import require_between
from rig import require, wait_until
from scene import DAY_SECONDS, SOURCES, Scene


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
    require_between("source reads of a verification", reads, files, files + 40, verification)
