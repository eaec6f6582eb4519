title: The standby's agent hides that the master has none, so the master gives out former keys and joins two tenants
events:
  - tenants: {do: create_server, tenant: amber, name: a, partition: train, host: 1}
  - tenants: {do: create_server, tenant: amber, name: b, partition: train, host: 2}
  - fabric: {do: add_standby, agent: true}
  - rest
  - fabric: {do: stop_agent}
  - fabric: {do: stop_master}
  - tenants: {do: vacate, host: 2}
  - rest
  - tenants: {do: create_server, tenant: blue, name: c, partition: train, host: 2}
  - rest
  - fabric: {do: start_master}
  # The operator has started its agent meanwhile, to get host 2 back.
  - fabric: {do: stop_agent}
  - wait: 360
