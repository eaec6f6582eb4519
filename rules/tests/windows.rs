//! Maintenance windows: the site's time of day, and the timer that wakes a host at a window's edge.

use rules::{Decision, Site};

use crate::small::{host, load, outcome};

const HOUR: u64 = 3_600;
/// Saturday, 2026-03-28 00:00 UTC. A day later, at 01:00 UTC, Europe's clocks are put forward.
const SATURDAY: u64 = 1_774_656_000;

#[test]
fn a_host_wakes_at_the_edges_of_a_window() {
    let offsets = vec![(0, 3_600), ((SATURDAY + 25 * HOUR) * 1_000_000, 7_200)];
    let oslo = Site { utc_offsets: offsets.into(), ..Site::default() };
    let night = "h.site.local_time >= hours(2) + minutes(30) && h.site.local_time < hours(4)";
    for (open, site, seconds, expected, timer) in [
        (night, &Site::default(), 2 * HOUR, "closed", 1_800),
        (night, &oslo, 2 * HOUR, "open", 3_600),
        (night, &oslo, 3 * HOUR - 1, "open", 1),
        // Until midnight, where the time jumps.
        (night, &oslo, 3 * HOUR, "closed", 20 * 3_600),
        // 02:30 does not exist on this day: 03:00 follows 01:59:59.
        (night, &oslo, 24 * HOUR, "closed", 3_600),
        (night, &oslo, 25 * HOUR, "open", 3_600),
        ("h.site.weekday == \"sunday\"", &oslo, 22 * HOUR, "closed", 3_600),
        ("h.site.weekday == \"sunday\"", &oslo, 23 * HOUR, "open", 2 * 3_600),
    ] {
        let rules = load(&format!(
            r#"initial("A"); state("A").no_sla().terminal().wait("open").when(|h| {open}).wait("closed");"#
        ));
        let mut host = host("A", 0);
        host.now = (SATURDAY + seconds) * 1_000_000 + 500;
        host.site = site.at(host.now);
        assert_eq!(outcome(&rules, &host), format!("wait: {expected}"), "{open} at {seconds}");
        let Decision::Wait(wait) = rules.decision(&host) else { unreachable!() };
        assert_eq!(wait.recheck_after, Some(timer), "{open} at {seconds}");
    }
}

#[test]
fn so_does_one_whose_discovery_image_has_a_window() {
    let rules = load(
        r#"initial("A"); state("A").no_sla().terminal().wait("idle");
        scout_task("validate", |h| h.site.local_time >= hours(2));"#,
    );
    let mut host = host("A", 0);
    host.now = (SATURDAY + HOUR) * 1_000_000;
    host.site = Site::default().at(host.now);
    assert!(matches!(rules.decision(&host), Decision::Wait(wait) if wait.recheck_after == Some(3_600)));
}
