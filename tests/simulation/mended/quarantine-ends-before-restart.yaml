title: An operator's quarantine takes the place of the site's own for an accepted DPU, and can be ended before the host's restart
events:
  - recovery: {do: back_up}
  - tenants: {do: create_server, tenant: amber, name: web, host: 1}
  - rest
  - recovery: {do: restore}
  - tenants: {do: quarantine, host: 1}
  - wait: 120
