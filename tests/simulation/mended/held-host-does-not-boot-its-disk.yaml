title: A host that is held for a lost hand-over boots no system when it restarts, so the operator takes it for unused
events:
  - tenants: {do: create_server, tenant: amber, name: web, host: 1}
  - wait: 20
  - recovery: {do: back_up}
  - wait: 400
  - recovery: {do: restore}
  - wait: 60
  - recovery: {do: recover}
  - wait: 90
  - recovery: {do: resume}
  - wait: 390
  - fabric: {do: restart_host, host: 1}
  - wait: 120
  - rest
