//! The time to decide the invariants of the shipped pack, and of one with ten copies of its lifecycle.
#![allow(clippy::unwrap_used, reason = "a bench")]

#[path = "../tests/proofs/shipped.rs"]
mod shipped;

use std::collections::BTreeSet;

use divan::Bencher;
use rules::Verdict;
use shipped::Files;

/// States that the rules for any state lead to.
const SHARED: [&str; 2] = ["Reset", "ForceDeletion"];
const IDLE: &str = "    .wait(\"Nothing is requested\");";

fn main() {
    divan::main();
}

#[divan::bench(args = [1, 10], sample_count = 3)]
fn prove(bencher: Bencher<'_, '_>, copies: usize) {
    let rules = shipped::load(&repeated(copies)).unwrap();
    let mut proofs = Vec::new();
    bencher.bench_local(|| proofs = rules.prove(shipped::impact));
    let proved = proofs.iter().filter(|proof| proof.verdict == Verdict::Proved).count();
    println!("{proved} of {} invariants are proved", proofs.len());
    assert!(copies > 1 || proved == proofs.len());
}

/// The shipped pack with further copies of its states, steps, functions and invariants. A label leads into each.
fn repeated(copies: usize) -> Files {
    let mut files = shipped::files();
    let text: String = files.iter().map(|(_, text)| text.as_str()).collect();
    let items = items(&text);
    let named = |starts: &[&str]| -> BTreeSet<&str> {
        let rests = items.iter().filter_map(|item| starts.iter().find_map(|start| item.strip_prefix(start)));
        rests.filter_map(|rest| rest.split(['"', '(']).next()).filter(|name| !SHARED.contains(name)).collect()
    };
    let (states, functions) = (named(&["state(\"", "dpu_state(\""]), named(&["fn "]));
    let is_copied = |item: &&str| {
        ["steps(", "never(", "fn "].iter().any(|start| item.starts_with(start))
            || item.split('"').nth(1).is_some_and(|name| states.contains(name))
                && (item.starts_with("state(") || item.starts_with("dpu_state("))
    };
    let lifecycle: String = items.iter().map(String::as_str).filter(is_copied).collect();
    for (name, text) in &mut files {
        let ways: String =
            (2..=copies).map(|n| format!(".go(\"Ready{n}\").when(|h| \"copy={n}\" in h.host.labels)\n")).collect();
        *text = text.replace(IDLE, &(ways + IDLE));
        for state in states.iter().filter(|_| name == "memory.rhai") {
            let all: String = (2..=copies).map(|n| format!(", \"{state}{n}\"")).collect();
            let listed = text.replace(&format!("(\"{state}\")"), &format!("([\"{state}\"])"));
            *text = listed.replace(&format!("\"{state}\""), &format!("\"{state}\"{all}"));
        }
    }
    files.extend((2..=copies).map(|n| (format!("copy{n}.rhai"), renamed(&lifecycle, &states, &functions, n))));
    files
}

/// The declarations of a text, without comments.
fn items(text: &str) -> Vec<String> {
    let mut items: Vec<String> = Vec::new();
    for line in text.split_inclusive('\n').filter(|line| !line.trim_start().starts_with("//")) {
        match items.last_mut() {
            Some(item) if !line.starts_with(char::is_alphabetic) => item.push_str(line),
            _ => items.push(line.to_owned()),
        }
    }
    items
}

fn renamed(text: &str, states: &BTreeSet<&str>, functions: &BTreeSet<&str>, copy: usize) -> String {
    let mut parts: Vec<String> = Vec::new();
    for (place, part) in text.split('"').enumerate() {
        let is_declared = parts.last().is_some_and(|code| code.ends_with("steps(") || code.ends_with("never("));
        let word = |word: &str| match word.strip_suffix('(').filter(|name| functions.contains(name)) {
            Some(name) => format!("{name}{copy}("),
            None => word.to_owned(),
        };
        parts.push(match place % 2 {
            0 => part.split_inclusive(|sign: char| !sign.is_alphanumeric() && !"_.".contains(sign)).map(word).collect(),
            _ if is_declared || states.contains(part) => format!("{part}{copy}"),
            _ => part.to_owned(),
        });
    }
    parts.join("\"")
}
