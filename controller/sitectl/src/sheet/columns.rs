//! Finds a table's header row, and what its columns mean.

use super::table::{Row, Table};

/// Filled rows in which the header is looked for.
const MAX_TITLE_ROWS: usize = 50;

/// What vendors and operators call a BMC.
const BMC_WORDS: [&str; 10] = ["bmc", "idrac", "ilo", "xcc", "imm", "ipmi", "redfish", "management", "mgmt", "oob"];
/// Words that do not change what a column means.
const FILLERS: [&str; 3] = ["factory", "default", "initial"];

/// What a column means.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Field {
    Name,
    Serial,
    Mac,
    Address,
    User,
    Password,
    Vendor,
    Rack,
    Type,
    Sku,
    DpuSerial,
    DpuMac,
    DpuAddress,
    DpuUser,
    DpuPassword,
}

impl Field {
    /// The field of a description, by its path below a host.
    pub(super) fn of_path(path: &str) -> Option<Self> {
        Some(match (path.starts_with(".dpus"), path.rsplit('.').next()?) {
            (true, "serial") => Self::DpuSerial,
            (true, "mac") => Self::DpuMac,
            (true, "url") => Self::DpuAddress,
            (false, "name") => Self::Name,
            (false, "serial") => Self::Serial,
            (false, "mac") => Self::Mac,
            (false, "url") => Self::Address,
            (false, "vendor") => Self::Vendor,
            (false, "rack") => Self::Rack,
            (false, "instance_type") => Self::Type,
            (false, "labels") => Self::Sku,
            _ => return None,
        })
    }

    /// Whether a cell, or several columns, can have one value for each DPU.
    pub(super) fn is_list(self) -> bool {
        matches!(self, Self::DpuSerial | Self::DpuMac | Self::DpuAddress)
    }

    pub(super) fn is_password(self) -> bool {
        matches!(self, Self::Password | Self::DpuPassword)
    }

    /// Whether a host can be found by it.
    pub(super) fn identifies(self) -> bool {
        matches!(self, Self::Serial | Self::Mac | Self::Address)
    }

    /// The meaning of a heading, and whether it is explicit, as `BMC MAC` is beside `MAC`.
    fn of_heading(heading: &str) -> Option<(Self, bool)> {
        let plain = heading.split(['(', '[']).next()?.to_lowercase();
        let mut word: String = plain.chars().filter(|letter| letter.is_alphanumeric()).collect();
        let mut remove = |parts: &[&str]| {
            let before = word.len();
            parts.iter().for_each(|part| word = word.replace(part, ""));
            word.len() < before
        };
        remove(&FILLERS);
        let is_of_dpu = remove(&["dpu", "bluefield"]);
        let is_oob = plain.contains("oob");
        let is_of_bmc = remove(&BMC_WORDS);
        word.retain(|letter| !(letter.is_ascii_digit() && (is_of_dpu || is_of_bmc)));
        let field = match word.as_str() {
            "servicetag" | "svctag" | "dellservicetag" if !is_of_dpu => return Some((Self::Serial, true)),
            "serial"
            | "serials"
            | "serialnumber"
            | "serialnumbers"
            | "serialno"
            | "serialnr"
            | "serialnum"
            | "sn"
            | "chassisserial"
            | "chassisserialnumber"
            | "chassissn"
            | "systemserial"
            | "systemserialnumber"
            | "systemsn"
            | "serverserial"
            | "serverserialnumber"
            | "serversn"
            | "hostserial"
            | "seriennummer"
            | "fallbackserialnumbers"
                if is_of_dpu || !is_of_bmc =>
            {
                Self::Serial
            }
            "mac" | "macs" | "macaddress" | "macaddresses" | "macaddr" | "macadresse" => Self::Mac,
            "ip" | "ips" | "ipv" | "ipv4" | "ipaddress" | "ipaddresses" | "ipaddr" | "ipvaddress" | "ipadresse" => {
                Self::Address
            }
            "" | "address" | "addresses" | "url" | "host" if is_of_bmc => Self::Address,
            "user" | "username" | "userid" | "login" | "account" | "benutzer" => Self::User,
            "password" | "passwd" | "pass" | "pwd" | "pw" | "uniquepassword" | "passwort" => Self::Password,
            "vendor" if is_of_bmc => Self::Vendor,
            _ if is_of_bmc || is_of_dpu => return None,
            "hostname" | "servername" | "nodename" => return Some((Self::Name, true)),
            "name" | "host" | "node" => Self::Name,
            "rack" | "rackid" | "rackname" | "rackno" | "racknumber" | "cabinet" => Self::Rack,
            "instancetype" => return Some((Self::Type, true)),
            "type" => Self::Type,
            "sku" | "skuid" => Self::Sku,
            _ => return None,
        };
        let field = match field {
            _ if !is_of_dpu => field,
            Self::Serial => Self::DpuSerial,
            // A DPU has other ports, among them one that is called out-of-band.
            Self::Mac if is_of_bmc && !is_oob => Self::DpuMac,
            Self::Address if is_of_bmc && !is_oob => Self::DpuAddress,
            Self::User if !is_oob => Self::DpuUser,
            Self::Password if !is_oob => Self::DpuPassword,
            _ => return None,
        };
        Some((field, is_of_bmc && !is_of_dpu && !is_oob && !plain.contains("mgmt") && !plain.contains("management")))
    }
}

/// A table's header row.
pub(super) struct Header<'a> {
    pub(super) row: &'a Row,
    /// The columns that are used, from 0.
    pub(super) columns: Vec<(usize, Field)>,
}

impl<'a> Header<'a> {
    /// The first of the rows with the most known headings, among which one identifies a host.
    pub(super) fn find(table: &'a Table) -> Option<Self> {
        let headers = table.rows.iter().take(MAX_TITLE_ROWS).map(Self::of);
        let headers = headers.filter(|header| header.columns.iter().any(|(_, field)| field.identifies()));
        headers.rev().max_by_key(|header| header.columns.len())
    }

    pub(super) fn of(row: &'a Row) -> Self {
        let known = row.cells.iter().filter_map(|(column, cell)| Some((*column, Field::of_heading(&cell.text)?)));
        let known: Vec<_> = known.collect();
        let has_explicit = |field: Field| known.iter().any(|(_, meaning)| *meaning == (field, true));
        let used = known.iter().filter(|(_, (field, is_explicit))| *is_explicit || !has_explicit(*field));
        Self { row, columns: used.map(|(column, (field, _))| (*column, *field)).collect() }
    }
}
