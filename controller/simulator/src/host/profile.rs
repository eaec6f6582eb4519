//! Behaviour of vendors' BMCs as data: one file per vendor in `vendors`. For [`super::vendor`].

use std::collections::BTreeMap;

use anyhow::{Context as _, Result};
use serde::Deserialize;
use serde_json::Value;

use super::vendor_log::EventLog;

/// The profile of a BMC without a vendor.
pub(super) const PLAIN: &str = "plain";

/// Profiles by vendor.
const PROFILES: [(&str, &str); 13] = [
    ("dell", include_str!("vendors/dell.yaml")),
    ("hpe", include_str!("vendors/hpe.yaml")),
    ("lenovo", include_str!("vendors/lenovo.yaml")),
    ("lenovo-ami", include_str!("vendors/lenovo-ami.yaml")),
    ("ami", include_str!("vendors/ami.yaml")),
    ("supermicro", include_str!("vendors/supermicro.yaml")),
    ("viking", include_str!("vendors/viking.yaml")),
    ("grace", include_str!("vendors/grace.yaml")),
    ("lenovo-gb300", include_str!("vendors/lenovo-gb300.yaml")),
    ("supermicro-gb300", include_str!("vendors/supermicro-gb300.yaml")),
    ("bluefield", include_str!("vendors/bluefield.yaml")),
    ("generic", include_str!("vendors/generic.yaml")),
    (PLAIN, include_str!("vendors/plain.yaml")),
];

/// MAC address of the boot NIC in the profiles' files.
pub(super) const PROFILE_MAC: &str = "9C:63:C0:A1:B2:C3";

impl Profile {
    /// The profile of a vendor, with another MAC address.
    pub(super) fn of(vendor: &str, mac: &str) -> Result<Self> {
        let (_, text) = PROFILES.iter().find(|(name, _)| *name == vendor).context("there is no such profile")?;
        let plain = |mac: &str| mac.to_uppercase().replace(':', "");
        let text = text.replace(PROFILE_MAC, &mac.to_uppercase()).replace(&plain(PROFILE_MAC), &plain(mac));
        serde_yaml::from_str(&text).with_context(|| format!("profile of {vendor}"))
    }
}

/// Behaviour of a vendor's BMC.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Profile {
    /// Resources by path.
    pub(super) resources: BTreeMap<String, Value>,
    /// The `If-Match` that changes need.
    #[serde(default)]
    pub(super) etag: EtagRule,
    /// Settings objects, whose changes apply to another resource at the next boot.
    #[serde(default)]
    pub(super) settings: BTreeMap<String, Settings>,
    /// Values that a boot changes, by BIOS attribute and value.
    #[serde(default)]
    pub(super) becomes: BTreeMap<String, BTreeMap<String, Value>>,
    /// Resources that exist only after a boot with certain attributes.
    #[serde(default)]
    pub(super) appears: Vec<Appearing>,
    /// What is different while the machine boots.
    #[serde(default)]
    pub(super) self_test: SelfTest,
    /// Properties that the system shows while it is off.
    pub(super) shows_when_off: Option<Value>,
    /// Which settings make up its lockdown, if it has one.
    pub(super) lock: Option<Lock>,
    pub(super) system: String,
    /// Path of the action that resets the system.
    pub(super) reset: String,
    /// Supported reset types.
    pub(super) resets: Vec<String>,
    /// `On` does nothing to a system that is on, nor `PowerCycle` to one that is off.
    #[serde(default)]
    pub(super) skips_idle_resets: bool,
    /// The system has `LastResetTime`.
    #[serde(default)]
    pub(super) shows_last_reset: bool,
    /// Path of the action that changes the UEFI password.
    pub(super) password: Option<String>,
    /// That action only sets a first password.
    #[serde(default)]
    pub(super) password_once: bool,
    /// The default password of the BMC's user; without one, it is on the machine's label.
    pub(super) default_password: Option<String>,
    /// The UEFI password that the machine comes with.
    #[serde(default)]
    pub(super) first_password: String,
    /// The event log that shows restarts.
    pub(super) log: Option<EventLog>,
    /// How firmware is updated; not supported if absent.
    pub(super) updates: Option<Updates>,
    /// Path of jobs, if jobs apply BIOS changes.
    pub(super) jobs: Option<String>,
    /// Successful POST requests that change properties of a resource, by path.
    #[serde(default)]
    pub(super) posts: BTreeMap<String, Post>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum EtagRule {
    #[default]
    None,
    /// Only `*`.
    Any,
    /// The current ETag.
    Current,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Settings {
    /// The resource that it belongs to.
    pub(super) of: String,
    /// A change creates a job.
    #[serde(default)]
    pub(super) job: bool,
    /// The resource itself accepts no changes of boot settings.
    #[serde(default)]
    pub(super) boot_only_here: bool,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Appearing {
    pub(super) path: String,
    /// The BIOS attributes that it needs.
    pub(super) with: BTreeMap<String, Value>,
    pub(super) body: Value,
    /// It becomes a member of this collection.
    pub(super) collection: String,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Lock {
    /// Resource and JSON pointer of the property that enables it.
    pub(super) path: String,
    pub(super) pointer: String,
    pub(super) locked: Value,
    /// Changes are refused at paths that begin with these.
    pub(super) closes: Vec<String>,
}

/// How a BMC's firmware is updated. The first line of an uploaded file has the component's inventory id and the new
/// version; URLs for downloads end with `ID@VERSION`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Updates {
    /// Path for uploads; `None` if it only downloads files.
    pub(super) push: Option<String>,
    /// Required `UpdateParameters` of the form, by the component's id; if empty, the file is the whole body.
    #[serde(default)]
    pub(super) parameters: BTreeMap<String, Value>,
    /// Id of the component whose update needs a restart of the BMC. All others need a boot.
    pub(super) bmc: String,
}

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Post {
    /// The resource to which the body's properties are written.
    pub(super) into: Option<String>,
    /// The only body that is accepted.
    pub(super) takes: Option<Value>,
    /// Deletes all jobs and pending changes.
    pub(super) clears_jobs: bool,
    /// Starts a job, which ends at once.
    pub(super) job: bool,
    /// Restarts the machine.
    pub(super) restarts: bool,
    /// Resets the password of the BMC's user to the vendor's default one, or that on the machine's label.
    pub(super) factory: bool,
    /// Imports a configuration profile with a new UEFI password, and restarts the machine.
    pub(super) imports_password: bool,
}

/// What a vendor's BMC does meanwhile.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct SelfTest {
    /// Properties that the system shows.
    pub(super) shows: Option<Value>,
    /// Changes are refused at paths that contain this.
    pub(super) closes: Option<String>,
    /// Id of the message that refuses them.
    pub(super) message: String,
}
