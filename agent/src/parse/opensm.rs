//! Parsers of OpenSM's files. That of partitions takes far less than OpenSM does: given any error, OpenSM joins all ports.

use std::collections::BTreeSet;

use nom::{
    IResult, Parser,
    branch::alt,
    bytes::complete::{tag, take_while_m_n},
    character::complete::u8 as number8,
    combinator::{all_consuming, map_opt, value, verify},
    multi::{many0, separated_list1},
    sequence::{preceded, separated_pair},
};
use types::infiniband::{DEFAULT_KEY, Guid};

use super::fault::ParseFault;

const FILE: &str = "the file of partitions";
/// Well below the 4,096 bytes of OpenSM's buffer.
const MAX_LINE_BYTES: usize = 1_000;

/// The ports that a member stands for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Ports {
    All,
    /// The subnet manager's own.
    Manager,
    One(Guid),
}

/// A member of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Member {
    pub(crate) key: u16,
    pub(crate) ports: Ports,
    pub(crate) is_full: bool,
    /// The key is the first of the port's table, which programs use unless they are told another.
    pub(crate) is_first: bool,
}

fn hexadecimal(least: usize, most: usize, text: &str) -> IResult<&str, u64> {
    let digits = take_while_m_n(least, most, |digit: char| digit.is_ascii_hexdigit());
    map_opt(preceded(tag("0x"), digits), |digits| u64::from_str_radix(digits, 16).ok()).parse(text)
}

/// `p100=0x100, indx0, ipoib : 0x0002c90300000001=full ;`
fn statement(line: &str) -> IResult<&str, Vec<Member>> {
    let name = take_while_m_n(1, 30, |letter: char| letter.is_ascii_alphanumeric());
    let key = map_opt(
        |text| hexadecimal(1, 4, text),
        |key| u16::try_from(key).ok().filter(|key| (1..=DEFAULT_KEY).contains(key)),
    );
    let number = |name: &'static str, least: u8, most: u8| {
        value(false, preceded(tag(name), verify(number8, move |n| (least..=most).contains(n))))
    };
    let flag = alt((
        value(true, tag("indx0")),
        value(false, tag("ipoib")),
        number("mtu=", 1, 5),
        number("rate=", 2, 22),
        number("sl=", 0, 15),
    ));
    let one = map_opt(|text| hexadecimal(16, 16, text), |guid| Guid::new(guid).map(Ports::One));
    let ports = alt((value(Ports::All, tag("ALL")), value(Ports::Manager, tag("SELF")), one));
    let member = separated_pair(ports, tag("="), alt((value(true, tag("full")), value(false, tag("limited")))));
    let parts = (
        name,
        tag("="),
        key,
        many0(preceded(tag(", "), flag)),
        tag(" : "),
        separated_list1(tag(", "), member),
        tag(" ;"),
    );
    let (rest, (_, _, key, flags, _, members, _)) = all_consuming(parts).parse(line)?;
    let is_first = flags.contains(&true);
    Ok((rest, members.into_iter().map(|(ports, is_full)| Member { key, ports, is_full, is_first }).collect()))
}

/// Reads `partitions.conf`: comments, and one whole statement on each other line.
pub(crate) fn partitions(text: &str) -> Result<BTreeSet<Member>, ParseFault> {
    let mut members = BTreeSet::new();
    for whole in text.split_inclusive('\n') {
        let is_plain =
            |line: &&str| line.len() <= MAX_LINE_BYTES && line.bytes().all(|byte| (b' '..=b'~').contains(&byte));
        let line = whole.strip_suffix('\n').filter(is_plain);
        let line =
            line.ok_or_else(|| ParseFault::at(FILE, text, whole, "a short line of plain ASCII that ends with LF"))?;
        if !line.is_empty() && !line.starts_with('#') {
            let expected = "a statement like `p100=0x100, indx0, ipoib : 0x0002c90300000001=full ;`";
            members.extend(statement(line).map_err(|_| ParseFault::at(FILE, text, line, expected))?.1);
        }
    }
    Ok(members)
}

/// The value of an option in `opensm.conf`; the last one counts.
pub(crate) fn option<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.lines().rev().find_map(|line| {
        let mut words = line.split('#').next()?.split_whitespace();
        (words.next()? == name).then(|| words.next()).flatten()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOOD: &str = "# a note\nDefault=0x7fff : ALL=limited, SELF=full ;\n\np100=0x100, indx0, ipoib, mtu=5 : 0x0002c90300000001=full ;\n";

    #[test]
    fn all_that_makes_opensm_join_tenants_is_refused() {
        let port = Ports::One(Guid::new(0x0002_c903_0000_0001).unwrap());
        let members = partitions(GOOD).unwrap();
        assert_eq!(
            (members.len(), members.first()),
            (3, Some(&Member { key: 0x100, ports: port, is_full: true, is_first: true }))
        );
        let long = format!("{}0x0002c90300000001", "0x0002c90300000002=full, ".repeat(200));
        for (old, new) in [
            ("\n", "\r\n"),
            ("=full ;\n", "=fu"),
            ("p100=", "a;b="),
            ("0x0002c9", "0002c9"),
            ("0x0002c90300000001", "0x0000000000000000"),
            ("0x0002c90300000001", long.as_str()),
            ("0x100", "0x8100"),
            ("01=full", "01"),
            ("mtu=5", "mtu=9"),
            ("ipoib", "defmember=full"),
        ] {
            assert!(partitions(&GOOD.replace(old, new)).is_err(), "{new}");
        }
    }

    #[test]
    fn the_last_line_of_an_option_counts() {
        let text = "m_key 0x1\n# m_key 0x2\n  m_key\t0x3 # ours\r\nm_key_lookup TRUE\n";
        assert_eq!([option(text, "m_key"), option(text, "sm_key")], [Some("0x3"), None]);
    }
}
