//! The table `[firmware_updates]` of the configuration.

use std::collections::BTreeMap;

use serde::Deserialize;

/// Whether hosts' firmware is compared with the catalogue, and updated without a request.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct FirmwareUpdateSettings {
    /// Reads the versions from the BMCs: daily, after each release, and when the catalogue changes.
    pub check: bool,
    /// Also lets the rules update outdated free hosts, and offers tenants the update.
    pub automatic: bool,
    /// A part of the version that DPUs' BMCs report for the wanted image, such as `2.9.1`. Without it, no image is outdated.
    pub dpu_image: Option<String>,
}

/// The first of the shipped rules' values for automatic updates that cannot be meant.
pub(super) fn rule_fault(timeouts: &BTreeMap<String, i64>, limits: &BTreeMap<String, i64>) -> Option<String> {
    let is_no_time =
        |name: &&str| timeouts.get(*name).is_some_and(|secs| secs % 60 != 0 || !(0..=86_400).contains(secs));
    if let Some(name) = ["update_window_opens", "update_window_closes"].into_iter().find(is_no_time) {
        return Some(format!("rule_timeouts.{name}: expected a time of day in whole minutes, like \"22h30m\""));
    }
    let percent = limits.get("percent_free_during_updates").filter(|percent| !(0..=100).contains(*percent))?;
    Some(format!("rule_limits.percent_free_during_updates: {percent} is not within 0 and 100"))
}

#[cfg(test)]
mod tests {
    use crate::config::Config;

    #[test]
    fn a_window_is_a_time_of_day_and_a_share_is_at_most_all() {
        assert!(Config::parse("c", "[rule_timeouts]\nupdate_window_opens = '22h30m'").is_ok());
        for text in [
            "timeouts]\nupdate_window_opens = 22",
            "timeouts]\nupdate_window_closes = '25h'",
            "limits]\npercent_free_during_updates = 180",
        ] {
            let error = Config::parse("c", &format!("[rule_{text}")).unwrap_err().to_string();
            assert!(error.contains("time of day") || error.contains("within 0 and 100"), "{error}");
        }
    }
}
