//! Decides which DPUs get a certificate: by a token of an operator, by their hardware, or by the one that they have.
//! The caller signs it.

use std::{collections::BTreeMap, net::IpAddr, time::Duration};

use data_encoding::BASE64;
use fleet::Dpu;
use ipnet::IpNet;
use proto::{MachineId, machine_discovery::DiscoveryInfo, site};
use store::{Author, EnrolmentToken, Tx};
use tracing::info;
use types::Timestamp;

use crate::{
    inventory::Selector,
    ops::{
        caller::{Caller, Permission, Role},
        context::Operations,
        error::{OpError, invalid},
    },
};

/// DPUs that one token can be for: nobody else can write meanwhile.
const MAX_DPUS: usize = 2_000;

const MAX_VALIDITY: Duration = Duration::from_secs(30 * 86_400);

/// A new enrolment token.
pub struct IssuedToken {
    /// The secret. Only its hash is stored.
    pub token: EnrolmentToken,
    /// The end of its validity.
    pub expires_at: Timestamp,
    /// Names of the DPUs that can use it, each once.
    pub dpus: Vec<String>,
}

impl Operations {
    /// Creates the token with which DPUs get their first certificate.
    pub async fn create_enrolment_token(
        &self,
        caller: &Caller,
        choice: &site::DpuChoice,
        valid: Duration,
    ) -> Result<IssuedToken, OpError> {
        caller.require(Permission::Operate)?;
        if valid.is_zero() || valid > MAX_VALIDITY {
            return Err(invalid("valid_seconds", "a token is valid for up to 30 days"));
        }
        let (ids, dpus): (Vec<_>, Vec<_>) = self.chosen_dpus(choice).await?.into_iter().unzip();
        let (token, end) = (EnrolmentToken::random(), Timestamp::now().after(valid));
        let mut tx = self.begin_even_if_paused(caller).await?;
        tx.put_enrolment_token(&ids, &token, end).await?;
        tx.describe(format!("created an enrolment token for {}", describe_dpus(&dpus)));
        tx.commit().await?;
        Ok(IssuedToken { token, expires_at: end, dpus })
    }

    /// Revokes the tokens of DPUs, and returns the names of those that had one.
    pub async fn revoke_enrolment_tokens(
        &self,
        caller: &Caller,
        choice: &site::DpuChoice,
    ) -> Result<Vec<String>, OpError> {
        caller.require(Permission::Operate)?;
        let (chosen, mut dpus) = (self.chosen_dpus(choice).await?, Vec::new());
        let mut tx = self.begin_even_if_paused(caller).await?;
        for (id, name) in chosen {
            if tx.remove_enrolment_token(&id).await? {
                dpus.push(name);
            }
        }
        if !dpus.is_empty() {
            tx.describe(format!("revoked the enrolment token of {}", describe_dpus(&dpus)));
            tx.commit().await?;
        }
        Ok(dpus)
    }

    /// Uses a DPU's token up for what `issue` makes. The token stays valid if that fails. `from` is the client's
    /// address.
    pub async fn enrol_dpu<T>(
        &self,
        caller: &Caller,
        id: &MachineId,
        token: &EnrolmentToken,
        from: &str,
        issue: impl FnOnce(Timestamp) -> Result<T, OpError>,
    ) -> Result<T, OpError> {
        caller.require(Permission::GetCertificate)?;
        let now = Timestamp::now();
        // Anybody can call, so only a client with a valid token may hold up the writers.
        check_token(&mut self.store.read().await?, id, token, now).await?;
        let issued = issue(now)?;
        let mut tx = self.begin_even_if_paused(caller).await?;
        check_token(&mut tx, id, token, now).await?;
        tx.remove_enrolment_token(id).await?;
        let name = tx.dpu(id).await?.map_or_else(|| id.to_string(), |dpu| dpu.name);
        tx.describe(format!("enrolled with a token, from {from}"));
        tx.set_author(Some(&Author { name, ..Author::default() }));
        tx.commit().await?;
        info!(machine = %id, from, "a DPU has enrolled");
        Ok(issued)
    }

    /// The DPU that a client may get a certificate for, by the hardware that it describes.
    ///
    /// Whoever knows a DPU's serial numbers can name it, so for a client without a certificate they count as proof only
    /// from within the `trusted` networks, which the operator has set aside for DPUs.
    pub async fn identify_dpu(
        &self,
        caller: &Caller,
        from: Option<IpAddr>,
        trusted: &[IpNet],
        hardware: Option<&DiscoveryInfo>,
    ) -> Result<MachineId, OpError> {
        caller.require(Permission::GetCertificate)?;
        let may_name_itself = match (caller.role(), from) {
            (Role::Nobody, Some(from)) => trusted.iter().any(|net| net.contains(&from)),
            (Role::Nobody, None) => false,
            _ => true,
        };
        if !may_name_itself {
            let from = from.map(|from| from.to_string()).unwrap_or_default();
            return Err(OpError::PermissionDenied(format!(
                "{from} is in no network that `nico_agent.register_from` of the controller's configuration names: DPUs \
                 there have to come with a certificate"
            )));
        }
        let machine = match (caller.role(), hardware) {
            (Role::Machine(own), _) => own.clone(),
            (_, Some(info)) => dpu_of(info)?,
            (_, None) => return Err(invalid("info", "is missing")),
        };
        self.check_certificate_owner(caller, &machine).await?;
        Ok(machine)
    }

    /// Refuses a certificate for an unknown DPU. Never with [`OpError::NotFound`], which makes a DPU isolate its host.
    pub async fn check_certificate_owner(&self, caller: &Caller, machine: &MachineId) -> Result<(), OpError> {
        caller.require(Permission::GetCertificate)?;
        let mut tx = self.store.read().await?;
        match tx.dpu(machine).await? {
            Some(_) => Ok(()),
            None => Err(OpError::PermissionDenied(format!("the site knows no DPU {machine}"))),
        }
    }

    /// Ids and names of the DPUs that are meant.
    async fn chosen_dpus(&self, choice: &site::DpuChoice) -> Result<BTreeMap<MachineId, String>, OpError> {
        let site = self.store.cached().await?;
        let named = |dpu: &Dpu| (dpu.id.clone(), dpu.name.clone());
        let mut dpus = BTreeMap::new();
        for machine in &choice.machines {
            let missing = || OpError::NotFound(format!("there is no host or DPU `{}`", machine.escape_default()));
            let record = site.find_one_machine(machine)?.ok_or_else(missing)?;
            match record.dpus.iter().find(|dpu| dpu.is_named(machine)) {
                Some(dpu) => dpus.extend([named(dpu)]),
                None => dpus.extend(record.dpus.iter().map(named)),
            }
        }
        if !choice.selector.trim().is_empty() {
            let selector: Selector = choice.selector.parse().map_err(|error| invalid("selector", error))?;
            for record in site.all().iter().filter(|record| selector.matches(&record.host)) {
                dpus.extend(record.dpus.iter().map(named));
            }
        }
        match dpus.len() {
            0 => Err(OpError::NotFound("no DPU is among these hosts".to_owned())),
            1..=MAX_DPUS => Ok(dpus),
            all => Err(invalid("dpus", format_args!("these are {all} DPUs, and a token is for up to {MAX_DPUS}"))),
        }
    }
}

fn describe_dpus(dpus: &[String]) -> String {
    match dpus {
        [only] => format!("DPU {only}"),
        all => format!("{} DPUs", all.len()),
    }
}

/// Refuses a token that is not valid for a DPU. Without the token, a client learns nothing, not even whether the DPU
/// exists.
async fn check_token(tx: &mut Tx, dpu: &MachineId, token: &EnrolmentToken, now: Timestamp) -> Result<(), OpError> {
    let why = match tx.enrolment_token_end(dpu, token).await? {
        Some(end) if now < end => return Ok(()),
        Some(_) => "it has expired",
        None => "it was used, replaced or revoked, or is for other DPUs",
    };
    Err(OpError::PermissionDenied(format!(
        "the token is not valid for {dpu}: {why}; `sitectl dpu token` makes a new one"
    )))
}

/// The machine id of a DPU, which is a hash of its TPM's endorsement key certificate or else of its serial numbers.
fn dpu_of(info: &DiscoveryInfo) -> Result<MachineId, OpError> {
    let dmi = info.dmi_data.clone().unwrap_or_default();
    let (source, identity) = match &info.tpm_ek_certificate {
        Some(certificate) => {
            let certificate = BASE64.decode(certificate.as_bytes());
            ('t', certificate.map_err(|error| invalid("info.tpm_ek_certificate", error))?)
        }
        None => {
            let serials = [&dmi.product_serial, &dmi.board_serial, &dmi.chassis_serial];
            let [product, board, chassis] = serials;
            let none = serials.iter().all(|serial| serial.is_empty());
            ('s', if none { Vec::new() } else { format!("p{product}-b{board}-c{chassis}").into_bytes() })
        }
    };
    if identity.is_empty() {
        return Err(invalid("info", "has neither a certificate of a TPM nor serial numbers"));
    }
    crate::machine_ids::hashed_id('d', source, &identity).map_err(|error| invalid("info", error))
}

#[cfg(test)]
mod tests {
    use proto::machine_discovery::DmiData;

    use super::*;

    #[test]
    fn a_dpus_id_is_made_of_its_hardware() {
        let serials = |product: &str, board: &str, chassis: &str| DiscoveryInfo {
            dmi_data: Some(DmiData {
                product_serial: product.into(),
                board_serial: board.into(),
                chassis_serial: chassis.into(),
                ..Default::default()
            }),
            ..Default::default()
        };
        let unspecified =
            ("Unspecified Base Board Serial Number", "Unspecified Chassis Board Serial Number", "MT2242XZ00NX");
        let bluefield = serials(unspecified.2, unspecified.0, unspecified.1);
        // `printf abc | sha256sum`, in base32hex.
        let tpm = DiscoveryInfo { tpm_ek_certificate: Some("YWJj".into()), ..bluefield.clone() };
        let no_tpm = DiscoveryInfo { tpm_ek_certificate: Some(String::new()), ..bluefield.clone() };
        let nothing = "info: has neither a certificate of a TPM nor serial numbers";
        for (info, id) in [
            (bluefield, Ok("fm100dsbiu5ckus880v8407u0mkcensa39cule26im5gnpvmuufckacguc0")),
            (tpm, Ok("fm100dtn9s1dfsf077ukga183f5rbh24eo06od3iobnl75k23vm3sg02mmg")),
            (no_tpm, Err(nothing)),
            (serials("", "", ""), Err(nothing)),
            (DiscoveryInfo::default(), Err(nothing)),
        ] {
            let found = dpu_of(&info);
            let found = found.as_ref().map(MachineId::as_str).map_err(ToString::to_string);
            assert_eq!(found, id.map_err(str::to_owned));
        }
    }
}
