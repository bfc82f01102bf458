"""Samples the CPU time and the memory of groups of processes, with their descendants."""

from __future__ import annotations

import os
import threading
from collections import Counter
from dataclasses import dataclass

import measure

SAMPLE_SECONDS = 2


@dataclass(frozen=True)
class Usage:
    cpu_seconds: float
    peak_bytes: int


def ticks(pid: int) -> int:
    """Includes the children that the process has waited for."""
    return sum(int(field) for field in measure.read_proc(f"{pid}/stat").rpartition(b")")[2].split()[11:15])


class Meter:
    def __init__(self) -> None:
        self.groups: dict[int, str] = {}
        self.ticks: Counter[int] = Counter()
        self.ticks_before: Counter[int] = Counter()
        self.peaks: Counter[str] = Counter()
        self.lock = threading.Lock()
        self.is_stopped = threading.Event()

    def watch(self, group: str, pid: int) -> None:
        with self.lock:
            self.groups[pid] = group

    def sample(self) -> None:
        with self.lock:
            members: dict[str, list[int]] = {}
            for root, group in self.groups.items():
                try:
                    family = measure.family(root)
                    self.ticks[root] = max(self.ticks[root], sum(map(ticks, family)))
                except (FileNotFoundError, ProcessLookupError):
                    # A process or a thread has ended. The family's last sample stands until the next.
                    continue
                members.setdefault(group, []).extend(family)
            for group, pids in members.items():
                self.peaks[group] = max(self.peaks[group], measure.resident_bytes(pids))

    def run(self) -> None:
        while not self.is_stopped.wait(SAMPLE_SECONDS):
            self.sample()

    def start(self) -> None:
        self.sample()
        self.ticks_before = self.ticks.copy()
        threading.Thread(target=self.run, daemon=True).start()

    def stop(self) -> dict[str, Usage]:
        self.is_stopped.set()
        self.sample()
        used: Counter[str] = Counter()
        with self.lock:
            for root, group in self.groups.items():
                used[group] += self.ticks[root] - self.ticks_before[root]
        return {group: Usage(total / os.sysconf("SC_CLK_TCK"), self.peaks[group]) for group, total in used.items()}
