use std::net::{Ipv4Addr, Ipv6Addr};

use dhcproto::{Decodable as _, Encodable as _, v4, v6};
use etherparse::{NetSlice, PacketBuilder, SlicedPacket, TransportSlice};
use proptest::{collection::vec, prelude::*};

use super::{
    ipv6::SERVER_ID,
    packet::{ALL_SERVERS, reply},
};
use crate::parse::DhcpFile;

const FILE: &str = "
times: { lease_secs: 600, renew_secs: 60, rebind_secs: 300 }
ipv4:
  port:
    address: 192.0.2.5
    netmask: 255.255.255.0
    gateway: 192.0.2.1
    mtu: 9000
    nameservers: [192.0.2.53]
    vendor_options: '0604'
    ipxe_script: http://boot/script
    http_boot: [{ architectures: ['00016'], url: 'http://boot/x86' }, { architectures: ['00019'], url: 'http://boot/arm' }]
ipv6:
  port: { address: '2001:db8::5', preference: 7, nameservers: ['2001:db8::53'], ntp_servers: ['2001:db8::123'] }
";
const OWN: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 5);
const GATEWAY: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 1);
const OTHER: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 6);
const NONE: Ipv4Addr = Ipv4Addr::UNSPECIFIED;
const ALL: Ipv4Addr = Ipv4Addr::BROADCAST;
const OWN6: Ipv6Addr = Ipv6Addr::new(0x2001, 0xdb8, 0, 0, 0, 0, 0, 5);
const OTHER6: Ipv6Addr = Ipv6Addr::new(0x2001, 0xdb8, 0, 0, 0, 0, 0, 6);

fn packet4(to: Ipv4Addr, payload: &[u8]) -> Vec<u8> {
    let mut packet = Vec::new();
    PacketBuilder::ipv4([0; 4], to.octets(), 64).udp(68, 67).write_to_vec(&mut packet, payload).unwrap();
    packet
}

fn packet6(payload: &[u8]) -> Vec<u8> {
    let client = Ipv6Addr::new(0xfe80, 0, 0, 0, 0, 0, 0, 9).octets();
    let mut packet = Vec::new();
    PacketBuilder::ipv6(client, ALL_SERVERS.octets(), 1).udp(546, 547).write_to_vec(&mut packet, payload).unwrap();
    packet
}

/// Returns the IPv4 address to which the answer goes, if it is one of DHCPv4, and its payload.
fn answer(packet: &[u8], port: &str) -> Option<(Option<Ipv4Addr>, Vec<u8>)> {
    static ANSWERS: std::sync::LazyLock<DhcpFile> = std::sync::LazyLock::new(|| DhcpFile::parse(FILE).unwrap());
    let reply = reply(packet, port, &ANSWERS)?.packet;
    assert!(reply.len() <= 1280, "an answer has {} bytes", reply.len());
    let sliced = SlicedPacket::from_ip(&reply).unwrap();
    let Some(TransportSlice::Udp(udp)) = sliced.transport else { panic!("no UDP") };
    let to = match sliced.net {
        Some(NetSlice::Ipv4(ip)) => Some(ip.header().destination().into()),
        _ => None,
    };
    Some((to, udp.payload().to_vec()))
}

fn message4(kind: v4::MessageType, held: Ipv4Addr, options: &[v4::DhcpOption]) -> v4::Message {
    let mut message = v4::Message::new_with_id(7, held, NONE, NONE, NONE, &[2, 0, 0, 0, 0, 1]);
    message.set_opts(options.iter().cloned().chain([v4::DhcpOption::MessageType(kind)]).collect());
    message
}

fn ask4(message: &v4::Message, to: Ipv4Addr) -> Option<(Ipv4Addr, v4::Message)> {
    let (to, payload) = answer(&packet4(to, &message.to_vec().unwrap()), "port")?;
    Some((to.unwrap(), v4::Message::from_bytes(&payload).unwrap()))
}

fn message6(kind: v6::MessageType, server: Option<&[u8]>, held: &[Ipv6Addr]) -> Vec<u8> {
    let address = |addr: &Ipv6Addr| {
        v6::DhcpOption::IAAddr(v6::IAAddr { addr: *addr, preferred_life: 1, valid_life: 1, opts: Default::default() })
    };
    let association = v6::IANA { id: 3, t1: 0, t2: 0, opts: held.iter().map(address).collect() };
    let mut options = vec![v6::DhcpOption::ClientId(vec![0, 3, 0, 1, 2, 0]), v6::DhcpOption::IANA(association)];
    options.extend(server.map(|id| v6::DhcpOption::ServerId(id.into())));
    let mut message = v6::Message::new_with_id(kind, [1, 2, 3]);
    message.set_opts(options.into_iter().collect());
    message.to_vec().unwrap()
}

/// Returns the addresses of an answer, each with its lifetime.
fn addresses_in(answer: &v6::Message) -> Vec<(Ipv6Addr, u32)> {
    let Some(v6::DhcpOption::IANA(association)) = answer.opts().get(v6::OptionCode::IANA) else { return Vec::new() };
    let mut addresses = Vec::new();
    for option in association.opts.iter() {
        if let v6::DhcpOption::IAAddr(address) = option {
            addresses.push((address.addr, address.valid_life));
        }
    }
    addresses.sort();
    addresses
}

#[test]
fn each_message_of_dhcpv4_gets_its_answer() {
    use v4::{
        DhcpOption::{RequestedIpAddress as Wants, ServerIdentifier as Server},
        MessageType::{Ack, Decline, Discover, Inform, Nak, Offer, Release, Request},
    };
    // These are a message, the address that its client holds, its options and its destination. Then follow the
    // answer's kind, the address that it gives, and its destination.
    for (kind, held, options, to, expected) in [
        (Discover, NONE, vec![Wants(OTHER)], ALL, Some((Offer, OWN, OWN))),
        (Request, NONE, vec![Wants(OWN), Server(GATEWAY)], ALL, Some((Ack, OWN, OWN))),
        (Request, NONE, vec![Wants(OWN), Server(OTHER)], ALL, None),
        (Request, NONE, vec![Wants(OTHER)], ALL, Some((Nak, NONE, ALL))),
        (Request, OWN, vec![], GATEWAY, Some((Ack, OWN, OWN))),
        (Request, OWN, vec![], ALL, Some((Ack, OWN, OWN))),
        (Request, OTHER, vec![], GATEWAY, Some((Nak, NONE, ALL))),
        (Request, OTHER, vec![], OTHER, None),
        (Inform, OWN, vec![], GATEWAY, Some((Ack, NONE, OWN))),
        (Inform, OTHER, vec![], GATEWAY, None),
        (Release, OWN, vec![], GATEWAY, None),
        (Decline, NONE, vec![Wants(OWN)], ALL, None),
    ] {
        let answered = ask4(&message4(kind, held, &options), to);
        let seen = answered.map(|(to, answer)| (answer.opts().msg_type().unwrap(), answer.yiaddr(), to));
        assert_eq!(seen, expected, "{kind:?} from {held} with {options:?}");
    }
    let mut discover = message4(Discover, NONE, &[]);
    assert!(answer(&packet4(ALL, &discover.to_vec().unwrap()), "uplink").is_none());
    assert_eq!(ask4(discover.set_flags(v4::Flags::default().set_broadcast()), ALL).unwrap().0, ALL);
    assert!(ask4(discover.set_giaddr(OTHER), ALL).is_none());
}

#[test]
fn each_client_gets_its_own_boot_file_and_the_options_that_it_asks_for() {
    use v4::{DhcpOption as O, OptionCode as Code};
    let offer = |options: &[O]| ask4(&message4(v4::MessageType::Discover, NONE, options), ALL).unwrap().1;
    let class = |text: &str| O::ClassIdentifier(text.into());
    for (options, file, is_http) in [
        (vec![class("HTTPClient:Arch:00016:UNDI:003001")], Some("http://boot/x86"), true),
        (vec![class("HTTPClient:Arch:00019:UNDI:003001")], Some("http://boot/arm"), true),
        (vec![class("HTTPClient:Arch:00027:UNDI:003001")], None, false),
        (vec![class("HTTPClient")], None, false),
        (vec![class("PXEClient:Arch:00007"), O::UserClass("iPXE".into())], Some("http://boot/script"), false),
        (vec![], None, false),
    ] {
        let offer = offer(&options);
        assert_eq!(offer.opts().get(Code::BootfileName), file.map(|url| O::BootfileName(url.into())).as_ref());
        assert_eq!(offer.opts().get(Code::ClassIdentifier) == Some(&class("HTTPClient")), is_http);
    }
    assert_eq!(offer(&[]).opts().get(Code::VendorExtensions), Some(&O::VendorExtensions(vec![6, 4])));
    let modest = offer(&[O::ParameterRequestList(vec![Code::InterfaceMtu])]);
    assert_eq!(modest.opts().get(Code::InterfaceMtu), Some(&O::InterfaceMtu(9000)));
    assert_eq!(modest.opts().get(Code::DomainNameServer), None);
}

#[test]
fn each_message_of_dhcpv6_gets_its_answer() {
    use v6::{
        MessageType::{
            Advertise, Confirm, InformationRequest, Rebind, RelayForw, Release, Renew, Reply, Request, Solicit,
        },
        Status::{NotOnLink, Success},
    };
    let ours = Some(SERVER_ID);
    let lease = || vec![(OWN6, 600)];
    // These are a message, the server that it names, and its client's addresses. Then follow the answer's kind,
    // addresses and status.
    for (kind, server, held, expected) in [
        (Solicit, None, vec![OTHER6], Some((Advertise, lease(), None))),
        (Request, ours, vec![OWN6], Some((Reply, lease(), None))),
        (Request, Some(&b"another"[..]), vec![OWN6], None),
        (Request, None, vec![OWN6], None),
        (Renew, ours, vec![OTHER6], Some((Reply, vec![(OWN6, 600), (OTHER6, 0)], None))),
        (Rebind, None, vec![OWN6], Some((Reply, lease(), None))),
        (Confirm, None, vec![OWN6], Some((Reply, vec![], Some(Success)))),
        (Confirm, None, vec![OTHER6], Some((Reply, vec![], Some(NotOnLink)))),
        (Confirm, None, vec![], None),
        (Release, ours, vec![OWN6], Some((Reply, vec![], Some(Success)))),
        (InformationRequest, None, vec![], Some((Reply, vec![], None))),
        (RelayForw, ours, vec![], None),
    ] {
        let seen = answer(&packet6(&message6(kind, server, &held)), "port").map(|(_, payload)| {
            let answer = v6::Message::from_bytes(&payload).unwrap();
            let status = match answer.opts().get(v6::OptionCode::StatusCode) {
                Some(v6::DhcpOption::StatusCode(code)) => Some(code.status),
                _ => None,
            };
            (answer.msg_type(), addresses_in(&answer), status)
        });
        assert_eq!(seen, expected, "{kind:?} with {held:?}");
    }
    let (_, advertisement) = answer(&packet6(&message6(Solicit, None, &[])), "port").unwrap();
    let advertisement = v6::Message::from_bytes(&advertisement).unwrap();
    let codes = Vec::from_iter(advertisement.opts().iter().map(|option| u16::from(v6::OptionCode::from(option))));
    assert_eq!(codes, [1, 2, 3, 7, 23, 31]);
}

/// Returns good requests of both families.
fn good_packets() -> Vec<Vec<u8>> {
    use v4::DhcpOption as O;
    let options = [
        O::RequestedIpAddress(OWN),
        O::ClassIdentifier("HTTPClient:Arch:00016".into()),
        O::ClientIdentifier(vec![1; 300]),
        O::ParameterRequestList(vec![v4::OptionCode::Router]),
    ];
    let of_ipv4 = [v4::MessageType::Discover, v4::MessageType::Request]
        .map(|kind| packet4(ALL, &message4(kind, NONE, &options).to_vec().unwrap()));
    let of_ipv6 = [(v6::MessageType::Solicit, None), (v6::MessageType::Renew, Some(SERVER_ID))]
        .map(|(kind, server)| packet6(&message6(kind, server, &[OTHER6; 40])));
    [of_ipv4, of_ipv6].concat()
}

/// An answer can be read, and gives no address but the port's own.
fn assert_is_harmless(packet: &[u8]) {
    match answer(packet, "port") {
        Some((Some(_), payload)) => assert!([OWN, NONE].contains(&v4::Message::from_bytes(&payload).unwrap().yiaddr())),
        Some((None, payload)) => {
            let given = addresses_in(&v6::Message::from_bytes(&payload).unwrap());
            assert!(given.iter().all(|(address, secs)| *address == OWN6 || *secs == 0), "{given:?}");
        }
        None => (),
    }
}

proptest! {
    #[test]
    fn fuzz_damaged_requests(rounds in vec(vec(any::<(prop::sample::Index, u8)>(), 1..12), 8), end: prop::sample::Index) {
        for good in good_packets() {
            assert_is_harmless(&good[..end.index(good.len())]);
            for damages in &rounds {
                let mut packet = good.clone();
                for (place, byte) in damages {
                    *place.get_mut(&mut packet) = *byte;
                }
                assert_is_harmless(&packet);
            }
        }
    }

    #[test]
    fn fuzz_options(kind in 0..14u8, options in vec((0..100u8, vec(any::<u8>(), 0..40)), 0..25)) {
        let mut of_ipv4 = message4(kind.into(), NONE, &[]).to_vec().unwrap();
        // This takes the option off that ends the message.
        of_ipv4.pop();
        let mut of_ipv6 = vec![kind, 1, 2, 3, 0, 1, 0, 1, 9];
        for (code, data) in &options {
            let length = u8::try_from(data.len()).unwrap();
            of_ipv4.extend([*code, length].iter().chain(data));
            of_ipv6.extend([0, code % 20, 0, length].iter().chain(data));
        }
        assert_is_harmless(&packet4(ALL, &of_ipv4));
        assert_is_harmless(&packet6(&of_ipv6));
    }
}
