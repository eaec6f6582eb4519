//! What a request takes for granted. A real request assumes nothing. A check looks past the releases that will end.

use std::collections::BTreeSet;

use fleet::{Instance, InstanceId};

use crate::ops::vacancies::Horizon;

#[derive(Debug, Clone, Default)]
pub(in crate::ops) struct Outlook {
    pub(in crate::ops) horizon: Horizon,
    /// The tenant will release these instances before it makes the request.
    pub(in crate::ops) released: BTreeSet<InstanceId>,
    /// It will give these of them back as broken, so their hosts will not be free.
    pub(in crate::ops) broken: BTreeSet<InstanceId>,
    /// The VPC of the request does not exist yet.
    pub(in crate::ops) has_new_vpc: bool,
    /// So many other servers will need an address in the same VPC.
    pub(in crate::ops) others_in_vpc: usize,
}

impl Outlook {
    /// Returns true if an instance is not being released, and is not about to be.
    pub(in crate::ops) fn keeps(&self, instance: &Instance) -> bool {
        instance.deletion_requested_at.is_none() && !self.released.contains(&instance.id)
    }

    /// Returns the same outlook, in which the site has finished its work on hosts.
    pub(in crate::ops) fn soon(&self) -> Self {
        Self { horizon: Horizon::Soon, ..self.clone() }
    }
}
