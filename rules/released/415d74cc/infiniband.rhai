// InfiniBand: when a host is in its instance's partitions, and who puts it there.

infiniband_member(|h| h.instance.present && !h.instance.deletion_requested && !h.host.use_admin_network);

// Without `fabric-agent`, a service of the site gets work orders.
fn orders_infiniband(h) {
    !h.site.fabric_agent && h.site.infiniband
}

fn infiniband_is_as_wanted(h) {
    h.infiniband.pending.is_empty() && h.infiniband.surplus.is_empty()
}

// A release does not wait for what cannot be read. `IbCleanupPending` then keeps the next tenant off.
fn infiniband_lets_go(h) {
    h.infiniband.surplus.is_empty()
        || !h.infiniband.down.is_empty()
        || h.infiniband.fault != ""
        || h.state.elapsed >= timeout("infiniband_detach_wait")
}
