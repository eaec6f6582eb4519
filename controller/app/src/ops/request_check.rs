//! Tells a client what a request would get, and changes nothing.
//!
//! The request goes through its own operation, whose transaction is rolled back, so no second list of checks can differ
//! from the first. For servers and VPCs, that transaction first finishes the releases that will end by themselves.

use proto::site::{RequestCheck, request_check::Request};

use super::{
    caller::Caller,
    context::Operations,
    detailed_error::{DetailedError, invalid_field},
    networks::deletions_ahead::VpcPremises,
};

impl Operations {
    /// Returns the warning that a request would get, if it would be accepted.
    pub async fn check_request(&self, caller: &Caller, check: RequestCheck) -> Result<Option<String>, DetailedError> {
        let caller = &caller.on_trial();
        let mut warning = None;
        if !check.replaced_vpc.is_empty() && !matches!(check.request, Some(Request::Vpc(_))) {
            return Err(invalid_field("replaced_vpc", "needs `vpc`"));
        }
        if check.servers_in_vpc > 0 && !matches!(check.request, Some(Request::Vpc(_))) {
            return Err(invalid_field("servers_in_vpc", "needs `vpc`"));
        }
        let premises = VpcPremises { replaced: &check.replaced_vpc, servers: check.servers_in_vpc as usize };
        match check.request.ok_or_else(|| invalid_field("request", "is missing"))? {
            Request::Servers(servers) => {
                Box::pin(self.check_servers(caller, &servers)).await?;
                warning = servers.request.and_then(|request| self.creation_warning(caller, &request));
            }
            Request::Image(image) => {
                warning = self.image_warning(caller, &image);
                Box::pin(self.put_image_detailed(caller, image)).await?;
            }
            Request::Vpc(vpc) => Box::pin(self.check_vpc(caller, &vpc, premises)).await?,
            Request::VpcUpdate(update) => drop(Box::pin(self.update_vpc_detailed(caller, &update)).await?),
            Request::SecurityGroup(group) => drop(Box::pin(self.put_security_group_detailed(caller, group)).await?),
            Request::SshKey(key) => drop(Box::pin(self.put_ssh_key_detailed(caller, key)).await?),
            Request::PublicAddress(address) => drop(Box::pin(self.create_public_address(caller, &address)).await?),
            Request::Partition(partition) => drop(Box::pin(self.create_partition_detailed(caller, partition)).await?),
        }
        Ok(warning)
    }
}
