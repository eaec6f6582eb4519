cases:
  - name: the label pins a host's firmware
    facts: { host.labels: [firmware=pinned] }
    expect: { pinned: true }
  - name: other hosts are updated
    expect: { pinned: false }
