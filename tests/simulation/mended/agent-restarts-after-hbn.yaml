title: The agent restarts just after HBN, and the DHCP server stays deaf while the instance is ready
events:
  - tenants: {do: create_server, tenant: amber, name: a, host: 3}
  - rest
  - rollouts: {do: restart_hbn, host: 3, forgets: false}
  - wait: 70
  - rollouts: {do: restart_agent, host: 3}
  - wait: 600
