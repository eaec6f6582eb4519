//! The repository's Markdown files, with their anchors, links and code.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

use anyhow::Result;
use pulldown_cmark::{CodeBlockKind, Event, Options, Parser, Tag, TagEnd};

/// The folders with sources and documents. Others can hold what a user or a build has made.
const FOLDERS: [&str; 8] = [".cargo", "agent", "controller", "docs", "proto", "rules", "templates", "tests"];

/// A fenced block of code.
pub(crate) struct Block {
    pub(crate) language: String,
    pub(crate) text: String,
}

#[derive(Default)]
pub(crate) struct Page {
    /// Path from the repository's root.
    pub(crate) name: String,
    /// Of its headings, as GitHub makes them.
    pub(crate) anchors: BTreeSet<String>,
    /// Targets of links and images.
    pub(crate) links: Vec<String>,
    /// Code within lines.
    pub(crate) spans: Vec<String>,
    pub(crate) blocks: Vec<Block>,
}

impl Page {
    pub(crate) fn all() -> Result<Vec<Self>> {
        files()?.iter().filter(|name| name.ends_with(".md")).map(|name| Self::read(name)).collect()
    }

    pub(crate) fn read(name: &str) -> Result<Self> {
        Ok(Self::parse(name, &fs::read_to_string(testbed::workspace().join(name))?))
    }

    pub(crate) fn parse(name: &str, markdown: &str) -> Self {
        let mut page = Self { name: name.to_owned(), ..Self::default() };
        // The text since the last heading or block began.
        let (mut text, mut language) = (String::new(), String::new());
        for event in Parser::new_ext(markdown, Options::ENABLE_TABLES) {
            match event {
                Event::Start(Tag::Heading { .. }) => text.clear(),
                Event::End(TagEnd::Heading(_)) => page.add_anchor(&text),
                Event::Start(Tag::CodeBlock(kind)) => {
                    text.clear();
                    language = if let CodeBlockKind::Fenced(word) = kind { word.to_string() } else { String::new() };
                }
                Event::End(TagEnd::CodeBlock) => {
                    page.blocks.push(Block { language: language.clone(), text: text.clone() });
                }
                Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
                    page.links.push(dest_url.to_string());
                }
                Event::Text(part) => text.push_str(&part),
                Event::Code(code) => {
                    text.push_str(&code);
                    page.spans.push(code.to_string());
                }
                _ => {}
            }
        }
        page
    }

    fn add_anchor(&mut self, heading: &str) {
        let mut slug = heading.to_lowercase().replace(' ', "-");
        slug.retain(|letter| letter.is_alphanumeric() || "-_".contains(letter));
        let (mut anchor, mut number) = (slug.clone(), 0);
        while !self.anchors.insert(anchor) {
            number += 1;
            anchor = format!("{slug}-{number}");
        }
    }
}

/// The repository's files, sorted, as paths from its root.
pub(crate) fn files() -> Result<Vec<String>> {
    let root = testbed::workspace();
    let mut files = vec!["README.md".to_owned(), "CHANGELOG.md".to_owned()];
    let mut folders: Vec<PathBuf> = FOLDERS.iter().map(PathBuf::from).collect();
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(root.join(&folder))? {
            let entry = entry?;
            let path = folder.join(entry.file_name());
            if entry.file_type()?.is_file() {
                files.push(path.display().to_string());
            } else if entry.file_type()?.is_dir() && !path.ends_with(Path::new("target")) {
                folders.push(path);
            }
        }
    }
    files.sort();
    Ok(files)
}
