"""The rehearsal's result, as Markdown."""

from __future__ import annotations

from collections import Counter

import report
from nodes import FIXED_NODES, MOST_NODES
from services import LATENCY_SECONDS
from story import Outcome, Settings
from teams import PROBATION_SECONDS, QUIET_SECONDS

REQUESTS = ("LIST", "GET", "HEAD", "PUT", "POST", "DELETE", "calls")
GROUPS = {"nodes": "all nodes, with their workers", "store": "SeaweedFS, with its catalog", "metastore": "Hive Metastore",
          "proxy": "delaying proxy"}
MOST_FAILURES = 50


def table(header: list[str], rows: list[list[str]]) -> list[str]:
    return [f"| {' | '.join(cell.replace('|', '/') for cell in row)} |" for row in [header, ["---"] * len(header), *rows]] + [""]


def requests(counters: Counter[str]) -> str:
    kinds = [f"{counters[kind]:,} {kind}" for kind in REQUESTS if counters[kind]]
    total = sum(counters[kind] for kind in REQUESTS)
    return f"{total:,} ({', '.join(kinds)})" if len(kinds) > 1 else f"{total:,}"


def costs(outcome: Outcome) -> list[str]:
    store = outcome.traffic["store"]
    read = store["bytes down"] / outcome.source_bytes
    written = store["bytes up"] / outcome.source_bytes
    figures = [
        ["elapsed, from the first policy to retirement", f"{sum(outcome.step_seconds.values()):,.0f} s"],
        *([f"of that, {step}", f"{seconds:,.0f} s"] for step, seconds in outcome.step_seconds.items()),
        *([f"writers of {team} stopped", f"{seconds:,.0f} s"] for team, seconds in outcome.stopped_seconds.items()),
        *([f"requests to the {service}", requests(counters)] for service, counters in outcome.traffic.items()),
        ["bytes moved for each byte of data", f"{read + written:.2f} ({read:.2f} from the store, {written:.2f} to it)"],
        ["rows that pyiceberg read", f"{outcome.rows:,}"],
        ["hosts started", f"{outcome.hosts} ({FIXED_NODES} by hand, and at most {MOST_NODES} at once; the scaler never reuses one)"],
    ]
    usage = [[GROUPS[group], f"{used.cpu_seconds:,.0f} s", f"{used.peak_bytes >> 20:,} MiB"] for group, used in outcome.usage.items()]
    return ["## Cost", "", *table(["", "result"], figures), *table(["processes", "CPU", "peak memory"], usage)]


def render(settings: Settings, outcome: Outcome) -> str:
    machine = report.machine()
    programs = "from its package" if settings.is_packaged else "not packaged"
    lines = [
        "# A rehearsal", "",
        f"`bench/rehearsal/run`, one run of Skein {outcome.version}, {programs}. Load before: {outcome.load_before:.2f}.",
        f"**All hosts and services shared one machine: {machine['machine']}**, with kernel {machine['kernel']}.",
        f"The {outcome.tables:,} tables have {outcome.source_bytes / 1e9:.2f} GB.",
        f"Each request is delayed by {LATENCY_SECONDS * 1000:.0f} ms, and the store is away for {settings.outage_seconds} s.",
        f"The quiet time is {QUIET_SECONDS} s, and the probation {PROBATION_SECONDS} s.", "",
    ]
    if outcome.failures:
        lines += [f"## Failed checks: {len(outcome.failures):,}", "", "```text", *outcome.failures[:MOST_FAILURES], "```", ""]
    else:
        lines += ["Every table is retired and has the right rows, the sources are unchanged, and the status named each fault.", ""]
    if outcome.traffic:
        lines += costs(outcome)
    faults = [[fault.what, f"{fault.published_before:,}",
               "never" if fault.named_after_seconds is None else f"{fault.named_after_seconds:.0f} s",
               fault.line] for fault in outcome.faults]
    header = ["fault", "tables published before", "named after", "`skein status`"]
    lines += ["## Faults", "", *table(header, faults)]
    counts = Counter(act.purpose.value for act in outcome.acts)
    lines += ["## What people did", "", ", ".join(f"{purpose}: {count}" for purpose, count in counts.items()) + ".", ""]
    lines += table(["person", "purpose", "command"], [[act.person, act.purpose.value, act.command] for act in outcome.acts])
    return "\n".join(lines)
