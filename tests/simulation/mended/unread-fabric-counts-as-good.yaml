title: While the InfiniBand fabric cannot be read, its last readings still count, so broken hosts stay on offer
events:
  - tenants: {do: create_server, tenant: amber, name: a, partition: train, host: 1}
  - rest
  - fabric: {do: stop_agent}
  - fabric: {do: link_down, host: 2, slot: 1}
  - wait: 180
  - fabric: {do: stop_master}
  - fabric: {do: start_agent}
  - fabric: {do: link_down, host: 3, slot: 1}
  - fabric: {do: link_down, host: 1, slot: 1}
  - fabric: {do: link_up, host: 1, slot: 1}
  - wait: 180
