//! The ways to erase a disk.

use std::fmt;

/// How a sanitize command erases. It reaches all media of a drive, spare blocks and caches included.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Sanitize {
    Crypto,
    Block,
    Overwrite,
}

impl Sanitize {
    /// The offered ones, by flags in the order of the variants.
    pub(super) fn offered(flags: [bool; 3]) -> impl Iterator<Item = Self> {
        [Self::Crypto, Self::Block, Self::Overwrite].into_iter().zip(flags).filter_map(|(kind, is)| is.then_some(kind))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Method {
    NvmeSanitize(Sanitize),
    NvmeFormat {
        crypto: bool,
    },
    AtaSanitize(Sanitize),
    AtaSecureErase {
        enhanced: bool,
    },
    ScsiSanitize(Sanitize),
    /// Zeros from the host, which reach only addressable blocks.
    Overwrite,
}

/// The name in reports.
impl fmt::Display for Method {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = |kind: &Sanitize| match kind {
            Sanitize::Crypto => "crypto",
            Sanitize::Block => "block",
            Sanitize::Overwrite => "overwrite",
        };
        match self {
            Self::NvmeSanitize(kind) => write!(f, "nvme-sanitize-{}", name(kind)),
            Self::AtaSanitize(kind) => write!(f, "ata-sanitize-{}", name(kind)),
            Self::ScsiSanitize(kind) => write!(f, "scsi-sanitize-{}", name(kind)),
            Self::NvmeFormat { crypto: true } => f.write_str("nvme-format-crypto"),
            Self::NvmeFormat { crypto: false } => f.write_str("nvme-format-user-data"),
            Self::AtaSecureErase { enhanced: true } => f.write_str("ata-secure-erase-enhanced"),
            Self::AtaSecureErase { enhanced: false } => f.write_str("ata-secure-erase"),
            Self::Overwrite => f.write_str("overwrite"),
        }
    }
}

/// A list for a message.
pub(super) fn names(methods: &[Method]) -> String {
    methods.iter().map(Method::to_string).collect::<Vec<_>>().join(", ")
}
