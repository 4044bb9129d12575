"""An S3 service in this process, with short pages and injected faults. It verifies signatures."""

import hashlib
import hmac
import re
import ssl
import threading
import time
from base64 import b64encode
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, quote, unquote
from xml.sax.saxutils import escape

ACCESS_KEY = "AKIDTEST"
SECRET_KEY = "test/secret+key"
BUCKET = "backups"
PAGE_ENTRIES = 3
DROP = "drop"  # a fault: the connection is closed without a response


def error(status, code, **headers):
    return status, f"<Error><Code>{code}</Code><Message>m</Message></Error>".encode(), headers


def signature_problem(method, target, headers, body, secrets):
    """Follows the specification, so it also rejects a request that is not in canonical form."""
    pattern = r"AWS4-HMAC-SHA256 Credential=(\w+)/(\S+), SignedHeaders=(\S+), Signature=(\w+)"
    found = re.fullmatch(pattern, headers.get("Authorization", ""))
    if not found or found[1] not in secrets:
        return error(403, "InvalidAccessKeyId")
    access_key, scope, signed, signature = found.groups()
    names = signed.split(";")
    if any(name.lower().startswith("x-amz-") and name.lower() not in names for name in headers):
        return error(403, "AccessDenied")
    path, _, query = target.partition("?")
    pairs = sorted(parse_qsl(query.replace("+", "%2B"), keep_blank_values=True))
    canonical = [
        method,
        quote(unquote(path)),
        "&".join(f"{name}={quote(value, safe='')}" for name, value in pairs),
        "".join(f"{name}:{headers[name].strip()}\n" for name in sorted(names)),
        signed,
        hashlib.sha256(body).hexdigest(),
    ]
    digest = hashlib.sha256("\n".join(canonical).encode()).hexdigest()
    key = f"AWS4{secrets[access_key]}".encode()
    for part in [
        *scope.split("/"),
        f"AWS4-HMAC-SHA256\n{headers['X-Amz-Date']}\n{scope}\n{digest}",
    ]:
        key = hmac.digest(key, part.encode(), "sha256")
    if key.hex() != signature or headers["x-amz-content-sha256"] != canonical[-1]:
        return error(403, "SignatureDoesNotMatch")
    if body and headers["Content-MD5"] != b64encode(hashlib.md5(body).digest()).decode():
        return error(400, "InvalidDigest")
    return None


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def respond(self):
        size = int(self.headers.get("Content-Length", 0))
        body = self.server.service.read_body(self.rfile, size)
        reply = DROP
        if len(body) == size:
            reply = self.server.service.serve(self.command, self.path, self.headers, body)
        if reply == DROP:
            self.close_connection = True
            return
        status, content, headers = reply
        self.send_response(status)
        for name, value in {"Content_Length": len(content), **headers}.items():
            self.send_header(name.replace("_", "-"), str(value))
        self.end_headers()
        self.wfile.write(content)

    do_GET = do_PUT = do_POST = do_DELETE = respond

    def date_time_string(self, timestamp=None):
        return super().date_time_string(self.server.service.now())

    def log_message(self, *_):
        pass


class FakeService:
    """Listens on loopback, and passes each request to `serve`."""

    def __init__(self, certificate=None, key=None):
        self.seconds_ahead = 0  # of its clock
        self.read_body = lambda stream, size: stream.read(size)
        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.service = self
        origin = "http://127.0.0.1"
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate, key)
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
            origin = "https://localhost"
        self.endpoint = f"{origin}:{self.server.server_port}"

    def __enter__(self):
        threading.Thread(target=self.server.serve_forever, args=[0.02], daemon=True).start()
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()

    def now(self):
        return time.time() + self.seconds_ahead


class FakeS3(FakeService):
    """`fault(method, key)` runs before each request, and may return a reply or DROP."""

    def __init__(self, certificate=None, key=None):
        super().__init__(certificate, key)
        self.secrets = {ACCESS_KEY: SECRET_KEY}
        self.objects = {}
        self.written_at = {}  # in seconds since the epoch
        self.requests = []
        self.last_headers = None
        self.fault = lambda method, key: None

    def signer(self):
        """The access key of the last request."""
        return re.search(r"Credential=(\w+)", self.last_headers["Authorization"])[1]

    def keys(self, part=""):
        return sorted(key for key in list(self.objects) if part in key)

    def serve(self, method, target, headers, body):
        path, _, query = target.partition("?")
        if headers["Host"].startswith(f"{BUCKET}."):
            path = f"/{BUCKET}{path}"
        bucket, _, key = unquote(path)[1:].partition("/")
        self.requests.append((method, key))
        self.last_headers = headers
        problem = signature_problem(method, target, headers, body, dict(self.secrets))
        if reply := problem or self.fault(method, key):
            return reply
        if bucket != BUCKET:
            return error(404, "NoSuchBucket")
        if method == "PUT":
            self.written_at[key] = self.now()
            self.objects[key] = body
            return 200, b"", {}
        if method == "DELETE":
            self.objects.pop(key, None)
            return 204, b"", {}
        if not key:
            return 200, self.page(dict(parse_qsl(query))).encode(), {}
        return (200, self.objects[key], {}) if key in self.objects else error(404, "NoSuchKey")

    def page(self, query):
        prefix = query.get("prefix", "")
        entries = {}
        for key, content in list(self.objects.items()):
            if not key.startswith(prefix):
                continue
            name, slash, _ = key[len(prefix) :].partition(query["delimiter"])
            shown = escape(prefix + name + slash)
            written = time.strftime("%FT%T.000Z", time.gmtime(self.written_at.get(key)))
            details = f"<LastModified>{written}</LastModified><Size>{len(content)}</Size>"
            entries[prefix + name + slash] = (
                f"<CommonPrefixes><Prefix>{shown}</Prefix></CommonPrefixes>"
                if slash
                else f"<Contents><Key>{shown}</Key>{details}</Contents>"
            )
        # The first page is empty, and tokens need escaping: S3 allows both.
        token = query.get("continuation-token")
        after = (token or "").removeprefix("+=&")
        rest = sorted(name for name in entries if name > after)
        names = rest[:PAGE_ENTRIES] if token else []
        more = len(rest) > len(names)
        text = "".join(entries[name] for name in names)
        text += f"<IsTruncated>{str(more).lower()}</IsTruncated>"
        if more:
            next_token = escape("+=&" + (names[-1] if names else ""))
            text += f"<NextContinuationToken>{next_token}</NextContinuationToken>"
        start = '<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">'
        return f'<?xml version="1.0" encoding="UTF-8"?>\n{start}{text}</ListBucketResult>'
