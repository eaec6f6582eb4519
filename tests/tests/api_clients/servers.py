"""Creates two servers in a rack, stops and deletes them, with the package `rackgate` that was generated.

Takes the controller's URL, and a tenant's token in TOKEN. Prints the servers' names and racks.
"""

import os
import sys

from rackgate import AuthenticatedClient, models
from rackgate.api.hosts import list_hosts
from rackgate.api.servers import create_servers, delete_server, list_servers, stop_server
from rackgate.api.vpcs import create_vpc


def main() -> None:
    client = AuthenticatedClient(sys.argv[1], token=os.environ["TOKEN"], raise_on_unexpected_status=True)
    assert list_hosts.sync_detailed(client=client).status_code == 403
    create_vpc.sync(client=client, body=models.SiteCreateVpcRequest(name="blue"))
    create_servers.sync(client=client, body=models.TenantsCreateServersRequest(name="train", count=2, same="rack"))
    servers = list_servers.sync(client=client, wait_for="ready").servers
    assert [server.state for server in servers] == [models.TenantsServerState.READY] * 2, servers
    stop_server.sync("train-1", client=client)
    (stopped,) = list_servers.sync(client=client, name="train-1", wait_for="stopped").servers
    assert stopped.power == models.TenantsServerPower.OFF, stopped
    for server in servers:
        assert delete_server.sync_detailed(server.name, client=client).status_code == 204
        print(server.name, server.rack)


if __name__ == "__main__":
    main()
