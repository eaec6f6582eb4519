title: The fault of a part ends when that part is pulled
events:
  - hardware: {do: fail, host: 1, part: fan, how: critical}
  - wait: 90
  - hardware: {do: fail, host: 1, part: fan, how: absent}
  - wait: 420
