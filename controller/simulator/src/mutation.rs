//! Small changes to valid inputs, for fuzzing: they get further into a program than random bytes do.

use serde_json::{Value, json};

/// Any numbers: what to do, where, and with what.
pub type Mutation = (u8, usize, usize);

/// What is at the edge of some type or syntax.
#[rustfmt::skip]
const WORDS: &[&str] = &[
    "", "0", "-1", "4096", "65536", "4294967295", "9223372036854775807", "18446744073709551616", "1e308", "nan", "true",
    "null", "0.0.0.0/0", "255.255.255.255", "255.255.255.255/32", "::", "::/0", "::ffff:10.0.0.1",
    "V18446744073709551615-T1", "V1-T18446744073709551615", "é", "…", "\0", "\r\n", "\n", "\t", " ", "\"", "'", "\\", "(",
    ")", "[", "]", "{", "}", "{{", "%}", "${", "*", "&", "!", ":", ",", "#", "/", "-",
];

/// A text with words or lines removed, replaced or inserted, or cut off.
#[must_use]
pub fn mutated_text(text: &str, mutations: &[Mutation]) -> String {
    let is_word = |letter: &char| letter.is_alphanumeric() || *letter == '_';
    mutations.iter().fold(text.to_owned(), |text, &(kind, at, with)| {
        let letters: Vec<char> = text.chars().collect();
        let belong = |one: &char, next: &char| if kind >= 192 { *one != '\n' } else { is_word(one) && is_word(next) };
        let mut parts: Vec<String> = letters.chunk_by(belong).map(String::from_iter).collect();
        parts.push(String::new());
        let (at, other, word) = (at % parts.len(), parts[with % parts.len()].clone(), WORDS[with % WORDS.len()]);
        match kind % 8 {
            0 => parts[at].clear(),
            1 | 2 => parts[at] = other,
            3 | 4 => parts[at] = word.to_owned(),
            5 => parts[at] += &other,
            6 => parts[at] += word,
            _ => parts.truncate(at),
        }
        parts.concat()
    })
}

/// Bytes of which some are removed, replaced, inserted or repeated, or cut off.
#[must_use]
pub fn mutated_bytes(mut bytes: Vec<u8>, mutations: &[Mutation]) -> Vec<u8> {
    for &(kind, at, with) in mutations {
        let (length, [byte, ..]) = (bytes.len(), with.to_le_bytes());
        let Some(at) = at.checked_rem(length) else { break };
        match kind % 8 {
            0 => drop(bytes.remove(at)),
            1 => bytes.insert(at, byte),
            2 => bytes.extend_from_within(at..),
            3 => bytes.truncate(at),
            4 => bytes[at] = byte,
            _ => bytes[at] ^= 1 << (with % 8),
        }
    }
    bytes
}

/// A message with other values of the same types, and with parts missing or doubled.
#[must_use]
pub fn mutated_json(mut message: Value, mutations: &[Mutation]) -> Value {
    for &(kind, at, with) in mutations {
        let places = pointers(&message, String::new());
        let other = message.pointer(&places[with % places.len()]).filter(|other| other.is_string()).cloned();
        let Some(value) = message.pointer_mut(&places[at % places.len()]) else { continue };
        let word = json!(WORDS[with % WORDS.len()]);
        let number = json!([0, 1, 2, 3, 5, 16, 4_096, 65_536, u32::MAX][with % 9]);
        match value {
            Value::Bool(flag) => *flag = !*flag,
            Value::String(text) if kind < 100 => *text = mutated_text(text, &[(kind, at >> 16, with)]),
            Value::String(_) => *value = other.unwrap_or(word),
            Value::Null if kind < 128 => *value = word,
            Value::Null | Value::Number(_) => *value = number,
            Value::Array(list) if kind < 128 => drop(list.pop()),
            Value::Array(list) => list.push(list.first().cloned().unwrap_or(word)),
            Value::Object(fields) => {
                let name = fields.keys().nth(with % fields.len().max(1)).cloned();
                fields.remove(&name.unwrap_or_default());
            }
        }
    }
    message
}

/// JSON pointers to a value and to all within it.
fn pointers(value: &Value, own: String) -> Vec<String> {
    let fields = value.as_object().into_iter().flatten().map(|(name, field)| (name.clone(), field));
    let items = value.as_array().into_iter().flatten().enumerate().map(|(place, item)| (place.to_string(), item));
    let mut all: Vec<_> =
        fields.chain(items).flat_map(|(name, part)| pointers(part, format!("{own}/{name}"))).collect();
    all.push(own);
    all
}
