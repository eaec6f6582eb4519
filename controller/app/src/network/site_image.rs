//! Gives a host a new network version when its DPUs have to open or close for the site's discovery image.

use fleet::{
    HostRecord, Instance, VpcDns,
    network::{admits_site_image, dns_vpc},
};
use store::{StoreError, Tx};
use types::Timestamp;

/// Call this after a host's requests may have changed. `before` is the host's record from before that change.
pub(crate) async fn renew_for_site_image(tx: &mut Tx, before: &HostRecord, now: Timestamp) -> Result<(), StoreError> {
    let Some(instance) = &before.instance else { return Ok(()) };
    if before.host.use_admin_network {
        return Ok(());
    }
    let after = tx.host_record(&before.host.id).await?;
    let has_changed = admits_site_image(instance, &before.requests) != admits_site_image(instance, &after.requests);
    if has_changed && shuts_out_site_image(tx, instance).await? {
        tx.move_host_network_past(&after.host.id, after.host.desired_network_version, now).await?;
    }
    Ok(())
}

/// True if the image needs an opening: in a security group, or on a primary DPU that the instance does not use. It also
/// needs the site's name servers in place of a VPC's.
async fn shuts_out_site_image(tx: &mut Tx, instance: &Instance) -> Result<bool, StoreError> {
    const PRIMARY: u32 = 0;
    if instance.interfaces.is_empty() {
        return Ok(false);
    }
    if instance.own_group().is_some() || instance.interfaces.iter().all(|interface| interface.dpu_position != PRIMARY) {
        return Ok(true);
    }
    if let Some(vpc) = dns_vpc(instance)
        && tx.vpc_dns(vpc).await? != VpcDns::default()
    {
        return Ok(true);
    }
    let ids = Vec::from_iter(instance.interfaces.iter().map(|interface| interface.vpc));
    Ok(tx.vpcs_by_id(&ids).await?.iter().any(|vpc| vpc.security_group.is_some()))
}
