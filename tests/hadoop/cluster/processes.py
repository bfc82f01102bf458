"""Child processes that end with this one, however it ends."""

from __future__ import annotations

import ctypes
import json
import os
import random
import signal
import socket
import subprocess
from pathlib import Path
from typing import Any

PR_SET_PDEATHSIG = 1
# Below the ports that Linux gives to outgoing connections, so that a stopped name node finds its own still free.
PORTS = iter(random.sample(range(20_000, 32_000), 1_000))
# Hadoop, Hive and Spark look into Java's own classes.
OPENED = [
    "java.security.jgss/sun.security.krb5",
    *(f"java.base/java.{name}" for name in ("io", "lang", "lang.invoke", "lang.reflect", "net", "nio", "util", "util.concurrent")),
    *(f"java.base/sun.{name}" for name in ("nio.ch", "nio.cs", "security.action", "util.calendar")),
]


def free_port() -> int:
    for port in PORTS:
        with socket.socket() as tried:
            try:
                tried.bind(("127.0.0.1", port))
            except OSError:
                continue
            return port
    raise RuntimeError("no port is free")


def ends_with_us() -> None:
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)


class Processes:
    """The processes of one cluster, which share a folder."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.children: list[subprocess.Popen[str]] = []
        # The settings and the tickets of whoever runs the tests must not reach the cluster.
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith(("KRB5", "HADOOP", "HIVE", "SPARK"))}
        self.environment |= {
            "KRB5_CONFIG": f"{folder}/conf/krb5.conf",
            "KRB5_KDC_PROFILE": f"{folder}/kdc.conf",
            "KRB5CCNAME": f"FILE:{folder}/no-tickets",
            "SPARK_LOCAL_IP": "127.0.0.1",
        }
        # A process of its own removes the folder, because this one may be ended by SIGKILL.
        self.sweeper = subprocess.Popen(
            ["sh", "-c", 'read -r _; rm -rf "$0" || { sleep 2; rm -rf "$0"; }', folder],
            stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True,
        )

    def run(self, *command: str, lines: str = "") -> None:
        done = subprocess.run(command, input=lines, capture_output=True, text=True, cwd=self.folder, env=self.environment)
        if done.returncode:
            raise RuntimeError(f"{command[0]} failed: {done.stderr}")

    def start(self, name: str, *command: str) -> subprocess.Popen[str]:
        with (self.folder / f"{name}.log").open("a") as log:
            child = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True,
                cwd=self.folder, env=self.environment, preexec_fn=ends_with_us,
            )
        self.children.append(child)
        return child

    def failure(self, name: str) -> RuntimeError:
        return RuntimeError(f"{name} has ended:\n" + (self.folder / f"{name}.log").read_text(errors="replace")[-6000:])

    def close(self) -> None:
        for child in self.children:
            child.kill()
            child.wait()
        self.sweeper.communicate()


class Java:
    """A JVM that answers as Commands.java describes. It starts in the background; the first question waits for it."""

    def __init__(self, processes: Processes, main: str, classes: str, *flags: str) -> None:
        self.processes = processes
        self.name = main.lower()
        folder = processes.folder
        self.child = processes.start(
            self.name, "java", "-Xmx1g", "-Xmn128m", "-XX:+UseSerialGC", "-XX:-UsePerfData",
            "-XX:TieredStopAtLevel=1", *(f"--add-opens={package}=ALL-UNNAMED" for package in OPENED),
            "-Duser.timezone=UTC", f"-Djava.io.tmpdir={folder}/tmp", "-Djava.net.preferIPv4Stack=true",
            f"-Djava.security.krb5.conf={folder}/conf/krb5.conf", f"-Dlog4j2.configurationFile={Path(__file__).parent}/log4j2.properties",
            *flags, "-cp", classes, main,
        )

    def ask(self, *words: str) -> dict[str, Any]:
        assert self.child.stdin and self.child.stdout
        try:
            print(json.dumps(words), file=self.child.stdin, flush=True)
        except BrokenPipeError:
            raise self.processes.failure(self.name) from None
        line = self.child.stdout.readline()
        if not line:
            raise self.processes.failure(self.name)
        answer: dict[str, Any] = json.loads(line)
        if "error" in answer:
            raise RuntimeError(answer["error"])
        return answer
