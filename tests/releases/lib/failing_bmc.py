"""A read-only BMC that predicts the failure of a drive. The BMCs of `sim-host` have no parts that could fail."""

import json
import threading
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

ROOT = "/redfish/v1"
SYSTEM = f"{ROOT}/Systems/1"
CHASSIS = f"{ROOT}/Chassis/Tray"
DRIVE = f"{CHASSIS}/Drives/Bay1"


def link(path: str) -> dict[str, str]:
    return {"@odata.id": path}


def resources(is_failing: bool) -> dict[str, dict[str, Any]]:
    health = "Critical" if is_failing else "OK"
    return {
        ROOT: {name: link(f"{ROOT}/{name}") for name in ("Systems", "Chassis", "Managers")},
        f"{ROOT}/Systems": {"Members": [link(SYSTEM)]},
        f"{ROOT}/Chassis": {"Members": [link(CHASSIS)]},
        f"{ROOT}/Managers": {"Members": []},
        SYSTEM: {"PowerState": "On", "Status": {"State": "Enabled", "Health": "OK", "HealthRollup": health}},
        CHASSIS: {"Drives": link(f"{CHASSIS}/Drives"), "Status": {"State": "Enabled", "Health": "OK"}},
        f"{CHASSIS}/Drives": {"Members": [link(DRIVE)]},
        DRIVE: {"FailurePredicted": is_failing, "Status": {"State": "Enabled", "Health": health}},
    }


class FailingBmc(ThreadingHTTPServer):
    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.is_failing = True
        self.url = f"http://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Handler(BaseHTTPRequestHandler):
    server: FailingBmc

    def do_GET(self) -> None:
        path = self.path.split("?")[0].rstrip("/")
        resource = resources(self.server.is_failing).get(path)
        if resource is None:
            self.send_error(HTTPStatus.NOT_FOUND)
            return
        name = path.rsplit("/", 1)[1]
        body = json.dumps(link(path) | {"Id": name, "Name": name} | resource).encode()
        self.send_response(HTTPStatus.OK)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        """Keeps requests out of the check's output."""
