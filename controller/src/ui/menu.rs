//! The menu, which groups the pages by what an operator looks for. Pure.

use maud::{Markup, html};

use super::{book, runbooks};

struct Group {
    title: &'static str,
    entries: &'static [Entry],
}

struct Entry {
    path: &'static str,
    title: &'static str,
}

impl Entry {
    fn is_served(&self) -> bool {
        self.path != book::PATH || book::is_installed()
    }
}

const GROUPS: &[Group] = &[
    Group {
        title: "Overview",
        entries: &[
            Entry { path: "/fleet", title: "Fleet" },
            Entry { path: "/attention", title: "Attention" },
            Entry { path: "/held-hosts", title: "Held hosts" },
            Entry { path: "/events", title: "Events" },
        ],
    },
    Group {
        title: "Hardware",
        entries: &[
            Entry { path: "/hosts", title: "Hosts" },
            Entry { path: "/dpus", title: "DPUs" },
            Entry { path: "/racks", title: "Racks" },
            Entry { path: "/arrivals", title: "Arrivals" },
            Entry { path: "/firmware", title: "Firmware" },
        ],
    },
    Group {
        title: "Renting",
        entries: &[
            Entry { path: "/tenants", title: "Tenants" },
            Entry { path: "/instances", title: "Instances" },
            Entry { path: "/wipes", title: "Wipes" },
        ],
    },
    Group {
        title: "Network",
        entries: &[
            Entry { path: "/vpcs", title: "VPCs" },
            Entry { path: "/security-groups", title: "Security groups" },
            Entry { path: "/infiniband", title: "InfiniBand" },
            Entry { path: "/pools", title: "Pools" },
            Entry { path: "/leases", title: "DHCP leases" },
        ],
    },
    Group {
        title: "Changes",
        entries: &[
            Entry { path: "/rules", title: "Rules" },
            Entry { path: "/rollout", title: "Rollout" },
            Entry { path: "/work", title: "Work orders" },
        ],
    },
    Group {
        title: "Controller",
        entries: &[
            Entry { path: "/certificates", title: "Certificates" },
            Entry { path: "/drivers", title: "Drivers" },
            Entry { path: runbooks::PATH, title: "Runbooks" },
            Entry { path: book::PATH, title: "Manual" },
        ],
    },
];

/// Returns the menu of the page at `path`. A wide window always shows it. In a narrow one it is a popover, which the
/// browser opens without a script.
pub(super) fn html(path: &str) -> Markup {
    html! {
        button.menu type="button" popovertarget="menu" { "Menu" }
        nav id="menu" popover aria-label="Pages" {
            @for group in GROUPS {
                div role="group" aria-label=(group.title) {
                    strong aria-hidden="true" { (group.title) }
                    @for entry in group.entries.iter().filter(|entry| entry.is_served()) {
                        @let current = if path.starts_with(entry.path) { Some("page") } else { None };
                        a href=(entry.path) aria-current=[current] { (entry.title) }
                    }
                }
            }
        }
    }
}
