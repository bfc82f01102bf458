"""Listings and cached metadata save requests about a published table, and hide no damage."""

from costs import require_between
from faults import overwrite, with_one_wrong_bit
from rig import require, wait_until
from scene import Scene, random_rows
from store import refusal

DIFFERS = 3


def verification_by_listing(scene: Scene) -> None:
    store = scene.store
    scene.add_days("listed", range(20))
    scene.copy("listed")
    quick = ("verify", "db.listed", "--quick")
    traffic = scene.traffic_of(*quick)
    for key in store.keys("new/w/db/listed/metadata/"):
        require(len(traffic.of("GET", below=key)) > 0, f"the verification has not read {key} from the store")
    require_between("requests for data files", len(traffic.of(below="new/w/db/listed/data/")), 0, 0, traffic)

    store.fault = lambda request: refusal(403, "AccessDenied") if request.kind == "LIST" and request.key.startswith("new") else None
    traffic = scene.traffic_of(*quick)
    require_between("the same without the right to list", len(traffic.of("HEAD", below="new/w/db/listed/data/")), 20, 20, traffic)
    store.fault = None

    # A listing that lacks a file is no proof that the file is gone.
    key = scene.published_files("listed")[7]
    store.sorted_keys.remove(key)
    scene.run(*quick).expect(0)
    del store.objects[key]
    scene.run(*quick).expect(DIFFERS)


def verification_of_large_file(scene: Scene) -> None:
    """The file is too large for one request, so it is hashed while it is decoded."""
    store = scene.store
    scene.add_file("large", random_rows(5 << 20, columns=2))
    scene.copy("large")
    [key] = scene.published_files("large")
    traffic = scene.traffic_of("verify", "db.large")
    require_between("reads of each published byte", traffic.of(below=key).read() / store.size(key), 1, 1.1, traffic)
    overwrite(store, key, with_one_wrong_bit(store.objects[key].content))
    scene.run("verify", "db.large").expect(DIFFERS)


def deleted_metadata(scene: Scene) -> None:
    """Neither a sync nor a poll takes its cached copy for the table's metadata file."""

    def copy_and_delete(table: str, every: str) -> None:
        polls = scene.metric("skein_follow_polls_total")
        scene.add_days(table, range(1))
        scene.copy(table, follow={"every": every, "settle": "1s"}, run={"attempts": 1})
        wait_until(lambda: scene.metric("skein_follow_polls_total") > polls, "the first poll")
        scene.store.remove(scene.catalog().load_table(f"db.{table}").metadata_location.removeprefix("s3://"))

    def shown(table: str) -> str:
        return scene.run("show", f"db.{table}", "-o", "json").stdout

    copy_and_delete("synced", every="366d")
    scene.run("sync", "db.synced", "--wait").expect(3)
    require("metadata.json is missing or damaged" in shown("synced"), "the sync has stopped for another reason")
    copy_and_delete("polled", every="1s")
    wait_until(lambda: "reading the published table failed" in shown("polled"), "a poll to miss the file")
