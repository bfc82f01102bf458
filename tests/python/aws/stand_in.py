"""Glue and STS for as long as standard input is open: moto or ministack, behind a front that adds what they lack.

  stand_in.py moto|ministack DIR

As AWS documents it, the front checks signatures, pages every list, splits partitions into segments, throttles with
status 400, and enforces the rules in `glue_rules.py`. A table with the parameter `governed` is registered with
Lake Formation, which denies access to the database `locked`.
Requests with the header X-Test are the test's own, and are neither checked nor throttled. They may also be SetFault
and GetFault, which `Fault` describes.
"""

import itertools
import json
import os
import re
import socket
import subprocess
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import requests
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from glue_rules import Answer, Document, StrictGlue, refusal, table_of

# The first is the key of the tests' object store too. The second may only assume a role.
SECRETS = {"tester": "secret-of-the-test", "outsider": "secret-of-the-outsider"}
LISTS = {"GetDatabases": "DatabaseList", "GetTables": "TableList", "GetPartitions": "Partitions"}
PAGE = 100
LOCK, CALLS, CACHE = threading.Condition(), itertools.count(1), {}


def backend(operation, request):
    headers = {
        "X-Amz-Target": f"AWSGlue.{operation}", "Content-Type": "application/x-amz-json-1.1",
        "Authorization": "AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/glue/aws4_request, SignedHeaders=host, Signature=0",
    }
    answer = requests.post(BACKEND, json.dumps(request), headers=headers, timeout=60)
    return answer.status_code, answer.json() if answer.content else {}


STRICT = StrictGlue(backend)


def page(operation, request):
    first, segment = int(request.pop("NextToken", 0)), request.pop("Segment", {"SegmentNumber": 0, "TotalSegments": 1})
    key, field = (operation, json.dumps(request)), LISTS[operation]
    if key not in CACHE:
        items = []
        while True:
            status, answer = backend(operation, request)
            if status != 200:
                return status, answer
            items += answer[field]
            if not answer.get("NextToken"):
                break
            request["NextToken"] = answer["NextToken"]
        CACHE[key] = items
    items = CACHE[key][segment["SegmentNumber"] :: segment["TotalSegments"]]
    return 200, {field: items[first : first + PAGE], **({"NextToken": str(first + PAGE)} if first + PAGE < len(items) else {})}


def glue(operation, request):
    if operation in LISTS:
        return page(operation, request)
    if not operation.startswith("Get"):
        for key in [key for key in CACHE if json.loads(key[1]).get("TableName") in (None, table_of(request)[1])]:
            del CACHE[key]
    status, answer = STRICT.call(operation, request)
    if operation == "GetTable" and status == 200:
        answer["Table"]["IsRegisteredWithLakeFormation"] = "governed" in (answer["Table"].get("Parameters") or {})
    return status, answer


class Fault:
    """Hits one write, after `Skip` others. The operation `Except` is spared. The next SetFault ends it. Its `Kind` is one of:

    lose       the write is applied, and its connection is closed
    stall      the write is applied; its connection and all later writes wait until the fault ends
    delay      the connection is closed, and the write is applied when the fault ends
    fail_item  the first partition of a BatchCreatePartition is not created
    deny       every `Operation` on the `Table` (DATABASE.NAME) is denied, without a hint at the missing right

    `Time` sets the date of the responses, in seconds since 1970.
    GetFault also tells how many listings of partitions have begun since SetFault, and how many partitions were sent.
    """

    def __init__(self) -> None:
        self.rule: Document = {}
        self.struck: tuple[str, Document] | None = None
        self.listings = 0
        self.partitions = 0

    def replace(self, rule: Document) -> Answer:
        if self.struck and self.rule["Kind"] == "delay":
            glue(*self.struck)
        self.rule = {"Skip": 0, **rule}
        self.struck = None
        self.listings = 0
        self.partitions = 0
        LOCK.notify_all()
        return 200, {}

    def write(self, operation: str, request: Document) -> Answer | None:
        LOCK.wait_for(lambda: not (self.struck and self.rule["Kind"] == "stall"))
        rule = self.rule
        self.partitions += len(request.get("PartitionInputList", []))
        if rule.get("Kind") == "deny":
            if (operation, ".".join(table_of(request))) == (rule["Operation"], rule["Table"]):
                return refusal("AccessDeniedException", "Access denied")
            return glue(operation, request)
        if self.struck or "Kind" not in rule or rule.get("Except") == operation:
            return glue(operation, request)
        if rule["Skip"]:
            rule["Skip"] -= 1
            return glue(operation, request)
        self.struck = (operation, request)
        if rule["Kind"] == "fail_item":
            values = request["PartitionInputList"].pop(0)["Values"]
            glue(operation, request)
            return 200, {"Errors": [{"PartitionValues": values, "ErrorDetail": {"ErrorCode": "InternalServiceException"}}]}
        if rule["Kind"] != "delay":
            glue(operation, request)
        if rule["Kind"] == "stall":
            LOCK.wait_for(lambda: self.rule is not rule)
        return None


FAULT = Fault()


class Front(BaseHTTPRequestHandler):
    def caller(self, body):
        """The key that has signed the request, by botocore's own computation."""
        pattern = r"Credential=([^/]+)/\d+/([^/]+)/([^/]+)/.*SignedHeaders=([^,]+), ?Signature=(\w+)"
        key, region, service, names, signature = re.search(pattern, self.headers["Authorization"]).groups()
        headers = {name: self.headers[name] for name in names.split(";")}
        request = AWSRequest("POST", f"http://{self.headers['Host']}{self.path}", headers, body)
        request.context["timestamp"] = self.headers["X-Amz-Date"]
        signer = SigV4Auth(Credentials(key, SECRETS.get(key, "")), service, region)
        signer.headers_to_sign = lambda request: request.headers
        expected = signer.signature(signer.string_to_sign(request, signer.canonical_request(request)), request)
        return key if signature == expected else None

    def answer(self, body):
        operation = self.headers.get("X-Amz-Target", "").removeprefix("AWSGlue.")
        if "X-Test" not in self.headers:
            caller = self.caller(body)
            if caller is None:
                return refusal("InvalidSignatureException", "The signature does not match.")
            if not operation:
                headers = {name: self.headers[name] for name in ("Authorization", "Content-Type")}
                text = requests.post(BACKEND, body, headers=headers, timeout=60).text
                key, secret = (re.search(f"<{name}>(.*?)<", text)[1] for name in ("AccessKeyId", "SecretAccessKey"))
                SECRETS[key] = secret
                return 200, text
            if caller == "outsider":
                return refusal("AccessDeniedException", f"outsider is not authorized to perform: glue:{operation}")
            if json.loads(body).get("DatabaseName") == "locked":
                return refusal("AccessDeniedException", "Insufficient Lake Formation permission(s): Required Describe")
            if operation in (*LISTS, "GetTable") and next(CALLS) % 7 == 0:
                return refusal("ThrottlingException", "Rate exceeded")
            if operation == "GetPartitions" and "Segment" not in json.loads(body):
                FAULT.listings += 1
            if not operation.startswith("Get"):
                return FAULT.write(operation, json.loads(body))
        elif operation == "SetFault":
            return FAULT.replace(json.loads(body))
        elif operation == "GetFault":
            return 200, {"Operation": FAULT.struck[0] if FAULT.struck else None, "Listings": FAULT.listings, "Partitions": FAULT.partitions}
        return glue(operation, json.loads(body))

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        with LOCK:
            outcome = self.answer(body)
        if outcome is None:
            return
        status, answer = outcome
        sent = (answer if isinstance(answer, str) else json.dumps(answer)).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/x-amz-json-1.1")
        self.send_header("Content-Length", str(len(sent)))
        self.end_headers()
        self.wfile.write(sent)

    def date_time_string(self, timestamp: float | None = None) -> str:
        return super().date_time_string(FAULT.rule.get("Time", timestamp))

    def log_message(self, *arguments):
        pass


with socket.socket() as free:
    free.bind(("127.0.0.1", 0))
    PORT = free.getsockname()[1]
BACKEND = f"http://127.0.0.1:{PORT}"
# ministack's own launcher would listen on all interfaces.
COMMAND = {
    "moto": ["moto.server", "-H", "127.0.0.1", "-p", str(PORT)],
    "ministack": ["uvicorn", "ministack.app:app", "--lifespan", "off", "--host", "127.0.0.1", "--port", str(PORT)],
}[sys.argv[1]]
HERE, PYTHON = Path(__file__).resolve().parent, sys.executable
if sys.argv[1] == "ministack":
    PYTHON = subprocess.check_output([HERE.parent / "venv", HERE / "ministack.txt"], text=True).strip()
ENVIRONMENT = {
    **os.environ, "GATEWAY_PORT": str(PORT), "AWS_EC2_METADATA_DISABLED": "true", "AWS_ENDPOINT_URL": BACKEND,
    "AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test",
}
with open(f"{sys.argv[2]}/backend.log", "wb") as log:
    child = subprocess.Popen([PYTHON, "-m", *COMMAND], env=ENVIRONMENT, cwd=sys.argv[2], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
try:
    while True:
        try:
            backend("GetDatabases", {})
            break
        except requests.ConnectionError:
            if child.poll() is not None:
                sys.exit(f"{sys.argv[1]} has ended; see {log.name}")
            time.sleep(0.1)
    ThreadingHTTPServer.request_queue_size = 128
    server = ThreadingHTTPServer(("127.0.0.1", 0), Front)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    print(json.dumps({"url": f"http://127.0.0.1:{server.server_port}", "s3": BACKEND, "python": sys.executable}), flush=True)
    sys.stdin.read()
finally:
    child.kill()
    child.wait()
