#!/usr/bin/env python3
"""A real Gitea for as long as standard input is open, and a front that speaks the pull request APIs of GitHub and GitLab.

  gitea.py DIR | --install      (needs micromamba; --install prints the program's path)

The front is a stand-in, written from those forges' documents. It passes git's own requests on unchanged.
"""

from __future__ import annotations

import json
import os
import re
import socket
import subprocess
import sys
import threading
import time
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, unquote, urlsplit

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from service import announce, free_ports  # noqa: E402

VERSION = "1.25.5"
(PORT,) = free_ports(1)


def program() -> Path:
    prefix = Path(os.environ.get("SKEIN_CACHE", Path.home() / ".cache/skein")) / f"gitea-{VERSION}"
    if not (prefix / "bin/gitea").exists():
        subprocess.run(["micromamba", "create", "-qy", "-p", prefix, "-c", "conda-forge", f"gitea={VERSION}"], check=True, stdout=sys.stderr)
    return prefix / "bin/gitea"


def read(path: str, headers: dict[str, str]) -> Any:
    connection = HTTPConnection("127.0.0.1", PORT)
    connection.request("GET", f"/api/v1/repos/{path}", headers=headers)
    return json.load(connection.getresponse())


def readiness(pull: dict[str, Any], headers: dict[str, str]) -> str:
    """GitHub's `mergeable_state`. A conflict and a test that still runs look alike in Gitea, and both are `unknown` here."""
    name = pull["base"]["repo"]["full_name"]
    if not pull["mergeable"]:
        return "unknown"
    if read(f"{name}/branches/{pull['base']['ref']}", headers)["required_approvals"]:
        return "blocked"
    checks = read(f"{name}/commits/{pull['head']['sha']}/status", headers)
    return "unstable" if checks["total_count"] and checks["state"] != "success" else "clean"


def as_gitlab(pull: dict[str, Any], ready: str) -> dict[str, Any]:
    state = "merged" if pull["merged"] else {"open": "opened"}.get(pull["state"], "closed")
    return {"iid": pull["number"], "web_url": pull["html_url"], "description": pull["body"], "state": state,
            "title": re.sub("^WIP:", "Draft:", pull["title"]), "source_project_id": 1, "target_project_id": 1,
            "target_branch": pull["base"]["ref"], "sha": pull["head"]["sha"], "merge_commit_sha": pull["merge_commit_sha"],
            "detailed_merge_status": {"unknown": "checking", "blocked": "not_approved"}.get(ready, "mergeable"),
            "head_pipeline": {"status": "failed"} if ready == "unstable" else None}


def as_github(pull: dict[str, Any], ready: str) -> dict[str, Any]:
    title = pull["title"].removeprefix("WIP: ")
    return {**pull, "title": title, "node_id": json.dumps([pull["base"]["repo"]["full_name"], pull["number"], title]),
            "mergeable": pull["mergeable"] or None, "mergeable_state": ready}


class Front(BaseHTTPRequestHandler):
    limited: set[str] = set()

    def answer(self) -> None:
        url, method, body = urlsplit(self.path), self.command, self.rfile.read(int(self.headers.get("content-length", 0)))
        if method == "POST" and url.path.startswith("/api/") and url.path not in self.limited:
            # The first pull request of each repository meets a rate limit.
            self.limited.add(url.path)
            self.send_response(403 if url.path.startswith("/api/v3/") else 429)
            self.send_header("retry-after", "1")
            self.send_header("content-length", "0")
            return self.end_headers()
        query, path = dict(parse_qsl(url.query)), self.path
        headers = {name: value for name, value in self.headers.items() if name.lower() != "content-length"}
        sent = json.loads(body or b"{}") if url.path.startswith("/api/") else {}
        mutation = None
        if url.path == "/api/graphql":
            (mutation,) = re.findall(r"(convertPullRequestToDraft|markPullRequestReadyForReview)\(input: \{ pullRequestId: \$id \}\)", sent["query"])
            name, number, title = json.loads(sent["variables"]["id"])
            path, method = f"/api/v1/repos/{name}/pulls/{number}", "PATCH"
            body = json.dumps({"title": f"WIP: {title}" if mutation == "convertPullRequestToDraft" else title}).encode()
        elif method == "POST" and url.path.startswith("/api/v3/") and sent.get("draft"):
            body = json.dumps({**sent, "title": f"WIP: {sent['title']}"}).encode()
        gitlab = re.fullmatch(r"/api/v4/projects/([^/]+)(.*)", url.path)
        if gitlab:
            path = f"/api/v1/repos/{unquote(gitlab[1])}{gitlab[2].replace('merge_requests', 'pulls')}?state=all"
        if method == "PUT" and url.path.endswith("/merge"):
            # A token that may pass the branch's protection does so without being asked, as an administrator's does on GitHub.
            style = sent.get("merge_method", "squash" if sent.get("squash") else "merge")
            method, body = "POST", json.dumps({"Do": style, "head_commit_id": sent["sha"], "force_merge": True}).encode()
        elif gitlab:
            names = {"source_branch": "head", "target_branch": "base", "title": "title", "description": "body"}
            body = json.dumps({names[key]: re.sub("^Draft:", "WIP:", value) for key, value in sent.items()}).encode()
            method = {"PUT": "PATCH", "PATCH": "PUT"}.get(method, method)
        connection = HTTPConnection("127.0.0.1", PORT)
        connection.request(method, path.replace("/api/v3/", "/api/v1/"), body, headers)
        response = connection.getresponse()
        content = response.read()
        if mutation and response.status < 300:
            content = json.dumps({"data": {mutation: {"pullRequest": {"isDraft": json.loads(content)["draft"]}}}}).encode()
        elif re.fullmatch(r"/api/.*/(pulls|merge_requests)(/\d+)?", url.path) and response.status < 300:
            found, shape = json.loads(content), as_gitlab if gitlab else as_github
            branch = query.get("source_branch") or query.get("head", "").removeprefix("team:")
            if isinstance(found, list):
                content = json.dumps([shape(one, "unknown") for one in found if one["head"]["label"] == branch]).encode()
            else:
                content = json.dumps(shape(found, readiness(found, headers))).encode()
        self.send_response(response.status)
        for name in ("content-type", "content-encoding", "www-authenticate"):
            if value := response.getheader(name):
                self.send_header(name, value)
        self.send_header("content-length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    do_GET = do_POST = do_PUT = do_PATCH = answer

    def log_message(self, format: str, *args: object) -> None:
        pass


def is_listening() -> bool:
    """Gitea logs its start before it listens, so only a connection tells."""
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", PORT)) == 0


def main(folder: Path) -> None:
    (folder / "app.ini").write_text(f"""WORK_PATH = {folder}
I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = {PORT}
ROOT_URL = http://127.0.0.1:{PORT}/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
[security]
INSTALL_LOCK = true
[cron.update_checker]
ENABLED = false
""")
    gitea, log = [str(program()), "--config", str(folder / "app.ini")], folder / "gitea.log"
    environment = {**os.environ, "USER": os.environ.get("USER", "tester"), "HOME": str(folder)}
    user = ["--username", "team"]
    for arguments in (["migrate"], ["admin", "user", "create", *user, "--random-password", "--email", "team@example.org", "--must-change-password=false"],
                      ["admin", "user", "generate-access-token", *user, "--scopes", "all", "--raw"]):
        printed = subprocess.check_output([*gitea, *arguments], env=environment, text=True)
    # Gitea's log is on standard output too, and its lines can come before or after the token.
    (token,) = re.findall(r"^[0-9a-f]{40}$", printed, re.MULTILINE)
    with open(log, "wb") as file:
        child = subprocess.Popen([*gitea, "web"], env=environment, stdin=subprocess.DEVNULL, stdout=file, stderr=file)
    try:
        while not is_listening():
            if child.poll() is not None:
                sys.exit("Gitea does not come up:\n" + log.read_text(errors="replace")[-4000:])
            time.sleep(0.1)
        front = ThreadingHTTPServer(("127.0.0.1", 0), Front)
        threading.Thread(target=front.serve_forever, daemon=True).start()
        announce({"url": f"http://127.0.0.1:{PORT}", "front": f"http://127.0.0.1:{front.server_port}", "token": token})
    finally:
        child.kill()
        child.wait()


if __name__ == "__main__":
    if sys.argv[1] == "--install":
        print(program())
    else:
        main(Path(sys.argv[1]))
