title: The judge expects the alert of a hidden leak from a backup that is older than the leak
events:
  - recovery: {do: back_up}
  - hardware: {do: leak, host: 5}
  - wait: 90
  - hardware: {do: partial_bmc, host: 5, branch: leak_detection, status: 404, secs: 420}
  - wait: 60
  - recovery: {do: restore}
  - wait: 90
  - recovery: {do: resume}
  - wait: 300
