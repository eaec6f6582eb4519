title: Without a SKU, a host whose inventory has lost a GPU is offered again
events:
  - tenants: {do: create_server, tenant: amber, name: web}
  - rest
  - hardware: {do: fail, host: 1, part: gpu, how: unlisted}
  - tenants: {do: give_back, tenant: amber, name: web}
  - rest
