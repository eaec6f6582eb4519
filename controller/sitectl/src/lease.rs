//! `sitectl lease`.

use std::time::SystemTime;

use proto::site::{ListLeasesRequest, ListLeasesResponse, ManagementLease};

use crate::{
    connect::Controller,
    failure::Failure,
    output::{Format, ago, table},
    terminal::warn,
};

#[derive(clap::Subcommand)]
pub(crate) enum LeaseCommand {
    /// Lists the leases with their owners, and warns if the DHCP server has a fault
    List {
        /// Only those of this host, DPU, MAC or address
        filter: Option<String>,
    },
}

pub(crate) async fn run(command: LeaseCommand, mut controller: Controller, format: Format) -> Result<String, Failure> {
    let LeaseCommand::List { filter } = command;
    let mut all = ListLeasesResponse::default();
    loop {
        let failure = controller.failure();
        let request = ListLeasesRequest { filter: filter.clone().unwrap_or_default(), page: all.next_page };
        let mut page = controller.site.list_leases(request).await.map_err(failure)?.into_inner();
        all.leases.append(&mut page.leases);
        all = ListLeasesResponse { leases: all.leases, ..page };
        if all.next_page.is_empty() {
            break;
        }
    }
    for warning in std::iter::once(&all.fault).chain(&all.conflicts).filter(|text| !text.is_empty()) {
        warn(warning);
    }
    let now = SystemTime::now();
    let row = |lease: &ManagementLease| {
        let ManagementLease { address, mac, kind, owner, state, .. } = lease.clone();
        [address, mac, kind, owner, state, ago(&lease.renewed_at, now)]
    };
    let head = ["ADDRESS", "MAC", "KIND", "OWNER", "STATE", "RENEWED"];
    format.answer(&all, |all| table(head, all.leases.iter().map(row).collect(), "no leases"))
}
