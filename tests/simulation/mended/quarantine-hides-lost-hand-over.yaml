title: After a restore, a quarantine hides that a tenant has got its host, and accepting the DPU erases that tenant's disks
events:
  - tenants: {do: create_server, tenant: amber, name: web, host: 5}
  - recovery: {do: back_up}
  - wait: 400
  - recovery: {do: restore}
  - wait: 90
  - tenants: {do: quarantine, host: 5}
  - wait: 90
  - recovery: {do: resume, force: true}
  - wait: 60
  - tenants: {do: end_quarantine, host: 5}
