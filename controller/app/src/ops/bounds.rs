//! Bounds what one tenant can store. `docs/reference/limits.md` states the figures.
//!
//! # Invariant
//!
//! A change is refused only if it makes something larger, and leaves it above its bound. What an earlier release or an
//! operator has stored can therefore be kept, shrunk and deleted.
//!
//! # The failure that it prevents
//!
//! The controller holds all that tenants store in memory, so one tenant could exhaust it for the whole site.
//!
//! # Order of steps
//!
//! An operation calls its check with the cache before it takes the database's writer, so that a refusal delays nobody.
//! Images, keys and groups are checked again in the transaction. Instances are not, because that reads all of a tenant's:
//! calls that run at the same time can pass the bound by their own size.

use fleet::{Instance, ItemContent, NamedItem, SecurityGroup, SiteCache, Used};
use prost::Message as _;
use proto::forge::{self, instance_operating_system_config::Variant};

use super::{
    caller::Caller,
    context::Operations,
    detailed_error::{DetailedError, invalid_field},
    error::OpError,
    fields::short_text,
    reason::Reason,
};

/// A tenant may have this many images and keys.
const MAX_ITEMS: usize = 500;
const MAX_GROUPS: usize = 256;
/// An RSA key of 16,384 bits has less than 3 KiB.
const MAX_KEY_BYTES: usize = 16 << 10;
/// An instance may have this many SSH keys.
pub(super) const MAX_KEYS: usize = 100;
/// A whole config may have this many bytes, as it is stored and sent with each list of instances.
pub(super) const MAX_CONFIG_BYTES: usize = 128 << 10;
/// No host has as many interfaces of one kind.
const MAX_INTERFACES: usize = 512;
/// A control character takes six bytes in the database and in JSON.
const MAX_CONTROL_CHARACTERS: usize = 1_000;
/// So much of each instance is not counted, so that the bound does not limit the number of ordinary instances.
const UNCOUNTED_INSTANCE_BYTES: usize = 16 << 10;

/// A bound on all of a tenant's things of one kind.
struct Total {
    max: usize,
    /// These words follow a number in a refusal.
    unit: &'static str,
}

const ITEM_BYTES: Total = Total { max: 2 << 20, unit: "bytes of images and keys" };
const RULES: Total = Total { max: 20_000, unit: "rules in its security groups" };
const INSTANCE_BYTES: Total =
    Total { max: 64 << 20, unit: "bytes of user data, keys and labels beyond the first 16 KiB of each instance" };

/// The size of what a call changes.
#[derive(Clone, Copy)]
struct Growth {
    from: usize,
    to: usize,
}

impl Growth {
    fn passes(self, max: usize) -> bool {
        self.to > self.from && self.to > max
    }
}

impl Total {
    /// `stored` returns the present total. It is called only if something grows.
    fn check(&self, factor: usize, growth: Growth, stored: impl FnOnce() -> usize) -> Result<(), OpError> {
        if growth.to <= growth.from {
            return Ok(());
        }
        let max = self.max.saturating_mul(factor);
        let total = stored() + growth.to - growth.from;
        if total > max {
            let why =
                format!("the tenant may have {max} {}, and would have {total}: shrink or delete some first", self.unit);
            return Err(OpError::Exhausted(why).because(Reason::LimitReached));
        }
        Ok(())
    }
}

impl Operations {
    fn storage_factor(&self) -> usize {
        self.settings.storage_factor.map_or(1, |factor| factor.get().into())
    }

    /// Refuses an image or a key that is too large by itself, or beside the `stored` ones of its owner.
    pub(super) fn check_item_bounds<'a>(
        &self,
        caller: &Caller,
        stored: impl Iterator<Item = &'a NamedItem> + Clone,
        item: &NamedItem,
    ) -> Result<(), DetailedError> {
        let former =
            stored.clone().find(|other| other.name == item.name && other.content.kind() == item.content.kind());
        let growth = Growth { from: former.map_or(0, item_bytes), to: item_bytes(item) };
        let (field, max) = match item.content {
            ItemContent::SshKey(_) => ("public_key", MAX_KEY_BYTES),
            _ => ("ca_pem", MAX_CONFIG_BYTES),
        };
        if growth.passes(max) {
            return Err(invalid_field(
                field,
                format_args!("an {} may have {max} bytes, not {}", item.content.kind(), growth.to),
            ));
        }
        if caller.tenant().is_none() {
            return Ok(());
        }
        if former.is_none() {
            caller.check_tenant_limit(|| stored.clone().count(), MAX_ITEMS, "images and keys")?;
        }
        Ok(ITEM_BYTES.check(self.storage_factor(), growth, || stored.map(item_bytes).sum())?)
    }

    /// Refuses a tenant one group too many, or too many rules. The group has the name that the caller has given.
    pub(super) fn check_group_bounds(
        &self,
        caller: &Caller,
        site: &SiteCache,
        group: &SecurityGroup,
    ) -> Result<(), OpError> {
        let Some(tenant) = caller.tenant() else { return Ok(()) };
        let networks = site.networks();
        let own = || networks.groups().filter(|other| other.tenant == tenant);
        let names = caller.candidate_names(&group.name);
        let former = names.iter().filter_map(|name| networks.group(name)).find(|other| other.tenant == tenant);
        if former.is_none() {
            caller.check_tenant_limit(|| own().count(), MAX_GROUPS, "security groups")?;
        }
        let growth = Growth { from: former.map_or(0, |former| former.rules.len()), to: group.rules.len() };
        RULES.check(self.storage_factor(), growth, || own().map(|other| other.rules.len()).sum())
    }

    /// Refuses instances that are too large by themselves, or beside the others of the caller's tenant.
    pub(super) fn check_instance_bounds(
        &self,
        caller: &Caller,
        site: &SiteCache,
        wanted: WantedInstances<'_>,
    ) -> Result<(), DetailedError> {
        let WantedInstances { config, metadata, count, former } = wanted;
        let former_config = former.map(|instance| &instance.config);
        let size = Growth { from: former_config.map_or(0, |config| config.encoded_len()), to: config.encoded_len() };
        if size.passes(MAX_CONFIG_BYTES) {
            return Err(invalid_field("config", format_args!("{} bytes are more than {MAX_CONFIG_BYTES}", size.to)));
        }
        let Some(tenant) = caller.tenant() else { return Ok(()) };
        check_expansion(config, former_config)?;
        let of_stored = |instance: &Instance| counted_bytes(&instance.config, &instance.metadata);
        let stored = || {
            let hosts = site.hosts_using(Used::Tenant(tenant));
            let instances = hosts.iter().filter_map(|record| record.instance.as_ref());
            instances.filter(|instance| instance.tenant == tenant).map(of_stored).sum()
        };
        let growth = Growth { from: former.map_or(0, of_stored), to: count * counted_bytes(config, metadata) };
        Ok(INSTANCE_BYTES.check(self.storage_factor(), growth, stored)?)
    }
}

/// Instances as a call would store them.
pub(super) struct WantedInstances<'a> {
    pub(super) config: &'a forge::InstanceConfig,
    pub(super) metadata: &'a forge::Metadata,
    pub(super) count: usize,
    /// The instance that the call changes, if it creates none.
    pub(super) former: Option<&'a Instance>,
}

/// Refuses the SSH keys of a request for servers by their number, before their names are looked up.
pub(super) fn check_key_count(count: usize) -> Result<(), DetailedError> {
    if count > MAX_KEYS { Err(invalid_field("ssh_keys", format_args!("more than {MAX_KEYS} keys"))) } else { Ok(()) }
}

/// Refuses the parts of a config that cost much more than their own size.
fn check_expansion(
    config: &forge::InstanceConfig,
    former: Option<&forge::InstanceConfig>,
) -> Result<(), DetailedError> {
    let escaped = Growth { from: former.map_or(0, control_characters), to: control_characters(config) };
    if escaped.passes(MAX_CONTROL_CHARACTERS) {
        let why = format!(
            "has more than {MAX_CONTROL_CHARACTERS} control characters, with the iPXE script: encode binary data in base64"
        );
        return Err(invalid_field("config.os.user_data", why));
    }
    let too_many = |field| invalid_field(field, format_args!("more than {MAX_INTERFACES} interfaces"));
    if config.infiniband.as_ref().is_some_and(|infiniband| infiniband.ib_interfaces.len() > MAX_INTERFACES) {
        return Err(too_many("config.infiniband.ib_interfaces"));
    }
    let Some(network) = &config.network else { return Ok(()) };
    if former.is_some_and(|former| former.network == config.network) {
        return Ok(());
    }
    if network.interfaces.len() > MAX_INTERFACES {
        return Err(too_many("config.network.interfaces"));
    }
    // An instance keeps the interfaces of each update that was replaced, with their devices' names.
    for (index, interface) in network.interfaces.iter().enumerate() {
        short_text(&format_args!("config.network.interfaces[{index}].device"), interface.device())?;
    }
    Ok(())
}

fn control_characters(config: &forge::InstanceConfig) -> usize {
    let Some(os) = &config.os else { return 0 };
    let script = if let Some(Variant::Ipxe(inline)) = &os.variant { inline.ipxe_script.as_str() } else { "" };
    os.user_data()
        .bytes()
        .chain(script.bytes())
        .filter(|byte| byte.is_ascii_control() && !byte.is_ascii_whitespace())
        .count()
}

pub(super) fn item_bytes(item: &NamedItem) -> usize {
    match &item.content {
        ItemContent::Image(image) => image.encoded_len(),
        ItemContent::SshKey(key) => key.len(),
        _ => 0,
    }
}

pub(super) fn instance_bytes(config: &forge::InstanceConfig, metadata: &forge::Metadata) -> usize {
    config.encoded_len() + metadata.encoded_len()
}

fn counted_bytes(config: &forge::InstanceConfig, metadata: &forge::Metadata) -> usize {
    instance_bytes(config, metadata).saturating_sub(UNCOUNTED_INSTANCE_BYTES)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_total_may_reach_its_bound_and_may_shrink_above_it() {
        let passes = |stored, from, to| RULES.check(1, Growth { from, to }, || stored).is_ok();
        assert!(passes(19_999, 5, 6));
        assert!(!passes(19_999, 5, 7));
        assert!(passes(50_000, 5, 5));
        assert!(passes(50_000, 5, 4));
        assert!(!passes(50_000, 5, 6));
        assert!(RULES.check(3, Growth { from: 5, to: 6 }, || 50_000).is_ok());
    }

    #[test]
    fn what_would_expand_is_refused_unless_it_is_stored_already() {
        let with_interfaces = |count, device: String| {
            let interfaces = vec![forge::InstanceInterfaceConfig { device: Some(device), ..Default::default() }; count];
            forge::InstanceConfig {
                network: Some(forge::InstanceNetworkConfig { interfaces, auto: false }),
                ..Default::default()
            }
        };
        let with_user_data = |text| {
            let os = forge::InstanceOperatingSystemConfig { user_data: Some(text), ..Default::default() };
            forge::InstanceConfig { os: Some(os), ..Default::default() }
        };
        assert!(check_expansion(&with_user_data("\ta\r\n".repeat(2_000)), None).is_ok());
        for (config, field) in [
            (with_user_data("\u{1}".repeat(1_001)), "config.os.user_data"),
            (with_interfaces(513, String::new()), "config.network.interfaces"),
            (with_interfaces(1, "x".repeat(257)), "config.network.interfaces[0].device"),
        ] {
            assert_eq!(check_expansion(&config, None).unwrap_err().field(), Some(field));
            assert!(check_expansion(&config, Some(&config)).is_ok());
        }
    }
}
