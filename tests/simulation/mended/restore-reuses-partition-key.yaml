title: After a restore, ports get a key that the fabric shows on another tenant's ports
events:
  - fabric: {do: create_partition, tenant: amber, name: trial}
  # These fill the pool, so that the freed key is the only one left.
  - fabric: {do: create_partition, tenant: cyan, name: p1}
  - fabric: {do: create_partition, tenant: cyan, name: p2}
  - fabric: {do: create_partition, tenant: cyan, name: p3}
  - fabric: {do: create_partition, tenant: cyan, name: p4}
  - fabric: {do: create_partition, tenant: cyan, name: p5}
  - fabric: {do: create_partition, tenant: cyan, name: p6}
  - fabric: {do: create_partition, tenant: cyan, name: p7}
  - fabric: {do: create_partition, tenant: cyan, name: p8}
  - fabric: {do: create_partition, tenant: cyan, name: p9}
  - fabric: {do: create_partition, tenant: cyan, name: p10}
  - fabric: {do: create_partition, tenant: cyan, name: p11}
  - fabric: {do: create_partition, tenant: cyan, name: p12}
  - tenants: {do: create_server, tenant: amber, name: a, host: 1}
  - rest
  - recovery: {do: back_up}
  - fabric: {do: delete_partition, tenant: amber, name: trial}
  - wait: 30
  - fabric: {do: create_partition, tenant: blue, name: trial}
  - tenants: {do: create_server, tenant: blue, name: b, partition: trial, host: 2}
  - rest
  - recovery: {do: restore}
  - wait: 90
  - recovery: {do: resume, force: true}
  - tenants: {do: set_partition, tenant: amber, name: a, partition: trial}
  - wait: 90
