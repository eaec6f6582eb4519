//! The share of hosts that a pack may change, or bring into trouble. It applies to all hosts, and again to those of
//! tenants, so that many free hosts do not hide them. Pure.

/// A number of hosts, and how many of them have a tenant.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct HostCount {
    pub(super) all: u32,
    pub(super) of_tenants: u32,
}

impl HostCount {
    /// From whether each host has a tenant.
    pub(super) fn of(hosts: impl IntoIterator<Item = bool>) -> Self {
        let mut count = Self::default();
        hosts.into_iter().for_each(|has_tenant| count.add(has_tenant));
        count
    }

    pub(super) fn add(&mut self, has_tenant: bool) {
        self.all += 1;
        self.of_tenants += u32::from(has_tenant);
    }

    /// If these are more than a share of `whole`, from 0 to 1: how many of which, as in `3 of 8 hosts`.
    pub(super) fn beyond(self, share: f64, whole: Self) -> Option<String> {
        let groups = [(self.all, whole.all, "hosts"), (self.of_tenants, whole.of_tenants, "tenants' hosts")];
        let mut beyond =
            groups.into_iter().filter(|(part, all, _)| f64::from(*part) / f64::from((*all).max(1)) > share);
        beyond.next().map(|(part, all, noun)| format!("{part} of {all} {noun}"))
    }
}
