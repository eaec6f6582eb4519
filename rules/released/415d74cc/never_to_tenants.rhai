// What must never happen to a tenant is built in: `sitectl rules check` proves it for every pack, and the interlocks
// hold it back at run time. docs/reference/details-operation.md has the list.
// These functions are for a site's own `never` lines.

fn tenant_has_host(h) {
    h.instance.present && !h.instance.deletion_requested && !h.host.use_admin_network
}

fn system_runs(h) {
    h.state.path == "Assigned/Ready" || h.tenancy.system_may_run
}
