title: After a restore, a DPU gets the AS number that a fenced DPU still uses
shows:
  - {check: isolation, says: ["two DPUs share the AS number", "one of which runs what a lost database gave it"]}
events:
  - tenants: {do: create_vpc, tenant: amber, name: routed, routed: true}
  - tenants: {do: create_vpc, tenant: blue, name: routed, routed: true}
  - recovery: {do: back_up}
  - recovery: {do: delete_host, host: 1}
  - recovery: {do: delete_host, host: 2}
  - wait: 30
  - recovery: {do: add_host, host: 2}
  - wait: 480
  - tenants: {do: create_server, tenant: amber, name: web, vpc: routed}
  - wait: 60
  - recovery: {do: copy_back}
  - wait: 120
  - tenants: {do: create_server, tenant: blue, name: web, vpc: routed}
  - wait: 60
