title: After a restore, a new VPC gets the numbers that a fenced DPU still uses for another tenant
shows:
  - {check: isolation, says: ["share the VNI", "one of which runs what a lost database gave it"]}
  - {check: isolation, says: ["two DPUs share the loopback address", "one of which runs what a lost database gave it"]}
events:
  - recovery: {do: back_up}
  - tenants: {do: create_vpc, tenant: amber, name: lost, routed: true}
  - tenants: {do: create_server, tenant: amber, name: web, vpc: lost}
  - rest
  - recovery: {do: copy_back}
  - wait: 90
  - tenants: {do: create_vpc, tenant: blue, name: new, routed: true}
  - tenants: {do: create_server, tenant: blue, name: web, vpc: new}
  - wait: 180
