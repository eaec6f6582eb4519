# Firmware versions that the hosts and DPUs of a site should have. The configuration names this file: `catalogue`
# in [firmware]. It is read again when it changes. All errors are reported with their lines.
directory: firmware       # where the files are; relative to this file
uploads_at_once: 4        # files that the controller sends to BMCs at the same time, in the whole site
hosts:                    # the first entry that matches a host applies
  - vendor: dell           # as `vendor` in the site file
    models: [PowerEdge R760, PowerEdge R660]  # as the BMC reports them; without it, all models
    components:           # updated in this order
      - component: bmc
        version: 7.20.10.05   # at least this version; newer ones are left alone
        files:            # installed one after the other; sha256sum prints the checksum
          - {name: iDRAC-with-Lifecycle-Controller_Firmware_7.20.10.05.EXE, sha256: 8b5b9db0c13db24256c829aa364aa90c6d2eba318b9232a4ab9313b954d3555f}
      - component: uefi
        version: 2.7.5
        files:
          - {url: "https://files.site.example/BIOS_2.7.5.EXE"}  # the BMC downloads it
        reset_before: true    # restart host and BMC before the update
        power_drains: 0       # power drains that the component needs after it
      - component: nic        # any other name: `inventory` is its id in the BMC's firmware inventory
        inventory: "Installed-*__NIC.Slot.5-*"
        version: 22.41.10.00
        method: manual        # or script or scout (the discovery image); without `method`, `files` are installed
  - vendor: hpe                # iLOs only download files
    components:
      - {component: bmc, version: "1.62", files: [{url: "https://files.site.example/ilo6_162.bin"}]}
      - {component: uefi, version: any}   # every version is accepted
dpus:                     # exact versions; DPUs get their firmware with their image
  - models: [BlueField-3 DPU]
    versions: {bmc: BF-24.10-17, cec: 00.02.0182.0000_n02, nic: 32.43.1014}
    files:                # for `bmc` and `cec`, if the image leaves them at another version; as files of hosts
      bmc: {url: "https://files.site.example/bf3-bmc-24.10-17.fwpkg"}
