//! The examples of the rule language in the manual work as they stand there.
#![allow(clippy::unwrap_used, clippy::panic, reason = "helpers of one test program")]

use std::fs;

use rules::{RuleSet, Verdict, fact_dictionary};

use crate::proofs::shipped::{Files, files, impact, load, load_site};

fn manual() -> String {
    let root = testbed::workspace();
    let pages = ["docs/rule-language.md", "docs/invariants.md", "docs/reference/details-rules.md"];
    pages.map(|page| fs::read_to_string(root.join(page)).unwrap()).concat()
}

/// Returns the blocks of code in one language.
fn blocks(text: &str, language: &str) -> Vec<String> {
    let opening = format!("```{language}\n");
    text.split(opening.as_str()).skip(1).map(|rest| rest.split("```").next().unwrap().to_owned()).collect()
}

/// Returns the rhai examples of the READMEs and of all pages, each once, with a name for its file.
fn rhai_examples() -> Files {
    let root = testbed::workspace();
    let mut pages = vec![root.join("README.md"), root.join("rules/README.md")];
    for folder in ["docs", "docs/reference"] {
        pages.extend(fs::read_dir(root.join(folder)).unwrap().map(|entry| entry.unwrap().path()));
    }
    pages.retain(|page| page.extension().is_some_and(|extension| extension == "md"));
    pages.sort();
    let mut examples = Files::new();
    for page in pages {
        for example in blocks(&fs::read_to_string(&page).unwrap(), "rhai") {
            if examples.iter().all(|(_, known)| *known != example) {
                // The name sorts first, so that no shipped line hides the example.
                let name = format!("a_{}_{}.rhai", page.file_stem().unwrap().display(), examples.len());
                examples.push((name, example));
            }
        }
    }
    examples
}

/// Only these pages teach whole packs. The examples of all others are a site's files.
fn is_for_whole_pack(name: &str) -> bool {
    ["a_rule-language_", "a_details-rules_", "a_interlocks_"].iter().any(|page| name.starts_with(page))
}

fn shipped_with(examples: &[(String, String)]) -> RuleSet {
    let loaded = if examples.iter().any(|(name, _)| is_for_whole_pack(name)) {
        load(&[&files(), examples].concat())
    } else {
        load_site(examples)
    };
    loaded.unwrap_or_else(|faults| panic!("{faults}"))
}

#[test]
fn each_example_works_with_the_shipped_pack() {
    let examples = rhai_examples();
    assert!(examples.len() >= 14);
    for (name, text) in &examples {
        assert_eq!(rules::format(text), *text);
        shipped_with(&[(name.clone(), text.clone())]);
    }
    // A proof costs far more than loading, so examples share one.
    let (of_whole_packs, of_sites): (Files, Files) =
        examples.into_iter().partition(|(name, _)| is_for_whole_pack(name));
    assert_proved(&shipped_with(&of_whole_packs));
    assert_proved(&shipped_with(&of_sites));
}

pub(crate) fn assert_proved(rules: &RuleSet) {
    let safety = rules.prove_safety(impact, &[]);
    for proof in safety.invariants {
        assert_eq!(proof.verdict, Verdict::Proved, "{}", proof.at);
    }
    for proof in safety.harms {
        assert!(proof.is_proved(), "{:?} {:?}", proof.sites.first(), proof.doubts.first());
    }
}

#[test]
fn its_tests_pass() {
    let examples = blocks(&manual(), "yaml");
    assert!(!examples.is_empty());
    let rules =
        shipped_with(&[("a.rhai".to_owned(), include_str!("../examples/keep_disks/keep_disks.rhai").to_owned())]);
    for example in examples.iter().map(String::as_str) {
        let result = rules.run_tests([("example.yaml", example)]);
        let failures: Vec<&String> = result.cases.iter().filter_map(|case| case.failure.as_ref()).collect();
        assert!(failures.is_empty() && !result.cases.is_empty(), "{failures:#?}");
    }
}

#[test]
fn it_names_every_area_of_facts() {
    let manual = manual();
    for fact in fact_dictionary() {
        let area = if fact.area == "dpu" { "`h.dpus`".to_owned() } else { format!("`h.{}`", fact.area) };
        assert!(manual.contains(&area), "{area}");
    }
}
