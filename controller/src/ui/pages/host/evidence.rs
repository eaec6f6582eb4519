//! What a host's last measured boot has shown, and its last validation.

use maud::{Markup, html};
use proto::{
    hardware::TestResult,
    site::{HostAttestation, MeasuredProgram, ValidationRun},
};
use types::Timestamp;

use crate::ui::parts::{ROWS, ago, badge, clipped, seconds, table};

pub(super) fn boot(host: &str, boot: &HostAttestation, now: Timestamp) -> Markup {
    let unknown = boot.programs.iter().filter(|program| !program.approved).take(ROWS);
    html! {
        section id="measured-boot" {
            h2 { "Measured boot" }
            p {
                (badge(if boot.verdict == "trusted" { "good" } else { "bad" }, &boot.verdict.replace('_', " ")))
                " " (ago(&boot.at, now)) @if boot.has_ended { ", of a boot that has ended" }
                @if !boot.fault.is_empty() { ": " (clipped(&boot.fault, 500)) }
                @else if !boot.bundle.is_empty() { ", by the bundle " code { (boot.bundle) } }
            }
            @if boot.verdict == "pending_bundle" {
                (table(&["Program without approval", "PCR", "Digest"], unknown.map(program), ""))
                p { "Hosts with this firmware: " (boot.equal_hosts) ". Its bundle: " code { "sitectl host bundle " (host) } }
            }
        }
    }
}

fn program(program: &MeasuredProgram) -> Markup {
    html! {
        td.text { (program.origin) @if program.from_disk { " " (badge("bad", "from a disk")) } }
        td { (program.pcr) }
        td { code { (clipped(&program.digest, 16)) } }
    }
}

pub(super) fn validation(host: &str, run: &ValidationRun, now: Timestamp) -> Markup {
    html! {
        section id="validation" {
            h2 { "Last validation" }
            p {
                (outcome(&run.outcome)) " " (ago(&run.started_at, now)) ", for " (run.context)
                @if !run.running.is_empty() { ". Now: " code { (run.running) } }
            }
            (table(&["Test", "Part", "Outcome", "Time", "Detail"], run.results.iter().take(ROWS).map(result), ""))
            p { "All runs: " code { "sitectl host validations " (host) } }
        }
    }
}

fn outcome(outcome: &str) -> Markup {
    badge(
        match outcome {
            "passed" => "good",
            "failed" | "error" => "bad",
            _ => "used",
        },
        outcome,
    )
}

fn result(result: &TestResult) -> Markup {
    html! {
        td { (result.test) }
        td { code { (result.part) } }
        td { (outcome(&result.outcome)) }
        td { (seconds(result.seconds.into())) }
        td.text { (fleet::validation::detail(result)) }
    }
}
