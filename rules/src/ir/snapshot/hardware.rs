//! The host's components, as its discovery image has reported them.

use crate::ir::snapshot::area::area;

area! {
    /// The host's hardware inventory.
    Hardware as "hardware" at |s, d| s.hardware;
    facts {
        [DiscoveryImage]
            /// The image has reported an inventory. Without one, the numbers of components are 0.
            reported: bool,
            /// The system's model.
            model: String,
            /// Processors.
            processors: i64,
            /// Cores of all processors.
            cores: i64,
            /// Memory in GiB.
            memory_gib: i64,
            /// Disks.
            disks: i64,
            /// Network ports.
            nics: i64,
            /// GPUs.
            gpus: i64,
            /// Disks that the host had and no longer reports. Its next cleaning fails.
            missing_disks: i64,
            /// GPUs, network adapters, processors, memory and cabled InfiniBand ports that an earlier inventory had.
            missing_parts: Vec<String>,
            /// Disks that have appeared and have not been wiped since; `host.cleaning_due` is then true.
            new_disks: i64,
            /// The host is listed with a serial, and reports only others.
            serial_mismatch: bool,
            /// It has disks, and none has sectors of 512 bytes, for which usual images are made.
            only_4k_sectors: bool,
            /// The methods that wiped disks in the last cleaning, such as `nvme-sanitize-crypto` or `overwrite`.
            wipe_methods: Vec<String>,
            /// The methods that disks offered and refused in that cleaning.
            refused_wipe_methods: Vec<String>,
        [Record]
            /// The site file has SKUs, so the controller supplies `validation.sku_*` instead of a service.
            skus_in_site_file: bool,
            /// The host's SKU in such a site, assigned or matched; empty for none.
            sku: String,
            /// The host's BMC has not shown its accounts yet, so a later reading has nothing to be compared with.
            bmc_accounts_unread: bool,
            /// The BMC's accounts have not been compared since the last tenant, or since an operator has accepted them.
            bmc_accounts_due: bool,
            /// Only one reading has shown the changed accounts. After the host's next start, a second one is due.
            bmc_accounts_unconfirmed: bool,
            /// The accounts that were new or had more rights at the last comparison, or that they could not be read.
            bmc_account_changes: Vec<String>,
    }
    raw {}
    derived {}
}

impl Hardware {
    /// Returns an alert's message with these lists in place of `{hardware.missing_parts}` and
    /// `{hardware.bmc_account_changes}`.
    pub(crate) fn named_in(&self, message: &str) -> String {
        message
            .replace("{hardware.missing_parts}", &self.missing_parts.join(", "))
            .replace("{hardware.bmc_account_changes}", &self.bmc_account_changes.join(", "))
    }
}
