#!/usr/bin/env python3
"""A service that tests need, running for as long as this program's standard input is open.

  service.py seaweedfs DIR    S3 and an Iceberg REST catalog over it
  service.py azurite DIR      Azure's emulator of blob storage (needs Node.js)
  service.py tls DIR ADDRESS  TLS with a private authority, in front of ADDRESS (needs OpenSSL)
  service.py postgres DIR     PostgreSQL
  service.py metastore DIR    a Hive Metastore (needs the packages of `spark/requirements.txt` and Java 17)
  service.py rest DIR         Iceberg's own REST catalog over a folder (needs the same)
  service.py nessie DIR S3    Nessie over the SeaweedFS at the address S3 (needs micromamba)
  service.py placing DIR SERVICE REST S3    a stand-in for s3tables, unity or lakekeeper before the catalog at REST

In:    a folder of the test's own.
Out:   one line of JSON when the service answers: where it listens and with which credentials.
Holds: the ports, which nobody else had a moment ago.
Not here: what is done with it.
"""

from __future__ import annotations

import asyncio
import base64
import json
import os
import socket
import ssl
import subprocess
import sys
import time
import urllib.parse
import urllib.request
from pathlib import Path

KEY, SECRET = "tester", "secret-of-the-test"
# The role in whose name the catalog gives out credentials for one table's folder each, and who may take it.
ROLE = "arn:aws:iam::role/Vendor"
IAM = {
    "sts": {"tokenDuration": "1h", "maxSessionLength": "12h", "issuer": "seaweedfs-sts",
            "signingKey": base64.b64encode(b"signs the tokens of tests alone.").decode()},
    "policy": {"defaultEffect": "Deny", "storeType": "memory"},
    "policies": [{"name": "Lake", "document": {"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": ["s3:*"], "Resource": ["arn:aws:s3:::warehouse", "arn:aws:s3:::warehouse/*"]}]}}],
    "roles": [{"roleName": "Vendor", "roleArn": ROLE, "attachedPolicies": ["Lake"], "trustPolicy": {
        "Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": {"Federated": "iceberg-catalog"},
                                                "Action": ["sts:AssumeRoleWithCredentials"]}]}}],
    "providers": [],
}
# weed's listeners; each of them listens somewhere even if nobody asks for it.
PORTS = ["master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc",
         "s3.port", "s3.port.grpc", "s3.port.iceberg", "s3.port.lance", "webdav.port", "admin.port", "admin.port.grpc"]
PATIENCE_SECONDS = 120


def free_ports(number: int) -> list[int]:
    """Different ports of the loopback interface, for a server that sets SO_REUSEADDR.

    They stay bound until this process ends. Otherwise the kernel could give one to another test while the server starts.
    """
    ports = []
    for _ in range(number):
        held = socket.socket()
        held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        held.bind(("127.0.0.1", 0))
        ports.append(held.getsockname()[1])
        held.detach()
    return ports


def has_warehouse(rest: str) -> bool:
    """Whether the catalog answers for its warehouse, which is made after it begins to listen."""
    form = {"grant_type": "client_credentials", "client_id": KEY, "client_secret": SECRET, "scope": "catalog"}
    try:
        with urllib.request.urlopen(f"{rest}/v1/oauth/tokens", urllib.parse.urlencode(form).encode(), timeout=5) as answer:
            token = json.load(answer)["access_token"]
        request = urllib.request.Request(f"{rest}/v1/warehouse/namespaces", headers={"Authorization": f"Bearer {token}"})
        return urllib.request.urlopen(request, timeout=5).status == 200
    except OSError:
        return False


def seaweedfs(folder: Path) -> None:
    ports = dict(zip(PORTS, free_ports(len(PORTS))))
    (folder / "iam.json").write_text(json.dumps(IAM))
    command = [str(Path(sys.executable).parent / "weed"), "mini", f"-dir={folder}", "-ip=127.0.0.1",
               "-ip.bind=127.0.0.1", "-master.telemetry=false", "-tableBucket=warehouse", "-bucket=plain",
               f"-s3.iam.config={folder / 'iam.json'}", f"-s3.iceberg.credentialRole={ROLE}",
               *(f"-{name}={port}" for name, port in ports.items())]
    environment = {**os.environ, "AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET}
    with open(folder / "weed.log", "wb") as log:
        child = subprocess.Popen(command, cwd=folder, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    try:
        s3, rest = (f"http://127.0.0.1:{ports[name]}" for name in ("s3.port", "s3.port.iceberg"))
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not has_warehouse(rest):
            if child.poll() is not None or time.monotonic() > deadline:
                sys.exit("weed does not come up:\n" + (folder / "weed.log").read_text(errors="replace")[-4000:])
            time.sleep(0.1)
        announce({"s3": s3, "rest": rest, "key": KEY, "secret": SECRET})
    finally:
        child.kill()
        child.wait()


def azurite(folder: Path) -> None:
    from azurite import blobs

    program = subprocess.check_output([Path(__file__).parent / "azurite/install"], text=True).strip()
    (port,) = free_ports(1)
    command = ["node", program, "--blobHost", "127.0.0.1", "--blobPort", str(port), "--inMemoryPersistence",
               "--disableTelemetry", "--skipApiVersionCheck", "--silent"]
    environment = {**os.environ, "AZURITE_ACCOUNTS": f"{blobs.ACCOUNT}:{blobs.KEY}"}
    log = folder / "azurite.log"
    with open(log, "wb") as file:
        child = subprocess.Popen(command, cwd=folder, env=environment, stdin=subprocess.DEVNULL, stdout=file, stderr=file)
    try:
        deadline = time.monotonic() + PATIENCE_SECONDS
        while b"successfully listens" not in log.read_bytes():
            if child.poll() is not None or time.monotonic() > deadline:
                sys.exit("Azurite does not come up:\n" + log.read_text(errors="replace")[-4000:])
            time.sleep(0.1)
        address = f"127.0.0.1:{port}"
        blobs.connect(address).create_dir(blobs.CONTAINER)
        announce({"address": address, "account": blobs.ACCOUNT, "key": blobs.KEY, "container": blobs.CONTAINER})
    finally:
        child.kill()
        child.wait()


def tls(folder: Path) -> None:
    signed = "-CA ca.pem -CAkey ca.key -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE"
    for name, more in (("ca", ""), ("server", signed)):
        command = f"openssl req -x509 -newkey rsa:2048 -nodes -subj /CN={name} -keyout {name}.key -out {name}.pem {more}"
        subprocess.run(command.split(), cwd=folder, check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(folder / "server.pem", folder / "server.key")

    async def pipe(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            while chunk := await reader.read(1 << 16):
                writer.write(chunk)
        finally:
            writer.close()

    async def relay(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        responses, requests = await asyncio.open_connection(*sys.argv[3].split(":"))
        # Clients end without closing their connections.
        await asyncio.gather(pipe(reader, requests), pipe(responses, writer), return_exceptions=True)

    async def serve() -> None:
        server = await asyncio.start_server(relay, "127.0.0.1", 0, ssl=context)
        url = f"https://127.0.0.1:{server.sockets[0].getsockname()[1]}"
        await asyncio.to_thread(announce, {"url": url, "caFile": str(folder / "ca.pem")})

    asyncio.run(serve())


def postgres(folder: Path) -> None:
    import pgserver

    server = pgserver.get_server(folder, cleanup_mode="stop")
    try:
        announce({"url": server.get_uri()})
    finally:
        server.cleanup()


def metastore(folder: Path) -> None:
    from spark.metastore import free_port, start_metastore

    # Java names files in the encoding of the locale.
    os.environ["LC_ALL"] = "C.UTF-8"
    port = free_port()
    server = start_metastore(folder, port)
    try:
        announce({"uri": f"thrift://127.0.0.1:{port}"})
    finally:
        server.kill()
        server.wait()


def rest(folder: Path) -> None:
    import pyspark

    here = Path(__file__).parent / "spark"
    jars = subprocess.check_output([here / "jars", here / "rest_jars.txt"], text=True).strip()
    options = ["-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{jars}:{pyspark.__path__[0]}/jars/*"]
    os.execvp("java", ["java", *options, str(here / "RestCatalog.java"), str(folder)])


def nessie(folder: Path) -> None:
    here = Path(__file__).parent / "spark"
    jar = Path(subprocess.check_output([here / "jars", here / "nessie_jars.txt"], text=True).strip())
    java = jar.parent.parent / "java-21"
    if not (java / "bin/java").exists():
        subprocess.run(["micromamba", "create", "-qy", "-p", java, "-c", "conda-forge", "openjdk=21"], check=True, stdout=sys.stderr)
    port, management = free_ports(2)
    store = {"endpoint": f"http://{sys.argv[3]}", "region": "us-east-1", "path-style-access": "true",
             "request-signing-enabled": "false", "access-key": "urn:nessie-secret:quarkus:k"}
    options = {
        "quarkus.http.host": "127.0.0.1", "quarkus.http.port": port, "quarkus.management.host": "127.0.0.1",
        "quarkus.management.port": management, "quarkus.otel.sdk.disabled": "true", "k.name": KEY, "k.secret": SECRET,
        "nessie.catalog.default-warehouse": "w", "nessie.catalog.warehouses.w.location": "s3://plain",
        **{f"nessie.catalog.service.s3.default-options.{name}": value for name, value in store.items()},
    }
    command = [java / "bin/java", "-XX:TieredStopAtLevel=1", *(f"-D{name}={value}" for name, value in options.items()), "-jar", jar]
    log = folder / "nessie.log"
    with open(log, "wb") as file:
        environment = {**os.environ, "AWS_EC2_METADATA_DISABLED": "true"}
        child = subprocess.Popen(command, cwd=folder, env=environment, stdin=subprocess.DEVNULL, stdout=file, stderr=file)
    try:
        while b"Listening on" not in log.read_bytes():
            if child.poll() is not None:
                sys.exit("Nessie does not come up:\n" + log.read_text(errors="replace")[-4000:])
            time.sleep(0.1)
        announce({"uri": f"http://127.0.0.1:{port}/iceberg"})
    finally:
        child.kill()
        child.wait()


def placing(folder: Path) -> None:
    from aws.placing_catalog import Catalog, serve, serve_store

    service, server, store = sys.argv[3:]
    keys = {"s3.access-key-id": KEY, "s3.secret-access-key": SECRET, "s3.endpoint": f"http://{store}", "s3.region": "us-east-1"}
    catalog = Catalog(service, folder, server, keys)
    announce({"uri": serve(catalog), "store": serve_store(catalog)})


def announce(where: dict[str, str]) -> None:
    print(json.dumps(where), flush=True)
    sys.stdin.read()


if __name__ == "__main__":
    {"seaweedfs": seaweedfs, "azurite": azurite, "tls": tls,
     "postgres": postgres, "metastore": metastore, "rest": rest, "nessie": nessie, "placing": placing}[sys.argv[1]](Path(sys.argv[2]))
