"""A node with the connections of a cluster, and the command line that drives it."""

import json
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from processes import ends_with_us, free_port
from spark_cluster import PATIENCE_SECONDS, Cluster, wait_until

MASKING_KEY = "the-key-of-this-test-which-spark-must-never-see"


def policy(name: str, include: str, **spec: Any) -> dict[str, Any]:
    """A policy whose tables go to the namespace of its name. `source` and `target` add to the defaults."""
    source = {"connection": "legacy", "include": [include]} | spec.pop("source", {})
    target = {"connection": "lake", "name": name + ".{table}"} | spec.pop("target", {})
    # The tests compare the new tables with Spark's own reading of their sources, which pads `char` values.
    schema = spec.get("schema", {})
    spec["schema"] = schema | {"types": {"char": "keepPadding"} | schema.get("types", {})}
    return {
        "apiVersion": "skein/v1",
        "kind": "MigrationPolicy",
        "metadata": {"name": name.replace("_", "-"), "owner": "team"},
        "spec": {"source": source, "target": target, "approval": {"required": False, "maxRemovedPercent": 100}, **spec},
    }


class Node:
    def __init__(self, programs: Path, cluster: Cluster) -> None:
        self.programs = programs.resolve()
        self.folder = Path(tempfile.mkdtemp(prefix="node-", dir=cluster.folder))
        address = f"127.0.0.1:{free_port()}"
        self.environment = {
            "SKEIN_SERVER": f"http://{address}",
            "SKEIN_TOKEN_FILE": f"{self.folder}/data/token",
            "HOME": str(self.folder),
            "COLUMNS": "10000",
        }
        (self.folder / "key").write_text(MASKING_KEY)
        connections = cluster.connections()
        connections["abroad"] = connections["spark"] | {"settings": {"spark.sql.session.timeZone": "America/New_York"}}
        configuration = {
            "node": {"listen": address, "tls": "off", "dataDir": f"{self.folder}/data", "slots": 2},
            "connections": connections,
            "maskingKeys": {"people": {"secret": f"${{file:{self.folder}/key}}"}},
        }
        (self.folder / "node.yaml").write_text(json.dumps(configuration))
        self.start()

    def start(self) -> None:
        log = self.folder / "node.log"
        with log.open("ab") as file:
            self.process = subprocess.Popen(
                [self.programs / "skein-node", "--config", self.folder / "node.yaml"],
                stdin=subprocess.DEVNULL, stdout=file, stderr=file, preexec_fn=ends_with_us,
            )
        wait_until(lambda: self.process.poll() is not None or self.call("list").returncode == 0, "the node")
        if self.process.poll() is not None:
            raise RuntimeError(f"the node does not start:\n{log.read_text()[-4000:]}")

    def close(self) -> None:
        """Kills the node."""
        self.process.kill()
        self.process.wait()

    def call(self, *words: str, text: str = "") -> subprocess.CompletedProcess[str]:
        command = [str(self.programs / "skein"), *words]
        return subprocess.run(command, env=self.environment, input=text, text=True, capture_output=True, timeout=PATIENCE_SECONDS)

    def run(self, *words: str, text: str = "", exit_code: int = 0) -> str:
        done = self.call(*words, text=text)
        assert done.returncode == exit_code, f"skein {' '.join(words)} exits with {done.returncode}: {done.stdout}{done.stderr}"
        return done.stdout

    def json(self, *words: str) -> Any:
        return json.loads(self.run(*words, "-o", "json"))

    def apply(self, document: dict[str, Any]) -> "Migration":
        """Applies a policy that has one target."""
        name = document["metadata"]["name"]
        self.run("apply", "-", text=json.dumps(document))
        (migration,) = self.json("list", "--policy", name)["items"]
        return Migration(self, name, migration["id"])


class Migration:
    def __init__(self, node: Node, policy_name: str, identifier: str) -> None:
        self.node = node
        self.policy_name = policy_name
        self.identifier = identifier

    def run(self, verb: str, *words: str, exit_code: int = 0) -> str:
        return self.node.run(verb, self.identifier, *words, exit_code=exit_code)

    def json(self, verb: str, *words: str) -> Any:
        return self.node.json(verb, self.identifier, *words)

    def approve(self) -> "Migration":
        """Approves a plan that waits because another policy masks its source."""
        self.wait(exit_code=3).run("approve", "--yes")
        return self

    def wait(self, exit_code: int = 0) -> "Migration":
        done = self.node.call("wait", "--policy", self.policy_name)
        assert done.returncode == exit_code, self.run("show")
        return self
