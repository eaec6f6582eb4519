title: A leak ends when its detector vanishes or goes out of order
events:
  - hardware: {do: leak, host: 1}
  - hardware: {do: leak, host: 6}
  - wait: 90
  - hardware: {do: fail, host: 1, part: detector, how: offline}
  - hardware: {do: fail, host: 6, part: detector, how: unlisted}
  - wait: 150
