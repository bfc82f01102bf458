"""Stands in for the kubelet, which needs a container engine.

A pod's command runs with the pod's variables, volumes and address, on a read-only root that has this machine's /usr. The
address of a core pod's Service is a second address of that pod.
"""

import base64
import itertools
import os
import signal
import subprocess
import time
import urllib.error
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from cluster import GATEWAY, Cluster, https, run

NUMBERS = itertools.count(1)
RESTART_SECONDS = 10


@dataclass
class Container:
    pod: Any
    address: str
    process: subprocess.Popen[bytes] | None = None
    ran_at: float = 0
    ready: bool | None = None

    def runs(self) -> bool:
        return self.process is not None and self.process.poll() is None


class Kubelet:
    def __init__(self, cluster: Cluster, namespace: str, programs: Path) -> None:
        self.cluster, self.namespace, self.programs = cluster, namespace, programs
        self.folder = cluster.folder / namespace
        self.containers: dict[str, Container] = {}
        self.serving_pod = "skein-core-0"

    def call(self, path: str, method: str = "GET", body: object = None) -> Any:
        return self.cluster.call(f"/api/v1/namespaces/{self.namespace}/{path}", method, body)

    def secret(self, name: str) -> dict[str, str]:
        return {key: base64.b64decode(value).decode() for key, value in self.call(f"secrets/{name}").get("data", {}).items()}

    def services(self) -> dict[str, str]:
        found = {service["metadata"]["name"]: service["spec"]["clusterIP"] for service in self.call("services")["items"]}
        return found | {"skein": found[self.serving_pod]}

    def sync(self) -> None:
        pods = {pod["metadata"]["uid"]: pod for pod in self.call("pods")["items"]}
        for uid in self.containers.keys() - pods.keys():
            self.remove(uid)
        for uid, pod in pods.items():
            container = self.containers.get(uid) or self.add(pod)
            if container.runs():
                container.ran_at = time.monotonic()
            elif time.monotonic() > container.ran_at + RESTART_SECONDS:
                self.start(container)
            self.probe(container)

    def add(self, pod: Any) -> Container:
        number, uid = next(NUMBERS), pod["metadata"]["uid"]
        container = self.containers[uid] = Container(pod, f"10.9.2.{number}")
        pod["status"]["podIP"] = container.address
        service = self.services().get(pod["metadata"]["name"])
        # A Service's address keeps its hardware address, so that no neighbour has to forget one.
        hardware = "02:00:" + ":".join(f"{int(part):02x}" for part in (service or container.address).split("."))
        link = f"link add pod{number} up master pods type veth peer eth0 address {hardware} netns {uid}"
        run("ip", "-batch", "-", stdin=f"netns add {uid}\n{link}\n")
        addresses = "".join(f"addr add {address}/16 dev eth0\n" for address in (container.address, service) if address)
        run("ip", "-n", uid, "-batch", "-", stdin=f"{addresses}link set eth0 up\nlink set lo up\n")
        return container

    def remove(self, uid: str) -> None:
        """Without any grace, so that a pod which is deleted too early loses its work."""
        container = self.containers.pop(uid)
        if container.process and container.runs():
            os.killpg(container.process.pid, signal.SIGKILL)
            container.process.wait()
        run("ip", "-n", uid, "link", "delete", "eth0")

    def start(self, container: Container) -> None:
        pod, spec = container.pod, container.pod["spec"]["containers"][0]
        variables = {variable["name"]: self.value(pod, variable) for variable in spec["env"]}
        if not all(variables.values()):
            return
        hosts = [f"{address} {name} {name}.{self.namespace}.svc" for name, address in self.services().items()]
        own = self.write(pod["metadata"]["uid"], {"hosts": "\n".join([*hosts, f"{GATEWAY} kubernetes.default.svc\n"])})
        command = ["ip", "netns", "exec", pod["metadata"]["uid"], "bwrap", "--proc", "/proc", "--dev", "/dev"]
        for path in ("/usr", "/bin", "/lib", "/lib64", "/etc/alternatives"):
            command += ["--ro-bind-try", path, path]
        command += ["--ro-bind", str(own / "hosts"), "/etc/hosts", "--ro-bind", str(self.programs / "skein"), "/opt/skein"]
        # Its batches take time without taking the processor.
        command += ["--ro-bind", str(self.programs / "skein-paced-node"), "/opt/skein-node"]
        volumes = {volume["name"]: volume for volume in pod["spec"]["volumes"]}
        for mount in spec["volumeMounts"]:
            command += ["--bind", str(self.volume(pod, volumes[mount["name"]])), mount["mountPath"]]
        variables |= {"PATH": f"/opt:{os.environ['PATH']}", "SKEIN_PACED_NAME": pod["metadata"]["name"]}
        command += ["--remount-ro", "/", *spec["command"]]
        with (self.folder / f"{pod['metadata']['name']}.log").open("a") as log:
            container.process = subprocess.Popen(command, env=variables, stdout=log, stderr=log, start_new_session=True)
        container.ran_at = time.monotonic()

    def value(self, pod: Any, variable: Any) -> str:
        match variable:
            case {"valueFrom": {"fieldRef": {"fieldPath": path}}}:
                part, key = path.split(".")
                return str(pod[part][key])
            case {"valueFrom": {"secretKeyRef": {"name": name, "key": key}}}:
                return self.secret(name).get(key, "")
        return str(variable["value"])

    def volume(self, pod: Any, volume: Any) -> Path:
        files: dict[str, str] = {}
        match volume:
            case {"hostPath": {"path": path}}:
                return Path(path)
            case {"persistentVolumeClaim": {"claimName": name}}:
                return self.write(name, {})
            case {"configMap": {"name": name}}:
                files = self.call(f"configmaps/{name}")["data"]
            case {"secret": {"secretName": name}}:
                files = self.secret(name)
            case {"projected": _}:
                issued = self.call(f"serviceaccounts/{pod['spec']['serviceAccountName']}/token", "POST", {"spec": {}})
                files = {"token": issued["status"]["token"], "ca.crt": self.cluster.certificate.read_text()}
        return self.write(f"{pod['metadata']['uid']}/{volume['name']}", files)

    def write(self, name: str, files: dict[str, str]) -> Path:
        folder = self.folder / name
        folder.mkdir(parents=True, exist_ok=True)
        for file, text in files.items():
            (folder / file).write_text(text)
        return folder

    def probe(self, container: Container) -> None:
        path = container.pod["spec"]["containers"][0]["readinessProbe"]["httpGet"]["path"]
        try:
            ready = bool(https(f"https://{container.address}:7400{path}"))
        except OSError:
            ready = False
        # A pod stays ready, as it does for some probes in life. Only its deletion cost then sets a drained pod apart.
        if container.ready or ready == container.ready:
            return
        status = {"phase": "Running", "conditions": [{"type": "Ready", "status": str(ready)}]}
        try:
            self.call(f"pods/{container.pod['metadata']['name']}/status", "PATCH", {"status": status})
            container.ready = ready
        except urllib.error.HTTPError as error:
            if error.code != 404:
                raise
