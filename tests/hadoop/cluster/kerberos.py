"""MIT KDCs: the cluster's realm, and two more for faults."""

from __future__ import annotations

import secrets
import socket
import time

from processes import Processes, free_port

REALM = "EXAMPLE.TEST"
OTHER = "OTHER.TEST"
SKEWED = "SKEWED.TEST"
CLIENT = f"skein@{REALM}"
SERVICES = ("hdfs/localhost", "hive/localhost", "HTTP/localhost")

# Services accept a ticket for `clockskew` seconds past its end. With `kdc_timesync`, MIT's client would adopt a KDC's wrong time.
CLIENT_SETTINGS = f"""[libdefaults]
  default_realm = {REALM}
  dns_lookup_kdc = false
  dns_lookup_realm = false
  dns_uri_lookup = false
  dns_canonicalize_hostname = false
  qualify_shortname = ""
  rdns = false
  udp_preference_limit = 1
  clockskew = 5
  kdc_timesync = 0

[domain_realm]
  localhost = {REALM}

[realms]
"""


def configure(processes: Processes, ports: dict[str, int]) -> None:
    folder = processes.folder
    client, server = CLIENT_SETTINGS, f"[logging]\n  default = FILE:{folder}/kdc.log\n[realms]\n"
    for realm, port in ports.items():
        client += f"  {realm} = {{\n    kdc = 127.0.0.1:{port}\n  }}\n"
        server += f"""  {realm} = {{
    database_name = {folder}/tmp/{realm}
    key_stash_file = {folder}/tmp/{realm}.stash
    kdc_listen = 127.0.0.1:{port}
    kdc_tcp_listen = 127.0.0.1:{port}
    max_life = 1d
    max_renewable_life = 7d
  }}
"""
    (folder / "conf/krb5.conf").write_text(client)
    (folder / "kdc.conf").write_text(server)


def principal(name: str, keytab: str, options: str = "") -> str:
    """What kadmin is told to make a principal and its keytab."""
    return f"addprinc -randkey {options} {name}\nktadd -k {keytab}.keytab {name}\n"


def start_realm(processes: Processes, realm: str, port: int, principals: str) -> None:
    processes.run("kdb5_util", "-r", realm, "-P", secrets.token_hex(), "create", "-s")
    processes.run("kadmin.local", "-r", realm, "-p", "admin", lines=principals)
    kdc = processes.start("kdc", "krb5kdc", "-n", "-T", "3600" if realm == SKEWED else "0", "-r", realm)
    while kdc.poll() is None:
        with socket.socket() as tried:
            if tried.connect_ex(("127.0.0.1", port)) == 0:
                return
        time.sleep(0.02)
    raise processes.failure("kdc")


def start(processes: Processes, ticket_seconds: int) -> dict[str, object]:
    """Starts the KDCs, and returns their part of the announcement."""
    user = f'+requires_preauth -maxlife "{ticket_seconds} seconds"'
    services = "".join(principal(name, "services") for name in SERVICES)
    realms = {
        REALM: services + principal("skein", "skein", user) + principal("outdated", "outdated", user) + "cpw -randkey outdated\n",
        OTHER: principal("skein", "other", user),
        SKEWED: principal("skein", "skewed", user),
    }
    ports = {realm: free_port() for realm in realms}
    configure(processes, ports)
    for realm, principals in realms.items():
        start_realm(processes, realm, ports[realm], principals)

    def login(name: str, keytab: str) -> dict[str, str]:
        return {"principal": name, "keytab": f"{processes.folder}/{keytab}.keytab"}

    return {
        "krb5_conf": f"{processes.folder}/conf/krb5.conf",
        **login(CLIENT, "skein"),
        "outdated": login(f"outdated@{REALM}", "outdated"),
        "other_realm": login(f"skein@{OTHER}", "other"),
        "skewed": login(f"skein@{SKEWED}", "skewed"),
    }
