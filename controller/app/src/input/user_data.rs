//! User data for cloud-init, which tells the format by the first characters. Pure; no message quotes the data.

/// What cloud-init's formats begin with, in lower case.
const BEGINNINGS: [&str; 9] = [
    "#!",
    "#cloud-config",
    "#cloud-boothook",
    "#include",
    "#part-handler",
    "## template:",
    "content-type:",
    "mime-version:",
    "from ",
];

/// Without what editors add: a byte order mark, empty first lines, and the line ends of Windows in a script or in YAML.
#[must_use]
pub fn cleaned(text: &str) -> String {
    let text = text.trim_start_matches(['\u{feff}', '\r', '\n']);
    if text.starts_with('#') { text.replace("\r\n", "\n") } else { text.to_owned() }
}

/// Why cloud-init would do nothing with it.
#[must_use]
pub fn doubt(text: &str) -> Option<String> {
    let start = types::first_chars(text.trim_start(), 30).to_lowercase();
    if !start.is_empty() && !BEGINNINGS.iter().any(|known| start.starts_with(known)) {
        return Some("cloud-init ignores it unless its first line is `#cloud-config` or `#!`".to_owned());
    }
    let is_yaml = start.split_whitespace().next() == Some("#cloud-config");
    let error = serde_yaml::from_str::<serde::de::IgnoredAny>(text).err().filter(|_| is_yaml)?;
    Some(format!("cloud-init cannot read it: line {} is not YAML", error.location().map_or(1, |place| place.line())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_cloud_init_would_ignore_is_mended_or_named() {
        assert_eq!(cleaned("\u{feff}\r\n#cloud-config\r\na: 1\r\n"), "#cloud-config\na: 1\n");
        for (text, said) in [
            ("#cloud-config\na: [1]", ""),
            ("#!/bin/sh\n: [", ""),
            ("Content-Type: multipart/mixed", ""),
            ("packages: [jq]", "ignores it"),
            ("# cloud-config\na: 1", "ignores it"),
            ("#cloud-config\na: 1\nb: c: d", "line 3 is not YAML"),
        ] {
            let doubt = doubt(text).unwrap_or_default();
            assert!(doubt.contains(said) && doubt.is_empty() == said.is_empty(), "{text}: {doubt}");
        }
    }
}
