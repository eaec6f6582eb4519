"""The images, which are built before the lab starts and kept below target/real-parts."""

import hashlib
import os
import shutil
import subprocess
from pathlib import Path

from .shell import HERE, WORKSPACE

CACHE = WORKSPACE / "target/real-parts/boot-lab"
DISCOVERY = CACHE / "discovery"
RECIPE = HERE / "build-tenant-image"
TENANT = CACHE / f"debian-{hashlib.sha256(RECIPE.read_bytes()).hexdigest()[:12]}.qcow2"
SECOND_TENANT = TENANT.with_suffix(".lvm.raw.xz")


def build_discovery(program: Path) -> None:
    options: list[str | Path] = ["--kernel", "cloud", "--cache", CACHE / "cache", "--program", program]
    subprocess.run([WORKSPACE / "agent/host/build-image", *options, DISCOVERY], check=True)


def build_base() -> None:
    """Fills the cache with Debian's part of the discovery image, which is the same around any program."""
    build_discovery(Path("/bin/true"))


def build(with_tenant: bool, with_second_tenant: bool) -> None:
    """Builds the discovery image around this build of host-agent, and the tenants' images unless they are there."""
    subprocess.run([WORKSPACE / "tests/lab/install", "--boot", "--check"], check=True)
    if built := os.environ.get("LAB_DISCOVERY_IMAGE"):
        shutil.copytree(built, DISCOVERY, dirs_exist_ok=True)
    else:
        build_discovery(Path(os.environ["SITE_BIN_DIR"], "host-agent"))
    if with_tenant and not TENANT.exists():
        print("Building the tenant's image, which takes some minutes the first time", flush=True)
        subprocess.run([RECIPE, TENANT], check=True)
    if with_second_tenant and not SECOND_TENANT.exists():
        subprocess.run([RECIPE, "--lvm", TENANT, SECOND_TENANT], check=True)
