//! Logins within a transaction: they are taken out of the rows of hosts and DPUs, and added when those are read.

use bmc::{Access as Bmc, UefiPasswords};
use fleet::HostRecord;
use proto::MachineId;

use crate::{error::Result, logins::Login, sql::to_json, writer::Tx};

impl Tx {
    /// The column for a BMC. Its login is stored separately when the transaction is committed.
    pub(crate) fn row_of(&mut self, machine: &MachineId, bmc: &Bmc) -> Result<String> {
        let mut bmc = bmc.clone();
        let (login, known) = (Login::take(&mut bmc), self.login_of(machine));
        let is_known = (&login.username, &login.password) == (&known.username, &known.password);
        self.logins.insert(machine.to_string(), if is_known { known } else { login });
        to_json("bmc", &bmc)
    }

    fn login_of(&self, machine: &MachineId) -> Login {
        let changed = self.logins.get(machine.as_str()).cloned();
        changed.unwrap_or_else(|| self.credentials.of(machine))
    }

    /// Replaces an outdated password from a site file by the BMC's current one, and adds the UEFI passwords.
    pub(crate) fn bring_up_to_date(&self, machine: &MachineId, bmc: &mut Bmc) {
        let known = self.login_of(machine);
        if known.has_replaced(&bmc.username, &bmc.password) {
            bmc.password = known.password;
        }
        bmc.uefi = known.uefi;
    }

    /// The new password of a BMC while it is being changed.
    pub fn next_password(&self, machine: &MachineId) -> Option<String> {
        self.login_of(machine).next
    }

    /// Records the new password before it is sent to a BMC.
    pub fn begin_password(&mut self, machine: &MachineId, next: &str) {
        let login = Login { next: Some(next.to_owned()), ..self.login_of(machine) };
        self.logins.insert(machine.to_string(), login);
    }

    /// The BMC refused it.
    pub fn drop_next_password(&mut self, machine: &MachineId) {
        let login = Login { next: None, ..self.login_of(machine) };
        self.logins.insert(machine.to_string(), login);
    }

    /// The BMC accepted it.
    pub fn take_next_password(&mut self, machine: &MachineId) {
        let mut login = self.login_of(machine);
        if let Some(next) = login.next.take() {
            login.earlier.extend(login.former.take());
            login.former = Some(std::mem::replace(&mut login.password, next));
            self.logins.insert(machine.to_string(), login);
        }
    }

    /// The UEFI passwords that a machine was given.
    pub fn uefi_passwords(&self, machine: &MachineId) -> UefiPasswords {
        self.login_of(machine).uefi
    }

    /// Records a change of them: a new one before it is sent, and the result.
    pub fn put_uefi_passwords(&mut self, machine: &MachineId, uefi: UefiPasswords) {
        let login = Login { uefi, ..self.login_of(machine) };
        self.logins.insert(machine.to_string(), login);
    }

    /// Adds its login to a BMC's data from a row.
    pub(crate) fn add_login(&self, machine: &MachineId, bmc: &mut Bmc) {
        self.login_of(machine).complete(bmc);
    }

    /// The same for all BMCs of a host.
    pub(crate) fn add_logins(&self, record: &mut HostRecord) {
        self.add_login(&record.host.id, &mut record.host.bmc);
        record.dpus.iter_mut().for_each(|dpu| self.add_login(&dpu.id, &mut dpu.bmc));
    }

    /// Deletes the login when the transaction is committed.
    pub fn forget_login(&mut self, machine: &MachineId) {
        self.logins.insert(machine.to_string(), Login::default());
    }

    /// The same for a machine that may come back: passwords that it was given remain, as nobody else may know them.
    pub(crate) fn forget_known_login(&mut self, machine: &MachineId) {
        if !self.login_of(machine).was_changed() {
            self.forget_login(machine);
        }
    }
}
