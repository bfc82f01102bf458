"""The company's network: a bridge with the services' addresses, and hosts that each have their own namespaces and root folder."""

from __future__ import annotations

import shutil
import socket
import subprocess
from pathlib import Path

from waiting import Stuck

# These names belong to the script's own namespace. People work at `office`, which also answers as the cloud's API.
ADDRESSES = {"office": "10.0.0.1", "metastore": "10.0.0.2", "store": "10.0.0.3"}
HOST_ADDRESSES = {f"skein-{number}": f"10.0.0.{10 + number}" for number in range(1, 100)}
NAMES = "127.0.0.1 localhost\n" + "".join(f"{address} {name}\n" for name, address in (ADDRESSES | HOST_ADDRESSES).items())
ENVIRONMENT = {"PATH": "/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin", "HOME": "/root", "NO_COLOR": "1"}
# A host sees the machine's system and Skein's programs read-only, and nothing else outside its own folder.
BOOT = """
cd "$1"
hostname "$2"
for system in usr bin sbin lib lib64; do
  if [ -L /$system ]; then cp -P /$system .; elif [ -d /$system ]; then mkdir $system; mount --bind -o ro /$system $system; fi
done
mount --bind -o ro "$3" usr/local/bin
for device in null zero random urandom; do touch dev/$device; mount --bind /dev/$device dev/$device; done
mount -t proc proc proc
exec chroot . sh -c 'echo booted; exec sleep infinity'
"""


def ip(*commands: str, prefix: tuple[str, ...] = ()) -> None:
    subprocess.run([*prefix, "ip", "-batch", "-"], input="\n".join(commands) + "\n", text=True, check=True)


def create(folder: Path) -> None:
    ip("link set lo up", "link add name switch address 02:00:00:00:00:01 type bridge", "link set switch up")
    for name in ADDRESSES:
        connect(name)
    socket.sethostname("office")
    (folder / "names").write_text(NAMES)
    subprocess.run(["mount", "--bind", folder / "names", "/etc/hosts"], check=True)


def connect(service: str) -> None:
    ip(f"address add {ADDRESSES[service]}/24 dev switch")


def disconnect(service: str) -> None:
    """Packets for the service get no answer from now on, so open connections hang."""
    ip(f"address delete {ADDRESSES[service]}/24 dev switch")


class Host:
    def __init__(self, folder: Path, name: str, programs: Path) -> None:
        self.name = name
        self.root = folder / name
        for path in ("dev", "proc", "tmp", "root", "etc/skein", "etc/ssl/certs", "var/lib/skein"):
            (self.root / path).mkdir(parents=True)
        self.write("/etc/hosts", NAMES)
        self.write("/etc/nsswitch.conf", "hosts: files\n")
        for bundle in Path("/etc/ssl/certs").glob("ca-*.crt"):
            shutil.copy(bundle, self.root / "etc/ssl/certs")
        namespaces = ["--net", "--mount", "--uts", "--pid"]
        command = ["unshare", *namespaces, "--kill-child", "sh", "-ec", BOOT, "boot", str(self.root), name, str(programs)]
        self.holder = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, env=ENVIRONMENT)
        if self.holder.stdout is None or not self.holder.stdout.readline():
            raise Stuck(f"The host {name} does not boot.")
        init = Path(f"/proc/{self.holder.pid}/task/{self.holder.pid}/children").read_text().strip()
        self.enter = ("nsenter", "--target", init, *namespaces, "--root", "--wd")
        ip(f"link add name {name} type veth peer name eth0 netns {init}", f"link set {name} master switch up")
        ip("link set lo up", f"address add {HOST_ADDRESSES[name]}/24 dev eth0", "link set eth0 up",
           prefix=("nsenter", "--target", init, "--net"))

    def file(self, path: str) -> Path:
        return self.root / path.removeprefix("/")

    def write(self, path: str, text: str, mode: int = 0o600) -> None:
        self.file(path).write_text(text)
        self.file(path).chmod(mode)

    def power_off(self) -> None:
        """The cable goes first, so that no peer is told."""
        ip(f"link delete {self.name}")
        self.holder.kill()
        self.holder.wait()
