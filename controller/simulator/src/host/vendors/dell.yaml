# Dell iDRAC 9: BIOS changes are jobs that run at a restart; the lockdown blocks the BIOS, the job queue, passwords
# and resets of the iDRAC.
system: /redfish/v1/Systems/System.Embedded.1
reset: /redfish/v1/Systems/System.Embedded.1/Actions/ComputerSystem.Reset
resets: ["On", ForceOff, ForceRestart, GracefulRestart, GracefulShutdown, PowerCycle]
password: /redfish/v1/Systems/System.Embedded.1/Bios/Actions/Bios.ChangePassword
password_once: true
default_password: calvin
jobs: /redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/Jobs
log: { of: /redfish/v1/Managers/iDRAC.Embedded.1/LogServices, id: Lclog, restart: System CPU Resetting. }
self_test: { shows: { BootProgress: { LastState: MemoryInitializationStarted } }, closes: /Storage/, message: ResourceInUse }
settings:
  /redfish/v1/Systems/System.Embedded.1/Bios/Settings: { of: /redfish/v1/Systems/System.Embedded.1/Bios, job: true }
  /redfish/v1/Systems/System.Embedded.1/Settings: { of: /redfish/v1/Systems/System.Embedded.1, job: true }
becomes: { Tpm2Hierarchy: { Clear: Enabled } }
lock:
  path: /redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/DellAttributes/iDRAC.Embedded.1
  pointer: /Attributes/Lockdown.1.SystemLockdown
  locked: Enabled
  closes:
    - /redfish/v1/Systems/System.Embedded.1/Bios
    - /redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/Jobs
    - /redfish/v1/Systems/System.Embedded.1/Storage
    - /redfish/v1/Managers/iDRAC.Embedded.1/NetworkProtocol
    - /redfish/v1/UpdateService
    - /redfish/v1/AccountService
    - /redfish/v1/Managers/iDRAC.Embedded.1/Actions
posts:
  /redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/DellJobService/Actions/DellJobService.DeleteJobQueue: { clears_jobs: true }
  /redfish/v1/Systems/System.Embedded.1/Storage/BOSS.SL.14-1/Actions/Oem/DellStorage.ControllerDrivesDecommission: { job: true }
  /redfish/v1/Systems/System.Embedded.1/Storage/BOSS.SL.14-1/Volumes: { job: true }
  /redfish/v1/Systems/System.Embedded.1/Bios/Actions/Bios.ResetBios: {}
  /redfish/v1/Managers/iDRAC.Embedded.1/Actions/Manager.Reset: {}
  /redfish/v1/Managers/iDRAC.Embedded.1/Actions/Oem/DellManager.ResetToDefaults: { factory: true }
  /redfish/v1/Managers/iDRAC.Embedded.1/Actions/Oem/OemManager.ImportSystemConfiguration: { job: true, imports_password: true }
updates:
  push: /redfish/v1/UpdateService/MultipartUpload
  bmc: Installed-25227-7.10.30.00__iDRAC.Embedded.1-1
  parameters:
    Installed-25227-7.10.30.00__iDRAC.Embedded.1-1: { Targets: [], "@Redfish.OperationApplyTime": Immediate, Oem: {} }
    Installed-159-2.1.5__BIOS.Setup.1-1: { Targets: [], "@Redfish.OperationApplyTime": Immediate, Oem: {} }
resources:
  /redfish/v1/UpdateService:
    MultipartHttpPushUri: /redfish/v1/UpdateService/MultipartUpload
    Actions: { "#UpdateService.SimpleUpdate": { target: /redfish/v1/UpdateService/Actions/UpdateService.SimpleUpdate, TransferProtocol@Redfish.AllowableValues: [HTTP, HTTPS, NFS] } }
  /redfish/v1/UpdateService/FirmwareInventory: { Members: [{ "@odata.id": /redfish/v1/UpdateService/FirmwareInventory/Installed-25227-7.10.30.00__iDRAC.Embedded.1-1 }, { "@odata.id": /redfish/v1/UpdateService/FirmwareInventory/Installed-159-2.1.5__BIOS.Setup.1-1 }, { "@odata.id": /redfish/v1/UpdateService/FirmwareInventory/Previous-159-2.0.0__BIOS.Setup.1-1 }] }
  /redfish/v1/UpdateService/FirmwareInventory/Installed-25227-7.10.30.00__iDRAC.Embedded.1-1: { Version: "7.10.30.00" }
  /redfish/v1/UpdateService/FirmwareInventory/Installed-159-2.1.5__BIOS.Setup.1-1: { Version: "2.1.5" }
  /redfish/v1/UpdateService/FirmwareInventory/Previous-159-2.0.0__BIOS.Setup.1-1: { Version: "2.0.0" }
  /redfish/v1/Systems/System.Embedded.1/Storage/BOSS.SL.14-1/Drives/0: { MediaType: SSD }
  /redfish/v1/AccountService: {}
  /redfish/v1/AccountService/Accounts: { Members: [{ "@odata.id": /redfish/v1/AccountService/Accounts/1 }, { "@odata.id": /redfish/v1/AccountService/Accounts/2 }] }
  /redfish/v1/AccountService/Accounts/1: { UserName: "", AccountTypes: [Redfish] }
  /redfish/v1/AccountService/Accounts/2: { UserName: root, AccountTypes: [Redfish] }
  /redfish/v1: { RedfishVersion: 1.17.0, Vendor: Dell, Product: Integrated Dell Remote Access Controller }
  /redfish/v1/Systems: { Members: [{ "@odata.id": /redfish/v1/Systems/System.Embedded.1 }] }
  /redfish/v1/Managers: { Members: [{ "@odata.id": /redfish/v1/Managers/iDRAC.Embedded.1 }] }
  /redfish/v1/Systems/System.Embedded.1:
    Links: { Chassis: [{ "@odata.id": /redfish/v1/Chassis/System.Embedded.1 }] }
    Model: PowerEdge R760
    Manufacturer: Dell Inc.
    PowerState: "On"
    LastResetTime: "0000-00-00T00:00:00+00:00"
    BootProgress: { LastState: OSRunning }
    Bios: { "@odata.id": /redfish/v1/Systems/System.Embedded.1/Bios }
    Boot:
      BootOrder: [Boot0001, Boot0002]
      BootOptions: { "@odata.id": /redfish/v1/Systems/System.Embedded.1/BootOptions }
    Actions:
      "#ComputerSystem.Reset":
        target: /redfish/v1/Systems/System.Embedded.1/Actions/ComputerSystem.Reset
        ResetType@Redfish.AllowableValues: ["On", ForceOff, ForceRestart, GracefulRestart, GracefulShutdown, PowerCycle]
  /redfish/v1/Systems/System.Embedded.1/BootOptions:
    Members:
      - { "@odata.id": /redfish/v1/Systems/System.Embedded.1/BootOptions/1 }
      - { "@odata.id": /redfish/v1/Systems/System.Embedded.1/BootOptions/2 }
  /redfish/v1/Systems/System.Embedded.1/BootOptions/1: { BootOptionReference: Boot0001, DisplayName: PXE Device 1 }
  /redfish/v1/Systems/System.Embedded.1/BootOptions/2: { BootOptionReference: Boot0002, DisplayName: "HTTP Device 1: NVIDIA Network Adapter" }
  /redfish/v1/Systems/System.Embedded.1/SecureBoot: { SecureBootEnable: false, SecureBootCurrentBoot: Disabled }
  /redfish/v1/Systems/System.Embedded.1/Bios:
    Attributes:
      InBandManageabilityInterface: Enabled
      UefiVariableAccess: Controlled
      SerialComm: "Off"
      SerialPortAddress: Com2
      FailSafeBaud: "9600"
      ConTermType: Ansi
      RedirAfterBoot: Disabled
      SriovGlobalEnable: Disabled
      TpmSecurity: "Off"
      Tpm2Hierarchy: Disabled
      Tpm2Algorithm: SHA1
      BootMode: Bios
      PowerCycleRequest: None
      HttpDev1EnDis: Disabled
      PxeDev1EnDis: Enabled
      HttpDev1Interface: NIC.Embedded.1-1-1
      HttpDev1TlsMode: OneWay
      SetBootOrderEn: Disk.Bay.0
    Actions:
      "#Bios.ChangePassword": { target: /redfish/v1/Systems/System.Embedded.1/Bios/Actions/Bios.ChangePassword }
      "#Bios.ResetBios": { target: /redfish/v1/Systems/System.Embedded.1/Bios/Actions/Bios.ResetBios }
  /redfish/v1/Systems/System.Embedded.1/Storage: { Members: [{ "@odata.id": /redfish/v1/Systems/System.Embedded.1/Storage/BOSS.SL.14-1 }] }
  /redfish/v1/Systems/System.Embedded.1/Storage/BOSS.SL.14-1:
    Drives: [{ "@odata.id": /redfish/v1/Systems/System.Embedded.1/Storage/BOSS.SL.14-1/Drives/0 }]
    Actions: { Oem: { "#DellStorage.ControllerDrivesDecommission": { target: /redfish/v1/Systems/System.Embedded.1/Storage/BOSS.SL.14-1/Actions/Oem/DellStorage.ControllerDrivesDecommission } } }
  /redfish/v1/Systems/System.Embedded.1/Storage/BOSS.SL.14-1/Volumes: { Members: [] }
  /redfish/v1/Chassis: { Members: [{ "@odata.id": /redfish/v1/Chassis/System.Embedded.1 }] }
  /redfish/v1/Chassis/System.Embedded.1: { ChassisType: RackMount }
  /redfish/v1/Chassis/System.Embedded.1/NetworkAdapters: { Members: [{ "@odata.id": /redfish/v1/Chassis/System.Embedded.1/NetworkAdapters/NIC.Slot.5 }] }
  /redfish/v1/Chassis/System.Embedded.1/NetworkAdapters/NIC.Slot.5:
    NetworkDeviceFunctions: { "@odata.id": /redfish/v1/Chassis/System.Embedded.1/NetworkAdapters/NIC.Slot.5/NetworkDeviceFunctions }
  /redfish/v1/Chassis/System.Embedded.1/NetworkAdapters/NIC.Slot.5/NetworkDeviceFunctions:
    Members: [{ "@odata.id": /redfish/v1/Chassis/System.Embedded.1/NetworkAdapters/NIC.Slot.5/NetworkDeviceFunctions/NIC.Slot.5-1 }]
  /redfish/v1/Chassis/System.Embedded.1/NetworkAdapters/NIC.Slot.5/NetworkDeviceFunctions/NIC.Slot.5-1:
    Id: NIC.Slot.5-1
    Ethernet: { MACAddress: "9C:63:C0:A1:B2:C3" }
  /redfish/v1/Managers/iDRAC.Embedded.1:
    Model: 16G Monolithic
    FirmwareVersion: 7.10.30.00
    NetworkProtocol: { "@odata.id": /redfish/v1/Managers/iDRAC.Embedded.1/NetworkProtocol }
    Links:
      Oem:
        Dell:
          DellAttributes: [{ "@odata.id": /redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/DellAttributes/iDRAC.Embedded.1 }]
          DellJobService: { "@odata.id": /redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/DellJobService }
          DellLCService: { "@odata.id": /redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/DellLCService }
          Jobs: { "@odata.id": /redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/Jobs }
    Actions:
      "#Manager.Reset":
        target: /redfish/v1/Managers/iDRAC.Embedded.1/Actions/Manager.Reset
        ResetType@Redfish.AllowableValues: [GracefulRestart]
      Oem:
        "#OemManager.ImportSystemConfiguration":
          target: /redfish/v1/Managers/iDRAC.Embedded.1/Actions/Oem/OemManager.ImportSystemConfiguration
        "#DellManager.ResetToDefaults":
          target: /redfish/v1/Managers/iDRAC.Embedded.1/Actions/Oem/DellManager.ResetToDefaults
          ResetType@Redfish.AllowableValues: [All, ResetAllWithRootDefaults, Default]
  /redfish/v1/Managers/iDRAC.Embedded.1/NetworkProtocol: { IPMI: { ProtocolEnabled: false } }
  /redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/DellAttributes/iDRAC.Embedded.1:
    Attributes:
      Lockdown.1.SystemLockdown: Disabled
      Racadm.1.Enable: Enabled
      WebServer.1.HostHeaderCheck: Enabled
      IPMILan.1.Enable: Disabled
      OS-BMC.1.AdminState: Enabled
      ServerBoot.1.FirstBootDevice: Normal
      ServerBoot.1.BootOnce: Disabled
      SSH.1.Enable: Disabled
      SerialRedirection.1.Enable: Disabled
      IPMISOL.1.Enable: Disabled
      IPMISOL.1.BaudRate: "9600"
      IPMISOL.1.MinPrivilege: User
  /redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/Jobs: { Members: [] }
  /redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/DellJobService:
    Actions: { "#DellJobService.DeleteJobQueue": { target: /redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/DellJobService/Actions/DellJobService.DeleteJobQueue } }
  /redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/DellLCService:
    Actions: { "#DellLCService.GetRemoteServicesAPIStatus": { target: /redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/DellLCService/Actions/DellLCService.GetRemoteServicesAPIStatus } }
