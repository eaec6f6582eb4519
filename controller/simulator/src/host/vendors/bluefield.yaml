# NVIDIA BlueField-3 on OpenBMC: a DPU, whose image is installed by a task.
system: /redfish/v1/Systems/Bluefield
reset: /redfish/v1/Systems/Bluefield/Actions/ComputerSystem.Reset
resets: ["On", ForceOff, ForceRestart, GracefulRestart, PowerCycle]
first_password: bluefield
log: { of: /redfish/v1/Systems/Bluefield/LogServices, id: EventLog, restart: "DPU Warm Reset" }
self_test: { shows: { BootProgress: { LastState: MemoryInitializationStarted } } }
settings:
  /redfish/v1/Systems/Bluefield/Bios/Settings: { of: /redfish/v1/Systems/Bluefield/Bios }
  /redfish/v1/Systems/Bluefield/Settings: { of: /redfish/v1/Systems/Bluefield, boot_only_here: true }
updates:
  push: /redfish/v1/UpdateService/update-multipart
  bmc: BMC_Firmware
  parameters: { BMC_Firmware: {}, Bluefield_FW_ERoT: {} }
resources:
  /redfish/v1: { Vendor: Nvidia, Product: BlueField-3 DPU }
  /redfish/v1/AccountService: {}
  /redfish/v1/AccountService/Accounts: { Members: [{ "@odata.id": /redfish/v1/AccountService/Accounts/root }] }
  /redfish/v1/AccountService/Accounts/root: { UserName: root, AccountTypes: [Redfish] }
  /redfish/v1/Systems: { Members: [{ "@odata.id": /redfish/v1/Systems/Bluefield }] }
  /redfish/v1/Managers: { Members: [{ "@odata.id": /redfish/v1/Managers/Bluefield_BMC }] }
  /redfish/v1/Systems/Bluefield:
    Oem: { Nvidia: { "@odata.id": /redfish/v1/Systems/Bluefield/Oem/Nvidia } }
    PowerState: "On"
    LastResetTime: "1970-01-01T00:00:07+00:00"
    BootProgress: { LastState: OEM, OemLastState: OsIsRunning }
    Bios: { "@odata.id": /redfish/v1/Systems/Bluefield/Bios }
    Boot:
      BootOrder: [Boot0040, Boot0000]
      BootOptions: { "@odata.id": /redfish/v1/Systems/Bluefield/BootOptions }
    Actions:
      "#ComputerSystem.Reset":
        target: /redfish/v1/Systems/Bluefield/Actions/ComputerSystem.Reset
        ResetType@Redfish.AllowableValues: ["On", ForceOff, ForceRestart, GracefulRestart, PowerCycle]
  /redfish/v1/Systems/Bluefield/BootOptions:
    Members: [{ "@odata.id": /redfish/v1/Systems/Bluefield/BootOptions/Boot0040 }, { "@odata.id": /redfish/v1/Systems/Bluefield/BootOptions/Boot0000 }]
  /redfish/v1/Systems/Bluefield/BootOptions/Boot0040: { BootOptionReference: Boot0040, DisplayName: ubuntu0 }
  /redfish/v1/Systems/Bluefield/BootOptions/Boot0000: { BootOptionReference: Boot0000, DisplayName: "UEFI HTTPv4 (MAC:9C63C0A1B2C4)" }
  /redfish/v1/Systems/Bluefield/SecureBoot: { SecureBootEnable: true, SecureBootCurrentBoot: Enabled }
  /redfish/v1/Systems/Bluefield/SecureBoot/SecureBootDatabases: { Members: [{ "@odata.id": /redfish/v1/Systems/Bluefield/SecureBoot/SecureBootDatabases/PK }] }
  /redfish/v1/Systems/Bluefield/SecureBoot/SecureBootDatabases/PK: {}
  /redfish/v1/Systems/Bluefield/SecureBoot/SecureBootDatabases/PK/Certificates: { Members: [] }
  /redfish/v1/Systems/Bluefield/Bios:
    Attributes: { HostPrivilegeLevel: Privileged, InternalCPUModel: Separated, ResetEfiVars: false, CurrentUefiPassword: "", UefiPassword: "" }
  /redfish/v1/Systems/Bluefield/Oem/Nvidia:
    BaseMAC: 9C63C0A1B2C4
    HostRshim: Enabled
    Mode: DpuMode
    Actions: { "#HostRshim.Set": { target: /redfish/v1/Systems/Bluefield/Oem/Nvidia/Actions/HostRshim.Set } }
  /redfish/v1/Managers/Bluefield_BMC:
    Oem: { Nvidia: { "@odata.id": /redfish/v1/Managers/Bluefield_BMC/Oem/Nvidia } }
    FirmwareVersion: BF-24.10-17
    Actions:
      "#Manager.Reset": { target: /redfish/v1/Managers/Bluefield_BMC/Actions/Manager.Reset, ResetType@Redfish.AllowableValues: [GracefulRestart, ForceRestart] }
      "#Manager.ResetToDefaults": { target: /redfish/v1/Managers/Bluefield_BMC/Actions/Manager.ResetToDefaults }
  /redfish/v1/Managers/Bluefield_BMC/Oem/Nvidia: { BmcRShim: { BmcRShimEnabled: false } }
  /redfish/v1/Chassis: { Members: [{ "@odata.id": /redfish/v1/Chassis/Bluefield_ERoT }] }
  /redfish/v1/Chassis/Bluefield_ERoT:
    ChassisType: Component
    Actions: { "#Chassis.Reset": { target: /redfish/v1/Chassis/Bluefield_ERoT/Actions/Chassis.Reset } }
  /redfish/v1/UpdateService:
    MultipartHttpPushUri: /redfish/v1/UpdateService/update-multipart
    Actions: { "#UpdateService.SimpleUpdate": { target: /redfish/v1/UpdateService/Actions/UpdateService.SimpleUpdate } }
  /redfish/v1/UpdateService/FirmwareInventory:
    Members: [{ "@odata.id": /redfish/v1/UpdateService/FirmwareInventory/BMC_Firmware }, { "@odata.id": /redfish/v1/UpdateService/FirmwareInventory/DPU_OS }, { "@odata.id": /redfish/v1/UpdateService/FirmwareInventory/DPU_NIC }, { "@odata.id": /redfish/v1/UpdateService/FirmwareInventory/Bluefield_FW_ERoT }]
  /redfish/v1/UpdateService/FirmwareInventory/BMC_Firmware: { Version: BF-24.10-17 }
  /redfish/v1/UpdateService/FirmwareInventory/DPU_NIC: { Version: 32.43.1014 }
  /redfish/v1/UpdateService/FirmwareInventory/Bluefield_FW_ERoT: { Version: 00.02.0182.0000_n02 }
  /redfish/v1/UpdateService/FirmwareInventory/DPU_OS: { Version: DOCA_2.9.1_BSP_4.9.1_Ubuntu_22.04 }
posts:
  /redfish/v1/Systems/Bluefield/SecureBoot/SecureBootDatabases/PK/Certificates: { job: true }
  /redfish/v1/Systems/Bluefield/Oem/Nvidia/Actions/HostRshim.Set: { into: /redfish/v1/Systems/Bluefield/Oem/Nvidia }
  /redfish/v1/Managers/Bluefield_BMC/Actions/Manager.Reset: {}
  /redfish/v1/Managers/Bluefield_BMC/Actions/Manager.ResetToDefaults: { factory: true }
  /redfish/v1/UpdateService/Actions/UpdateService.SimpleUpdate: { job: true, restarts: true }
  /redfish/v1/Chassis/Bluefield_ERoT/Actions/Chassis.Reset: {}
