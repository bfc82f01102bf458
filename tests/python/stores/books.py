"""Listings and cached metadata save requests about a published table, and hide no damage."""

from costs import require_between
from faults import overwrite, with_one_wrong_bit
from rig import require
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
