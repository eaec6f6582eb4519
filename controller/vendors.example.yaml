# Models of machines that differ from their vendor's tables. The configuration names such a file: `vendor_tables` in
# [bmc]. It is read at the start, and `site-controller check-config` checks it.
#
# Every entry that matches a machine applies, later ones over earlier ones. The two below are built in, and come before
# the site's; an entry with the same name replaces one.
#
# Beside `models`, a file can have `use: [plain-ami]`. That shipped entry accepts machines with AMI's firmware whose BIOS
# cannot turn KCS or USB off. The host can then send IPMI commands to its BMC without a login.
#
# name                 any text
# vendor               whose tables and protocol the model has, as `vendor` in the site file
# detect               properties of /redfish/v1 that make a BMC one of `vendor`; without it, all BMCs of `vendor`
# if_system, if_bios   only machines with these properties of the system, or these BIOS attributes
#                      In all three, `*` stands for any text, and `/` leads into an object: `Oem/Ami: "*"`.
# system_id            the host's member of Systems
# manager_id           its BMC's member of Managers
# password_on_label    true: a factory reset does not restore the vendor's default password
# bios                 attributes; those that a BIOS lacks are skipped, and named by `sitectl host show HOST --bmc`.
#                      `Name*` is `Name` with a suffix such as `_009F`
#   value              is written, and checked after the next boot
#   accept             a list of the values that pass that check; without `value`, it is only checked
#   write_only         true: `value` is not checked
#   ignore             true: neither written nor checked
# lockdown             parts of the lockdown; one with the place and name of the vendor's replaces it
#   at                 bios, idrac, system, manager, host_interfaces or config_bmc; with `resource`, also
#                      manager_resource (a path below the manager) and ethernet_interface (an id)
#   name               an attribute, or the path of a property
#   locked, unlocked   its two values
#   optional           true: a machine without it can be locked; the vendor's part needs no values then
#   closes             ipmi or host_interface: `sitectl bmc check` no longer lists that way to the BMC as open
#   remove             true: the model lacks this part of its vendor's
# leak_sensors         paths of sensors whose bad health means a leak, such as `Chassis/1/Sensors/Wet*`
# gpus                 paths of GPUs that are not among a system's `Processors`, such as `Chassis/1/PCIeDevices/GPU*`
#                      Both begin below /redfish/v1. `*` stands for any text in an id, and a collection for its members.
models:
  # AMI's firmware. Each value of its BIOS begins with the attribute's name, and it cannot switch KCS.
  - name: lenovo-gb300
    vendor: ami
    if_bios: { USB000: "USB000*" }
    bios:
      - { name: LEM0003, value: 50 }   # boot retries; other models have `EndlessBoot`
    lockdown:
      - { at: bios, name: USB000, locked: USB000Disabled, unlocked: USB000Enabled }
      - { at: bios, name: KCSACP, remove: true }

  # OpenBMC as on NVIDIA's trays, not Supermicro's own firmware. It has no switch for secure boot.
  - name: supermicro-gb300
    vendor: grace
    detect: { Product: GB NVL }
    system_id: System_0
    password_on_label: true
    bios:
      - { name: SecurityDeviceSupport, value: Enabled }   # the TPM
