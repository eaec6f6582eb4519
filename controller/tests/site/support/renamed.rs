//! The shipped rules with other names for all states, and for the probes that have a purpose.

use rules::{Purpose, PurposeKind, RuleSet};
use store::PackFile;

use super::shipped_pack;

/// Returns the new name of a state or a probe. Each word of it is spelt backwards, so that neither a
/// prefix nor an ending of the old name is left.
pub(crate) fn renamed(name: &str) -> String {
    let words: Vec<String> = name.split('/').map(|word| word.chars().rev().collect()).collect();
    words.join("/")
}

/// Returns the renamed pack, with its invariants but without its tests.
pub(crate) fn renamed_pack() -> Vec<PackFile> {
    let shipped = rules::load_pack(&shipped_pack()).unwrap();
    let sources = shipped.sources().iter();
    sources.map(|(path, text)| PackFile { path: path.to_string(), text: rename_in(text, &shipped) }).collect()
}

fn rename_in(text: &str, shipped: &RuleSet) -> String {
    let mut pieces: Vec<String> = Vec::new();
    for piece in text.split('"') {
        let name = piece.trim_matches(['*', '/']);
        let is_state = shipped.states().any(|state| state.is_within(name));
        let mut purposes = Purpose::all().filter(|purpose| purpose.kind() != PurposeKind::Classification);
        let has_purpose = purposes.any(|purpose| purpose.defaults().contains(&name));
        // `Ready` and `Failed` are also words of the tenants' API.
        let is_tenant_word = pieces.last().is_some_and(|before| before.ends_with("tenant_sees("));
        if (is_state || has_purpose) && !is_tenant_word {
            pieces.push(piece.replace(name, &renamed(name)));
        } else {
            pieces.push(piece.to_owned());
        }
    }
    pieces.join("\"")
}
