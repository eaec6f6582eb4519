//! Finds a table's header row, and what its columns mean.

use std::str::FromStr;

use super::table::{Row, Table, letters};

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

/// The meanings as `--column` and the dry run name them.
const NAMES: [(&str, Field); 15] = [
    ("name", Field::Name),
    ("serial", Field::Serial),
    ("bmc-mac", Field::Mac),
    ("bmc-ip", Field::Address),
    ("bmc-user", Field::User),
    ("bmc-password", Field::Password),
    ("bmc-vendor", Field::Vendor),
    ("rack", Field::Rack),
    ("type", Field::Type),
    ("sku", Field::Sku),
    ("dpu-serial", Field::DpuSerial),
    ("dpu-bmc-mac", Field::DpuMac),
    ("dpu-bmc-ip", Field::DpuAddress),
    ("dpu-user", Field::DpuUser),
    ("dpu-password", Field::DpuPassword),
];

/// What an operator says that a column means.
#[derive(Debug, Clone)]
pub(crate) struct Meaning {
    /// Its heading, or its letters.
    pub(super) column: String,
    field: Option<Field>,
}

impl FromStr for Meaning {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wrong =
            || format!("expected HEADING=MEANING, with `ignore` or one of {}", NAMES.map(|(name, _)| name).join(", "));
        let (column, meaning) = text.rsplit_once('=').ok_or_else(wrong)?;
        let field = match meaning.trim().to_lowercase().as_str() {
            "ignore" => None,
            meaning => Some(NAMES.iter().find(|(name, _)| *name == meaning).ok_or_else(wrong)?.1),
        };
        Ok(Self { column: column.trim().to_lowercase(), field })
    }
}

impl Meaning {
    /// A heading counts before letters, as `IP` is both.
    pub(super) fn column_in(&self, row: &Row) -> Option<usize> {
        let by_heading = row.cells.iter().find(|(_, cell)| cell.text.trim().to_lowercase() == self.column);
        let by_letters = || row.cells.iter().find(|(column, _)| letters(*column).eq_ignore_ascii_case(&self.column));
        by_heading.or_else(by_letters).map(|(column, _)| *column)
    }
}

/// How clearly a heading says what it is about. Of two with one meaning, the clearer counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Clarity {
    /// As `MAC`.
    Bare,
    /// As `Mgmt MAC`.
    Management,
    /// As `BMC MAC`.
    Explicit,
    /// By `--column`.
    Given,
}

impl Field {
    pub(super) fn name(self) -> &'static str {
        NAMES.iter().find(|(_, field)| *field == self).map_or("", |(name, _)| name)
    }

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

    fn of_heading(heading: &str) -> Option<(Self, Clarity)> {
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
            "servicetag" | "svctag" | "dellservicetag" if !is_of_dpu => return Some((Self::Serial, Clarity::Explicit)),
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
            "hostname" | "servername" | "nodename" => return Some((Self::Name, Clarity::Explicit)),
            "name" | "host" | "node" => Self::Name,
            "rack" | "rackid" | "rackname" | "rackno" | "racknumber" | "cabinet" => Self::Rack,
            "instancetype" => return Some((Self::Type, Clarity::Explicit)),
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
        let clarity = match is_of_bmc && !is_of_dpu {
            true if is_oob || plain.contains("mgmt") || plain.contains("management") => Clarity::Management,
            true => Clarity::Explicit,
            false => Clarity::Bare,
        };
        Some((field, clarity))
    }
}

/// A table's header row.
pub(super) struct Header<'a> {
    pub(super) row: &'a Row,
    /// The columns that are used, from 0.
    pub(super) columns: Vec<(usize, Field)>,
    /// Those of them that are taken for the BMC's without saying so, and those that are left out as the host's own.
    pub(super) guessed: Vec<(usize, Field)>,
    pub(super) of_host: Vec<(usize, Field)>,
}

impl<'a> Header<'a> {
    /// The first of the rows with the most known headings, among which one identifies a host.
    pub(super) fn find(table: &'a Table, given: &[Meaning]) -> Option<Self> {
        let headers = table.rows.iter().take(MAX_TITLE_ROWS).map(|row| Self::of(row, given));
        let headers = headers.filter(|header| header.columns.iter().any(|(_, field)| field.identifies()));
        headers.rev().max_by_key(|header| header.columns.len())
    }

    fn of(row: &'a Row, given: &[Meaning]) -> Self {
        let given: Vec<_> = given.iter().filter_map(|one| Some((one.column_in(row)?, one.field))).collect();
        let meaning = |column: usize, heading: &str| match given.iter().rfind(|(own, _)| *own == column) {
            Some((_, field)) => Some((column, (*field)?, Clarity::Given)),
            None => Field::of_heading(heading).map(|(field, clarity)| (column, field, clarity)),
        };
        let known: Vec<_> = row.cells.iter().filter_map(|(column, cell)| meaning(*column, &cell.text)).collect();
        let clearest: std::collections::BTreeSet<_> =
            known.iter().map(|(_, field, clarity)| (*field, *clarity)).collect();
        let is_outdone = |field, clarity| clearest.iter().any(|other| other.0 == field && other.1 > clarity);
        // In an inventory such as NetBox's, `Type` is the model and `IP Address` the host's.
        let is_inventory = row.cells.iter().any(|(_, cell)| cell.text.trim().eq_ignore_ascii_case("manufacturer"));
        let names_bmc = is_outdone(Field::Mac, Clarity::Bare) || is_outdone(Field::Address, Clarity::Bare);
        let mut header = Self { row, columns: Vec::new(), guessed: Vec::new(), of_host: Vec::new() };
        for (column, field, clarity) in known {
            let is_guess = clarity == Clarity::Bare && matches!(field, Field::Mac | Field::Address);
            if (!field.is_list() && is_outdone(field, clarity))
                || (is_inventory && (field, clarity) == (Field::Type, Clarity::Bare))
            {
                continue;
            } else if is_guess && (is_inventory || names_bmc) {
                header.of_host.push((column, field));
                continue;
            }
            header.columns.push((column, field));
            header.guessed.extend(is_guess.then_some((column, field)));
        }
        header
    }
}
