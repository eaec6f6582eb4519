title: The judge blames the site for a quarantine that comes between a restore and the DPU's first poll
events:
  - recovery: {do: back_up}
  - tenants: {do: create_server, tenant: amber, name: web, host: 1}
  - rest
  - recovery: {do: restore}
  - tenants: {do: quarantine, host: 1}
  - wait: 120
  - recovery: {do: recover}
  - recovery: {do: resume, force: true}
  - wait: 240
  - tenants: {do: end_quarantine, host: 1}
