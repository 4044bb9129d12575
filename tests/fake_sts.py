"""A token service in this process, which issues credentials for a FakeS3."""

import time
from urllib.parse import parse_qsl

from fake_s3 import FakeService, error

ROLE = "arn:aws:iam::123456789012:role/backups"


def sts_error(status, code, message="m"):
    details = f"<Type>Sender</Type><Code>{code}</Code><Message>{message}</Message>"
    return status, f"<ErrorResponse><Error>{details}</Error></ErrorResponse>".encode(), {}


class FakeSts(FakeService):
    """`fault()` runs before each request, and may return a reply."""

    def __init__(self, s3, token, certificate=None, key=None):
        super().__init__(certificate, key)
        self.s3 = s3
        self.token = token  # the only valid one
        self.lifetime = 3600
        self.tokens = []  # of all requests
        self.expiry = {}  # by session token, on the monotonic clock
        self.expired_uses = 0
        self.fault = lambda: None
        s3.secrets.clear()
        s3.fault = self.check_session

    def check_session(self, *_):
        if time.monotonic() < self.expiry[self.s3.last_headers["x-amz-security-token"]]:
            return None
        self.expired_uses += 1
        return error(400, "ExpiredToken")

    def serve(self, method, target, headers, body):
        form = dict(parse_qsl(body.decode()))
        self.tokens.append(token := form.pop("WebIdentityToken", None))
        if reply := self.fault():
            return reply
        if (
            (method, target) != ("POST", "/")
            or "Authorization" in headers
            or headers["Content-Type"] != "application/x-www-form-urlencoded"
            or not form.pop("RoleSessionName", None)
            or form.pop("Action") != "AssumeRoleWithWebIdentity"
            or form.pop("Version") != "2011-06-15"
        ):
            return sts_error(400, "ValidationError")
        if token != self.token:
            return sts_error(400, "InvalidIdentityToken", f"cannot verify {token}")
        if form != {"RoleArn": ROLE}:
            return sts_error(403, "AccessDenied")
        number = len(self.expiry)
        access_key, secret, session = f"ASIA{number}", f"hidden/{number}", f"hidden+{number}=="
        self.s3.secrets[access_key] = secret
        self.expiry[session] = time.monotonic() + self.lifetime
        expiration = time.strftime("%FT%TZ", time.gmtime(self.now() + self.lifetime))
        document = f"""
            <AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
              <AssumeRoleWithWebIdentityResult>
                <Credentials>
                  <AccessKeyId>{access_key}</AccessKeyId>
                  <SecretAccessKey>{secret}</SecretAccessKey>
                  <SessionToken>{session}</SessionToken>
                  <Expiration>{expiration}</Expiration>
                </Credentials>
              </AssumeRoleWithWebIdentityResult>
            </AssumeRoleWithWebIdentityResponse>"""
        return 200, document.strip().encode(), {}
