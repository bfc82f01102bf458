"""The requests and ledger entries for which the writers of a cut-over wait."""

from concurrent.futures import ThreadPoolExecutor
from typing import Any

from costs import require_between
from rig import require, wait_until
from scene import Scene

ENTRIES = "skein_ledger_proposals_total"
CHECKS = {"checks": [{"name": "ids", "sql": "count_if(id is null) = 0"}]}


def verify_for_cutover(scene: Scene, table: str, quiet_seconds: int) -> None:
    scene.add_days(table, range(3))
    scene.copy(table, follow={"every": "366d", "settle": "1s"}, cutover={"quiet": f"{quiet_seconds}s"}, validate=CHECKS)
    wait_until(lambda: scene.metric("skein_follow_polls_total"), "the poll that follows the publication")
    scene.run("cutover", "--policy", table, "--yes").expect(0, 3)
    scene.run("cutovers", "1", "--wait").expect(0, 3)


def unchanged_cutover(scene: Scene) -> None:
    """The source is listed at each end of the quiet time, and one listing shows that the data files are unchanged."""
    verify_for_cutover(scene, "unchanged", quiet_seconds=4)
    entries_before = scene.metric(ENTRIES)
    traffic = scene.traffic_of("cutover", "--policy", "unchanged", "--confirm")
    entries = scene.metric(ENTRIES) - entries_before
    scene.judge("unchanged")
    # The probation may have begun its first check before the command has returned.
    tagged = max(position for position, entry in enumerate(traffic) if entry.kind == "PUT")
    del traffic[tagged:]
    require_between("requests to the source", len(traffic.of(below="old")), 2, 2, traffic)
    require_between("requests for data files", len(traffic.of("GET", "HEAD", below="new/w/db/unchanged/data/")), 0, 0, traffic)
    require_between("requests", len(traffic), 3, 10, traffic)
    # The sync's request and five steps, and the start and the end of the sync, the final proof and the hand-over.
    require_between("ledger entries", entries, 1, 12, traffic)


def write_in_quiet_time(scene: Scene) -> None:
    """The quiet time is too short for a poll, so the final proof must find the write."""
    verify_for_cutover(scene, "written", quiet_seconds=5)

    def shown() -> Any:
        return scene.run("cutovers", "1", "-o", "json").json()

    with ThreadPoolExecutor() as pool:
        confirmation = pool.submit(scene.run, "cutover", "--policy", "written", "--confirm")
        wait_until(lambda: shown()["step"] == "quiet", "the quiet time")
        scene.add_days("written", range(3, 4))
        confirmation.result().expect(0)
    require(shown()["waitedMillis"] >= 10_000, "the quiet time has not begun again")
    scene.judge("written")
