title: A restore brings back a deleted instance with its public address, and the judge takes the route for a stale one
events:
  - tenants: {do: put_group, tenant: amber, name: web, stateful: true, rules: [{direction: ingress, action: permit, protocol: tcp}]}
  - tenants: {do: create_server, tenant: amber, name: a, group: web, host: 3}
  - rest
  - tenants: {do: attach_address, tenant: amber, name: www, server: a}
  - rest
  # Tenants repeat their deletions every 15 minutes, which must not fall into the last wait.
  - wait: 200
  - recovery: {do: back_up}
  - tenants: {do: give_back, tenant: amber, name: a, broken: false}
  - wait: 150
  - recovery: {do: copy_back}
  - wait: 30
  - recovery: {do: resume, force: true}
  - wait: 300
  - recovery: {do: recover}
