# Entries that apply only if a site's file names them in `use`.

# This entry leaves something open. It is for AMI's firmware as Gigabyte, ASUS, Quanta and HPE Cray ship it, whose BIOS has
# no switch for KCS, and sometimes none for USB. A machine that has these switches is still locked with them.
- name: plain-ami
  vendor: ami
  lockdown:
    - { at: bios, name: KCSACP, optional: true }
    - { at: bios, name: USB000, optional: true }

# A Supermicro SYS-821GE lists its GPUs only among its PCIe devices. Looking for a model costs every BMC further requests.
- name: supermicro-gpus
  vendor: supermicro
  gpus: [Chassis/1/PCIeDevices/GPU*]
