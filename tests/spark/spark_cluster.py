"""A Hive Metastore and Spark's Thrift server with two executor processes, on the loopback interface. See README.md."""

import argparse
import fcntl
import hashlib
import json
import os
import shutil
import socket
import subprocess
import sys
import sysconfig
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from typing import Any

import psutil
from processes import Java, Processes, free_port

HERE = Path(__file__).resolve().parent
SPARK_JARS = Path(sysconfig.get_path("purelib"), "pyspark/jars")
SERDE = "ROW FORMAT SERDE 'com.example.Base64SerDe' STORED AS TEXTFILE"
EXECUTORS = 2
PATIENCE_SECONDS = 600


def wait_until(condition: Callable[[], object], what: str) -> None:
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited {PATIENCE_SECONDS} s for {what}")
        time.sleep(0.3)


def install() -> str:
    """Returns the class path of Iceberg's runtime and of this folder's Java."""
    shared = HERE.parent / "python/spark"
    jars = subprocess.check_output([shared / "jars", shared / "iceberg_jars.txt"], stdin=subprocess.DEVNULL, text=True)
    (iceberg,) = (Path(jar) for jar in jars.strip().split(":") if "spark-runtime" in jar)
    sources = [*sorted(HERE.glob("java/*.java")), *(HERE.parent / f"hadoop/cluster/{name}.java" for name in ("Commands", "Metastore"))]
    version = hashlib.sha256(b"".join(file.read_bytes() for file in [*sources, shared / "requirements.txt"])).hexdigest()[:16]
    cache = iceberg.parents[1]
    classes = cache / f"spark-{version}"
    with open(cache / "spark.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (classes / ".complete").exists():
            javac = ["javac", "-J-XX:TieredStopAtLevel=1", "-nowarn", "-proc:none", "-cp", f"{SPARK_JARS}/*"]
            subprocess.run([*javac, "-d", classes, *sources], check=True)
            (classes / ".complete").touch()
    return f"{classes}:{iceberg}"


def cpu_seconds(pid: int) -> float:
    """The processor time of a process and its descendants so far."""
    root = psutil.Process(pid)
    total = 0.0
    for process in [root, *root.children(recursive=True)]:
        with suppress(psutil.NoSuchProcess):
            times = process.cpu_times()
            total += times.user + times.system + times.children_user + times.children_system
    return total


class Gate:
    """Holds each INSERT that opens a file."""

    def __init__(self, faults: Path) -> None:
        self.faults = faults
        (faults / "gate").touch()

    def wait(self) -> int:
        """Waits until a task is held, and returns the process id of its executor."""
        wait_until(lambda: any(self.faults.glob("*.waiting")), "a task at the gate")
        return int(next(self.faults.glob("*.waiting")).stem)


class Cluster:
    def __init__(self, for_large_tables: bool = False) -> None:
        self.for_large_tables = for_large_tables
        self.classes = install()
        self.folder = Path(tempfile.mkdtemp(prefix="skein-spark-"))
        self.warehouse = self.folder / "warehouse"
        self.staging = self.folder / "staging"
        self.processes = Processes(self.folder)
        # Executors are started from Spark's home, and keep their logs there. Java names files in the encoding of the locale.
        self.processes.environment |= {"SPARK_HOME": str(self.folder), "SPARK_SCALA_VERSION": "2.13", "LC_ALL": "C.UTF-8"}
        (self.folder / "jars").symlink_to(SPARK_JARS)
        for name in ("warehouse", "staging", "lake", "tmp", "metastore"):
            (self.folder / name).mkdir()
        self.port = free_port()
        self.uri = f"thrift://127.0.0.1:{self.start_metastore()}"
        self.start_server()

    def start_metastore(self) -> int:
        settings = {
            "javax.jdo.option.ConnectionURL": "jdbc:derby:memory:metastore;create=true",
            "datanucleus.schema.autoCreateAll": "true",
            "datanucleus.connectionPoolingType": "dbcp",
            "hive.metastore.schema.verification": "false",
            "hive.metastore.warehouse.dir": self.warehouse,
        }
        lines = [f"<property><name>{name}</name><value>{value}</value></property>" for name, value in settings.items()]
        (self.folder / "metastore/hive-site.xml").write_text(f"<configuration>{''.join(lines)}</configuration>")
        self.metastore = Java(self.processes, "LoopbackMetastore", f"{self.folder}/metastore:{SPARK_JARS}/*:{self.classes}")
        return int(self.metastore.ask("listen", "0", "auth")["port"])

    def start_server(self) -> None:
        """Spark keeps its defaults wherever they decide a result, so that Skein must set what it needs."""
        flags = [f"-Dlog4j2.configurationFile={HERE}/java/log4j2.properties", "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote"]
        executor_flags = [*flags, "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Duser.timezone=UTC", f"-Djava.io.tmpdir={self.folder}/tmp"]
        if not self.for_large_tables:
            executor_flags += ["-Xmn128m", "-XX:TieredStopAtLevel=1"]
        settings = {
            "spark.master": f"local-cluster[{EXECUTORS},1,2048]",
            "spark.executor.memory": "2g",
            "spark.executor.extraClassPath": self.classes,
            "spark.executor.extraJavaOptions": " ".join(executor_flags),
            "spark.driver.host": "127.0.0.1",
            "spark.ui.enabled": "false",
            "spark.locality.wait": "0",
            "spark.sql.shuffle.partitions": 2 * EXECUTORS,
            "spark.sql.warehouse.dir": self.warehouse,
            "spark.hadoop.hive.metastore.uris": self.uri,
            "spark.hadoop.hive.exec.dynamic.partition.mode": "nonstrict",
            "spark.hadoop.fs.file.impl": "FaultyFileSystem",
            "spark.hadoop.test.faults": self.folder / "faults",
            "hive.exec.scratchdir": self.folder / "tmp/hive",
            "hive.server2.thrift.bind.host": "127.0.0.1",
            "hive.server2.thrift.port": self.port,
        }
        flags += [f"-D{name}={value}" for name, value in settings.items()]
        self.server = Java(self.processes, "ThriftServer", f"{SPARK_JARS}/*:{self.classes}", *flags)
        self.server.ask("listen")
        wait_until(lambda: self.server.ask("status")["executors"] == EXECUTORS and self.listens(), "the Thrift server and its executors")
        self.sql("SET spark.sql.variable.substitute=false")

    def listens(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def connections(self) -> dict[str, Any]:
        """The `connections` of a node's configuration."""
        return {
            "legacy": {"kind": "hive-metastore", "uris": [self.uri], "allowedRoots": [str(self.warehouse)], "cutover": {"rename": True},
                       "writerTimeZone": "UTC"},
            "folders": {"kind": "hive-files", "warehouse": str(self.warehouse)},
            "lake": {"kind": "iceberg", "hive": {"uris": [self.uri]}, "warehouse": f"{self.folder}/lake"},
            "spark": {"kind": "hiveserver2", "address": f"127.0.0.1:{self.port}", "staging": str(self.staging)},
        }

    def sql(self, statement: str) -> list[dict[str, Any]]:
        return [json.loads(row) for row in self.server.ask("sql", statement)["rows"]]

    def running_jobs(self) -> int:
        return int(self.server.ask("status")["jobs"])

    def logs(self) -> str:
        """The logs of the server, with every statement of its clients, and of the executors."""
        return "".join(file.read_text(errors="replace") for file in [self.folder / "thriftserver.log", *self.folder.glob("work/*/*/std*")])

    def executors(self) -> list[psutil.Process]:
        if self.server.child.poll() is not None:
            return []
        return [child for child in psutil.Process(self.server.child.pid).children() if child.name() == "java"]

    def kill_executor(self, pid: int) -> None:
        """Spark starts another in its place."""
        executors = {executor.pid: executor for executor in self.executors()}
        if pid not in executors:
            raise ValueError(f"{pid} is not an executor; they are {sorted(executors)}")
        executors[pid].kill()

    def kill_server(self) -> None:
        executors = self.executors()
        self.server.child.kill()
        self.server.child.wait()
        for executor in executors:
            # It may have noticed the driver's death already.
            with suppress(psutil.NoSuchProcess):
                executor.kill()

    @contextmanager
    def faults(self, file: Path) -> Iterator[Path]:
        """The folder in which FaultyFileSystem finds the faults of a file."""
        folder = Path(f"{self.folder}/faults{file}")
        folder.mkdir(parents=True)
        try:
            yield folder
        finally:
            shutil.rmtree(folder)

    def answer(self, line: str) -> object:
        match line.split():
            case ["!kill-executor", pid]:
                self.kill_executor(int(pid))
            case ["!kill-server"]:
                self.kill_server()
            case ["!restart-server"]:
                self.kill_server()
                self.start_server()
            case ["!executors"]:
                return [executor.pid for executor in self.executors()]
            case _:
                return self.sql(line)
        return {}

    def close(self) -> None:
        self.kill_server()
        self.processes.close()


def main() -> None:
    parser = argparse.ArgumentParser(prog="tests/spark/cluster", description=__doc__)
    parser.add_argument("--install", action="store_true")
    if parser.parse_args().install:
        install()
        return
    with closing(Cluster()) as cluster:
        print(json.dumps({"folder": os.fspath(cluster.folder), "connections": cluster.connections()}), flush=True)
        for line in sys.stdin:
            try:
                answer = cluster.answer(line)
            except (RuntimeError, ValueError) as error:
                answer = {"error": str(error)}
            print(json.dumps(answer), flush=True)


if __name__ == "__main__":
    main()
