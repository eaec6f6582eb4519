"""Runs as root on the first tenant's system, which has neither nvme-cli nor efibootmgr. The argument is a mark."""

import fcntl
import os
import struct
import sys
from pathlib import Path

NVME_IOCTL_ADMIN_CMD = 0xC0484E41
FORMAT_NVM = 0x80
LBA_FORMAT_OF_4096 = 4
VARIABLES = Path("/sys/firmware/efi/efivars")
GLOBAL = "8be4df61-93ca-11d2-aa0d-00e098032b8c"


def volume(serial: str) -> str:
    (name,) = [disk.name for disk in Path("/sys/block").glob("nvme*") if serial in (disk / "device/serial").read_text()]
    return f"/dev/{name}"


def copy_boot_entry() -> None:
    """Adds an entry for the system's loader under another name, as a distribution's update does."""
    name = "Rackgate instance".encode("utf-16-le")
    entry = next(found for file in VARIABLES.glob("Boot0*") if name in (found := file.read_bytes()))
    (VARIABLES / f"Boot0777-{GLOBAL}").write_bytes(entry.replace(name, "first tenant".encode("utf-16-le")))


def format_boot_drive() -> None:
    command = struct.pack("<B3xI32xI28x", FORMAT_NVM, 1, LBA_FORMAT_OF_4096)
    status = fcntl.ioctl(os.open(volume("NVME0001"), os.O_RDONLY), NVME_IOCTL_ADMIN_CMD, bytearray(command))
    print(f"the format has ended with status {status}", flush=True)


with open(volume("NVME0002"), "wb") as data:
    data.write(sys.argv[1].encode())
copy_boot_entry()
os.sync()
format_boot_drive()
# Nothing more can be read from the system's disk.
os._exit(0)
