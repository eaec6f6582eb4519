title: A backup from between an installation and its call home leaves the instance provisioning, and nobody is told
events:
  - tenants: {do: create_server, tenant: amber, name: web, image: true}
  - wait: 240
  - recovery: {do: back_up}
  - wait: 300
  - recovery: {do: restore}
  - wait: 60
  - recovery: {do: recover}
  - wait: 90
  - recovery: {do: resume}
  - rest
