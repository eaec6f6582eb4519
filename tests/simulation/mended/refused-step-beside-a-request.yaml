title: The operator does not ask a refused step again while its host has another request
events:
  - tenants: {do: create_server, tenant: blue, name: web, host: 6}
  - rest
  - site_steps: {do: refuse_once}
  - firmware: {do: request, host: 6}
  - tenants: {do: give_back, tenant: blue, name: web}
  - rest
