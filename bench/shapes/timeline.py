"""The timeline of one command, from its node's log, and the longest chain of its work that more cores would not shorten."""

from __future__ import annotations

import datetime
import re
from dataclasses import dataclass
from pathlib import Path

# The value of SKEIN_LOG with which a node logs the end of each job.
LOG_FILTER = "warn,skein_node_jobs::work=debug"
JOB_ENDED = re.compile(r"^(\S+) .*job ended run=(\d+) job=(\w+)(?:\D+(\d+))?.* micros=(\d+)$", re.MULTILINE)
WIDTH = 60


@dataclass(frozen=True)
class Job:
    """Times are seconds since the command's start."""

    # The batches of one stage share a name.
    step: str
    start: float
    end: float


@dataclass(frozen=True)
class Timeline:
    jobs: list[Job]
    seconds: float

    def steps(self) -> dict[str, list[Job]]:
        steps: dict[str, list[Job]] = {}
        for job in sorted(self.jobs, key=lambda job: job.start):
            steps.setdefault(job.step, []).append(job)
        return steps

    def chain_seconds(self) -> float:
        """All time but that of each stage, plus its longest batch. A job that uses threads counts as if it could not use more."""
        saved = 0.0
        for jobs in self.steps().values():
            span = max(job.end for job in jobs) - jobs[0].start
            saved += span - max(job.end - job.start for job in jobs)
        return self.seconds - saved

    def drawing(self) -> str:
        """A line for each step. Each digit is the number of its jobs that run at that time."""
        moments = [(column + 0.5) * self.seconds / WIDTH for column in range(WIDTH)]
        lines = []
        for step, jobs in self.steps().items():
            counts = [sum(job.start <= moment < job.end for job in jobs) for moment in moments]
            bar = "".join(str(min(count, 9)) if count else "." for count in counts)
            longest = max(job.end - job.start for job in jobs)
            lines.append(f"{step:<18}{bar} {len(jobs):>3}, up to {longest:.2f} s")
        return "\n".join([*lines, f"{'':<18}0{f'{self.seconds:.2f} s':>{WIDTH - 1}}"])


def read(log: Path, began: float, seconds: float) -> Timeline:
    """`began` is the command's start in seconds since 1970."""
    jobs = []
    for ended, run, kind, stage, micros in JOB_ENDED.findall(log.read_text()):
        end = datetime.datetime.fromisoformat(ended.replace("Z", "+00:00")).timestamp() - began
        step = f"run {run}, stage {stage}" if kind == "Batch" else f"run {run}, {kind.lower()}"
        jobs.append(Job(step, end - int(micros) / 1e6, end))
    if not jobs:
        raise RuntimeError(f"{log} tells of no job")
    return Timeline(jobs, seconds)
