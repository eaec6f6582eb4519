# Supermicro, of the older kind whose root has no `Vendor`: names of BIOS attributes have a suffix.
system: /redfish/v1/Systems/1
reset: /redfish/v1/Systems/1/Actions/ComputerSystem.Reset
resets: ["On", ForceOff, ForceRestart, GracefulRestart, GracefulShutdown]
password: /redfish/v1/Systems/1/Bios/Actions/Bios.ChangePassword
self_test: { shows: { BootProgress: { LastState: MemoryInitializationStarted } } }
settings:
  /redfish/v1/Systems/1/Bios: { of: /redfish/v1/Systems/1/Bios }
lock:
  path: /redfish/v1/Managers/1/Oem/Supermicro/SysLockdown
  pointer: /SysLockdownEnabled
  locked: true
  closes: [/redfish/v1/Systems/1/Bios, /redfish/v1/Managers/1/HostInterfaces, /redfish/v1/Managers/1/Oem/Supermicro/KCSInterface, /redfish/v1/UpdateService]
updates:
  push: /redfish/v1/UpdateService/upload
  bmc: BMC
  parameters:
    BMC: { Targets: [/redfish/v1/Managers/1], Oem: { Supermicro: { BMC: { PreserveCfg: true, PreserveSdr: true, PreserveSsl: true } } } }
    BIOS: { Targets: [/redfish/v1/Systems/1/Bios], Oem: { Supermicro: { BIOS: { PreserveME: true, PreserveNVRAM: true, PreserveSMBIOS: true } } } }
resources:
  /redfish/v1/UpdateService:
    MultipartHttpPushUri: /redfish/v1/UpdateService/upload
    Actions: { "#UpdateService.SimpleUpdate": { target: /redfish/v1/UpdateService/Actions/UpdateService.SimpleUpdate, TransferProtocol@Redfish.AllowableValues: [HTTP, HTTPS] } }
  /redfish/v1/UpdateService/FirmwareInventory: { Members: [{ "@odata.id": /redfish/v1/UpdateService/FirmwareInventory/BMC }, { "@odata.id": /redfish/v1/UpdateService/FirmwareInventory/BIOS }] }
  /redfish/v1/UpdateService/FirmwareInventory/BMC: { Version: "01.02.12" }
  /redfish/v1/UpdateService/FirmwareInventory/BIOS: { Version: "2.1" }
  /redfish/v1: { Oem: { Supermicro: {} } }
  /redfish/v1/Systems: { Members: [{ "@odata.id": /redfish/v1/Systems/1 }] }
  /redfish/v1/Managers: { Members: [{ "@odata.id": /redfish/v1/Managers/1 }] }
  /redfish/v1/Systems/1:
    Model: SYS-221H-TNR
    PowerState: "On"
    Bios: { "@odata.id": /redfish/v1/Systems/1/Bios }
    Boot:
      BootOrder: [Boot0001, Boot0002]
      BootOptions: { "@odata.id": /redfish/v1/Systems/1/BootOptions }
    Actions:
      "#ComputerSystem.Reset":
        target: /redfish/v1/Systems/1/Actions/ComputerSystem.Reset
        "@Redfish.ActionInfo": /redfish/v1/Systems/1/ResetActionInfo
      Oem:
        "#OemSystemExtensions.Reset": { target: /redfish/v1/Systems/1/Actions/Oem/OemSystemExtensions.Reset }
    BootProgress: { LastState: SystemHardwareInitializationComplete }
    Oem: { Supermicro: { FixedBootOrder: { "@odata.id": /redfish/v1/Systems/1/Oem/Supermicro/FixedBootOrder } } }
  /redfish/v1/Systems/1/Oem/Supermicro/FixedBootOrder:
    FixedBootOrder: [UEFI Hard Disk, UEFI Network]
    UEFINetwork: ["UEFI PXE IPv4 Intel - A0369F000001", "UEFI HTTP IPv4 Nvidia Network Adapter - 9C63C0A1B2C3"]
  /redfish/v1/Systems/1/ResetActionInfo:
    Parameters: [{ Name: ResetType, AllowableValues: ["On", ForceOff, ForceRestart, GracefulRestart, GracefulShutdown] }]
  /redfish/v1/Systems/1/BootOptions: { Members: [{ "@odata.id": /redfish/v1/Systems/1/BootOptions/1 }, { "@odata.id": /redfish/v1/Systems/1/BootOptions/2 }] }
  /redfish/v1/Systems/1/BootOptions/1: { BootOptionReference: Boot0001, DisplayName: "UEFI Hard Disk" }
  /redfish/v1/Systems/1/BootOptions/2: { BootOptionReference: Boot0002, DisplayName: "UEFI HTTP IPv4 Nvidia Network Adapter - 9C:63:C0:A1:B2:C3" }
  /redfish/v1/Systems/1/SecureBoot: { SecureBootEnable: false, SecureBootCurrentBoot: Disabled }
  /redfish/v1/Systems/1/Bios:
    Attributes:
      QuietBoot_0001: true
      SecureBootEnable_0002: true
      Re_tryBoot_0003: Disabled
      CSMSupport_0004: Enabled
      TXTSupport_0005: Disabled
      DeviceSelect_0006: Auto
      IntelVTforDirectedI_O_VT_d_0007: Disable
      IntelVirtualizationTechnology_0008: Disable
      SR_IOVSupport_0009: Disabled
      IPv4HTTPSupport_009F: Disabled
      IPv4PXESupport_00A0: Enabled
      IPv6HTTPSupport_00A1: Enabled
      IPv6PXESupport_00A2: Enabled
      SecurityDeviceSupport_00A3: Disable
      PendingOperation_00A4: None
    Actions:
      "#Bios.ChangePassword": { target: /redfish/v1/Systems/1/Bios/Actions/Bios.ChangePassword }
      "#Bios.ResetBios": { target: /redfish/v1/Systems/1/Bios/Actions/Bios.ResetBios }
  /redfish/v1/Managers/1:
    Oem:
      Supermicro:
        KCSInterface: { "@odata.id": /redfish/v1/Managers/1/Oem/Supermicro/KCSInterface }
        SysLockdown: { "@odata.id": /redfish/v1/Managers/1/Oem/Supermicro/SysLockdown }
    FirmwareVersion: "01.02.12"
    NetworkProtocol: { "@odata.id": /redfish/v1/Managers/1/NetworkProtocol }
    Actions:
      "#Manager.Reset": { target: /redfish/v1/Managers/1/Actions/Manager.Reset, ResetType@Redfish.AllowableValues: [GracefulRestart, ForceRestart] }
      Oem: { "#SmcManagerConfig.Reset": { target: /redfish/v1/Managers/1/Actions/Oem/SmcManagerConfig.Reset, "@Redfish.ActionInfo": /redfish/v1/Managers/1/Oem/Supermicro/ResetActionInfo } }
  /redfish/v1/Managers/1/Oem/Supermicro/ResetActionInfo: { Parameters: [{ Name: Option, AllowableValues: [PreserveUser, ResetToADMIN] }] }
  /redfish/v1/Managers/1/NetworkProtocol: { IPMI: { ProtocolEnabled: true } }
  /redfish/v1/Managers/1/HostInterfaces: { Members: [{ "@odata.id": /redfish/v1/Managers/1/HostInterfaces/1 }] }
  /redfish/v1/Managers/1/HostInterfaces/1: { InterfaceEnabled: true }
  /redfish/v1/Managers/1/Oem/Supermicro/KCSInterface: { Privilege: Administrator }
  /redfish/v1/Managers/1/Oem/Supermicro/SysLockdown: { SysLockdownEnabled: false }
posts:
  /redfish/v1/Managers/1/Actions/Manager.Reset: {}
  /redfish/v1/Systems/1/Actions/Oem/OemSystemExtensions.Reset: {}
  /redfish/v1/Systems/1/Bios/Actions/Bios.ResetBios: {}
  /redfish/v1/Managers/1/Actions/Oem/SmcManagerConfig.Reset: { factory: true, takes: { Option: ResetToADMIN } }
