"""What the steps of both walks have in common."""

import hashlib
from pathlib import Path

from . import machine, site
from .shell import attempt, check, show
from .site import HOST, SERVICES
from .watch import Watch

ADDRESS = "10.20.1.11"
MARK = Path("mark")


def start_controller(watch: Watch) -> None:
    site.start_controller()
    watch.until("the controller answers", lambda: site.ask("host list") is not None)


def wait_until_free(watch: Watch) -> None:
    watch.until("the host is Ready", lambda: watch.state in ("Ready", "Failed") and not watch.host.get("withheld"))
    check(watch.state == "Ready", "the host is Ready and can be allocated")


def wipes() -> list[tuple[str, str, str]]:
    show(SERVICES, f"sitectl host wipes {HOST}")
    return [(wipe["serial"], wipe["result"], wipe["tenant"]) for wipe in site.ask(f"host wipes {HOST}")["wipes"]]


def instance_state(name: str = "web") -> str:
    lines = attempt(SERVICES, f"sitectl instance show {name}").stdout.splitlines()
    return next((line.split()[1].rstrip(":,") for line in lines if line.startswith("state ")), "")


def ssh(command: str, key: str = "key", address: str = ADDRESS) -> str:
    return f"ssh -F ssh.conf -i {key} debian@{address} '{command}'"


def fetch(url: str) -> str:
    """A command that prints a URL's content. The tenant's image has Python, for cloud-init."""
    code = "import sys, urllib.request as r; print(r.urlopen(sys.argv[1], timeout=30).read().decode())"
    return f'python3 -c "{code}" {url}'


def digest(file: Path, kind: str) -> str:
    with open(file, "rb") as image:
        return hashlib.file_digest(image, kind).hexdigest()


def check_last_cycle(restarts: int, boots_before: int) -> None:
    """Compares the controller's count of the last release's restarts with the machine's."""
    show(SERVICES, f"sitectl host history {HOST} --limit 1")
    counted = site.ask(f"host history {HOST}")["cycles"][0]["restarts"]
    check(counted == restarts, f"the history counts {restarts} restarts since the release")
    check(machine.boots() - boots_before == restarts, "the machine's console shows as many")
