title: A rented host is shown as ready after an update, although its new firmware does not boot
events:
  - tenants: {do: create_server, tenant: amber, name: web, host: 1}
  - wait: 180
  - firmware: {do: publish, maker: dell, component: uefi, version: 2.9.0, flaw: does_not_boot}
  - firmware: {do: request, host: 1}
  - firmware: {do: apply_updates, host: 1}
  - wait: 1200
  - firmware: {do: repair}
