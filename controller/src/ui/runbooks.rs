//! The manual's page of alerts, served by the controller so that links to runbooks need no other server.

use std::{collections::BTreeSet, sync::LazyLock};

use maud::{Markup, html};
use pulldown_cmark::{Event, HeadingLevel, Options, Parser, Tag, TagEnd, html::push_html};

use super::{book, parts::clipped, route::link};

/// Where the page is served: as in the manual, so that the `runbook_url` of a Prometheus alert works here, too.
pub(super) const PATH: &str = "/docs/alerts.md";

/// The section for probes that have none of their own.
const OTHER_ALERTS: &str = "other-alerts";

/// The sections on the alerts of hosts have titles that begin like this. The others are on Prometheus alerts.
const OF_HOSTS: &str = "Health alerts";

static RUNBOOKS: LazyLock<Runbooks> =
    LazyLock::new(|| Runbooks::of(include_str!("../../../docs/alerts.md"), book::is_installed()));

struct Runbooks {
    html: String,
    anchors: BTreeSet<String>,
}

impl Runbooks {
    /// Headings get the anchors that GitHub gives them. Links to other pages lead into the book, or become text. Each
    /// runbook begins with a link into the site, since whoever is paged arrives here first.
    fn of(markdown: &str, has_book: bool) -> Self {
        let events: Vec<_> = Parser::new_ext(markdown, Options::ENABLE_TABLES).collect();
        let (mut kept, mut anchors, mut is_link_dropped) = (Vec::new(), BTreeSet::new(), false);
        let mut section = String::new();
        let mut heading = String::new();
        for (place, event) in events.iter().enumerate() {
            match event {
                Event::Start(Tag::Heading { level, .. }) => {
                    heading = heading_text(&events[place..]);
                    if *level == HeadingLevel::H2 {
                        section.clone_from(&heading);
                    }
                    let anchor = anchor(&heading);
                    let id = Some(anchor.clone().into());
                    kept.push(Event::Start(Tag::Heading { level: *level, id, classes: Vec::new(), attrs: Vec::new() }));
                    anchors.insert(anchor);
                }
                Event::End(TagEnd::Heading(HeadingLevel::H3)) => {
                    kept.push(event.clone());
                    kept.push(Event::Html(way_into_site(&section, &heading).into_string().into()));
                }
                Event::Start(Tag::Link { link_type, dest_url, title, id }) if has_book && !dest_url.contains("://") => {
                    let dest_url = dest_url.replacen(".md", ".html", 1).into();
                    let link = Tag::Link { link_type: *link_type, dest_url, title: title.clone(), id: id.clone() };
                    kept.push(Event::Start(link));
                }
                Event::Start(Tag::Link { dest_url, .. }) if !dest_url.starts_with('#') => is_link_dropped = true,
                Event::End(TagEnd::Link) if is_link_dropped => is_link_dropped = false,
                other => kept.push(other.clone()),
            }
        }
        let mut html = String::new();
        push_html(&mut html, kept.into_iter());
        Self { html, anchors }
    }
}

/// Returns the link from the runbook of an alert to the hosts that it is about.
fn way_into_site(section: &str, alert: &str) -> Markup {
    if section.starts_with(OF_HOSTS) {
        html! { p { a.button href=(link("/hosts", &[("alert", alert)])) { "Show the hosts with this alert" } } }
    } else {
        html! { p { a.button href="/" { "Show what needs a person" } } }
    }
}

/// The text of the heading that these events begin with.
fn heading_text(events: &[Event<'_>]) -> String {
    let own = events.iter().take_while(|event| !matches!(event, Event::End(TagEnd::Heading(_))));
    own.filter_map(|event| if let Event::Text(text) | Event::Code(text) = event { Some(&**text) } else { None })
        .collect()
}

fn anchor(heading: &str) -> String {
    let kept = heading.chars().filter(|letter| letter.is_alphanumeric() || [' ', '-', '_'].contains(letter));
    kept.collect::<String>().to_lowercase().replace(' ', "-")
}

/// The content of the page.
pub(super) fn html() -> &'static str {
    &RUNBOOKS.html
}

/// The address of the runbook of a probe or a Prometheus alert.
pub(super) fn runbook_url(alert: &str) -> String {
    format!("{PATH}#{}", RUNBOOKS.anchors.get(&anchor(alert)).map_or(OTHER_ALERTS, String::as_str))
}

/// An alert's name, linked to its runbook.
pub(super) fn runbook_link(alert: &str) -> Markup {
    html! { a href=(runbook_url(alert)) title="Runbook" { (clipped(alert, 64)) } }
}

/// The same link without the name.
pub(super) fn runbook(alert: &str) -> Markup {
    html! { a href=(runbook_url(alert)) { "Runbook" } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headings_get_anchors_and_only_links_within_the_page_stay() {
        let page = Runbooks::of("## Other `alerts`\n\n[here](#other-alerts), [there](install.md)", false);
        let expected = "<h2 id=\"other-alerts\">Other <code>alerts</code></h2>\n<p><a href=\"#other-alerts\">here</a>, there</p>\n";
        assert_eq!(page.html, expected);
    }

    #[test]
    fn links_to_other_pages_lead_into_the_book() {
        let page = Runbooks::of("[here](#a), [there](install.md#b)", true);
        assert_eq!(page.html, "<p><a href=\"#a\">here</a>, <a href=\"install.html#b\">there</a></p>\n");
    }

    #[test]
    fn a_runbook_leads_to_the_hosts_with_its_alert() {
        assert!(html().contains("<h3 id=\"leak\">Leak</h3>\n<p><a class=\"button\" href=\"/hosts?alert=Leak\">"));
        assert!(html().contains("<h3 id=\"hostsleak\">HostsLeak</h3>\n<p><a class=\"button\" href=\"/\">"));
    }

    #[test]
    fn a_probe_without_a_runbook_leads_to_the_general_one() {
        assert_eq!(runbook_url("BgpPeeringTor"), "/docs/alerts.md#bgppeeringtor");
        assert_eq!(runbook_url("\"><Mine>"), "/docs/alerts.md#other-alerts");
        assert!(RUNBOOKS.anchors.contains(OTHER_ALERTS));
    }
}
