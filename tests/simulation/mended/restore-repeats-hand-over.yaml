title: A backup from before a hand-over has the site disconnect and restart the tenant who already runs there
events:
  - tenants: {do: create_server, tenant: amber, name: web}
  - recovery: {do: back_up}
  - wait: 210
  - recovery: {do: restore}
  - wait: 60
  - recovery: {do: recover}
  - wait: 90
  - recovery: {do: resume}
  - wait: 540
  - rest
