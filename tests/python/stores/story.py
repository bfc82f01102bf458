"""Counts what a real node asks of an object store, and shows that the store's faults cause no wrong row."""

import argparse
import sys
import tempfile
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[1] / "lives"))

from archive import archived_after_the_copy, archived_before_the_copy, archived_without_proof  # noqa: E402
from books import deleted_metadata, verification_by_listing, verification_of_large_file  # noqa: E402
from catalog_rules import encrypted_writes, nested_namespace, refused_location, removed_metadata_files  # noqa: E402
from costs import files_are_read_once, idle_poll, row_group_beyond_memory, small_round, wide_row_group  # noqa: E402
from cutovers import unchanged_cutover, write_in_quiet_time  # noqa: E402
from faults import faulty_store  # noqa: E402
from placed import placed_copy_and_round, replaced_reservation  # noqa: E402
from retirement import retirement  # noqa: E402
from rig import Fault  # noqa: E402
from scene import Scene, StoreWithGlue  # noqa: E402
from sources import doubled_slashes, late_file_during_retirement, recent_partitions, verification_and_probation  # noqa: E402

PARTS = {part.__name__: part for part in (wide_row_group, row_group_beyond_memory, small_round, files_are_read_once, idle_poll, faulty_store)}
PARTS |= {part.__name__: part for part in (verification_by_listing, verification_of_large_file, deleted_metadata)}
PARTS |= {part.__name__: part for part in (recent_partitions, verification_and_probation, doubled_slashes, late_file_during_retirement)}
PARTS |= {part.__name__: part for part in (unchanged_cutover, write_in_quiet_time, retirement)}
PARTS |= {part.__name__: part for part in (placed_copy_and_round, replaced_reservation)}
PARTS |= {part.__name__: part for part in (archived_after_the_copy, archived_before_the_copy, archived_without_proof)}
PARTS |= {part.__name__: part for part in (refused_location, encrypted_writes, removed_metadata_files, nested_namespace)}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--programs", type=Path, required=True, help="the folder with skein and skein-node")
    parser.add_argument("--only", nargs="+", choices=PARTS, default=list(PARTS))
    options = parser.parse_args()
    has_failed = False
    for name in options.only:
        print(name, flush=True)
        # Each part has its own node and store, so that it counts no request of another part.
        with (
            tempfile.TemporaryDirectory(prefix="skein-store-") as folder,
            StoreWithGlue() as store,
            Scene(options.programs.resolve(), Path(folder), store) as scene,
        ):
            try:
                PARTS[name](scene)
            except Fault as fault:
                has_failed = True
                print(f"FAILED: {fault}\nThe node's log ends with:\n{(scene.folder / 'node.log').read_text()[-3000:]}")
    return int(has_failed)


if __name__ == "__main__":
    sys.exit(main())
