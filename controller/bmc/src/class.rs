//! Classes of BMCs, detected from the service root, which needs no login; never from the machine's `Manufacturer`.

use std::str::FromStr;

use nv_redfish_quirks::{BmcQuirks, RootEvidence};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// BMCs that behave alike: those of a vendor, or one of its product lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(into = "&'static str", try_from = "String")]
pub enum Class {
    /// Dell iDRAC 9 and 10.
    Dell,
    /// HPE iLO 5 to 7.
    Hpe,
    /// Lenovo XCC.
    LenovoXcc,
    /// AMI firmware under Lenovo's name.
    LenovoAmi,
    /// AMI firmware under its own name.
    Ami,
    /// Supermicro.
    Supermicro,
    /// NVIDIA DGX H100.
    Viking,
    /// NVIDIA GB200, GB300 and GH200, on OpenBMC.
    Grace,
    /// NVIDIA BlueField DPUs.
    BlueField,
    /// None of these: only standard Redfish.
    Generic,
}

impl Class {
    /// Every class with its name in site files.
    pub const ALL: [(&'static str, Self); 10] = [
        ("dell", Self::Dell),
        ("hpe", Self::Hpe),
        ("lenovo", Self::LenovoXcc),
        ("lenovo-ami", Self::LenovoAmi),
        ("ami", Self::Ami),
        ("supermicro", Self::Supermicro),
        ("viking", Self::Viking),
        ("grace", Self::Grace),
        ("bluefield", Self::BlueField),
        ("generic", Self::Generic),
    ];

    /// Its name in site files.
    #[must_use]
    pub fn name(self) -> &'static str {
        Self::ALL.iter().find(|(_, class)| *class == self).map_or("generic", |(name, _)| name)
    }

    /// The class that a service root shows. `lists_dgx` says whether `Systems` has a member `DGX`.
    pub(crate) fn of(root: &Value, lists_dgx: bool) -> Self {
        let oem = |name: &str| root["Oem"].get(name).is_some();
        let first_oem = root["Oem"].as_object().and_then(|oem| oem.keys().next()).map(String::as_str);
        let vendor = root["Vendor"].as_str().filter(|vendor| !vendor.is_empty()).or(first_oem).unwrap_or_default();
        let product = root["Product"].as_str().unwrap_or_default();
        match vendor {
            "Dell" => Self::Dell,
            "HPE" | "Hpe" => Self::Hpe,
            "Lenovo" if oem("Ami") => Self::LenovoAmi,
            "Lenovo" => Self::LenovoXcc,
            "AMI" | "Ami" if lists_dgx => Self::Viking,
            "AMI" | "Ami" => Self::Ami,
            "Supermicro" => Self::Supermicro,
            "NVIDIA" | "WIWYNN" => Self::Grace,
            "Nvidia" if product.contains("BlueField") || product.contains("BMCMezz") => Self::BlueField,
            "Nvidia" => Self::BlueField,
            _ if oem("Supermicro") => Self::Supermicro,
            _ => Self::Generic,
        }
    }

    /// Whether the root is not enough to tell it from another class.
    pub(crate) fn needs_systems(self) -> bool {
        matches!(self, Self::Ami)
    }

    /// The member of `Systems` that is the host, and of `Managers` that is its BMC. None: the only one.
    pub(crate) fn members(self) -> (Option<&'static str>, Option<&'static str>) {
        match self {
            Self::Dell => (Some("System.Embedded.1"), Some("iDRAC.Embedded.1")),
            Self::Hpe | Self::LenovoXcc | Self::Supermicro => (Some("1"), Some("1")),
            Self::LenovoAmi | Self::Ami => (Some("Self"), Some("Self")),
            Self::Viking => (Some("DGX"), Some("BMC")),
            Self::Grace => (Some("System_0"), Some("BMC_0")),
            Self::BlueField => (Some("Bluefield"), Some("Bluefield_BMC")),
            Self::Generic => (None, None),
        }
    }

    /// nv-redfish's workarounds for it.
    pub(crate) fn quirks(self) -> BmcQuirks {
        let vendor = match self {
            Self::Dell => Some("Dell"),
            Self::Hpe => Some("HPE"),
            Self::LenovoXcc | Self::LenovoAmi => Some("Lenovo"),
            Self::Ami | Self::Viking => Some("AMI"),
            Self::Supermicro => Some("Supermicro"),
            Self::Grace => Some("NVIDIA"),
            Self::BlueField => Some("Nvidia"),
            Self::Generic => None,
        };
        let mut evidence = RootEvidence::default();
        (evidence.vendor, evidence.ami_oem) = (vendor, self == Self::LenovoAmi);
        BmcQuirks::classify(&evidence)
    }

    /// It refuses its own ETags, and accepts only `If-Match: *`.
    pub(crate) fn wants_any_etag(self) -> bool {
        matches!(self, Self::LenovoAmi | Self::Ami | Self::Viking)
    }
}

/// There is no class of this name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("there is no vendor `{name}`{hint}")]
pub struct UnknownClass {
    name: String,
    hint: String,
}

impl FromStr for Class {
    type Err = UnknownClass;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let known = Self::ALL.iter().find(|(name, _)| *name == text).map(|(_, class)| *class);
        known.ok_or_else(|| {
            let name = types::excerpt(text);
            let hint = types::did_you_mean(&name, &Self::ALL.map(|(name, _)| name));
            UnknownClass { name: name.escape_default().to_string(), hint }
        })
    }
}

impl TryFrom<String> for Class {
    type Error = UnknownClass;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<Class> for &'static str {
    fn from(class: Class) -> Self {
        class.name()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_class_has_a_name_that_is_read_back() {
        for (name, class) in Class::ALL {
            assert_eq!((name.parse(), class.name()), (Ok(class), name));
            assert_eq!(serde_json::from_value::<Class>(json!(class)).unwrap(), class);
        }
        let error = "supermikro".parse::<Class>().unwrap_err().to_string();
        assert!(error == "there is no vendor `supermikro`, did you mean `supermicro`?", "{error}");
    }

    #[test]
    fn a_class_is_told_by_the_service_root() {
        for (root, dgx, class) in [
            (json!({ "Vendor": "Dell" }), false, Class::Dell),
            (json!({ "Vendor": "HPE", "Oem": { "Hpe": {} } }), false, Class::Hpe),
            (json!({ "Vendor": "Lenovo", "Oem": { "Lenovo": {} } }), false, Class::LenovoXcc),
            (json!({ "Vendor": "Lenovo", "Oem": { "Ami": {} } }), false, Class::LenovoAmi),
            (json!({ "Vendor": "AMI" }), false, Class::Ami),
            (json!({ "Vendor": "AMI" }), true, Class::Viking),
            (json!({ "Vendor": "Supermicro" }), false, Class::Supermicro),
            (json!({ "Oem": { "Supermicro": {} } }), false, Class::Supermicro),
            (json!({ "Vendor": "NVIDIA", "Product": "GB200 NVL" }), false, Class::Grace),
            (json!({ "Vendor": "WIWYNN", "Product": "GB BMC" }), false, Class::Grace),
            (json!({ "Vendor": "Nvidia", "Product": "BlueField-3 DPU" }), false, Class::BlueField),
            (json!({ "Vendor": "" }), false, Class::Generic),
            (json!({ "Vendor": "Contoso" }), false, Class::Generic),
            (json!({}), false, Class::Generic),
        ] {
            assert_eq!(Class::of(&root, dgx), class, "{root}");
        }
    }
}
