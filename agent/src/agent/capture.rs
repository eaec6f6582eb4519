//! Saves what the DPU's commands print, for `dpu-agent check --capture`. It runs only commands that change nothing.

use std::{fmt::Write as _, io, path::Path};

use crate::{
    Settings,
    apply::ACLTOOL,
    hbn::{HbnContainer, run},
    health::NEIGHBORS,
    parse::SS_ARGUMENTS,
    state::{IntentFile, write_private},
};

/// The table of a capture's files.
const INDEX: &str = "CAPTURES.tsv";
/// A key with one of these in its name has a secret as its value, or below it.
const SECRET_KEYS: [&str; 7] = ["password", "secret", "token", "community", "passphrase", "psk", "key"];

/// Writes the output of each command into `directory`, and lists file, parser, command and exit status in
/// `CAPTURES.tsv`. Secrets are masked.
///
/// # Errors
/// If a file cannot be written. A command that fails is recorded like any other.
pub async fn capture(mut settings: Settings, directory: &Path) -> io::Result<()> {
    HbnContainer::new(&settings).look_up(&mut settings).await;
    let Settings { hbn, health, .. } = &settings;
    let (ip, ss, acltool) = (hbn.command(&hbn.ip, "ip"), hbn.command(&[], "ss"), hbn.command(&hbn.acltool, ACLTOOL));
    let (bridge, supervisorctl) =
        (hbn.command(&hbn.bridge, "bridge"), hbn.command(&hbn.supervisorctl, "supervisorctl"));
    // Each with the name of its parser in `dpu-agent parse`, if it has one.
    let commands: [(&str, &[String], &[&str]); 19] = [
        ("nv-system", &hbn.nv, &["show", "system", "-o", "json"]),
        ("nv-interface", &hbn.nv, &["show", "interface", "-o", "json"]),
        ("nv-bgp", &hbn.nv, &NEIGHBORS),
        ("nv-revision", &hbn.nv, &["config", "revision", "-o", "json"]),
        ("nv-diff", &hbn.nv, &["config", "diff"]),
        ("nv-config", &hbn.nv, &["config", "diff", "empty", "applied"]),
        ("nv-config", &hbn.nv, &["config", "show"]),
        ("-", &hbn.nv, &["config", "apply", "--help"]),
        ("bgp-json", &hbn.vtysh, &["-c", "show bgp summary json"]),
        ("bgp-text", &hbn.vtysh, &["-c", "show bgp summary"]),
        ("supervisorctl", &supervisorctl, &["status"]),
        ("ip-link", &ip, &["-j", "link", "show"]),
        ("bridge-fdb", &bridge, &["-j", "fdb", "show"]),
        ("ss", &ss, &SS_ARGUMENTS),
        ("-", &acltool, &["-L", "all"]),
        ("crictl-ps", &health.crictl, &["ps", "-o", "json"]),
        ("crictl-images", &health.crictl, &["images", "-o", "json"]),
        ("df", &health.df, &[]),
        ("mlxprivhost", &health.mlxprivhost, &[]),
    ];
    let secrets = secrets(&settings);
    let mut index = "file\tparser\tcommand\texit\n".to_owned();
    for (number, (parser, prefix, arguments)) in (1..).zip(commands) {
        let Some(program) = prefix.last() else { continue };
        let (status, stdout, stderr) = match run(prefix, arguments, hbn.command_timeout).await {
            Ok(output) => (output.status.code(), output.stdout, output.stderr),
            // Its message has the whole command, and the way to HBN may include a login.
            Err(_) => (None, String::new(), String::new()),
        };
        let file = format!("{number:03}_{}.txt", if parser == "-" { "other" } else { parser });
        write_private(&directory.join(&file), masked(&stdout, &secrets).as_bytes())?;
        if !stderr.is_empty() {
            write_private(&directory.join(format!("{file}.stderr")), masked(&stderr, &secrets).as_bytes())?;
        }
        let (program, status) = (program.rsplit('/').next().unwrap_or(program), status.unwrap_or(-1));
        // Writing to a string cannot fail.
        let _ = writeln!(index, "{file}\t{parser}\t{program} {}\t{status}", arguments.join(" "));
    }
    write_private(&directory.join(INDEX), index.as_bytes())
}

/// The secrets that the agent knows itself.
fn secrets(settings: &Settings) -> Vec<String> {
    let intent = IntentFile::new(&settings.state_dir).read().ok().flatten();
    let bgp = intent.as_ref().and_then(|intent| intent.last()?.bgp_leaf_session_password.clone());
    let rest =
        settings.hbn.rest.as_ref().and_then(|it| types::read_secret(&it.password_file, crate::MAX_FILE_BYTES).ok());
    bgp.into_iter().chain(rest.map(|text| text.trim().to_owned())).filter(|secret| !secret.is_empty()).collect()
}

/// A text without `secrets`, and without what stands at or below a secret's key in YAML or indented JSON.
fn masked(text: &str, secrets: &[String]) -> String {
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
            None => masked.push_str(line),
        }
        masked.push('\n');
    }
    secrets.iter().fold(masked, |text, secret| text.replace(secret, "masked"))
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
            ("hunter2 is too weak\n", "masked is too weak\n"),
        ] {
            assert_eq!(masked(text, &["hunter2".to_owned()]), left);
        }
    }
}
