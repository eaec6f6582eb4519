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


def build(with_tenant: bool) -> None:
    """Builds the discovery image around this build of host-agent, and the tenant's image unless it is there."""
    subprocess.run([WORKSPACE / "tests/lab/install", "--boot", "--check"], check=True)
    program = Path(os.environ["SITE_BIN_DIR"], "host-agent")
    options: list[str | Path] = ["--kernel", "cloud", "--cache", CACHE / "cache", "--program", program]
    if built := os.environ.get("LAB_DISCOVERY_IMAGE"):
        shutil.copytree(built, DISCOVERY, dirs_exist_ok=True)
    else:
        subprocess.run([WORKSPACE / "agent/host/build-image", *options, DISCOVERY], check=True)
    if with_tenant and not TENANT.exists():
        print("Building the tenant's image, which takes some minutes the first time", flush=True)
        subprocess.run([RECIPE, TENANT], check=True)
