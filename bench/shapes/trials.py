"""Runs the programs in turn on one shape, and has their results examined."""

from __future__ import annotations

import json
import os
import shutil
import statistics
import tempfile
import time
from dataclasses import dataclass, field, replace
from pathlib import Path

import measure
import timeline
from definitions import COPIES, PROOFS, SHAPES

SKEIN = "skein"
EARLIER = "earlier"
DUCKDB = "duckdb"
POLARS = "polars"
SPARK = "spark"


@dataclass(frozen=True)
class Output:
    """The files that one program wrote."""

    files: int
    bytes: int
    rows: int
    agrees: bool
    query_seconds: list[float]


@dataclass
class Trial:
    """One shape at one scale. The keys are programs."""

    shape: str
    scale: float
    runs: dict[str, list[measure.FamilyCost]] = field(default_factory=dict)
    outputs: dict[str, Output] = field(default_factory=dict)
    # One for each of SKEIN's runs.
    timelines: list[timeline.Timeline] = field(default_factory=list)
    rewritten_by_spark: int = 0

    def cpu_seconds(self, program: str) -> float:
        return statistics.median(run.cpu_seconds for run in self.runs[program])

    def wall_seconds(self, program: str) -> float:
        return statistics.median(run.wall_seconds for run in self.runs[program])

    def peak_mib(self, program: str) -> float:
        return statistics.median(run.peak_bytes for run in self.runs[program]) / 2**20

    def cpu_ratio(self, program: str) -> float:
        return self.cpu_seconds(SKEIN) / self.cpu_seconds(program)

    def wall_ratio(self, program: str) -> float:
        return self.wall_seconds(SKEIN) / self.wall_seconds(program)

    def chain_share(self) -> float:
        return statistics.median(line.chain_seconds() / run.cpu_seconds for line, run in zip(self.timelines, self.runs[SKEIN]))

    def size_ratio(self) -> float:
        return self.outputs[SKEIN].bytes / self.outputs[DUCKDB].bytes

    def query_ratios(self, program: str) -> list[float]:
        return [ours / theirs for ours, theirs in zip(self.outputs[SKEIN].query_seconds, self.outputs[program].query_seconds)]


@dataclass(frozen=True)
class ShapeBench:
    python: str
    # The folders of SKEIN's programs and, if it takes part, of EARLIER's.
    builds: dict[str, Path]
    data: Path
    scratch: Path

    def script(self, name: str, *arguments: object) -> list[str]:
        return [self.python, "-B", str(Path(__file__).with_name(f"{name}.py")), *map(str, arguments)]

    def execute(self, command: list[str]) -> tuple[str, measure.FamilyCost]:
        """The last line of the command's output, and its cost."""
        log = self.scratch / "log"
        log.unlink(missing_ok=True)
        output, cost = measure.run_family(command, log, cwd=self.scratch, env=os.environ | {"SKEIN_LOG": timeline.LOG_FILTER})
        return output.rstrip().rpartition("\n")[2], cost

    def source(self, shape: str, scale: float) -> Path:
        folder = self.data / f"{scale:g}" / SHAPES[shape].table
        if not folder.exists():
            self.execute(self.script("generate", folder.parent, scale, folder.name))
        return folder

    def command(self, program: str, shape: str, source: Path, out: Path) -> list[str]:
        if program not in self.builds:
            return self.script(f"with_{program}", shape, source, out / (SKEIN if shape in PROOFS else program))
        command = [str(self.builds[program] / "skein"), "compare" if shape == "compare" else "copy", str(source), str(out / program)]
        if shape == "verify":
            command.append("--verify")
        if shape == "compare":
            command += ["--state", str(self.scratch / "compared")]
        if SHAPES[shape].rules:
            (out / "rules.json").write_text(json.dumps(SHAPES[shape].rules))
            command += ["--policy", str(out / "rules.json")]
        return command

    def run_once(self, program: str, trial: Trial, source: Path, out: Path) -> None:
        state = self.scratch / "compared" if trial.shape == "compare" else out / program / ".skein"
        stale = out / program if trial.shape in COPIES else self.scratch / "compared"
        if stale.exists():
            shutil.rmtree(stale)
        measure.settle(source)
        began = time.time()
        printed, cost = self.execute(self.command(program, trial.shape, source, out))
        trial.runs[program].append(replace(cost, cpu_seconds=float(printed)) if program == SPARK else cost)
        if program == SKEIN:
            trial.timelines.append(timeline.read(next(state.glob("*/node.log")), began, cost.wall_seconds))

    def trial(self, shape: str, scale: float, repeats: dict[str, int], *, with_queries: bool) -> Trial:
        """Runs each program as often as `repeats` says. Raises RuntimeError if one fails."""
        source = self.source(shape, scale)
        programs = [program for program in repeats if program != SPARK or SHAPES[shape].spark_clause]
        trial = Trial(shape, scale, {program: [] for program in programs})
        with tempfile.TemporaryDirectory(dir=self.scratch) as folder:
            out = Path(folder)
            if shape in PROOFS:
                for build in self.builds:
                    self.execute(self.command(build, "plain", source, out))
            # Round by round and in alternating order, so that a slow spell of the machine affects all programs.
            for number in range(max(repeats.values())):
                for program in reversed(programs) if number % 2 else programs:
                    if number < repeats[program]:
                        self.run_once(program, trial, source, out)
            if shape in COPIES:
                queried = [program for program in programs if with_queries and program != POLARS]
                printed, _ = self.execute(self.script("examine", source.name, out, *queried))
                trial.outputs = {program: Output(**found) for program, found in json.loads(printed).items()}
            if SPARK in programs:
                printed, _ = self.execute(self.script("with_spark", "rewrite", out / SKEIN, out / "rewrite"))
                trial.rewritten_by_spark = int(printed)
        return trial
