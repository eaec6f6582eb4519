//! Parsers for resolving a name: `resolv.conf`, `hosts`, and the response of a name server (RFC 1035).

use std::net::IpAddr;

use nom::{
    IResult, Parser,
    bytes::complete::take,
    multi::{count, length_data},
    number::complete::{be_u16, u8},
};

/// What `resolv.conf` says.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Resolver {
    pub(crate) servers: Vec<IpAddr>,
    search: Vec<String>,
}

impl Resolver {
    /// Lines that are not understood are ignored, as the C library does.
    pub(crate) fn read(text: &str) -> Self {
        let mut resolver = Self::default();
        for mut words in text.lines().map(words) {
            match words.next() {
                Some("nameserver") => resolver.servers.extend(words.next().and_then(|it| it.parse::<IpAddr>().ok())),
                Some("search" | "domain") => resolver.search = words.map(str::to_owned).collect(),
                _ => (),
            }
        }
        resolver
    }

    /// The names to ask for, in order: one with a dot is tried as it is first, one without last.
    pub(crate) fn candidates(&self, name: &str) -> Vec<String> {
        if let Some(absolute) = name.strip_suffix('.') {
            return vec![absolute.to_owned()];
        }
        let domains = self.search.iter().map(|domain| domain.trim_matches('.')).filter(|domain| !domain.is_empty());
        let mut names: Vec<String> = domains.map(|domain| format!("{name}.{domain}")).collect();
        names.insert(if name.contains('.') { 0 } else { names.len() }, name.to_owned());
        names
    }
}

fn words(line: &str) -> impl Iterator<Item = &str> {
    line.split(['#', ';']).next().unwrap_or_default().split_whitespace()
}

/// The addresses of a name in the text of `/etc/hosts`.
pub(crate) fn host_addresses(text: &str, name: &str) -> Vec<IpAddr> {
    let address = |line| {
        let mut words = words(line);
        words.next()?.parse().ok().filter(|_| words.any(|word| word.eq_ignore_ascii_case(name)))
    };
    text.lines().filter_map(address).collect()
}

/// The addresses in the response to `query`; none if it is no such response, or the server failed. A name that does not
/// exist has an empty list.
pub(crate) fn dns_addresses(query: &[u8], response: &[u8]) -> Option<Vec<IpAddr>> {
    const IS_RESPONSE: u16 = 0x8000;
    const NO_SUCH_NAME: u16 = 3;
    let header: IResult<&[u8], _> = (take(2usize), be_u16, be_u16, be_u16, take(4usize)).parse(response);
    let (rest, (id, flags, _, answers, _)) = header.ok()?;
    let (question, rest) = rest.split_at_checked(query.len().checked_sub(12)?)?;
    let is_ours = query.starts_with(id) && query.get(12..)?.eq_ignore_ascii_case(question);
    if !is_ours || flags & IS_RESPONSE == 0 || !matches!(flags & 0xf, 0 | NO_SUCH_NAME) {
        return None;
    }
    let (_, records) = count(record, usize::from(answers)).parse(rest).ok()?;
    Some(records.into_iter().flatten().collect())
}

/// A record, and its address if it is of type A or AAAA. Those of an alias come in the same response.
fn record(input: &[u8]) -> IResult<&[u8], Option<IpAddr>> {
    let (rest, ((), kind, _, data)) = (name, be_u16, take(6usize), length_data(be_u16)).parse(input)?;
    let address = match kind {
        1 => <[u8; 4]>::try_from(data).ok().map(IpAddr::from),
        28 => <[u8; 16]>::try_from(data).ok().map(IpAddr::from),
        _ => None,
    };
    Ok((rest, address))
}

/// Skips a name, which ends with an empty label or a pointer.
fn name(mut input: &[u8]) -> IResult<&[u8], ()> {
    loop {
        let (rest, length) = u8(input)?;
        match length {
            0 => return Ok((rest, ())),
            0xc0.. => return u8(rest).map(|(rest, _)| (rest, ())),
            _ => input = take(length).parse(rest)?.0,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_searched_as_by_the_c_library() {
        let resolver = Resolver::read("# x\nnameserver 192.0.2.53 # y\nnameserver fe80::1%a\nsearch a.example .\n");
        assert_eq!(resolver.servers, [IpAddr::from([192, 0, 2, 53])]);
        assert_eq!(resolver.candidates("api"), ["api.a.example", "api"]);
        assert_eq!(resolver.candidates("api.b"), ["api.b", "api.b.a.example"]);
        assert_eq!(resolver.candidates("api."), ["api"]);
        assert_eq!(host_addresses("192.0.2.1 a API\n192.0.2.2 b # api\n", "api"), [IpAddr::from([192, 0, 2, 1])]);
    }

    #[test]
    fn only_the_whole_response_to_the_query_counts() {
        let query = b"\x12\x34\x01\0\0\x01\0\0\0\0\0\0\x01a\0\0\x01\0\x01";
        let alias = b"\xc0\x0c\0\x05\0\x01\0\0\0\x09\0\x03\x01b\0";
        let address = b"\x01b\0\0\x01\0\x01\0\0\0\x09\0\x04\xc0\0\x02\x07";
        let response = [b"\x12\x34\x81\x80\0\x01\0\x02\0\0\0\0", &query[12..], alias, address].concat();
        assert_eq!(dns_addresses(query, &response), Some(vec![IpAddr::from([192, 0, 2, 7])]));
        assert!((0..response.len()).all(|length| dns_addresses(query, &response[..length]).is_none()));
        // Another id, no response, a failure of the server, another name.
        for (place, byte) in [(0, 0), (2, 1), (3, 0x82), (13, b'c')] {
            let mut other = response.clone();
            other[place] = byte;
            assert_eq!(dns_addresses(query, &other), None, "{place}");
        }
    }
}
