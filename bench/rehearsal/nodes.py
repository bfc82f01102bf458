"""The nodes on their hosts, configured as in docs/operate/fleet.md, and the cloud that starts further hosts for Skein's scaler."""

from __future__ import annotations

import json
import os
import signal
import socket
import subprocess
import threading
from pathlib import Path

import measure
import services
from documents import Json
from meter import Meter
from network import ENVIRONMENT, Host
from teams import EVENTS, MASKING_KEY, TEAMS
from waiting import say

FIXED_NODES = 3
MOST_NODES = 5
DATA = "/var/lib/skein/data"
CLOUD_PORT = 7000
PROVIDER = f"""#!/bin/bash -e
exec 3<>/dev/tcp/office/{CLOUD_PORT}
printf '%s\\n' "$SKEIN_MACHINES" "$SKEIN_STOP" "$SKEIN_JOIN" "$SKEIN_JOIN_TOKEN" >&3
cat <&3
"""


def scaling(tables: int) -> Json:
    """The times shrink with a trial's tables. Skein reckons a second for a small table, so three nodes can never meet the deadline."""
    startup = max(3, tables // 50)
    return {"maxNodes": MOST_NODES, "startup": f"{startup}s", "finishWithin": f"{3 * startup}s", "cooldown": f"{4 * startup}s",
            "provider": {"kind": "command", "command": ["/etc/skein/machines"]}}


def shared_sections(key_id: str, tables: int, warehouse: str) -> Json:
    storage = {"aws_endpoint": f"http://{services.S3}", "aws_allow_http": "true", "aws_region": services.REGION,
               "aws_access_key_id": key_id, "aws_secret_access_key": "${file:/etc/skein/store.key}"}
    # SeaweedFS accepts commits only to tables that it has created itself.
    catalog = {"uri": f"http://{services.CATALOG}", "warehouse": services.LAKE, "managedLocations": True,
               "credential": f"{key_id}:${{file:/etc/skein/store.key}}"}
    rules = {"access": [{"teams": [team.name], "tables": [f"{team.database}.*"]} for team in TEAMS.values()],
             "approval": {"required": True, "notBySubmitter": True}}
    return {
        "connections": {
            "legacy": {"kind": "hive-metastore", "uris": [f"thrift://{services.METASTORE}"], "allowedRoots": ["s3://legacy/warehouse"],
                       "hiveVersion": "2.3", "writerTimeZone": "UTC", "storage": storage, **rules},
            "lake": {"kind": "iceberg", "warehouse": warehouse, "rest": catalog, "storage": storage, **rules},
        },
        "maskingKeys": {"people": {"secret": "${file:/etc/skein/people.key}", "teams": [EVENTS.name]}},
        "scaling": scaling(tables),
    }


class Node:
    def __init__(self, host: Host, meter: Meter) -> None:
        self.host = host
        self.meter = meter
        self.config = "/etc/skein/node.yaml"
        self.log = host.root.with_suffix(".log")
        self.process: subprocess.Popen[bytes] | None = None

    def start(self, join: str = "", token: str = "") -> None:
        invitation = {"SKEIN_JOIN": join, "SKEIN_JOIN_TOKEN": token} if join else {}
        with self.log.open("ab") as log:
            self.process = subprocess.Popen([*self.host.enter, "skein-node", "--config", self.config], env=ENVIRONMENT | invitation,
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.meter.watch("nodes", self.process.pid)

    def restart(self) -> None:
        """Does what `systemctl restart skein-node` does."""
        if self.process and self.process.poll() is None:
            self.meter.sample()
            # The process is nsenter, which passes no signal on to its child.
            os.kill(int(measure.read_proc(f"{self.process.pid}/task/{self.process.pid}/children")), signal.SIGTERM)
            self.process.wait(measure.STOP_SECONDS)
        self.start()


class Datacentre:
    def __init__(self, folder: Path, programs: Path, store: services.Services, tables: int, meter: Meter) -> None:
        self.folder = folder
        self.programs = programs
        self.store = store
        self.tables = tables
        self.meter = meter
        self.nodes: dict[str, Node] = {}
        self.started = 0
        # The hosts that the scaler has asked for, and not yet given back.
        self.machines: list[str] = []
        self.lock = threading.RLock()
        threading.Thread(target=self.serve, args=(socket.create_server(("office", CLOUD_PORT)),), daemon=True).start()

    def boot(self) -> Node:
        self.started += 1
        host = Host(self.folder, f"skein-{self.started}", self.programs)
        host.write("/etc/skein/store.key", self.store.secret)
        host.write("/etc/skein/people.key", MASKING_KEY)
        host.write("/etc/skein/machines", PROVIDER, 0o755)
        self.nodes[host.name] = Node(host, self.meter)
        return self.nodes[host.name]

    def complete_first_config(self, node: Node) -> None:
        """Adds the shared sections to the file that `skein fleet init` wrote."""
        node.config = "/var/lib/skein/skein-node.yaml"
        lines = [line for line in node.host.file(node.config).read_text().splitlines() if not line.startswith("connections:")]
        lines += [f"{key}: {json.dumps(section)}" for key, section in shared_sections(self.store.key, self.tables, services.LAKE).items()]
        node.host.write(node.config, "\n".join(lines) + "\n")

    def configure(self, node: Node, warehouse: str = services.LAKE) -> None:
        name = node.host.name
        fleet = {"listen": "0.0.0.0:7401", "advertise": f"{name}:7401", "zone": name.replace("skein", "rack")}
        if name in self.machines:
            fleet["machine"] = name
        own = {"node": {"listen": "0.0.0.0:7400", "dataDir": DATA}, "fleet": fleet}
        node.host.write(node.config, json.dumps(own | shared_sections(self.store.key, self.tables, warehouse), indent=1))

    def power_off(self, name: str) -> None:
        with self.lock:
            self.meter.sample()
            self.nodes.pop(name).host.power_off()

    def serve(self, listener: socket.socket) -> None:
        while True:
            connection, _ = listener.accept()
            with connection, connection.makefile() as order, self.lock:
                wanted, stop, join, token = (order.readline().strip() for _ in range(4))
                self.reconcile(int(wanted), stop.split(), join, token)
                connection.sendall("".join(f"{name}\n" for name in self.machines).encode())

    def reconcile(self, wanted: int, stop: list[str], join: str, token: str) -> None:
        for name in stop:
            if name in self.machines:
                say(f"the scaler gives {name} back")
                self.machines.remove(name)
                self.power_off(name)
        while len(self.machines) < wanted:
            node = self.boot()
            say(f"the scaler starts {node.host.name}")
            self.machines.append(node.host.name)
            self.configure(node)
            node.start(join, token)

    def close(self) -> None:
        """Keeps the lock, so that no order starts another host."""
        self.lock.acquire()
        for name in list(self.nodes):
            self.power_off(name)
