//! Reads files of tests with limits. Tests come with untrusted packs, and a short text with aliases can expand to more
//! than fits into memory.

use serde_yaml::Value as Yaml;

use super::case::Suite;
use crate::ir::limits::{BRACKETS, CASE_VALUES, DPUS, FILE_BYTES, LIST, TEST_CASES, TEST_VALUES};

/// A file of tests within all limits.
pub(super) fn suite(text: &str) -> Result<Suite, String> {
    if u64::try_from(text.len()).is_ok_and(|bytes| bytes > FILE_BYTES) {
        return Err(format!("the file has more than {FILE_BYTES} bytes: split it"));
    }
    check_nesting(text)?;
    let file = yaml::parse_within(text, yaml::Limits { values: TEST_VALUES, items: LIST });
    let suite: Suite = file.and_then(|file| file.deserialize()).map_err(|error| error.to_string())?;
    if suite.cases.len() > TEST_CASES {
        return Err(format!("it has more than {TEST_CASES} cases: split it"));
    }
    Ok(suite)
}

/// Limits the nesting of brackets, with the line. Brackets in texts are counted as well: no real text has that many
/// unclosed ones.
fn check_nesting(text: &str) -> Result<(), String> {
    let mut depth = 0_usize;
    for (line, text) in text.lines().enumerate() {
        for byte in text.bytes() {
            match byte {
                b'[' | b'{' => depth += 1,
                b']' | b'}' => depth = depth.saturating_sub(1),
                _ => {}
            }
            if depth > BRACKETS {
                return Err(format!("brackets are nested more than {BRACKETS} deep at line {}", line + 1));
            }
        }
    }
    Ok(())
}

/// Limits the DPUs of a case and its values: `of_each` for each DPU, and `others`.
pub(super) fn check_size(dpus: usize, of_each: usize, others: usize) -> Result<(), String> {
    if dpus > DPUS {
        return Err(format!("`dpus` is {dpus}: a case has {DPUS} DPUs at most"));
    }
    if of_each.saturating_mul(dpus).saturating_add(others) > CASE_VALUES {
        return Err(format!("its facts have more than {CASE_VALUES} values"));
    }
    Ok(())
}

/// The number of values in a value, itself included.
pub(super) fn count(value: &Yaml) -> usize {
    match value {
        Yaml::Sequence(list) => 1 + list.iter().map(count).sum::<usize>(),
        Yaml::Mapping(map) => 1 + map.iter().map(|(key, value)| count(key) + count(value)).sum::<usize>(),
        Yaml::Tagged(tagged) => 1 + count(&tagged.value),
        _ => 1,
    }
}
