//! Runs a pack's tests. The shipped cases judge the shipped rules, so one that a site's own line decides is only a note.

use rules::{CaseResult, RuleSet, SuiteResult, extended_release};
use serde_yaml::Value;

use super::shipped::ShippedPack;

/// The results of a pack's tests.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct TestRun {
    /// The cases that judge the pack.
    pub result: SuiteResult,
    /// The unedited shipped cases that the site's rules decide otherwise.
    pub notes: Vec<CaseResult>,
}

impl TestRun {
    /// Runs the tests of a pack, which are given as names and texts of files.
    #[must_use]
    pub fn of(rules: &RuleSet, files: &[(&str, &str)]) -> Self {
        let mut result = rules.run_tests(files.iter().copied());
        let mut notes = Vec::new();
        if !result.passed()
            && !rules.is_layered()
            && let Some(origin) = ShippedPack::origin_of_rules(rules)
        {
            let shipped = origin.files();
            let text_of = |path: &str| shipped.iter().find(|file| file.path == path).map(|file| file.text.as_str());
            let is_note = |case: &CaseResult| {
                let deciding_file = case.decided_by.as_deref().and_then(|arm| Some(arm.split_once(".rhai:")?.0));
                let is_of_site = deciding_file.is_some_and(|file| text_of(&format!("{file}.rhai")).is_none());
                let own = files.iter().find(|(name, _)| *name == case.file).map(|(_, text)| *text);
                let original = text_of(&format!("tests/{}", case.file.trim_start_matches("tests/")));
                is_of_site && own.zip(original).is_some_and(|(own, original)| is_unedited(&case.name, own, original))
            };
            (notes, result.cases) = result.cases.into_iter().partition(is_note);
        }
        Self { result, notes }
    }

    /// Adds the notes for a site's directory, which has no shipped cases of its own.
    #[must_use]
    pub fn with_shipped_cases(mut self, rules: &RuleSet) -> Self {
        let release = rules.sources().values().find_map(|text| extended_release(text));
        let Some(shipped) = release.and_then(ShippedPack::of_release) else { return self };
        let files = shipped.files();
        let tests = files.iter().filter_map(|file| Some((file.path.strip_prefix("tests/")?, file.text.as_str())));
        self.notes.extend(rules.run_tests(tests).cases.into_iter().filter(|case| case.failure.is_some()));
        self
    }
}

/// Returns a file of tests without its cases, and the cases.
pub(super) fn head_and_cases(text: &str) -> Option<(Value, Vec<Value>)> {
    let mut head: Value = yaml::from_str(text).ok()?;
    let cases = head.as_mapping_mut()?.remove("cases")?.as_sequence()?.clone();
    Some((head, cases))
}

/// True if the cases of this name are the same in both files, and start from the same facts.
fn is_unedited(name: &str, own: &str, original: &str) -> bool {
    let named = |text: &str| {
        let (head, mut cases) = head_and_cases(text)?;
        cases.retain(|case| case["name"].as_str() == Some(name));
        Some((head, cases))
    };
    own == original || named(own).is_some_and(|own| Some(own) == named(original))
}
