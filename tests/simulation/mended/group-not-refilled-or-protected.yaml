title: A group of servers cannot be refilled, and nothing protects a server from a slip
events:
  - tenants: {do: create_server, tenant: amber, name: train, count: 2, image: true}
  - rest
  - tenants: {do: give_back, tenant: amber, name: train-2, broken: true}
  - tenants: {do: grow, tenant: amber, name: train-1, count: 2}
  - tenants: {do: slip_while_protected, tenant: amber, name: train-1}
  - wait: 120
  - tenants: {do: reinstall, tenant: amber, name: train-1}
  - rest
