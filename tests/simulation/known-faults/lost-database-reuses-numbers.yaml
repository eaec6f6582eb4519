title: A database that has lost data gives out addresses and AS numbers that a silent or fenced DPU still uses
shows:
  - {check: isolation, says: ["two DPUs share the AS number", "one of which runs what a lost database gave it"]}
  - {check: isolation, says: ["two DPUs share the loopback address", "one of which runs what a lost database gave it"]}
  - {check: isolation, says: ["share the address", "given again while its DPU was silent or accepted"]}
events:
  - tenants: {do: create_vpc, tenant: amber, name: routed, routed: true}
  - tenants: {do: create_server, tenant: amber, name: web, vpc: routed}
  - wait: 60
  - rollouts: {do: cut_off, host: 1, secs: 900}
  - recovery: {do: lose_database, hosts: [2, 1, 3, 4, 5, 6, 7, 8]}
  - wait: 60
  - recovery: {do: recover}
  - wait: 420
  - tenants: {do: create_vpc, tenant: amber, name: other, routed: true}
  - tenants: {do: create_server, tenant: amber, name: db, vpc: other}
  - wait: 60
