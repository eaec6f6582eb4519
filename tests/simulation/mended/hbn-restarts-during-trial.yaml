title: HBN restarts during the trial of a change, and the DHCP server stays deaf while the instance is ready
events:
  - tenants: {do: put_group, tenant: amber, name: web, stateful: false, rules: [{direction: ingress, action: permit, protocol: tcp, ports: "80"}]}
  - tenants: {do: create_server, tenant: amber, name: a, group: web, host: 3}
  - rest
  - tenants: {do: put_group, tenant: amber, name: web, stateful: false, rules: [{direction: ingress, action: permit, protocol: tcp, ports: "443"}]}
  - wait: 10
  - rollouts: {do: restart_hbn, host: 3, forgets: false}
  - wait: 600
