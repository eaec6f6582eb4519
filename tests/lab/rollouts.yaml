# Mistakes that would reach every DPU, and a good agent. src/scenario.rs describes the keys.

hosts: 5
network: {}
controller: |
  [rollout]
  soak_secs = 2
agents:
  period: {loop_secs: 4}
  hbn: {confirm_secs: 40, steady_secs: 5}
groups:
  open:
    rules:
    - {direction: egress, action: permit, protocol: any}
    - {direction: ingress, action: permit, protocol: any}

steps:
- name: tenants
  title: h1 and h2 are in blue, h3 in another tenant's red; h4 and h5 are free
  sitectl:
  - vpc create blue --tenant acme --prefix 10.20.1.0/24
  - vpc create red --tenant rival --prefix 10.20.2.0/24
  - security-group put open --tenant acme --file $GROUPS/open.yaml
  - instance create --allow-unhealthy --host h1 --interface prefix=10.20.1.0/24,ip=10.20.1.11
  - instance create --allow-unhealthy --host h2 --interface prefix=10.20.1.0/24,ip=10.20.1.13
  - instance create --allow-unhealthy --host h3 --interface prefix=10.20.2.0/24,ip=10.20.2.11
  states: {h1: Assigned/Ready, h2: Assigned/Ready, h3: Assigned/Ready}
  leases: {h1: 10.20.1.11/32, h2: 10.20.1.13/32, h3: 10.20.2.11/32, h4: 10.180.60.0/24, h5: 10.180.60.0/24}
  arrives: &free
  - {from: h4, to: boot, send: udp/69, why: the first stage works}
  - {from: h5, to: boot, send: udp/69, why: so does the other free host}
  blocked: &apart
  - {from: h1, to: h3, send: udp/53, why: another tenant}

- name: gateways
  title: d1 and d2 both have the address of blue's gateway
  arrives:
  - {from: d1, to: h1, send: arp, source: 10.20.1.1, why: its own host}
  - {from: h1, to: h2, send: arp, why: the segment carries the ARP of hosts}
  blocked:
  - {from: d1, to: h2, send: arp, source: 10.20.1.1, why: h2 would take d1 for its gateway}

- name: route-server
  title: nobody answers at the new route server
  rollout:
    network: {route_servers: [10.180.61.55]}
    with: --allow-openings --allow-losses
    goes_back: no EVPN session is left
  steady: &tenants
  - {from: h1, to: h2, send: udp/53, why: a tenant outside the first stage}
  - {from: h2, to: h1, send: udp/53, why: a tenant outside the first stage}
  - {from: h3, to: outside, send: udp/53, why: a tenant outside the first stage}
  - {from: outside, to: h3, send: udp/53, why: a tenant outside the first stage}
  arrives: *free

- name: password
  title: the switches do not have the new password
  rollout: {network: {fnn: {leaf_session_password: canary-Zq7-lab}}, goes_back: no BGP session}
  steady: *tenants
  arrives: *free

- name: template
  title: a template announces nothing to the switches
  rollout:
    template: [nvue/etv.nv.j2, "{{ after_kept_interfaces }} action permit", "{{ after_kept_interfaces }} action deny"]
    with: --allow-losses
    goes_back: no EVPN session is left
  steady: *tenants
  arrives: *free

- name: crashing-agent
  title: the new agent crashes
  rollout: {agent: crashing, goes_back: ended without a report}
  steady: *tenants
  arrives: *free

- name: good-agent
  title: the new agent works
  rollout: {agent: good}
  steady:
  - {from: h1, to: h2, send: udp/53, why: both DPUs get the agent}
  - {from: h2, to: h1, send: udp/53, why: both DPUs get the agent}
  - {from: h3, to: outside, send: udp/53, why: its DPU gets the agent}
  - {from: outside, to: h3, send: udp/53, why: its DPU gets the agent}
  arrives: *free
  blocked: *apart

- name: lossy-template
  title: one word in a template turns each permit into a deny
  rollout:
    template: &denies [nvue/acl.nv.j2, "action {{ rule.action }}", action deny]
    refused: "LOSES: etv VPC: permitted traffic from"
  steady: *tenants
  arrives: &within
  - {from: h1, to: h2, send: udp/53, why: a way that the plan names}
  - {from: h2, to: h1, send: udp/53, why: a way that the plan names}

- name: agreed-loss
  title: the operator agrees, and the plan was right
  rollout: {template: *denies, with: --allow-losses}
  loses_ways: true
  arrives:
  - {from: h1, to: outside, send: udp/53, why: a way that the plan does not name}
  blocked: *within

- name: regained
  title: a rollback brings the ways back
  sitectl:
  - rollout rollback --at-once --wait
  arrives: *within

- name: full-site
  title: h4 and h5 join red, so that every DPU serves a tenant
  sitectl:
  - instance create --allow-unhealthy --host h4 --interface prefix=10.20.2.0/24,ip=10.20.2.13
  - instance create --allow-unhealthy --host h5 --interface prefix=10.20.2.0/24,ip=10.20.2.15
  states: {h4: Assigned/Ready, h5: Assigned/Ready}
  leases: {h4: 10.20.2.13/32, h5: 10.20.2.15/32}
  arrives: &queries
  - {from: h1, to: outside, send: udp/53, why: the lists of d1}
  - {from: h2, to: outside, send: udp/53, why: the lists of d2}
  - {from: h3, to: outside, send: udp/53, why: the lists of d3}
  - {from: h4, to: outside, send: udp/53, why: the lists of d4}
  - {from: h5, to: outside, send: udp/53, why: the lists of d5}

- name: override
  title: an override drops all queries, and no DPU notices
  rollout: {network: {policy_overrides: [{direction: egress, action: deny, protocol: udp, destination_ports: 53}]}}
  arrives:
  - {from: h1, to: outside, send: udp/123, why: another port}
  blocked: *queries

- name: repair
  title: one command undoes it on all DPUs at once
  sitectl:
  - rollout rollback --at-once --allow-openings --wait
  repaired: *queries
  arrives: *queries
  blocked: *apart

- name: repair-again
  title: a colleague types the same
  sitectl:
  - rollout rollback --at-once --allow-openings --wait
  arrives: *queries

- name: quarantine
  title: h1 is put in quarantine while its DPU has a change on trial
  on_trial: [d1, security-group attach open --vpc blue]
  sitectl:
  - dpu quarantine h1
  stops: {from: h1, to: outside, send: udp/53, why: quarantine}
  arrives:
  - {from: h2, to: outside, send: udp/53, why: not in quarantine}
  blocked:
  - {from: h1, to: outside, send: udp/53, why: quarantine}
