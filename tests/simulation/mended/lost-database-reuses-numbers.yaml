title: A database that has lost data gives out addresses and AS numbers that a silent or fenced DPU still uses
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
