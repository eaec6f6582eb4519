//! Generates the reference of metrics.
//!
//! Names and meanings come from the source, because a scrape omits the families that have no value just then. Types and
//! labels come from a scrape; for an omitted family, they stay as the page has them.

use std::{collections::BTreeMap, fs};

use anyhow::{Context as _, Result, ensure};
use testbed::{SECS, SitePlan, on_site};

use crate::{
    generated::{header, is_current, names, path, row},
    page::files,
    tokens::{self, Token},
};

const PAGE: &str = "metrics.md";
const SOURCE: &str = "controller/src/metrics";
/// These register their metrics themselves.
const OTHER_SOURCES: [&str; 2] = ["controller/src/api/forge/notify/notifier.rs", "controller/src/priority/lanes.rs"];
const PREFIX: &str = "site_controller_";

/// Each name that is followed by its help text, or by a variable `help`.
fn registered() -> Result<BTreeMap<String, String>> {
    let mut found = BTreeMap::new();
    for file in
        files()?.iter().filter(|file| file.starts_with(SOURCE) || OTHER_SOURCES.iter().any(|other| *file == other))
    {
        let mut variable = "";
        let tokens = tokens::read(&testbed::workspace().join(file))?;
        for window in tokens.windows(3) {
            let (name, help) = match window {
                [word, Token::Punct('='), Token::Text(help)] if word.is_word("help") => {
                    variable = help.as_str();
                    continue;
                }
                [Token::Text(name), Token::Punct(','), word] if word.is_word("help") => (name, variable),
                [Token::Text(name), Token::Punct(','), Token::Text(help)] => (name, help.as_str()),
                _ => continue,
            };
            let is_name = !name.is_empty() && name.chars().all(|letter| letter.is_ascii_lowercase() || letter == '_');
            if is_name && (help.contains(' ') || help.starts_with(char::is_uppercase)) {
                found.insert(name.clone(), help.to_owned());
            }
        }
    }
    Ok(found)
}

/// Type and labels of each family in a scrape.
fn scraped(text: &str) -> BTreeMap<&str, (String, String)> {
    let mut families = BTreeMap::new();
    for family in text.split(&format!("# TYPE {PREFIX}")).skip(1) {
        let mut lines = family.lines();
        let Some((name, kind)) = lines.next().and_then(|line| line.split_once(' ')) else { continue };
        let labels = lines.next().and_then(|sample| sample.split_once('{')).map_or("", |(_, labels)| labels);
        let labels = labels.split('"').step_by(2).filter_map(|part| part.trim_start_matches(',').strip_suffix('='));
        families.insert(name, (kind.to_owned(), names(labels)));
    }
    families
}

fn sample_name(name: &str, kind: &str) -> String {
    let suffix = match kind {
        "counter" => "_total",
        "info" => "_info",
        _ => "",
    };
    format!("`{PREFIX}{name}{suffix}`")
}

/// Type and labels of a family on the stored page.
fn stored(page: &str, name: &str) -> Option<(String, String)> {
    page.lines().find_map(|line| match line.split('|').map(str::trim).collect::<Vec<_>>()[..] {
        ["", metric, kind, labels, ..] if metric == sample_name(name, kind) => Some((kind.into(), labels.into())),
        _ => None,
    })
}

#[tokio::test]
async fn the_reference_of_metrics_is_current() -> Result<()> {
    on_site(SitePlan::new(1, 1), async |site| {
        let host = site.host(0)?;
        site.dpus_ready(&host, SECS).await?;
        let (scrape, registered) = (site.metrics()?, registered()?);
        let scraped = scraped(&scrape);
        let unknown: Vec<_> = scraped.keys().filter(|name| !registered.contains_key(**name)).collect();
        ensure!(unknown.is_empty(), "{unknown:?} are served, but were not found in {SOURCE}");

        let before = fs::read_to_string(path(PAGE)).unwrap_or_default();
        let mut page = "# Metrics\n\n\
            The controller serves these at `/metrics` on `metrics_listen`; see [Monitoring](../monitoring.md). A metric with\n\
            labels is absent while it has no value.\n"
            .to_owned();
        page += &header(&["Metric", "Type", "Labels", "Meaning"]);
        for (name, help) in &registered {
            let shape = scraped.get(name.as_str()).cloned().or_else(|| stored(&before, name));
            let (kind, labels) = shape.with_context(|| format!("add a row with type and labels of {name} to {PAGE}"))?;
            page += &row(&[&sample_name(name, &kind), &kind, &labels, help]);
        }
        is_current(PAGE, SOURCE, &page)
    })
    .await
}
