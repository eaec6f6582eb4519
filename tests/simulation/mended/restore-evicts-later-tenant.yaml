title: After a restore, an instance that came after the backup has to be disconnected and erased
events:
  - recovery: {do: back_up}
  - tenants: {do: create_server, tenant: amber, name: web, image: true}
  - rest
  - recovery: {do: restore}
  - wait: 60
  - recovery: {do: adopt, expected: 1}
  - rest
  - tenants: {do: reinstall, tenant: amber, name: web}
  - rest
