title: The simulated operator does not add a host that the backup lacks, so the site stays paused
events:
  - recovery: {do: delete_host, host: 1}
  - wait: 300
  - recovery: {do: back_up}
  - recovery: {do: add_host_again, host: 1}
  - wait: 300
  - recovery: {do: restore}
