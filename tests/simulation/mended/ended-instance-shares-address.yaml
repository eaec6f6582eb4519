title: An accepted DPU brings an ended instance back, whose address a DPU that is off has got since
events:
  - tenants: {do: create_server, tenant: amber, name: a, host: 3}
  - rest
  - recovery: {do: back_up}
  - tenants: {do: give_back, tenant: amber, name: a, broken: false}
  - rest
  - tenants: {do: create_server, tenant: amber, name: b, host: 4}
  - rest
  # The database goes back while the release has the host off.
  - tenants: {do: give_back, tenant: amber, name: b, broken: false}
  - wait: 55
  - recovery: {do: copy_back}
  - wait: 86
  - recovery: {do: resume, force: true}
