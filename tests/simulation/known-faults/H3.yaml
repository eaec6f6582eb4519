title: A critical part without a reading counts as a broken sensor, and hides that the system is critical
shows:
  - check: offer
    says: ["fan has failed and has no reading, while its BMC calls the system critical"]
  - check: offer
    says: ["regulator has failed and has no reading, while its BMC calls the system critical"]
events:
  - hardware: {do: fail, host: 1, part: regulator, how: no_reading}
  - hardware: {do: fail, host: 2, part: fan, how: no_reading}
  - wait: 240
