title: A critical part without a reading counts as a broken sensor, and hides that the system is critical
events:
  - hardware: {do: fail, host: 1, part: regulator, how: no_reading}
  - hardware: {do: fail, host: 2, part: fan, how: no_reading}
  - wait: 240
