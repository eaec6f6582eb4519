//! Checks of HBN: container, services, NVUE's REST interface, DHCP server, interfaces, the host's privilege level.
//! Pure.

use super::{
    findings::{Findings, Severity},
    probe::Probe,
};
use crate::{
    hbn::CommandResult,
    parse::{containers, privilege_level, running, supervisorctl},
};

/// Looks for the running container. One that is being restarted does not count.
pub(super) fn judge_container(result: &CommandResult, name: &str, findings: &mut Findings) {
    let listed = text_of(result, |_| false).and_then(|text| containers(text).map_err(|fault| fault.to_string()));
    match listed {
        Ok(all) if running(&all, name).is_some() => findings.success(Probe::ContainerExists, None),
        Ok(_) => findings
            .hbn_unreachable(Probe::ContainerExists, format!("No container {name} runs, so the agent waits for HBN")),
        Err(why) => {
            findings.hbn_unreachable(Probe::ContainerExists, format!("Containers cannot be listed: {why}"));
        }
    }
}

/// Whether NVUE's REST interface answers.
pub(super) fn judge_nvue(answers: Result<(), String>, findings: &mut Findings) {
    match answers {
        Ok(()) => findings.success(Probe::NvueApiRunning, None),
        Err(why) => findings.hbn_unreachable(Probe::NvueApiRunning, why),
    }
}

/// This service forwards no packet, and HBN restarts it on all DPUs at the same time each day (NICo's issue 6436).
const LOG_SERVICE: &str = "rsyslog";

/// Checks each service that must run, and returns false if HBN may be unable to forward packets. The exit status of
/// `supervisorctl` says only that some program does not run.
pub(super) fn judge_services(result: &CommandResult, required: &[String], findings: &mut Findings) -> bool {
    let listed = text_of(result, |output| !output.is_empty());
    let programs = listed.and_then(|text| supervisorctl(text).map_err(|fault| fault.to_string()));
    let programs = match programs {
        Ok(programs) => programs,
        Err(why) => {
            findings.hbn_unreachable(Probe::SupervisorctlStatus, format!("The services cannot be listed: {why}"));
            return false;
        }
    };
    findings.success(Probe::SupervisorctlStatus, None);
    let mut forwards = true;
    for name in required {
        let program = programs.iter().find(|program| program.name == *name);
        match program.map_or("UNKNOWN", |program| program.state.as_str()) {
            "RUNNING" => findings.success(Probe::ServiceRunning, Some(name)),
            state => {
                let message = format!("Service {name} is not RUNNING, but {state}");
                let only_logs = name == LOG_SERVICE;
                let severity = if only_logs { Severity::Notice } else { Severity::Critical };
                findings.alert(Probe::ServiceRunning, Some(name), severity, message);
                forwards &= only_logs;
            }
        }
    }
    forwards
}

/// Whether the status command of the DHCP server succeeds.
pub(super) fn judge_dhcp(result: &CommandResult, findings: &mut Findings) {
    judge_dhcp_answer(text_of(result, |_| false).map(drop), findings);
}

pub(super) fn judge_dhcp_answer(answer: Result<(), String>, findings: &mut Findings) {
    match answer {
        Ok(()) => findings.success(Probe::DhcpServer, None),
        Err(why) => {
            findings.alert(Probe::DhcpServer, None, Severity::Critical, format!("The DHCP server does not run: {why}"))
        }
    }
}

/// Whether the check of the interfaces' configuration prints nothing, i.e. found no fault.
pub(super) fn judge_ifreload(result: &CommandResult, findings: &mut Findings) {
    let found = text_of(result, |_| false).and_then(|text| {
        let line = text.lines().find(|line| !line.trim().is_empty());
        line.map_or(Ok(()), |line| Err(line.trim().to_owned()))
    });
    match found {
        Ok(()) => findings.success(Probe::Ifreload, None),
        Err(why) => {
            let message = format!("The interfaces' configuration has faults: {why}");
            findings.alert(Probe::Ifreload, None, Severity::Critical, message);
        }
    }
}

/// Whether the host's privilege level is `RESTRICTED`.
pub(super) fn judge_privilege(result: &CommandResult, findings: &mut Findings) {
    let level = text_of(result, |_| false).and_then(|text| privilege_level(text).map_err(|fault| fault.to_string()));
    match level.as_deref() {
        Ok("RESTRICTED") => findings.success(Probe::RestrictedMode, None),
        Ok(level) => {
            let message = format!("The host's level is {level}, not RESTRICTED");
            findings.alert(Probe::RestrictedMode, None, Severity::Critical, message);
        }
        Err(why) => {
            let message = format!("The host's privilege level cannot be read: {why}");
            findings.alert(Probe::RestrictedMode, None, Severity::Critical, message);
        }
    }
}

/// Standard output of a command that succeeded, or whose failure is tolerated for this output.
fn text_of(result: &CommandResult, tolerates: fn(&str) -> bool) -> Result<&str, String> {
    match result {
        Err(fault) => Err(fault.to_string()),
        Ok(output) if output.success() || tolerates(output.stdout.trim()) => Ok(&output.stdout),
        Ok(output) => Err(output.ending()),
    }
}

#[cfg(test)]
pub(super) mod tests {
    use std::{os::unix::process::ExitStatusExt as _, process::ExitStatus};

    use super::*;
    use crate::hbn::CommandOutput;

    pub(in crate::health) fn printed(code: i32, stdout: &str) -> CommandResult {
        Ok(CommandOutput { status: ExitStatus::from_raw(code << 8), stdout: stdout.into(), stderr: String::new() })
    }

    fn fixture(name: &str) -> String {
        std::fs::read_to_string(format!("{}/../tests/fixtures/{name}", env!("CARGO_MANIFEST_DIR"))).unwrap()
    }

    fn alerts(findings: &Findings) -> Vec<(&str, Option<&str>)> {
        findings.report().alerts.iter().map(|alert| (alert.id.as_str(), alert.target.as_deref())).collect()
    }

    #[test]
    fn hbn_runs_only_with_its_own_container() {
        for (name, there) in [
            ("cases/crictl-restarting.json", false),
            ("cases/crictl-two-attempts.json", true),
            ("cases/crictl-none.json", false),
            ("cases/supervisorctl-refused.txt", false),
        ] {
            let mut findings = Findings::default();
            judge_container(&printed(0, &fixture(name)), "doca-hbn", &mut findings);
            assert_eq!(findings.is_healthy(), there, "{name}");
        }
    }

    #[test]
    fn services_are_judged_by_what_is_listed() {
        let required: Vec<String> = ["frr", "nl2doca", "rsyslog", "nobody"].map(String::from).to_vec();
        let mut findings = Findings::default();
        judge_services(&printed(3, &fixture("cases/supervisorctl-status.txt")), &required, &mut findings);
        let service = |name| ("ServiceRunning", Some(name));
        assert_eq!(alerts(&findings), [service("frr"), service("nl2doca"), service("nobody")]);
        assert!(
            findings.report().alerts.iter().any(|alert| alert.message == "Service nobody is not RUNNING, but UNKNOWN")
        );
        let mut findings = Findings::default();
        judge_services(&printed(3, &fixture("dpu/supervisorctl-status.txt")), &required[..3], &mut findings);
        assert!(findings.is_healthy());
        for silent in [printed(4, &fixture("cases/supervisorctl-refused.txt")), printed(1, "")] {
            let mut findings = Findings::default();
            judge_services(&silent, &required, &mut findings);
            assert_eq!(alerts(&findings), [("SupervisorctlStatus", None)]);
        }
    }

    #[test]
    fn a_log_rotation_holds_no_host_and_hides_no_other_probe() {
        let required = ["frr", "rsyslog"].map(String::from);
        for (status, holds_host) in
            [("frr RUNNING\nrsyslog STARTING\n", false), ("frr STARTING\nrsyslog RUNNING\n", true)]
        {
            let mut findings = Findings::default();
            assert_eq!(judge_services(&printed(3, status), &required, &mut findings), !holds_host);
            let [alert] = &findings.report().alerts[..] else { panic!("{status}") };
            assert_eq!(alert.classifications.is_empty(), !holds_host, "{status}");
        }
    }

    #[test]
    fn the_smaller_checks() {
        type Judge = fn(&CommandResult, &mut Findings);
        for (judge, result, healthy) in [
            (judge_dhcp as Judge, printed(0, ""), true),
            (judge_dhcp, printed(3, "inactive"), false),
            (judge_ifreload, printed(0, "\n"), true),
            (judge_ifreload, printed(0, "error: vlan14: no such bridge"), false),
            (judge_ifreload, printed(1, ""), false),
            (judge_privilege, printed(0, &fixture("dpu/mlxprivhost.txt")), true),
            (judge_privilege, printed(0, "level : PRIVILEGED"), false),
            (judge_privilege, printed(0, "nothing"), false),
        ] {
            let mut findings = Findings::default();
            judge(&result, &mut findings);
            assert_eq!(findings.is_healthy(), healthy, "{result:?}");
            assert!(findings.any());
        }
    }

    #[test]
    #[ignore = "needs SITE_TEST_FIXTURES"]
    fn needs_fixtures_services_and_privilege_of_a_real_dpu_are_healthy() {
        let required = ["frr", "nl2doca", "rsyslog"].map(String::from);
        let status = testbed::reference_fixture("commands/supervisorctl_status.txt");
        let mut findings = Findings::default();
        judge_services(&printed(3, &status), &required, &mut findings);
        assert!(findings.is_healthy());
        let mut findings = Findings::default();
        judge_privilege(&printed(0, &testbed::reference_fixture("commands/mlxprivhost_query.txt")), &mut findings);
        assert!(findings.is_healthy() && findings.any());
    }
}
