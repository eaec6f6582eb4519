title: A template that drops permitted traffic passes the plan and the agent's proof, and servers stay `ready`
shows:
  - {check: ready, says: [permitted traffic does not pass, under an edited template that has passed the proof]}
  - {check: reach, says: [says permitted, under an edited template that has passed the proof]}
  - {check: applied, says: [under an edited template that has passed the proof]}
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
