title: A backup from the middle of a rented host's update has the rest of that update done again, which restarts the tenant
events:
  - tenants: {do: create_server, tenant: amber, name: web, host: 1}
  - wait: 180
  - firmware: {do: publish, maker: dell, component: uefi, version: 2.9.0}
  - firmware: {do: request, host: 1}
  - firmware: {do: apply_updates, host: 1}
  - wait: 170
  - recovery: {do: back_up}
  - wait: 420
  - recovery: {do: copy_back}
