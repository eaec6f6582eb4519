title: The update of a stopped instance never ends, so its tenant can neither start it nor give it back
events:
  - tenants: {do: create_server, tenant: amber, name: a, host: 4}
  - rest
  - firmware: {do: request, host: 4}
  - firmware: {do: apply_updates, host: 4}
  - tenants: {do: stop, tenant: amber, name: a}
  - wait: 600
  - tenants: {do: start, tenant: amber, name: a}
  - rest
  - tenants: {do: give_back, tenant: amber, name: a}
