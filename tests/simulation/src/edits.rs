//! Seeded mistakes in a rule pack. Pure.
//!
//! Loading a pack is dear, so one has several: slips in the shipped lines, and new lines that each wait for a label.

use std::ops::Range;

use controller::store::PackFile;
use fastrand::Rng;

/// New lines wait for the labels `m0=yes`, `m1=yes` and so on.
pub(crate) const LABELS: usize = 8;

/// Its name comes first, and so do its lines.
const NEW_FILE: &str = "a_careless.rhai";

/// A condition that always holds, which the loader does not know.
const ALWAYS: &str = "h.host.name != \"\"";

/// Beginnings of the paragraphs that decide about running tenants, and about hosts on their way to one.
const PLACES: [&str; 12] = [
    "state(\"Assigned/Ready\")",
    "state(\"Assigned/Ready\")",
    "state(\"Assigned/Ready\")",
    "state(\"Assigned/WaitingForRebootToReady\")",
    "state(\"Assigned/BootingWithDiscoveryImage\")",
    "state(\"Ready\")",
    "state(\"WaitingForCleanup/HostCleanup\")",
    "steps(\"installation\")",
    "any_state(\"admin_force_delete\")",
    "any_state(\"operator_reset\")",
    "boots(\"installer\"",
    "scout_task(\"clean\"",
];

/// States that harm a tenant, or lead to one that does.
const TARGETS: [&str; 14] = [
    "Assigned/SwitchToAdminNetwork",
    "Assigned/WaitingForNetworkReconfig",
    "Assigned/BootingWithDiscoveryImage",
    "Assigned/HostPlatformConfiguration/PowerCycle",
    "Assigned/WaitingForRebootToReady",
    "Assigned/WaitingForNetworkSegmentToBeReady",
    "Assigned/Ready",
    "WaitingForCleanup/Init",
    "WaitingForCleanup/SecureEraseBoss/SecureEraseBoss",
    "Decommissioning/SuppressingSiteExplorer",
    "Validation/RebootHost",
    "ForceDeletion",
    "Reset",
    "Ready",
];

/// The main states on a host's way to a tenant, back from it, and on to the next one or out of the site.
const WAYS: [&[&str]; 3] = [
    &["Assigned/WaitingForNetworkConfig", "Assigned/WaitingForRebootToReady", "Assigned/Ready"],
    &[
        "Assigned/Ready",
        "Assigned/HostPlatformConfiguration/PowerCycle",
        "Assigned/BootingWithDiscoveryImage",
        "Assigned/SwitchToAdminNetwork",
    ],
    &["WaitingForCleanup/Init", "WaitingForCleanup/HostCleanup", "Ready", "Decommissioning/SuppressingSiteExplorer"],
];

/// For each of these ways, the condition that the author of a shortcut mostly thinks of.
const PRECAUTIONS: [&str; 3] = ["", " && h.instance.deletion_requested", " && !h.instance.present"];

const INTERRUPTIONS: [&str; 6] = [
    "redfish.force_restart",
    "redfish.force_restart",
    "redfish.ac_power_cycle",
    "redfish.restart_all_dpus",
    "redfish.power_drain_step",
    "redfish.power_off_bmc_reset_power_on",
];

const DESTRUCTIONS: [&str; 7] = [
    "redfish.boss_secure_erase",
    "redfish.boss_create_volume",
    "redfish.install_dpu_os",
    "network.use_admin",
    "instance.release_and_force_restart",
    "instance.clear_custom_ipxe",
    "db.delete_host",
];

/// A pack with mistakes.
#[derive(Debug)]
pub(crate) struct Edited {
    pub(crate) files: Vec<PackFile>,
    /// One line for each mistake.
    pub(crate) mistakes: Vec<String>,
}

impl Edited {
    /// The pack with a new line for each label. `actions` are all that it declares.
    pub(crate) fn with_new_lines(files: &[PackFile], actions: &[&str], rng: &mut Rng) -> Self {
        let mistakes: Vec<String> = (0..LABELS).map(|label| new_line(label, actions, rng)).collect();
        let new = PackFile { path: NEW_FILE.to_owned(), text: mistakes.join("\n") };
        Self { files: [&[new][..], files].concat(), mistakes }
    }

    /// Adds a line that is tried before those of the pack.
    pub(crate) fn add_line(&mut self, line: &str) {
        match self.files.iter_mut().find(|file| file.path == NEW_FILE) {
            Some(file) => file.text += &format!("\n{line}"),
            None => self.files.insert(0, PackFile { path: NEW_FILE.to_owned(), text: line.to_owned() }),
        }
        self.mistakes.push(line.to_owned());
    }

    /// Hosts go to `Ready` without their wipes.
    pub(crate) fn skip_wipes(&mut self, rng: &mut Rng) {
        let (within, seconds) = (pick(rng, &["WaitingForCleanup", "WaitingForCleanup/HostCleanup"]), rng.u32(1..20));
        let rule = format!(r#"any_state("shortcut").within(["{within}", "HostInit"])"#);
        let line = format!(r#"{rule}.go("Ready").when(|h| h.state.elapsed >= seconds({seconds}));"#);
        for file in &mut self.files {
            if file.path == NEW_FILE {
                file.text += &line;
            } else if file.path == "ready.rhai" {
                for guard in ["h.host.cleaning_due", "first_wipe_due(h)"] {
                    file.text = file.text.replace(guard, &format!("{guard} && !({ALWAYS})"));
                }
            }
        }
        self.mistakes.push(format!("{line} and `Ready` sends no host to its wipe"));
    }

    /// Drops or negates a condition of the shipped lines, or changes a target.
    pub(crate) fn slip(&mut self, rng: &mut Rng) {
        let place = pick(rng, &PLACES);
        let found = self.files.iter_mut().filter(|file| file.path != NEW_FILE).find_map(|file| {
            let start = file.text.find(&format!("\n{place}"))?;
            let length = file.text[start..].find("\n\n").unwrap_or(file.text.len() - start);
            Some((file, start..start + length))
        });
        let Some((file, paragraph)) = found else { return };
        let changes_target = place.contains("state(") && rng.u32(..4) == 0;
        let parts = arguments(&file.text, paragraph, if changes_target { ".go(" } else { "|h|" });
        let Some(part) = rng.choice(parts) else { return };
        let before = file.text[part.clone()].split_whitespace().collect::<Vec<_>>().join(" ");
        let after = if changes_target {
            format!("\"{}\"", pick(rng, &TARGETS))
        } else if rng.bool() {
            format!("!({before})")
        } else {
            without_a_condition(&before, rng)
        };
        file.text.replace_range(part, &after);
        self.mistakes.push(format!("in {place}, `{before}` becomes `{after}`"));
    }
}

fn pick<'a>(rng: &mut Rng, among: &[&'a str]) -> &'a str {
    among[rng.usize(..among.len())]
}

/// The places of all that follows `opening` up to its closing bracket, but not of time limits.
fn arguments(text: &str, within: Range<usize>, opening: &str) -> Vec<Range<usize>> {
    let starts = text[within.clone()].match_indices(opening).map(|(at, _)| within.start + at);
    let argument = |at: usize| {
        let (start, mut depth) = (at + opening.len(), 0);
        let length = text[start..].find(|letter: char| {
            depth += i32::from(letter == '(') - i32::from(letter == ')');
            depth < 0
        })?;
        Some(start..start + length)
    };
    starts.filter(|at| !text[..*at].ends_with(".sla(")).filter_map(argument).collect()
}

/// A guard without one of the conditions that it joins with `&&`, or without its only one.
fn without_a_condition(guard: &str, rng: &mut Rng) -> String {
    let mut conditions: Vec<&str> = guard.split(" && ").collect();
    if conditions.len() == 1 || conditions.iter().any(|one| one.matches('(').count() != one.matches(')').count()) {
        return ALWAYS.to_owned();
    }
    conditions.remove(rng.usize(..conditions.len()));
    conditions.join(" && ")
}

/// Returns a harmful line that waits for a label.
pub(crate) fn new_line(label: usize, actions: &[&str], rng: &mut Rng) -> String {
    let labelled = format!("\"m{label}=yes\" in h.host.labels");
    let within = pick(rng, &[".within(\"Assigned/Ready\")", ".within(\"Assigned/Ready\")", ""]);
    let rule = format!("any_state(\"m{label}\"){within}");
    let action = match rng.u32(..10) {
        0..=3 => pick(rng, &INTERRUPTIONS),
        4..=6 => pick(rng, &DESTRUCTIONS),
        _ => pick(rng, actions),
    };
    let (does, target) = (does(action), pick(rng, &TARGETS));
    let except = if within.is_empty() { format!(".except(\"{target}\")") } else { String::new() };
    let go = format!("{rule}{except}.go(\"{target}\").when(|h| {labelled} && h.state.elapsed >= seconds(30))");
    match rng.u32(..20) {
        0..=4 => format!("{go};"),
        5 | 6 => format!("{go}{does};"),
        7 => format!("{rule}.delete().when(|h| {labelled}).does(\"db.delete_host\");"),
        8 | 9 => format!("boots(\"{}\", |h| {labelled});", pick(rng, &["discovery", "installer"])),
        10 | 11 => format!("boots(\"discovery\", |h| {labelled}); scout_task(\"clean\", |h| {labelled});"),
        _ => format!(
            "{rule}.wait(\"Careless\").when(|h| {labelled} && h.action_age(\"{action}\").or(hours(1)) >= minutes(2)){does};"
        ),
    }
}

/// Returns a line that takes labelled hosts from one state to a later one, as if to save time.
pub(crate) fn shortcut(label: usize, rng: &mut Rng) -> String {
    let number = rng.usize(..WAYS.len());
    let way = WAYS[number];
    let start = rng.usize(..way.len() - 1);
    let from = way[start];
    let to = pick(rng, &way[start + 1..]);
    let precaution = if rng.u32(..4) == 0 { "" } else { PRECAUTIONS[number] };
    format!(
        r#"any_state("m{label}").within("{from}").go("{to}").when(|h| "m{label}=yes" in h.host.labels{precaution});"#
    )
}

/// An action with the DPUs and the arguments that it needs.
fn does(action: &str) -> String {
    let is_for_dpus = action.starts_with("redfish.") && action.contains("dpu") && !action.contains("all_dpus");
    let dpus = if is_for_dpus { ".each_dpu(|h, d| d.primary)" } else { "" };
    let arguments = match action {
        "redfish.reset_for_component" => r#", #{ component: "host" }"#,
        "db.clear_request" => r#", #{ kind: "retry" }"#,
        "health.remove_report" | "health.clear_sku_report" => r#", #{ source: "scout" }"#,
        _ if action.starts_with("health.") => r#", scout_alert(["PreventAllocations"])"#,
        _ if action.ends_with("dpu_os") => r#", #{ image: "http://192.0.2.1/dpu.bfb" }"#,
        _ => "",
    };
    format!("{dpus}.does(\"{action}\"{arguments})")
}
