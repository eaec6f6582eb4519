//! Answers DHCPv4 (RFC 2131) with the one address of a port. Pure.

use std::net::Ipv4Addr;

use dhcproto::{
    Encodable as _,
    v4::{DhcpOption, HType, Message, MessageType, Opcode, OptionCode, borrowed},
};

use crate::parse::{Ipv4Port, LeaseTimes};

/// Some clients drop a message that is shorter than one of BOOTP.
const LEAST_LENGTH: usize = 300;
/// Firmware that boots over HTTP begins its vendor class with this, and wants the same back.
const HTTP_CLIENT: &[u8] = b"HTTPClient";

/// An answer, and the address to which it goes.
pub(super) struct Answer {
    pub(super) kind: MessageType,
    pub(super) to: Ipv4Addr,
    pub(super) payload: Vec<u8>,
}

/// A host's message. Its options stay bytes, so that none which the server does not need is ever decoded.
struct Request<'a>(borrowed::Message<'a>);

impl<'a> Request<'a> {
    /// Returns `None` for anything but the own message of a client on Ethernet.
    fn read(payload: &'a [u8]) -> Option<Self> {
        let message = borrowed::Message::new(payload).ok()?;
        let is_ethernet = message.htype() == HType::Eth && message.hlen() == 6;
        let is_relayed = !message.giaddr().is_unspecified();
        (message.opcode() == Opcode::BootRequest && is_ethernet && !is_relayed).then_some(Self(message))
    }

    fn option(&self, code: OptionCode) -> Option<Vec<u8>> {
        self.0.opts().find(|option| option.code() == code).map(|option| option.data().to_vec())
    }

    fn address(&self, code: OptionCode) -> Option<Ipv4Addr> {
        <[u8; 4]>::try_from(self.option(code)?).ok().map(Ipv4Addr::from)
    }

    fn kind(&self) -> Option<MessageType> {
        self.option(OptionCode::MessageType)?.first().copied().map(MessageType::from)
    }
}

/// Answers a message that was sent to `destination`. One for another server gets no answer: a tenant may run its own.
pub(super) fn answer(payload: &[u8], destination: Ipv4Addr, port: &Ipv4Port, times: LeaseTimes) -> Option<Answer> {
    let request = Request::read(payload)?;
    let is_addressed = destination.is_broadcast() || destination == port.gateway;
    if !is_addressed || request.address(OptionCode::ServerIdentifier).is_some_and(|server| server != port.gateway) {
        return None;
    }
    let held = request.0.ciaddr();
    let wanted = request.address(OptionCode::RequestedIpAddress).unwrap_or(held);
    let (kind, lease) = match request.kind()? {
        MessageType::Discover => (MessageType::Offer, Some(times)),
        MessageType::Request if wanted == port.address => (MessageType::Ack, Some(times)),
        MessageType::Request => (MessageType::Nak, None),
        MessageType::Inform if held == port.address => (MessageType::Ack, None),
        _ => return None,
    };
    let mut payload = message(&request, kind, lease, port).to_vec().ok()?;
    payload.resize(payload.len().max(LEAST_LENGTH), 0);
    let needs_broadcast = kind == MessageType::Nak || (request.0.flags().broadcast() && held != port.address);
    Some(Answer { kind, to: if needs_broadcast { Ipv4Addr::BROADCAST } else { port.address }, payload })
}

fn message(request: &Request<'_>, kind: MessageType, lease: Option<LeaseTimes>, port: &Ipv4Port) -> Message {
    let none = Ipv4Addr::UNSPECIFIED;
    let mut message = Message::new_with_id(request.0.xid(), none, none, none, none, request.0.chaddr());
    message.set_opcode(Opcode::BootReply).set_flags(request.0.flags());
    let mut options = vec![DhcpOption::MessageType(kind), DhcpOption::ServerIdentifier(port.gateway)];
    // RFC 6842 asks for this echo.
    let client = request.option(OptionCode::ClientIdentifier).filter(|id| id.len() <= usize::from(u8::MAX));
    options.extend(client.map(DhcpOption::ClientIdentifier));
    if kind == MessageType::Ack {
        message.set_ciaddr(request.0.ciaddr());
    }
    if kind != MessageType::Nak {
        message.set_siaddr(port.next_server.unwrap_or(none));
        options.extend(asked_options(request, port));
        options.extend(boot_options(request, port));
    }
    if let Some(times) = lease {
        message.set_yiaddr(port.address);
        options.push(DhcpOption::AddressLeaseTime(times.lease_secs.get()));
        options.extend([DhcpOption::Renewal(times.renew_secs), DhcpOption::Rebinding(times.rebind_secs)]);
    }
    message.set_opts(options.into_iter().collect());
    message
}

/// A client that lists no options gets all, and each gets its netmask.
fn asked_options(request: &Request<'_>, port: &Ipv4Port) -> Vec<DhcpOption> {
    let mut options = vec![DhcpOption::Router(vec![port.gateway])];
    options.extend(port.broadcast.map(DhcpOption::BroadcastAddr));
    options.extend(port.mtu.map(DhcpOption::InterfaceMtu));
    options.extend(port.host_name.clone().map(DhcpOption::Hostname));
    options.extend(port.domain.clone().map(DhcpOption::DomainName));
    options.extend(filled(&port.nameservers).map(DhcpOption::DomainNameServer));
    options.extend(filled(&port.ntp_servers).map(DhcpOption::NtpServers));
    options.extend(filled(&port.vendor_options).map(DhcpOption::VendorExtensions));
    if let Some(asked) = request.option(OptionCode::ParameterRequestList) {
        options.retain(|option| asked.contains(&OptionCode::from(option).into()));
    }
    options.push(DhcpOption::SubnetMask(port.netmask));
    options
}

fn filled<T: Clone>(list: &[T]) -> Option<Vec<T>> {
    if list.is_empty() { None } else { Some(list.to_vec()) }
}

/// Firmware gets the boot loader of its architecture, and iPXE its script.
fn boot_options(request: &Request<'_>, port: &Ipv4Port) -> Vec<DhcpOption> {
    let file = |url: &str| DhcpOption::BootfileName(url.into());
    // A class reads like `HTTPClient:Arch:00016:UNDI:003001`.
    if let Some(class) = request.option(OptionCode::ClassIdentifier).filter(|class| class.starts_with(HTTP_CLIENT)) {
        let is_own = |architecture: &String| class.get(16..21) == Some(architecture.as_bytes());
        let mut loaders = port.http_boot.iter();
        if let Some(loader) = loaders.find(|it| it.architectures.is_empty() || it.architectures.iter().any(is_own)) {
            return vec![DhcpOption::ClassIdentifier(HTTP_CLIENT.into()), file(&loader.url)];
        }
    }
    let is_ipxe = request.option(OptionCode::UserClass).is_some_and(|class| class == b"iPXE");
    if is_ipxe { port.ipxe_script.iter().map(|script| file(script)).collect() } else { Vec::new() }
}
