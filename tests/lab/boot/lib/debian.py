"""A Debian with systemd in the controller's node. What is written to it ends with the lab."""

import os
import subprocess
import textwrap
from pathlib import Path

from . import images, site
from .shell import FILES, WORKSPACE, Wrong, say

ROOT = images.CACHE / "debian-root"
PACKAGE = images.CACHE / "site-controller.deb"
# The lab has no mirror, so this has what the operator's `apt-get` would fetch.
PACKAGES = "systemd-sysv,dbus,adduser,kea-dhcp4-server,ipmitool,openssh-client"
PID_FILE = FILES / "debian.pid"


def prepare() -> None:
    """Makes the system unless it is there, and the package of this build."""
    if not ROOT.exists():
        unfinished = ROOT.with_suffix(".new")
        subprocess.run(["rm", "-rf", "--one-file-system", unfinished], check=True)
        subprocess.run(["debootstrap", "--variant=minbase", f"--include={PACKAGES}", "trixie", unfinished], check=True)
        unfinished.rename(ROOT)
    programs = os.environ | {"PROGRAMS": os.environ["SITE_BIN_DIR"]}
    subprocess.run([WORKSPACE / "controller/package.sh", "--fast", "--output", PACKAGE], env=programs, check=True)


def boot() -> None:
    """It sees the site's directory and the images at their paths."""
    options = [f"--directory={ROOT}", "--volatile=overlay", "--register=no", "--keep-unit", "--console=read-only"]
    options += [f"--network-namespace-path=/run/netns/{site.SERVICES}", "--resolv-conf=off"]
    options += [f"--bind={site.DIRECTORY}", f"--bind-ro={images.DISCOVERY}", f"--bind-ro={PACKAGE}"]
    with open(FILES / "debian.log", "w") as log:
        process = subprocess.Popen(
            ["systemd-nspawn", *options, "--boot"],
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            start_new_session=True,
        )
    PID_FILE.write_text(str(process.pid))


def attempt(script: str) -> subprocess.CompletedProcess[str]:
    """Runs a script as its root, in the site's directory."""
    pid = PID_FILE.read_text()
    systemd = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()[-1:] or ["0"]
    enter = ["nsenter", "--all", "--target", *systemd, "env", "-i", f"--chdir={site.DIRECTORY}"]
    command = [*enter, "PATH=/usr/sbin:/usr/bin", "HOME=/root", "sh", "-ec", script]
    return subprocess.run(
        command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    )


def has_booted() -> bool:
    return attempt("systemctl is-active multi-user.target").returncode == 0


def show(script: str) -> str:
    """Runs a script that has to succeed, and puts it into the transcript with its output."""
    ended = attempt(script)
    say(f"{textwrap.indent(script.rstrip(), '# ')}\n{ended.stdout}")
    if ended.returncode != 0:
        journal = attempt("journalctl --no-pager --lines 30 --unit site-controller --unit kea-dhcp4-server").stdout
        raise Wrong(f"that has failed with {ended.returncode}\n{journal}")
    return ended.stdout
