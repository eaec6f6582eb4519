title: An approved update changes a server's security group on its DPU without a new version, so no DPU has to confirm that
events:
  - tenants:
      do: put_group
      tenant: amber
      name: front
      stateful: true
      rules: [{direction: ingress, action: permit, protocol: tcp, ports: "22"}]
  - tenants: {do: create_server, tenant: amber, name: web, group: front, host: 1}
  - rest
  - firmware: {do: request, host: 1}
  - wait: 30
  - firmware: {do: apply_updates, host: 1}
  - wait: 60
