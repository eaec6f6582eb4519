//! A whole pack states its release with `based_on`, and nothing is guessed from its other lines then.

use std::{fs, path::Path, process::Command};

use app::{
    ShippedPack, load_pack_files, read_pack_dir,
    rule_packs::{Baseline, prove_for_start},
};
use store::PackFile;

const CURRENT: &str = ShippedPack::CURRENT_RELEASE;

/// A lifecycle that has nothing in common with the shipped one, and that turns a tenant's host off.
const OWN_LIFECYCLE: &str = r#"initial("Ready");
action("network.use_tenant");
action("redfish.power_off");
action("redfish.force_restart");
state("Ready").no_sla()
    .go("Assigned/WaitingForRebootToReady").when(|h| h.instance.present && !h.host.cleaning_due)
        .does("network.use_tenant")
    .wait("Idle");
state("Assigned/WaitingForRebootToReady").no_sla().go("Assigned/Ready").does("redfish.force_restart");
state("Assigned/Ready").terminal().no_sla()
    .wait("Off").when(|h| "off=yes" in h.host.labels).does("redfish.power_off")
    .wait("Rented");
"#;

fn file(path: &str, text: &str) -> PackFile {
    PackFile { path: path.to_owned(), text: text.to_owned() }
}

fn line(release: &str) -> String {
    format!("based_on(\"{release}\");\n")
}

fn with_own_lifecycle(lines: &str) -> Vec<PackFile> {
    vec![file("a.rhai", OWN_LIFECYCLE), file("b.rhai", lines)]
}

/// Returns the rules of a release without their tests and their `based_on` line, and with these lines of a site.
fn copy_of(release: &str, lines: &str) -> Vec<PackFile> {
    let mut files = ShippedPack::of_release(release).unwrap().files();
    files.retain(|file| file.path.ends_with(".rhai") && file.path != "based_on.rhai");
    files.push(file("mine.rhai", lines));
    files
}

/// Runs `sitectl rules upgrade` in a pack's directory, and returns whether it has succeeded and what it has said.
fn upgrade(dir: &Path, options: &[&str]) -> (bool, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_sitectl"));
    let output = command.current_dir(dir).args(["rules", "upgrade", "."]).args(options).output().unwrap();
    (output.status.success(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

#[test]
fn a_line_that_is_wrong_is_one_fault_at_that_line() {
    for (lines, number, words) in [
        (line("9.0.0"), 1, "does not have the rules of release `9.0.0`"),
        (line(""), 1, "does not have the rules of release ``"),
        (line("0.4.0"), 1, "--from 0.4.0"),
        (line("0.6.0"), 1, "--from 0.6.0"),
        (line("e88c0f99"), 1, "cannot state its release"),
        ([CURRENT, "0.4.0"].map(line).concat(), 2, "states the pack's release already"),
        (line(CURRENT).repeat(2), 2, "states the pack's release already"),
        (format!("probe(\"A\"); {}", line(CURRENT)), 1, "on a line of its own"),
    ] {
        let error = load_pack_files(with_own_lifecycle(&lines)).unwrap_err();
        let places = Vec::from_iter(error.diagnostics.iter().map(|fault| (&*fault.place.file, fault.place.line)));
        assert_eq!(places, [("b.rhai", number)], "{lines}");
        assert!(error.to_string().contains(words), "{lines}: {error}");
    }
}

#[test]
fn only_a_pack_without_the_line_starts_with_its_harms() {
    let start = |lines: &str| {
        let rules = load_pack_files(with_own_lifecycle(lines)).unwrap();
        prove_for_start(&rules, Baseline::FirstStart, None, &[]).map_err(|error| error.to_string())
    };
    assert!(!start("").unwrap().is_empty());
    let refusal = start(&line(CURRENT)).unwrap_err();
    assert!(refusal.contains("an interlock would hold it"), "{refusal}");
}

#[test]
fn the_line_counts_more_than_all_lines_in_common() {
    let origin = |lines: &str| ShippedPack::origin_of(&copy_of("0.4.0", lines)).map(ShippedPack::release);
    assert_eq!(origin(""), Some(Some("e88c0f99")));
    assert_eq!(origin(&format!("// {}", line(CURRENT))), Some(Some("e88c0f99")));
    assert_eq!(origin(&line(CURRENT)), Some(None));
    assert_eq!(origin(&line("9.0.0")), None);
    assert_eq!(origin(&[CURRENT, "0.4.0"].map(line).concat()), None);
}

#[test]
fn an_upgrade_writes_the_line_or_corrects_it_where_it_is() {
    for (release, lines, path) in [
        ("0.6.0", String::new(), "based_on.rhai"),
        (CURRENT, String::new(), "based_on.rhai"),
        ("0.6.0", line("0.6.0"), "mine.rhai"),
    ] {
        let dir = testbed::test_dir();
        for file in copy_of(release, &lines) {
            fs::write(dir.path().join(file.path), file.text).unwrap();
        }
        let mut told = upgrade(dir.path(), &[]);
        if !lines.is_empty() {
            assert!(!told.0 && told.1.contains("name the release with --from (0.1.0, 0.2.0"), "{told:?}");
            told = upgrade(dir.path(), &["--from", release]);
        }
        assert!(told.0 && told.1.contains(&format!("+{}", line(CURRENT))), "{told:?}");
        let rules = load_pack_files(read_pack_dir(dir.path()).unwrap()).unwrap();
        assert_eq!(rules.based_on().map(|(release, place)| (release, &*place.file)), Some((CURRENT, path)));
        assert!(rules.enforces_reservations());
    }
}
