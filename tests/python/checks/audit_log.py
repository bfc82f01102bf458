#!/usr/bin/env python3
"""Does the program in docs/operate/access.md verify the audit log? It is run as it stands there, over the vectors of the protocol.

Needs nothing but Python.
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).parents[3]
PROGRAM = re.search(r"```python\n(.*?)```", (ROOT / "docs/operate/access.md").read_text(encoding="utf-8"), re.S).group(1)
VECTORS = (ROOT / "protocol/ledger/src/audit/vectors.jsonl").read_text(encoding="utf-8").rstrip("\n").split("\n")


def run(lines: list[str]) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-X", "utf8", "-c", PROGRAM]
    return subprocess.run(command, input="\n".join(lines), capture_output=True, encoding="utf-8", check=False)


class Program(unittest.TestCase):
    def test_it_prints_the_newest_hash(self) -> None:
        result = run(VECTORS)
        self.assertEqual((result.returncode, result.stderr), (0, ""))
        self.assertEqual(result.stdout.strip(), json.loads(VECTORS[-1])["hash"])

    def test_it_notices_what_is_altered_or_left_out(self) -> None:
        for number in range(len(VECTORS) - 1):
            result = run(VECTORS[:number] + VECTORS[number + 1 :])
            self.assertIn("does not fit", result.stderr)
        for number, line in enumerate(VECTORS):
            record = json.loads(line)
            for name, value in record.items():
                altered = {**record, name: value + 1 if isinstance(value, int) else f"{value}."}
                lines = [*VECTORS[:number], json.dumps(altered), *VECTORS[number + 1 :]]
                self.assertIn("does not fit", run(lines).stderr, name)

    def test_it_notices_a_table_or_a_partition_that_is_left_out(self) -> None:
        record = json.loads(VECTORS[-1])
        for name in ["tables", "partitions"]:
            shortened = {**record, name: record[name][1:]}
            without = {key: value for key, value in record.items() if key != name}
            for altered in [shortened, without]:
                self.assertIn("does not fit", run([*VECTORS[:-1], json.dumps(altered)]).stderr, name)


if __name__ == "__main__":
    unittest.main()
