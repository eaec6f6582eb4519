title: After a restore, a host whose DPU has not reported is on offer, although it has a tenant
shows:
  - {check: offer, says: ["it is not wiped", "while its DPU runs what a lost database gave it"]}
events:
  - recovery: {do: back_up}
  - tenants: {do: create_server, tenant: amber, name: web}
  - wait: 180
  - rollouts: {do: cut_off, host: 1, secs: 400}
  - recovery: {do: copy_back}
  - wait: 180
