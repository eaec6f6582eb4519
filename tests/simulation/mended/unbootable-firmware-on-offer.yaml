title: A host that does not boot with a version is not on offer, and proves nothing
events:
  - firmware: {do: publish, maker: dell, component: uefi, version: 2.8.0, flaw: does_not_boot}
  - wait: 100
  - tenants: {do: create_server, tenant: amber, name: web, host: 1}
  - wait: 560
