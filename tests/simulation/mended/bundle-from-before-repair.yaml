title: The simulated operator approves a boot from before a repair, and with it the UEFI that a tenant has flashed
events:
  - tenants: {do: create_server, tenant: amber, name: a, host: 3}
  - tenants: {do: create_server, tenant: amber, name: b, host: 5}
  - rest
  - firmware: {do: tamper, host: 3}
  - firmware: {do: tamper, host: 5}
  - tenants: {do: give_back, tenant: amber, name: a, broken: false}
  - wait: 540
  # A silent DPU keeps the restored site paused, so it does not measure the host again after the repair.
  - recovery: {do: back_up}
  - rollouts: {do: cut_off, host: 8, secs: 1500}
  - recovery: {do: restore}
  - wait: 1500
  - recovery: {do: recover}
  - rest
  - tenants: {do: give_back, tenant: amber, name: b, broken: false}
  - wait: 1800
