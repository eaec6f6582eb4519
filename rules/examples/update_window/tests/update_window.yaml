at: before_tenant_update
base: { instance.tenant: acme, site.weekday: monday, site.local_time: 10800 }
cases:
  - name: an update waits on a Monday
    expect: { step: update_window }
  - name: it begins on a Sunday at 03:00
    facts: { site.weekday: sunday }
    expect: { step: none }
  - name: other tenants do not wait
    facts: { instance.tenant: globex }
    expect: { step: none }
  - name: a restart does not wait for the window
    facts: { instance.reboot_requested: true }
    expect: { step: none, does: [redfish.force_restart, instance.clear_reboot_request] }
