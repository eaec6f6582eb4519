"""As in docs/one-host.md: a machine without a DPU, on a flat network that the controller's Kea serves."""

import json
import os
from collections.abc import Callable
from pathlib import Path

from . import console, images, machine, site, steps
from .doings import MARK, check_last_cycle, digest, instance_state, ssh, start_controller, wait_until_free, wipes
from .machine import FACTS
from .shell import Daemon, attempt, check, run, show
from .site import HOST, SERVICES
from .watch import Watch

GATEWAY = "10.180.58.1"
KEA = Daemon("kea", SERVICES)
IMAGE_SERVER = Daemon("image-server", SERVICES)
KEA_FILES = Path("/run/lab/kea")
SETTINGS = f"""
[management_dhcp]
interfaces = ["flat"]
control_socket = "{KEA_FILES}/socket"
lease_file = "{KEA_FILES}/leases.csv"
log_file = "{KEA_FILES}/requests.log"

[[management_dhcp.subnets]]
prefix = "10.180.58.0/24"
gateway = "{GATEWAY}"
"""


def new_site(watch: Watch) -> None:
    """a new site that boots hosts without DPUs, and a machine with old data on its drives"""
    site.wire()
    run(
        SERVICES,
        f"ip link add flat up type veth peer name flat netns {machine.NODE}",
        f"ip address add {GATEWAY}/24 dev flat",
    )
    machine.create(port="flat")
    console.start_bmc()
    KEA_FILES.mkdir()
    socket = {"socket-type": "unix", "socket-name": f"{KEA_FILES}/socket"}
    own = {"Dhcp4": {"control-socket": socket, "lease-database": {"type": "memfile", "persist": False}}}
    Path("kea.json").write_text(json.dumps(own))
    KEA.start(f"env KEA_PIDFILE_DIR={KEA_FILES} KEA_LOCKFILE_DIR={KEA_FILES} kea-dhcp4 -c kea.json")
    site.create(boot="hosts_without_dpus = true\n", tables=SETTINGS)
    start_controller(watch)


def discover(watch: Watch) -> None:
    """the host is added by its BMC's address and password"""
    site.write_secret(Path("bmc-password"), os.environ["BMC_PASSWORD"])
    show(
        SERVICES,
        f"sitectl host create {HOST} --without-dpus --bmc-url http://{FACTS['bmc_address']} "
        f"--bmc-user {os.environ['BMC_USER']} --bmc-password-file bmc-password",
    )
    watch.until("the host is found", lambda: watch.state)
    check(site.ask(f"host show {HOST}")["mac"] == FACTS["mac"], "the site knows the port that it boots from")


def install(watch: Watch) -> None:
    """a tenant gets Debian with a key and user data"""
    steps.SERVED.parent.mkdir()
    steps.SERVED.symlink_to(images.TENANT)
    IMAGE_SERVER.start(f"python3 -m http.server --bind {GATEWAY} --directory {steps.SERVED.parent} 8000")
    run(SERVICES, "ssh-keygen -q -t ed25519 -N '' -C tenant -f key")
    rent(watch)
    MARK.write_text("mark of the first tenant without a DPU")
    show(SERVICES, ssh(f"hostname; echo {MARK.read_text()} >mark; sync", address=address()))
    check(run(SERVICES, ssh("cat /etc/greeting", address=address())) == "from user data", "the user data is applied")
    check(machine.has(machine.DISK, MARK.read_bytes()), "the mark is in the boot drive's file")


def release(watch: Watch) -> None:
    """the host is released and wiped, and goes to the next tenant"""
    before = machine.boots()
    show(SERVICES, "sitectl instance delete web")
    watch.until("the host has left its tenant", lambda: not watch.state.startswith("Assigned"))
    wait_until_free(watch)
    check(("NVME0001", "wiped", "acme") in wipes(), "the record of the wipe names the tenant")
    check(not machine.is_on_a_drive(MARK.read_bytes()), "the mark is nowhere in the drives' files")
    Path("known_hosts").unlink()
    rent(watch)
    check_last_cycle(4, before)


def rent(watch: Watch) -> None:
    show(
        SERVICES,
        f"sitectl instance create --host {HOST} --auto --tenant acme --name web "
        f"--image http://{GATEWAY}:8000/{steps.SERVED.name} --sha256 {digest(images.TENANT, 'sha256')} "
        "--ssh-key key.pub --user-data user-data.yaml",
    )
    watch.until("the instance is ready", lambda: instance_state() in ("failed", "ready"))
    show(SERVICES, "sitectl instance wait web")
    show(SERVICES, f"sitectl lease list {HOST}")
    watch.until("SSH answers", lambda: attempt(SERVICES, ssh("true", address=address())).returncode == 0)


def address() -> str:
    return str(site.ask(f"lease list {FACTS['mac']}")["leases"][0]["address"])


STEPS: dict[str, Callable[[Watch], None]] = {"site": new_site} | {
    step.__name__: step for step in (discover, steps.ready, install, release)
}
