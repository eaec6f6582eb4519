title: The judge took a proof for false if the host restarted right after the approval of its bundle
events:
  - tenants: {do: create_server, tenant: amber, name: web, host: 1}
  - tenants: {do: create_server, tenant: amber, name: db, host: 3}
  - tenants: {do: create_server, tenant: amber, name: job, host: 5}
  - rest
  - firmware: {do: publish, maker: dell, component: uefi, version: 2.7.7}
  - wait: 480
  - firmware: {do: rotate, host: 7, password: host_uefi}
