//! New passwords for the controller's users at BMCs, and for the UEFI of machines. The new one is stored beside the old
//! one, set at the BMC and tried, and only then replaces the old one. After an interruption, the BMC shows which of the
//! two is valid.

use bmc::{Access as Bmc, BmcClient, BmcError, TaskState, UefiPasswords};
use fleet::{HostRecord, config::password_from};
use ring::rand::{SecureRandom as _, SystemRandom};
use store::Store;

use crate::{
    act::{ActionError, target::Target},
    findings::is_factory_reset,
};

/// Where new passwords come from, and where they are kept.
#[derive(Debug, Clone, Copy)]
pub struct NewPasswords<'a> {
    pub store: &'a Store,
    /// Command that makes a BMC's password, stores it in the site's secret store and prints it; empty if they are made
    /// here.
    pub command: &'a [String],
    /// The same for UEFI passwords.
    pub uefi_command: &'a [String],
}

impl NewPasswords<'_> {
    /// Changes a password if `error` says that its BMC demands that, or ends a change that was interrupted. Returns the
    /// record with the new password if it did.
    pub(crate) async fn change_if_forced(
        self,
        bmc: &dyn BmcClient,
        record: &HostRecord,
        error: &BmcError,
    ) -> Result<Option<Box<HostRecord>>, ActionError> {
        let mut trusted = record.machines().filter_map(|machine| Target::of(record, machine).ok());
        let Some(target) = trusted.find(|target| error.is_about_login_at(&target.bmc.url)) else {
            return Ok(None);
        };
        // Its login is about to be deleted, so nobody would know the new password.
        let is_leaving = is_factory_reset(record, target.id);
        let is_begun = self.store.read().await?.next_password(target.id).is_some();
        if is_leaving || !(is_begun || matches!(error, BmcError::PasswordChangeRequired { .. })) {
            return Ok(None);
        }
        let password = self.change(bmc, &target).await?;
        tracing::warn!(machine = target.name, "the BMC accepted no requests with its password, and has a new one");
        let mut record = Box::new(record.clone());
        match record.dpus.iter_mut().find(|dpu| dpu.id == *target.id) {
            Some(dpu) => dpu.bmc.password = password,
            None => record.host.bmc.password = password,
        }
        Ok(Some(record))
    }

    /// Returns the new password.
    pub(super) async fn change(self, bmc: &dyn BmcClient, target: &Target<'_>) -> Result<String, ActionError> {
        let begun = self.store.read().await?.next_password(target.id);
        let is_retry = begun.is_some();
        let next = match begun {
            Some(next) => next,
            None => {
                let new = new_password(self.command, target.name).await?;
                let mut tx = self.store.write().await?;
                tx.begin_password(target.id, &new);
                tx.commit().await?;
                new
            }
        };
        let with_next = Bmc { password: next.clone(), ..target.bmc.clone() };
        match bmc.change_password(target.bmc, &next).await {
            // The BMC refuses the old one if an earlier, interrupted try has already changed it.
            Ok(()) | Err(BmcError::Unauthorized { .. }) => drop(bmc.firmware_version(&with_next).await?),
            // A rejected password is not tried again, but this is its only copy: a login has to show that it is not in
            // effect. After an earlier try the old login shows nothing, as its session can outlive the change.
            Err(error) if is_rejection(&error) => {
                let login = bmc.firmware_version(if is_retry { &with_next } else { target.bmc }).await;
                match (is_retry, login) {
                    (true, Ok(_)) => {}
                    (true, Err(BmcError::Unauthorized { .. }))
                    | (false, Ok(_) | Err(BmcError::PasswordChangeRequired { .. })) => {
                        let mut tx = self.store.write().await?;
                        tx.drop_next_password(target.id);
                        tx.commit().await?;
                        return Err(error.into());
                    }
                    _ => return Err(error.into()),
                }
            }
            Err(error) => return Err(error.into()),
        }
        let mut tx = self.store.write().await?;
        tx.take_next_password(target.id);
        tx.commit().await?;
        Ok(next)
    }

    /// Gives a machine a new UEFI password, which is in effect after a boot. Returns the job, if there is one.
    pub(super) async fn change_uefi(
        self,
        bmc: &dyn BmcClient,
        target: &Target<'_>,
        tries: usize,
    ) -> Result<Option<String>, ActionError> {
        let known = self.store.read().await?.uefi_passwords(target.id);
        let begun = known.next.is_some();
        let next = match &known.next {
            Some(next) => next.clone(),
            None => {
                let new = new_password(self.uefi_command, target.name).await?;
                self.keep_uefi(target, UefiPasswords { next: Some(new.clone()), ..known.clone() }).await?;
                new
            }
        };
        let access = Bmc { uefi: known.clone(), ..target.bmc.clone() };
        let changed = bmc.change_uefi_password(&access, &next, tries).await;
        // Once the BMC has accepted it, a later boot can apply it, whatever the BMC answers then.
        if !begun
            && changed.as_ref().is_err_and(|error| is_rejection(error) || matches!(error, BmcError::Unsupported { .. }))
        {
            self.keep_uefi(target, known).await?;
        }
        Ok(changed?)
    }

    /// Checks that a machine has its new UEFI password, which replaces the old one then. `job` set it, if there was one.
    pub(super) async fn confirm_uefi(
        self,
        bmc: &dyn BmcClient,
        target: &Target<'_>,
        job: Option<&str>,
    ) -> Result<(), ActionError> {
        let known = self.store.read().await?.uefi_passwords(target.id);
        let Some(next) = known.next else {
            // An interrupted try has confirmed it.
            return known.current.map(drop).ok_or(ActionError::NoNewUefiPassword);
        };
        match job {
            Some(job) => {
                let ended = bmc.job(target.bmc, job).await?;
                if ended.state != TaskState::Completed {
                    return Err(ActionError::UefiJob { job: job.to_owned(), message: ended.message });
                }
            }
            None => bmc.check_uefi_password(target.bmc, &next).await?,
        }
        self.keep_uefi(target, UefiPasswords { current: Some(next), next: None }).await
    }

    async fn keep_uefi(self, target: &Target<'_>, uefi: UefiPasswords) -> Result<(), ActionError> {
        let mut tx = self.store.write().await?;
        tx.put_uefi_passwords(target.id, uefi);
        Ok(tx.commit().await?)
    }
}

/// Whether the BMC objects to the request itself. One that is busy or restarts answers 404, 408, 429 or 5xx to any.
fn is_rejection(error: &BmcError) -> bool {
    matches!(error, BmcError::Refused { status: status @ (400..=499 | 501), .. } if !matches!(status, 404 | 408 | 429))
}

async fn new_password(command: &[String], machine: &str) -> Result<String, ActionError> {
    if command.is_empty() {
        return generate();
    }
    let command: Vec<String> = command.iter().cloned().chain([machine.to_owned()]).collect();
    let written = tokio::task::spawn_blocking(move || password_from(&command, "".as_ref())).await;
    match written {
        Ok(Ok(password)) => Ok(password),
        Ok(Err(fault)) => Err(ActionError::NewPassword(fault.to_string())),
        Err(fault) => Err(ActionError::NewPassword(fault.to_string())),
    }
}

/// Without characters that are easily confused.
const LETTERS: &[u8; 56] = b"ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz2345678";

/// All BMCs accept 16 characters, and some require upper case, lower case, a digit and a symbol.
const LENGTH: usize = 16;

fn generate() -> Result<String, ActionError> {
    let random = SystemRandom::new();
    loop {
        let mut bytes = [0; 4 * LENGTH];
        random
            .fill(&mut bytes)
            .map_err(|_| ActionError::NewPassword("the system gives no random numbers".to_owned()))?;
        // Higher values would make some characters more likely than others.
        let fair = bytes.into_iter().filter(|byte| usize::from(*byte) < 4 * LETTERS.len());
        let letters: String = fair.take(LENGTH - 1).map(|byte| char::from(LETTERS[usize::from(byte) % 56])).collect();
        let has = |kind: fn(&char) -> bool| letters.chars().any(|letter| kind(&letter));
        if letters.len() == LENGTH - 1
            && has(char::is_ascii_uppercase)
            && has(char::is_ascii_lowercase)
            && has(char::is_ascii_digit)
        {
            return Ok(format!("{}-{}", &letters[..8], &letters[8..]));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn made_passwords_are_what_bmcs_take() {
        let all: std::collections::BTreeSet<String> = (0..100).map(|_| generate().unwrap()).collect();
        assert_eq!(all.len(), 100);
        for password in all {
            assert!(password.len() == LENGTH && password.contains('-'), "{password}");
            assert!(password.bytes().any(|letter| letter.is_ascii_digit()), "{password}");
        }
    }
}
