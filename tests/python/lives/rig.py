"""A real node in a folder of its own, and the command line that drives it."""

import json
import os
import socket
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

PATIENCE_SECONDS = int(os.environ.get("LIFE_PATIENCE_SECONDS", "60"))
NO_CLOUDS = Path(__file__).resolve().parents[2] / "runner/no_clouds"


class Fault(Exception):
    """Skein did or said something that the manual does not allow."""


def require(condition: object, complaint: str) -> None:
    if not condition:
        raise Fault(complaint)


def wait_until(condition: Callable[[], object], what: str) -> None:
    deadline = time.monotonic() + PATIENCE_SECONDS
    pause = 0.05
    while not condition():
        require(time.monotonic() < deadline, f"waited {PATIENCE_SECONDS} s for {what}")
        time.sleep(pause)
        pause = min(pause * 1.5, 1.0)


@dataclass(frozen=True)
class Answer:
    words: tuple[str, ...]
    code: int
    stdout: str
    stderr: str

    def __str__(self) -> str:
        return f"`skein {' '.join(self.words)}` exits with {self.code}: {' '.join((self.stderr + self.stdout).split())[:900]}"

    def expect(self, *codes: int) -> "Answer":
        require(self.code in codes, f"{self} (expected exit code {' or '.join(map(str, codes))})")
        return self

    def json(self) -> Any:
        return json.loads(self.stdout)


class Node:
    def __init__(self, programs: Path, folder: Path, granularity: str = "normal", lake: Path | None = None) -> None:
        self.programs = programs
        self.granularity = granularity
        self.folder = folder
        self.warehouse = folder / "warehouse"
        self.lake = lake or folder / "lake"
        self.warehouse.mkdir(parents=True)
        self.lake.mkdir(exist_ok=True)
        self.process: subprocess.Popen[bytes] | None = None
        self.address = ""
        self.source_settings: dict[str, str] = {}
        self.node_settings: dict[str, Any] = {}
        self.sections: dict[str, Any] = {}

    def connections(self) -> dict[str, Any]:
        return {
            "legacy": {"kind": "hive-files", "warehouse": str(self.warehouse), **self.source_settings},
            "lake": {"kind": "iceberg", "catalogFile": str(self.lake / "catalog.db"), "warehouse": str(self.lake)},
        }

    def start(self) -> None:
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", 0))
            self.address = f"127.0.0.1:{probe.getsockname()[1]}"
        connections = self.connections()
        config = self.folder / "node.yaml"
        node = {"listen": self.address, "dataDir": str(self.folder / "data"), **self.node_settings}
        config.write_text(json.dumps({"node": node, "connections": connections, **self.sections}))
        environment = os.environ | {"SKEIN_TEST_GRANULARITY": self.granularity}
        with (self.folder / "node.log").open("ab") as log:
            process = subprocess.Popen([NO_CLOUDS, self.programs / "skein-node", "--config", config], stdout=log, stderr=log, env=environment)
        self.process = process
        wait_until(lambda: process.poll() is not None or self.run("list").code == 0, "the node to answer")
        require(process.poll() is None, f"the node does not start: {(self.folder / 'node.log').read_text()[-900:]}")

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    def spawn(self, *words: str) -> subprocess.Popen[str]:
        environment = {name: value for name, value in os.environ.items() if not name.startswith("SKEIN_")} | {
            "NO_COLOR": "1",
            "SKEIN_SERVER": f"https://{self.address}",
            "SKEIN_CA_FILE": str(self.folder / "data" / "ca.pem"),
            "SKEIN_TOKEN_FILE": str(self.folder / "data" / "token"),
        }
        pipe = subprocess.PIPE
        command = [str(NO_CLOUDS), str(self.programs / "skein"), *words]
        return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=pipe, stderr=pipe, text=True, env=environment)

    def run(self, *words: str) -> Answer:
        with self.spawn(*words) as client:
            try:
                stdout, stderr = client.communicate(timeout=PATIENCE_SECONDS)
            except subprocess.TimeoutExpired:
                client.kill()
                raise Fault(f"`skein {' '.join(words)}` does not end in {PATIENCE_SECONDS} s") from None
        return Answer(words, client.returncode, stdout, stderr)

    def kill_during(self, seconds: float, *words: str) -> None:
        """Kills the node, and then the client, this long after the command began."""
        with self.spawn(*words) as client:
            time.sleep(seconds)
            self.kill()
            client.kill()
