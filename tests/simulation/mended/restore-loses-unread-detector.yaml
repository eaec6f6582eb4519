title: The judge expects a restored site to know for how long a leak detector has been unread
events:
  - recovery: {do: back_up}
  - hardware: {do: fail, host: 2, part: detector, how: unlisted}
  - wait: 1500
  - recovery: {do: restore}
  - wait: 60
  - recovery: {do: resume, force: true}
  - wait: 900
