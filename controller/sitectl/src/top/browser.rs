//! The screens of `sitectl top`, and the way between them: the overview, the hosts of one of its rows, one host. Pure.

use std::time::SystemTime;

use proto::site::{HostDetail, HostSummary};

use super::{
    keys::Motion,
    overview::{COLUMNS, Overview, Target, overview},
};
use crate::{
    failure::Failure,
    host::{host_lines, show},
    terminal::Tone,
};

/// Columns before each line, for the mark of the selected row.
const MARGIN: u16 = 2;

type Lines = Vec<(Tone, String)>;

/// What the controller has told.
pub(super) struct Site {
    /// In the order of lists.
    pub(super) hosts: Vec<HostSummary>,
    pub(super) pause: String,
    pub(super) detail: Option<Detail>,
}

/// The last answer about an opened host.
pub(super) struct Detail {
    pub(super) id: String,
    pub(super) host: Result<HostDetail, Failure>,
}

/// A screen, and the position in it.
#[derive(Default)]
struct Place {
    /// `None` for the overview.
    target: Option<Target>,
    /// The rows that can be opened, as they were last drawn.
    rows: Vec<Target>,
    /// The selected row, or the first line that is shown of a host.
    cursor: usize,
    /// The greatest value of the cursor.
    last: usize,
    /// Rows on one screen.
    page: usize,
}

#[derive(Default)]
pub(super) struct Browser {
    place: Place,
    /// The screens that lead here.
    parents: Vec<Place>,
}

impl Browser {
    pub(super) fn is_at_overview(&self) -> bool {
        self.place.target.is_none()
    }

    /// The machine id of the host that is shown.
    pub(super) fn opened_host(&self) -> Option<&str> {
        match &self.place.target {
            Some(Target::Host(id)) => Some(id),
            _ => None,
        }
    }

    pub(super) fn move_by(&mut self, motion: Motion) {
        let Place { cursor, last, page, .. } = self.place;
        let wanted = match motion {
            Motion::Up => cursor.saturating_sub(1),
            Motion::Down => cursor + 1,
            Motion::PageUp => cursor.saturating_sub(page),
            Motion::PageDown => cursor + page,
            Motion::First => 0,
            Motion::Last => last,
        };
        self.place.cursor = wanted.min(last);
    }

    /// Opens the selected row. A row of one host leads straight to it.
    pub(super) fn open(&mut self, site: &Site) {
        let Some(row) = self.place.rows.get(self.place.cursor) else { return };
        let members: Vec<_> = site.hosts.iter().filter(|host| row.includes(host)).take(2).collect();
        let target = if let [only] = members[..] { Target::host(only) } else { row.clone() };
        let opened = Place { target: Some(target), ..Place::default() };
        self.parents.push(std::mem::replace(&mut self.place, opened));
    }

    pub(super) fn back(&mut self) {
        if let Some(parent) = self.parents.pop() {
            self.place = parent;
        }
    }

    /// The whole screen, with the keys in its last line.
    pub(super) fn screen(&mut self, site: &Site, width: u16, height: u16, now: SystemTime) -> Lines {
        let (width, height) = (width.saturating_sub(MARGIN), height.saturating_sub(1));
        let place = &mut self.place;
        let ((mut lines, selected), keys) = match place.target.clone() {
            None => (place.overview(site, width, height, now), "j/k move  Enter open  q quit"),
            Some(Target::Host(id)) => ((place.host(site, &id, width, height), None), "j/k scroll  Esc back  q quit"),
            Some(group) => (place.list(site, &group, width, height, now), "j/k move  Enter open  Esc back  q quit"),
        };
        lines.resize(height.into(), (Tone::Plain, String::new()));
        lines.push((Tone::Heading, keys.to_owned()));
        let mark = |(index, (tone, text)): (usize, (Tone, String))| match selected == Some(index) {
            true => (Tone::Selected, format!("> {text}")),
            false => (tone, format!("  {text}")),
        };
        lines.into_iter().enumerate().map(mark).collect()
    }
}

impl Place {
    /// The selection stays on its host or group when rows change places.
    fn set_rows(&mut self, rows: Vec<Target>, page: usize) {
        let moved = self.rows.get(self.cursor).and_then(|selected| rows.iter().position(|row| row == selected));
        self.last = rows.len().saturating_sub(1);
        self.cursor = moved.unwrap_or(self.cursor).min(self.last);
        (self.rows, self.page) = (rows, page.max(1));
    }

    /// The lines, and the index of the selected one.
    fn overview(&mut self, site: &Site, width: u16, height: u16, now: SystemTime) -> (Lines, Option<usize>) {
        let Overview { lines, targets } = overview(&site.hosts, &site.pause, Some(width), height, now);
        let (indexes, rows): (Vec<usize>, Vec<Target>) = targets.into_iter().unzip();
        self.set_rows(rows, height.into());
        (lines, indexes.get(self.cursor).copied())
    }

    /// The same for the page of a group's hosts that has the selected one.
    fn list(
        &mut self,
        site: &Site,
        group: &Target,
        width: u16,
        height: u16,
        now: SystemTime,
    ) -> (Lines, Option<usize>) {
        const HEADINGS: usize = 2;
        let hosts: Vec<_> = site.hosts.iter().filter(|host| group.includes(host)).collect();
        let rows = hosts.iter().map(|host| Target::host(host)).collect();
        self.set_rows(rows, usize::from(height).saturating_sub(HEADINGS));
        let title = match group {
            Target::Attention(group) => &group.reason,
            Target::State(name) | Target::Host(name) => name,
        };
        let Some(shown) = hosts.chunks(self.page).nth(self.cursor / self.page) else {
            return (vec![(Tone::Heading, format!("No hosts any more: {}", types::one_line(title)))], None);
        };
        let title = format!("Host {} of {}: {}", self.cursor + 1, hosts.len(), types::one_line(title));
        let mut lines = vec![(Tone::Heading, title)];
        lines.extend(host_lines(shown, &COLUMNS, Some(width), now));
        (lines, Some(HEADINGS + self.cursor % self.page))
    }

    /// What `sitectl host show` prints, from the cursor on.
    fn host(&mut self, site: &Site, id: &str, width: u16, height: u16) -> Lines {
        let (tone, text) = match site.detail.as_ref().filter(|detail| detail.id == id).map(|detail| &detail.host) {
            Some(Ok(host)) => (Tone::Plain, show(host)),
            Some(Err(failure)) => (Tone::Trouble, failure.to_string()),
            None => (Tone::Plain, "Loading…".to_owned()),
        };
        let lines: Vec<_> = text.lines().flat_map(|line| wrapped(line, width)).collect();
        self.page = usize::from(height).max(1);
        self.last = lines.len().saturating_sub(self.page);
        self.cursor = self.cursor.min(self.last);
        lines.into_iter().skip(self.cursor).map(|line| (tone, line)).collect()
    }
}

fn wrapped(line: &str, width: u16) -> Vec<String> {
    let letters: Vec<char> = line.chars().collect();
    if letters.is_empty() {
        return vec![String::new()];
    }
    letters.chunks(usize::from(width).max(1)).map(|part| part.iter().collect()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ready(numbers: impl Iterator<Item = usize>) -> Site {
        let host = |n| HostSummary {
            name: format!("host-{n}"),
            machine_id: format!("id-{n}"),
            state: "Ready".into(),
            ..Default::default()
        };
        Site { hosts: numbers.map(host).collect(), pause: String::new(), detail: None }
    }

    fn selected(browser: &mut Browser, site: &Site) -> String {
        let lines = browser.screen(site, 80, 23, SystemTime::now());
        let (_, line) = lines.iter().find(|(tone, _)| *tone == Tone::Selected).unwrap();
        line.split_whitespace().nth(1).unwrap().to_owned()
    }

    #[test]
    fn top_pages_through_a_group_and_keeps_the_selection_on_its_host() {
        let (mut browser, site) = (Browser::default(), ready(1..=50));
        assert_eq!(selected(&mut browser, &site), "50");
        browser.open(&site);
        assert_eq!(selected(&mut browser, &site), "host-1");
        for (motion, name) in [
            (Motion::Up, "host-1"),
            (Motion::Last, "host-50"),
            (Motion::Down, "host-50"),
            (Motion::PageUp, "host-30"),
            (Motion::First, "host-1"),
            (Motion::PageDown, "host-21"),
        ] {
            browser.move_by(motion);
            assert_eq!(selected(&mut browser, &site), name, "{motion:?}");
        }
        let fewer = ready(10..=50);
        assert_eq!(selected(&mut browser, &fewer), "host-21");
        browser.open(&fewer);
        assert_eq!(browser.opened_host(), Some("id-21"));
        browser.back();
        assert_eq!(selected(&mut browser, &fewer), "host-21");
    }

    #[test]
    fn top_fills_a_terminal_of_any_size_exactly() {
        for (width, height, hosts) in [(0, 1, 3), (1, 2, 3), (20, 3, 3), (200, 60, 3), (80, 24, 0)] {
            let (mut browser, site) = (Browser::default(), ready(1..=hosts));
            for _ in 0..3 {
                assert_eq!(browser.screen(&site, width, height, SystemTime::now()).len(), usize::from(height));
                browser.open(&site);
            }
        }
    }
}
