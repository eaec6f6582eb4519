# A new site: networks, and no host.
network:
  asn: 4259912557
  loopback_prefix: 10.180.62.0/24
  admin: {prefix: 10.180.60.0/24, vlan: 16}
  vni_pool: {first: 10000, last: 10015}
  vlan_pool: {first: 100, last: 199}
  route_servers: [10.180.61.5]
  site_fabric_prefixes: [10.180.0.0/16, 10.20.0.0/14]
  services:
    - {name: boot, address: 10.180.61.80}
    - {name: controller, address: 10.180.61.2, protocol: tcp, ports: 1079}
  min_dpu_functioning_links: 2
hosts: []
validation:
  - {test: disks}
  - {test: pcie}
  - {test: memory, seconds: 2, arguments: [-M, "32"]}
attestation: {}
