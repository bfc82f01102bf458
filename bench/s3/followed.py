"""Counts the requests of a followed Glue table with one small file for each day, from its polls to its probation."""

from __future__ import annotations

import math
import time
from pathlib import Path

from rig import wait_until
from scene import Scene, StoreWithGlue
from store import Store, Traffic

PARTITIONS = 730
QUIET_SECONDS = 1


def until_quiet(store: Store) -> Traffic:
    """The logged requests, and those that follow them without a pause."""
    count = -1
    while count != len(store.log):
        count = len(store.log)
        time.sleep(QUIET_SECONDS)
    return store.take_log()


def next_check(store: Store) -> Traffic:
    """The requests of the next poll, or of the next check during the probation."""
    until_quiet(store)
    wait_until(lambda: store.log.of("LIST", below="old"), "a listing of the source")
    return until_quiet(store)


def table_row(work: str, traffic: Traffic) -> str:
    groups = [traffic.of("LIST"), traffic.of("GET", "HEAD"), traffic.of("PUT", "PART", "POST", "DELETE")]
    return f"| {work} | {' | '.join(f'{len(group):,}' for group in groups)} |"


def run(programs: Path, scratch: Path, scale: float) -> list[str]:
    days = math.ceil(PARTITIONS * scale)
    counts: dict[str, Traffic] = {}
    with StoreWithGlue() as store, Scene(programs, scratch, store) as scene:

        def poll_every(interval: str) -> None:
            scene.copy("daily", "glue", follow={"every": interval, "settle": "1s"}, cutover={"quiet": "1s"})

        def count(work: str, *words: str) -> None:
            until_quiet(store)
            scene.run(*words).expect(0)
            counts[work] = until_quiet(store)

        scene.add_days("daily", range(days))
        poll_every("366d")
        # Only the second round counts, because the first one fills caches.
        for day in (days, days + 1):
            scene.add_days("daily", range(day, day + 1))
            count("round of one new file", "sync", "db.daily", "--wait")
        count("quick verification", "verify", "db.daily", "--quick")
        count("verification", "verify", "db.daily")
        poll_every("5s")
        # The first poll lists every partition.
        scene.await_polls(1)
        counts = {"idle poll": next_check(store)} | counts
        scene.run("cutover", "--policy", "daily", "--yes").expect(0, 3)
        scene.run("cutovers", "1", "--wait").expect(0, 3)
        scene.run("cutover", "--policy", "daily", "--confirm").expect(0)
        # The checks are more frequent until the probation is as old as the polling interval.
        time.sleep(5)
        counts["check during the probation"] = next_check(store)
        scene.judge("daily")
    return [
        f"### followed: {days:,} partitions of one file",
        "",
        "| work | LIST | GET, HEAD | PUT, DELETE |",
        "|---|--:|--:|--:|",
        *(table_row(work, traffic) for work, traffic in counts.items()),
    ]
