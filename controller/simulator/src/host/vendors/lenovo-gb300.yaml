# Lenovo GB300 on AMI's firmware: values of the BIOS begin with their attribute's name, and there is no `KCSACP`
# (libredfish, pull requests 90 and 92). The rest is a guess: as on other machines with that firmware.
system: /redfish/v1/Systems/System_0
reset: /redfish/v1/Systems/System_0/Actions/ComputerSystem.Reset
resets: ["On", ForceOff, ForceRestart, GracefulShutdown]
password: /redfish/v1/Systems/System_0/Bios/Actions/Bios.ChangePassword
etag: any
settings:
  /redfish/v1/Systems/System_0/Bios/SD: { of: /redfish/v1/Systems/System_0/Bios }
  /redfish/v1/Systems/System_0/SD: { of: /redfish/v1/Systems/System_0 }
resources:
  /redfish/v1: { Vendor: AMI }
  /redfish/v1/Systems: { Members: [{ "@odata.id": /redfish/v1/Systems/HGX_Baseboard_0 }, { "@odata.id": /redfish/v1/Systems/System_0 }] }
  /redfish/v1/Managers: { Members: [{ "@odata.id": /redfish/v1/Managers/BMC_0 }] }
  /redfish/v1/Systems/HGX_Baseboard_0: { PowerState: "On" }
  /redfish/v1/Systems/System_0:
    Model: GB300 NVL
    PowerState: "On"
    BootProgress: null
    Bios: { "@odata.id": /redfish/v1/Systems/System_0/Bios }
    Boot:
      BootOrder: [Boot0001, Boot0002]
      BootOptions: { "@odata.id": /redfish/v1/Systems/System_0/BootOptions }
    Actions:
      "#ComputerSystem.Reset":
        target: /redfish/v1/Systems/System_0/Actions/ComputerSystem.Reset
        "@Redfish.ActionInfo": /redfish/v1/Systems/System_0/ResetActionInfo
  /redfish/v1/Systems/System_0/ResetActionInfo:
    Parameters: [{ Name: ResetType, AllowableValues: ["On", ForceOff, ForceRestart, GracefulShutdown] }]
  /redfish/v1/Systems/System_0/BootOptions: { Members: [{ "@odata.id": /redfish/v1/Systems/System_0/BootOptions/1 }] }
  /redfish/v1/Systems/System_0/BootOptions/1: { BootOptionReference: Boot0001, DisplayName: "UEFI OS" }
  /redfish/v1/Systems/System_0/SecureBoot: { SecureBootEnable: false, SecureBootCurrentBoot: Disabled }
  /redfish/v1/Systems/System_0/Bios:
    Attributes:
      PCIS007: PCIS007Disabled
      NWSK000: NWSK000Disabled
      NWSK001: NWSK001Enabled
      NWSK006: NWSK006Disabled
      NWSK002: NWSK002Enabled
      NWSK007: NWSK007Enabled
      FBO001: FBO001LEGACY
      LEM0003: 3
      LEM0001: 1
      RECV000: Disabled
      USB000: USB000Enabled
    Actions: { "#Bios.ChangePassword": { target: /redfish/v1/Systems/System_0/Bios/Actions/Bios.ChangePassword } }
  /redfish/v1/Managers/BMC_0:
    FirmwareVersion: "13.2.1"
    NetworkProtocol: { "@odata.id": /redfish/v1/Managers/BMC_0/NetworkProtocol }
    Actions:
      "#Manager.Reset": { target: /redfish/v1/Managers/BMC_0/Actions/Manager.Reset, ResetType@Redfish.AllowableValues: [ForceRestart] }
  /redfish/v1/Managers/BMC_0/NetworkProtocol: { IPMI: { ProtocolEnabled: false } }
  /redfish/v1/Managers/BMC_0/HostInterfaces: { Members: [{ "@odata.id": /redfish/v1/Managers/BMC_0/HostInterfaces/Self }] }
  /redfish/v1/Managers/BMC_0/HostInterfaces/Self: { InterfaceEnabled: true }
# The NIC is in the boot options only after a boot with HTTP boot enabled.
appears:
  - path: /redfish/v1/Systems/System_0/BootOptions/2
    collection: /redfish/v1/Systems/System_0/BootOptions
    with: { NWSK000: NWSK000Enabled, NWSK006: NWSK006Enabled }
    body: { BootOptionReference: Boot0002, DisplayName: "UEFI: HTTP IPv4 Nvidia Network Adapter - 9C:63:C0:A1:B2:C3" }
posts:
  /redfish/v1/Managers/BMC_0/Actions/Manager.Reset: {}
