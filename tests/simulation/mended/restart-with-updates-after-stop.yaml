title: The judge expects an instance to stay off although its tenant has restarted it with updates right after the stop
events:
  - tenants: {do: create_server, tenant: cyan, name: web, host: 4, image: true}
  - rest
  - firmware: {do: request, host: 4}
  - wait: 60
  - tenants: {do: stop, tenant: cyan, name: web, graceful: false}
  - firmware: {do: apply_updates, host: 4}
  - wait: 29
  - tenants: {do: start, tenant: cyan, name: web}
  - wait: 600
  - rest
