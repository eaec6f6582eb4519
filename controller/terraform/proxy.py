"""A proxy in front of a development site, for `walk`. It adds TLS, short pages and failures."""

import http.client
import json
import ssl
import threading
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

LISTS = ("/api/v1/images", "/api/v1/instance-types")


@dataclass
class Fault:
    """Replaces the response to the next request that begins like this, such as `POST /servers`."""

    request: str
    status: int
    reason: str = ""
    reaches_site: bool = False


class Proxy(ThreadingHTTPServer):
    # OpenTofu makes ten requests at once.
    request_queue_size = 64

    def __init__(self, site: str, pki: Path) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(pki / "controller.pem", pki / "controller.key")
        self.socket = context.wrap_socket(self.socket, server_side=True)
        self.site = site
        self.url = f"https://127.0.0.1:{self.server_port}"
        self.faults: list[Fault] = []
        self.requests: list[str] = []
        # If this is set, each single server is shown in this state.
        self.server_state = ""
        self.lock = threading.Lock()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def take_fault(self, request: str) -> Fault | None:
        with self.lock:
            self.requests.append(request)
            for fault in self.faults:
                if request.startswith(fault.request):
                    self.faults.remove(fault)
                    return fault
        return None


class Handler(BaseHTTPRequestHandler):
    server: Proxy

    def answer(self) -> None:
        request = f"{self.command} {self.path.removeprefix('/api/v1')}"
        sent = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        fault = self.server.take_fault(request)
        if fault:
            if fault.reaches_site:
                self.forward(sent)
            self.respond(fault.status, json.dumps({"reason": fault.reason}).encode())
            return
        status, body, warning = self.forward(sent)
        if self.server.server_state and request.startswith("GET /servers/"):
            body = json.dumps(json.loads(body) | {"state": self.server.server_state}).encode()
        self.respond(status, body, warning)

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = answer

    def forward(self, body: bytes) -> tuple[int, bytes, str]:
        """Returns the status, the body and the warning of the site's response."""
        path = self.path
        if path.partition("?")[0] in LISTS:
            path += "&page_size=1" if "?" in path else "?page_size=1"
        connection = http.client.HTTPConnection(self.server.site)
        try:
            connection.request(self.command, path, body or None, dict(self.headers))
            response = connection.getresponse()
            return response.status, response.read(), response.getheader("X-Warning", "")
        finally:
            connection.close()

    def respond(self, status: int, body: bytes, warning: str = "") -> None:
        self.send_response(status)
        if warning:
            self.send_header("X-Warning", warning)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: object) -> None:
        """Prints nothing."""
