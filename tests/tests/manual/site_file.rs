//! Generates the reference of the site file from `keys.yaml` beside its parser, and compares the keys of both.

use std::{collections::BTreeSet, fmt::Write as _, fs};

use anyhow::{Context as _, Result, ensure};
use controller::SiteFile;
use serde_json::{Value, json};

use crate::{
    generated::{header, is_current, row},
    tokens::{self, Token, expression},
};

const PARSER: &str = "controller/app/src/site_file";

fn description() -> Result<Value> {
    Ok(serde_yaml::from_str(&fs::read_to_string(testbed::workspace().join(PARSER).join("keys.yaml"))?)?)
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

#[test]
fn the_reference_of_the_site_file_is_current() -> Result<()> {
    let description = description()?;
    let mut page = format!("# Site file\n\n{}", text(&description["about"]));
    for section in list(&description["sections"]) {
        writeln!(page, "\n## {}\n\n{}", text(&section["title"]), text(&section["about"]).trim())?;
        page += &header(&["Key", "Value", "Default", "Meaning"]);
        for key in list(&section["keys"]) {
            page += &row(&[&format!("`{}`", text(&key[0])), text(&key[1]), text(&key[2]), text(&key[3])]);
        }
    }
    is_current("site-file.md", &format!("{PARSER}/keys.yaml"), &page)
}

/// Whether the parser calls `key` unknown in the mapping at `path`, such as `hosts[].bmc`.
fn is_unknown(path: &str, key: &str) -> bool {
    let nest = |inner: Value, step: &str| match step.strip_suffix("[]") {
        Some(step) => json!({ step: [inner] }),
        None => json!({ step: inner }),
    };
    let file = path.rsplit('.').filter(|step| !step.is_empty()).fold(json!({ key: [] }), nest);
    SiteFile::parse("site.yaml", &format!("{file:#}")).is_err_and(|error| error.to_string().contains("unknown key"))
}

#[test]
fn the_parser_takes_every_documented_key() -> Result<()> {
    let description = description()?;
    for section in list(&description["sections"]) {
        for path in list(&section["at"]).map(text) {
            ensure!(is_unknown(path, "frobnicate"), "the parser does not read `{path}`");
            for key in list(&section["keys"]).map(|key| text(&key[0])) {
                ensure!(!is_unknown(path, key), "the parser does not know `{key}` in `{path}`");
            }
        }
    }
    Ok(())
}

/// The string literals of an expression, and of the constants and arrays that it names.
fn literals(file: &[Token], of: &[Token]) -> Vec<String> {
    let value_of = |name: &Token| {
        let declares =
            |at: &[Token]| at[1] == *name && (at[0].is_word("const") || (at[0].is_word("let") && at[3] == Token::Open));
        file.windows(4).position(declares).map(|at| literals(file, expression(&file[at + 2..])))
    };
    let of_token = |token: &Token| match token {
        Token::Text(text) => vec![text.clone()],
        Token::Word(_) => value_of(token).unwrap_or_default(),
        _ => Vec::new(),
    };
    of.iter().flat_map(of_token).collect()
}

#[test]
fn every_key_of_the_parser_is_documented() -> Result<()> {
    let description = description()?;
    let keys = list(&description["sections"]).flat_map(|section| list(&section["keys"]));
    let documented: BTreeSet<&str> = keys.map(|key| text(&key[0])).collect();
    let mut accepted = BTreeSet::new();
    for entry in fs::read_dir(testbed::workspace().join(PARSER))? {
        let path = entry?.path();
        let name = path.file_name().and_then(|name| name.to_str()).context("a file without a name")?;
        if !name.ends_with(".rs") || list(&description["other_formats"]).any(|other| text(other) == name) {
            continue;
        }
        let file = tokens::read(&path)?;
        // `Section::only` gets the keys that a mapping may have.
        for (at, window) in file.windows(3).enumerate() {
            if window[0] == Token::Punct('.') && window[1].is_word("only") && window[2] == Token::Open {
                accepted.extend(literals(&file, expression(&file[at + 3..])));
            }
        }
    }
    ensure!(accepted.contains("loopback_prefix") && accepted.contains("password_file"), "found only {accepted:?}");
    accepted.retain(|key| !documented.contains(key.as_str()));
    ensure!(accepted.is_empty(), "{PARSER}/keys.yaml lacks {accepted:?}");
    Ok(())
}
