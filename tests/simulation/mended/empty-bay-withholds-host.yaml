title: A predicted failure in an empty drive bay withholds a sound host, and no runbook ends that
events:
  - hardware: {do: fail, host: 1, part: empty_bay, how: predicted}
  - jump: 3600
  - wait: 2790
