//! Public SSH keys. No error quotes its input, which may be a private key.

use data_encoding::BASE64;

/// Kinds of keys, each with the number of fields that follow its name in the encoded key (RFC 4253, 5656 and 8709, and
/// OpenSSH's PROTOCOL.u2f).
const KINDS: [(&str, usize); 7] = [
    ("ssh-ed25519", 1),
    ("ssh-rsa", 2),
    ("ecdsa-sha2-nistp256", 2),
    ("ecdsa-sha2-nistp384", 2),
    ("ecdsa-sha2-nistp521", 2),
    ("sk-ssh-ed25519@openssh.com", 2),
    ("sk-ecdsa-sha2-nistp256@openssh.com", 3),
];

const PRIVATE: &str = "is a private key, which must stay with you: give the public one, usually the file with `.pub`";

/// The keys of a text: lines of `authorized_keys`, and blocks of RFC 4716 as PuTTY saves them. Each once, as one line.
///
/// # Errors
/// If the text has a private key, a line that is no key, or no key at all.
pub fn read_keys(text: &str) -> Result<Vec<String>, String> {
    if is_private(text) {
        return Err(PRIVATE.to_owned());
    }
    let mut keys = Vec::new();
    let mut lines = text.lines().map(str::trim).zip(1..);
    while let Some((line, number)) = lines.next() {
        let key = match line {
            _ if line.is_empty() || line.starts_with('#') => continue,
            "---- BEGIN SSH2 PUBLIC KEY ----" => {
                of_block(lines.by_ref().map(|(line, _)| line).take_while(|line| !line.starts_with("---- END")))
            }
            _ if line.starts_with("-----BEGIN") => Err("is PEM: convert it with `ssh-keygen -i -m PKCS8 -f FILE`"),
            _ => check_key(line),
        };
        let key = key.map_err(|error| format!("line {number} {error}"))?;
        if !keys.contains(&key) {
            keys.push(key);
        }
    }
    if keys.is_empty() { Err("has no public key".to_owned()) } else { Ok(keys) }
}

/// One line of `authorized_keys`, with plain spaces and none around it.
///
/// # Errors
/// If it is not exactly one whole public key.
pub fn check_key(line: &str) -> Result<String, &'static str> {
    if is_private(line) {
        return Err(PRIVATE);
    }
    let line = line.trim().replace(['\t', '\u{a0}'], " ");
    // As it is copied from a list in YAML.
    let line = line.strip_prefix("- ").map_or(line.as_str(), |item| item.trim().trim_matches(['"', '\''])).to_owned();
    if line.contains(|letter: char| letter.is_control() || matches!(letter, '\u{2028}' | '\u{2029}')) {
        return Err("must be one line without control characters");
    }
    let words: Vec<&str> = line.split_whitespace().collect();
    let mut keys = words.windows(2).filter_map(|pair| match pair {
        [kind, encoded] if KINDS.iter().any(|(name, _)| name == kind) => Some(kind_of(encoded) == Some(*kind)),
        _ => None,
    });
    // Files that lack their last line end run together when they are concatenated.
    let key_count = words.iter().filter(|word| kind_of(word).is_some()).count();
    match keys.next() {
        Some(true) if key_count > 1 => Err("has several keys: put each on a line of its own"),
        Some(true) => Ok(line.clone()),
        Some(false) => Err("has a key that is damaged, cut off or wrapped over several lines"),
        None => Err("is not a public key such as `ssh-ed25519 AAAA… name`"),
    }
}

fn is_private(text: &str) -> bool {
    text.contains("PRIVATE KEY-") || text.contains("PRIVATE KEY -") || text.contains("PuTTY-User-Key-File")
}

/// The key between the markers of RFC 4716. Its headers have a colon, and continue after a backslash.
fn of_block<'a>(lines: impl Iterator<Item = &'a str>) -> Result<String, &'static str> {
    let (mut encoded, mut continues) = (String::new(), false);
    for line in lines {
        if continues || line.contains(':') {
            continues = line.ends_with('\\');
        } else {
            encoded.push_str(line);
        }
    }
    let kind = kind_of(&encoded).ok_or("begins a key that is damaged or cut off")?;
    Ok(format!("{kind} {encoded}"))
}

/// The kind of an encoded key, if the key is whole.
fn kind_of(encoded: &str) -> Option<&'static str> {
    let bytes = BASE64.decode(encoded.as_bytes()).ok()?;
    let (mut rest, mut fields) = (bytes.as_slice(), Vec::new());
    while !rest.is_empty() {
        let (length, after) = rest.split_first_chunk::<4>()?;
        let (field, after) = after.split_at_checked(usize::try_from(u32::from_be_bytes(*length)).ok()?)?;
        fields.push(field);
        rest = after;
    }
    let (name, others) = fields.split_first()?;
    KINDS.iter().find(|(kind, count)| kind.as_bytes() == *name && *count == others.len()).map(|(kind, _)| *kind)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn encoded(seed: u8) -> String {
        BASE64.encode(&[b"\0\0\0\x0bssh-ed25519\0\0\0\x20".as_slice(), &[seed; 32]].concat())
    }

    #[test]
    fn ssh_keys_are_read_as_people_save_them() {
        let (one, two, three) = (encoded(1), encoded(2), encoded(3));
        let (start, end) = three.split_at(40);
        let text = format!(
            "# team\n\n  ssh-ed25519\t{one} Zoë at home \nno-pty,from=\"192.0.2.1\" ssh-ed25519 {two}\n\
             ---- BEGIN SSH2 PUBLIC KEY ----\nComment: \"a \\\nlong one\"\n{start}\n{end}\n---- END SSH2 PUBLIC KEY ----\n\
             ssh-ed25519 {one} Zoë at home"
        );
        let keys = [
            format!("ssh-ed25519 {one} Zoë at home"),
            format!("no-pty,from=\"192.0.2.1\" ssh-ed25519 {two}"),
            format!("ssh-ed25519 {three}"),
        ];
        assert_eq!(read_keys(&text).unwrap(), keys);
    }

    #[test]
    fn what_is_no_public_ssh_key_is_refused_without_being_quoted() {
        let key = encoded(1);
        for (text, error) in [
            (format!("ssh-ed25519 {key}\n-----BEGIN OPENSSH PRIVATE KEY-----\nAAAAC3\n"), "is a private key"),
            ("PuTTY-User-Key-File-3: ssh-ed25519\nAAAAC3".to_owned(), "is a private key"),
            (format!("\nssh-ed25519 {}", &key[..60]), "line 2 has a key that is damaged"),
            (format!("ssh-rsa {key}"), "line 1 has a key that is damaged"),
            (format!("ssh-ed25519 {key} messh-ed25519 {}", encoded(2)), "line 1 has several keys"),
            (key.clone(), "line 1 is not a public key"),
            ("# none\n".to_owned(), "has no public key"),
        ] {
            let refusal = read_keys(&text).unwrap_err();
            assert!(refusal.starts_with(error) && !refusal.contains("AAAAC3"), "{refusal}");
        }
    }
}
