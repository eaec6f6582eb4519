at: before_wipe
base: { tenancy.former_tenant: acme }
cases:
  - name: acme's disks are kept
    waited: 86399
    expect: { step: keep_disks }
  - name: they are wiped after a day, without an alert
    waited: 86400
    expect: { step: none, alerts: [] }
  - name: those of other tenants are wiped at once
    facts: { tenancy.former_tenant: globex }
    expect: { step: none }
