# AMI's firmware under Lenovo's name: like AMI's own, except for a lockdown of four parts that are set together.
system: /redfish/v1/Systems/Self
reset: /redfish/v1/Systems/Self/Actions/ComputerSystem.Reset
resets: ["On", ForceOff, ForceRestart, GracefulShutdown]
password: /redfish/v1/Systems/Self/Bios/Actions/Bios.ChangePassword
etag: any
settings:
  /redfish/v1/Systems/Self/Bios/SD: { of: /redfish/v1/Systems/Self/Bios }
  /redfish/v1/Systems/Self/SD: { of: /redfish/v1/Systems/Self }
updates:
  push: /redfish/v1/UpdateService/upload
  bmc: BMC
  parameters:
    BMC: { Targets: [/redfish/v1/UpdateService/FirmwareInventory/BMC] }
    BIOS: { Targets: [/redfish/v1/UpdateService/FirmwareInventory/BIOS] }
resources:
  /redfish/v1/UpdateService:
    MultipartHttpPushUri: /redfish/v1/UpdateService/upload
  /redfish/v1/UpdateService/FirmwareInventory: { Members: [{ "@odata.id": /redfish/v1/UpdateService/FirmwareInventory/BMC }, { "@odata.id": /redfish/v1/UpdateService/FirmwareInventory/BIOS }] }
  /redfish/v1/UpdateService/FirmwareInventory/BMC: { Version: "13.2.1" }
  /redfish/v1/UpdateService/FirmwareInventory/BIOS: { Version: "1.09" }
  /redfish/v1: { Vendor: Lenovo, Oem: { Ami: {} } }
  /redfish/v1/Systems: { Members: [{ "@odata.id": /redfish/v1/Systems/Self }] }
  /redfish/v1/Managers: { Members: [{ "@odata.id": /redfish/v1/Managers/Self }] }
  /redfish/v1/Systems/Self:
    Model: ThinkSystem HS350X V3
    PowerState: "On"
    BootProgress: null
    Bios: { "@odata.id": /redfish/v1/Systems/Self/Bios }
    Boot:
      BootOrder: [Boot0001, Boot0002]
      BootOptions: { "@odata.id": /redfish/v1/Systems/Self/BootOptions }
    Actions:
      "#ComputerSystem.Reset":
        target: /redfish/v1/Systems/Self/Actions/ComputerSystem.Reset
        "@Redfish.ActionInfo": /redfish/v1/Systems/Self/ResetActionInfo
  /redfish/v1/Systems/Self/ResetActionInfo:
    Parameters: [{ Name: ResetType, AllowableValues: ["On", ForceOff, ForceRestart, GracefulShutdown] }]
  /redfish/v1/Systems/Self/BootOptions: { Members: [{ "@odata.id": /redfish/v1/Systems/Self/BootOptions/1 }] }
  /redfish/v1/Systems/Self/BootOptions/1: { BootOptionReference: Boot0001, DisplayName: "UEFI OS" }
  /redfish/v1/Systems/Self/SecureBoot: { SecureBootEnable: false, SecureBootCurrentBoot: Disabled }
  /redfish/v1/Systems/Self/Bios:
    Attributes:
      TER001: Disabled
      TER010: Disabled
      TER06B: COM0
      TER0021: 9600
      TER0020: 9600
      TER012: VT100
      TER011: VT100
      TER05D: Hardware RTS/CTS
      TCG006: None
      VMXEN: Disable
      PCIS007: Disabled
      NWSK000: Disabled
      NWSK001: Enabled
      NWSK006: Disabled
      NWSK002: Enabled
      NWSK007: Enabled
      FBO001: LEGACY
      EndlessBoot: Disabled
      LEM0001: 1
      RECV000: Disabled
    Actions: { "#Bios.ChangePassword": { target: /redfish/v1/Systems/Self/Bios/Actions/Bios.ChangePassword } }
  /redfish/v1/Managers/Self:
    Oem: { Ami: {}, ConfigBMC: /redfish/v1/Managers/Self/Oem/ConfigBMC }
    FirmwareVersion: "13.2.1"
    NetworkProtocol: { "@odata.id": /redfish/v1/Managers/Self/NetworkProtocol }
    Actions:
      "#Manager.Reset": { target: /redfish/v1/Managers/Self/Actions/Manager.Reset, ResetType@Redfish.AllowableValues: [ForceRestart] }
  /redfish/v1/Managers/Self/NetworkProtocol: { IPMI: { ProtocolEnabled: false } }
  /redfish/v1/Managers/Self/Oem/ConfigBMC:
    LockoutHostControl: Disable
    LockoutBiosVariableWriteMode: Disable
    LockdownBiosSettingsChange: Disable
    LockdownBiosUpgradeDowngrade: Disable
# The NIC is in the boot options only after a boot with HTTP boot enabled.
appears:
  - path: /redfish/v1/Systems/Self/BootOptions/2
    collection: /redfish/v1/Systems/Self/BootOptions
    with: { NWSK000: Enabled, NWSK006: Enabled }
    body: { BootOptionReference: Boot0002, DisplayName: "UEFI: HTTP IPv4 Nvidia Network Adapter - 9C:63:C0:A1:B2:C3" }
posts:
  /redfish/v1/Managers/Self/Oem/ConfigBMC: { into: /redfish/v1/Managers/Self/Oem/ConfigBMC }
  /redfish/v1/Managers/Self/Actions/Manager.Reset: {}
