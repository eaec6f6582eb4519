# Supermicro GB300 on OpenBMC: its root names Supermicro, the TPM has another attribute, and secure boot has no switch
# (libredfish, pull request 111). The rest is a guess: as on a GB200.
system: /redfish/v1/Systems/System_0
reset: /redfish/v1/Systems/System_0/Actions/ComputerSystem.Reset
resets: ["On", ForceOff, ForceRestart, GracefulRestart, GracefulShutdown, PowerCycle]
password: /redfish/v1/Systems/System_0/Bios/Actions/Bios.ChangePassword
log: { of: /redfish/v1/Systems/System_0/LogServices, id: EventLog, restart: "The property ResetType was assigned the value 'ForceWarmReboot' due to modification by the service." }
self_test: { shows: { BootProgress: { LastState: MemoryInitializationStarted } } }
settings:
  /redfish/v1/Systems/System_0/Bios/Settings: { of: /redfish/v1/Systems/System_0/Bios }
  /redfish/v1/Systems/System_0/Settings: { of: /redfish/v1/Systems/System_0, boot_only_here: true }
posts:
  /redfish/v1/Managers/BMC_0/Actions/Manager.Reset: {}
  /redfish/v1/Systems/System_0/Bios/Actions/Bios.ResetBios: {}
  /redfish/v1/Managers/BMC_0/Actions/Manager.ResetToDefaults: { factory: true }
  /redfish/v1/Chassis/BMC_0/Actions/Oem/NvidiaChassis.AuxPowerReset: {}
resources:
  /redfish/v1/Chassis: { Members: [{ "@odata.id": /redfish/v1/Chassis/BMC_0 }, { "@odata.id": /redfish/v1/Chassis/HGX_Chassis_0 }] }
  /redfish/v1/Chassis/HGX_Chassis_0: { ChassisType: Module }
  /redfish/v1/Chassis/BMC_0:
    ChassisType: Module
    Actions: { Oem: { "#NvidiaChassis.AuxPowerReset": { target: /redfish/v1/Chassis/BMC_0/Actions/Oem/NvidiaChassis.AuxPowerReset } } }
  /redfish/v1: { Vendor: Supermicro, Product: GB NVL }
  /redfish/v1/AccountService: {}
  /redfish/v1/AccountService/Accounts: { Members: [{ "@odata.id": /redfish/v1/AccountService/Accounts/root }] }
  /redfish/v1/AccountService/Accounts/root: { UserName: root, AccountTypes: [Redfish] }
  /redfish/v1/Systems: { Members: [{ "@odata.id": /redfish/v1/Systems/HGX_Baseboard_0 }, { "@odata.id": /redfish/v1/Systems/System_0 }] }
  /redfish/v1/Managers: { Members: [{ "@odata.id": /redfish/v1/Managers/HGX_BMC_0 }, { "@odata.id": /redfish/v1/Managers/BMC_0 }] }
  /redfish/v1/Systems/HGX_Baseboard_0: { PowerState: "On" }
  /redfish/v1/Systems/System_0:
    PowerState: "On"
    LastResetTime: "1970-01-01T00:03:12+00:00"
    Bios: { "@odata.id": /redfish/v1/Systems/System_0/Bios }
    Boot:
      BootOrder: [Boot0001, Boot0002]
      BootOptions: { "@odata.id": /redfish/v1/Systems/System_0/BootOptions }
    Actions:
      "#ComputerSystem.Reset":
        target: /redfish/v1/Systems/System_0/Actions/ComputerSystem.Reset
        "@Redfish.ActionInfo": /redfish/v1/Systems/System_0/ResetActionInfo
  /redfish/v1/Systems/System_0/ResetActionInfo:
    Parameters: [{ Name: ResetType, AllowableValues: ["On", ForceOff, ForceRestart, GracefulRestart, GracefulShutdown, PowerCycle] }]
  /redfish/v1/Systems/System_0/BootOptions: { Members: [{ "@odata.id": /redfish/v1/Systems/System_0/BootOptions/1 }] }
  /redfish/v1/Systems/System_0/BootOptions/1: { BootOptionReference: Boot0001, DisplayName: "UEFI NVMe" }
  /redfish/v1/Systems/System_0/SecureBoot: { SecureBootCurrentBoot: Disabled }
  /redfish/v1/Systems/System_0/Bios:
    Attributes: { SecurityDeviceSupport: Disabled, Socket0Pcie6DisableOptionROM: true, Socket1Pcie6DisableOptionROM: true }
    Actions:
      "#Bios.ChangePassword": { target: /redfish/v1/Systems/System_0/Bios/Actions/Bios.ChangePassword }
      "#Bios.ResetBios": { target: /redfish/v1/Systems/System_0/Bios/Actions/Bios.ResetBios }
  /redfish/v1/Managers/HGX_BMC_0: { FirmwareVersion: HGX-25.06-4 }
  /redfish/v1/Managers/BMC_0:
    FirmwareVersion: GB200Nvl-25.06-4
    NetworkProtocol: { "@odata.id": /redfish/v1/Managers/BMC_0/NetworkProtocol }
    Actions:
      "#Manager.Reset": { target: /redfish/v1/Managers/BMC_0/Actions/Manager.Reset, ResetType@Redfish.AllowableValues: [GracefulRestart, ForceRestart] }
      "#Manager.ResetToDefaults": { target: /redfish/v1/Managers/BMC_0/Actions/Manager.ResetToDefaults }
  /redfish/v1/Managers/BMC_0/NetworkProtocol: { IPMI: { ProtocolEnabled: false } }
# The DPU is in the boot options only once its option ROM is enabled.
appears:
  - path: /redfish/v1/Systems/System_0/BootOptions/2
    collection: /redfish/v1/Systems/System_0/BootOptions
    with: { Socket0Pcie6DisableOptionROM: false }
    body: { BootOptionReference: Boot0002, DisplayName: "UEFI HTTPv4 (MAC:9C63C0A1B2C3)", UefiDevicePath: "PciRoot(0x6)/MAC(9C63C0A1B2C3,0x1)/IPv4(0.0.0.0)/Uri()" }
