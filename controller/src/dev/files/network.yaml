# The networks exist only in the simulated DPUs: nothing is sent to these addresses.
network:
  asn: 4259912557
  datacenter_asn: 64512
  loopback_prefix: 10.180.32.0/20
  admin: {prefix: 10.180.16.0/20, vlan: 16}
  vni_pool: {first: 10000, last: 19999}
  vlan_pool: {first: 100, last: 3999}
  route_servers: [ROUTE_SERVER]
  site_fabric_prefixes: [10.180.0.0/16, 10.20.0.0/14]
  services:
    - {name: boot, address: 10.180.61.80}
    - {name: controller, address: 10.180.61.2, protocol: tcp, ports: 1079}
    - {name: dns, address: 10.180.61.53, ports: 53}
    - {name: ntp, address: 10.180.61.123, protocol: udp, ports: 123}
  public_pools: {internet: [203.0.113.0/24]}
  min_dpu_functioning_links: 2
  domain: site.example
  fnn:
    asn_pool: {first: 4200000000, last: 4200009999}
    vrf_loopback_prefix: 10.180.64.0/20
    tenant_host_asn: 65100
    routing_profile: {leak_default_route_from_underlay: true, leak_tenant_host_routes_to_underlay: true}
infiniband:
  pkey_pool: {first: 0x100, last: 0x7ff}
  waive: [WAIVED]
attestation:
  bundles:
  - BUNDLE
