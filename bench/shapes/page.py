"""Judges the trials of one run, and writes them as a page."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field

from definitions import SHAPES
from trials import DUCKDB, EARLIER, POLARS, SKEIN, SPARK, Trial

MAX_SIZE_RATIO = 1.03
MAX_PEAK_MIB = 768
# Memory and query times vary between runs, so the summary names only increases above this factor.
NOISE = 1.1
LABELS = {SKEIN: "Skein", DUCKDB: "DuckDB", POLARS: "polars", SPARK: "Spark", EARLIER: "earlier build"}


@dataclass
class ShapeRun:
    """All that the page is made from."""

    command: str
    date: str
    machine: str
    load: float
    versions: dict[str, str]
    repeats: dict[str, int]
    timed: list[Trial] = field(default_factory=list)
    # Trials at further scales, whose times are not shown.
    sized: list[Trial] = field(default_factory=list)
    errors: list[str] = field(default_factory=list)


def faults(run: ShapeRun) -> list[str]:
    """The findings that fail a run. None of them depends on the machine's load."""
    found = list(run.errors)
    for trial in run.timed + run.sized:
        subject = f"`{trial.shape}` at scale {trial.scale:g}"
        for program, output in trial.outputs.items():
            if not output.agrees:
                found.append(f"{subject}: the rows of {LABELS[program]} and DuckDB differ.")
        if trial.outputs and trial.size_ratio() > MAX_SIZE_RATIO:
            found.append(f"{subject}: Skein's files are {100 * (trial.size_ratio() - 1):.1f} % larger than DuckDB's.")
        if any(cost.peak_bytes > MAX_PEAK_MIB << 20 for cost in trial.runs[SKEIN]):
            found.append(f"{subject}: Skein took more than {MAX_PEAK_MIB} MiB.")
        if trial.rewritten_by_spark:
            found.append(f"{subject}: Spark's `rewrite_data_files` rewrote {trial.rewritten_by_spark} of Skein's files.")
    return found


def table(head: list[str], rows: list[list[str]]) -> str:
    lines = [head, ["---"] + ["--:"] * (len(head) - 1), *rows]
    return "\n".join(f"| {' | '.join(cells)} |" for cells in lines)


def cells(trial: Trial, programs: list[str], figure: Callable[[str], float], digits: int) -> list[str]:
    return [f"{figure(program):,.{digits}f}" if program in trial.runs else "–" for program in programs]


def names(trials: list[Trial]) -> str:
    return ", ".join(f"`{trial.shape}`" for trial in trials) or "none"


def meets_goal(trial: Trial) -> bool:
    return trial.wall_ratio(DUCKDB) <= SHAPES[trial.shape].goal


def summary(run: ShapeRun) -> str:
    lines = []
    for peer in (DUCKDB, POLARS):
        if peer in run.repeats:
            cheaper = sum(trial.cpu_ratio(peer) < 1 for trial in run.timed)
            sooner = sum(trial.wall_ratio(peer) < 1 for trial in run.timed)
            lines.append(f"Of {len(run.timed)} shapes, Skein finished before {LABELS[peer]} in {sooner}, and took less CPU time in {cheaper}.")
    lines.append(f"Shapes that missed their goal for elapsed time: {names([trial for trial in run.timed if not meets_goal(trial)])}.")
    if EARLIER in run.repeats:
        larger = [trial for trial in run.timed if trial.peak_mib(SKEIN) > NOISE * trial.peak_mib(EARLIER)]
        slower = [trial for trial in run.timed if trial.outputs and max(trial.query_ratios(EARLIER)) > NOISE]
        margin = f"{100 * (NOISE - 1):.0f} %"
        lines.append(f"Shapes that took over {margin} more memory than with the earlier build: {names(larger)}.")
        lines.append(f"Shapes with a query over {margin} slower than on the earlier build's files: {names(slower)}.")
    failed = [f"**Failed:** {fault}" for fault in faults(run)]
    passed = f"All results had the right rows, and Skein kept within the limit for file sizes and within {MAX_PEAK_MIB} MiB of memory."
    return "\n".join(f"* {line}" for line in lines + (failed or [passed]))


def elapsed_section(run: ShapeRun) -> list[str]:
    programs = list(run.repeats)
    others = [program for program in programs if program not in (SKEIN, DUCKDB)]
    head = ["shape", *(f"{LABELS[program]}, s" for program in programs), "Skein ÷ DuckDB", "range", "goal"]
    head += [f"Skein ÷ {LABELS[program]}" for program in others]
    rows = []
    for trial in run.timed:
        ratios = [ours.wall_seconds / theirs.wall_seconds for ours, theirs in zip(trial.runs[SKEIN], trial.runs[DUCKDB])]
        rows.append([
            trial.shape,
            *cells(trial, programs, trial.wall_seconds, 2),
            f"**{trial.wall_ratio(DUCKDB):.2f}**",
            f"{min(ratios):.2f} to {max(ratios):.2f}",
            f"{SHAPES[trial.shape].goal:g}, {'met' if meets_goal(trial) else 'missed'}",
            *cells(trial, others, trial.wall_ratio, 2),
        ])
    return [
        "## Elapsed time",
        "A ratio below 1 means that Skein finished first. The range gives the lowest and the highest ratio to DuckDB in a single round.",
        table(head, rows),
    ]


def cost_section(run: ShapeRun) -> list[str]:
    programs = list(run.repeats)
    head = ["shape", *(f"{LABELS[program]}, {unit}" for unit in ("s", "MiB") for program in programs)]
    rows = [[trial.shape, *cells(trial, programs, trial.cpu_seconds, 2), *cells(trial, programs, trial.peak_mib, 0)] for trial in run.timed]
    return [
        "## CPU time and memory",
        "CPU time is the user and system time of all of a program's processes. Memory is their peak resident memory together, sampled ten\n"
        "times a second.",
        table(head, rows),
    ]


def timeline_section(run: ShapeRun) -> list[str]:
    parts = [
        "## Timelines",
        "Each line is a step of Skein's last run, from the command's start to its end. A digit counts the step's jobs that run at that time.\n"
        "The *chain* is the time outside of stages, plus the longest batch of each stage. It is given as a share of the CPU time.",
    ]
    for trial in run.timed:
        parts += [f"`{trial.shape}` has a chain of {100 * trial.chain_share():.0f} %.", f"```text\n{trial.timelines[-1].drawing()}\n```"]
    return parts


def size_section(run: ShapeRun, copies: list[Trial]) -> list[str]:
    ratios = {(trial.shape, trial.scale): f"{trial.size_ratio():.3f}" for trial in copies + run.sized}
    scales = sorted({scale for _, scale in ratios})
    head = ["shape", "rows", "Skein's files", *(f"{LABELS[program]}, MiB" for program in run.repeats)]
    head += [f"Skein ÷ DuckDB at scale {scale:g}" for scale in scales]
    rows = []
    for trial in copies:
        ours = trial.outputs[SKEIN]
        sizes = [f"{trial.outputs[program].bytes / 2**20:.1f}" if program in trial.outputs else "–" for program in run.repeats]
        rows.append([trial.shape, f"{ours.rows:,}", f"{ours.files:,}", *sizes, *(ratios.get((trial.shape, scale), "–") for scale in scales)])
    return ["## File sizes", f"Skein's data files may be at most {MAX_SIZE_RATIO:g} times as large as DuckDB's.", table(head, rows)]


def query_section(run: ShapeRun, copies: list[Trial]) -> list[str]:
    others = [program for program in run.repeats if program not in (SKEIN, POLARS)]
    rows = []
    for trial in copies:
        row = [trial.shape, " / ".join(f"{1000 * seconds:,.0f}" for seconds in trial.outputs[SKEIN].query_seconds)]
        for program in others:
            row.append(" / ".join(f"{ratio:.2f}" for ratio in trial.query_ratios(program)) if program in trial.outputs else "–")
        rows.append(row)
    return [
        "## Queries on the result",
        "DuckDB runs three queries on the written files: a look-up, a range filter and an aggregate over all rows. Each cell lists\n"
        "them in that order. A query's time is the least CPU time of three or more runs on one thread. A ratio below 1 means that the query was faster\n"
        "on Skein's files than on the other program's.",
        table(["shape", "on Skein's files, ms", *(f"Skein ÷ {LABELS[program]}" for program in others)], rows),
    ]


def method_section(run: ShapeRun) -> list[str]:
    return [
        "## The shapes",
        "\n".join(f"* `{trial.shape}`: {SHAPES[trial.shape].description}." for trial in run.timed),
        "## How this was measured",
        f"```sh\n{run.command}\n```",
        f"The run began on {run.date}, at a load average of {run.load:.2f}. The programs took turns, and times and memory are the medians\n"
        "of their runs. [The method](../README.md#shapes) has the details.",
        table(["program", "version", "runs"], [[LABELS[program], run.versions[program], str(count)] for program, count in run.repeats.items()]),
    ]


def markdown(run: ShapeRun) -> str:
    """The page of a run that has at least one timed trial."""
    parts = [
        "# The cost of a copy",
        "Skein hashes every row, writes an Iceberg table, and reads its files back. DuckDB and polars write the same rows as plain Parquet\n"
        "with zstd at level 3, and check nothing. In `compare` and `verify`, they only sum the row hashes of the source and of Skein's copy.",
        "A [shape](#the-shapes) is a source table and the work to do with it. All figures come from one run of the benchmark\n"
        f"({run.machine}), at scale {run.timed[0].scale:g} unless a column names another.",
        summary(run),
        *elapsed_section(run),
        *cost_section(run),
        *timeline_section(run),
    ]
    copies = [trial for trial in run.timed if trial.outputs]
    if copies:
        parts += size_section(run, copies) + query_section(run, copies)
    return "\n\n".join(parts + method_section(run)) + "\n"
