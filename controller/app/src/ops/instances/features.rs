//! Requested features of an instance that the controller does not provide itself. Unless they are delegated to other
//! systems on the site, they are refused by their field's name: what is accepted is also done.

use std::collections::BTreeSet;

use fleet::{Instance, OthersFulfil, PortFunction};
use prost::Message;
use proto::forge::{self, instance_operating_system_config::Variant};

use crate::ops::detailed_error::{DetailedError, FieldFault, invalid_fields};

/// A requested feature: its field within the config, and its value.
#[derive(Debug, PartialEq)]
struct Feature {
    field: &'static str,
    /// As on the wire.
    value: Vec<u8>,
    /// `None` if nobody can fulfil it.
    by: Option<OthersFulfil>,
}

impl Feature {
    fn fault(&self, why: String) -> FieldFault {
        FieldFault { field: format!("config.{}", self.field), why }
    }
}

/// Refuses a config with a feature that nobody fulfils. Those that `before` has already stay: an instance from
/// schema 5 can have them.
pub(super) fn check_features(
    config: &forge::InstanceConfig,
    before: Option<&forge::InstanceConfig>,
    delegated: &BTreeSet<OthersFulfil>,
) -> Result<(), DetailedError> {
    let features = requested(config);
    let former = before.map(requested).unwrap_or_default();
    let unmet = features
        .iter()
        .filter(|feature| !feature.by.is_some_and(|by| delegated.contains(&by)) && !former.contains(feature));
    let faults: Vec<FieldFault> =
        unmet.map(|feature| feature.fault("nobody on this site does that".to_owned())).collect();
    if faults.is_empty() { Ok(()) } else { Err(invalid_fields(faults)) }
}

/// Refuses features that the instance's interfaces cannot fulfil. Those that were not fulfilled `before` either stay:
/// an instance from schema 5 can have them.
pub(super) fn check_interfaces_serve(
    config: &forge::InstanceConfig,
    instance: &Instance,
    before: Option<&Instance>,
    site: &rules::Site,
) -> Result<(), DetailedError> {
    let former = before.map(|before| unserved(&before.config, before, site)).unwrap_or_default();
    let unmet = unserved(config, instance, site).into_iter().filter(|one| !former.contains(one));
    let faults: Vec<FieldFault> = unmet.map(|(feature, needs)| feature.fault(format!("needs {needs}"))).collect();
    if faults.is_empty() { Ok(()) } else { Err(invalid_fields(faults)) }
}

/// Features that the interfaces which an instance is to have cannot fulfil, each with what it needs.
fn unserved(config: &forge::InstanceConfig, instance: &Instance, site: &rules::Site) -> Vec<(Feature, &'static str)> {
    let interfaces = instance.target_interfaces();
    // Only there a DPU serves metadata.
    if interfaces.iter().any(|one| one.function == PortFunction::Physical && one.address.is_ipv4()) {
        return Vec::new();
    }
    let mut unmet = requested(config);
    unmet.retain(|feature| {
        use OthersFulfil::{Ipxe, PhoneHome, SshKeys, UserData};
        matches!(feature.by, Some(Ipxe | PhoneHome | SshKeys | UserData))
    });
    if !interfaces.is_empty() {
        return unmet.into_iter().map(|feature| (feature, "a physical interface with IPv4")).collect();
    }
    // Such a host boots from the boot service, or from a server of the site, which reads the script and the user data.
    unmet.retain(|feature| feature.by == Some(OthersFulfil::PhoneHome) && !site.boot_without_dpus);
    let has_config_drive = site.boot_without_dpus
        && matches!(config.os.as_ref().and_then(|os| os.variant.as_ref()), Some(Variant::Image(_)));
    let hostname = if has_config_drive { "" } else { config.tenant.as_ref().map_or("", forge::TenantConfig::hostname) };
    let of_dpus = [("network_security_group_id", config.network_security_group_id()), ("tenant.hostname", hostname)];
    let of_dpus = of_dpus.into_iter().filter(|(_, value)| !value.is_empty());
    unmet.extend(of_dpus.map(|(field, value)| Feature { field, value: value.into(), by: None }));
    unmet.into_iter().map(|feature| (feature, "a host with DPUs")).collect()
}

fn requested(config: &forge::InstanceConfig) -> Vec<Feature> {
    // Without `..`, so that a new field is not forgotten.
    let forge::InstanceConfig {
        tenant,
        os,
        network: _,
        network_security_group_id: _,
        infiniband: _,
        dpu_extension_services: _,
        nvlink,
        spxconfig,
        power_profile,
    } = config;
    let mut features = Vec::new();
    let mut add = |field, by, value: Vec<u8>| {
        if !value.is_empty() {
            features.push(Feature { field, value, by });
        }
    };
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
            ssh_keys,
        } = os;
        match variant {
            Some(Variant::Ipxe(ipxe)) => add("os.ipxe", Some(OthersFulfil::Ipxe), ipxe.encode_to_vec()),
            Some(Variant::OsImageId(id)) => add("os.os_image_id", Some(OthersFulfil::OsImage), id.encode_to_vec()),
            Some(Variant::OperatingSystemId(id)) => {
                add("os.operating_system_id", Some(OthersFulfil::OperatingSystem), id.encode_to_vec());
            }
            Some(Variant::Image(image)) => add("os.image", Some(OthersFulfil::Image), image.encode_to_vec()),
            None => {}
        }
        let flag = |on: &bool| if *on { vec![1] } else { Vec::new() };
        add("os.phone_home_enabled", Some(OthersFulfil::PhoneHome), flag(phone_home_enabled));
        let every_boot = flag(run_provisioning_instructions_on_every_boot);
        add("os.run_provisioning_instructions_on_every_boot", Some(OthersFulfil::EveryBoot), every_boot);
        add("os.ssh_keys", Some(OthersFulfil::SshKeys), encoded(ssh_keys.as_ref()));
        add("os.user_data", Some(OthersFulfil::UserData), user_data.clone().unwrap_or_default().into_bytes());
    }
    features
}

fn encoded(message: Option<&impl Message>) -> Vec<u8> {
    message.map(Message::encode_to_vec).unwrap_or_default()
}
