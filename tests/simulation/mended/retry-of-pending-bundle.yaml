title: "`host retry` is refused for a host that waits for a bundle, so repaired firmware is not measured again"
events:
  - tenants: {do: create_server, tenant: amber, name: a, host: 3}
  - rest
  - firmware: {do: tamper, host: 3}
  - tenants: {do: give_back, tenant: amber, name: a}
  - wait: 540
  # The technician's flashing restarts the host. The restore loses that boot, so only `retry` could bring another.
  - recovery: {do: back_up}
  - rest
  - recovery: {do: restore}
