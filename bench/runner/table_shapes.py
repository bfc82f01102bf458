"""Copies tables of ordinary shapes with Skein, DuckDB and Spark, and compares cost, files and queries. peers/shapes.py has the shapes."""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import measure

STEPS = Path(__file__).resolve().parents[1] / "peers" / "shapes.py"
NAMES = ("plain", "by-month", "by-day", "by-bucket", "skewed", "sorted", "newest", "distinct", "wide", "nested", "documents")
MAX_PEAK_BYTES = 768 << 20
HEAD = [
    "| shape | files | MiB | CPU s | CPU against each peer | Skein's peak MiB | queries against on Spark's | files that Spark rewrites |",
    "|---|--:|--:|--:|--:|--:|--:|--:|",
]


@dataclass(frozen=True)
class ShapeBench:
    python: str
    skein: Path
    peers: list[str]
    data: Path
    scratch: Path
    scale: float

    def step(self, action: str, shape: str, out: Path) -> dict[str, Any]:
        command = [self.python, "-B", str(STEPS), action, shape, str(self.data), str(out), str(self.scale)]
        output, cost, _ = measure.run(command, self.scratch / "log", cwd=self.scratch)
        return {"cpu_seconds": cost.cpu_seconds, **json.loads(output.splitlines()[-1])}

    def copy(self, shape: str, out: Path) -> dict[str, Any]:
        table = self.step("generate", shape, out)
        command = [str(self.skein), "copy", table["source"], str(out / "skein")]
        if table["rules"]:
            (out / "rules.json").write_text(json.dumps(table["rules"]))
            command += ["--policy", str(out / "rules.json")]
        measure.settle(Path(table["source"]))
        process = measure.Process(command, self.scratch / "log", stdout=subprocess.DEVNULL)
        sampler = measure.Sampler(process.child.pid)
        code, cost = process.wait(measure.RUN_SECONDS)
        sampler.stop()
        if code != 0:
            raise RuntimeError(f"skein copy of {shape} ended with {code}\n{process.tail()}")
        return {"cpu_seconds": max(cost.cpu_seconds, sampler.last[1]), "peak_bytes": sampler.total_peak_bytes}

    def compare(self, shape: str) -> tuple[str, list[str]]:
        """The shape's line of the table, and its faults."""
        out = self.scratch / shape
        out.mkdir()
        results = {}
        for name in ["skein", *self.peers]:
            cost = self.copy(shape, out) if name == "skein" else self.step(name, shape, out)
            results[name] = self.step("examine", shape, out / name) | cost
        own = results["skein"]
        spark = results.get("spark") or self.step("rewrite", shape, out)
        shutil.rmtree(out)

        faults = [f"{shape}: {name} has other rows" for name in self.peers if results[name]["answers"] != own["answers"]]
        if spark["rewritten"]:
            faults.append(f"{shape}: Spark rewrites {spark['rewritten']} files")
        if own["peak_bytes"] > MAX_PEAK_BYTES:
            faults.append(f"{shape}: it takes more than {MAX_PEAK_BYTES >> 20} MiB")
        cells = [
            shape,
            " / ".join(f"{result['files']:,}" for result in results.values()),
            " / ".join(f"{result['bytes'] / 2**20:,.0f}" for result in results.values()),
            " / ".join(f"{result['cpu_seconds']:.1f}" for result in results.values()),
            " / ".join(f"{own['cpu_seconds'] / results[name]['cpu_seconds']:.2f}" for name in self.peers),
            str(own["peak_bytes"] >> 20),
            ", ".join(f"{ours / theirs:.2f}" for ours, theirs in zip(own["query_seconds"], spark.get("query_seconds", []))),
            str(spark["rewritten"]),
        ]
        return f"| {' | '.join(cells)} |", faults

    def run(self, shapes: list[str]) -> tuple[str, list[str]]:
        """The table of results, and all faults."""
        lines = [f"Scale {self.scale:g}. Cells with several figures have {' / '.join(['skein', *self.peers])}.", "", *HEAD]
        faults = []
        for shape in shapes:
            line, found = self.compare(shape)
            print(line, file=sys.stderr, flush=True)
            lines.append(line)
            faults += found
        return "\n".join(lines) + "\n", faults
