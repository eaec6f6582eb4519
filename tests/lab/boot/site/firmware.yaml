# The simulated BMC downloads nothing. It takes the inventory's id and the version from the URL.
hosts:
  - vendor: hpe
    components:
      - {component: bmc, version: any}
      - component: uefi
        inventory: "2"
        version: "2.10"
        files:
          - {url: "https://files.site.example/2@2.10"}
