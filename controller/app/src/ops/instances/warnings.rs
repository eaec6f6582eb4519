//! What a caller should know of a request that the site accepts all the same. Every client is told, in `X-Warning`.

use std::collections::BTreeSet;

use fleet::{
    ImageUrl, SiteCache, Vpc, VpcPrefix,
    network::{address_in, blocked_server, requested_prefixes},
};
use proto::{
    forge::{self, instance_operating_system_config::Variant},
    tenants::{Image, InstallOptions},
};

use super::{placement::tenant_of, repeats::hostname, tenant_view::unapproved_updates};
use crate::{
    input::{image_format, user_data},
    ops::{
        caller::Caller,
        context::Operations,
        detailed_error::{DetailedError, field_error},
        error::OpError,
        reason::Reason,
        tenant_name::{TenantFilter, TenantName},
        tenants::capacity::rented_hosts,
    },
};

/// Returns several warnings as one.
pub(in crate::ops) fn joined(warnings: impl IntoIterator<Item = Option<String>>) -> Option<String> {
    warnings.into_iter().flatten().reduce(|all, one| format!("{all}; {one}"))
}

/// Returns the warnings about a server's user data and its options for the installation.
#[must_use]
pub fn system_warning(sent_user_data: &str, install: Option<&InstallOptions>) -> Option<String> {
    let url = install.map_or("", |install| &install.url);
    doubts(sent_user_data, url, install.map_or("", |install| &install.ipxe_script))
}

/// Returns the same for the config of an instance.
#[must_use]
pub fn config_warning(config: Option<&forge::InstanceConfig>) -> Option<String> {
    let os = config?.os.as_ref()?;
    match &os.variant {
        Some(Variant::Image(image)) => doubts(os.user_data(), &image.url, ""),
        Some(Variant::Ipxe(inline)) => doubts(os.user_data(), "", &inline.ipxe_script),
        _ => doubts(os.user_data(), "", ""),
    }
}

fn doubts(sent_user_data: &str, url: &str, script: &str) -> Option<String> {
    // A text that is too large is refused, and is not worth parsing.
    let is_checked = sent_user_data.len() <= crate::ops::bounds::MAX_CONFIG_BYTES;
    let of_user_data = if is_checked { user_data::doubt(&user_data::cleaned(sent_user_data)) } else { None };
    let is_no_script = !script.is_empty() && !script.trim_start().starts_with("#!ipxe");
    joined([
        of_user_data.map(|doubt| format!("user_data: {doubt}")),
        image_format::doubt(url),
        is_no_script.then(|| "an iPXE script begins with the line `#!ipxe`".to_owned()),
    ])
}

impl Operations {
    /// What a caller should know of an allocation that will be accepted all the same.
    #[must_use]
    pub fn allocation_warning(&self, caller: &Caller, request: &forge::InstanceAllocationRequest) -> Option<String> {
        let tenant = tenant_of(caller, request);
        let config = request.config.as_ref();
        let mut keys = BTreeSet::new();
        let twice =
            request.metadata.iter().flat_map(|metadata| &metadata.labels).find(|label| !keys.insert(&label.key));
        joined([
            self.new_tenant_warning(caller, tenant),
            config.and_then(hostname).and_then(|name| self.shared_hostname_warning(caller, tenant, name, None)),
            twice.map(|label| format!("the label `{}` is given twice", label.key.escape_default())),
            config_warning(config),
            self.cached_now().zip(config).and_then(|(cache, config)| self.blocked_image(&cache, caller, config)),
        ])
    }

    /// Returns a warning if one of a tenant's instances has a host name, apart from the one that is called `own_name`.
    pub(in crate::ops) fn shared_hostname_warning(
        &self,
        caller: &Caller,
        tenant: &str,
        name: &str,
        own_name: Option<&str>,
    ) -> Option<String> {
        let hosts = rented_hosts(&*self.cached_now()?, caller, &TenantFilter::Only(TenantName::new(tenant)));
        let mut others = hosts.iter().filter_map(|record| record.instance.as_ref());
        let other = others.find(|other| {
            other.deletion_requested_at.is_none()
                && own_name != Some(&other.metadata.name)
                && hostname(&other.config).is_some_and(|it| it.eq_ignore_ascii_case(name))
        })?;
        Some(format!("instance {} has the host name `{}` too", other.id, name.escape_default()))
    }

    /// Returns what a caller should know of an image that it stores.
    #[must_use]
    pub fn image_warning(&self, caller: &Caller, image: &Image) -> Option<String> {
        let blocked = || {
            let cache = self.cached_now()?;
            let networks = cache.networks();
            let address = address_in(&image.url)?;
            let has_it = |vpc: &&Vpc| vpc.prefixes.iter().flat_map(VpcPrefix::nets).any(|net| net.contains(&address));
            let own = networks.vpcs().filter(|vpc| caller.sees(&vpc.tenant)).find(has_it);
            self.blocked_url(own, &[], &image.url)
        };
        joined([image_format::doubt(&image.url), blocked()])
    }

    /// Returns a warning if a request consents to updates although none is pending.
    #[must_use]
    pub fn consent_warning(&self, caller: &Caller, instance_id: &str) -> Option<String> {
        let cache = self.cached_now()?;
        let record = cache.current(&cache.host_of_instance(instance_id.parse().ok()?)?)?;
        let is_seen = record.instance.as_ref().is_some_and(|instance| caller.sees(&instance.tenant));
        let has_none = unapproved_updates(&record, self.queries.switches()).is_empty();
        (is_seen && has_none).then(|| "no update is pending, so none will run".to_owned())
    }

    /// Refuses an image that the host could not download, before the host is taken or its system is given up.
    pub(in crate::ops) fn check_image_reachable(
        &self,
        cache: &SiteCache,
        caller: &Caller,
        config: &forge::InstanceConfig,
    ) -> Result<(), DetailedError> {
        let Some(why) = self.blocked_image(cache, caller, config) else { return Ok(()) };
        Err(field_error(OpError::FailedPrecondition, "image", why).because(Reason::Refused))
    }

    fn blocked_image(&self, cache: &SiteCache, caller: &Caller, config: &forge::InstanceConfig) -> Option<String> {
        let Variant::Image(image) = config.os.as_ref()?.variant.as_ref()? else { return None };
        let url = ImageUrl::parse(&image.url).ok()?;
        let networks = cache.networks();
        let mut warning = None;
        for prefix in requested_prefixes(config.network.as_ref()?) {
            let vpc = networks.vpc_of_prefix(prefix).filter(|vpc| caller.sees(&vpc.tenant))?;
            let peers: Vec<&Vpc> = vpc.peers.iter().filter_map(|peer| networks.vpc(*peer)).collect();
            // One interface that reaches the server may be enough.
            warning = Some(self.blocked_url(Some(vpc), &peers, url.expose())?);
        }
        warning
    }

    /// Without a boot service, another system installs images, and it may fetch them from anywhere.
    fn blocked_url(&self, vpc: Option<&Vpc>, peers: &[&Vpc], url: &str) -> Option<String> {
        if !self.has_boot_service() {
            return None;
        }
        let address = blocked_server(&*self.active_network().ok()?, vpc, peers, url)?;
        Some(format!(
            "hosts cannot download from {address}, which the site's isolation policy blocks: an operator can open that \
             server in `network.services` of the site file"
        ))
    }
}
