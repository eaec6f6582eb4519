"""A tenant's directory with the manual's example, OpenTofu, and a development site behind a proxy. For `walk`."""

import base64
import json
import os
import re
import shlex
import subprocess
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from proxy import Proxy

DOCS = Path(__file__).resolve().parents[2] / "docs"
PAGE = (DOCS / "opentofu.md").read_text()
REFERENCE = (DOCS / "reference/details-tenants.md").read_text()
PATIENCE_SECONDS = 900


def block_of_page(beginning: str) -> str:
    blocks: list[str] = re.findall(r"^```\w+\n(.*?)^```", PAGE, re.DOTALL | re.MULTILINE)
    return next(block for block in blocks if block.startswith(beginning))


def public_key(seed: int) -> str:
    key = b"\0\0\0\x0bssh-ed25519\0\0\0\x20" + bytes([seed] * 32)
    return f"ssh-ed25519 {base64.b64encode(key).decode()} ada"


def until(what: str, holds: Callable[[], object]) -> None:
    end = time.monotonic() + PATIENCE_SECONDS
    while not holds():
        assert time.monotonic() < end, f"not within {PATIENCE_SECONDS} s: {what}"
        time.sleep(0.5)


class Workplace:
    def __init__(self, home: Path, programs: Path, tofu: Path, stack: ExitStack) -> None:
        """`tofu` can also be Terraform's program, which then runs under that name."""
        (home / "bin").mkdir()
        (home / "bin/tofu").symlink_to(tofu)
        self.home = home
        self.stack = stack
        self.environment = {
            "HOME": str(home),
            "TMPDIR": str(home),
            "PATH": os.pathsep.join([str(programs), str(home / "bin"), os.environ["PATH"]]),
            # Terraform would ask its maker for a newer version.
            "CHECKPOINT_DISABLE": "1",
            "TF_CLI_CONFIG_FILE": str(home / ".tofurc"),
            "TF_CLI_ARGS": "-no-color",
            "TF_INPUT": "0",
            "TF_LOG": "trace",
            "TF_LOG_PATH": str(home / "tofu.log"),
        }

    def start_site(self) -> None:
        self.start("site-controller dev --hosts 12 --prepared-hosts 12 --port 0", "site.log")
        until("the site has started", lambda: "sitectl " in self.read("site.log"))
        self.site_directory = next(self.home.glob("*/controller.address")).parent
        self.site = (self.site_directory / "controller.address").read_text().strip()
        self.environment["SITECTL_CONTROLLER"] = f"http://{self.site}"
        self.run(block_of_page("sitectl tenant create"))
        self.token = self.read("token").strip()
        until("a rack is free", lambda: self.api("GET", "instance-types")["types"][0]["largest_in_rack"] == 6)

        self.run("sitectl pki init walk; sitectl pki issue controller 127.0.0.1")
        self.proxy = Proxy(self.site, self.home / "pki")
        self.environment["RACKGATE_ENDPOINT"] = self.proxy.url
        self.environment["RACKGATE_TOKEN"] = self.token
        self.environment["RACKGATE_CA_FILE"] = "pki/ca.pem"

    def install(self, provider: Path) -> None:
        """Follows the manual, but takes a provider that is built already. OpenTofu asks no registry."""
        built = self.home / "target/terraform/release"
        built.mkdir(parents=True)
        (built / provider.name).symlink_to(provider)
        mirror = f'filesystem_mirror {{ path = "{self.home}/.terraform.d/plugins" }}'
        self.write(".tofurc", f"provider_installation {{\n{mirror}\n}}")
        platform = json.loads(self.run("tofu version -json"))["platform"]
        after_build = block_of_page("cargo build").partition("\n")[2]
        self.run(after_build.replace("linux_amd64", platform))
        (self.home / ".ssh").mkdir()
        self.write(".ssh/id_ed25519.pub", public_key(1))
        self.write("main.tf", block_of_page("terraform {").rstrip())
        self.run("tofu fmt -check; tofu init")

    def read(self, name: str) -> str:
        return (self.home / name).read_text()

    def write(self, name: str, text: str) -> None:
        (self.home / name).write_text(text + "\n")

    def edit(self, old: str, new: str) -> None:
        text = self.read("main.tf")
        assert text.count(old) == 1, old
        self.write("main.tf", text.replace(old, new))

    def start(self, command: str, log_name: str) -> subprocess.Popen[bytes]:
        with open(self.home / log_name, "w") as log:
            process = subprocess.Popen(
                command.split(), cwd=self.home, env=self.environment, stdout=log, stderr=log, start_new_session=True
            )
        self.stack.callback(process.wait)
        self.stack.callback(process.terminate)
        return process

    def run(self, script: str, error: str = "") -> str:
        """Returns what a script prints. It has to succeed, or else to fail with this error."""
        ended = subprocess.run(
            ["bash", "-ec", script],
            cwd=self.home,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=PATIENCE_SECONDS,
        )
        printed = ended.stdout + ended.stderr
        with open(self.home / "printed.log", "a") as log:
            log.write(printed)
        assert (ended.returncode != 0) == bool(error), f"{script}\n{printed}"
        assert error in " ".join(printed.split()), f"{script}\n{printed}"
        return ended.stdout

    def api(self, method: str, path: str, body: object = None) -> Any:
        """Asks the site as the tenant, without the provider."""
        curl = f'curl -sS --retry 9 --fail-with-body -o response -H "Authorization: Bearer $(cat token)" -X {method}'
        if body is not None:
            curl += f" --json {shlex.quote(json.dumps(body))}"
        self.write("response", "")
        self.run(f"{curl} 'http://{self.site}/api/v1/{path}' || {{ cat response; false; }}")
        return json.loads(self.read("response").strip() or "null")

    def servers(self) -> dict[str, Any]:
        """Returns the servers that are not released."""
        listed = self.api("GET", "servers")["servers"]
        return {server["name"]: server for server in listed if server["state"] != "terminating"}

    def racks(self) -> Any:
        """Returns the operator's report of capacity."""
        return json.loads(self.run("sitectl capacity -o json"))["racks"]

    def spare_hosts(self, rack: str) -> int:
        """Returns the free hosts of a rack, or 0 while the site works on any there."""
        (row,) = (row for row in self.racks() if row["rack"] == rack)
        return 0 if row["releasing"] + row["busy"] else int(row["free"])

    def pull_cable(self, server: str) -> Path:
        """Takes an uplink of a server's host down, until the returned file is removed."""
        host = json.loads(self.run(f"sitectl instance show {server} --tenant globex -o json"))["host"]
        cable = self.site_directory / f"uplink-down/{host}-dpu0"
        cable.touch()
        until("the site knows of the cable", lambda: "degraded" in self.servers()[server]["conditions"])
        return cable

    def plan(self, expected: dict[str, str], options: str = "") -> str:
        """Saves a plan, which has to have exactly these actions, and returns its text."""
        text = self.run(f"tofu plan -out plan {options}")
        actions = {}
        for resource in json.loads(self.run("tofu show -json plan")).get("resource_changes", []):
            action = "+".join(resource["change"]["actions"])
            if action != "no-op":
                actions[resource["address"].removeprefix("rackgate_")] = action
        assert actions == expected, f"{actions}\n{text}"
        return text

    def apply(self, expected: dict[str, str], options: str = "") -> str:
        """Applies a plan with exactly these actions, after which the next plan has to be empty."""
        text = self.plan(expected, options)
        self.run("tofu apply plan")
        self.run("tofu plan -detailed-exitcode")
        assert not self.proxy.faults, self.proxy.faults
        return text
