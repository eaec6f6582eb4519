title: A UEFI is proven while its first host waits for a bundle, so the update takes every free host
shows:
  - {check: proven, says: [is called proven, no bundle approves its UEFI]}
  - {check: free_fleet, says: ["any more (in Measuring)"]}
events:
  - firmware: {do: publish, maker: dell, component: uefi, version: 2.8.0}
  - firmware: {do: publish, maker: supermicro, component: uefi, version: "2.3"}
  - wait: 720
