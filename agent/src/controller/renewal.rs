//! The renewal of this DPU's certificate: when it is due, and the call. `agent` checks it once per pass.

use std::time::{Duration, Instant, SystemTime};

use proto::{
    MachineId,
    forge::{MachineCertificate, MachineCertificateRenewRequest, forge_client::ForgeClient},
};
use ring::digest::{SHA256, digest};
use tonic::{
    Request,
    metadata::MetadataValue,
    transport::{Channel, Identity},
};

use super::{
    certificate::{DAY, Validity, since_epoch},
    connection::{Controller, bounded, describe},
    retry::Retry,
};

/// When this DPU's certificate is to be renewed: five to seven days after it became valid, at the latest halfway
/// through its validity, and repeatedly while it has expired or is not valid yet.
pub(super) struct Renewal {
    machine: MachineId,
    retry: Retry<()>,
    /// An operator requested the next attempt.
    requested: bool,
    failure: Option<String>,
}

impl Renewal {
    pub(super) fn new(machine: MachineId) -> Self {
        let retry = Retry::new(Duration::from_secs(60), Duration::from_secs(300));
        Self { machine, retry, requested: false, failure: None }
    }

    /// Whether an attempt is due.
    pub(super) fn is_due(&self, validity: &Validity, now: SystemTime, at: Instant) -> bool {
        let is_needed = !validity.has_begun(now) || since_epoch(now) >= self.due_at(validity);
        self.requested || (is_needed && self.retry.may_try(&(), at))
    }

    /// Makes the next attempt start at once, needed or not.
    pub(super) fn retry_now(&mut self) {
        self.requested = true;
    }

    /// An attempt ended at `at`.
    pub(super) fn tried(&mut self, failure: Option<String>, at: Instant) {
        self.requested = false;
        match &failure {
            None => self.retry.reset(),
            Some(reason) => {
                self.retry.failed((), at);
                if self.failure != failure {
                    tracing::warn!("this DPU's certificate cannot be renewed: {reason}");
                }
            }
        }
        self.failure = failure;
    }

    /// Why the last attempt failed.
    pub(super) fn failure(&self) -> Option<&str> {
        self.failure.as_deref()
    }

    /// When the renewal is due, in seconds since the epoch. It differs by DPU, so that the DPUs of a site do not all
    /// ask at once.
    fn due_at(&self, validity: &Validity) -> i64 {
        let hash = digest(&SHA256, &[self.machine.as_str().as_bytes(), &validity.begin.to_be_bytes()].concat());
        let share = i64::from(u16::from_be_bytes(hash.as_ref().first_chunk().copied().unwrap_or_default()));
        let age = 5 * DAY + 2 * DAY * share / i64::from(u16::MAX);
        let halfway = validity.end.saturating_sub(validity.begin) / 2;
        validity.begin.saturating_add(age.min(halfway))
    }
}

impl Controller {
    /// Renews this DPU's certificate; returns the validity of the new one.
    ///
    /// The controller refuses connections with a certificate that has expired or is not valid yet. So its renewal is
    /// requested without a client certificate: the request contains the invalid one, and the new one is for the same key.
    pub(super) async fn renew(&mut self) -> Result<Validity, String> {
        let validity = self.certificate().ok_or("there is none that can be read")?;
        let mut request = Request::new(MachineCertificateRenewRequest::default());
        let client = if validity.includes(SystemTime::now()) {
            self.client().map_err(|fault| fault.to_string())?
        } else {
            let own = self.own.as_ref().ok_or("there is none")?;
            let former = own.der().map_err(|why| format!("it cannot be read: {why}"))?;
            request.metadata_mut().insert_bin(proto::FORMER_CERTIFICATE, MetadataValue::from_bytes(&former));
            self.settings.client(None).map_err(|fault| fault.to_string())?
        };
        self.obtain(client, request, Some(validity)).await
    }

    /// Asks for a certificate, and installs it instead of the `former` one.
    pub(super) async fn obtain(
        &mut self,
        mut client: ForgeClient<Channel>,
        request: Request<MachineCertificateRenewRequest>,
        former: Option<Validity>,
    ) -> Result<Validity, String> {
        let response = bounded(self.call_limit(), client.renew_machine_certificate(request))
            .await
            .map_err(|status| {
                self.after(&status);
                describe(&status)
            })?
            .into_inner();
        let new = response.machine_certificate.ok_or("the response holds no certificate")?;
        self.install(&new, former)
    }

    /// Replaces the certificate with a new one, if that is usable.
    fn install(&self, new: &MachineCertificate, former: Option<Validity>) -> Result<Validity, String> {
        let own = self.own.as_ref().ok_or("there is none to replace")?;
        let validity = Validity::read(&new.public_key);
        let validity = validity.map_err(|why| format!("the new one cannot be read: {why}"))?;
        former.map_or(Ok(()), |former| check_improvement(&former, &validity, SystemTime::now()))?;
        let new_key = Some(new.private_key.as_slice()).filter(|key| !key.is_empty());
        let key = match new_key {
            Some(key) => key.to_vec(),
            None => own.key().map_err(|error| format!("its key cannot be read: {error}"))?,
        };
        let pem = [&new.public_key[..], b"\n", &new.issuing_ca, b"\n"].concat();
        let client = self.settings.client(Some(Identity::from_pem(&pem, key)));
        client.map_err(|fault| format!("the new one is of no use: {fault}"))?;
        own.replace(&pem, new_key).map_err(|error| format!("its files cannot be replaced: {error}"))?;
        Ok(validity)
    }
}

/// Refuses a certificate that does not mend what is wrong with the former one.
fn check_improvement(former: &Validity, new: &Validity, now: SystemTime) -> Result<(), &'static str> {
    match former.has_begun(now) {
        true if new.end <= former.end => Err("the new one does not last longer"),
        false if new.begin >= former.begin => Err("the new one does not begin earlier"),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ID: &str = "fm100ds0123456789abcdefghijklmnopqrstuv0123456789abcdefghij";

    fn renewal(id: &str) -> Renewal {
        Renewal::new(id.parse().unwrap())
    }

    fn at(days: f64) -> SystemTime {
        SystemTime::UNIX_EPOCH + Duration::from_secs_f64(days * 86_400.0)
    }

    #[test]
    fn a_certificate_is_due_long_before_it_expires_and_after() {
        let month = Validity { begin: 100 * DAY, end: 130 * DAY };
        let short = Validity { begin: 100 * DAY, end: 102 * DAY };
        for (validity, days, due) in [
            (month, 100.0, false),
            (month, 104.9, false),
            (month, 107.1, true),
            (month, 129.9, true),
            (month, 130.0, true),
            (month, 1000.0, true),
            (short, 100.9, false),
            (short, 101.1, true),
            // It was issued while the clock was ahead.
            (month, 80.0, true),
        ] {
            assert_eq!(renewal(ID).is_due(&validity, at(days), Instant::now()), due, "{validity:?} at {days}");
        }
    }

    #[test]
    fn the_dpus_of_a_site_do_not_come_together() {
        let month = Validity { begin: 100 * DAY, end: 130 * DAY };
        let mut times: Vec<i64> =
            (0..200).map(|n| renewal(&format!("fm100ds{n:0>52}")).due_at(&month) - month.begin).collect();
        times.sort_unstable();
        assert!(times.first().is_some_and(|first| (5 * DAY..6 * DAY).contains(first)), "{times:?}");
        assert!(times.last().is_some_and(|last| (6 * DAY..=7 * DAY).contains(last)), "{times:?}");
        times.dedup();
        assert!(times.len() > 190, "{}", times.len());
    }

    #[test]
    fn failures_are_retried_within_minutes_and_on_request() {
        let expired = Validity { begin: 0, end: DAY };
        let (now, begun) = (at(2.0), Instant::now());
        let mut renewal = renewal(ID);
        let due = |renewal: &Renewal, secs| renewal.is_due(&expired, now, begun + Duration::from_secs(secs));
        renewal.tried(Some("no answer".into()), begun);
        assert_eq!((due(&renewal, 59), due(&renewal, 60), renewal.failure()), (false, true, Some("no answer")));
        (0..9).for_each(|_| renewal.tried(Some("no answer".into()), begun));
        assert_eq!((due(&renewal, 299), due(&renewal, 300)), (false, true));
        renewal.retry_now();
        assert!(due(&renewal, 0));
        renewal.tried(None, begun);
        assert_eq!(renewal.failure(), None);
    }
}
