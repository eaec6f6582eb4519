# The simulated hosts have UEFI 2.1.5. `sitectl host request HOST host_reprovision` updates one.
directory: firmware
hosts:
  - vendor: dell
    components:
      - {component: bmc, version: any}
      - component: uefi
        version: 2.7.5
        files:
          - {name: uefi-2.7.5.bin, sha256: SHA256}
dpus:
  - versions: {bmc: BF-24.10-17}
