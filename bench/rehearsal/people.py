"""The people at the office. They have only the command line and their tokens, and everything that they change is recorded."""

from __future__ import annotations

import json
import subprocess
from dataclasses import dataclass
from enum import Enum
from pathlib import Path

from documents import Json
from network import ENVIRONMENT, Host
from nodes import DATA
from waiting import Stuck, say

SERVERS = "https://skein-1:7400,https://skein-2:7400,https://skein-3:7400"
# The script polls where people would get a message. It asks the node that nothing happens to.
WATCHED_SERVER = "https://skein-2:7400"
WATCHER = "monitor"
READ_SECONDS = 120


class Purpose(Enum):
    """The only reasons for which a person may act. A retry, a resume or the removal of a node has none of them."""

    SET_UP = "set-up"
    APPROVAL = "approval"
    CUT_OVER = "cut-over"
    WRONG_CONFIGURATION = "wrong configuration"
    LATE_WRITE = "late write"
    RETIREMENT = "retirement"


@dataclass(frozen=True)
class Act:
    person: str
    purpose: Purpose
    command: str


class People:
    def __init__(self, folder: Path, programs: Path, patience_seconds: float) -> None:
        self.folder = folder
        self.programs = programs
        self.patience_seconds = patience_seconds
        self.acts: list[Act] = []
        folder.mkdir()

    def record(self, person: str, purpose: Purpose, command: str) -> None:
        say(f"{person}: {command}")
        self.acts.append(Act(person, purpose, command))

    def execute(self, command: list[str], environment: dict[str, str], seconds: float) -> subprocess.CompletedProcess[str]:
        try:
            return subprocess.run(command, cwd=self.folder, env=ENVIRONMENT | environment, stdin=subprocess.DEVNULL, capture_output=True,
                                  text=True, timeout=seconds)
        except subprocess.TimeoutExpired:
            raise Stuck(f"`{' '.join(command)}` has not ended in {seconds:.0f} s.") from None

    def attempt(self, person: str, *words: str) -> subprocess.CompletedProcess[str]:
        is_watcher = person == WATCHER
        access = {"SKEIN_SERVER": WATCHED_SERVER if is_watcher else SERVERS, "SKEIN_CA_FILE": "ca.pem",
                  "SKEIN_TOKEN_FILE": f"{person}.token", "COLUMNS": "1000"}
        ended = self.execute([str(self.programs / "skein"), *words], access, READ_SECONDS if is_watcher else self.patience_seconds)
        if not is_watcher:
            with (self.folder / "transcript.log").open("a") as transcript:
                transcript.write(f"{person}$ skein {' '.join(words)}\n{ended.stdout}{ended.stderr}exit code {ended.returncode}\n\n")
        return ended

    def act(self, person: str, purpose: Purpose, *words: str, code: int = 0) -> str:
        self.record(person, purpose, f"skein {' '.join(words)}")
        return output(self.attempt(person, *words), code)

    def administer(self, host: Host, *words: str) -> str:
        """Runs a command of the set-up on a host, with the administrator's token that is stored there."""
        self.record("admin", Purpose.SET_UP, f"skein {' '.join(words)}")
        return output(self.on_host(host, *words))

    def on_host(self, host: Host, *words: str) -> subprocess.CompletedProcess[str]:
        access = {"SKEIN_SERVER": f"https://{host.name}:7400", "SKEIN_TOKEN_FILE": f"{DATA}/token"}
        return self.execute([*host.enter, "skein", *words], access, READ_SECONDS)

    def read(self, *words: str) -> Json:
        document: Json = json.loads(output(self.attempt(WATCHER, *words, "-o", "json")))
        return document

    def screen(self, *words: str) -> str:
        ended = self.attempt(WATCHER, *words)
        return ended.stdout + ended.stderr


def output(ended: subprocess.CompletedProcess[str], code: int = 0) -> str:
    if ended.returncode != code:
        said = ended.stdout[:3000] + ended.stderr[-3000:]
        raise Stuck(f"`{' '.join(ended.args)}` ended with {ended.returncode} instead of {code}:\n{said}")
    return ended.stdout
