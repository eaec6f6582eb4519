//! Why a configuration cannot be rendered.

use std::fmt::Write as _;

use super::{environment::HbnVersion, templates::TemplateError};

/// Why nothing could be rendered.
#[derive(Debug, thiserror::Error)]
pub enum RenderError {
    /// HBN is older than the oldest supported release.
    #[error("HBN {version} is too old: files are written for {oldest} and later")]
    OldHbn {
        /// The release that was found.
        version: HbnVersion,
        /// The oldest release that files are written for.
        oldest: HbnVersion,
    },
    /// A template is at fault.
    #[error(transparent)]
    Template(#[from] TemplateError),
    /// More rules than a list has numbers.
    #[error("`{list}` has more rules than fit up to number {last}")]
    TooManyRules {
        /// Name of the list.
        list: String,
        /// Last number that a rule can have.
        last: u32,
    },
    /// The configuration has faults that NVUE would refuse, or accept and ignore.
    #[error("{}", listed(faults, *more))]
    Lint {
        /// The first faults, at least one, each with the statement that it comes from.
        faults: Vec<TemplateError>,
        /// How many there are beside these.
        more: usize,
    },
    /// The rendered YAML does not parse back to the same settings.
    #[error("what {template} renders to reads back as another configuration")]
    ReadsOtherwise {
        /// The root template.
        template: String,
    },
    /// The DHCP server cannot do what the configuration asks for.
    #[error("{0}")]
    Dhcp(String),
}

fn listed(faults: &[TemplateError], more: usize) -> String {
    let mut all = faults.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ");
    if more > 0 {
        // Writing to a string cannot fail.
        let _ = write!(all, "; and {more} more");
    }
    all
}

impl RenderError {
    /// The error for a fault that occurs with this password but not with another one.
    pub(super) fn of_password(self) -> Self {
        let redact = |error: &mut TemplateError| {
            error.fault = "this bgp_leaf_session_password does not fit where the template puts it".into();
        };
        match self {
            Self::Template(mut error) => {
                redact(&mut error);
                Self::Template(error)
            }
            Self::Lint { mut faults, more } => {
                faults.iter_mut().for_each(redact);
                Self::Lint { faults, more }
            }
            // These contain no text from a template.
            other @ (Self::OldHbn { .. } | Self::TooManyRules { .. } | Self::ReadsOtherwise { .. } | Self::Dhcp(_)) => {
                other
            }
        }
    }
}
