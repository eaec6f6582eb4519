# A site: its networks and its hosts. Read when the controller starts. A file with errors is not used at all; they are
# reported with their lines.
# Hosts that are removed from the file stay in the site. Changed networks create a new network version for every host,
# which its DPUs have to confirm.
network:
  asn: 4259912557                 # BGP AS number of the DPUs
  datacenter_asn: 64512           # left half of route targets of routed VPCs
  loopback_prefix: 10.180.62.0/24 # one address per DPU
  admin:                          # network of hosts without a tenant; one address per DPU
    prefix: 10.180.60.0/24
    gateway: 10.180.60.1          # default: the first address
    vlan: 16
    vni: 0                        # 0: none
    vpc_vni: 0
  vni_pool: {first: 10000, last: 19999}
  vlan_pool: {first: 100, last: 3999}         # each DPU uses them for its own interfaces
  route_servers: [10.180.61.5, 10.180.61.11]  # none: top-of-rack switches carry EVPN
  deny_prefixes: []               # prefixes that tenants can never reach
  site_fabric_prefixes: [10.180.0.0/16, 10.20.0.0/14]  # blocked between VPCs; bridged VPCs must be within them
  # What hosts may reach although it is in one of those; no override and no security group opens more. Without a protocol,
  # ports are those of TCP and UDP. List all that the discovery image needs.
  services:
    - {name: boot, address: 10.180.61.80}
    - {name: controller, address: 10.180.61.2, protocol: tcp, ports: 1079}
    - {name: dns, address: 10.180.61.53, ports: 53}
    - {name: ntp, address: 10.180.61.123, protocol: udp, ports: 123}
  # nameservers: [10.180.61.53]   # for hosts, by DHCP; they need no entry in `services`
  # ntp_servers: [10.180.61.123]
  # controller_address: 10.180.61.2
  # controllers: ["https://controller_address:1079"]  # where DPUs call the controller and its standbys
  anycast_site_prefixes: []
  vpc_isolation: mutual           # or open
  virtualization: etv             # default for VPCs: etv or fnn
  min_dpu_functioning_links: 2
  dhcp_servers: []
  # boot_url: http://10.180.61.80/boot.efi
  domain: site.example
  # Rules for the traffic of all instances, which come before those of their security groups and look the same.
  policy_overrides: []            # e.g. [{direction: egress, action: deny, protocol: tcp, destination_ports: 25}]
  mtu: 9000
  # If a gateway on each DPU intercepts traffic. `dpu-agent` routes to it, but does not set up its bridges.
  # traffic_intercept:
  #   vtep_prefix: 10.180.64.0/24   # one address per DPU
  #   bridge_prefix: 10.255.0.0/29  # between HBN and the gateway, the same on each DPU
  #   host_bridge: br-host
  #   host_bridge_port: patch-br-host
  #   vf_bridge: br-dpu
  #   vf_bridge_port: patch-br-dpu
  #   vf_bridge_sf: pf0dpu5
  #   public_prefixes: []           # what the gateway may announce
  # For routed VPCs (fnn). If virtualization is fnn, admin needs vni, vpc_vni and svi, the DPUs' own address in it.
  fnn:
    asn_pool: {first: 4200000000, last: 4200009999}  # one AS number per DPU
    vrf_loopback_prefix: 10.180.63.0/24              # one address per DPU and VPC
    common_internal_route_target: 64512:200
    additional_route_target_imports: []
    tenant_host_asn: 65100
    # site_global_vpc_vni: 20000
    # leaf_session_password: change-me
    routing_profile:
      route_target_imports: []
      route_targets_on_exports: []
      leak_default_route_from_underlay: true
      leak_tenant_host_routes_to_underlay: false
      tenant_leak_communities_accepted: false
      accepted_leaks_from_underlay: []
      allowed_anycast_prefixes: []
    routing_profiles:             # with the same keys, for `sitectl vpc create --routing-profile`
      closed: {leak_default_route_from_underlay: false}
# Default login of BMCs; password, password_file, password_env or password_command: [program, argument].
# bmc: {username: root, password_file: bmc-password}
hosts:
  - name: host-1                  # a DNS label, unique in the site
    machine_id: fm100hs98bpdb296kivuhe4st7eu6enkc6invvnsq9uupv2kvkevphaj3ng
    mac: "02:00:5e:00:00:01"
    oob_macs: []                  # its own out-of-band ports, without BMCs; required for leaving management
    # The controller calls a BMC, and may restart its machine, as soon as it has the address.
    # bmc: {url: "https://BMC-ADDRESS", username: root, password: change-me}
    # bmc.vendor, if it is not detected: dell, hpe, lenovo, lenovo-ami, ami, supermicro, viking, grace, bluefield; or
    # generic, if you manage BIOS settings, boot order and lockdown yourself
    # bmc.never_lock: true, if the host must never be locked down
    # instance_type: gpu-8        # the kind of machine, as tenants ask for it
    # rack: r7                    # health reports on it count for the host
    # labels: {model: xe9680}     # for selectors and rules
    # initial_state: Ready        # for a host that another system has prepared
    dpus:                         # the primary DPU first
      - name: host-1-dpu-1
        machine_id: fm100dsgfbmm39f46lqbhd84kpoq8d0ktnoa25qdl4s9894j69b96vamf70
        # bmc: {url: "https://DPU-BMC-ADDRESS", username: root, password: change-me}
        oob_mac: "02:00:5e:00:01:01"
