title: While one of two route servers is down, no host can be rented
events:
  - rollouts: {do: apply, change: {kind: route_server, address: 10.180.61.6}}
  - rest
  - rollouts: {do: maintenance, secs: 600}
  - wait: 300
