//! What tenants ask for. They do not know what others do, and believe what they are shown.

use anyhow::{Context as _, Result, bail, ensure};
use controller::store::HostRecord;
use proto::{
    ConfigVersion,
    common::InstanceId,
    forge::{
        DiskImage, InstanceAllocationRequest, InstanceConfig, InstanceConfigUpdateRequest, InstanceInterfaceConfig,
        InstanceNetworkConfig, InstanceOperatingSystemConfig, InstanceReleaseRequest, InstancesByIdsRequest,
        InterfaceFunctionType, SyncState, TenantConfig, TenantState, forge_server::Forge as _,
        instance_interface_config::NetworkDetails, instance_operating_system_config::Variant,
    },
};
use tonic::Request;

use crate::{
    carelessness::Rental,
    config::{REFUSED_FUNCTION, Versions},
    logs::SECRET,
    site::Site,
    violation::Check,
};

/// Tenant organizations.
pub(crate) const TENANTS: [&str; 3] = ["amber", "blue", "cyan"];
/// How many hosts each may have. A careless run has no steps to spare for refusals, so it has two tenants without quotas.
pub(crate) const QUOTAS: [u32; 3] = [2, 2, 1];

impl Site {
    pub(crate) async fn tenant_acts(&mut self) -> Result<()> {
        let rented: Vec<(InstanceId, String)> = self
            .truth
            .hosts
            .iter()
            .filter_map(|record| record.instance.as_ref())
            .map(|instance| (instance.id.into(), instance.tenant.clone()))
            .collect();
        if rented.is_empty() || self.chance(30) {
            return self.allocate().await;
        }
        let (id, tenant) = rented[self.rng.usize(..rented.len())].clone();
        match self.rng.u32(..100) {
            0..=9 => self.update(id, &tenant).await,
            10..=15 => self.release(id).await,
            16..=25 => self.leave_refused_networks().await,
            _ => self.look_at(id).await,
        }
    }

    /// A config with interfaces in some of the tenant's networks.
    fn some_config(&mut self, tenant: &str) -> Option<(InstanceConfig, String)> {
        let vpcs = self.truth.vpcs.iter().filter(|vpc| vpc.tenant == tenant);
        let own: Vec<_> = vpcs.flat_map(|vpc| vpc.prefixes.iter().map(|prefix| (vpc.virtualization, prefix))).collect();
        if own.is_empty() {
            return None;
        }
        // Mostly requests that can be fulfilled: one kind of VPC, and another segment for each port.
        let (first, is_careful) = (self.rng.usize(..own.len()), self.rng.u32(..5) > 0);
        let kind = own[first].0;
        let own: Vec<_> = own.into_iter().filter(|(its, _)| *its == kind || !is_careful).collect();
        let (mut interfaces, mut what) = (Vec::new(), Vec::new());
        let last = if self.rng.bool() { REFUSED_FUNCTION } else { 1 };
        for (index, function) in [(0, None), (0, Some(0)), (0, Some(last)), (1, None), (1, Some(0))] {
            // A careless run has no steps to spare for requests that are refused.
            let is_left_out = self.careless.is_some() && (function.is_some() || !is_careful);
            if (index, function) != (0, None) && (is_left_out || self.rng.u32(..4) != 0) {
                continue;
            }
            let (_, prefix) = own[(first + interfaces.len()) % own.len()];
            let kind =
                if function.is_some() { InterfaceFunctionType::Virtual } else { InterfaceFunctionType::Physical };
            interfaces.push(InstanceInterfaceConfig {
                function_type: kind.into(),
                virtual_function_id: function,
                network_details: Some(NetworkDetails::VpcPrefixId(prefix.id.into())),
                device: Some("BlueField".to_owned()),
                device_instance: index,
                ..Default::default()
            });
            what.push(format!("{} on DPU {index}", prefix.prefix));
        }
        let config = InstanceConfig {
            tenant: Some(TenantConfig { tenant_organization_id: tenant.to_owned(), ..Default::default() }),
            network: Some(InstanceNetworkConfig { interfaces, auto: false }),
            os: Some(InstanceOperatingSystemConfig { user_data: Some(SECRET.to_owned()), ..Default::default() }),
            ..Default::default()
        };
        Some((config, what.join(", ")))
    }

    fn some_tenant(&mut self) -> &'static str {
        TENANTS[self.rng.usize(..TENANTS.len() - usize::from(self.careless.is_some()))]
    }

    async fn allocate(&mut self) -> Result<()> {
        let tenant = self.some_tenant();
        let at = self.rng.usize(..self.hosts.len());
        self.allocate_for(tenant, at).await
    }

    pub(crate) async fn allocate_host(&mut self, at: usize) -> Result<()> {
        let tenant = self.some_tenant();
        self.allocate_for(tenant, at).await
    }

    async fn allocate_for(&mut self, tenant: &str, at: usize) -> Result<()> {
        let host = &self.hosts[at];
        let (name, machine) = (host.name.clone(), (&host.id).into());
        let Some((mut config, what)) = self.some_config(tenant) else { return Ok(()) };
        let images = if self.careless.is_none() {
            60
        } else if at == 0 {
            0
        } else {
            40
        };
        if self.has_boot_service && self.chance(images) {
            let image = DiskImage {
                url: format!("http://user:{SECRET}@192.0.2.1/disk.qcow2"),
                sha256: "a".repeat(64),
                ..DiskImage::default()
            };
            config.os.get_or_insert_default().variant = Some(Variant::Image(image));
        }
        self.instances += 1;
        let id = InstanceId { value: uuid::Uuid::from_u128(self.instances.into()).to_string() };
        let (key, has_image) = (id.value.clone(), config.os.as_ref().is_some_and(|os| os.variant.is_some()));
        if let Some(careless) = &mut self.careless {
            let rental = Rental { host: at, tenant: tenant.to_owned(), has_image, ..Rental::default() };
            careless.rentals.insert(key.clone(), rental);
        }
        let request = InstanceAllocationRequest {
            machine_id: Some(machine),
            config: Some(config),
            instance_id: Some(id),
            allow_unhealthy_machine: self.chance(20),
            ..Default::default()
        };
        let forge = self.controller.forge.clone();
        let answer = self.call(async move { forge.allocate_instance(Request::new(request)).await }).await?;
        if let Some(rental) = self.careless.as_mut().and_then(|careless| careless.rentals.get_mut(&key)) {
            rental.is_granted = answer.is_ok();
        }
        let what = format!("{tenant} asks for {name} with {what}");
        match answer {
            Ok(_) => self.say(&format!("{what}: it is given"), ""),
            Err(status) if status.message().contains("may have") => {
                self.count("allocations beyond a quota refused");
                self.refused(&what, &status)?;
            }
            Err(status) => self.refused(&what, &status)?,
        }
        Ok(())
    }

    async fn update(&mut self, id: InstanceId, tenant: &str) -> Result<()> {
        let Some((config, what)) = self.some_config(tenant) else { return Ok(()) };
        let what = format!("{tenant} changes instance {} to {what}", short(&id));
        self.send_update(id, config, &what).await
    }

    /// Tenants whose network a DPU refuses for good ask for one without that function, or release the instance.
    /// A release that such a network holds up is repeated.
    pub(crate) async fn leave_refused_networks(&mut self) -> Result<()> {
        let waiting = self.truth.hosts.iter().filter(|host| match host.life.state.as_str() {
            "Assigned/WaitingForDpusToUp" => true,
            // A DPU that has fallen back to the admin network relays no report of the image.
            "Assigned/BootingWithDiscoveryImage" => host.observations.values().any(|seen| seen.network_error.is_some()),
            _ => false,
        });
        let released =
            waiting.filter_map(|host| host.instance.as_ref().filter(|one| one.deletion_requested_at.is_some()));
        for id in released.map(|instance| instance.id.into()).collect::<Vec<InstanceId>>() {
            self.release(id).await?;
        }
        let instances = self.truth.hosts.iter().filter_map(|record| record.instance.as_ref());
        let kept = instances.filter(|instance| instance.deletion_requested_at.is_none());
        let configs: Vec<(InstanceId, InstanceConfig)> = kept.map(|one| (one.id.into(), one.config.clone())).collect();
        for (id, mut config) in configs {
            let interfaces = &mut config.network.get_or_insert_default().interfaces;
            let before = interfaces.len();
            interfaces.retain(|interface| interface.virtual_function_id != Some(REFUSED_FUNCTION));
            if interfaces.len() == before {
                continue;
            }
            self.count("refused networks left");
            if self.chance(50) || !self.setup.packs[0].takes_early_updates() {
                self.release(id).await?;
            } else {
                let what = format!("instance {} gives up the function that its DPU refuses", short(&id));
                self.send_update(id, config, &what).await?;
            }
        }
        Ok(())
    }

    async fn send_update(&mut self, id: InstanceId, config: InstanceConfig, what: &str) -> Result<()> {
        let stale = self.chance(10).then(|| "V1-T1".to_owned());
        let mut instances = self.truth.hosts.iter().filter_map(|record| record.instance.as_ref());
        let before = instances.find(|instance| InstanceId::from(instance.id) == id);
        let version_before = before.map(|instance| instance.config_version.to_string());
        let request = InstanceConfigUpdateRequest {
            instance_id: Some(id),
            config: Some(config),
            if_version_match: stale.clone(),
            ..Default::default()
        };
        let forge = self.controller.forge.clone();
        match self.call(async move { forge.update_instance_config(Request::new(request)).await }).await? {
            Ok(after) if stale.is_some() => {
                let is_unchanged = Some(after.into_inner().config_version) == version_before;
                ensure!(is_unchanged, "{what}, although it names a version that the instance does not have");
            }
            Ok(_) => {
                self.say(what, "");
                self.count("instances changed");
            }
            Err(status) => self.refused(what, &status)?,
        }
        Ok(())
    }

    pub(crate) async fn release(&mut self, id: InstanceId) -> Result<()> {
        self.careless.iter_mut().for_each(|careless| careless.give_up(&id.value));
        // The ids of a year's instances are random, so they must stay out of the story.
        let what = if self.is_year() {
            "an instance is released".to_owned()
        } else {
            format!("instance {} is released", short(&id))
        };
        let (forge, request) =
            (self.controller.forge.clone(), InstanceReleaseRequest { id: Some(id), ..Default::default() });
        let answer = self.call(async move { forge.release_instance(Request::new(request)).await }).await?;
        self.answered(&what, answer).map(drop)
    }

    /// An instance may be shown wrongly for a moment only, so those that a DPU does not run yet are looked at all the time.
    pub(crate) async fn look_at_unapplied(&mut self) -> Result<()> {
        let open = self.truth.hosts.iter().filter(|record| self.never_ran(record).is_some());
        let ids: Vec<InstanceId> = open.filter_map(|record| Some(record.instance.as_ref()?.id.into())).collect();
        for id in ids {
            self.look_at(id).await?;
        }
        Ok(())
    }

    /// A DPU of a host with an instance, and the desired versions that it has yet to run.
    pub(crate) fn never_ran<'r>(&self, record: &'r HostRecord) -> Option<(&'r str, Versions)> {
        let ran = |dpu: &str, wanted: &Versions| {
            self.dpus.iter().any(|known| known.id.as_str() == dpu && known.ran.contains(wanted))
        };
        wanted(record).find(|(dpu, wanted)| !ran(dpu, wanted))
    }

    /// True if each DPU has run a version after which the tenant has asked only for changes of public addresses. Such an
    /// instance stays ready (docs/public-addresses.md).
    fn lacks_only_public_addresses(&self, record: &HostRecord) -> bool {
        let Some(instance) = &record.instance else { return false };
        let mut oldest = instance.desired_instance_version.number();
        while self.world.tenants.address_versions.contains(&(instance.id.to_string(), oldest)) {
            oldest -= 1;
        }
        let is_recent =
            |version: &str| version.parse::<ConfigVersion>().is_ok_and(|version| version.number() >= oldest);
        wanted(record).all(|(dpu, (wanted_network, wanted_own))| {
            let mut ran = self.dpus.iter().filter(|known| known.id.as_str() == dpu).flat_map(|known| &known.ran);
            ran.any(|(network, own)| *network == wanted_network && (*own == wanted_own || is_recent(own)))
        })
    }

    /// If an instance is shown as applied, every DPU has run its desired versions; if as ready, the host has booted, too.
    /// It may have ended since the last look at the database: then it is shown as terminated, with nothing pending.
    async fn look_at(&mut self, id: InstanceId) -> Result<()> {
        let request = InstancesByIdsRequest { instance_ids: vec![id.clone()] };
        let forge = self.controller.forge.clone();
        let mut answer = self.watch(forge.find_instances_by_ids(Request::new(request))).await?.into_inner();
        let Some(status) = answer.instances.pop().and_then(|instance| instance.status) else { return Ok(()) };
        let state = status.tenant.as_ref().map(|tenant| tenant.state());
        let is_ready = state == Some(TenantState::Ready);
        if !is_ready && status.configs_synced() != SyncState::Synced {
            return Ok(());
        }
        self.read_truth().await?;
        let record = self
            .truth
            .hosts
            .iter()
            .find(|record| record.instance.as_ref().is_some_and(|instance| instance.id.to_string() == id.value));
        if state == Some(TenantState::Terminated) {
            ensure!(record.is_none(), "instance {} is shown as terminated, but still has its host", id.value);
            return Ok(());
        }
        let record = record.with_context(|| format!("instance {} is shown, but is not stored", id.value))?;
        if let Some((dpu, wanted)) = self.never_ran(record) {
            if status.configs_synced() != SyncState::Synced && self.lacks_only_public_addresses(record) {
                return Ok(());
            }
            bail!("instance {} is shown as applied, but {dpu} never ran {wanted:?}", id.value);
        }
        if !is_ready {
            return Ok(());
        }
        for (at, host) in self.hosts.iter().enumerate() {
            let of_this = host.rented.as_ref().filter(|(rented, _)| *rented == id.value);
            let boots = self.machines.with(&host.bmc, |machine| machine.boots);
            if of_this.is_some_and(|(_, before)| boots <= *before) && host.has_run.as_ref() != Some(&id.value) {
                let text = format!("{} is ready for its tenant, but was not restarted", host.name);
                self.violation_on(at, Check::Ready, &text);
            }
        }
        self.say(&format!("instance {} is ready", short(&id)), "");
        Ok(())
    }
}

/// The versions that the DPUs of a host with an instance should run.
fn wanted(record: &HostRecord) -> impl Iterator<Item = (&str, Versions)> {
    let network = record.host.desired_network_version.to_string();
    record.dpus.iter().filter_map(move |dpu| {
        let instance = record.instance.as_ref()?;
        let serves = instance.interfaces.iter().any(|interface| interface.dpu_position == dpu.position);
        let own = if serves { instance.desired_instance_version.to_string() } else { String::new() };
        Some((dpu.id.as_str(), (network.clone(), own)))
    })
}

fn short(id: &InstanceId) -> &str {
    id.value.rsplit('-').next().unwrap_or_default().trim_start_matches('0')
}
