"""Stand-ins for Google Cloud Storage, and for S3 with regions, signatures and rights. Both follow the services' documentation."""

import gzip
import hashlib
import hmac
import json
import re
from urllib.parse import quote

from scene import StoreWithGlue
from store import REGION, SECRET_KEY, Request, Response, refusal


class Google(StoreWithGlue):
    """Google's XML API. It also answers S3's clients, as Google does."""

    def __init__(self) -> None:
        super().__init__()
        # The keys that have `Content-Encoding: gzip`, and whether a client can get their stored bytes.
        self.encoded: dict[str, bool] = {}

    def storage_options(self) -> dict[str, str]:
        account = {"private_key": "", "private_key_id": "", "client_email": "", "disable_oauth": True}
        return {"google_base_url": self.endpoint, "google_service_account_key": json.dumps(account), "allow_http": "true"}

    def answer(self, request: Request) -> Response:
        if request.method in ("PUT", "POST") and "content-length" not in request.headers:
            return refusal(411, "MissingContentLength")
        if "delete" in request.query or "if-none-match" in request.headers:
            return refusal(400, "NotImplemented")
        if request.headers.get("x-goog-if-generation-match") == "0" and request.key in self.objects:
            return refusal(412, "PreconditionFailed")
        if request.method == "DELETE" and not request.query and request.key not in self.objects:
            return refusal(404, "NoSuchKey")
        return super().answer(request)

    def get_object(self, request: Request) -> Response:
        response = super().get_object(request)
        if response.status >= 300:
            return response
        headers = response.headers
        headers["x-goog-stored-content-encoding"] = "gzip" if request.key in self.encoded else "identity"
        if request.key not in self.encoded:
            return response
        if self.encoded[request.key] and request.headers.get("accept-encoding") == "gzip":
            headers["Content-Encoding"] = "gzip"
            return response
        headers.pop("Content-Range", None)
        return Response(200, headers, gzip.decompress(self.objects[request.key].content))


def signature(request: Request, scope: str, signed_headers: str) -> str:
    """Signature Version 4, over the body that has arrived."""
    query = "&".join(f"{name}={quote(value, safe='')}" for name, value in sorted(request.query.items()))
    headers = "".join(f"{name}:{request.headers[name]}\n" for name in signed_headers.split(";"))
    body_hash = hashlib.sha256(request.body).hexdigest()
    canonical = "\n".join([request.method, "/" + quote(request.key), query, headers, signed_headers, body_hash])
    text = "\n".join(["AWS4-HMAC-SHA256", request.headers["x-amz-date"], scope, hashlib.sha256(canonical.encode()).hexdigest()])
    digest = f"AWS4{SECRET_KEY}".encode()
    for part in [*scope.split("/"), text]:
        digest = hmac.digest(digest, part.encode(), "sha256")
    return digest.hex()


class Amazon(StoreWithGlue):
    """The rules apply only to Skein, so that the judge can read everything."""

    def __init__(self) -> None:
        super().__init__()
        # The buckets that exist.
        self.regions = {"old": REGION, "new": REGION}
        # A bucket and a kind of request, such as "new PUT".
        self.denied = ""

    def answer(self, request: Request) -> Response:
        if not request.headers["user-agent"].startswith("skein"):
            return super().answer(request)
        bucket = request.key.partition("/")[0]
        if bucket not in self.regions:
            return refusal(404, "NoSuchBucket")
        signed = dict(re.findall(r"(\w+)=([^,]+)", request.headers.get("authorization", "")))
        scope = signed.get("Credential", "").partition("/")[2]
        if f"/{self.regions[bucket]}/" not in scope:
            # S3 has both answers, depending on the endpoint.
            response = refusal(301, "PermanentRedirect") if bucket == "old" else refusal(400, "AuthorizationHeaderMalformed")
            response.headers["x-amz-bucket-region"] = self.regions[bucket]
            return response
        if signed["Signature"] != signature(request, scope, signed["SignedHeaders"]):
            return refusal(403, "SignatureDoesNotMatch")
        is_missing = request.kind in ("GET", "HEAD") and request.key not in self.objects
        kind = "PUT" if request.kind in ("POST", "PART") else request.kind
        if self.denied == f"{bucket} {'LIST' if is_missing else kind}":
            return refusal(403, "AccessDenied")
        return super().answer(request)
