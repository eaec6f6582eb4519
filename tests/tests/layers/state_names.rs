//! No product code names a state of the shipped pack, or a probe or classification that has a purpose. Only the table of
//! defaults does.

use std::{collections::BTreeSet, fs, path::Path};

use proc_macro2::{TokenStream, TokenTree};
use rules::{Purpose, PurposeKind};

const TABLE: &str = "rules/src/ir/purpose.rs";

/// Words of other vocabularies that are spelt like a part of a state's path, by the beginning of their files' paths.
const HOMONYMS: &[(&str, &[&str])] = &[
    // Redfish has these.
    ("controller/bmc/", REDFISH),
    ("controller/simulator/src/host/vendor", REDFISH),
    // This is a phase of a DPU in DPF.
    ("controller/dpf/src/objects.rs", &["Ready"]),
    // These are headings of tables.
    ("controller/src/ui/pages/", &["Created", "On"]),
    // Tenants see these as the states of their instances.
    ("rules/src/ir/view.rs", &["Configuring", "Failed", "Provisioning", "Ready"]),
];
const REDFISH: &[&str] = &["Complete", "Completed", "Created", "Failed", "Off", "On", "PowerCycle", "Ready", "Reset"];

/// Returns the text literals of code, without its documentation.
fn literals(code: TokenStream) -> Vec<String> {
    let mut found = Vec::new();
    let mut tokens = code.into_iter().peekable();
    if matches!(tokens.peek(), Some(TokenTree::Ident(name)) if name == "doc") {
        return found;
    }
    for token in tokens {
        match token {
            TokenTree::Group(group) => found.extend(literals(group.stream())),
            TokenTree::Literal(literal) => {
                if let syn::Lit::Str(text) = syn::Lit::new(literal) {
                    found.push(text.value());
                }
            }
            _ => {}
        }
    }
    found
}

/// Returns the names that code spells out: a literal, a quoted text of SQL or a value of YAML that is made only of these
/// words.
fn names_in(code: &str, words: &BTreeSet<&str>) -> Vec<String> {
    let product = code.split("#[cfg(test)]\nmod tests {").next().unwrap();
    let mut names = Vec::new();
    for literal in literals(product.parse().unwrap()) {
        let parts = literal.split('\'').flat_map(|part| part.split("state: "));
        let is_name = |part: &&str| part.trim_matches(['/', '*', '%']).split('/').all(|word| words.contains(word));
        names.extend(parts.filter(is_name).map(str::to_owned));
    }
    names
}

/// Returns the Rust files of the product below a directory of the workspace.
fn product_files(dir: &str) -> Vec<String> {
    let mut files = Vec::new();
    for entry in fs::read_dir(testbed::workspace().join(dir)).unwrap().map(Result::unwrap) {
        let name = entry.file_name().into_string().unwrap();
        let path = format!("{dir}/{name}");
        if ["tests", "tests.rs", "benches"].contains(&name.as_str()) {
            continue;
        }
        if entry.path().is_dir() {
            files.extend(product_files(&path));
        } else if Path::new(&name).extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    files
}

#[test]
fn only_the_table_of_purposes_names_a_shipped_state() {
    let shipped = rules::load_pack(&testbed::workspace().join("rules/managed_host")).unwrap();
    let mut words: BTreeSet<&str> = shipped.states().flat_map(|state| state.as_str().split('/')).collect();
    let of_alerts = Purpose::all().filter(|purpose| purpose.kind() != PurposeKind::State);
    words.extend(of_alerts.flat_map(|purpose| shipped.names_for(purpose)));

    let mut found = Vec::new();
    for file in ["controller", "rules", "proto"].into_iter().flat_map(product_files) {
        let mut names = names_in(&fs::read_to_string(testbed::workspace().join(&file)).unwrap(), &words);
        for (_, homonyms) in HOMONYMS.iter().filter(|(start, _)| file.starts_with(start)) {
            names.retain(|name| !homonyms.contains(&name.as_str()));
        }
        found.extend(names.into_iter().map(|name| format!("{file}: {name}")));
    }
    assert!(found.contains(&format!("{TABLE}: Assigned/Ready")));
    found.retain(|line| !line.starts_with(TABLE));
    assert!(found.is_empty(), "ask the pack for a `Purpose` instead:\n{}", found.join("\n"));
}

#[test]
fn a_state_is_found_as_a_path_a_fragment_and_in_sql() {
    let code = r#"
        /// Ready
        fn f() { g!("Assigned/Ready", "/Ready", "WHERE state LIKE 'Assigned/%'", "initial_state: Ready", "Ready hosts"); }"#;
    let names = names_in(code, &BTreeSet::from(["Assigned", "Ready"]));
    assert_eq!(names, ["Assigned/Ready", "/Ready", "Assigned/%", "Ready"]);
}
