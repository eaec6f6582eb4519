//! Wishes in an instance's config that the controller does not fulfil itself. Unless others on the site do, they are
//! refused by their field's name: what is accepted is also done.

use std::collections::BTreeSet;

use prost::Message;
use proto::forge::{self, instance_operating_system_config::Variant};
use tonic::Status;

use crate::{
    OthersFulfil,
    store::{Instance, PortFunction, UpdateStage},
};

/// A wish: its field within the config, and its value.
#[derive(Debug, PartialEq)]
struct Wish {
    field: &'static str,
    /// As on the wire.
    value: Vec<u8>,
    /// `None` if nobody can fulfil it.
    by: Option<OthersFulfil>,
}

/// Refuses a config with a wish that nobody fulfils. Those that `before` has already stay: an earlier release accepted
/// them.
pub(super) fn check_wishes(
    config: &forge::InstanceConfig,
    before: Option<&forge::InstanceConfig>,
    others: &BTreeSet<OthersFulfil>,
) -> Result<(), Status> {
    let (wishes, former) = (wishes(config), before.map(wishes).unwrap_or_default());
    let lost = wishes.iter().filter(|wish| !wish.by.is_some_and(|by| others.contains(&by)) && !former.contains(wish));
    let faults: Vec<String> =
        lost.map(|wish| format!("config.{}: nobody on this site does that", wish.field)).collect();
    if faults.is_empty() { Ok(()) } else { Err(Status::invalid_argument(faults.join("; "))) }
}

/// Refuses wishes that the instance's interfaces cannot fulfil. Those that were not fulfilled `before` either stay: an earlier
/// release accepted them.
pub(super) fn check_interfaces_serve(
    config: &forge::InstanceConfig,
    instance: &Instance,
    before: Option<&Instance>,
) -> Result<(), Status> {
    let former = before.map(|before| unserved(&before.config, before)).unwrap_or_default();
    let lost = unserved(config, instance).into_iter().filter(|one| !former.contains(one));
    let faults: Vec<String> = lost.map(|(wish, needs)| format!("config.{}: needs {needs}", wish.field)).collect();
    if faults.is_empty() { Ok(()) } else { Err(Status::invalid_argument(faults.join("; "))) }
}

/// Wishes that the interfaces which an instance is to have cannot fulfil, each with what it needs.
fn unserved(config: &forge::InstanceConfig, instance: &Instance) -> Vec<(Wish, &'static str)> {
    let update = instance.network_update.as_ref().filter(|update| update.stage == UpdateStage::Requested);
    let interfaces = update.map_or(&instance.interfaces, |update| &update.interfaces);
    // Only there a DPU serves metadata.
    if interfaces.iter().any(|one| one.function == PortFunction::Physical && one.address.is_ipv4()) {
        return Vec::new();
    }
    let mut lost = wishes(config);
    lost.retain(|wish| matches!(wish.by, Some(OthersFulfil::Ipxe | OthersFulfil::PhoneHome | OthersFulfil::UserData)));
    if !interfaces.is_empty() {
        return lost.into_iter().map(|wish| (wish, "a physical interface with IPv4")).collect();
    }
    // Such a host boots from a server of the site, which reads the script and the user data.
    lost.retain(|wish| wish.by == Some(OthersFulfil::PhoneHome));
    let hostname = config.tenant.as_ref().map_or("", forge::TenantConfig::hostname);
    let of_dpus = [("network_security_group_id", config.network_security_group_id()), ("tenant.hostname", hostname)];
    let of_dpus = of_dpus.into_iter().filter(|(_, value)| !value.is_empty());
    lost.extend(of_dpus.map(|(field, value)| Wish { field, value: value.into(), by: None }));
    lost.into_iter().map(|wish| (wish, "a host with DPUs")).collect()
}

fn wishes(config: &forge::InstanceConfig) -> Vec<Wish> {
    // Without `..`, so that a new field is not forgotten.
    let forge::InstanceConfig {
        tenant,
        os,
        network: _,
        network_security_group_id: _,
        infiniband,
        dpu_extension_services: _,
        nvlink,
        spxconfig,
        power_profile,
    } = config;
    let mut wishes = Vec::new();
    let mut add = |field, by, value: Vec<u8>| {
        if !value.is_empty() {
            wishes.push(Wish { field, value, by });
        }
    };
    add("infiniband.ib_interfaces", None, encoded(infiniband.as_ref()));
    add("nvlink.gpu_configs", None, encoded(nvlink.as_ref()));
    add("spxconfig.spx_attachments", None, encoded(spxconfig.as_ref()));
    add("power_profile", None, power_profile.clone().unwrap_or_default().into_bytes());
    if let Some(tenant) = tenant {
        let forge::TenantConfig { tenant_organization_id: _, tenant_keyset_ids, hostname: _ } = tenant;
        let keysets = forge::TenantConfig { tenant_keyset_ids: tenant_keyset_ids.clone(), ..Default::default() };
        add("tenant.tenantKeysetIds", Some(OthersFulfil::Keysets), keysets.encode_to_vec());
    }
    if let Some(os) = os {
        let forge::InstanceOperatingSystemConfig {
            variant,
            phone_home_enabled,
            run_provisioning_instructions_on_every_boot,
            user_data,
        } = os;
        match variant {
            Some(Variant::Ipxe(ipxe)) => add("os.ipxe", Some(OthersFulfil::Ipxe), ipxe.encode_to_vec()),
            Some(Variant::OsImageId(id)) => add("os.os_image_id", Some(OthersFulfil::OsImage), id.encode_to_vec()),
            Some(Variant::OperatingSystemId(id)) => {
                add("os.operating_system_id", Some(OthersFulfil::OperatingSystem), id.encode_to_vec());
            }
            None => {}
        }
        let flag = |on: &bool| if *on { vec![1] } else { Vec::new() };
        add("os.phone_home_enabled", Some(OthersFulfil::PhoneHome), flag(phone_home_enabled));
        let every_boot = flag(run_provisioning_instructions_on_every_boot);
        add("os.run_provisioning_instructions_on_every_boot", Some(OthersFulfil::EveryBoot), every_boot);
        add("os.user_data", Some(OthersFulfil::UserData), user_data.clone().unwrap_or_default().into_bytes());
    }
    wishes
}

fn encoded(message: Option<&impl Message>) -> Vec<u8> {
    message.map(Message::encode_to_vec).unwrap_or_default()
}
