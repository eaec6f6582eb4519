# Where the rendered files differ from those of NICo on purpose. `pairs` names the pairs of response and tree that show a
# difference, with the lines that only one of the two trees has; everything else in all pairs is equal, except for the
# walls: access lists, blackhole routes and ports that are down. The pairs are in
# `nvue/` of the reference fixtures, outside this repository (see tests/fixtures/README.md). With them, a test checks this
# list in both directions.

- what: A layer 2 port of an FNN or ETV tenant network always has its VLAN and VNI in the bridge.
  why: >
    NICo drops the bridge for all ports as soon as one port is routed, so the others are attached to a VLAN that leads
    nowhere.
  pairs:
    nvue_startup_fnn_classic: {ours: ["1 set bridge domain br_default vlan 196 vni 1025196 = {}"]}
    nvue_startup_fnn_classic_with_empty_nsg_default_deny: {ours: ["1 set bridge domain br_default vlan 196 vni 1025196 = {}"]}
    nvue_startup_fnn_with_leaks: {ours: ["1 set bridge domain br_default vlan 196 vni 1025196 = {}"]}
    nvue_startup_quarantined: {ours: ["1 set bridge domain br_default vlan 196 vni 1025196 = {}"]}
    nvue_startup_with_nsg: {ours: ["1 set bridge domain br_default vlan 196 vni 1025196 = {}"]}
    tenant_fnn_classic_with_nsg: {ours: ["1 set bridge domain br_default vlan 196 vni 1025196 = {}"]}

- what: On the admin network of ETV the traffic intercept gateway is no BGP neighbour.
  why: Its peer group exists on tenant networks only; NVUE refuses a neighbour whose peer group nobody defines.
  pairs:
    full_nvue_startup_etv:
      theirs:
        - 1 set vrf default router bgp neighbor 10.255.255.3 passive-mode = on
        - 1 set vrf default router bgp neighbor 10.255.255.3 peer-group = tenant
        - 1 set vrf default router bgp neighbor 10.255.255.3 type = numbered

- what: A quarantined host is blocked on the admin network of ETV too, and on a tenant network of ETV before any permit.
  why: >
    NICo renders no access list on that admin network, so its quarantine changes nothing. On the tenant network its list
    of denied prefixes, which comes before the quarantine, permits the VPC's own prefixes.

- what: >
    Access lists have other names and rules. The walls come first and are for each port; no override and no security group
    opens them, and IPv6 has them on ETV too. The test compares the lists by what they do with packets.
  why: >
    In NICo a group or override that permits a packet ends the evaluation before the isolation list, so it opens other
    tenants. On ETV its list of denied prefixes permits the VPC before the overrides are evaluated.

- what: Of the metadata address, a host reaches only TCP port 80.
  why: The address is the DPU's own system, whose other listeners nothing else protects.

- what: Each port of ETV has its own security group, or none.
  why: NICo merges the groups of all ports and attaches them to every port.

- what: Each VRF of FNN has blackhole routes for the site's fabric, and keeps its access lists.
  why: The reference pairs have only the lists; newer releases of NICo have only the routes.

- what: The ports of a quarantined host are down.
  why: Access lists do not stop ARP, with which it could become the gateway of its neighbours.

- what: A host on the admin network cannot send VXLAN.
  why: A DPU would take it for traffic of any VPC.

- what: A stateful group tracks all that it permits, also over IPv6; neighbour discovery passes any group.
  why: NICo tracks only TCP and UDP over IPv4 to certain ports, and denies the other replies.

- what: A range of more than 16 ports is one rule.
  why: NICo writes a rule for each port, and so refuses 1024-65535.

- what: NVUE's API listens on localhost unless the agent uses it.
  why: NICo has it listen on every address, a tenant's gateway among them, and then filters that port.

- what: Rule numbers never collide, for any number of prefixes, ports and security groups.
  why: >
    NICo numbers permits of a port from ten times its position, so an eleventh prefix takes a number of the next port; two
    security groups of an ETV host are both numbered from 2000. Here numbers rise. A list that is full is an error that
    names it.

- what: Security groups are numbered by their id.
  why: NICo numbers them in an order that can change with every pass, and so applies an unchanged configuration again.

- what: Two interfaces that have one security group with different rules have two groups here.
  why: NICo keeps the rules of an arbitrary one of them.

- what: The secondary DPU of the admin network has no route to the host, and announces none.
  why: In ETV NICo sets a static route through a VLAN interface that the secondary DPU does not have.

- what: Prefixes of peer VPCs are those of each port; lists exist only for the family that has prefixes, and only those are attached.
  why: NICo takes the first port's prefixes only, and attaches an IPv4 list that it does not define if there are only IPv6 prefixes.

- what: The virtualization types 3 and 4 (FNN_CLASSIC, FNN_L3) are FNN in every respect.
  why: NICo picks the FNN tree for them but names DHCP interfaces and admin VNIs as for ETV.

- what: NICo's DHCP server is started on the interfaces that its own list of hosts names, on routed admin networks of FNN too.
  why: NICo starts it on the admin VLAN's interface there, which does not exist, and no host is answered.

- what: >
    An isolated FNN DPU takes all routes of its ToRs, as it did before; one of ETV takes the default route only, as it did
    before.
  why: NICo has no configuration for isolated DPUs. Where ToRs announce no default route, a DPU that takes only that never comes back.

- what: Two interfaces with different settings for one VLAN, VNI or BGP neighbour are refused, and the error names the field.
  why: NICo writes both into the configuration, where one of them wins or NVUE refuses everything.

- what: An additional_overlay_vtep_ip without bridging is refused.
  why: The route to it goes through the bridge, so NICo writes one without a next hop.

- what: The limit of a configuration is 35,000 rules in access and prefix lists, and is found before anything is rendered.
  why: NICo renders any number and then refuses a text of more than 1 MiB, without saying what makes it so long.

- what: A bridged port with IPv6 does not pass DHCPv6 requests to the overlay.
  why: The DHCPv6 server of another DPU would answer with the address of its own host.

- what: A profile that leaks host routes to the underlay also leaks IPv6 links, where that opens them to no other tenant.
  why: The list for IPv6 is empty in the reference pairs, so no reply finds its way back to the host.

- what: HBN versions are compared as numbers.
  why: NICo's templates compare them as text, where 10.0 is older than 2.3.

- what: The protocol of ICMPv6 rules is `icmpv6`.
  why: NICo writes `icmp6`, which no version of NVUE knows.

- what: A direction, protocol or action without meaning, an unparsable prefix, an unknown virtualization type and the like refuse the response and name the field; the last configuration stays.
  why: NICo writes the word `invalid` into the configuration, or drops the prefix and with it what it denied.

- what: >
    Texts that YAML 1.1 reads as another type are quoted (`'65100:02'`, route targets, MAC addresses), including `'on'` and
    `'off'`.
  why: >
    A parser that reads 65100:02 as a number of base 60 configures another community. NICo writes `on` and `off` unquoted,
    which YAML 1.1 parsers read as booleans; quoted, every parser reads them as the words that NVUE expects, and there is
    one rule for all values.

- what: Rules and all other names are sorted.
  why: So equal configurations have equal texts.

- what: Quarantine replaces the site's overrides on every network, and an isolated DPU has a configuration of its own.
  why: NICo stops DHCP on a DPU that the site does not know, but leaves its last configuration running.

- what: >
    Kea and dhcpd of a secondary DPU on the admin network, and of an isolated DPU, are stopped and have a configuration
    without any address.
  why: >
    If somebody starts them, they still answer nobody. NICo's own server has the same files on a secondary DPU as in NICo,
    including the host's address, but its entry for supervisord prevents its start; on an isolated DPU it has no entry.

- what: Kea and dhcpd name themselves by the address of the port (option 54), not by the loopback address.
  why: A host renews with the server that this option names, and the loopback address is not reachable from a VRF of FNN.

- what: In lists of networks, host bits are cleared and duplicates removed.
  why: A prefix list refuses a prefix with host bits; a second rule for a network does nothing but fill the hardware's table.

- what: Prefixes are sorted, IPv4 first; only security rules of one priority keep the order of the response.
  why: >
    The controller sends sets in any order. NICo keeps the order of the response, so the same set in another order is
    another configuration, and is applied.
