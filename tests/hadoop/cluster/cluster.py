"""Starts a kerberised Hadoop cluster, and answers commands until standard input closes. See README.md."""

from __future__ import annotations

import argparse
import json
import os
import shlex
import sys
import tempfile
from collections.abc import Mapping
from contextlib import closing
from functools import cached_property
from pathlib import Path

import kerberos
import sites
from processes import Java, Processes, free_port


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/hadoop/cluster/run", description=__doc__)
    parser.add_argument("--ticket-seconds", type=int, default=120)
    parser.add_argument("--protection", choices=sites.QOP, default="authentication")
    parser.add_argument("--block-size", type=int, default=1 << 20)
    parser.add_argument("--warehouse", type=os.path.abspath, default=Path(__file__).parents[2] / "data/legacy")
    parser.add_argument("--set", action="append", default=[], metavar="NAME=VALUE")
    parser.add_argument("--simple", action="store_true")
    parser.add_argument("--hdfs-only", action="store_true")
    parser.add_argument("--full-jit", action="store_true")
    return parser.parse_args()


class Cluster:
    def __init__(self, processes: Processes, options: argparse.Namespace) -> None:
        self.processes = processes
        self.options = options
        self.folder = processes.folder

    def start(self) -> dict[str, object]:
        """Returns the announcement."""
        options = self.options
        for name in ("conf", "servers", "tmp"):
            (self.folder / name).mkdir()
        namenodes, metastore_port = [free_port(), free_port()], free_port()
        sites.write(self.folder, options, namenodes, metastore_port)
        announcement: dict[str, object] = {
            "folder": str(self.folder),
            "conf": f"{self.folder}/conf",
            "namenodes": [f"localhost:{port}" for port in namenodes],
            "database": json.loads(Path(options.warehouse, "metastore.json").read_text())["database"],
            "facts": f"{options.warehouse}/facts.json",
        }
        if not options.simple:
            announcement |= kerberos.start(self.processes, options.ticket_seconds)
        self.hdfs = self.java("Hdfs", "hdfs", *(["-XX:TieredStopAtLevel=4"] if options.full_jit else []))
        # It makes its schema while HDFS starts.
        self.metastore = None if options.hdfs_only else self.java("Metastore", "hive")
        self.hdfs.ask("warehouse", f"{options.warehouse}/warehouse")
        if self.metastore:
            self.metastore.ask("load", f"{options.warehouse}/metastore.json")
            announcement["metastore"] = self.metastore.ask("listen", str(metastore_port), sites.QOP[options.protection])["uri"]
        return announcement

    def java(self, main: str, user: str, *flags: str) -> Java:
        classes = f"{self.folder}/servers:{os.environ[f'{user.upper()}_CLASSES']}"
        return Java(self.processes, main, classes, f"-DHADOOP_USER_NAME={user}", *flags)

    @cached_property
    def spark(self) -> Java:
        return self.java("HiveServer", "hive")

    @cached_property
    def keystore(self) -> str:
        """A certificate for localhost, signed by `ca.pem`: rustls refuses a server whose own certificate is a CA's."""
        request = "req -x509 -config /dev/null -newkey rsa:2048 -nodes -days 7"
        for command in (
            f"{request} -subj /CN=test-ca -keyout ca.key -out ca.pem -addext basicConstraints=critical,CA:TRUE",
            f"{request} -subj /CN=localhost -keyout leaf.key -out leaf.pem -CA ca.pem -CAkey ca.key"
            " -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:localhost -addext extendedKeyUsage=serverAuth",
            "pkcs12 -export -in leaf.pem -inkey leaf.key -out leaf.p12 -passout pass:changeit",
        ):
            self.processes.run("openssl", *command.split())
        return f"{self.folder}/leaf.p12"

    def answer(self, words: list[str]) -> Mapping[str, object]:
        match words:
            case ["kinit", cache] if not self.options.simple:
                self.processes.run("kinit", "-k", "-t", "skein.keytab", "-c", f"FILE:{os.path.abspath(cache)}", kerberos.CLIENT)
                return {}
            case ["failover" | "kill-namenode" | "stop-datanode" | "restore" | "calls"]:
                return self.hdfs.ask(*words)
            case ["put", local, remote]:
                return self.hdfs.ask("put", os.path.abspath(local), remote)
            case ["get", _, local] | ["partitions", _, _, local]:
                return self.hdfs.ask(*words[:-1], os.path.abspath(local))
            case ["append", remote, *text]:
                return self.hdfs.ask("append", remote, " ".join(text) + "\n")
            case ["metastore", qop] if self.metastore and qop in sites.QOP.values():
                return self.metastore.ask("listen", "0", qop)
            case ["metastore", qop, "tls"] if self.metastore and qop in sites.QOP.values():
                return self.metastore.ask("listen", "0", qop, self.keystore) | {"ca": f"{self.folder}/ca.pem"}
            case ["hiveserver2", "binary" | "http" as mode] if self.metastore:
                return self.spark.ask(mode, str(free_port()))
        raise ValueError(f"not a command of this cluster: {shlex.join(words)}")


def main() -> None:
    options = arguments()
    with closing(Processes(Path(tempfile.mkdtemp(prefix="skein-cluster-")))) as processes:
        cluster = Cluster(processes, options)
        print(json.dumps(cluster.start()), flush=True)
        for line in sys.stdin:
            try:
                answer = cluster.answer(shlex.split(line))
            except (RuntimeError, ValueError) as error:
                answer = {"error": str(error)}
            print(json.dumps(answer), flush=True)


if __name__ == "__main__":
    main()
