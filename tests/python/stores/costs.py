"""Limits on the requests and bytes of a copy, a round, a verification and a poll, and the report's account of them."""

from collections import Counter
from typing import Any

from rig import Fault, require, wait_until
from scene import SOURCES, Scene, random_rows
from store import Traffic

MIB = 1 << 20
BUCKETS = {"legacy": "old", "lake": "new"}
# The report also counts the bytes of listings and other XML documents, which the store's log leaves out.
XML_BYTES = 16 << 10


def require_between(what: str, found: float, least: float, most: float, traffic: Traffic) -> None:
    print(f"  {what}: {found:.4g}")
    requests = "\n".join(map(str, traffic[:100]))
    require(least <= found <= most, f"{what}: {found:g}, expected {least:g} to {most:g}. The requests were {traffic}:\n{requests}")


def reported_costs(scene: Scene, table: str) -> Counter[str]:
    report = scene.run("report", f"db.{table}", "-o", "json").expect(0).json()
    costs: Counter[str] = Counter()
    for figures in report["traffic"]["connections"]:
        connection = figures.pop("connection")
        costs.update({f"{connection} {name}": value for name, value in figures.items()})
    return costs


def logged_costs(traffic: Traffic, further_bytes: int) -> Counter[str]:
    costs: Counter[str] = Counter()
    for connection, bucket in BUCKETS.items():
        requests = traffic.of(below=bucket)
        costs[f"{connection} reads"] = len(requests.of("GET", "HEAD"))
        costs[f"{connection} writes"] = len(requests.of("PUT", "PART", "POST", "DELETE"))
        costs[f"{connection} listings"] = len(requests.of("LIST"))
        costs[f"{connection} downloadedBytes"] = requests.read() + further_bytes
        costs[f"{connection} uploadedBytes"] = requests.written() + further_bytes
    return costs


def run_and_compare_report(scene: Scene, table: str, *words: str) -> Traffic:
    """Returns the requests of the work that a command starts. The table's report must have grown by the same figures."""
    before = reported_costs(scene, table)
    scene.store.take_log()
    scene.run(*words).expect(0)
    scene.run("wait", table).expect(0)
    traffic = Traffic()
    # A report may load the table, and does not count that.
    uncertain = Traffic()

    def agrees() -> bool:
        traffic.extend(scene.store.take_log())
        reported = reported_costs(scene, table) - before
        for entry in scene.store.take_log():
            (uncertain if entry.kind == "GET" and "/metadata/" in entry.key else traffic).append(entry)
        return logged_costs(traffic, 0) <= reported <= logged_costs(Traffic(traffic + uncertain), XML_BYTES)

    # The clean-up is recorded after the publication.
    try:
        wait_until(agrees, "the report to agree with the store")
    except Fault as fault:
        raise Fault(f"{fault}:\nreported {reported_costs(scene, table) - before}\nlogged {logged_costs(traffic, 0)}") from None
    return traffic


def copy_wide_row_group(scene: Scene, table: str, memory: str, most_requests: int) -> None:
    """A decoder advances in all 30 columns together, so a cache of recently used blocks would download each of them many times."""
    scene.add_file(table, random_rows(2 * MIB, columns=30))
    scene.apply(table, [table], run={"memory": memory}, approval={"required": True})
    scene.run("wait", table).expect(3)
    traffic = scene.store.take_log()
    traffic += run_and_compare_report(scene, table, "approve", f"db.{table}", "--yes")
    scene.judge(table)
    old_bytes = scene.store.size(f"{SOURCES}/{table}/")
    new_bytes = sum(map(scene.store.size, scene.published_files(table)))
    require_between("reads of each source byte", traffic.of(below="old").read() / old_bytes, 0.99, 1.1, traffic)
    require_between("writes of each new byte", traffic.written() / new_bytes, 1, 1.1, traffic)
    require_between("reads of each new byte", traffic.of(below="new").read() / new_bytes, 1, 1.1, traffic)
    # The plan, the first batch and the validation each check that the folder is unused.
    listings = [entry for entry in traffic.of("LIST", below="new") if f"/db/{table}/" in entry.detail]
    require_between("listings of the table's folder", len(listings), 3, 3, traffic)
    require_between("requests", len(traffic), 1, most_requests, traffic)


def wide_row_group(scene: Scene) -> None:
    copy_wide_row_group(scene, "wide", "256MiB", most_requests=60)


def row_group_beyond_memory(scene: Scene) -> None:
    """The columns are downloaded in slices, which takes more requests but no more bytes."""
    copy_wide_row_group(scene, "sliced", "16MiB", most_requests=700)


def small_round(scene: Scene) -> None:
    """The table has more files than the round may make requests."""
    scene.add_days("growing", range(20))
    scene.copy("growing", follow={"every": "366d", "settle": "1s"})
    wait_until(lambda: scene.metric("skein_follow_polls_total"), "the poll that follows the publication")
    # The first round fills caches.
    scene.add_days("growing", range(20, 21))
    scene.run("sync", "db.growing", "--wait").expect(0)
    scene.add_days("growing", range(21, 22))
    traffic = run_and_compare_report(scene, "growing", "sync", "db.growing", "--wait")
    scene.judge("growing")
    new_file = scene.store.keys(f"{SOURCES}/growing/")[-1]
    require_between("source bytes for each added byte", traffic.of(below="old").read() / scene.store.size(new_file), 1, 2, traffic)
    require_between("reads of each new byte", traffic.of(below="new").read() / traffic.written(), 0, 2, traffic)
    require_between("requests", len(traffic), 1, 16, traffic)


def files_are_read_once(scene: Scene) -> None:
    """Footers, read-backs and SQL checks share one download of each small file, and no step reads the files of an earlier one."""

    def require_reads(step: str, traffic: Traffic, folder: str, keys: list[str]) -> None:
        reads = Counter(request.key for request in traffic.of("GET", below=folder))
        require(reads == Counter(keys), f"{step} has read {dict(reads)}, expected each of {keys} once")

    data = "new/w/db/checked/data/"
    rules: dict[str, Any] = {"clean": [{"dropDuplicates": "exact"}], "validate": {"checks": [{"name": "few", "sql": "count(id) < 5"}]}}
    scene.add_days("checked", range(3))
    scene.copy("checked", follow={"every": "366d", "settle": "1s"}, **rules)
    copied = scene.published_files("checked")
    require_reads("the copy", scene.store.take_log(), data, copied)

    scene.add_days("checked", range(3, 4))
    traffic = scene.traffic_of("sync", "db.checked", "--wait")
    published = scene.published_files("checked")
    require_reads("the round", traffic, data, [key for key in published if key not in copied])

    traffic = scene.traffic_of("verify", "db.checked")
    require_reads("the verification", traffic, data, published)
    require_reads("the verification", traffic, "old", scene.store.keys(f"{SOURCES}/checked/"))
    require_between("listings of a verification", len(traffic.of("LIST")), 1, 1, traffic)

    # The check fails only if the rows of the files that stay unread are counted.
    scene.add_days("checked", range(4, 5))
    scene.run("sync", "db.checked", "--wait").expect(3)
    require("CHECK_FAILED" in scene.run("show", "db.checked", "-o", "json").stdout, "the round has stopped for another reason")


def idle_poll(scene: Scene) -> None:
    """Beyond 500 partitions, a poll asks only for the 50 recent ones. One listing can show them all."""
    # Files without rows are cheaper to copy, and cost a poll the same.
    scene.add_days("daily", range(500), rows=0)
    scene.add_days("daily", range(500, 502))
    scene.copy("daily", "glue", follow={"every": "1s", "settle": "1s"})
    scene.judge("daily")
    # The first poll lists every partition.
    scene.await_polls(1)
    polls, traffic = scene.await_polls(3)
    require_between("listings for each poll", len(traffic.of("LIST")) / polls, 0.5, 4, traffic)
    require_between("reads for each poll", len(traffic.of("GET", "HEAD")) / polls, 0, 2, traffic)
    require_between("source bytes read", traffic.of(below="old").read(), 0, 0, traffic)
    require_between("bytes written", traffic.written(), 0, 0, traffic)
