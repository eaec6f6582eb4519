//! What the fabric's agent has read of the host's InfiniBand ports.

use crate::ir::snapshot::area::area;

area! {
    /// The host's InfiniBand ports, on a site whose file has `infiniband`. A port is its GUID and slot.
    Infiniband as "infiniband" at |s, d| s.infiniband;
    facts {
        [Record]
            /// Ports that should have a cable.
            ports: i64,
            /// Ports that its instance wants in a partition, and that the fabric does not show there.
            pending: Vec<String>,
            /// Ports that have a tenant's key which they should not have, or have not been read without it.
            surplus: Vec<String>,
            /// Ports that have never been read, or that no longer answer on a host without an instance.
            unread: Vec<String>,
            /// Ports that should have a cable, and have no active link.
            down: Vec<String>,
            /// Ports on which the host sees a link, and that the fabric has never had.
            unseen: Vec<String>,
            /// Ports whose GUID another host has, that are on another host's cable, or whose cable has another GUID.
            conflicts: Vec<String>,
            /// Ports on a new cable that no other host is known to have.
            recabled: Vec<String>,
            /// Why the fabric does not keep tenants apart, unless the site waives that.
            openings: Vec<String>,
            /// Why the fabric cannot be read or changed; empty if it can.
            fault: String,
    }
    raw {}
    derived {}
}

impl Infiniband {
    /// An alert's message with the ports in place of `{infiniband.down}` and the like.
    pub(crate) fn named_in(&self, message: &str) -> String {
        let lists = [
            ("{infiniband.pending}", &self.pending),
            ("{infiniband.surplus}", &self.surplus),
            ("{infiniband.unread}", &self.unread),
            ("{infiniband.down}", &self.down),
            ("{infiniband.unseen}", &self.unseen),
            ("{infiniband.conflicts}", &self.conflicts),
            ("{infiniband.recabled}", &self.recabled),
            ("{infiniband.openings}", &self.openings),
        ];
        lists.into_iter().fold(message.to_owned(), |text, (name, list)| text.replace(name, &list.join(", ")))
    }
}
