//! Firmware files, and how their makers number them.

use std::fmt;

use bmc::Class;
use serde::{Deserialize, Serialize};

/// Who has built a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Maker {
    Dell,
    Supermicro,
}

impl Maker {
    pub(crate) const ALL: [Self; 2] = [Self::Dell, Self::Supermicro];

    /// Returns the maker of the host with this index.
    pub(crate) fn of(at: usize) -> Self {
        Self::ALL[at % Self::ALL.len()]
    }

    pub(crate) fn class(self) -> Class {
        match self {
            Self::Dell => Class::Dell,
            Self::Supermicro => Class::Supermicro,
        }
    }

    /// Returns the model as `sitectl firmware list` names it.
    pub(crate) fn listed_model(self) -> String {
        format!("{} {}", self.class().name(), self.model())
    }

    pub(crate) fn model(self) -> &'static str {
        match self {
            Self::Dell => "PowerEdge R760",
            Self::Supermicro => "SYS-821GE-TNHR",
        }
    }
}

/// A part of a host that has firmware of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Component {
    Bmc,
    Uefi,
}

impl Component {
    pub(crate) const ALL: [Self; 2] = [Self::Bmc, Self::Uefi];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Bmc => "bmc",
            Self::Uefi => "uefi",
        }
    }
}

/// What is wrong with a file. Neither its version nor its checksum shows that.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Flaw {
    /// The BMC takes the file, and then fails its task.
    FailsToInstall,
    /// The BMC shows the new version, but the host never boots with it.
    DoesNotBoot,
    /// A tenant has built it, and has given it the version of the maker's file.
    TenantsOwn,
}

/// One firmware file. On the controller's disk, its content is this value as JSON.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct File {
    pub(crate) maker: Maker,
    pub(crate) component: Component,
    pub(crate) version: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) flaw: Option<Flaw>,
}

impl File {
    /// Returns the file with which a maker's hosts are delivered.
    pub(crate) fn delivered(maker: Maker, component: Component) -> Self {
        let version = match (maker, component) {
            (Maker::Dell, Component::Bmc) => "7.10.30.00",
            (Maker::Dell, Component::Uefi) => "2.7.5",
            (Maker::Supermicro, Component::Bmc) => "01.03.08",
            (Maker::Supermicro, Component::Uefi) => "2.2b",
        };
        Self { maker, component, version: version.to_owned(), flaw: None }
    }

    pub(crate) fn is_for(&self, maker: Maker, component: Component) -> bool {
        self.maker == maker && self.component == component
    }

    /// Returns the maker's intact file of the same version.
    pub(crate) fn sound(&self) -> Self {
        Self { flaw: None, ..self.clone() }
    }

    pub(crate) fn release(&self) -> Release {
        let digits = self.version.trim_end_matches(char::is_alphabetic);
        Release {
            numbers: digits.split('.').filter_map(|number| number.parse().ok()).collect(),
            letter: self.version[digits.len()..].bytes().next(),
        }
    }

    /// Returns the maker's next file. A minor release counts on at the end of the version, any other in its second number.
    pub(crate) fn next(&self, is_minor: bool) -> Self {
        let mut release = self.release();
        if is_minor && self.counts_in_letters() {
            release.letter = Some(release.letter.map_or(b'a', |letter| b'z'.min(letter + 1)));
        } else if is_minor {
            release.numbers[2] += 1;
        } else {
            release.numbers[1] += 1;
            release.numbers[2..].fill(1);
            release.letter = None;
        }
        self.with(&release)
    }

    /// Returns a file that the maker has released before this one.
    pub(crate) fn previous(&self) -> Self {
        let mut release = self.release();
        match release.letter {
            Some(b'a') => release.letter = None,
            Some(letter) => release.letter = Some(letter - 1),
            None => release.numbers[1] = release.numbers[1].saturating_sub(1),
        }
        self.with(&release)
    }

    /// Supermicro's BIOS 2.2 is followed by 2.2a and 2.2b, and then by 2.3.
    fn counts_in_letters(&self) -> bool {
        self.is_for(Maker::Supermicro, Component::Uefi)
    }

    /// Returns the sound file of another release. Numbers of BMCs' versions keep their leading zeros.
    fn with(&self, release: &Release) -> Self {
        let mut numbers = Vec::new();
        for (number, former) in release.numbers.iter().zip(self.version.split('.')) {
            let width = if self.component == Component::Bmc { former.len() } else { 1 };
            numbers.push(format!("{number:0width$}"));
        }
        let mut version = numbers.join(".");
        version.extend(release.letter.map(char::from));
        Self { version, ..self.sound() }
    }
}

impl fmt::Display for File {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.maker.class().name(), self.component.name(), self.version)
    }
}

/// A version as its maker means it. A later release is the greater one.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Release {
    pub(crate) numbers: Vec<u32>,
    letter: Option<u8>,
}
