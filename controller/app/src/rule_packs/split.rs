//! Turns an edited copy of the current shipped pack into a site's directory that decides the same. Pure.

use rules::{ChangeKind, SHIPPED_DIR, Sameness};
use serde_yaml::Value;
use store::PackFile;

use super::{
    consequences::consequences_with_example, files::load_pack_files, paths::is_script, proofs::compare_packs,
    shipped::ShippedPack, test_run::head_and_cases,
};

/// The file that gets the `extends` line, and what the site has written into shipped files.
const MAIN_FILE: &str = "main.rhai";
/// How the statements begin that a site's file can have.
const MOVABLE: [&str; 11] = [
    "fn ",
    "timeout(",
    "limit(",
    "probe(",
    "classification(",
    "source(",
    "action(",
    "never(",
    "site_step(",
    "withhold(",
    "alert(",
];
const JUDGING_REPORT: &str = "report(\"aggregate_health\")";

/// Returns the site's directory for a whole pack, which has the corrections of this release.
///
/// # Errors
/// The edits that a site's directory cannot have, or the ways in which it would decide otherwise.
pub fn site_directory_of(whole: &[PackFile]) -> Result<Vec<PackFile>, Vec<String>> {
    let shipped = ShippedPack::current().files();
    let mut main = format!("extends(\"{}\");\n", ShippedPack::CURRENT_RELEASE);
    let mut files = Vec::new();
    let mut obstacles = Vec::new();
    for file in whole {
        match shipped.iter().find(|original| original.path == file.path) {
            Some(original) if is_script(&file.path) => main += &own_statements(file, &original.text, &mut obstacles),
            Some(original) => files.extend(own_cases(file, &original.text)),
            None => files.push(file.clone()),
        }
    }
    let is_taken = |path: &String| files.iter().any(|file| file.path == *path);
    let mut names = std::iter::successors(Some(MAIN_FILE.to_owned()), |name| Some(format!("_{name}")));
    files.push(PackFile { path: names.find(|name| !is_taken(name)).unwrap_or_default(), text: main });
    files.sort_by(|one, other| one.path.cmp(&other.path));

    let in_words = |faults: rules::LoadError| Vec::from_iter(faults.diagnostics.iter().map(ToString::to_string));
    match load_pack_files(files.clone()) {
        Err(faults) => obstacles.extend(in_words(faults)),
        Ok(site) if obstacles.is_empty() => {
            obstacles = differences(&load_pack_files(whole.to_vec()).map_err(in_words)?, &site);
        }
        Ok(_) => {}
    }
    if obstacles.is_empty() { Ok(files) } else { Err(obstacles) }
}

/// Returns what the site's directory would change. That is what the site has removed from the shipped pack.
fn differences(whole: &rules::RuleSet, site: &rules::RuleSet) -> Vec<String> {
    let comparison = compare_packs(whole, site);
    let mut invariants = rules::invariant_changes(whole, site).into_iter();
    let mut lines = Vec::new();
    if let Some(change) = invariants.find(|change| change.kind == ChangeKind::Added) {
        lines.push(format!("you have removed the shipped {}", change.what));
    }
    if comparison.verdict != Sameness::Equivalent {
        let consequences = consequences_with_example(whole, site, &comparison, None).into_iter();
        let told = consequences.map(|line| line.replace(SHIPPED_DIR, ""));
        lines.extend(told.map(|line| format!("without your edits, {line}")));
    }
    lines
}

/// A statement of a rule file, or a part of a report.
struct Statement<'a> {
    line: usize,
    lines: Vec<&'a str>,
}

impl Statement<'_> {
    fn head(&self) -> &str {
        self.lines.first().map_or("", |line| line.trim())
    }

    /// Returns its words, without comments on lines of their own, layout and the closing semicolon.
    fn meaning(&self) -> String {
        let code = self.lines.iter().filter(|line| !is_comment(line));
        code.flat_map(|line| line.split_whitespace()).collect::<String>().trim_end_matches(';').to_owned()
    }

    fn text(&self) -> String {
        let end = self.lines.iter().rposition(|line| !is_comment(line) && !line.trim().is_empty());
        self.lines[..end.map_or(0, |last| last + 1)].join("\n")
    }
}

fn is_comment(line: &str) -> bool {
    line.trim_start().starts_with("//")
}

/// Splits numbered lines before each one that begins a statement.
fn split<'a>(lines: impl Iterator<Item = (usize, &'a str)>, begins: fn(&str) -> bool) -> Vec<Statement<'a>> {
    let mut all: Vec<Statement<'a>> = Vec::new();
    for (line, text) in lines {
        if begins(text) {
            all.push(Statement { line, lines: vec![text] });
        } else if let Some(last) = all.last_mut() {
            last.lines.push(text);
        }
    }
    all
}

/// Returns the statements of a file. Each alert of the report by which hosts are judged counts as one.
fn statements(text: &str) -> Vec<Statement<'_>> {
    let lines = (1..).zip(text.trim_start_matches('\u{feff}').lines());
    let mut all = Vec::new();
    for statement in split(lines, |line| line.starts_with(char::is_alphabetic)) {
        if statement.head().starts_with(JUDGING_REPORT) {
            all.extend(split((statement.line..).zip(statement.lines), begins_part));
        } else {
            all.push(statement);
        }
    }
    all
}

fn begins_part(line: &str) -> bool {
    [JUDGING_REPORT, ".alert(", ".with", ".replaced_by("].iter().any(|start| line.trim_start().starts_with(start))
}

/// Returns the statements that a site has added to a shipped file or changed in it, as far as its own file can have them.
fn own_statements(file: &PackFile, original: &str, obstacles: &mut Vec<String>) -> String {
    let known: Vec<String> = statements(original).iter().map(Statement::meaning).collect();
    let mut moved = String::new();
    for statement in statements(&file.text).iter().filter(|statement| !known.contains(&statement.meaning())) {
        let head = statement.head();
        if head.starts_with(".alert(") {
            let alert = statement.text();
            moved += &format!("\n{};\n", alert.trim_start().trim_start_matches('.').trim_end_matches(';'));
        } else if MOVABLE.iter().any(|start| head.starts_with(start)) {
            moved += &format!("\n{}\n", statement.text());
        } else {
            obstacles.push(format!(
                "{}:{}: you have added or edited `{}`",
                file.path,
                statement.line,
                types::excerpt(head)
            ));
        }
    }
    moved
}

/// Returns a shipped file of tests with only the cases that the site has added or changed, if there are any.
fn own_cases(file: &PackFile, original: &str) -> Option<PackFile> {
    if file.text == original {
        return None;
    }
    let Some(((mut head, mut cases), (original_head, shipped))) =
        head_and_cases(&file.text).zip(head_and_cases(original))
    else {
        return Some(file.clone());
    };
    if head == original_head {
        cases.retain(|case| !shipped.contains(case));
    }
    if cases.is_empty() {
        return None;
    }
    head["cases"] = Value::Sequence(cases);
    let text = serde_yaml::to_string(&head).unwrap_or_else(|_| file.text.clone());
    Some(PackFile { path: file.path.clone(), text })
}
