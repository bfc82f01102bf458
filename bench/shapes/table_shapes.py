"""`bench/run --only shapes`: times every chosen shape, then checks file sizes at further scales."""

from __future__ import annotations

import argparse
import datetime
import json
import os
import subprocess
import sys
from dataclasses import asdict
from pathlib import Path

import page
import report
from definitions import COPIES, SHAPES
from trials import DUCKDB, EARLIER, POLARS, SKEIN, SPARK, ShapeBench

NAMES = tuple(SHAPES)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("shapes", "DuckDB always takes part, because its results are the reference.")
    group.add_argument("--earlier", type=Path, metavar="FOLDER", help="skein and skein-node of an earlier build, to measure as well")
    group.add_argument("--repeat-others", type=int, metavar="N", help="runs of polars, Spark and the earlier build (default: --repeat)")
    group.add_argument("--size-scales", type=float, nargs="+", default=[], metavar="SCALE",
                       help="further scales at which rows and file sizes are checked, after all timing")


def repeats_of(args: argparse.Namespace) -> dict[str, int]:
    others = [peer for peer in (POLARS, SPARK) if peer in args.peers.split(",")]
    if args.earlier:
        others.append(EARLIER)
    return {SKEIN: args.repeat, DUCKDB: args.repeat} | dict.fromkeys(others, args.repeat_others or args.repeat)


def command_of(args: argparse.Namespace) -> str:
    """The command that repeats the run, without local paths."""
    words = ["bench/run", *(f"--only {name}" for name in args.only or []), f"--scale {args.scale:g}"]
    words += [f"--peers {args.peers or DUCKDB}", f"--repeat {args.repeat}"]
    if args.repeat_others:
        words.append(f"--repeat-others {args.repeat_others}")
    if args.size_scales:
        words += ["--size-scales", *(f"{scale:g}" for scale in args.size_scales)]
    if args.earlier:
        words.append("--earlier FOLDER")
    return " ".join(words)


def version_of(bench: ShapeBench, program: str) -> str:
    if program in bench.builds:
        return subprocess.check_output([bench.builds[program] / "skein", "--version"], text=True).strip().removeprefix("skein ")
    package = "pyspark" if program == SPARK else program
    return subprocess.check_output([bench.python, "-c", f"from importlib.metadata import version; print(version('{package}'))"], text=True).strip()


def save(found: page.ShapeRun, path: Path) -> None:
    path.with_suffix(".json").write_text(json.dumps(asdict(found), indent=1))
    if found.timed:
        path.write_text(page.markdown(found))


def run(args: argparse.Namespace, shapes: list[str], *, python: str, programs: Path, scratch: Path, path: Path) -> list[str]:
    """Writes the page to `path` after each trial, with all measurements as JSON beside it. Returns the faults."""
    builds = {SKEIN: programs}
    if args.earlier:
        builds[EARLIER] = args.earlier.absolute()
    bench = ShapeBench(python, builds, args.cache.resolve() / "shapes", scratch)
    repeats = repeats_of(args)
    versions = {program: version_of(bench, program) for program in repeats}
    found = page.ShapeRun(command_of(args), datetime.date.today().isoformat(), report.machine()["machine"], os.getloadavg()[0], versions, repeats)
    steps = [(shape, args.scale) for shape in shapes]
    steps += [(shape, scale) for scale in args.size_scales if scale != args.scale for shape in shapes if shape in COPIES]
    for shape, scale in steps:
        try:
            if scale == args.scale:
                trial = bench.trial(shape, scale, repeats, with_queries=True)
                found.timed.append(trial)
            else:
                trial = bench.trial(shape, scale, {SKEIN: 1, DUCKDB: 1}, with_queries=False)
                found.sized.append(trial)
            size = f", {trial.size_ratio():.3f} of its bytes" if trial.outputs else ""
            print(f"{shape} at scale {scale:g}: {trial.wall_ratio(DUCKDB):.2f} of DuckDB's elapsed time{size}", file=sys.stderr)
        except RuntimeError as error:
            found.errors.append(f"`{shape}` at scale {scale:g}: {error}")
            print(found.errors[-1], file=sys.stderr)
        save(found, path)
    if found.timed:
        print(page.markdown(found))
    return page.faults(found)
