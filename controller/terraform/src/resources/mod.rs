//! The kinds of resources.

mod attachment;
mod demand;
mod image;
mod partition;
mod public_address;
mod releases;
mod reservations;
mod security_group;
mod server;
mod server_check;
mod server_plan;
mod shortage;
mod ssh_key;
mod successors;
mod vpc;

use crate::resource::Resource;

pub(crate) fn all() -> Vec<Box<dyn Resource>> {
    vec![
        Box::new(attachment::Attachment),
        Box::new(image::Image),
        Box::new(partition::Partition),
        Box::new(public_address::PublicAddress),
        Box::new(security_group::SecurityGroup),
        Box::new(server::Server::default()),
        Box::new(ssh_key::SshKey),
        Box::new(vpc::Vpc),
    ]
}
