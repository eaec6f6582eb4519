"""The walk of docs/first-rack.md, with the commands as that page has them. The BMCs get their addresses by DHCP."""

import json
import os
import re
import textwrap
from collections.abc import Callable
from pathlib import Path

from . import console, debian, images, machine, site
from .doings import digest, instance_state, ssh, wait_until_free, wipes
from .machine import FACTS
from .shell import WORKSPACE, Daemon, attempt, check, run, show
from .site import HOST, OUTSIDE, SERVICES
from .watch import Watch

BMCS = "bmc"
# The MAC of each BMC's port, and the address at which it is simulated.
PORTS = {
    "host-bmc": (FACTS["bmc_mac"], FACTS["bmc_address"]),
    "dpu-bmc": ("02:bf:02:00:00:01", FACTS["dpu_bmc_address"]),
}
SERVED = Path("www/debian-13-generic-amd64.qcow2")


def commands(step: int, old: str = "", new: str = "") -> str:
    """The commands of one of the page's steps, with what the lab has to have otherwise."""
    text = re.split(r"^\d\. ", (WORKSPACE / "docs/first-rack.md").read_text(), flags=re.MULTILINE)[step]
    block = textwrap.dedent(text.split("```sh\n")[1].split("```")[0])
    if old not in block:
        raise ValueError(f"step {step} of the page has no `{old}`")
    return block.replace(old, new)


def new_site(watch: Watch) -> None:
    """steps 1 to 4: the package is installed on a new Debian, and the site is written and started"""
    site.wire()
    run(SERVICES, "ip link add eth1 up type bridge", "ip address add 10.180.56.1/22 dev eth1")
    machine.create()
    debian.boot()
    watch.until("Debian has booted", debian.has_booted)
    debian.show(f"dpkg --install {debian.PACKAGE}")
    # The lab's fabric has a route server, and its DPU is a model.
    debian.show(commands(2, "eth1", "eth1 --route-servers 10.180.61.5 --external-dpu-install"))
    debian.show(commands(3, "agent/host/build-image", f"cp -rT {images.DISCOVERY}"))
    debian.show("cat more-settings.toml >>/etc/site-controller/site-controller.toml")
    check("\nwarning" not in debian.show(commands(4)), "`check-config` has no warning")
    watch.until("the controller answers", lambda: site.ask("host list") is not None)


def plug_in(port: str) -> str:
    """Cables a BMC, which asks for an address and serves HTTPS there. Returns the address."""
    mac, simulated_at = PORTS[port]
    run(SERVICES, f"ip link add {port} up master eth1 type veth peer name {port} address {mac} netns {BMCS}")
    run(BMCS, f"ip link set {port} up")
    script = Path("on-lease")
    script.write_text('#!/bin/sh\n[ "$1" != bound ] || ip address add "$ip/$mask" dev "$interface"\n')
    script.chmod(0o755)
    show(BMCS, f"udhcpc --interface {port} --now --quit --retries 30 --script {script.absolute()}")
    address = str(json.loads(run(BMCS, f"ip -json -4 address show dev {port}"))[0]["addr_info"][0]["local"])
    key = f"{port}.pem"
    run(BMCS, f"openssl req -x509 -newkey rsa:2048 -nodes -subj /CN={port} -keyout {key} -out {key}")
    Daemon(port, BMCS).start(f"socat OPENSSL-LISTEN:443,bind={address},fork,cert={key},verify=0 TCP:{simulated_at}:80")
    return address


def discover(watch: Watch) -> None:
    """step 5: the rack is turned on, and its sheet has only the MAC of the BMC"""
    console.start_bmc(plug_in("host-bmc"))
    plug_in("dpu-bmc")
    row = ";".join([HOST, FACTS["serial"], FACTS["bmc_mac"], os.environ["BMC_USER"], os.environ["BMC_PASSWORD"]])
    site.write_secret(Path("delivery.csv"), f"Name;Serial;BMC MAC;BMC User;BMC Password\n{row}\n")
    debian.show(commands(5, "delivery.xlsx", "delivery.csv"))
    watch.until("the host is found", lambda: watch.state)
    check(site.ask(f"host show {HOST}")["bmc_url"].startswith("https://10.180.5"), "its BMC was found by its lease")
    debian.show("sitectl lease list")
    (dpu,) = site.ask("dpu status")["dpus"]
    site.start_agent(dpu["machine_id"], run(SERVICES, f"sitectl dpu token {HOST}"))


def ready(watch: Watch) -> None:
    """step 6: the host is wiped and becomes Ready"""
    wait_until_free(watch)
    check({wipe[:2] for wipe in wipes()} == {("NVME0001", "wiped"), ("NVME0002", "wiped")}, "both wipes are recorded")
    check(not machine.is_on_a_drive(machine.OLD_DATA), "the old data is nowhere in the drives' files")
    check("host-agent" in run(SERVICES, f"sitectl host console {HOST} --log"), "its console was recorded")


def login(watch: Watch) -> None:
    """steps 7 and 8: a tenant gets a VPC and Debian, and logs in"""
    SERVED.parent.mkdir()
    SERVED.symlink_to(images.TENANT)
    Path("SHA512SUMS").write_text(f"{digest(images.TENANT, 'sha512')}  {SERVED.name}\n")
    site.IMAGE_SERVER.start(f"python3 -m http.server --bind 198.51.100.1 --directory {SERVED.parent} 80")
    run(OUTSIDE, "ssh-keygen -q -t ed25519 -N '' -f tenant")
    debian.show(commands(7))
    create, wait = commands(8, "https://images.example", "http://198.51.100.1").rstrip().rsplit("\n", 1)
    debian.show(create)
    watch.until("the instance is ready", lambda: instance_state() in ("failed", "ready"))
    debian.show(wait)
    address = re.findall(r"10\.20\.1\.\d+", debian.show("sitectl instance list"))[0]
    watch.until("SSH answers", lambda: attempt(OUTSIDE, ssh("true", "tenant", address)).returncode == 0)
    serial = show(OUTSIDE, ssh("sudo cat /sys/class/nvme/*/serial", "tenant", address))
    check("NVME0001" in serial, "the tenant is logged in to their host")
    restarts = debian.show("systemctl show --value --property NRestarts site-controller")
    check(restarts.strip() == "0", "the controller has run throughout")


STEPS: dict[str, Callable[[Watch], None]] = {"site": new_site} | {
    step.__name__: step for step in (discover, ready, login)
}
