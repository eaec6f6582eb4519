title: Nothing warns of a standby subnet manager without an agent, which joins all tenants when it takes over
events:
  - tenants: {do: create_server, tenant: amber, name: a, partition: train, host: 1}
  - tenants: {do: create_server, tenant: blue, name: b, partition: train, host: 2}
  - fabric: {do: add_standby, agent: false}
  - rest
  # The master's whole server fails, so nobody reports the open fabric either.
  - fabric: {do: stop_agent}
  - fabric: {do: stop_master}
  - wait: 180
