//! Where a model has parts that it does not show in the standard's places.

use serde::Deserialize;

use crate::words::ROOT;

/// The resources that the models of one machine name.
#[derive(Debug, Default)]
pub(crate) struct PartPaths {
    pub(crate) leak_sensors: Vec<PathPattern>,
    pub(crate) gpus: Vec<PathPattern>,
}

/// A path below the service root. A segment with `*` stands for the members of a collection whose ids match it.
#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct PathPattern(String);

impl TryFrom<String> for PathPattern {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let path = text.strip_prefix(ROOT).unwrap_or(&text).trim_end_matches('/');
        let is_plain = |letter: char| letter.is_ascii_graphic() && !"?#\\".contains(letter);
        let is_segment = |name: &str| !matches!(name, "" | "." | ".." | "redfish") && name.chars().all(is_plain);
        match path.split_once('/') {
            Some((first, _)) if !first.contains('*') && path.split('/').all(is_segment) => Ok(Self(path.to_owned())),
            _ => Err(format!(
                "`{}` is no path of a resource below {ROOT}, such as `Chassis/1/Sensors/Leak*`",
                types::excerpt(&text)
            )),
        }
    }
}

impl PathPattern {
    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }
}
