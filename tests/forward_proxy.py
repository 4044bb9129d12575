"""An HTTP proxy in this process. It connects only to the fake services that it is given."""

import select
import socket
from base64 import b64encode
from contextlib import suppress
from urllib.parse import urlsplit

from fake_s3 import FakeService, Handler


class ProxyHandler(Handler):
    def is_allowed(self, port):
        proxy = self.server.service
        proxy.requests.append((self.command, port))
        if self.headers["Proxy-Authorization"] != proxy.authorization:
            self.send_error(407)
        elif port not in proxy.services:
            self.send_error(403)
        else:
            return True
        return False

    def forward(self):
        if self.is_allowed(urlsplit(self.path).port):
            self.respond()

    do_GET = do_PUT = do_POST = do_DELETE = forward

    def do_CONNECT(self):
        port = int(self.path.rpartition(":")[2])
        if not self.is_allowed(port):
            return
        self.send_response(200)
        self.end_headers()
        self.close_connection = True
        with socket.create_connection(("127.0.0.1", port)) as service, suppress(OSError):
            other = {service: self.connection, self.connection: service}
            while data := (ready := select.select(list(other), [], [])[0][0]).recv(1 << 16):
                other[ready].sendall(data)


class ForwardProxy(FakeService):
    def __init__(self, services, login=None, certificate=None, key=None):
        super().__init__(certificate, key)
        self.server.RequestHandlerClass = ProxyHandler
        self.services = {service.server.server_port: service for service in services}
        self.authorization = login and f"Basic {b64encode(login.encode()).decode()}"
        self.requests = []

    def serve(self, method, target, headers, body):
        url = urlsplit(target)
        path = target.removeprefix(f"http://{url.netloc}")
        return self.services[url.port].serve(method, path, headers, body)
