title: After a restore, the operator takes a held host that is just restarting for one that its tenant has never got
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
