title: After a restore, a new VPC gets the numbers that a fenced DPU still uses for another tenant
events:
  - recovery: {do: back_up}
  - tenants: {do: create_vpc, tenant: amber, name: lost, routed: true}
  - tenants: {do: create_server, tenant: amber, name: web, vpc: lost}
  - rest
  - recovery: {do: copy_back}
  - wait: 90
  - recovery: {do: resume, force: true}
  - tenants: {do: create_vpc, tenant: blue, name: new, routed: true}
  - tenants: {do: create_server, tenant: blue, name: web, vpc: new}
  - wait: 180
