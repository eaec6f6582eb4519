#!/usr/bin/env python3
"""The wire between the machine's serial port and its BMC: `serial.py SOCKET PORT`.

QEMU's socket is new after each power cycle, and `ipmi_sim` connects to the TCP port once for each session.
"""

import select
import socket
import sys
from contextlib import suppress


def plug(path: str) -> socket.socket | None:
    machine = socket.socket(socket.AF_UNIX)
    try:
        machine.connect(path)
    except OSError:
        machine.close()
        return None
    return machine


def carry(source: socket.socket, target: socket.socket | None) -> socket.socket | None:
    """Returns the source unless it has ended. What the target does not take is lost, as on a wire."""
    data = b""
    with suppress(OSError):
        data = source.recv(4096)
        if target:
            target.send(data, socket.MSG_DONTWAIT)
    if not data:
        source.close()
    return source if data else None


def main(path: str, port: str) -> None:
    listener = socket.create_server(("127.0.0.1", int(port)))
    machine: socket.socket | None = None
    bmc: socket.socket | None = None
    while True:
        machine = machine or plug(path)
        ready, _, _ = select.select([end for end in (listener, machine, bmc) if end], [], [], 0.1)
        if machine and machine in ready:
            machine = carry(machine, bmc)
        if bmc and bmc in ready:
            bmc = carry(bmc, machine)
        if listener in ready:
            bmc = listener.accept()[0]


if __name__ == "__main__":
    main(*sys.argv[1:])
