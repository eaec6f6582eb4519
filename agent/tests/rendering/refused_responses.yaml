# Responses that mean something else than they seem to: a fixture, what is changed in it, and how it is refused.
# A change is a place in the response and its new value; `-` at the end of a place adds to a list.

- of: etv_tenant
  change: { /traffic_intercept_config/bridging: null }
  fault: "traffic_intercept_config.bridging is missing: additional_overlay_vtep_ip is reached through its bridge"
- of: etv_tenant
  change: { /tenant_interfaces/1/vlan_id: 310 }
  fault: tenant_interfaces[1].vlan_id is 310, which tenant_interfaces[0] has with another VNI
- of: etv_tenant
  change: { /tenant_interfaces/1/vni: 20310 }
  fault: tenant_interfaces[1].vni is 20310, which tenant_interfaces[0] has with another VLAN
- of: etv_tenant
  change: { /route_servers/-: 10.50.2.2 }
  fault: tenant_interfaces[1].ip is 10.50.2.2, which a route server has too
- of: etv_tenant
  change: { /route_servers/-: 10.60.0.3 }
  fault: >-
    traffic_intercept_config.bridging.internal_bridge_routing_prefix has 10.60.0.3 as its third host, which a route
    server has too
- of: fnn_tenant
  change:
    /tenant_interfaces/1/is_l2_segment: true
    /tenant_interfaces/1/svi_ip: 10.50.1.2/28
    /tenant_interfaces/1/vlan_id: 310
    /tenant_interfaces/1/vni: 20310
  fault: tenant_interfaces[1].vlan_id is 310, which tenant_interfaces[0] has in another VPC
- of: fnn_tenant
  change: { /tenant_interfaces/0/vni: 7001 }
  fault: tenant_interfaces[0].vni is 7001, which is the VNI of a VPC
- of: fnn_tenant
  change: { /tenant_interfaces/1/vpc_vni: 7002, /tenant_interfaces/1/ip: 10.50.1.6 }
  fault: tenant_interfaces[1].ip is 10.50.1.6, which tenant_interfaces[0] has too
- of: fnn_tenant
  change: { /tenant_interfaces/1/ip: 10.60.0.3 }
  fault: >-
    traffic_intercept_config.bridging.internal_bridge_routing_prefix has 10.60.0.3 as its third host, which
    tenant_interfaces[1] has too
- of: etv_tenant
  change: { /asn: 0 }
  fault: asn is missing
- of: etv_tenant
  change: { /tenant_interfaces: [] }
  fault: tenant_interfaces is empty on a tenant network
- of: etv_tenant
  change: { /deny_prefixes/1: 198.51.100.0/33 }
  fault: deny_prefixes[1] is "198.51.100.0/33", not an IP prefix
- of: etv_tenant
  change: { /tenant_interfaces/0/virtual_function_id: null }
  fault: tenant_interfaces[0].virtual_function_id is missing on a virtual function
- of: etv_tenant
  change: { /tenant_interfaces/0/function_type: 0 }
  fault: tenant_interfaces[1].function_type names a function that an earlier interface has already
- of: etv_tenant
  change: { /tenant_interfaces/1/vlan_id: 0 }
  fault: tenant_interfaces[1].vlan_id is missing on a bridged port
- of: etv_tenant
  change: { /tenant_interfaces/1/vni: 16777216 }
  fault: tenant_interfaces[1].vni is 16777216, not a VNI, 1 to 16777215
- of: etv_tenant
  change: { /network_security_policy_overrides/0/rule/action: 0 }
  fault: network_security_policy_overrides[0] (no-telnet).rule.action is 0, which has no meaning
- of: etv_tenant
  change: { /network_security_policy_overrides/0/rule/dst_port_end: 22 }
  fault: network_security_policy_overrides[0] (no-telnet).rule.dst_port_start is 23-22, not a range of ports
- of: etv_tenant
  change:
    /network_security_policy_overrides/0/rule/src_port_end: 5015
    /network_security_policy_overrides/0/rule/dst_port_end: 38
    /network_security_policy_overrides/0/src_prefixes: [1.0.0.1, 1.0.0.2, 1.0.0.3, 1.0.0.4, 1.0.0.5]
    /network_security_policy_overrides/0/dst_prefixes: [2.0.0.1, 2.0.0.2, 2.0.0.3, 2.0.0.4, 2.0.0.5, 2.0.0.6, 2.0.0.7, 2.0.0.8]
  fault: network_security_policy_overrides expand to 10240 ACL rules, more than 10000
- of: fnn_dual_stack
  change: { /tenant_interfaces/0/ipv6_interface_config: {ip: "2001:db8:7::1", interface_prefix: "2001:db8:7::1/128"} }
  fault: tenant_interfaces[0].ipv6_interface_config.interface_prefix is 2001:db8:7::1/128, which is the host's own and has no address for the DPU
- of: fnn_dual_stack
  change: { /tenant_interfaces/0/ipv6_interface_config: {interface_prefix: "2001:db8:7::/64"} }
  fault: tenant_interfaces[0].ipv6_interface_config.interface_prefix is 2001:db8:7::/64, which is the host's own and has no address for the DPU
- of: fnn_tenant
  change: { /tenant_interfaces/0/svi_ip: null }
  fault: tenant_interfaces[0].svi_ip is missing on a layer 2 port of an FNN network
- of: fnn_tenant
  change: { /routing_profile: null, /tenant_interfaces/1/vpc_routing_profile: null }
  fault: tenant_interfaces[1].vpc_routing_profile is missing, and the site has no routing_profile either
- of: etv_tenant
  change: { /traffic_intercept_config/bridging/internal_bridge_routing_prefix: 10.0.0.0/30 }
  fault: >-
    traffic_intercept_config.bridging.internal_bridge_routing_prefix is `10.0.0.0/30`, which has fewer than three hosts
