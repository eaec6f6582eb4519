validation:
  - {test: disks}
  - {test: pcie}
  - {test: memory, seconds: 2, arguments: [-M, "32"]}
attestation: {}
