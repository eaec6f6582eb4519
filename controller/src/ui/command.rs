//! Lines of `sitectl` to copy.

use maud::{Markup, html};

use super::parts::message;

/// A command line; `None` once a value could not be made safe for a shell.
pub(super) struct Command(Option<String>);

impl Command {
    pub(super) fn new(words: &'static str) -> Self {
        Self(Some(format!("sitectl {words}")))
    }

    /// Adds words of our own.
    pub(super) fn words(self, words: &'static str) -> Self {
        Self(self.0.map(|line| format!("{line} {words}")))
    }

    /// Adds an argument, which must not pass for an option.
    pub(super) fn argument(self, value: &str) -> Self {
        Self(
            self.0
                .zip(quoted(value).filter(|_| !value.starts_with('-')))
                .map(|(line, value)| format!("{line} {value}")),
        )
    }

    pub(super) fn option(self, name: &'static str, value: &str) -> Self {
        Self(self.0.zip(quoted(value)).map(|(line, value)| format!("{line} --{name}={value}")))
    }

    /// The line with what it is for; nothing if it is not safe.
    pub(super) fn html(&self, purpose: &str) -> Markup {
        html! {
            @if let Some(line) = &self.0 {
                div.command { span.muted { (message(purpose, purpose.len())) } code { (line) } button type="button" { "Copy" } }
            }
        }
    }
}

/// No quoting helps against control characters: a terminal acts on them before the shell sees them.
fn quoted(value: &str) -> Option<String> {
    let quoted = shlex::try_quote(value).ok()?;
    (!value.contains('\n') && types::printable(value) == value).then(|| quoted.into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shell_reads_each_value_as_it_is() {
        for value in ["host-1", "", "a b", "$(reboot)", "`id`;x", "it's \"so\"", "!!", "-rf", "\\", "*", "ü~"] {
            let line = Command::new("x").option("source", value).0.unwrap();
            let script = format!("sitectl() {{ printf '[%s]' \"$@\"; }}; {line}");
            let output = std::process::Command::new("sh").args(["-c", &script]).output().unwrap();
            assert_eq!(String::from_utf8(output.stdout).unwrap(), format!("[x][--source={value}]"));
        }
    }

    #[test]
    fn there_is_no_line_with_a_value_that_cannot_be_quoted() {
        for value in ["a\nreboot", "a\u{3}b", "\u{1b}[201~", "a\u{202e}b", "a\0", "--yes"] {
            assert_eq!(Command::new("x").argument(value).words("--clear").html("x").into_string(), "", "{value:?}");
        }
    }
}
