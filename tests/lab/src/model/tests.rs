use super::*;

const BASE: &str = "
- set:
    nve: {vxlan: {source: {address: 10.0.0.1}, arp-nd-suppress: on}}
    router: {bgp: {autonomous-system: 65000, router-id: 10.0.0.1}}";
const BRIDGED: &str = "{
    bridge: {domain: {br_default: {vlan: {100: {vni: {10000: {}}}}}}},
    interface: {
        pf0hpf_if: {type: swp, bridge: {domain: {br_default: {access: 100}}}},
        vlan100: {type: svi, vlan: 100, ip: {address: {10.1.0.1/24: {}}}}}}";
const ROUTED: &str = "{
    interface: {pf0hpf_if: {type: swp, ip: {vrf: blue, address: {10.1.0.0/31: {}}}}},
    vrf: {blue: {evpn: {enable: on, vni: {10001: {}}}}}}";

fn model(parts: &[&str]) -> Result<Model> {
    let text: String = parts.iter().map(|part| format!("\n- set: {part}")).collect();
    Model::of(&Tree::parse(&format!("{BASE}{text}")).unwrap(), 7)
}

#[track_caller]
fn assert_in_order<T: AsRef<str> + std::fmt::Debug>(lines: &[T], wanted: &[&str]) {
    let mut rest = lines.iter();
    for line in wanted {
        assert!(rest.any(|found| found.as_ref() == *line), "`{line}` is missing or out of order in {lines:#?}");
    }
}

#[test]
fn a_setting_without_a_meaning_is_refused_by_name() {
    for (part, name) in [
        ("{qos: {enable: on}}", "qos enable on"),
        ("{interface: {p0_if: {link: {speed: 10G}}}}", "interface p0_if link speed 10G"),
        ("{interface: {vlan5: {vlan: 6}}}", "interface vlan5 vlan 6"),
        ("{interface: {p0_if: {acl: {a: {sideways: {}}}}}}", "interface p0_if acl a sideways"),
        ("{acl: {a: {type: mac}}}", "acl a type mac"),
        ("{acl: {a: {rule: {1: {match: {ip: {dscp: 4}}}}}}}", "acl a rule 1 match ip dscp 4"),
        ("{acl: {a: {rule: {1: {match: {ip: {protocol: tcp -f}}}}}}}", "acl a rule 1 match ip protocol tcp -f"),
        ("{vrf: {default: {router: {bgp: {enable: off}}}}}", "vrf default router bgp enable off"),
        (
            "{vrf: {default: {router: {bgp: {neighbor: {p0_if: {bfd: on}}}}}}}",
            "vrf default router bgp neighbor p0_if bfd on",
        ),
        (
            "{router: {policy: {route-map: {m: {rule: {1: {action: {permit: {}}, set: {metric: 1}}}}}}}}",
            "router policy route-map m rule 1 set metric 1",
        ),
    ] {
        assert_eq!(model(&[part]).unwrap_err().to_string(), format!("the lab cannot translate `{name}`"));
    }
}

#[test]
fn lists_run_by_name_and_their_rules_by_number() {
    let lists = "{
        interface: {pf0hpf_if: {acl: {b: {inbound: {}}, a: {inbound: {}}, six: {outbound: {}}}}},
        acl: {
            b: {type: ipv4, rule: {1: {action: {deny: {}}}}},
            a: {type: ipv4, rule: {
                10: {action: {deny: {}}, match: {ip: {dest-ip: 10.0.0.0/8}}},
                9: {action: {permit: {}}, match: {ip: {protocol: tcp, dest-port: {80: {}, '1024:65535': {}}}}}}},
            six: {type: ipv6, rule: {1: {action: {permit: {}}, match: {conntrack: {established: {}}}}}}}}";
    let Filters { ipv4, ipv6 } = model(&[BRIDGED, lists]).unwrap().filters;
    assert_in_order(
        &Vec::from_iter(ipv4.lines()),
        &[
            "-A FORWARD -m physdev --physdev-in pf0hpf_if -j pf0hpf_if-in",
            "-A pf0hpf_if-in -p tcp --dport 1024:65535 -m comment --comment a:9 -j RETURN",
            "-A pf0hpf_if-in -p tcp --dport 80 -m comment --comment a:9 -j RETURN",
            "-A pf0hpf_if-in -d 10.0.0.0/8 -m comment --comment a:10 -j DROP",
            "-A pf0hpf_if-in -m comment --comment b:1 -j DROP",
        ],
    );
    assert_in_order(
        &Vec::from_iter(ipv6.lines()),
        &[
            "-A FORWARD -m physdev --physdev-is-bridged --physdev-out pf0hpf_if -j pf0hpf_if-out",
            "-A FORWARD -o vlan100 -m physdev ! --physdev-is-bridged -j pf0hpf_if-out",
            "-A pf0hpf_if-out -m conntrack --ctstate established -m comment --comment six:1 -j RETURN",
        ],
    );
    assert!(!ipv4.contains("six:") && !ipv6.contains("a:9"));
    assert_in_order(
        &Vec::from_iter(model(&[ROUTED, lists]).unwrap().filters.ipv4.lines()),
        &[
            "-A PREROUTING -i pf0hpf_if -j MARK --set-mark 1",
            "-A FORWARD -m mark --mark 1 -j pf0hpf_if-in",
            "-A FORWARD -o pf0hpf_if -j pf0hpf_if-out",
        ],
    );
}

#[test]
fn an_attached_list_has_to_exist() {
    let error = model(&["{interface: {pf0hpf_if: {acl: {a: {inbound: {}}}}}}"]).unwrap_err();
    assert_eq!(error.to_string(), "list a has no type");
}

#[test]
fn a_port_moves_from_a_bridge_to_a_vrf() {
    let (bridged, routed) = (model(&[BRIDGED]).unwrap().links, model(&[ROUTED]).unwrap().links);
    assert_eq!((bridged.vni_of("pf0hpf_if"), routed.vni_of("pf0hpf_if")), (Some(10_000), Some(10_001)));
    assert_in_order(
        &routed.commands_after(&bridged),
        &[
            "address del 10.1.0.1/24 dev vlan100",
            "link del vlan100",
            "link del vni10000",
            "link add blue up type vrf table 11001",
            "link add l3br10001 up address 02:4c:07:00:27:11 mtu 9166 type bridge mcast_snooping 0",
            "link set pf0hpf_if master blue",
            "link set vni10001 master l3br10001",
            "address replace 10.1.0.0/31 dev pf0hpf_if",
            "route replace unreachable 0.0.0.0/0 table 11001 metric 4278198272",
        ],
    );
}

#[test]
fn a_port_that_is_set_down_or_left_out_goes_down() {
    let before = model(&[BRIDGED]).unwrap().links;
    let down = model(&[BRIDGED, "{interface: {pf0hpf_if: {link: {state: {down: {}}}}}}"]).unwrap().links;
    let commands = down.commands_after(&before);
    assert_in_order(&commands, &["link set pf0hpf_if down"]);
    assert!(!commands.iter().any(|line| line.starts_with("link del") || line.starts_with("link add")));
    assert_in_order(&before.commands_after(&down), &["link set pf0hpf_if up"]);
    let gone = model(&[]).unwrap().links.commands_after(&before);
    assert_in_order(&gone, &["link set pf0hpf_if nomaster", "link set pf0hpf_if down"]);
}

#[test]
fn each_daemon_gets_its_commands_with_definitions_first() {
    let routing = "{
        router: {policy: {
            prefix-list: {own: {rule: {
                100: {action: deny, match: {any: {}}},
                20: {action: permit, match: {10.1.0.0/24: {min-prefix-len: 25, max-prefix-len: 32}, 10.2.0.0/24: {}}}}}},
            route-map: {out: {rule: {5: {action: {permit: {}}, match: {type: ipv4, ip-prefix-list: own}}}}}}},
        vrf: {
            blue: {router: {
                static: {'fd00::/16': {distance: {250: {via: {blackhole: {type: blackhole}}}}}},
                bgp: {route-import: {from-evpn: {route-target: {'1:2': {}, auto: {}}}}}}},
            default: {router: {bgp: {
                neighbor: {p0_if: {type: unnumbered, peer-group: underlay}},
                peer-group: {underlay: {
                    remote-as: external, address-family: {ipv4-unicast: {policy: {outbound: {route-map: out}}}}}}}}}}}";
    let Routing { zebra, staticd, bgpd } = model(&[ROUTED, routing]).unwrap().routing;
    assert_eq!(zebra, ["vrf blue", "vni 10001", "exit-vrf"]);
    assert_eq!(staticd, ["ipv6 route fd00::/16 blackhole 250 vrf blue"]);
    assert_in_order(
        &bgpd,
        &[
            "ip prefix-list own seq 1 permit 10.1.0.0/24 ge 25 le 32",
            "ip prefix-list own seq 2 permit 10.2.0.0/24",
            "ip prefix-list own seq 3 deny any",
            "route-map out permit 5",
            "match ip address prefix-list own",
            "router bgp 65000",
            "neighbor underlay peer-group",
            "router bgp 65000 vrf blue",
            "neighbor underlay remote-as external",
            "neighbor p0_if interface peer-group underlay",
            "address-family ipv4 unicast",
            "neighbor underlay route-map out out",
            "address-family l2vpn evpn",
            "route-target import 1:2",
        ],
    );
}

#[test]
fn bgpd_learns_the_vnis_after_the_route_targets() {
    let routing = "{vrf: {
        blue: {router: {bgp: {route-import: {from-evpn: {route-target: {'1:2': {}}}}}}},
        default: {router: {bgp: {address-family: {l2vpn-evpn: {enable: on}}}}}}}";
    let bgpd = model(&[ROUTED, routing]).unwrap().routing.bgpd;
    assert_in_order(&bgpd, &["route-target import 1:2", "router bgp 65000", "advertise-all-vni"]);
}

#[test]
fn a_policy_file_is_split_by_family() {
    let filters =
        Filters::of_policy("# why\n[iptables]\n-A INPUT -j DROP\n\n[ip6tables]\n-A INPUT -j ACCEPT\n").unwrap();
    assert_eq!(filters.ipv4, "*filter\n-A INPUT -j DROP\nCOMMIT\n");
    assert_eq!(filters.ipv6, "*filter\n-A INPUT -j ACCEPT\nCOMMIT\n");
    let frames = Filters::frame_rules("[iptables]\n-A INPUT -j DROP\n[ebtables]\n-A OUTPUT -o vxlan48 -j DROP\n");
    assert_eq!(frames, "*filter\n-A OUTPUT -o vni+ -j DROP\n");
    for text in ["[arptables]\n", "-A INPUT -j DROP\n", "[iptables]\nPORTS = swp+\n"] {
        assert!(Filters::of_policy(text).unwrap_err().to_string().contains("cannot translate"), "{text}");
    }
}
