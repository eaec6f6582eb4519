//! Reads the versions that the catalogue names from a host's BMCs.

use bmc::{Access, BmcClient, BmcError, Class};
use fleet::{
    HostRecord,
    hardware::{FirmwareTarget, Installed},
};

use crate::{
    bmc_identity::{Doubt, login},
    firmware::{
        Catalogue, UpdateMethod,
        target::{self, short},
    },
};

const IMAGE: &str = "image";

/// What one host has.
#[derive(Debug, Default)]
pub(super) struct Survey {
    pub(super) installed: Vec<Installed>,
    /// What the catalogue does not cover, or the BMCs do not list.
    pub(super) faults: Vec<String>,
    /// The BMCs have shown no version of these that can be compared.
    pub(super) unknown: Vec<FirmwareTarget>,
}

/// Why a host was not surveyed.
#[derive(Debug, thiserror::Error)]
pub(super) enum SurveyError {
    #[error("a BMC may be another machine's: {0}")]
    Doubt(Box<Doubt>),
    #[error(transparent)]
    Bmc(#[from] BmcError),
}

fn installed(model: &str, version: &str, target: FirmwareTarget) -> Installed {
    let mut one = Installed::default();
    one.model = short(model);
    one.version = short(version);
    one.of_dpu = target.of_dpu;
    one.component = target.component;
    one.wanted = target.version;
    one.file = target.file;
    one
}

impl Survey {
    /// Fails if a BMC is in doubt, or does not answer.
    pub(super) async fn of(
        bmc: &dyn BmcClient,
        record: &HostRecord,
        catalogue: &Catalogue,
        dpu_image: Option<&str>,
    ) -> Result<Self, SurveyError> {
        let of_host = login(record, &record.host.id).map_err(SurveyError::Doubt)?;
        let of_dpus: Result<Vec<_>, _> = record.dpus.iter().map(|dpu| login(record, &dpu.id)).collect();
        let of_dpus = of_dpus.map_err(SurveyError::Doubt)?;
        let mut survey = Self::default();
        if !catalogue.hosts.is_empty() && !of_host.url.is_empty() {
            survey.host(bmc, of_host, catalogue).await?;
        }
        for of_dpu in of_dpus {
            if !of_dpu.url.is_empty() && (!catalogue.dpus.is_empty() || dpu_image.is_some()) {
                survey.dpu(bmc, of_dpu, catalogue, dpu_image).await?;
            }
        }
        survey.installed.sort();
        survey.installed.dedup();
        Ok(survey)
    }

    async fn host(&mut self, bmc: &dyn BmcClient, access: &Access, catalogue: &Catalogue) -> Result<(), BmcError> {
        let read = bmc.model(access).await?;
        let model = format!("{} {}", read.class.name(), read.name);
        let Some(entry) = catalogue.host(read.class, &read.name) else {
            self.faults.push(format!("the catalogue has no entry for {}", short(&model)));
            return Ok(());
        };
        let reported = bmc.firmware(access, &entry.inventory()).await?;
        for component in &entry.components {
            let older = match component.older(&reported) {
                Ok(older) => older,
                Err(fault) => {
                    self.faults.push(fault.to_string());
                    self.unknown.push(target::of_host(component));
                    continue;
                }
            };
            let first = reported.iter().find(|member| bmc::fits(&component.inventory, &member.id));
            let version = older.or(first.map(|member| member.version.as_str())).unwrap_or_default();
            let mut one = installed(&model, version, target::of_host(component));
            (one.is_outdated, one.by_hand) = (older.is_some(), component.method == UpdateMethod::Manual);
            self.installed.push(one);
        }
        Ok(())
    }

    async fn dpu(
        &mut self,
        bmc: &dyn BmcClient,
        access: &Access,
        catalogue: &Catalogue,
        image: Option<&str>,
    ) -> Result<(), BmcError> {
        let name = bmc.model(access).await?.name;
        let (entry, model) = (catalogue.dpu(&name), format!("dpu {name}"));
        let wanted =
            entry.iter().flat_map(|entry| &entry.versions).map(|(name, wanted)| (name.as_str(), wanted.as_str()));
        let wanted: Vec<_> = wanted.chain(image.map(|wanted| (IMAGE, wanted))).collect();
        for (component, wanted) in wanted {
            let version = match (component, bmc::inventory_of(Class::BlueField, component)) {
                ("bmc", _) => bmc.firmware_version(access).await?,
                (IMAGE, _) | (_, None) => bmc.image_version(access).await?,
                (_, Some(pattern)) => bmc.firmware(access, &[pattern.to_owned()]).await?.pop().map(|one| one.version),
            };
            let file = entry.and_then(|entry| entry.file(component));
            let Some(version) = version.filter(|version| !version.is_empty()) else {
                self.faults.push(format!("a DPU's BMC does not tell the version of `{component}`"));
                self.unknown.push(target::of_dpu(component, wanted, file));
                continue;
            };
            let mut one = installed(&model, &version, target::of_dpu(component, wanted, file));
            one.is_outdated = if component == IMAGE { !version.contains(wanted) } else { version != wanted };
            one.by_hand = matches!(component, "bmc" | "cec") && file.is_none();
            self.installed.push(one);
        }
        Ok(())
    }
}
