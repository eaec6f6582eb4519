"""Allocates a host and releases it, with the package `rackgate` that was generated from the OpenAPI document.

Takes the controller's URL. Prints the host's name and the instance's id.
"""

import sys
import time
from collections.abc import Callable

from rackgate import Client, models
from rackgate.api.hosts import get_host
from rackgate.api.instances import allocate_instance, get_instance, release_instance
from rackgate.api.vpcs import list_vpcs

AUTHOR = "generated-client"
PATIENCE_SECONDS = 120


def wait_for(what: str, is_done: Callable[[], bool]) -> None:
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not is_done():
        if time.monotonic() > deadline:
            sys.exit(f"timed out waiting for {what}")
        time.sleep(0.3)


def main() -> None:
    client = Client(sys.argv[1], raise_on_unexpected_status=True)
    (vpc,) = list_vpcs.sync(client=client).vpcs
    interface = models.ForgeInstanceInterfaceConfig(vpc_prefix_id=models.CommonVpcPrefixId(value=vpc.prefixes[0].id))
    request = models.ForgeInstanceAllocationRequest(
        machine_id=models.CommonMachineId(id="any"),
        metadata=models.ForgeMetadata(name="generated"),
        config=models.ForgeInstanceConfig(
            tenant=models.ForgeTenantConfig(tenant_organization_id=vpc.tenant_organization_id),
            network=models.ForgeInstanceNetworkConfig(interfaces=[interface]),
        ),
    )
    created = allocate_instance.sync_detailed(client=client, body=request, x_author=AUTHOR)
    assert created.status_code == 201, created
    instance = created.parsed.id.value
    host = get_host.sync(created.parsed.machine_id.id, client=client).summary
    assert host.instance_id == instance, host

    def state() -> object:
        return get_instance.sync(instance, client=client).status.tenant.state

    wait_for("the instance", lambda: state() == models.ForgeTenantState.READY)
    released = release_instance.sync_detailed(instance, client=client, x_author=AUTHOR, x_reason="the test is over")
    assert released.status_code == 200, released
    wait_for("the release", lambda: state() == models.ForgeTenantState.TERMINATED)
    again = release_instance.sync_detailed(instance, client=client)
    assert (again.status_code, again.parsed.code) == (404, "NOT_FOUND"), again
    print(host.name, instance)


if __name__ == "__main__":
    main()
