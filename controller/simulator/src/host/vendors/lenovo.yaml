# Lenovo XCC: settings are written to `Pending`; the boot order has two levels.
system: /redfish/v1/Systems/1
reset: /redfish/v1/Systems/1/Actions/ComputerSystem.Reset
resets: ["On", ForceOff, ForceRestart, GracefulRestart, GracefulShutdown]
password: /redfish/v1/Systems/1/Bios/Actions/Bios.ChangePassword
log: { of: /redfish/v1/Systems/1/LogServices, id: AuditLog, restart: "The server is restarted by chassis control command." }
self_test: { shows: { Oem: { Lenovo: { SystemStatus: SystemRunningInUEFI } } } }
settings:
  /redfish/v1/Systems/1/Bios/Pending: { of: /redfish/v1/Systems/1/Bios }
  /redfish/v1/Systems/1/Pending: { of: /redfish/v1/Systems/1 }
posts:
  /redfish/v1/Managers/1/Actions/Manager.Reset: {}
  /redfish/v1/Systems/1/Bios/Actions/Bios.ResetBios: {}
  /redfish/v1/Managers/1/Actions/Manager.ResetToDefaults: { factory: true }
  /redfish/v1/Systems/1/Actions/Oem/LenovoComputerSystem.SystemReset: {}
updates:
  push: /mfwupdate
  bmc: BMC-Primary
  parameters:
    BMC-Primary: { Targets: [], "@Redfish.OperationApplyTime": Immediate }
    UEFI: { Targets: [], "@Redfish.OperationApplyTime": Immediate }
resources:
  /redfish/v1/UpdateService:
    MultipartHttpPushUri: /mfwupdate
    Actions: { "#UpdateService.SimpleUpdate": { target: /redfish/v1/UpdateService/Actions/UpdateService.SimpleUpdate, TransferProtocol@Redfish.AllowableValues: [HTTP, HTTPS, TFTP] } }
  /redfish/v1/UpdateService/FirmwareInventory: { Members: [{ "@odata.id": /redfish/v1/UpdateService/FirmwareInventory/BMC-Primary }, { "@odata.id": /redfish/v1/UpdateService/FirmwareInventory/UEFI }] }
  /redfish/v1/UpdateService/FirmwareInventory/BMC-Primary: { Version: "AFBT58B-5.70" }
  /redfish/v1/UpdateService/FirmwareInventory/UEFI: { Version: "ESE124B-3.11" }
  /redfish/v1: { Vendor: Lenovo, Oem: { Lenovo: {} } }
  /redfish/v1/AccountService: {}
  /redfish/v1/AccountService/Accounts: { Members: [{ "@odata.id": /redfish/v1/AccountService/Accounts/1 }] }
  /redfish/v1/AccountService/Accounts/1: { UserName: USERID, AccountTypes: [Redfish] }
  /redfish/v1/Systems: { Members: [{ "@odata.id": /redfish/v1/Systems/1 }] }
  /redfish/v1/Managers: { Members: [{ "@odata.id": /redfish/v1/Managers/1 }] }
  /redfish/v1/Systems/1:
    Model: ThinkSystem SR650 V3
    PowerState: "On"
    Bios: { "@odata.id": /redfish/v1/Systems/1/Bios }
    Boot:
      BootOrder: [Boot0001, Boot0002]
      BootOptions: { "@odata.id": /redfish/v1/Systems/1/BootOptions }
    Oem: { Lenovo: { FrontPanelUSB: { FPMode: Shared, PortSwitchingTo: BMC }, BootSettings: { "@odata.id": /redfish/v1/Systems/1/Oem/Lenovo/BootSettings } } }
    Actions:
      "#ComputerSystem.Reset":
        target: /redfish/v1/Systems/1/Actions/ComputerSystem.Reset
        ResetType@Redfish.AllowableValues: ["On", ForceOff, ForceRestart, GracefulRestart, GracefulShutdown]
      Oem:
        "#LenovoComputerSystem.SystemReset": { target: /redfish/v1/Systems/1/Actions/Oem/LenovoComputerSystem.SystemReset }
  /redfish/v1/Systems/1/BootOptions: { Members: [{ "@odata.id": /redfish/v1/Systems/1/BootOptions/1 }, { "@odata.id": /redfish/v1/Systems/1/BootOptions/2 }] }
  /redfish/v1/Systems/1/BootOptions/1: { BootOptionReference: Boot0001, DisplayName: Hard Disk }
  /redfish/v1/Systems/1/BootOptions/2: { BootOptionReference: Boot0002, DisplayName: Network }
  /redfish/v1/Systems/1/Oem/Lenovo/BootSettings: { Members: [{ "@odata.id": /redfish/v1/Systems/1/Oem/Lenovo/BootSettings/BootOrder.NetworkBootOrder }] }
  /redfish/v1/Systems/1/Oem/Lenovo/BootSettings/BootOrder.NetworkBootOrder:
    BootOrderNext: ["PXE IPv4 Intel - A0:36:9F:00:00:01", "HTTP IPv4  Nvidia Network Adapter - 9C:63:C0:A1:B2:C3"]
    BootOrderSupported: ["PXE IPv4 Intel - A0:36:9F:00:00:01", "HTTP IPv4  Nvidia Network Adapter - 9C:63:C0:A1:B2:C3"]
  /redfish/v1/Systems/1/SecureBoot: { SecureBootEnable: false, SecureBootCurrentBoot: Disabled }
  /redfish/v1/Systems/1/Bios:
    Attributes:
      DevicesandIOPorts_COMPort1: Disabled
      DevicesandIOPorts_ConsoleRedirection: Auto
      DevicesandIOPorts_SPRedirection: Disabled
      DevicesandIOPorts_SerialPortSharing: Disabled
      DevicesandIOPorts_COMPortActiveAfterBoot: Disabled
      DevicesandIOPorts_SerialPortAccessMode: Disabled
      TrustedComputingGroup_DeviceOperation: None
      Processors_IntelVirtualizationTechnology: Disabled
      LegacyBIOS_NonOnboardPXE: Enabled
      LegacyBIOS_LegacyBIOS: Enabled
      BootModes_SystemBootMode: LegacyMode
      NetworkStackSettings_IPv4HTTPSupport: Disabled
      NetworkStackSettings_IPv4PXESupport: Enabled
      NetworkStackSettings_IPv6PXESupport: Enabled
      BootModes_InfiniteBootRetry: Disabled
      BootModes_PreventOSChangesToBootOrder: Disabled
    Actions:
      "#Bios.ChangePassword": { target: /redfish/v1/Systems/1/Bios/Actions/Bios.ChangePassword }
      "#Bios.ResetBios": { target: /redfish/v1/Systems/1/Bios/Actions/Bios.ResetBios }
  /redfish/v1/Managers/1:
    FirmwareVersion: "3.10"
    NetworkProtocol: { "@odata.id": /redfish/v1/Managers/1/NetworkProtocol }
    Oem: { Lenovo: { KCSEnabled: Enabled, Security: { "@odata.id": /redfish/v1/Managers/1/Oem/Lenovo/Security } } }
    Actions:
      "#Manager.Reset": { target: /redfish/v1/Managers/1/Actions/Manager.Reset, ResetType@Redfish.AllowableValues: [GracefulRestart, ForceRestart] }
      "#Manager.ResetToDefaults": { target: /redfish/v1/Managers/1/Actions/Manager.ResetToDefaults }
  /redfish/v1/Managers/1/NetworkProtocol: { IPMI: { ProtocolEnabled: true } }
  /redfish/v1/Managers/1/EthernetInterfaces: { Members: [{ "@odata.id": /redfish/v1/Managers/1/EthernetInterfaces/ToHost }] }
  /redfish/v1/Managers/1/EthernetInterfaces/ToHost: { InterfaceEnabled: true }
  /redfish/v1/Managers/1/Oem/Lenovo/Security: { Configurator: { FWRollback: Enabled } }
