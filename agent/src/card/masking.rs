//! Keeps secrets out of a capture.

use crate::{Settings, state::IntentFile};

/// A key with one of these in its name has a secret as its value, or below it. A snippet is free text, and may have any.
const SECRET_KEYS: [&str; 8] = ["password", "secret", "token", "community", "passphrase", "psk", "key", "snippet"];

/// Returns the secrets that the agent knows itself, and the ways to HBN, which may include a login.
pub(super) fn secrets(settings: &Settings) -> Vec<String> {
    let intent = IntentFile::new(&settings.state_dir).read().ok().flatten();
    let bgp = intent.as_ref().and_then(|intent| intent.last()?.bgp_leaf_session_password.clone());
    let rest =
        settings.hbn.rest.as_ref().and_then(|it| types::read_secret(&it.password_file, crate::MAX_FILE_BYTES).ok());
    let mut secrets: Vec<String> = bgp.into_iter().chain(rest.map(|text| text.trim().to_owned())).collect();
    let Settings { hbn, dhcp, health, .. } = settings;
    let in_hbn = [&hbn.nv, &hbn.vtysh, &hbn.supervisorctl, &hbn.bridge, &hbn.ip, &hbn.acltool];
    for command in in_hbn.into_iter().chain([&dhcp.check, &health.crictl]) {
        // A single word before the program, such as `sudo`, has no room for a login.
        if let [way @ .., _] = command.as_slice()
            && way.len() > 1
        {
            secrets.push(way.join(" "));
        }
    }
    secrets.retain(|secret| !secret.is_empty());
    secrets
}

/// A text without `secrets`, and without what stands at or below a secret's key in YAML or indented JSON.
pub(super) fn masked(text: &str, secrets: &[String]) -> String {
    let mut masked = String::new();
    let mut secret_level = None;
    for line in text.lines() {
        let level = line.len() - line.trim_start().len();
        if secret_level.is_some_and(|secret| level > secret || line.trim().is_empty()) {
            continue;
        }
        secret_level = None;
        let is_secret = |key: &str| SECRET_KEYS.iter().any(|word| key.to_ascii_lowercase().contains(word));
        match line.split_once(':').filter(|(key, _)| is_secret(key)) {
            Some((key, value)) => {
                secret_level = Some(level);
                let value = match value.trim() {
                    opening @ ("{" | "[") => opening,
                    value if value.ends_with(',') => "\"*\",",
                    _ => "\"*\"",
                };
                masked.extend([key, ": ", value]);
            }
            None => masked.push_str(&without_frr_secret(line)),
        }
        masked.push('\n');
    }
    without(&masked, secrets)
}

pub(super) fn without(text: &str, secrets: &[String]) -> String {
    secrets.iter().fold(text.to_owned(), |text, secret| text.replace(secret, "masked"))
}

/// FRR's configuration has a secret after its keyword, without a colon.
fn without_frr_secret(line: &str) -> String {
    let keywords = ["password ", "key-string ", "authentication-key ", "message-digest-key "];
    match keywords.iter().find_map(|keyword| Some((line.split_once(keyword)?.0, keyword))) {
        Some((before, keyword)) if !before.contains(": ") => format!("{before}{keyword}*"),
        _ => line.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_masked_and_the_form_stays() {
        for (text, left) in [
            ("a:\n  hashed-password: $6$x\n  b: 1\n", "a:\n  hashed-password: \"*\"\n  b: 1\n"),
            ("readonly-community:\n  public:\n    x: 1\nb: 1\n", "readonly-community: \"*\"\nb: 1\n"),
            ("{\n \"token\": \"x\",\n \"key\": {\n  \"y\": 1\n }\n}\n", "{\n \"token\": \"*\",\n \"key\": {\n }\n}\n"),
            ("snippet:\n  frr.conf: |\n    x\nb: 1\n", "snippet: \"*\"\nb: 1\n"),
            (" neighbor fe80::1 password x\n", " neighbor fe80::1 password *\n"),
            ("hunter2 is too weak\n", "masked is too weak\n"),
        ] {
            assert_eq!(masked(text, &["hunter2".to_owned()]), left);
        }
    }
}
