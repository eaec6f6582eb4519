//! The files of a pack, with an anchor for each line.

use maud::{Markup, html};
use proto::site::{GetRulePackRequest, site_server::Site as _};
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use crate::{
    api::as_viewer,
    ui::{
        command::Command,
        parts::clipped,
        route::{Filters, link},
        sources::PageSources,
        view::View,
    },
};

/// Lines of a file that are shown, and their characters in all.
const MAX_LINES: usize = 2_000;
const MAX_CHARS: usize = 100_000;

#[derive(Serialize)]
pub(super) struct Source {
    hash: String,
    files: Vec<String>,
    file: String,
    text: String,
}

pub(super) async fn load(sources: &PageSources, filters: &Filters) -> Result<Source, Status> {
    let (request, file) = (GetRulePackRequest { hash: filters.get("hash").to_owned() }, filters.get("file").to_owned());
    let pack = sources.site.get_rule_pack(as_viewer(request)).await?.into_inner();
    let text = match pack.files.iter().find(|known| known.path == file) {
        Some(found) => clipped(&found.text, MAX_CHARS),
        None if file.is_empty() => String::new(),
        None => return Err(Status::not_found(format!("This pack has no file `{file:.80}`."))),
    };
    Ok(Source { hash: pack.hash, files: pack.files.into_iter().map(|file| file.path).collect(), file, text })
}

/// A line with its strings and its comment in colour.
fn highlighted(line: &str) -> Markup {
    let (mut parts, mut start, mut is_string, mut is_escaped) = (Vec::new(), 0, false, false);
    let mut comment = line.len();
    for (place, letter) in line.char_indices() {
        match letter {
            '"' if !is_escaped => {
                let end = place + usize::from(is_string);
                parts.push((is_string, &line[start..end]));
                (start, is_string) = (end, !is_string);
            }
            '/' if !is_string && line[place..].starts_with("//") => {
                comment = place;
                break;
            }
            _ => {}
        }
        is_escaped = letter == '\\' && !is_escaped;
    }
    parts.push((is_string, &line[start..comment]));
    html! {
        @for (is_string, text) in parts { @if is_string { span.string { (text) } } @else { (text) } }
        @if comment < line.len() { span.muted { (&line[comment..]) } }
    }
}

impl View for Source {
    fn title(&self) -> String {
        format!("Rules {:.12} {}", self.hash, self.file)
    }

    fn html(&self, _: Timestamp) -> Markup {
        let address = |file: &str| link("/rules/source", &[("hash", &self.hash), ("file", file)]);
        html! {
            section {
                @if self.file.is_empty() {
                    ul { @for file in &self.files { li { a href=(address(file)) { (file) } } } }
                } @else {
                    p { a href=(address("")) { "All files" } }
                    ol.source {
                        @for (number, line) in (1..=MAX_LINES).zip(self.text.lines()) {
                            li id={ "L" (number) } { (highlighted(&line.replace('\t', "    "))) }
                        }
                    }
                    (Command::new("rules show").argument(&format!("{:.12}", self.hash)).argument(&self.file)
                        .html("The whole file"))
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::highlighted;

    #[test]
    fn strings_and_comments_are_highlighted_and_stay_text() {
        assert_eq!(
            highlighted(r#"wait("<a>\"//") // "ü"#).into_string(),
            r#"wait(<span class="string">&quot;&lt;a&gt;\&quot;//&quot;</span>) <span class="muted">// &quot;ü</span>"#
        );
    }
}
