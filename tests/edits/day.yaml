title: Tenants come and go, while free and rented hosts get a label, leak and lose a fan
events:
  - tenants: {do: create_server, tenant: amber, name: labelled, host: 1, image: true}
  - tenants: {do: create_server, tenant: blue, name: leaking, host: 2}
  - tenants: {do: create_server, tenant: cyan, name: hot, host: 3}
  - wait: 420
  - rule_edits: {do: label, key: trial, hosts: [1, 5]}
  - hardware: {do: leak, host: 2}
  - hardware: {do: leak, host: 6}
  - hardware: {do: fail, host: 3, part: fan, how: critical}
  - hardware: {do: fail, host: 7, part: fan, how: critical}
  - wait: 120
  - tenants: {do: restart, tenant: amber, name: labelled}
  - wait: 180
  - tenants: {do: reinstall, tenant: amber, name: labelled}
  - tenants: {do: give_back, tenant: blue, name: leaking}
  - wait: 420
  - tenants: {do: give_back, tenant: amber, name: labelled}
  - tenants: {do: give_back, tenant: cyan, name: hot}
  - wait: 900
  # The runbook of a leak ends with this step, which a host needs if a rule has turned it off.
  - hardware: {do: power, host: 6, operation: power_on}
  - rule_edits: {do: label, key: trial, hosts: []}
  - wait: 60
  - tenants: {do: create_server, tenant: blue, name: next, host: 1}
  - wait: 240
