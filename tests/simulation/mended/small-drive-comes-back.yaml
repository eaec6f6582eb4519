title: A host whose drive has lost capacity is withheld, and comes back once the drive is whole
events:
  - tenants: {do: create_server, tenant: amber, name: a, host: 1}
  - rest
  - disks: {do: fail, host: 1, how: small}
  - tenants: {do: give_back, tenant: amber, name: a}
