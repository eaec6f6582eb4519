//! The requests and events that operators and observers may send, with their arguments. Checked once, on arrival.

use std::{collections::BTreeMap, fmt::Display};

use fleet::{EventKind, RequestKind};
use types::did_you_mean;

use crate::power::{GRACE_PERIOD, IN_BULK, Order};

/// A kind of request or event, and the arguments that it can have.
#[derive(Debug, Clone, Copy)]
pub struct Signature<K> {
    /// The request or event.
    pub kind: K,
    parameters: &'static [Parameter],
}

/// An argument that a kind may have.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Parameter {
    name: &'static str,
    needed: bool,
    /// The values that it can have; empty if it can have any.
    values: &'static [&'static str],
}

const BOOL: [&str; 2] = ["true", "false"];

/// Why arguments are refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ArgumentFault {
    /// The kind has no such argument.
    #[error("{what} `{kind}` has no argument `{name}`{hint}")]
    Unknown {
        /// Request or event.
        what: &'static str,
        /// Name of the event or request.
        kind: String,
        /// As it was sent.
        name: String,
        /// The nearest or all known arguments.
        hint: String,
    },
    /// The argument cannot have this value, or is missing.
    #[error("{what} `{kind}` needs the argument `{name}`{hint}")]
    Value {
        /// Request or event.
        what: &'static str,
        /// Name of the event or request.
        kind: String,
        /// Name of the wrong argument.
        name: &'static str,
        /// What it can be.
        hint: String,
    },
}

impl Parameter {
    const fn optional(name: &'static str, values: &'static [&'static str]) -> Self {
        Self { name, needed: false, values }
    }

    const fn needed(name: &'static str, values: &'static [&'static str]) -> Self {
        Self { name, needed: true, values }
    }
}

impl<K: Copy + Display> Signature<K> {
    /// Refuses arguments that the kind does not have, values that they cannot have, and what is missing.
    ///
    /// # Errors
    /// [`ArgumentFault`] that names the argument and what it can be.
    pub fn check(&self, what: &'static str, arguments: &BTreeMap<String, String>) -> Result<(), ArgumentFault> {
        let kind = || self.kind.to_string();
        if let Some(name) = arguments.keys().find(|name| !self.parameters.iter().any(|known| known.name == **name)) {
            let name = types::excerpt(name);
            let known: Vec<&str> = self.parameters.iter().map(|known| known.name).collect();
            let hint = if known.is_empty() { ": it has none".to_owned() } else { did_you_mean(&name, &known) };
            return Err(ArgumentFault::Unknown { what, kind: kind(), name: name.escape_default().to_string(), hint });
        }
        for Parameter { name, needed, values } in self.parameters {
            let hint = match arguments.get(*name) {
                Some(value) if !values.is_empty() && !values.contains(&value.as_str()) => {
                    let short = types::excerpt(value);
                    format!(
                        " to be {}, not `{}`{}",
                        values.join(" or "),
                        short.escape_default(),
                        did_you_mean(&short, values)
                    )
                }
                Some(value) if *needed && value.trim().is_empty() => " not to be empty".to_owned(),
                None if *needed && !values.is_empty() => did_you_mean("", values),
                None if *needed => String::new(),
                _ => continue,
            };
            return Err(ArgumentFault::Value { what, kind: kind(), name, hint });
        }
        Ok(())
    }
}

const APPROVED: Parameter = Parameter::optional("approved", &BOOL);
const FAILED: Parameter = Parameter::optional("failed", &BOOL);
const MAC: Parameter = Parameter::needed("mac", &[]);
const ACTION: Parameter = Parameter::needed("action", &[]);
const OPERATIONS: [&str; 4] = ["power_on", "power_off", "power_cycle", "bmc_reset"];

const fn request(kind: RequestKind, parameters: &'static [Parameter]) -> Signature<RequestKind> {
    Signature { kind, parameters }
}

const fn event(kind: EventKind, parameters: &'static [Parameter]) -> Signature<EventKind> {
    Signature { kind, parameters }
}

/// Requests for a host, with their arguments: `approved=true` means that the tenant agrees, `dpus=NAME,NAME` restricts
/// a request to these DPUs, `rack=true` means that a whole rack is updated, `immediate=true` has a request done or
/// refused rather than kept for a later state.
pub(crate) const REQUESTS: &[Signature<RequestKind>] = &[
    request(RequestKind::ForceDelete, &[]),
    request(RequestKind::Decommission, &[]),
    request(RequestKind::HostReprovision, &[APPROVED, Parameter::optional("rack", &BOOL)]),
    request(RequestKind::DpuReprovision, &[APPROVED, Parameter::optional("dpus", &[])]),
    request(RequestKind::DpuReprovisionRestart, &[]),
    request(RequestKind::MachineValidation, &[Parameter::optional("test", &[])]),
    request(RequestKind::BomValidation, &[]),
    request(
        RequestKind::Maintenance,
        &[
            Parameter::needed("operation", &OPERATIONS),
            APPROVED,
            Parameter::optional("immediate", &BOOL),
            Parameter::optional(Order::RISK_DAMAGE, &BOOL),
            Parameter::optional(IN_BULK, &BOOL),
            Parameter::optional(GRACE_PERIOD, &[]),
        ],
    ),
    request(RequestKind::Reset, &[]),
    request(RequestKind::Retry, &[]),
    request(RequestKind::BootConfiguration, &[]),
    request(RequestKind::ManualUpgradeDone, &[]),
    request(RequestKind::CustomIpxe, &[]),
];

/// Events of a host or, with the argument `dpu=NAME`, of a DPU. Any fact that observers supply can also be reported, by
/// its name and the argument `value`.
pub(crate) const EVENTS: &[Signature<EventKind>] = &[
    event(EventKind::Discovered, &[]),
    event(EventKind::Rebooted, &[]),
    event(EventKind::Booted, &[]),
    event(EventKind::Cleaned, &[FAILED]),
    event(EventKind::Validated, &[FAILED]),
    event(EventKind::Seen, &[]),
    event(EventKind::Explored, &[]),
    event(EventKind::UpgradeFailed, &[]),
    event(EventKind::WorkDone, &[ACTION]),
    event(EventKind::WorkFailed, &[ACTION, Parameter::needed("reason", &[])]),
    event(EventKind::DhcpSuppressed, &[MAC, Parameter::optional("request", &[])]),
    event(EventKind::DhcpUnused, &[MAC, Parameter::needed("reason", &[]), Parameter::needed("by", &[])]),
];
