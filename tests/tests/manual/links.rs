//! Links and anchors resolve, every page is in the table of contents, and code names only pages that exist.

use std::fs;

use anyhow::{Result, ensure};

use crate::page::{Page, files};

/// The path from the repository's root and the anchor of a link; `None` for a link to another site.
fn resolve<'a>(from: &str, link: &'a str) -> Option<(String, &'a str)> {
    if link.contains("://") {
        return None;
    }
    let (path, anchor) = link.split_once('#').unwrap_or((link, ""));
    let mut parts: Vec<&str> = from.split('/').collect();
    if !path.is_empty() {
        parts.pop();
    }
    for part in path.split('/').filter(|part| !["", "."].contains(part)) {
        if part != ".." || parts.pop().is_none() {
            parts.push(part);
        }
    }
    Some((parts.join("/"), anchor))
}

fn broken(pages: &[Page]) -> Vec<String> {
    let mut broken = Vec::new();
    for page in pages {
        for link in &page.links {
            let Some((path, anchor)) = resolve(&page.name, link) else { continue };
            let resolves = match pages.iter().find(|target| target.name == path) {
                Some(target) => anchor.is_empty() || target.anchors.contains(anchor),
                None => anchor.is_empty() && testbed::workspace().join(path).exists(),
            };
            if !resolves {
                broken.push(format!("{}: {link}", page.name));
            }
        }
    }
    broken
}

#[test]
fn links_and_anchors_resolve() -> Result<()> {
    let broken = broken(&Page::all()?);
    ensure!(broken.is_empty(), "broken links:\n{}", broken.join("\n"));
    Ok(())
}

#[test]
fn a_missing_file_or_heading_is_a_broken_link() {
    let links = "[a](../b.md#the-x-flag) [b](../b.md#the-x-flag-1) [c](../b.md#gone) ![d](gone.png) [e](#gone)";
    let pages = [Page::parse("x/a.md", links), Page::parse("b.md", "# The `x` flag?\n## The x flag")];
    assert_eq!(broken(&pages), ["x/a.md: ../b.md#gone", "x/a.md: gone.png", "x/a.md: #gone"]);
}

#[test]
fn every_page_is_in_the_table_of_contents() -> Result<()> {
    let contents = Page::read("docs/SUMMARY.md")?;
    let listed: Vec<_> = contents.links.iter().filter_map(|link| Some(resolve(&contents.name, link)?.0)).collect();
    let mut missing = files()?;
    missing.retain(|name| name.starts_with("docs/") && name.ends_with(".md"));
    missing.retain(|name| *name != contents.name && !listed.contains(name));
    ensure!(missing.is_empty(), "{} does not link to {missing:?}", contents.name);
    Ok(())
}

#[test]
fn code_names_only_pages_that_exist() -> Result<()> {
    let (pages, mut broken) = (Page::all()?, Vec::new());
    let is_ours = |name: &&String| !name.ends_with(".md") && !name.starts_with("tests/fixtures/");
    for name in files()?.iter().filter(is_ours) {
        let text = String::from_utf8_lossy(&fs::read(testbed::workspace().join(name))?).into_owned();
        for word in text.split(|letter: char| !letter.is_ascii_alphanumeric() && !"/.-_#".contains(letter)) {
            let Some(start) = word.find("docs/").filter(|_| word.contains(".md")) else { continue };
            let link = word[start..].trim_end_matches('.');
            let (path, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = pages.iter().find(|page| page.name == path);
            if !target.is_some_and(|page| anchor.is_empty() || page.anchors.contains(anchor)) {
                broken.push(format!("{name}: {link}"));
            }
        }
    }
    ensure!(broken.is_empty(), "pages that do not exist:\n{}", broken.join("\n"));
    Ok(())
}
