# Entries that apply only if a site's file names them in `use`, because each leaves something open.

# AMI's firmware as Gigabyte, ASUS, Quanta and HPE Cray ship it. Its BIOS has no switch for KCS, and some have none for
# USB. A machine that has these switches is still locked with them.
- name: plain-ami
  vendor: ami
  lockdown:
    - { at: bios, name: KCSACP, optional: true }
    - { at: bios, name: USB000, optional: true }
