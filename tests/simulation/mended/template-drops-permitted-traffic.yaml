title: A template that drops permitted traffic passes the plan and the agent's proof, and servers stay `ready`
events:
  - tenants: {do: create_server, tenant: amber, name: web, count: 2}
  - rest
  - rollouts:
      do: apply
      change:
        kind: template
        file: nvue/acl.nv.j2
        line: "rule {{ rule.number }} action {{ rule.action }}"
        becomes: "rule {{ rule.number }} action deny"
  - rest
  - rollouts:
      do: apply
      change:
        kind: template
        file: nvue/etv.nv.j2
        line: "ip address {{ gateway }}"
        becomes: ""
  - wait: 60
