"""A Skein node and a Trino over one SQLite catalog. Both listen on the loopback interface only."""

import json
import os
import subprocess
import time
import urllib.request
from contextlib import ExitStack
from pathlib import Path

from service import free_ports

PATIENCE_SECONDS = 600
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def start(stack: ExitStack, command: list, log: Path, is_ready) -> None:
    """Runs a server until the stack is closed, and waits until it is ready."""
    environment = {**os.environ, "LC_ALL": "C.UTF-8", "AWS_EC2_METADATA_DISABLED": "true"}
    with open(log, "wb") as file:
        child = subprocess.Popen(command, cwd=log.parent, env=environment, stdin=subprocess.DEVNULL, stdout=file, stderr=file)
    stack.enter_context(child)
    stack.callback(child.kill)
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not is_ready():
        if child.poll() is not None or time.monotonic() > deadline:
            raise RuntimeError(f"{command[0]} does not come up:\n{log.read_text()[-4000:]}")
        time.sleep(0.2)


class Skein:
    def __init__(self, stack: ExitStack, root: Path):
        (port,) = free_ports(1)
        self.url = f"http://127.0.0.1:{port}"
        self.programs = Path(os.environ["SKEIN_TEST_PROGRAMS"]).resolve()
        self.environment = {"SKEIN_SERVER": self.url, "SKEIN_TOKEN_FILE": f"{root}/node/token", "HOME": str(root), "COLUMNS": "10000"}
        for name in ("legacy", "lake"):
            (root / name).mkdir()
        (root / "node.yaml").write_text(f"""
node: {{ listen: "127.0.0.1:{port}", tls: off, dataDir: {root}/node, slots: 2 }}
connections:
  legacy: {{ kind: hive-files, warehouse: {root}/legacy, writerTimeZone: UTC }}
  lake: {{ kind: iceberg, catalogFile: {root}/catalog.db, warehouse: {root}/lake }}
""")
        start(stack, [self.programs / "skein-node", "--config", root / "node.yaml"], root / "node.log", self.is_ready)

    def is_ready(self) -> bool:
        try:
            HTTP.open(f"{self.url}/readyz", timeout=PATIENCE_SECONDS).close()
        except OSError:
            return False
        return True

    def run(self, *arguments: str, text: str = "", exit_code: int = 0) -> str:
        command = [self.programs / "skein", *arguments]
        done = subprocess.run(command, env=self.environment, input=text, text=True, capture_output=True, timeout=PATIENCE_SECONDS, check=False)
        assert done.returncode == exit_code, f"{arguments}: {done.stdout}{done.stderr}"
        return done.stdout


class TrinoError(RuntimeError):
    def __init__(self, sql: str, error: dict) -> None:
        super().__init__(f"{sql}: {json.dumps(error)[:2000]}")
        self.name: str = error["errorName"]


class Trino:
    def __init__(self, stack: ExitStack, root: Path, catalogs: dict[str, str] | None = None):
        """`catalogs` has the properties of further Hive or Iceberg catalogs, by their names."""
        (port,) = free_ports(1)
        self.url = f"http://127.0.0.1:{port}"
        self.session = {"X-Trino-Catalog": "lake"}
        home = Path(os.environ["TRINO_HOME"])
        for name in ("plugin/iceberg", "etc/catalog"):
            (root / name).mkdir(parents=True)
        for jar in [*(home / "plugin/iceberg").iterdir(), Path(os.environ["SQLITE_DRIVER"])]:
            (root / "plugin/iceberg" / jar.name).symlink_to(jar)
        if catalogs:
            (root / "plugin/hive").symlink_to(home / "plugin/hive")
            for name, properties in catalogs.items():
                (root / f"etc/catalog/{name}.properties").write_text(properties)
        (root / "etc/config.properties").write_text(f"""
coordinator=true
node.environment=test
node.id=one
node.bind-ip=127.0.0.1
node.internal-address=127.0.0.1
http-server.http.port={port}
http-server.log.enabled=false
discovery.uri={self.url}
plugin.dir={root}/plugin
""")
        (root / "etc/catalog/lake.properties").write_text(f"""
connector.name=iceberg
iceberg.catalog.type=jdbc
iceberg.jdbc-catalog.driver-class=org.sqlite.JDBC
iceberg.jdbc-catalog.connection-url=jdbc:sqlite:{root}/catalog.db
iceberg.jdbc-catalog.catalog-name=skein
iceberg.jdbc-catalog.default-warehouse-dir=file://{root}/lake
""")
        command = [
            "java", "-Xmx1500m", "-XX:TieredStopAtLevel=1", "-XX:+UseG1GC", "-Djdk.attach.allowAttachSelf=true", "-Duser.timezone=UTC",
            f"-Djava.io.tmpdir={root}", "-Dconfig=etc/config.properties", "-cp", f"{home}/lib/*", "io.trino.server.TrinoServer",
        ]
        log = root / "trino.log"
        start(stack, command, log, lambda: b"SERVER STARTED" in log.read_bytes())

    def rows(self, sql: str) -> list[list]:
        # Without this capability, timestamps are rounded to milliseconds.
        headers = {"X-Trino-User": "tester", "X-Trino-Client-Capabilities": "PARAMETRIC_DATETIME", **self.session}
        request = urllib.request.Request(f"{self.url}/v1/statement", sql.encode(), headers)
        rows = []
        while request:
            with HTTP.open(request, timeout=PATIENCE_SECONDS) as response:
                page = json.load(response)
                for part in ("Catalog", "Schema"):
                    if chosen := response.headers[f"X-Trino-Set-{part}"]:
                        self.session[f"X-Trino-{part}"] = chosen
            if "error" in page:
                raise TrinoError(sql, page["error"])
            rows += page.get("data", [])
            request = page.get("nextUri")
        return rows
