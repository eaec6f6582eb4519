title: A version is proven, and its host is on offer, although the host does not boot with it
shows:
  - {check: proven, says: [is called proven, no host boots with it]}
  - {check: offer, says: [does not boot since its update]}
  - {check: ready, says: ["is ready, but its firmware does not boot"]}
events:
  - firmware: {do: publish, maker: dell, component: uefi, version: 2.8.0, flaw: does_not_boot}
  - wait: 100
  - tenants: {do: create_server, tenant: amber, name: web, host: 1}
  - wait: 560
