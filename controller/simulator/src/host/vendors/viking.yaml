# NVIDIA DGX H100 on AMI's firmware: the baseboard comes first in the systems and is not the host; every change needs
# `If-Match: *`; settings are written to `SD`.
system: /redfish/v1/Systems/DGX
reset: /redfish/v1/Systems/DGX/Actions/ComputerSystem.Reset
resets: ["On", ForceOff, ForceRestart, GracefulShutdown]
password: /redfish/v1/Systems/DGX/Bios/Actions/Bios.ChangePassword
etag: any
settings:
  /redfish/v1/Systems/DGX/Bios/SD: { of: /redfish/v1/Systems/DGX/Bios }
  /redfish/v1/Systems/DGX/SD: { of: /redfish/v1/Systems/DGX, boot_only_here: true }
updates:
  push: /redfish/v1/UpdateService/upload
  bmc: HostBMC_0
  parameters:
    HostBMC_0: { Targets: [/redfish/v1/UpdateService/FirmwareInventory/HostBMC_0] }
    HostBIOS_0: { Targets: [/redfish/v1/UpdateService/FirmwareInventory/HostBIOS_0] }
resources:
  /redfish/v1/UpdateService/FirmwareInventory: { Members: [{ "@odata.id": /redfish/v1/UpdateService/FirmwareInventory/HostBMC_0 }, { "@odata.id": /redfish/v1/UpdateService/FirmwareInventory/HostBIOS_0 }] }
  /redfish/v1/UpdateService/FirmwareInventory/HostBMC_0: { Version: "23.11.09" }
  /redfish/v1/UpdateService/FirmwareInventory/HostBIOS_0: { Version: "01.01.03" }
  /redfish/v1: { RedfishVersion: 1.11.0, Vendor: AMI }
  /redfish/v1/AccountService: {}
  /redfish/v1/AccountService/Accounts: { Members: [{ "@odata.id": /redfish/v1/AccountService/Accounts/2 }] }
  /redfish/v1/AccountService/Accounts/2: { UserName: admin, AccountTypes: [Redfish] }
  /redfish/v1/Systems: { Members: [{ "@odata.id": /redfish/v1/Systems/HGX_Baseboard_0 }, { "@odata.id": /redfish/v1/Systems/DGX }] }
  /redfish/v1/Managers: { Members: [{ "@odata.id": /redfish/v1/Managers/HGX_BMC_0 }, { "@odata.id": /redfish/v1/Managers/BMC }] }
  /redfish/v1/Systems/HGX_Baseboard_0: { PowerState: "On" }
  /redfish/v1/Systems/DGX:
    Model: DGXH100
    Manufacturer: NVIDIA
    PowerState: "On"
    Bios: { "@odata.id": /redfish/v1/Systems/DGX/Bios }
    Boot:
      BootOrder: [Boot0001, Boot0002]
      BootOptions: { "@odata.id": /redfish/v1/Systems/DGX/BootOptions }
    Actions:
      "#ComputerSystem.Reset":
        target: /redfish/v1/Systems/DGX/Actions/ComputerSystem.Reset
        "@Redfish.ActionInfo": /redfish/v1/Systems/DGX/ResetActionInfo
  /redfish/v1/Systems/DGX/ResetActionInfo:
    Parameters: [{ Name: ResetType, AllowableValues: ["On", ForceOff, ForceRestart, GracefulShutdown] }]
  /redfish/v1/Systems/DGX/BootOptions: { Members: [{ "@odata.id": /redfish/v1/Systems/DGX/BootOptions/0001 }] }
  /redfish/v1/Systems/DGX/BootOptions/0001: { BootOptionReference: Boot0001, DisplayName: ubuntu, Alias: Hdd }
  /redfish/v1/Systems/DGX/SecureBoot: { SecureBootEnable: false, SecureBootCurrentBoot: Disabled }
  /redfish/v1/Systems/DGX/Bios:
    Attributes:
      AcpiSpcrBaudRate: "9600"
      BaudRate0: "9600"
      AcpiSpcrConsoleRedirectionEnable: false
      ConsoleRedirectionEnable0: false
      AcpiSpcrFlowControl: Hardware RTS/CTS
      AcpiSpcrPort: COM1
      SriovSupport: Disabled
      VTdSupport: Disable
      Ipv4Http: Disabled
      Ipv4Pxe: Enabled
      Ipv6Http: Disabled
      Ipv6Pxe: Enabled
      NvidiaInfiniteboot: Disable
      KcsInterfaceDisable: Allow All
      RedfishEnable: Enabled
    Actions: { "#Bios.ChangePassword": { target: /redfish/v1/Systems/DGX/Bios/Actions/Bios.ChangePassword } }
  /redfish/v1/Managers/HGX_BMC_0: { FirmwareVersion: HGX-22.10-1 }
  /redfish/v1/Managers/BMC:
    FirmwareVersion: 23.11.09
    NetworkProtocol: { "@odata.id": /redfish/v1/Managers/BMC/NetworkProtocol }
    Actions:
      "#Manager.Reset": { target: /redfish/v1/Managers/BMC/Actions/Manager.Reset, ResetType@Redfish.AllowableValues: [ForceRestart] }
  /redfish/v1/Managers/BMC/NetworkProtocol: { IPMI: { ProtocolEnabled: false } }
  /redfish/v1/UpdateService:
    MultipartHttpPushUri: /redfish/v1/UpdateService/upload
    Actions: { Oem: { "#NvidiaUpdateService.ClearNVRAM": { target: /redfish/v1/UpdateService/Actions/Oem/NvidiaUpdateService.ClearNVRAM } } }
appears:
  - path: /redfish/v1/Systems/DGX/BootOptions/0002
    collection: /redfish/v1/Systems/DGX/BootOptions
    with: { Ipv4Http: Enabled }
    body: { BootOptionReference: Boot0002, DisplayName: "UEFI HTTP", Alias: UefiHttp, UefiDevicePath: "PciRoot(0x2)/MAC(9C63C0A1B2C3,0x1)/IPv4(0.0.0.0,0x0,DHCP)/Uri()" }
posts:
  /redfish/v1/Managers/BMC/Actions/Manager.Reset: {}
  /redfish/v1/UpdateService/Actions/Oem/NvidiaUpdateService.ClearNVRAM: {}
