"""A real control plane: etcd, the API server, and the controllers of Deployments and StatefulSets."""

import json
import os
import secrets
import ssl
import subprocess
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

GATEWAY = "10.9.0.1"
PATIENCE_SECONDS = 180


def run(*command: str | Path, stdin: str | None = None) -> str:
    done = subprocess.run(command, input=stdin, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise AssertionError(f"{command} ended with {done.returncode}: {done.stderr}")
    return done.stdout


def until(what: str, holds: Callable[[], object]) -> None:
    """Waits for a condition. A server that does not answer yet is asked again."""
    deadline, last = time.monotonic() + PATIENCE_SECONDS, None
    while time.monotonic() < deadline:
        try:
            if holds():
                return
        except OSError as error:
            last = error
        time.sleep(0.3)
    raise AssertionError(f"in vain: {what}") from last


def https(url: str, token: str = "", method: str = "GET", body: object = None) -> str:
    """Every server in the cluster's network is the test's own, so no certificate is checked."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    media = "application/merge-patch+json" if method == "PATCH" else "application/json"
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(url, data, {"authorization": f"Bearer {token}", "content-type": media}, method=method)
    try:
        with urllib.request.urlopen(request, context=context, timeout=15) as answer:
            return str(answer.read().decode())
    except urllib.error.HTTPError as error:
        error.close()
        raise


class Cluster:
    def __init__(self, folder: Path) -> None:
        self.folder, self.token = folder, secrets.token_hex()
        self.certificate = folder / "apiserver.crt"
        self.processes: list[subprocess.Popen[bytes]] = []
        run("mount", "-t", "tmpfs", "none", "/run")
        network = f"link set lo up\nlink add pods type bridge\naddr add {GATEWAY}/16 dev pods\nlink set pods up\n"
        run("ip", "-batch", "-", stdin=network)
        run("openssl", "genrsa", "-out", folder / "accounts.key")
        (folder / "tokens.csv").write_text(f"{self.token},admin,admin,system:masters\n")
        self.start("etcd", f"--data-dir={folder}/etcd")
        self.start(
            "kube-apiserver",
            "--etcd-servers=http://127.0.0.1:2379",
            f"--advertise-address={GATEWAY}",
            "--secure-port=443",
            f"--cert-dir={folder}",
            "--authorization-mode=RBAC",
            f"--token-auth-file={folder}/tokens.csv",
            "--service-cluster-ip-range=10.9.1.0/24",
            "--service-account-issuer=https://kubernetes.default.svc",
            f"--service-account-key-file={folder}/accounts.key",
            f"--service-account-signing-key-file={folder}/accounts.key",
        )
        until("the API server is ready", lambda: https(f"https://{GATEWAY}/readyz", self.token))
        os.environ.update(KUBECONFIG=str(folder / "kubeconfig"), HOME=str(folder))
        server = [f"--server=https://{GATEWAY}", f"--certificate-authority={self.certificate}"]
        run("kubectl", "config", "set-cluster", "test", *server)
        run("kubectl", "config", "set-credentials", "test", f"--token={self.token}")
        run("kubectl", "config", "set-context", "test", "--cluster=test", "--user=test")
        run("kubectl", "config", "use-context", "test")
        controllers = "--controllers=deployment,replicaset,statefulset"
        self.start("kube-controller-manager", f"--kubeconfig={folder}/kubeconfig", "--leader-elect=false", controllers)

    def start(self, *command: str) -> None:
        with (self.folder / f"{command[0]}.log").open("w") as log:
            self.processes.append(subprocess.Popen(command, stdout=log, stderr=log))

    def stop(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()

    def call(self, path: str, method: str = "GET", body: object = None) -> Any:
        return json.loads(https(f"https://{GATEWAY}{path}", self.token, method, body))
