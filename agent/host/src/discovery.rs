//! The image on the admin network: reports the boot, and carries out the controller's tasks.

use std::fs;

use proto::{
    forge::{
        self,
        forge_agent_control_response::Action,
        machine_cleanup_info::{CleanupResult, CleanupStepResult},
    },
    hardware::WipeReport,
};
use types::MachineId;

use crate::{
    controller::{Call, Controller, POLL_SECS, RETRY_SECS, describe, is_denied, is_distrusted, is_final},
    disks, inventory,
    machine::{Machine, RUN, shortened},
    pci, validation, wipe,
};

/// After so many denied polls since the last answer, the host restarts to get a new token.
const MAX_DENIED_POLLS: u64 = 20;
const MAX_ERROR_BYTES: usize = 1000;

/// Works until the controller no longer accepts this image's certificate.
pub(crate) async fn serve(machine: &Machine, controller: &mut impl Controller, id: &MachineId) {
    let mut session = Session { machine, controller, id, reported_disks: Vec::new() };
    session.announce().await;
    let (mut idle_polls, mut denied_polls) = (0, 0);
    while denied_polls < MAX_DENIED_POLLS {
        match session.controller.call(Call::Task).await {
            Ok(task) => {
                denied_polls = 0;
                idle_polls = if session.carry_out(task).await { 0 } else { idle_polls + 1 };
                session.controller.pause((1 + idle_polls / 4).min(POLL_SECS)).await;
            }
            Err(status) => {
                machine.log(format_args!("cannot get a task: {}", describe(&status)));
                // A refusal by TLS can also look like a broken connection, so those do not reset the count.
                denied_polls += u64::from(is_denied(&status) || is_distrusted(&status));
                session.controller.pause(if is_final(&status) { POLL_SECS } else { RETRY_SECS }).await;
            }
        }
    }
    machine.log("restarting to get a new certificate");
}

struct Session<'a, C> {
    machine: &'a Machine,
    controller: &'a mut C,
    id: &'a MachineId,
    /// The fingerprint of the disks in the last inventory.
    reported_disks: Vec<String>,
}

impl<C: Controller> Session<'_, C> {
    /// Reports the hardware, and the boot unless an earlier process has.
    async fn announce(&mut self) {
        self.send_inventory().await;
        let marker = self.machine.path(RUN).join("boot-reported");
        if !marker.exists() && self.deliver(&Call::Booted).await {
            self.machine.log("reported the boot");
            if let Err(error) = fs::write(marker, "") {
                self.machine.log(format_args!("cannot record that the boot is reported: {error}"));
            }
        }
    }

    /// Returns whether a task was completed.
    async fn carry_out(&mut self, task: Option<Action>) -> bool {
        match task {
            Some(Action::Discovery(_)) => self.send_inventory().await && self.deliver(&Call::Discovered).await,
            Some(Action::Reset(_)) => {
                self.send_inventory().await;
                let report = Call::Cleaned(Box::new(self.clean().await));
                self.deliver(&report).await
            }
            Some(Action::MachineValidation(run)) => {
                let faults = validation::faults(self.machine);
                self.machine.log(format_args!("validation found {} faults", faults.len()));
                self.deliver(&Call::Validated(forge::MachineValidationCompletedRequest {
                    machine_id: Some(self.id.into()),
                    machine_validation_error: (!faults.is_empty())
                        .then(|| shortened(&faults.join("; "), MAX_ERROR_BYTES)),
                    validation_id: run.validation_id,
                }))
                .await
            }
            Some(Action::Measure(_)) => {
                self.deliver(&Call::Error("this discovery image cannot do measured boot".to_owned())).await;
                self.controller.pause(POLL_SECS).await;
                false
            }
            _ => {
                if disks::fingerprint(self.machine) != self.reported_disks {
                    self.send_inventory().await;
                }
                false
            }
        }
    }

    async fn send_inventory(&mut self) -> bool {
        disks::settle(self.machine);
        self.reported_disks = disks::fingerprint(self.machine);
        self.deliver(&Call::Inventory(Box::new(forge::MachineDiscoveryInfo {
            machine_id: Some(self.id.into()),
            discovery_data: Some(forge::machine_discovery_info::DiscoveryData::Info(inventory::collect(self.machine))),
            ..Default::default()
        })))
        .await
    }

    /// Wipes all disks.
    async fn clean(&mut self) -> forge::MachineCleanupInfo {
        let machine = self.machine;
        let wiped = self.controller.await_wipe(|| wipe::all(machine)).await;
        let hidden = pci::storage_without_driver(machine);
        let failed =
            !hidden.is_empty() || wiped.as_ref().is_none_or(|disks| disks.iter().any(|disk| !disk.error.is_empty()));
        forge::MachineCleanupInfo {
            machine_id: Some(self.id.into()),
            hdd: (!hidden.is_empty()).then(|| CleanupStepResult {
                result: CleanupResult::Error.into(),
                message: shortened(&hidden.join("; "), MAX_ERROR_BYTES),
            }),
            result: i32::from(if failed { CleanupResult::Error } else { CleanupResult::Ok }),
            wipe: wiped.map(|disks| WipeReport { disks }),
            ..Default::default()
        }
    }

    /// Repeats a report until the controller has judged it; returns whether it was accepted.
    async fn deliver(&mut self, report: &Call) -> bool {
        loop {
            let Err(status) = self.controller.call(report.clone()).await else { return true };
            self.machine.log(format_args!("a report has failed: {}", describe(&status)));
            self.controller.pause(RETRY_SECS).await;
            if is_final(&status) {
                return false;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use proto::forge::forge_agent_control_response as task;
    use tonic::Status;

    use super::*;
    use crate::{
        blocking::finish,
        controller::Answer,
        fake::{Host, ID, fails},
    };

    /// Gives out its tasks, and then denies all polls.
    #[derive(Default)]
    struct Scripted {
        tasks: VecDeque<Result<Action, Status>>,
        /// The responses to the first results of a cleaning.
        refusals: Vec<Status>,
        accepted: Vec<Call>,
    }

    impl Controller for Scripted {
        async fn call(&mut self, call: Call) -> Answer {
            if matches!(call, Call::Task) {
                return self.tasks.pop_front().unwrap_or_else(|| Err(Status::permission_denied("revoked"))).map(Some);
            }
            if matches!(call, Call::Cleaned(_))
                && let Some(status) = self.refusals.pop()
            {
                return Err(status);
            }
            self.accepted.push(call);
            Ok(None)
        }

        async fn pause(&mut self, _: u64) {}
    }

    /// The kinds of the accepted reports, and the reports.
    fn served(host: &Host, tasks: Vec<Result<Action, Status>>, refusals: Vec<Status>) -> (String, Vec<Call>) {
        let mut controller = Scripted { tasks: tasks.into(), refusals, ..Default::default() };
        finish(serve(&host.machine(|_| fails(1, "unsupported")), &mut controller, &ID.parse().unwrap()));
        let kind = |report: &Call| format!("{report:?}").split('(').next().unwrap().to_owned();
        (controller.accepted.iter().map(kind).collect::<Vec<_>>().join(" "), controller.accepted)
    }

    fn host() -> Host {
        let host = Host::new();
        host.scsi("sda", "S1");
        host
    }

    #[test]
    fn only_an_order_wipes_and_a_boot_is_reported_once() {
        let host = host();
        let tasks = vec![
            Err(Status::unavailable("down")),
            Ok(Action::Noop(task::Noop {})),
            Ok(Action::Retry(task::Retry {})),
            Ok(Action::Discovery(task::Discovery {})),
            Ok(Action::Measure(task::Measure {})),
        ];
        assert_eq!(served(&host, tasks, vec![]).0, "Inventory Booted Inventory Discovered Error");
        assert!(host.has_old_data("sda"));
        assert_eq!(served(&host, vec![], vec![]).0, "Inventory");
    }

    #[test]
    fn the_result_of_a_wipe_outlasts_a_controller_that_is_down() {
        let host = host();
        let refusals = vec![Status::unavailable("down"), Status::unknown("connection reset"), Status::internal("disk")];
        let (kinds, reports) = served(&host, vec![Ok(Action::Reset(task::Reset::default()))], refusals);
        assert_eq!(kinds, "Inventory Booted Inventory Cleaned");
        let Some(Call::Cleaned(cleaned)) = reports.last() else { panic!() };
        assert_eq!(cleaned.result(), CleanupResult::Ok);
        assert_eq!(cleaned.wipe.as_ref().unwrap().disks[0].disk.as_ref().unwrap().serial, "S1");
        assert_eq!(host.ran("sg_sanitize --quick --crypto").len(), 1);
        assert!(!host.has_old_data("sda"));
    }

    #[test]
    fn an_image_that_tls_refuses_restarts_and_one_without_a_controller_waits() {
        for (error, waits) in [("received fatal alert: UnknownCA", false), ("connection refused", true)] {
            let failures = (0..40).map(|poll| Err(Status::unknown(if poll % 2 == 0 { error } else { "broken pipe" })));
            let tasks = failures.chain([Ok(Action::Discovery(task::Discovery {}))]).collect();
            assert_eq!(served(&host(), tasks, vec![]).0.contains("Discovered"), waits, "{error}");
        }
    }

    #[test]
    fn a_result_that_nobody_waits_for_is_dropped() {
        let refusals = vec![Status::failed_precondition("that order has ended")];
        assert_eq!(
            served(&host(), vec![Ok(Action::Reset(task::Reset::default()))], refusals).0,
            "Inventory Booted Inventory"
        );
    }

    #[test]
    fn a_storage_controller_without_a_driver_fails_the_cleaning() {
        let host = host();
        host.pci("0000:18:00.0", "0x010400", "0x1000", "0x10e2");
        let (_, reports) = served(&host, vec![Ok(Action::Reset(task::Reset::default()))], vec![]);
        let Some(Call::Cleaned(cleaned)) = reports.last() else { panic!() };
        assert_eq!(cleaned.result(), CleanupResult::Error);
        assert!(cleaned.hdd.as_ref().unwrap().message.contains("0000:18:00.0"));
    }
}
