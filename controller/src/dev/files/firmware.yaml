# The simulated hosts begin with UEFI 2.1.5.
directory: firmware
hosts:
  - vendor: dell
    components:
      - {component: bmc, version: any}
      - component: uefi
        version: VERSION
        files:
          - {name: uefi-VERSION.bin, sha256: SHA256}
dpus:
  - versions: {bmc: BF-24.10-17}
