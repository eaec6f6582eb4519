//! The image on the admin network: reports the boot, and carries out the controller's tasks.

use std::{fs, time::Duration};

use proto::{
    forge::{
        self,
        forge_agent_control_response::Action,
        machine_cleanup_info::{CleanupResult, CleanupStepResult},
    },
    hardware::{DiskWipe, ImageStatus, TestOrder, TestResult, WipeOrder, WipeProgress, WipeReport},
    machine_discovery::DiscoveryInfo,
};
use tonic::Code;
use types::MachineId;

use crate::{
    controller::{Call, Controller, POLL_SECS, RETRY_SECS, describe, is_denied, is_distrusted, is_final},
    disks, firmware, inventory,
    machine::{Machine, RUN, shortened},
    measured_boot::attest,
    pci, supernics, tpm, validation,
    wipe::Wipes,
};

/// After so many denied polls since the last answer, the host restarts to get a new token.
const MAX_DENIED_POLLS: u64 = 20;
const MAX_ERROR_BYTES: usize = 1000;

/// Works until the controller no longer accepts this image's certificate.
pub(crate) async fn serve(machine: &Machine, controller: &mut impl Controller, id: &MachineId) {
    let mut session =
        Session { machine, controller, id, reported_disks: Vec::new(), reported: None, status_failure: None };
    session.announce().await;
    attest(machine, session.controller, id).await;
    let (mut idle_polls, mut denied_polls) = (0, 0);
    while denied_polls < MAX_DENIED_POLLS {
        match session.controller.call(Call::Task).await {
            Ok(task) => {
                denied_polls = 0;
                idle_polls = if session.carry_out(task).await { 0 } else { idle_polls + 1 };
                session.send_status(Vec::new()).await;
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
    /// The last inventory, if the controller has accepted it.
    reported: Option<DiscoveryInfo>,
    /// Why the last status has failed.
    status_failure: Option<Code>,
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
            Some(Action::Reset(reset)) => {
                self.send_inventory().await;
                let report = Call::Cleaned(Box::new(self.clean(reset.order.unwrap_or_default()).await));
                // A wipe can change sizes and sector sizes.
                let inventory = self.take_inventory();
                if self.reported.as_ref() != Some(&inventory) {
                    self.report(inventory).await;
                }
                self.send_status(Vec::new()).await;
                self.deliver(&report).await
            }
            Some(Action::MachineValidation(run)) => self.validate(run).await,
            Some(Action::SuperNics(order)) => self.change_locks(order.id).await,
            Some(Action::Measure(_)) if attest(self.machine, self.controller, self.id).await => true,
            Some(Action::Measure(_)) => {
                self.deliver(&Call::Error("the controller takes no evidence of this boot".to_owned())).await;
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

    /// Names the SuperNICs, gets their keys, uses them, and reports what the cards show.
    async fn change_locks(&mut self, order: String) -> bool {
        let cards = supernics::cards(self.machine);
        let report = forge::SuperNicReport { machine_id: Some(self.id.into()), order, cards, is_result: false };
        match self.controller.call(Call::SuperNics(report.clone())).await {
            Ok(Some(Action::SuperNics(keys))) => {
                let cards = supernics::apply(self.machine, &keys.cards);
                self.deliver(&Call::SuperNics(forge::SuperNicReport { cards, is_result: true, ..report })).await
            }
            Ok(_) => false,
            Err(status) => {
                self.machine.log(format_args!("cannot get the keys of the SuperNICs: {}", describe(&status)));
                false
            }
        }
    }

    async fn send_inventory(&mut self) -> bool {
        disks::settle(self.machine);
        let inventory = self.take_inventory();
        self.report(inventory).await
    }

    fn take_inventory(&mut self) -> DiscoveryInfo {
        self.reported_disks = disks::fingerprint(self.machine);
        inventory::collect(self.machine)
    }

    async fn report(&mut self, inventory: DiscoveryInfo) -> bool {
        let report = Call::Inventory(Box::new(forge::MachineDiscoveryInfo {
            machine_id: Some(self.id.into()),
            discovery_data: Some(forge::machine_discovery_info::DiscoveryData::Info(inventory.clone())),
            ..Default::default()
        }));
        self.reported = self.deliver(&report).await.then_some(inventory);
        self.reported.is_some()
    }

    /// Tries once to send the progress and the new lines of the log, if there are any.
    async fn send_status(&mut self, wiping: Vec<WipeProgress>) {
        let (log, receipt) = self.machine.unsent_log.oldest(usize::MAX);
        if log.is_empty() && wiping.is_empty() {
            return;
        }
        let failure = self.controller.call(Call::Status(Box::new(ImageStatus { wiping, log }))).await.err();
        let code = failure.as_ref().map(tonic::Status::code);
        // Lines that the controller will never take must not keep later ones from it.
        if matches!(code, None | Some(Code::InvalidArgument | Code::Unimplemented)) {
            self.machine.unsent_log.confirm(receipt);
        }
        if let Some(status) = failure.filter(|_| code != self.status_failure) {
            self.machine.log(format_args!("cannot send the status: {}", describe(&status)));
        }
        self.status_failure = code;
    }

    /// Wipes all disks; `None` if that crashes. It can take hours, so the polls go on as a sign of life.
    async fn wipe(&mut self, order: WipeOrder) -> Option<Vec<DiskWipe>> {
        let (mut wipes, mut secs) = (Wipes::new(self.machine, order), 1);
        loop {
            if let Some(results) = self.controller.await_wipe(|| wipes.go_on(Duration::from_secs(secs))).await? {
                return Some(results);
            }
            self.show_life(wipes.progress()).await;
            secs = (secs * 2).min(POLL_SECS);
        }
    }

    /// Polls while it is busy.
    async fn show_life(&mut self, wiping: Vec<WipeProgress>) {
        if let Err(status) = self.controller.call(Call::Task).await {
            self.machine.log(format_args!("a poll has failed: {}", describe(&status)));
        }
        self.send_status(wiping).await;
    }

    /// Runs the tests of an order. A controller that names none gets one result, of the disks.
    async fn validate(&mut self, run: forge::forge_agent_control_response::MachineValidation) -> bool {
        let (machine_id, validation_id) = (Some(self.id.into()), run.validation_id);
        let (is_listed, mut faults) = (run.order.is_some(), Vec::new());
        for test in run.order.map_or_else(|| vec![validation::disks_test()], |order| order.tests) {
            let (machine_id, validation_id) = (machine_id.clone(), validation_id.clone());
            let begun = forge::TestReport { machine_id, validation_id, test: test.name.clone(), results: Vec::new() };
            if is_listed && !self.deliver(&Call::Tested(begun.clone())).await {
                return false;
            }
            let results = self.test(test).await;
            faults.extend(results.iter().filter_map(validation::fault));
            if is_listed && !self.deliver(&Call::Tested(forge::TestReport { results, ..begun })).await {
                return false;
            }
        }
        self.machine.log(format_args!("validation found {} faults", faults.len()));
        let machine_validation_error = (!faults.is_empty()).then(|| shortened(&faults.join("; "), MAX_ERROR_BYTES));
        self.deliver(&Call::Validated(forge::MachineValidationCompletedRequest {
            machine_id,
            machine_validation_error,
            validation_id,
        }))
        .await
    }

    /// Runs a test. It can take hours, so the polls go on as a sign of life.
    async fn test(&mut self, test: TestOrder) -> Vec<TestResult> {
        let running = validation::Running::start(self.machine, test);
        loop {
            if let Some(results) = running.results_within(Duration::from_secs(POLL_SECS)) {
                return results;
            }
            self.show_life(Vec::new()).await;
        }
    }

    /// Removes what a tenant has left on the disks and in the firmware.
    async fn clean(&mut self, order: WipeOrder) -> forge::MachineCleanupInfo {
        let (machine, clears_tpm) = (self.machine, order.clears_tpm);
        let wiped = self.wipe(order).await;
        firmware::clean(machine);
        let tpm = clears_tpm.then(|| tpm::clear(machine));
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
            tpm,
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
        fake::{Host, ID, fails, prints},
    };

    /// Gives out its tasks, and then denies all polls.
    #[derive(Default)]
    struct Scripted {
        tasks: VecDeque<Result<Action, Status>>,
        /// The responses to the first results of a cleaning.
        refusals: Vec<Status>,
        /// The response to each status.
        status_refusal: Option<Status>,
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
            if let (Call::Status(_), Some(status)) = (&call, &self.status_refusal) {
                return Err(status.clone());
            }
            self.accepted.push(call);
            Ok(None)
        }

        async fn pause(&mut self, _: u64) {}
    }

    fn kinds(reports: &[Call]) -> String {
        let kind = |report: &Call| format!("{report:?}").split('(').next().unwrap().to_owned();
        reports.iter().map(kind).collect::<Vec<_>>().join(" ")
    }

    fn accepted(machine: &Machine, mut controller: Scripted) -> Vec<Call> {
        finish(serve(machine, &mut controller, &ID.parse().unwrap()));
        controller.accepted
    }

    /// The kinds of the accepted reports, and the reports, without statuses.
    fn served(host: &Host, tasks: Vec<Result<Action, Status>>, refusals: Vec<Status>) -> (String, Vec<Call>) {
        let controller = Scripted { tasks: tasks.into(), refusals, ..Default::default() };
        let mut reports = accepted(&host.machine(|_| fails(1, "unsupported")), controller);
        reports.retain(|report| !matches!(report, Call::Status(_)));
        (kinds(&reports), reports)
    }

    fn ordering(tasks: impl IntoIterator<Item = Action>) -> Scripted {
        Scripted { tasks: tasks.into_iter().map(Ok).collect(), ..Default::default() }
    }

    fn reset(stall_secs: u32) -> Action {
        Action::Reset(task::Reset { order: Some(WipeOrder { stall_secs, ..Default::default() }) })
    }

    fn statuses(reports: &[Call]) -> impl Iterator<Item = &ImageStatus> {
        reports.iter().filter_map(|report| if let Call::Status(status) = report { Some(&**status) } else { None })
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

    #[test]
    fn the_log_is_sent_once_and_before_the_result_and_has_the_errors_of_programs() {
        let tasks = [reset(0), Action::Noop(task::Noop {})];
        let reports = accepted(&host().machine(|_| fails(1, "unsupported")), ordering(tasks));
        assert_eq!(kinds(&reports), "Inventory Booted Inventory Status Cleaned");
        let log = statuses(&reports).next().unwrap().log.join("\n");
        for program in ["dmidecode", "sg_turs", "sg_sanitize", "efibootmgr", "hwclock"] {
            assert!(log.contains(&format!("{program} ended with status 1: unsupported")), "{program}: {log}");
        }
    }

    #[test]
    fn a_controller_that_takes_no_status_changes_nothing() {
        for refusal in [Status::unimplemented(""), Status::unavailable(""), Status::permission_denied("")] {
            let controller = Scripted { status_refusal: Some(refusal), ..ordering([reset(0), reset(0)]) };
            let reports = accepted(&host().machine(|_| fails(1, "")), controller);
            assert_eq!(kinds(&reports), "Inventory Booted Inventory Cleaned Inventory Cleaned");
        }
    }

    #[test]
    fn a_disk_that_hangs_shows_in_the_status_and_fails_alone() {
        let host = host();
        host.scsi("sdb", "HANGS");
        host.hang_at("--crypto --early /dev/sdb");
        let reports = accepted(&host.machine(|_| fails(1, "")), ordering([reset(3)]));
        let mut wiping = statuses(&reports).flat_map(|status| &status.wiping);
        assert!(
            wiping.any(|disk| disk.disk.as_ref().unwrap().serial == "HANGS" && disk.method == "scsi-sanitize-crypto")
        );
        assert!(statuses(&reports).last().unwrap().wiping.is_empty());
        let Some(Call::Cleaned(cleaned)) = reports.last() else { panic!() };
        let errors: Vec<_> = cleaned.wipe.as_ref().unwrap().disks.iter().map(|disk| disk.error.as_str()).collect();
        assert_eq!(errors, ["", "has made no progress for 3 s: the drive does not respond"]);
    }

    #[test]
    fn tasks_follow_each_other_in_one_boot_and_a_changed_inventory_precedes_the_result() {
        let host = host();
        host.write("sys/block/sda/device/sas_address", "0x5000c500");
        host.write("sys/block/sda/queue/logical_block_size", "4096");
        let drive = host.clone();
        let machine = host.machine(move |line| match line.split(' ').take(2).collect::<Vec<_>>()[..] {
            ["sg_readcap", "--long"] => prints("   Logical block length=4096 bytes"),
            ["sg_readcap", _] => prints("Number of logical blocks=2049\n   Logical block length=512 bytes"),
            ["sg_format", "--format"] => {
                drive.write("sys/block/sda/queue/logical_block_size", "512");
                prints("")
            }
            _ => prints(""),
        });
        let validate = Action::MachineValidation(task::MachineValidation::default());
        let tasks = [validate.clone(), reset(0), validate, Action::Discovery(task::Discovery {}), reset(0)];
        let mut reports = accepted(&machine, ordering(tasks));
        reports.retain(|report| !matches!(report, Call::Status(_)));
        let expected = "Validated Inventory Inventory Cleaned Validated Inventory Discovered Inventory Cleaned";
        assert_eq!(kinds(&reports[2..]), expected);
        assert!(format!("{:?}", reports[4]).contains("sector_bytes: 512"));
        assert!(reports.iter().all(|report| match report {
            Call::Validated(result) => result.machine_validation_error.is_none(),
            Call::Cleaned(result) => result.result() == CleanupResult::Ok,
            _ => true,
        }));
    }
}
