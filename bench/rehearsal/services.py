"""The metastore, and SeaweedFS with its catalog. Hosts reach them only through the delaying proxy; jobs and the judge go directly."""

from __future__ import annotations

import json
import subprocess
import sys
from collections import Counter
from pathlib import Path

import pyspark
from documents import Json
from pyarrow.fs import S3FileSystem
from pyiceberg.catalog.rest import RestCatalog
from waiting import Stuck

HERE = Path(__file__).parent
SERVICE = HERE.parents[1] / "tests/python/service.py"
LATENCY_SECONDS = 0.03
REGION = "us-east-1"
# The bucket that belongs to the catalog.
LAKE = "s3://warehouse"
# The addresses that the hosts use.
METASTORE = "metastore:9083"
S3 = "store:8333"
CATALOG = "store:8181"


def hadoop_xml(properties: dict[str, str]) -> str:
    entries = "".join(f"<property><name>{name}</name><value>{value}</value></property>" for name, value in properties.items())
    return f"<configuration>{entries}</configuration>"


def configure_metastore(folder: Path) -> None:
    """Lets it accept locations in S3, and halves the CPU time that it takes from the hosts."""
    conf = folder / "conf"
    conf.mkdir(parents=True)
    subprocess.run(["javac", "-proc:none", "-cp", f"{pyspark.__path__[0]}/jars/*", "-d", conf, HERE / "EmptyFolders.java"], check=True)
    (conf / "core-site.xml").write_text(hadoop_xml({"fs.s3a.impl": "EmptyFolders"}))
    # It parses Hadoop's long files of defaults again for each connection, and needs nothing from them.
    for name in ("core", "hdfs", "mapred", "yarn"):
        (conf / f"{name}-default.xml").write_text(hadoop_xml({}))
    # Direct SQL has ids in its statements, so Derby would compile each of them.
    (conf / "hivemetastore-site.xml").write_text(hadoop_xml({"hive.metastore.try.direct.sql": "false"}))
    (folder / "derby.properties").write_text("derby.language.statementCacheSize=2000\nderby.storage.pageCacheSize=20000\n")


def port_of(url: str) -> int:
    return int(url.rpartition(":")[2])


class Services:
    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.processes: dict[str, subprocess.Popen[str]] = {}
        configure_metastore(folder / "metastore")
        self.start("metastore", SERVICE, "metastore", folder / "metastore")
        self.start("store", SERVICE, "seaweedfs", folder / "store")
        store = self.answer("store")
        self.key: str = store["key"]
        self.secret: str = store["secret"]
        self.s3 = S3FileSystem(access_key=self.key, secret_key=self.secret, endpoint_override=store["s3"], region=REGION,
                               allow_bucket_creation=True, allow_delayed_open=True, request_timeout=120)
        self.s3.create_dir("legacy")
        self.s3_uri: str = store["s3"]
        self.catalog_uri: str = store["rest"]
        self.metastore_port = port_of(self.answer("metastore")["uri"])
        self.start("proxy", HERE / "distance.py", str(LATENCY_SECONDS), f"store={S3}={port_of(store['s3'])}",
                   f"catalog={CATALOG}={port_of(self.catalog_uri)}", f"metastore={METASTORE}={self.metastore_port}")
        self.traffic()

    def start(self, name: str, *command: str | Path) -> None:
        (self.folder / name).mkdir(exist_ok=True)
        with (self.folder / f"{name}.log").open("w") as log:
            self.processes[name] = subprocess.Popen([sys.executable, *command], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log,
                                                    text=True)

    def answer(self, name: str) -> Json:
        output = self.processes[name].stdout
        line = output.readline() if output else ""
        if not line:
            raise Stuck(f"The {name} has ended:\n{(self.folder / f'{name}.log').read_text()[-3000:]}")
        answer: Json = json.loads(line)
        return answer

    def traffic(self) -> dict[str, Counter[str]]:
        """The hosts' requests and bytes so far, for each service."""
        print(file=self.processes["proxy"].stdin, flush=True)
        return {service: Counter(counters) for service, counters in self.answer("proxy").items()}

    def catalog(self) -> RestCatalog:
        storage = {"s3.endpoint": self.s3_uri, "s3.access-key-id": self.key, "s3.secret-access-key": self.secret, "s3.region": REGION}
        return RestCatalog("lake", uri=self.catalog_uri, warehouse=LAKE, credential=f"{self.key}:{self.secret}", **storage)

    def stop(self) -> None:
        for process in self.processes.values():
            process.communicate()
