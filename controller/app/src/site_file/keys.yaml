# The keys of the site file, from which docs/reference/site-file.md is generated. A test compares them with the parser.
# `at` lists the mappings that have a section's keys. A key is [name, value, default, meaning].

# The modules of this folder that read other files.
other_formats: [group.rs, firmware.rs]
about: |
  A YAML file that describes a site's networks and hosts. `site_file` in the [controller's settings](controller-settings.md)
  names it, `sitectl init` writes one to start from, and `controller/site.example.yaml` is a full
  example. [File formats](../file-formats.md) lists the accepted spellings of addresses and other values.

  The controller reads the file when it starts. A file with errors is not used at all, and each error is reported with its
  line; `site-controller check-config` finds them beforehand. Hosts that you remove from the file stay in the site. A change
  of `network` is [rolled out in stages](../rollouts.md). The file has at most 64 MiB;
  [add further hosts](../add-hosts.md) with `sitectl host create`.

  ## Values that cannot work

  The start and `check-config` refuse these as `network.FIELD: cause`. Values that a site had stored before it was upgraded
  only cause a warning.

  - Pools or route servers in [special-purpose ranges](details-tenants.md#prefixes-that-a-vpc-cannot-have), and IPv6 route servers. The same holds for
    `bridge_prefix`, which may be link-local.
  - An address, prefix or number that [has another owner](../plan.md#who-owns-an-address), such as a server within a pool or a VPC, or an
    anycast prefix that contains a service.
  - The reserved AS numbers 23456, 65535 and 4294967295, also within `asn_pool`. `asn` or `tenant_host_asn` within `asn_pool`,
    and `tenant_host_asn` equal to `asn`.
  - A route target with both numbers above 65535, including `datacenter_asn` with the highest VNI. An exported target whose
    number is `site_global_vpc_vni` or a routed `admin.vpc_vni`.
  - A `leaf_session_password` with spaces or more than 80 bytes.
  - An `mtu` above 9166, which leaves no room for VXLAN.
  - Lists that exceed [a DPU's limit](../templates.md#limits).
sections:
- title: Top level
  at: [""]
  about: All keys are optional.
  keys:
  - [network, mapping, "", "The site's [networks](#network)."]
  - [hosts, list, "", "The site's [hosts](#hosts)."]
  - [bmc, mapping, "", "[Credentials](#bmc-credentials) for all BMCs that have neither a user nor a password of their own."]
  - [skus, list, "", "Up to 256 [SKUs](#skus)."]
  - [infiniband, mapping, "", "The [InfiniBand fabric](#infiniband)."]
  - [attestation, mapping, "", "Turns [measured boot](#attestation) on, even if it is empty."]
  - [validation, list, "`disks` alone", "Up to 64 [tests](#validation)."]
- title: network
  at: [network]
  about: "[What the switches must provide](../plan.md) describes the other side of these settings."
  keys:
  - [asn, AS number, required, "BGP AS number of the DPUs."]
  - [datacenter_asn, AS number, "`0`", "Left half of the route targets of routed VPCs."]
  - [loopback_prefix, IPv4 prefix, required, "One address for each DPU: its router id and VXLAN endpoint."]
  - [admin, mapping, required, "The [network of hosts without a tenant](#networkadmin)."]
  - [vni_pool, "[range](#ranges)", required, "VNIs for VPCs and segments. Must not contain those of the admin network."]
  - [vlan_pool, "[range](#ranges)", required, "VLAN ids that each DPU uses for its own interfaces. Must not contain the admin VLAN."]
  - [route_servers, list of addresses, "", "EVPN route servers. Without any, the top-of-rack switches carry EVPN."]
  - [deny_prefixes, list of prefixes, "", "Prefixes that tenants can never reach, except for `services`."]
  - [site_fabric_prefixes, list of prefixes, "", "Prefixes that are blocked between VPCs. They have to contain all bridged VPCs, and should contain the underlay and the BMCs."]
  - [services, list, "", "[What hosts may reach](#networkservices) although it is in a blocked prefix."]
  - [anycast_site_prefixes, list of prefixes, "", "Prefixes from which hosts may announce addresses by BGP."]
  - [vpc_isolation, "`mutual`, `open`", "`mutual`", "Whether VPCs are isolated from each other."]
  - [virtualization, "`etv`, `fnn`", "`etv`", "Type of the admin network, and of VPCs that name none: bridged (`etv`) or routed (`fnn`)."]
  - [min_dpu_functioning_links, integer, "the agent's", "Uplinks that a DPU needs; see [BgpPeeringTor](../alerts.md#bgppeeringtor)."]
  - [nameservers, list of addresses, "", "Up to 8 [name servers](../rollouts.md#change-dns-or-ntp-servers) for hosts, BMCs and DPUs. They are added to `services`."]
  - [ntp_servers, list of addresses, "", "Up to 8 time servers, in the same way."]
  - [controller_address, address, "", "[The controller's address](../rollouts.md#move-the-controller). The word `controller_address` stands for it in `controllers`, in `services` and in the controller's `[boot]`."]
  - [controllers, list of URLs, "each DPU's `controller`", "[Where DPUs call the controller](../rollouts.md#move-the-controller) and its standbys."]
  - [public_pools, lists of IPv4 prefixes by name, "", "Where tenants take [public addresses](../public-addresses.md) from. The site's border has to route them."]
  - [dhcp_servers, list of addresses, "", "DHCP servers of the site, for agents that relay."]
  - [boot_url, URL, "the agent's", "What hosts boot from, by DHCP. At most 255 bytes."]
  - [domain, domain name, "`site.internal`", "Domain of host names. At most 189 bytes."]
  - [mtu, 1280 to 9216, "", "MTU of hosts' interfaces."]
  - [policy_overrides, list, "", "[Rules for the traffic of all instances](#networkpolicy_overrides)."]
  - [fnn, mapping, "", "[Settings of routed VPCs](#networkfnn). Without them the site has only bridged VPCs."]
  - [traffic_intercept, mapping, "", "[A gateway on each DPU](#networktraffic_intercept)."]
  - [safeguards, mapping, "", "[Protections](#networksafeguards) that a new site has."]
- title: network.safeguards
  at: [network.safeguards]
  about: The defaults are those of a site that was created with `init` or `--new-site`. On a site from before 0.4.0, what is not set is off.
  keys:
  - [require_dpu_policy, truth value, "`true`", "A DPU whose [policy file](details-site.md#the-policy-file-and-other-changes-on-a-dpu) is not installed gets no tenant."]
  - [password_on_all_dpus, truth value, "`true`", "DPUs use `fnn.leaf_session_password` also while their hosts' networks are bridged."]
  - [max_group_rules, 1 to 1000000, "`3200`", "Most rules of security groups on a DPU. A group counts once for each port that has it."]
  - [max_host_routes, 1 to 1000000, "`256`", "A host that announces more routes of one family loses its BGP session, and can open it again within a minute."]
  - [automatic_walls, truth value, "`true` with `services`", "The controller rolls out [walls](../plan.md#walls) round the site's machines by itself. Off on a site from before 0.5.0."]
- title: network.admin
  at: [network.admin]
  about: "The network of hosts without a tenant. With `virtualization: fnn`, it needs `vni`, `vpc_vni` and `svi`."
  keys:
  - [prefix, IPv4 prefix, required, "One address for each DPU's host port."]
  - [gateway, address, "the first of `prefix`", "The hosts' gateway."]
  - [vlan, 1 to 4094, required, "VLAN id."]
  - [vni, integer, "`0`", "Layer-2 VNI; 0 for none."]
  - [vpc_vni, integer, "`0`", "VNI of its VRF; 0 for none."]
  - [svi, address, "", "The DPUs' own address in a routed admin network, besides the gateway's."]
- title: network.services
  at: ["network.services[]"]
  about: "Up to 64 [services](../isolation.md#services). List all that the discovery image needs."
  keys:
  - [name, text, required, "Shown by `sitectl instance reach`."]
  - [address, address or prefix, required, "Must not overlap with the admin network, the DPUs' loopbacks or a VPC."]
  - [protocol, protocol, "TCP and UDP with `ports`, else all", "For example `tcp` or `udp`."]
  - [ports, ports, all, "For example `53` or `80-90`."]
- title: network.policy_overrides
  at: ["network.policy_overrides[]"]
  about: Rules that come before those of [security groups](../networks.md#security-groups), which have the same keys.
  keys:
  - [direction, "`ingress`, `egress`", required, "Seen from the instance."]
  - [action, "`permit`, `deny`", required, "The first rule that matches decides."]
  - [protocol, protocol, required, "`tcp`, `udp`, `icmp`, `icmp6` or `any`."]
  - [source, prefix, any, "Source addresses. A list makes a rule for each."]
  - [destination, prefix, any, "Destination addresses. A list makes a rule for each."]
  - [source_ports, ports, any, "For TCP and UDP."]
  - [destination_ports, ports, any, "For TCP and UDP."]
  - [description, text, none, "For readers of the file; it is not stored."]
  - [ipv6, boolean, "as the prefixes, else `false`", "Whether the rule is for IPv6 instead of IPv4."]
  - [priority, integer, "`0`", "Lower numbers come first."]
  - [id, text, "", "The rule's name in `sitectl instance reach`."]
- title: network.fnn
  at: [network.fnn]
  about: Settings of routed VPCs. A route target is written `ASN:NUMBER`.
  keys:
  - [asn_pool, "[range](#ranges)", required, "One AS number for each DPU."]
  - [vrf_loopback_prefix, IPv4 prefix, required, "One address for each DPU and VPC."]
  - [common_internal_route_target, route target, "", "Every VPC exports to it."]
  - [additional_route_target_imports, list of route targets, "", "Every VPC imports them."]
  - [tenant_host_asn, AS number, any, "AS number of hosts that speak BGP with their DPU."]
  - [site_global_vpc_vni, integer, "", "A VNI that all VPCs use in EVPN instead of their own. A DPU can then have only one routed VPC."]
  - [leaf_session_password, text, "", "Password of the BGP sessions with the top-of-rack switches."]
  - [routing_profile, "[profile](#routing-profiles)", "", "For VPCs that name no profile."]
  - [routing_profiles, "[profiles](#routing-profiles) by name", "", "For `sitectl vpc create --routing-profile`."]
- title: Routing profiles
  at: [network.fnn.routing_profile, network.fnn.routing_profiles.example]
  about: Which routes enter and leave a routed VPC.
  keys:
  - [route_target_imports, list of route targets, "", "Route targets to import."]
  - [route_targets_on_exports, list of route targets, "", "Route targets to export."]
  - [leak_default_route_from_underlay, boolean, "`false`", "Imports the underlay's default route."]
  - [leak_tenant_host_routes_to_underlay, boolean, "`false`", "Exports the routes of hosts to the underlay."]
  - [tenant_leak_communities_accepted, boolean, "`false`", "Lets tenants request route leaks by BGP community."]
  - [accepted_leaks_from_underlay, list of prefixes, "", "Routes of the underlay to import."]
  - [allowed_anycast_prefixes, list of prefixes, "", "Prefixes that hosts may announce."]
- title: network.traffic_intercept
  at: [network.traffic_intercept]
  about: For a gateway on each DPU that intercepts traffic. `dpu-agent` routes to it, but does not set up its bridges.
  keys:
  - [vtep_prefix, IPv4 prefix, required, "One address for each DPU."]
  - [bridge_prefix, IPv4 prefix, required, "Between HBN and the gateway; the same on each DPU."]
  - [host_bridge, device name, required, "The bridge of the host's physical function."]
  - [host_bridge_port, port name, required, "Its patch port."]
  - [vf_bridge, device name, required, "The bridge of the virtual functions."]
  - [vf_bridge_port, port name, required, "Its patch port."]
  - [vf_bridge_sf, device name, required, "The scalable function between that bridge and HBN."]
  - [public_prefixes, list of prefixes, "", "What the gateway may announce."]
- title: Ranges
  at: [network.vni_pool, network.vlan_pool, network.fnn.asn_pool]
  about: "For example `{first: 10000, last: 19999}`."
  keys:
  - [first, integer, required, "The lowest number."]
  - [last, integer, required, "The highest number."]
- title: hosts
  at: ["hosts[]"]
  about: Every name, machine id, MAC address and BMC belongs to one machine only. Another port or scheme does not make another BMC.
  keys:
  - [name, DNS label, "required with `machine_id`, else the serial", "The host's name in commands and in the web UI."]
  - [machine_id, "[machine id](details-hosts.md#machine-ids)", derived, "Its sixth character is `h`. Without it, the host is [expected](../add-hosts.md): it is added once its BMCs are found, and needs only `serial`, `bmc.mac` or `bmc.url`."]
  - [serial, text, "", "Serial number or service tag."]
  - [dpu_bmc, mapping, "", "For an expected host: the [credentials](#bmc-credentials) of its DPUs' BMCs."]
  - [mac, MAC address, "", "The port that the host boots from."]
  - [oob_macs, list of MAC addresses, "", "The host's own out-of-band ports, without BMCs. [Decommissioning](../decommission.md) needs it, if only as `[]`."]
  - [bmc, mapping, "", "The host's [BMC](#bmcs)."]
  - [dpus, list, "", "Up to 16 [DPUs](#hostsdpus), the primary one first. Those of an expected host are found; `[]` says that it has none."]
  - [rack, text, "", "Health reports on the rack count for the host."]
  - [instance_type, text, "", "The kind of machine, as tenants ask for it."]
  - [labels, mapping, "", "[Labels](../commands.md#labels-and-selectors) for selectors and rules."]
  - [sku, name, "the first that matches", "The host's [SKU](#skus). It is stored as the label `sku`."]
  - [initial_state, state, "the rules' first state", "`Ready` for a host that another system has prepared."]
- title: hosts.dpus
  at: ["hosts[].dpus[]"]
  about: The host boots over the first one, its primary DPU.
  keys:
  - [name, DNS label, "`HOST-dpu0`, …", "The DPU's name in commands and in the web UI."]
  - [machine_id, "[machine id](details-hosts.md#machine-ids)", "from `serial`", "Its sixth character is `d`. The agent's `machine_id` has to be the same."]
  - [serial, text, "", "Serial number."]
  - [bmc, mapping, "", "The DPU's [BMC](#bmcs)."]
  - [oob_mac, MAC address, "", "The DPU's out-of-band port. Decommissioning needs it."]
- title: BMCs
  at: ["hosts[].bmc", "hosts[].dpus[].bmc"]
  about: The `bmc` of a host or DPU. It also takes the keys of [BMC credentials](#bmc-credentials).
  keys:
  - [url, URL, "", "The Redfish service, for example `https://192.0.2.10`."]
  - [mac, MAC address, "", "The BMC's own. Decommissioning needs it."]
  - [system_id, text, detected, "The id of the system in Redfish, if the BMC has several."]
  - [vendor, "[vendor](../vendors.md)", detected, "For a BMC that is not recognised. With `generic`, you manage BIOS settings, boot order and lockdown yourself."]
  - [maker, vendor, "", "Another name for `vendor`."]
  - [never_lock, boolean, "`false`", "The host is never locked down."]
- title: BMC credentials
  at: [bmc, "hosts[].bmc", "hosts[].dpu_bmc", "hosts[].dpus[].bmc"]
  about: Give the password in one way only. [BMC credentials](../bmcs.md) has the details.
  keys:
  - [username, text, "", "The BMC's user."]
  - [password, text, "", "The password itself."]
  - [password_file, path, "", "A file with the password, relative to the site file."]
  - [password_env, text, "", "An environment variable with the password."]
  - [password_command, list, "", "A program and its arguments; it prints the password."]
- title: infiniband
  at: [infiniband]
  about: With this, `fabric-agent` keeps [tenants' partitions](../infiniband.md).
  keys:
  - [pkey_pool, mapping, required, "`first` and `last` of the keys for tenants, within `0x1` and `0x7ffe`. It must contain those of all partitions."]
  - [waive, list, "", "The [openings](../infiniband.md#an-open-fabric) that the site accepts."]
- title: skus
  at: ["skus[]"]
  about: What [hosts should be built of](../add-hosts.md#check-hosts-against-skus). What a SKU leaves out is not compared.
  keys:
  - [name, text, required, "1 to 63 letters, digits, `-`, `_`, `.` or `/`."]
  - [model, text, "", "Words that the system's model has to contain."]
  - [memory_gib, integer, "", "Memory in GiB, within 1 %."]
  - [processors, "[components](#components)", "", "All processors."]
  - [disks, "[components](#components)", "", "All disks."]
  - [nics, "[components](#components)", "", "All network ports."]
  - [gpus, "[components](#components)", "", "All GPUs."]
  - [unused_ib_ports, list, "", "InfiniBand ports without a cable, as `0000:3b:00.0` or `0000:3b:00.0/2`. All others need one."]
- title: Components
  at: ["skus[].processors[]", "skus[].disks[]", "skus[].nics[]", "skus[].gpus[]"]
  about: "A count such as `8`, a group such as `{count: 8, model: H100}`, or a list of groups."
  keys:
  - [count, integer, required, "Exactly so many."]
  - [model, text, any, "Whole words that the model has to contain, in this order and in any case."]
- title: Disks of a SKU
  at: ["skus[].disks[]"]
  about: A group of disks has one more key.
  keys:
  - [size_gb, integer, any, "Size of each in GB, within 2 %."]
- title: attestation
  at: [attestation]
  about: With this, the controller [measures boots](../measured-boot.md).
  keys:
  - [bundles, list, "", "Up to 1,000 [bundles](#bundles). A change needs no restart."]
  - [cas, list, "", "Files with CAs of TPM makers, PEM or DER, relative to the site file. With any, one has to vouch for each TPM."]
- title: Bundles
  at: ["attestation.bundles[]"]
  about: Firmware that the site knows, as `sitectl host bundle` prints it. Of several that match a host, the one with the fewest programs counts.
  keys:
  - [name, text, required, "1 to 63 letters, digits, `-`, `_`, `.` or `/`."]
  - [state, text, "`active`", "`retired` and `revoked` fail the hosts that match it."]
  - [pcr0, text, required, "The value of PCR 0, in hex."]
  - [programs, list, "", "The digests that may be in PCRs 2 and 4, in any order. The served files need none."]
- title: validation
  at: ["validation[]"]
  about: The [tests of a host](../health.md#test-hosts-before-they-are-rented), in their order. Each has `test` or `program`.
  keys:
  - [test, text, "", "`disks`, `pcie` or `memory`."]
  - [program, path, "", "A program below `boot.directory`, or a `.tar` or `.tar.gz` with one named `run`."]
  - [sha256, text, "", "That file's checksum; required with it."]
  - [name, text, "that of `test`", "Required with `program`. Unique among the tests of one validation."]
  - [seconds, integer, "`60`", "How long `memory` runs."]
  - [arguments, list, "", "For the program, or further ones for stressapptest."]
  - [contexts, list, all, "When it runs: `ingestion`, `cleanup`, `request`."]
  - [skus, list, all, "The SKUs whose hosts it is for."]
  - [timeout_secs, integer, "`1800` more than `seconds`", "After so long it is an error. A whole validation has a day."]
