//! Draws small edits of a shipped template, such as a slip of the hand makes.

use fastrand::Rng;

use crate::world::fleet_files::{TemplateEdit, shipped_lines};

/// These templates decide what a DPU forwards. Those that shape the ports of most tenants are drawn more often.
const FILES: [&str; 7] = [ACL, ACL, BRIDGED, BRIDGED, BRIDGED, "nvue/base.nv.j2", "nvue/fnn.nv.j2"];
const ACL: &str = "nvue/acl.nv.j2";
const BRIDGED: &str = "nvue/etv.nv.j2";
/// The plan refuses most edits, so the operator has several tries.
const TRIES: usize = 10;
/// Either word of a pair can be mistaken for the other.
const OPPOSITES: [[&str; 2]; 5] =
    [["permit", "deny"], ["inbound", "outbound"], ["source-", "dest-"], ["= on", "= off"], ["% if not ", "% if "]];

/// Returns the edits of one template that an operator tries, one after the other.
pub(super) fn draw(rng: &mut Rng) -> Vec<TemplateEdit> {
    let file = FILES[rng.usize(..FILES.len())];
    let mut edits = Vec::new();
    // Most lines without a value or a condition tune BGP, of which the model knows little.
    for line in shipped_lines(file).into_iter().filter(|line| line.contains("{{") || line.starts_with("{% if")) {
        for becomes in slips(line) {
            edits.push(TemplateEdit { file: file.to_owned(), line: line.to_owned(), becomes });
        }
    }
    rng.shuffle(&mut edits);
    edits.truncate(TRIES);
    edits
}

/// Lists what a line can become.
fn slips(line: &str) -> Vec<String> {
    let mut slips = Vec::new();
    for [one, other] in OPPOSITES {
        if line.contains(one) {
            slips.push(line.replacen(one, other, 1));
        } else if line.contains(other) {
            slips.push(line.replacen(other, one, 1));
        }
    }
    if !line.starts_with("{%") {
        slips.push(String::new());
    }
    if let Some((start, value)) = line.strip_suffix("}}").and_then(|line| line.rsplit_once("{{")) {
        slips.extend(constants_for(value.trim()).iter().map(|constant| format!("{start}{constant}")));
    }
    slips
}

/// Lists what can be left in place of a value. Each has the value's type, as the model of NVUE checks no types.
fn constants_for(value: &str) -> &'static [&'static str] {
    match value.rsplit(['.', '_']).next() {
        Some("action") => &["deny", "permit"],
        Some("protocol") => &["tcp", "udp"],
        Some("vlan" | "vni" | "port" | "limit") => &["100"],
        Some("source" | "destination" | "route") => &["192.0.2.1/32"],
        _ => &[],
    }
}
