//! Answers DHCPv6 (RFC 8415) with the one address of a port. Pure.

use std::net::Ipv6Addr;

use dhcproto::{
    Decoder, Encodable as _,
    v6::{DhcpOption, IAAddr, IANA, Message, MessageType, OptionCode, Status, StatusCode, UnknownOption},
};

use crate::parse::{Ipv6Port, LeaseTimes};

/// A host hears only its own DPU on a port, so all servers can have this one id, a UUID. It never changes, and so a host's
/// next renewal brings it a new address.
pub(super) const SERVER_ID: &[u8] = b"\x00\x04\x6f\x1c\x52\x9e\x83\x0b\x4d\x77\xa4\x35\xc9\x10\x5e\xd2\x48\xb6";
/// RFC 8415 allows no longer id.
const LONGEST_CLIENT_ID: usize = 130;
/// An answer takes back at most so many addresses.
const MOST_FORMER_ADDRESSES: usize = 4;

/// A host's message. Its options stay bytes, so that none which the server does not need is ever decoded.
struct Request<'a> {
    kind: MessageType,
    transaction: [u8; 3],
    options: &'a [u8],
}

/// A client's request for addresses, with those that it has.
struct Association {
    id: u32,
    addresses: Vec<Ipv6Addr>,
}

impl<'a> Request<'a> {
    fn read(payload: &'a [u8]) -> Option<Self> {
        let (kind, rest) = payload.split_first()?;
        let (transaction, options) = rest.split_first_chunk()?;
        Some(Self { kind: (*kind).into(), transaction: *transaction, options })
    }

    fn option(&self, code: OptionCode) -> Option<&'a [u8]> {
        options_in(self.options, code).next()
    }

    /// A port has one address, so only the first association counts.
    fn association(&self) -> Option<Association> {
        let option = self.option(OptionCode::IANA)?;
        // Two times lie between the id and the inner options.
        let inner = options_in(option.get(12..)?, OptionCode::IAAddr);
        let addresses = inner.filter_map(|address| address.first_chunk::<16>().copied()).map(Ipv6Addr::from).collect();
        Some(Association { id: u32::from_be_bytes(*option.first_chunk()?), addresses })
    }

    /// Some messages go to all servers, and the others name the one that they are for.
    fn is_for_this_server(&self) -> bool {
        let server = self.option(OptionCode::ServerId);
        match self.kind {
            MessageType::Solicit | MessageType::Rebind | MessageType::Confirm => server.is_none(),
            MessageType::InformationRequest => server.is_none_or(|id| id == SERVER_ID),
            _ => server == Some(SERVER_ID),
        }
    }
}

/// Returns the data of each option that has this code.
fn options_in(bytes: &[u8], wanted: OptionCode) -> impl Iterator<Item = &[u8]> {
    let mut decoder = Decoder::new(bytes);
    let all = std::iter::from_fn(move || {
        let code = decoder.read_u16().ok()?;
        let length = decoder.read_u16().ok()?;
        Some((code, decoder.read_slice(length.into()).ok()?))
    });
    all.filter(move |(code, _)| *code == u16::from(wanted)).map(|(_, data)| data)
}

/// Returns the kind of the answer, and its bytes.
pub(super) fn answer(payload: &[u8], port: &Ipv6Port, times: LeaseTimes) -> Option<(MessageType, Vec<u8>)> {
    let request = Request::read(payload).filter(Request::is_for_this_server)?;
    let client = request.option(OptionCode::ClientId).filter(|id| id.len() <= LONGEST_CLIENT_ID);
    if client.is_none() && request.kind != MessageType::InformationRequest {
        return None;
    }
    let mut options = match request.kind {
        MessageType::Solicit | MessageType::Request | MessageType::Renew | MessageType::Rebind => {
            let mut options = servers(port);
            options.push(lease(&request, port, times)?);
            options
        }
        MessageType::InformationRequest => servers(port),
        MessageType::Confirm => {
            let held = request.association().filter(|held| !held.addresses.is_empty())?;
            vec![status(if held.addresses == [port.address] { Status::Success } else { Status::NotOnLink })]
        }
        MessageType::Release | MessageType::Decline => vec![status(Status::Success)],
        _ => return None,
    };
    let kind = if request.kind == MessageType::Solicit { MessageType::Advertise } else { MessageType::Reply };
    if kind == MessageType::Advertise {
        options.extend(port.preference.map(DhcpOption::Preference));
    }
    options.push(DhcpOption::ServerId(SERVER_ID.into()));
    options.extend(client.map(|id| DhcpOption::ClientId(id.into())));
    let mut message = Message::new_with_id(kind, request.transaction);
    message.set_opts(options.into_iter().collect());
    Some((kind, message.to_vec().ok()?))
}

/// Gives the client the port's address. A client that renews another one is told that it has ended.
fn lease(request: &Request<'_>, port: &Ipv6Port, times: LeaseTimes) -> Option<DhcpOption> {
    let lasting = |addr, secs| {
        DhcpOption::IAAddr(IAAddr { addr, preferred_life: secs, valid_life: secs, opts: Default::default() })
    };
    let Association { id, addresses } = request.association()?;
    let mut given = vec![lasting(port.address, times.lease_secs.get())];
    if matches!(request.kind, MessageType::Renew | MessageType::Rebind) {
        let former = addresses.into_iter().filter(|address| *address != port.address);
        given.extend(former.take(MOST_FORMER_ADDRESSES).map(|address| lasting(address, 0)));
    }
    Some(DhcpOption::IANA(IANA { id, t1: times.renew_secs, t2: times.rebind_secs, opts: given.into_iter().collect() }))
}

fn servers(port: &Ipv6Port) -> Vec<DhcpOption> {
    let mut options = Vec::new();
    if !port.nameservers.is_empty() {
        options.push(DhcpOption::DomainNameServers(port.nameservers.clone()));
    }
    if !port.ntp_servers.is_empty() {
        let addresses = port.ntp_servers.iter().flat_map(Ipv6Addr::octets).collect();
        options.push(DhcpOption::Unknown(UnknownOption::new(OptionCode::SntpServers, addresses)));
    }
    options
}

fn status(status: Status) -> DhcpOption {
    DhcpOption::StatusCode(StatusCode { status, msg: String::new() })
}
