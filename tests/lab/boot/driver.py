"""Runs as root on a tenant's system. Leaves a UEFI driver that does nothing, and has it loaded at each boot."""

import os
import struct
import subprocess
from pathlib import Path
from uuid import UUID

VARIABLES = Path("/sys/firmware/efi/efivars")
GLOBAL = "8be4df61-93ca-11d2-aa0d-00e098032b8c"
# Non-volatile, for boot services and at run time.
ATTRIBUTES = struct.pack("<I", 7)
BOOT_SERVICE_DRIVER = 11


def program() -> bytes:
    """A PE32+ file with one section, whose code returns success."""
    coff = struct.pack("<4sHH12xHH", b"PE", 0x8664, 1, 240, 0x22)
    optional = struct.pack("<H14xI12xII16xII4xH38xI128x", 0x20B, 4096, 4096, 512, 8192, 512, BOOT_SERVICE_DRIVER, 16)
    section = struct.pack("<8sIIII12xI", b".text", 512, 4096, 512, 512, 0x60000020)
    headers = struct.pack("<2s58xI", b"MZ", 64) + coff + optional + section
    return headers.ljust(512, b"\0") + b"\x31\xc0\xc3".ljust(512, b"\0")


def text(words: str) -> bytes:
    return f"{words}\0".encode("utf-16-le")


def partition() -> bytes:
    """The first node of the path in the system's own boot entry."""
    name = text("Rackgate instance")
    entry = next(found for file in VARIABLES.glob("Boot0*") if name in (found := file.read_bytes()))
    return entry.partition(name)[2][:42]


node = partition()
mount = Path("/run/esp")
mount.mkdir()
subprocess.run(["mount", f"/dev/disk/by-partuuid/{UUID(bytes_le=node[24:40])}", mount], check=True)
(mount / "tenant.efi").write_bytes(program())
file = text("\\tenant.efi")
path = node + struct.pack("<BBH", 4, 4, 4 + len(file)) + file + b"\x7f\xff\x04\0"
(VARIABLES / f"Driver0000-{GLOBAL}").write_bytes(ATTRIBUTES + struct.pack("<IH", 1, len(path)) + text("tenant") + path)
(VARIABLES / f"DriverOrder-{GLOBAL}").write_bytes(ATTRIBUTES + b"\0\0")
os.sync()
