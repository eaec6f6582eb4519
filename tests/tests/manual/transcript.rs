//! The `console` blocks of a page: commands after `$ `, each followed by lines of its output.

use crate::page::Page;

/// In expected output, stands for any text.
const ELLIPSIS: char = '…';

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Step {
    /// For a shell; with its continuation lines and here-document.
    pub(crate) command: String,
    pub(crate) expected: Vec<String>,
}

impl Step {
    pub(crate) fn all_of(page: &Page) -> Vec<Self> {
        let mut steps: Vec<Self> = Vec::new();
        let blocks = page.blocks.iter().filter(|block| block.language == "console");
        for line in blocks.flat_map(|block| block.text.lines()) {
            match (steps.last_mut(), line.strip_prefix("$ ")) {
                (Some(step), _) if step.continues() => step.command += &format!("\n{line}"),
                (_, Some(command)) => steps.push(Self { command: command.to_owned(), expected: Vec::new() }),
                (Some(step), None) => step.expected.push(line.to_owned()),
                (None, None) => {}
            }
        }
        steps
    }

    fn continues(&self) -> bool {
        self.command.ends_with('\\') || (self.command.contains("<<'END'") && !self.command.ends_with("\nEND"))
    }

    /// Whether the page shows an error message.
    pub(crate) fn fails(&self) -> bool {
        self.expected.iter().any(|line| line.starts_with("sitectl: ") || line.starts_with("site-controller: "))
    }

    /// The first expected line that the output lacks. The order counts; the width of spaces and further lines do not.
    pub(crate) fn missing_in(&self, output: &str) -> Option<&str> {
        let mut lines = output.lines().map(squeeze);
        let shown = self.expected.iter().filter(|line| !line.trim().trim_matches(ELLIPSIS).is_empty());
        shown.map(String::as_str).find(|expected| !lines.any(|line| fits(&squeeze(expected), &line)))
    }
}

fn squeeze(line: &str) -> String {
    line.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn fits(pattern: &str, line: &str) -> bool {
    let Some((start, pattern)) = pattern.split_once(ELLIPSIS) else { return pattern == line };
    let Some(rest) = line.strip_prefix(start.trim_end()) else { return false };
    (0..=rest.len()).filter_map(|at| rest.get(at..)).any(|rest| fits(pattern.trim_start(), rest))
}

#[test]
fn output_has_to_have_the_lines_that_are_shown() {
    let markdown = "```console\n$ cat <<'END'\n$ a\nEND\n$ b \\\n  c\nhost  Ready … ago\n…\nend\n```";
    let steps = Step::all_of(&Page::parse("a.md", markdown));
    let commands: Vec<_> = steps.iter().map(|step| step.command.as_str()).collect();
    assert_eq!(commands, ["cat <<'END'\n$ a\nEND", "b \\\n  c"]);
    assert_eq!(steps[1].missing_in("first\nhost Ready   3 s ago\nend"), None);
    assert_eq!(steps[1].missing_in("host Failed 3 s ago\nend"), Some("host  Ready … ago"));
    assert_eq!(steps[1].missing_in("end\nhost Ready 3 s ago"), Some("end"));
}
