//! The `validation` part of the site file.

use fleet::Labels;
use types::{
    Sku,
    measured_boot::Digest,
    validation::{Context, Test, TestKind},
};

use super::{section::Section, skus::number};

const MAX_TESTS: usize = 64;
/// The order to validate ends after a day.
const MAX_SECONDS: u32 = 23 * 3_600;
const MEMORY_SECONDS: u32 = 60;

/// Reads `validation`.
pub(super) fn read(root: &Section<'_>, skus: &[Sku]) -> Option<Vec<Test>> {
    let sections = root.sections("validation");
    if sections.len() > MAX_TESTS {
        root.fault("validation", format_args!("{} tests are more than {MAX_TESTS}", sections.len()));
    } else if sections.is_empty() && root.is_list("validation") {
        root.fault("validation", "is empty: `machine_validation = false` in [site] turns validation off");
    }
    let mut tests: Vec<Test> = Vec::new();
    for section in sections.iter().take(MAX_TESTS) {
        let Some(test) = test(section, skus) else { continue };
        if tests.iter().any(|other| other.name == test.name && can_meet(other, &test)) {
            section.fault(
                "name",
                format_args!("`{}` can run twice in one validation: give it a name of its own", test.name),
            );
        }
        tests.push(test);
    }
    (!tests.is_empty()).then_some(tests)
}

fn can_meet(one: &Test, other: &Test) -> bool {
    (one.contexts.is_empty() || one.contexts.iter().any(|context| other.runs_in(*context)))
        && (one.skus.is_empty() || one.skus.iter().any(|sku| other.is_for(sku)))
}

fn test(section: &Section<'_>, skus: &[Sku]) -> Option<Test> {
    section.only(&["test", "program", "sha256", "name", "seconds", "arguments", "contexts", "skus", "timeout_secs"]);
    let mut test = Test::of(kind(section)?);
    let is_program = matches!(test.kind, TestKind::Program(..));
    let is_memory = matches!(test.kind, TestKind::Memory(_));
    for (key, fits) in [("sha256", is_program), ("seconds", is_memory), ("arguments", is_program || is_memory)] {
        if section.has(key) && !fits {
            section.fault(key, format_args!("means nothing to `{}`", test.kind.name()));
        }
    }
    let name = if is_program { section.required::<String>("name") } else { section.value("name") };
    if let Some(name) = name {
        Labels::check_word(&name).unwrap_or_else(|error| section.fault("name", error));
        test.name = name;
    }
    test.timeout_secs = seconds(section, "timeout_secs").unwrap_or(test.timeout_secs);
    if matches!(test.kind, TestKind::Memory(seconds) if seconds >= test.timeout_secs) {
        section.fault("timeout_secs", "has to be more than `seconds`");
    }
    (test.arguments, test.skus) = (section.list("arguments"), section.one_or_more("skus"));
    for name in section.one_or_more("contexts") {
        match name.to_lowercase().parse::<Context>() {
            Ok(context) => test.contexts.push(context),
            Err(error) => section.fault("contexts", format_args!("`{}`: {error}", name.escape_default())),
        }
    }
    let known: Vec<&str> = skus.iter().map(|sku| sku.name.as_str()).collect();
    for name in test.skus.iter().filter(|name| !known.contains(&name.as_str())) {
        section.fault(
            "skus",
            format_args!("there is no SKU `{}`{}", name.escape_default(), types::did_you_mean(name, &known)),
        );
    }
    Some(test)
}

fn kind(section: &Section<'_>) -> Option<TestKind> {
    let (key, fault) = match (
        section.value::<String>("test").map(|name| name.to_lowercase()).as_deref(),
        section.value::<String>("program"),
    ) {
        (Some("disks"), None) => return Some(TestKind::Disks),
        (Some("pcie"), None) => return Some(TestKind::Pcie),
        (Some("memory"), None) => return Some(TestKind::Memory(seconds(section, "seconds").unwrap_or(MEMORY_SECONDS))),
        (Some(_), None) => ("test", "expected disks, pcie or memory; a test of the site's own has `program`"),
        (None, Some(file)) if is_below_directory(&file) => {
            let sha256: Digest = section.required("sha256")?;
            if sha256.bytes().len() == 32 {
                return Some(TestKind::Program(file, sha256));
            }
            ("sha256", "expected 64 hex digits")
        }
        (None, Some(_)) => ("program", "expected a file below `boot.directory`, of letters, digits and `-_./`"),
        _ => ("test", "give either `test` or `program`"),
    };
    section.fault(key, fault);
    None
}

fn is_below_directory(file: &str) -> bool {
    let is_plain = |name: &str| name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
    file.split('/').all(|name| !name.is_empty() && !name.starts_with('.') && is_plain(name))
}

fn seconds(section: &Section<'_>, key: &str) -> Option<u32> {
    let valid = u32::try_from(number(section, key)?).ok().filter(|seconds| (1..=MAX_SECONDS).contains(seconds));
    if valid.is_none() {
        section.fault(key, format_args!("is not within 1 and {MAX_SECONDS}"));
    }
    valid
}
