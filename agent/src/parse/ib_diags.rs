//! Parsers of `ibnetdiscover -p` and `smpquery`.

use nom::{
    IResult, Parser,
    bytes::complete::{tag, take_until},
    character::complete::{hex_digit1, space0, space1, u8 as number8, u16 as number16},
    combinator::{all_consuming, map_opt},
    multi::many1,
    sequence::{preceded, terminated},
};
use types::infiniband::Guid;

use super::fault::ParseFault;

/// A host's port with the switch port that faces it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Cable {
    pub(crate) guid: Guid,
    /// 0 until the subnet manager has given it one.
    pub(crate) lid: u16,
    pub(crate) switch_lid: u16,
    pub(crate) switch_port: u8,
    pub(crate) switch_guid: u64,
}

/// What `smpquery portinfo` says of a switch port.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SwitchPort {
    pub(crate) is_active: bool,
    /// It checks the keys of packets in both directions.
    pub(crate) enforces: bool,
}

fn hexadecimal(text: &str) -> IResult<&str, u64> {
    map_opt(preceded(tag("0x"), hex_digit1), |digits| u64::from_str_radix(digits, 16).ok()).parse(text)
}

/// `     7  1 0x0002c90300000021`: LID, port number and GUID.
fn end(text: &str) -> IResult<&str, (u16, u8, u64)> {
    (preceded(space1, number16), preceded(space1, number8), preceded(space1, hexadecimal)).parse(text)
}

/// Reads the adapters' ports that are cabled to switches. The descriptions at the end of a line are not looked at: a
/// tenant writes that of its host.
pub(crate) fn cables(text: &str) -> Result<Vec<Cable>, ParseFault> {
    let fault = |line| ParseFault::at("ibnetdiscover -p", text, line, "a type of node, a LID, a port and a GUID");
    let mut found = Vec::new();
    for line in
        text.lines().filter(|line| !line.trim().is_empty() && !line.starts_with("SW ") && !line.starts_with("RT "))
    {
        let (rest, (lid, _, guid)) = preceded(tag("CA"), end).parse(line).map_err(|_| fault(line))?;
        let rest = rest.split('\'').next().unwrap_or_default();
        let Ok((_, (switch_lid, switch_port, switch_guid))) =
            preceded((take_until(" - "), tag(" - SW")), end).parse(rest)
        else {
            continue;
        };
        found.extend(Guid::new(guid).map(|guid| Cable { guid, lid, switch_lid, switch_port, switch_guid }));
    }
    Ok(found)
}

/// Reads `smpquery pkeys`: the entries that are not empty. A table with fewer than it says is an error.
pub(crate) fn pkey_table(text: &str) -> Result<Vec<u16>, ParseFault> {
    let fault = |rest, expected| ParseFault::at("smpquery pkeys", text, rest, expected);
    let mut entries = Vec::new();
    for line in text.lines() {
        let entry = preceded(space1, map_opt(hexadecimal, |entry| u16::try_from(entry).ok()));
        if let Ok((_, row)) = all_consuming(preceded((space0, number16, tag(":")), many1(entry))).parse(line.trim_end())
        {
            entries.extend(row);
            continue;
        }
        let last: IResult<&str, u16> = terminated(number16, tag(" pkeys capacity")).parse(line);
        let (_, capacity) = last.map_err(|_| fault(line, "a row of keys"))?;
        if entries.len() < capacity.into() {
            return Err(fault(line, "as many keys as the table holds"));
        }
        entries.retain(|entry| entry & 0x7fff != 0);
        return Ok(entries);
    }
    Err(fault("", "the table's capacity"))
}

/// Reads `smpquery portinfo`.
pub(crate) fn switch_port(text: &str) -> Result<SwitchPort, ParseFault> {
    let value = |name: &'static str| {
        let found = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
        found
            .map(|value| value.trim_start_matches('.').trim())
            .ok_or_else(|| ParseFault::at("smpquery portinfo", text, "", name))
    };
    Ok(SwitchPort {
        is_active: value("LinkState")? == "Active",
        enforces: [value("PartEnforceInb")?, value("PartEnforceOutb")?] == ["1"; 2],
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The forms are those of infiniband-diags 44 on ibsim.
    #[test]
    fn only_adapters_on_switches_are_cables_whatever_they_call_themselves() {
        let text = "CA     7  1 0x0002c90300000021 4x SDR - SW     5  3 0x0000000000200002 ( 'h2' - 'leaf0' )\n\
                    SW     5  3 0x0000000000200002 4x SDR - CA     7  1 0x0002c90300000021 ( 'leaf0' - 'h2' )\n\
                    SW     5  9 0x0000000000200002 4x SDR                                    'leaf0'\n\
                    CA     8  1 0x0002c90300000031 4x SDR                                    'x - SW 5 1 0x1'\n";
        let guid = Guid::new(0x0002_c903_0000_0021).unwrap();
        assert_eq!(
            cables(text).unwrap(),
            [Cable { guid, lid: 7, switch_lid: 5, switch_port: 3, switch_guid: 0x0020_0002 }]
        );
        assert_eq!(cables("ibwarn: no port\n").unwrap_err().line, 1);
    }

    #[test]
    fn a_table_has_holes_and_counts_only_if_it_is_whole() {
        let rows = "   0: 0x8100 0x0000 0x0000 0x7fff 0x0000 0x8000 0x0000 0x0000\n";
        assert_eq!(pkey_table(&format!("{rows}8 pkeys capacity for this port\n")).unwrap(), [0x8100, 0x7fff]);
        for cut in [rows.to_owned(), format!("{rows}64 pkeys capacity for this port\n"), String::new()] {
            assert!(pkey_table(&cut).is_err(), "{cut}");
        }
    }

    #[test]
    fn a_switch_port_enforces_only_in_both_directions() {
        let read = |state, outbound| {
            switch_port(&format!(
                "PhysLinkState:....LinkUp\nLinkState:....{state}\nPartEnforceInb:...1\nPartEnforceOutb:..{outbound}\n"
            ))
        };
        assert_eq!(read("Active", 1), Ok(SwitchPort { is_active: true, enforces: true }));
        assert_eq!(read("Initialize", 0), Ok(SwitchPort { is_active: false, enforces: false }));
        assert!(switch_port("LinkState:..Active\n").is_err());
    }
}
