"""A stand-in for `fabric-agent` and its InfiniBand fabric, whose ports take their keys at once."""

import contextlib
import threading
from collections.abc import Iterator

from .programs import Failed
from .rpc import call, field, fields, fixed64_field, number_field
from .site import Site, machine_id

DEFAULT_PKEY = 0x7FFF
FULL_MEMBER = 0x8000
LINK_ACTIVE = 1
FIRST_GUID = 0x0002C90300000000
POLL_SECS = 0.5


def guid_of(host: int) -> str:
    return f"{FIRST_GUID + host:016x}"


def report_port(site: Site, host: int) -> None:
    """Sends the `MachineDiscoveryInfo` of a host with one port, as its discovery image would."""
    pci_properties = field(2, b"ConnectX-7") + field(6, b"0000:3b:00.0")
    interface = field(1, pci_properties) + field(2, guid_of(host).encode())
    request = field(2, field(9, interface)) + field(10000, field(1, machine_id("h", host).encode()))
    if call(site.grpc, "/forge.Forge/DiscoverMachine", request) is None:
        raise Failed(f"the InfiniBand port of host-{host} is refused")


def confirm(site: Site) -> dict[str, int]:
    """Answers the `FabricConfig` with a `FabricStatus` that agrees. Returns the key of each port, or 0, by its GUID."""
    config = fields(call(site.grpc, "/forge.Forge/GetFabricConfig", b"") or b"")
    if not config:
        return {}
    is_read = number_field(3, True)
    is_complete = number_field(7, True)
    status = field(1, config[1][0]) + is_read + is_complete
    pkeys = {}
    for port in map(fields, config.get(4, [])):
        guid = int.from_bytes(port[1][0], "little")
        pkey = port.get(2, [None])[0]
        version = port.get(3, [0])[0]
        if pkey is None:
            # The port is to keep its key, which this stand-in does not remember.
            continue
        pkeys[f"{guid:016x}"] = pkey
        status += field(4, port_reading(guid, version, pkey))
        if pkey:
            status += field(6, hex(pkey).encode())
    call(site.grpc, "/forge.Forge/RecordFabricStatus", status)
    return pkeys


def is_confirmed(site: Site) -> bool:
    """Returns true if the controller has a reading of each port, and none is joining or leaving a partition."""
    status = site.json("ib status")
    states = {state for state, count in status["port_counts"].items() if count}
    return bool(status["reported_at"]) and not status["fault"] and states <= {"free", "member"}


def port_reading(guid: int, version: int, pkey: int) -> bytes:
    table = [pkey | FULL_MEMBER, DEFAULT_PKEY] if pkey else [DEFAULT_PKEY]
    host_table = b"".join(number_field(6, entry) for entry in table)
    switch_table = b"".join(number_field(7, entry) for entry in table)
    return fixed64_field(1, guid) + number_field(2, version) + number_field(3, LINK_ACTIVE) + host_table + switch_table


@contextlib.contextmanager
def agent(site: Site) -> Iterator[None]:
    """Keeps confirming, whenever the site's controller runs and has a fabric."""
    stopped = threading.Event()

    def poll() -> None:
        while not stopped.wait(POLL_SECS):
            if site.has_fabric():
                with contextlib.suppress(ConnectionError):
                    confirm(site)

    thread = threading.Thread(target=poll)
    thread.start()
    try:
        yield
    finally:
        stopped.set()
        thread.join()
