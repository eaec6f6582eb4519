title: An update that has begun does not install a file that the catalogue names later
events:
  - firmware: {do: publish, maker: dell, component: bmc, version: 7.20.10.05}
  - wait: 220  # The first host has proven that file, and two others install it.
  - firmware: {do: publish, maker: dell, component: uefi, version: 2.8.0, flaw: fails_to_install}
  - wait: 120
