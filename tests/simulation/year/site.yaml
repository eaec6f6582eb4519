# The site file of the simulated year, without its hosts. The networks exist only in the simulated DPUs.
network:
  asn: 65001
  datacenter_asn: 64512
  loopback_prefix: 10.180.62.0/26
  admin: {prefix: 10.180.60.0/26, vlan: 16}
  vni_pool: {first: 10000, last: 10063}
  vlan_pool: {first: 100, last: 131}
  route_servers: [10.180.61.5]
  site_fabric_prefixes: [10.180.0.0/16, 10.20.0.0/14]
  services:
    - {name: boot, address: 10.180.61.80}
    - {name: controller, address: 10.180.61.2, protocol: tcp, ports: 1079}
    - {name: dns, address: 10.180.61.53, ports: 53}
  public_pools: {internet: [198.51.100.0/29]}
  domain: site.example
  fnn:
    asn_pool: {first: 4200000000, last: 4200000063}
    vrf_loopback_prefix: 10.180.63.0/26
    tenant_host_asn: 65100
    leaf_session_password: leaf-SECRET
    routing_profile: {leak_default_route_from_underlay: true, leak_tenant_host_routes_to_underlay: true}
    routing_profiles:
      customers: {leak_default_route_from_underlay: true, leak_tenant_host_routes_to_underlay: true}
infiniband:
  pkey_pool: {first: 0x100, last: 0x10f}
