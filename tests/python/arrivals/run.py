"""The same files and rules must give the same rows, or the same refusal, whichever way the files arrive.

Each seed is copied as one folder, as a merge, as a series of syncs and through a widening window.

  run.py --skein target/release/skein --from 1000 --seeds 1000 --jobs 2
"""

import argparse
import json
import re
import sqlite3
import subprocess
import sys
import tempfile
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from decimal import Decimal
from functools import partial
from pathlib import Path

from drawing import Drawing
from pyiceberg.table import StaticTable

NEEDS_ATTENTION = 3


class Arrival:
    """One source and its lake."""

    def __init__(self, skein, folder, drawing, more_rules=None):
        self.skein = skein
        self.folder = folder
        self.drawing = drawing
        folder.mkdir()
        (folder / "rules.json").write_text(json.dumps(drawing.rules() | (more_rules or {})))

    def add(self, number, table="t"):
        file = self.drawing.files[number]
        file.write(self.folder / f"shop.db/{table}/dt={file.day}/part-{number}", self.drawing.kind)

    def run(self, *arguments):
        command = [self.skein, *arguments]
        answer = subprocess.run(command, cwd=self.folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=300)
        assert answer.returncode in (0, NEEDS_ATTENTION), answer.stdout
        return answer

    def copy(self, *more):
        """Copies, and approves a change of the columns if Skein asks for that."""
        copy = ("copy", "shop.db", "lake", "--policy", "rules.json", *more)
        self.answer = self.run(*copy)
        if self.answer.returncode and (asked := re.search(r"skein approve (\S+)", self.answer.stdout)):
            self.run("approve", asked[1], "--ledger", "lake", "--yes")
            self.answer = self.run(*copy)

    def outcome(self):
        """The last copy's rows, or its error code."""
        said = self.answer.stdout
        if self.answer.returncode:
            cause = r'[Cc]olumn "?[kab]\b|(compute of text|mask of b): a decimal' + ("" if self.drawing.expected() else "|rows that the filter keeps")
            assert re.search(cause, said), f"the refusal does not name its cause: {said}"
            return re.search(r"[A-Z]+_[A-Z_]+", said)[0]
        with closing(sqlite3.connect(self.folder / "lake/catalog.db")) as catalog:
            [(metadata,)] = catalog.execute("SELECT metadata_location FROM iceberg_tables")
        return sorted(StaticTable.from_metadata(metadata).scan().to_arrow().to_pylist(), key=lambda row: row["n"])


def arrive(skein, folder, drawing):
    numbers = range(len(drawing.files))
    whole = Arrival(skein, folder / "whole", drawing)
    merge = Arrival(skein, folder / "merge", drawing, {"strategy": "merge", "target": {"name": "shop.all"}})
    syncs = Arrival(skein, folder / "syncs", drawing)
    window = Arrival(skein, folder / "window", drawing)
    for number in numbers:
        whole.add(number)
        merge.add(number, f"t{number}")
        window.add(number)
        syncs.add(number)
        syncs.copy()
    whole.copy()
    merge.copy()
    for day in (1, 2):
        window.copy("--partitions", f"dt <= '{day}'")
    return {"folder": whole, "merge": merge, "syncs": syncs, "window": window}


def is_same(found, expected):
    return found == expected if isinstance(expected, str) or None in (found, expected) else Decimal(str(found)) == expected


def check(skein, seed):
    """Returns `rows`, the code of the refusal, or `FAULT`."""
    drawing = Drawing(seed)
    expected = drawing.expected()
    with tempfile.TemporaryDirectory() as folder:
        try:
            arrivals = arrive(skein, Path(folder), drawing)
            kinds = {}
            for way, arrival in arrivals.items():
                outcome = arrival.outcome()
                kinds[way] = outcome if isinstance(outcome, str) else "rows"
                if kinds[way] == "rows":
                    pairs = zip(outcome, expected)
                    is_right = all(is_same(row[name], value) for row, right in pairs for name, value in right.items())
                    assert is_right and len(outcome) == len(expected), f"{way}: {outcome}\nexpected: {expected}"
            refusals = {arrival.answer.stdout[:600] for arrival in arrivals.values() if arrival.answer.returncode}
            assert len(set(kinds.values())) == 1, "\n".join([str(kinds), *refusals])
        except AssertionError as fault:
            styles = [file.styles for file in drawing.files]
            print(f"seed {seed}: {drawing.kind} {styles} {json.dumps(drawing.rules())}\n{fault}\n", flush=True)
            return "FAULT"
    return kinds["folder"]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--skein", required=True, type=lambda path: Path(path).resolve())
    parser.add_argument("--from", dest="first", type=int, default=0)
    parser.add_argument("--seeds", type=int, default=10)
    parser.add_argument("--jobs", type=int, default=1)
    arguments = parser.parse_args()
    seeds = range(arguments.first, arguments.first + arguments.seeds)
    with ThreadPoolExecutor(arguments.jobs) as pool:
        outcomes = Counter(pool.map(partial(check, arguments.skein), seeds))
    print(json.dumps(outcomes))
    # Refusing everything would be no success.
    return int("FAULT" in outcomes or outcomes["rows"] < len(seeds) / 2)


if __name__ == "__main__":
    sys.exit(main())
