//! Parsers of what infiniband-diags say about subnet managers.

use types::infiniband::Guid;

use super::fault::ParseFault;

/// Returns the value of a line like `EndPortLid......3`.
fn value<'a>(line: &'a str, name: &str) -> Option<&'a str> {
    Some(line.trim().strip_prefix(name)?.trim_start_matches([':', '.']))
}

/// Reads `sminfo`. Returns the GUID of the subnet manager's port, or `None` if that is not the master yet.
pub(crate) fn master_guid(text: &str) -> Result<Option<Guid>, ParseFault> {
    if !text.contains("SMINFO_MASTER") {
        return Ok(None);
    }
    let word = text.split([' ', ',']).skip_while(|word| *word != "guid").nth(1);
    let guid = word.and_then(|word| word.parse().ok());
    guid.map(Some).ok_or_else(|| ParseFault::at("sminfo", text, text, "the master's GUID"))
}

/// Reads `saquery -s`. Returns the LIDs of the ports on which a subnet manager runs, the lowest first.
pub(crate) fn manager_lids(text: &str) -> Result<Vec<u16>, ParseFault> {
    let fault = |rest, expected| ParseFault::at("saquery -s", text, rest, expected);
    let (running, _) = text.split_once("IsSMdisabled ports").ok_or_else(|| fault("", "the end of the list"))?;
    let mut lids = Vec::new();
    for lid in running.lines().filter_map(|line| value(line, "EndPortLid")) {
        let number = match lid.strip_prefix("0x") {
            Some(digits) => u16::from_str_radix(digits, 16),
            None => lid.parse(),
        };
        lids.push(number.map_err(|_| fault(lid, "a LID"))?);
    }
    if lids.is_empty() {
        return Err(fault(text, "at least the master"));
    }
    lids.sort_unstable();
    Ok(lids)
}

/// Reads the GUID of the port that has answered `smpquery nodeinfo`.
pub(crate) fn port_guid(text: &str) -> Result<Guid, ParseFault> {
    let guid = text.lines().find_map(|line| value(line, "PortGuid")?.parse().ok());
    guid.ok_or_else(|| ParseFault::at("smpquery nodeinfo", text, "", "PortGuid"))
}

/// Reads `ibstat -p`. A port without a GUID is left out.
pub(crate) fn local_ports(text: &str) -> Result<Vec<Guid>, ParseFault> {
    let guids: Vec<Guid> = text.lines().filter_map(|line| line.parse().ok()).collect();
    if guids.is_empty() {
        return Err(ParseFault::at("ibstat -p", text, text, "a port's GUID"));
    }
    Ok(guids)
}

// The forms are those of infiniband-diags 44 on ibsim.
#[cfg(test)]
mod tests {
    use super::*;

    fn record(lid: &str) -> String {
        format!("PortInfoRecord dump:\n\t\tEndPortLid..............{lid}\n\t\tmaster_sm_base_lid......1\n")
    }

    #[test]
    fn a_list_of_managers_counts_only_if_it_is_whole() {
        let running = format!("IsSM ports\n{}{}", record("12"), record("1"));
        let whole = format!("{running}\nIsSMdisabled ports\n{}", record("7"));
        assert_eq!(manager_lids(&whole).unwrap(), [1, 12]);
        for wrong in [running.as_str(), "", "IsSM ports\n\nIsSMdisabled ports\n", &whole.replace("12", "x")] {
            assert!(manager_lids(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_manager_is_known_by_the_guid_of_its_port() {
        let guid = Guid::new(0x10_0001).unwrap();
        let info = "sminfo: sm lid 1 sm guid 0x100001, activity count 258 priority 10 state";
        assert_eq!(master_guid(&format!("{info} 3 SMINFO_MASTER\n")), Ok(Some(guid)));
        assert_eq!(master_guid(&format!("{info} 2 SMINFO_STANDBY\n")), Ok(None));
        assert_eq!(port_guid("Guid:....0x0000000000100000\nPortGuid:....0x0000000000100001\n"), Ok(guid));
        assert_eq!(local_ports("0x0000000000000000\n0x0000000000100001\n").unwrap(), [guid]);
        assert!(local_ports("").is_err());
    }
}
