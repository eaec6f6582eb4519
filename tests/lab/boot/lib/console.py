"""The machine's serial console: `ipmi_sim` beside its simulated BMC, and a person at `sitectl instance console`."""

import os
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from . import machine, site
from .machine import FACTS
from .shell import HERE, Daemon, say, words

WIRE, BMC = Daemon("serial", "bmc"), Daemon("ipmi_sim", "bmc")
WIRE_PORT = 9624
SEEN = Path("console-seen")
COMMANDS = "mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02 persist_sdr\nmc_enable 0x20\n"


def start_bmc(address: str = FACTS["bmc_address"]) -> None:
    settings = f"""name "bmc"
set_working_mc 0x20
startlan 1
  addr {address} 623
  priv_limit admin
  guid {"a" * 32}
endlan
sol "tcp:127.0.0.1:{WIRE_PORT}" 115200
user 2 true "{os.environ["BMC_USER"]}" "{os.environ["BMC_PASSWORD"]}" admin 10 none md5
"""
    site.write_secret(Path("ipmi.conf"), settings)
    Path("ipmi.commands").write_text(COMMANDS)
    WIRE.start(f"env --chdir {machine.DIRECTORY} {HERE}/serial.py serial.socket {WIRE_PORT}")
    BMC.start("ipmi_sim -n -c ipmi.conf -f ipmi.commands -s .")


def seen() -> str:
    return SEEN.read_text(errors="replace")


@contextmanager
def attached(instance: str) -> Iterator[Callable[[str], object]]:
    """Gives a way to type."""
    line = f"sitectl instance console {instance}"
    say(f"$ {line}")
    keys, keyboard = os.pipe()
    with open(SEEN, "w") as screen:
        person = subprocess.Popen(words(site.SERVICES, line), stdin=keys, stdout=screen, stderr=screen)
    try:
        yield lambda text: os.write(keyboard, text.encode())
    finally:
        person.terminate()
        person.wait()
        os.close(keys)
        os.close(keyboard)
