title: Adapters are swapped back just before they are accepted, and two hosts then take one adapter from each other
events:
  - tenants: {do: create_server, tenant: amber, name: a, partition: train, host: 3}
  - rest
  # This wait puts the second swap just after one of the agent's readings.
  - wait: 20
  - fabric: {do: swap_adapters, host: 7, other: 3, slot: 1}
  # The operator acts on the alerts a moment after this wait, before the agent has read the fabric again.
  - wait: 600
  - fabric: {do: swap_adapters, host: 7, other: 3, slot: 1}
  - wait: 1800
