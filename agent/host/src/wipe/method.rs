//! Names the methods that erase a disk.

use std::fmt;

/// The action of a sanitize command. Each action reaches all media of a drive, spare blocks and caches included.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Sanitize {
    Crypto,
    Block,
    Overwrite,
}

impl Sanitize {
    /// Returns the actions whose flag is set, the strongest first. The flags are in the order of the variants.
    pub(super) fn offered(flags: [bool; 3]) -> impl Iterator<Item = Self> {
        let kinds = [Self::Crypto, Self::Block, Self::Overwrite];
        kinds.into_iter().zip(flags).filter(|(_, is_offered)| *is_offered).map(|(kind, _)| kind)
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
    /// The host writes zeros, which reach only the addressable blocks.
    Overwrite,
}

/// Writes the name that reports and the site's accepted methods use.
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

/// Joins the names of methods with commas, for a message.
pub(super) fn names(methods: &[Method]) -> String {
    methods.iter().map(Method::to_string).collect::<Vec<_>>().join(", ")
}
