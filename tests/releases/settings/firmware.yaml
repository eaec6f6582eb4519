directory: .
uploads_at_once: 4
hosts:
  - vendor: dell
    models: [PowerEdge R760, PowerEdge R660]
    components:
      - component: bmc
        version: 7.20.10.05
        files:
          - {name: refused.txt, sha256: 34a130351cdf7440db54d304ebfca8912f5e07a7a9705dd548bd66972e25fb4d}
      - component: uefi
        version: 2.7.5
        files:
          - {url: "http://127.0.0.1:9/BIOS_2.7.5.EXE"}
        reset_before: true
        power_drains: 0
      - component: nic
        inventory: "Installed-*__NIC.Slot.5-*"
        version: 22.41.10.00
        method: manual
  - vendor: hpe
    components:
      - {component: bmc, version: "1.62", files: [{url: "http://127.0.0.1:9/ilo6_162.bin"}]}
      - {component: uefi, version: any}
dpus:
  - models: [BlueField-3 DPU]
    versions: {bmc: BF-24.10-17, cec: 00.02.0182.0000_n02, nic: 32.43.1014}
    files:
      bmc: {url: "http://127.0.0.1:9/bf3-bmc-24.10-17.fwpkg"}
