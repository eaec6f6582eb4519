"""A real Kubernetes API server on loopback, and a stand-in for DPF's operator. For `walk`.

The order of phases, and that a DPU object goes with its node, are guesses from NICo's client.
"""

import json
import socket
import ssl
import subprocess
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

NAMESPACE = "dpf"
OBJECTS = f"/apis/provisioning.dpu.nvidia.com/v1alpha1/namespaces/{NAMESPACE}"
HOLD = "provisioning.dpu.nvidia.com/wait-for-external-nodeeffect"
REBOOT = "provisioning.dpu.nvidia.com/dpunode-external-reboot-required"


def until(what: str, holds: Callable[[], object], seconds: int = 90) -> None:
    end = time.monotonic() + seconds
    while not holds():
        if time.monotonic() > end:
            raise AssertionError(f"not within {seconds} s: {what}")
        time.sleep(0.2)
    print(f"ok: {what}", flush=True)


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return int(listener.getsockname()[1])


class Daemon:
    def __init__(self, log: Path, *words: object) -> None:
        self.log, self.words = log, [str(word) for word in words]
        self.start()

    def start(self) -> None:
        with open(self.log, "a") as log:
            self.process = subprocess.Popen(self.words, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


class Cluster:
    def __init__(self, programs: Path, files: Path) -> None:
        etcd, peer, port = (f"http://127.0.0.1:{free_port()}", f"http://127.0.0.1:{free_port()}", free_port())
        self.url, self.ca, key = f"https://127.0.0.1:{port}", files / "apiserver.crt", files / "accounts.key"
        subprocess.run(["openssl", "genrsa", "-out", key], check=True, capture_output=True)
        (files / "tokens").write_text("admin,admin,1,system:masters\nworker,worker,2\n")
        self.etcd = Daemon(
            files / "etcd.log",
            *(programs / "etcd", f"--data-dir={files}/etcd", f"--listen-peer-urls={peer}"),
            *(f"--listen-client-urls={etcd}", f"--advertise-client-urls={etcd}"),
        )
        self.server = Daemon(
            files / "apiserver.log",
            *(programs / "kube-apiserver", f"--etcd-servers={etcd}", f"--cert-dir={files}", f"--secure-port={port}"),
            *(f"--token-auth-file={files}/tokens", "--authorization-mode=RBAC", f"--service-account-issuer={self.url}"),
            *(f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}"),
            *("--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none"),
        )

    def send(self, method: str, path: str, body: object = None) -> Any:
        """A text is sent as YAML."""
        kind = "yaml" if isinstance(body, str) else "merge-patch+json" if method == "PATCH" else "json"
        data = None if body is None else (body if isinstance(body, str) else json.dumps(body)).encode()
        headers = {"Authorization": "Bearer admin", "Content-Type": f"application/{kind}"}
        request = urllib.request.Request(self.url + path, data, headers, method=method)
        secure = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=self.ca))
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({}), secure).open(
                request, timeout=30
            ) as reply:
                return json.load(reply)
        except urllib.error.HTTPError as error:
            raise OSError(f"{method} {path}: {error.read().decode()}") from None

    def serves(self, path: str) -> bool:
        try:
            return bool(self.send("GET", path))
        except OSError:
            return False

    def install(self, definitions: Path, role: Path) -> None:
        until("the API server runs", lambda: self.serves("/api/v1/namespaces/default"))
        self.send("POST", "/api/v1/namespaces", {"metadata": {"name": NAMESPACE}})
        for file in definitions.glob("*.yaml"):
            self.send("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", file.read_text())
        rbac = f"/apis/rbac.authorization.k8s.io/v1/namespaces/{NAMESPACE}"
        self.send("POST", f"{rbac}/roles", role.read_text())
        binding = {"roleRef": {"kind": "Role", "name": "dpf-worker"}, "subjects": [{"kind": "User", "name": "worker"}]}
        self.send("POST", f"{rbac}/rolebindings", binding | {"metadata": {"name": "worker"}})
        kinds = [file.stem for file in definitions.glob("*.yaml")]
        until("it knows DPF's kinds", lambda: all(self.serves(f"{OBJECTS}/{kind}") for kind in kinds))

    def kubeconfig(self) -> str:
        return json.dumps(
            {
                "current-context": "it",
                "contexts": [{"name": "it", "context": {"cluster": "it", "user": "it"}}],
                "clusters": [{"name": "it", "cluster": {"server": self.url, "certificate-authority": str(self.ca)}}],
                "users": [{"name": "it", "user": {"token": "worker"}}],
            }
        )

    def all(self, kind: str) -> list[Any]:
        """Without the stranger's."""
        return [one for one in self.send("GET", f"{OBJECTS}/{kind}")["items"] if one["metadata"]["name"] != "stranger"]

    def create(self, kind: str, metadata: dict[str, object], spec: object) -> None:
        whole = {"apiVersion": "provisioning.dpu.nvidia.com/v1alpha1", "kind": kind, "metadata": metadata, "spec": spec}
        self.send("POST", f"{OBJECTS}/{kind.lower()}s", whole)

    def patch(self, kind: str, patch: object, part: str = "") -> None:
        for one in self.all(kind):
            self.send("PATCH", f"{OBJECTS}/{kind}/{one['metadata']['name']}{part}", patch)

    def delete(self, kind: str) -> None:
        for one in self.all(kind):
            self.send("DELETE", f"{OBJECTS}/{kind}/{one['metadata']['name']}")

    def annotation(self, kind: str, key: str) -> object:
        return self.all(kind)[0]["metadata"].get("annotations", {}).get(key)

    def make_dpu(self) -> None:
        """A new DPU object, which waits at its node's hold."""
        (node,), (device,) = (
            [one["metadata"]["name"] for one in self.all(kind)] for kind in ("dpunodes", "dpudevices")
        )
        self.delete("dpunodemaintenances")
        self.create(
            "DPUNodeMaintenance", {"name": f"{node}-hold", "annotations": {HOLD: "true"}}, {"dpuNodeName": node}
        )
        spec = {"dpuNodeName": node, "dpuDeviceName": device, "bfb": "b", "dpuFlavor": "f", "serialNumber": "s"}
        metadata: dict[str, object] = {"name": f"{node}-{device}", "finalizers": ["example.net/installed"]}
        self.create("DPU", metadata, spec | {"nodeEffect": {"hold": True}})
        self.set_phase("Node Effect")

    def set_phase(self, phase: str, message: str = "") -> None:
        fault = {"type": "OSInstalled", "status": "False", "reason": "Failed", "message": message}
        conditions = [fault | {"lastTransitionTime": "2026-01-01T00:00:00Z"}] if message else []
        self.patch("dpus", {"status": {"phase": phase, "conditions": conditions}}, "/status")
