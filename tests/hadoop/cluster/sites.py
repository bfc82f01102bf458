"""The XML files: those that clients get in `conf`, and those of the servers."""

from __future__ import annotations

from argparse import Namespace
from collections.abc import Mapping
from pathlib import Path
from xml.sax.saxutils import escape

from kerberos import REALM

QOP = {"authentication": "auth", "integrity": "auth-int", "privacy": "auth-conf"}
Settings = dict[str, str]


def core(options: Namespace) -> Settings:
    settings = {
        "fs.defaultFS": "hdfs://cluster",
        "fs.viewfs.mounttable.view.link./warehouse": "hdfs://cluster/warehouse",
        "fs.viewfs.mounttable.view.link./lake": "hdfs://cluster/lake",
        "hadoop.proxyuser.hive.hosts": "*",
        "hadoop.proxyuser.hive.users": "*",
        "hadoop.security.authentication": "simple" if options.simple else "kerberos",
    }
    return settings if options.simple else settings | {"hadoop.rpc.protection": options.protection}


def hdfs(options: Namespace, ports: list[int]) -> Settings:
    settings = {
        "dfs.nameservices": "cluster",
        "dfs.ha.namenodes.cluster": "nn1,nn2",
        "dfs.namenode.rpc-address.cluster.nn1": f"localhost:{ports[0]}",
        "dfs.namenode.rpc-address.cluster.nn2": f"localhost:{ports[1]}",
        "dfs.client.failover.proxy.provider.cluster": "org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider",
        "dfs.replication": "2",
        "dfs.blocksize": str(options.block_size),
    }
    if not options.simple:
        settings |= {
            "dfs.namenode.kerberos.principal": f"hdfs/_HOST@{REALM}",
            "dfs.datanode.kerberos.principal": f"hdfs/_HOST@{REALM}",
            "dfs.block.access.token.enable": "true",
            "dfs.data.transfer.protection": options.protection,
        }
        if options.protection == "privacy":
            settings["dfs.encrypt.data.transfer.cipher.suites"] = "AES/CTR/NoPadding"
    return settings | dict(setting.split("=", 1) for setting in options.set)


def hive(options: Namespace, port: int) -> Settings:
    # The metastore makes a new database's folder as the caller, who cannot write to /warehouse.
    settings = {"hive.metastore.uris": f"thrift://localhost:{port}", "hive.metastore.warehouse.dir": "hdfs://cluster/lake"}
    if not options.simple:
        settings |= {
            "hive.metastore.sasl.enabled": "true",
            "hive.metastore.kerberos.principal": f"hive/_HOST@{REALM}",
            "hive.server2.authentication": "KERBEROS",
            "hive.server2.authentication.kerberos.principal": f"hive/_HOST@{REALM}",
            "hive.server2.thrift.sasl.qop": QOP[options.protection],
        }
    return settings


def hdfs_servers(keytab: str, ports: list[int]) -> Settings:
    return {
        "dfs.namenode.keytab.file": keytab,
        "dfs.datanode.keytab.file": keytab,
        "dfs.datanode.kerberos.principal": f"hdfs/localhost@{REALM}",
        "dfs.web.authentication.kerberos.principal": f"HTTP/localhost@{REALM}",
        "dfs.web.authentication.kerberos.keytab": keytab,
        # Else data nodes demand HTTPS for web pages that no test opens. Data transfer still demands SASL.
        "ignore.secure.ports.for.testing": "true",
        "dfs.namenode.fs-limits.min-block-size": "512",
        # With three data nodes, passing over a busy one leaves too few.
        "dfs.namenode.redundancy.considerLoad": "false",
        # Data nodes learn from a heartbeat which name node is active.
        "dfs.heartbeat.interval": "1",
        "dfs.namenode.safemode.extension": "0",
        "dfs.client.block.write.locateFollowingBlock.initial.delay.ms": "20",
        "dfs.client.block.write.locateFollowingBlock.retries": "12",
        **{f"ipc.{port}.scheduler.impl": "Hdfs$Calls" for port in ports},
    }


def hive_servers(keytab: str, folder: Path) -> Settings:
    return {
        # A server would put the machine's name for _HOST.
        "hive.metastore.kerberos.principal": f"hive/localhost@{REALM}",
        "hive.metastore.kerberos.keytab.file": keytab,
        "hive.server2.authentication.kerberos.principal": f"hive/localhost@{REALM}",
        "hive.server2.authentication.kerberos.keytab": keytab,
        "hive.server2.authentication.spnego.principal": f"HTTP/localhost@{REALM}",
        "hive.server2.authentication.spnego.keytab": keytab,
        "hive.server2.enable.doAs": "false",
        "hive.server2.thrift.bind.host": "localhost",
        "hive.exec.scratchdir": f"file:{folder}/tmp/scratch",
        "hive.metastore.schema.verification": "false",
        "datanucleus.schema.autoCreateAll": "true",
        "javax.jdo.option.ConnectionURL": "jdbc:derby:memory:metastore;create=true",
    }


def write_site(path: Path, settings: Mapping[str, str]) -> None:
    properties = "".join(
        f"  <property>\n    <name>{escape(name)}</name>\n    <value>{escape(value)}</value>\n  </property>\n"
        for name, value in settings.items()
    )
    head = '<?xml version="1.0" encoding="UTF-8"?>\n<?xml-stylesheet type="text/xsl" href="configuration.xsl"?>\n'
    path.write_text(f"{head}<configuration>\n{properties}</configuration>\n")


def write(folder: Path, options: Namespace, namenodes: list[int], metastore: int) -> None:
    keytab = f"{folder}/services.keytab"
    # The cluster's users have no accounts on the machine.
    groups = {"hadoop.security.group.mapping": "org.apache.hadoop.security.NullGroupsMapping"}
    files = {"core": (core(options), groups), "hdfs": (hdfs(options, namenodes), hdfs_servers(keytab, namenodes))}
    if not options.hdfs_only:
        files["hive"] = (hive(options, metastore), hive_servers(keytab, folder))
    for name, (clients, servers) in files.items():
        write_site(folder / f"conf/{name}-site.xml", clients)
        write_site(folder / f"servers/{name}-site.xml", clients | servers)
