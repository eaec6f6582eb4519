"""The QEMU machine, seen from outside: power, console, network port and the files of its drives."""

import mmap
import os
import re
import shutil
import signal
import subprocess
import threading
import tomllib
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from .shell import FILES, HERE, run

FACTS: dict[str, str] = tomllib.loads((HERE / "machine.toml").read_text())
NODE = "h1"
DIRECTORY = FILES / "host"
DISK = DIRECTORY / "disk.img"
DATA_DISK = DIRECTORY / "data.img"
CONSOLE = DIRECTORY / "console.log"
MIB = 1 << 20
SIZES = {DISK: 2048 * MIB, DATA_DISK: 2304 * MIB}
OLD_DATA = b"data of the machine's previous owner"


def create(port: str = "eth0") -> None:
    """Cables the machine to a port of its node, and gives it drives with old data from the first to the last sector."""
    DIRECTORY.mkdir()
    for name in ("serial", "mac"):
        (DIRECTORY / name).write_text(FACTS[name])
    (DIRECTORY / "bios.fd").symlink_to("/usr/share/OVMF/OVMF_CODE_4M.fd")
    shutil.copy("/usr/share/OVMF/OVMF_VARS_4M.fd", DIRECTORY / "uefi.fd")
    (DIRECTORY / "tpm").mkdir()
    run(NODE, f"swtpm_setup --tpm2 --tpmstate {DIRECTORY}/tpm --pcr-banks sha256")
    for file, size in SIZES.items():
        with open(file, "wb") as disk:
            for offset in [*range(0, size, 31 * MIB), size - len(OLD_DATA)]:
                disk.seek(offset)
                disk.write(OLD_DATA)
    run(
        NODE,
        "sysctl net.ipv6.conf.all.disable_ipv6=1 net.ipv6.conf.default.disable_ipv6=1",
        "ip link add cable up type bridge",
        "ip tuntap add tap0 mode tap",
        "ip link set tap0 master cable mtu 9000 up",
        f"ip link set {port} master cable up",
    )


def power(how: str) -> None:
    """Switches the machine without its BMC."""
    subprocess.run([HERE / "power", how], check=True)


@contextmanager
def paused_when(happened: Callable[[], bool]) -> Iterator[Callable[[], bool]]:
    """Pauses the machine at an event, so that a fault hits it there. Gives a test of whether it is paused."""
    paused, over = threading.Event(), threading.Event()

    def poll() -> None:
        while not over.wait(0.01):
            if happened():
                send(signal.SIGSTOP)
                paused.set()
                return

    thread = threading.Thread(target=poll)
    thread.start()
    try:
        yield paused.is_set
    finally:
        over.set()
        thread.join()
        send(signal.SIGCONT)


def send(number: signal.Signals) -> None:
    """Sends QEMU a signal, if the machine is on."""
    with suppress(FileNotFoundError):
        os.kill(int((DIRECTORY / "qemu.pid").read_text()), number)


def is_on_a_drive(text: bytes) -> bool:
    return any(has(file, text) for file in SIZES)


def has(file: Path, text: bytes) -> bool:
    """Whether a drive's file has the text. Its holes are skipped."""
    with open(file, "rb") as disk, mmap.mmap(disk.fileno(), 0, prot=mmap.PROT_READ) as content, suppress(OSError):
        end = 0
        while True:
            start = os.lseek(disk.fileno(), end, os.SEEK_DATA)
            end = os.lseek(disk.fileno(), start, os.SEEK_HOLE)
            if content.find(text, start, end) >= 0:
                return True
    return False


def begins_with(file: Path, text: bytes) -> bool:
    with open(file, "rb") as disk:
        return disk.read(len(text)) == text


def boots() -> int:
    """How often the firmware has started, whoever has caused that."""
    return sum(line == "power cycle" or "reboot: Restarting system" in line for line in console())


def disk_used() -> int:
    """Bytes that the boot drive's file takes."""
    return DISK.stat().st_blocks * 512


def received() -> int:
    """Bytes that were sent to the machine."""
    return int(run(NODE, "cat /sys/class/net/tap0/statistics/tx_bytes"))


def console() -> list[str]:
    """The complete lines of the serial console, without control sequences."""
    text = CONSOLE.read_bytes().decode(errors="replace") if CONSOLE.exists() else ""
    lines = re.sub(r"\x1b\[[0-9;=?]*[A-Za-z]|[\x00-\x09\x0b-\x1f]", "", text).split("\n")
    return [line.strip() for line in lines[:-1] if line.strip()]
