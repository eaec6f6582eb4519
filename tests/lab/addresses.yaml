# A public address in bridged VPCs; scenario.yaml has one in routed VPCs. src/scenario.rs describes the keys.

hosts: 3
network:
  public_pools: {internet: [198.18.0.7/32]}
agents:
  # Trials take as long as on a real DPU.
  hbn: {steady_secs: 10}
groups:
  front:
    stateful_egress: true
    rules:
    - {direction: ingress, action: permit, protocol: tcp, destination_ports: 443}
    - {direction: egress, action: permit, protocol: any}

steps:
- name: tenants
  title: h1 and h2 are in blue, and h3 in another tenant's red, which has no source check; acme takes an address
  sitectl:
  - tenant create acme --public-addresses 1
  - vpc create blue --tenant acme --prefix 10.20.1.0/24 --nameserver 198.51.100.1 --domain acme.example
  - vpc create red --tenant rival --prefix 10.20.2.0/24 --no-source-check
  - instance create --allow-unhealthy --host h1 --name one --interface prefix=10.20.1.0/24,ip=10.20.1.11
  - instance create --allow-unhealthy --host h2 --name two --interface prefix=10.20.1.0/24,ip=10.20.1.13
  - instance create --allow-unhealthy --host h3 --interface prefix=10.20.2.0/24,ip=10.20.2.11
  - public-address create front --tenant acme
  states: {h1: Assigned/Ready, h2: Assigned/Ready, h3: Assigned/Ready}
  leases: {h1: 10.20.1.11/32, h2: 10.20.1.13/32, h3: 10.20.2.11/32}
  arrives:
  - {from: h3, to: outside, source: 172.16.0.1, send: udp/53, why: red may route for others}
  blocked:
  - {from: outside, to: h1, at: 198.18.0.7, public: true, send: tcp/443, why: not attached}
  - {from: h1, to: outside, source: 198.18.0.7, public: true, send: udp/53, why: not attached}

- name: attached
  title: blue gets a group that lets TCP port 443 in, and h1 the address; h2 configures it too
  refused:
  - {sitectl: public-address attach front one --tenant acme, because: needs a security group}
  sitectl:
  - security-group put front --tenant acme --file $GROUPS/front.yaml
  - security-group attach front --vpc blue
  - public-address attach front one --tenant acme
  public: {h1: 198.18.0.7, h2: 198.18.0.7}
  arrives:
  - {from: outside, to: h1, at: 198.18.0.7, public: true, send: connect/443, why: its public address}
  - {from: h3, to: h1, at: 198.18.0.7, public: true, send: tcp/443, why: as for any client}
  - {from: h1, to: outside, source: 198.18.0.7, public: true, send: udp/53, why: its public address}
  blocked:
  - {from: outside, to: h1, at: 198.18.0.7, public: true, send: tcp/22, why: no rule of the group}
  - {from: outside, to: h2, at: 198.18.0.7, public: true, send: tcp/443, why: another server's}
  - {from: h3, to: h1, at: 198.18.0.7, public: true, send: tcp/22, why: as for any client}
  - {from: h3, to: h1, send: tcp/443, why: the private address stays closed}
  - {from: h1, to: h3, source: 198.18.0.7, public: true, send: udp/53, why: the walls stay}
  - {from: h2, to: outside, source: 198.18.0.7, public: true, send: udp/53, why: another server's}
  - {from: h3, to: outside, source: 198.18.0.7, public: true, send: udp/53, why: even without a source check}

- name: power-cut
  title: h1 and its DPU lose power, and the address moves to h2
  power_cut: d1
  sitectl:
  - public-address attach front two --tenant acme
  moved: {from: outside, to: h2, at: 198.18.0.7, public: true, send: tcp/443, why: the failover}
  arrives:
  - {from: outside, to: h2, at: 198.18.0.7, public: true, send: connect/443, why: it has moved}

- name: power-back
  title: h1's DPU starts again, and must not announce the address that it had
  power_back: d1
  states: {h1: Assigned/Ready}
  steady:
  - {from: outside, to: h2, at: 198.18.0.7, public: true, send: tcp/443, why: no stale route draws traffic}
  arrives:
  - {from: outside, to: h1, send: tcp/443, why: it is back}
  blocked:
  - {from: outside, to: h1, at: 198.18.0.7, public: true, send: tcp/443, why: it has moved}

- name: failback
  title: the address moves back to h1
  sitectl:
  - public-address attach front one --tenant acme
  moved: {from: outside, to: h1, at: 198.18.0.7, public: true, send: tcp/443, why: the move}

- name: moved
  title: the address moves to h2
  refused:
  - {sitectl: security-group detach --vpc blue, because: public address}
  sitectl:
  - public-address attach front two --tenant acme
  moved: {from: outside, to: h2, at: 198.18.0.7, public: true, send: tcp/443, why: the move}
  steady:
  - {from: h1, to: h2, send: tcp/443, why: nothing restarts}
  - {from: h2, to: outside, send: udp/53, why: nothing restarts}
  arrives:
  - {from: outside, to: h2, at: 198.18.0.7, public: true, send: connect/443, why: it has moved}
  - {from: h2, to: outside, source: 198.18.0.7, public: true, send: udp/53, why: it has moved}
  blocked:
  - {from: outside, to: h1, at: 198.18.0.7, public: true, send: tcp/443, why: it has moved}
  - {from: outside, to: h2, at: 198.18.0.7, public: true, send: tcp/22, why: no rule of the group}
  - {from: h1, to: outside, source: 198.18.0.7, public: true, send: udp/53, why: it has moved}

- name: quarantine
  title: h2 is put in quarantine
  sitectl:
  - dpu quarantine h2
  arrives:
  - {from: outside, to: h1, send: tcp/443, why: not in quarantine}
  blocked:
  - {from: outside, to: h2, at: 198.18.0.7, public: true, send: tcp/443, why: quarantine}
  - {from: h2, to: outside, source: 198.18.0.7, public: true, send: udp/53, why: quarantine}

- name: rescued
  title: the address moves from the quarantined host back to h1
  sitectl:
  - public-address attach front one --tenant acme
  moved: {from: outside, to: h1, at: 198.18.0.7, public: true, send: tcp/443, why: the move}
  arrives:
  - {from: outside, to: h1, at: 198.18.0.7, public: true, send: connect/443, why: it has moved}

- name: detached
  title: the address is detached
  sitectl:
  - public-address detach front --tenant acme
  arrives:
  - {from: outside, to: h1, send: tcp/443, why: its private address}
  blocked:
  - {from: outside, to: h1, at: 198.18.0.7, public: true, send: tcp/443, why: detached}
  - {from: h1, to: outside, source: 198.18.0.7, public: true, send: udp/53, why: detached}
