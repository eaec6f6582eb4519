# HPE iLO 6: changes need the current ETag; the BIOS parts of a lockdown take effect at the next boot.
system: /redfish/v1/Systems/1
reset: /redfish/v1/Systems/1/Actions/ComputerSystem.Reset
resets: ["On", ForceOff, ForceRestart, GracefulRestart, PushPowerButton]
password: /redfish/v1/systems/1/bios/settings/Actions/Bios.ChangePasswords
etag: current
log: { of: /redfish/v1/Managers/1/LogServices, id: IEL, restart: Server reset. }
self_test: { shows: { Oem: { Hpe: { PostState: InPost } } }, closes: /bios/, message: UnableToModifyDuringSystemPOST }
settings:
  /redfish/v1/systems/1/bios/settings: { of: /redfish/v1/Systems/1/Bios }
updates:
  bmc: "1"
resources:
  /redfish/v1/UpdateService:
    HttpPushUri: /cgi-bin/uploadFile
    Oem: { Hpe: { State: Idle } }
    Actions: { "#UpdateService.SimpleUpdate": { target: /redfish/v1/UpdateService/Actions/UpdateService.SimpleUpdate, TransferProtocol@Redfish.AllowableValues: [HTTP, HTTPS] } }
  /redfish/v1/UpdateService/FirmwareInventory: { Members: [{ "@odata.id": /redfish/v1/UpdateService/FirmwareInventory/1 }, { "@odata.id": /redfish/v1/UpdateService/FirmwareInventory/2 }] }
  /redfish/v1/UpdateService/FirmwareInventory/1: { Version: "1.55 Sep 20 2023" }
  /redfish/v1/UpdateService/FirmwareInventory/2: { Version: "U54 v1.40 (03/08/2023)" }
  /redfish/v1: { Vendor: HPE, Oem: { Hpe: { Manager: [{ ManagerType: iLO 6 }] } } }
  /redfish/v1/Systems: { Members: [{ "@odata.id": /redfish/v1/Systems/1/ }] }
  /redfish/v1/Managers: { Members: [{ "@odata.id": /redfish/v1/Managers/1/ }] }
  /redfish/v1/Systems/1:
    Model: ProLiant DL380 Gen11
    PowerState: "On"
    Bios: { "@odata.id": /redfish/v1/Systems/1/Bios/ }
    Boot:
      BootOrder: [Boot0001, Boot0002]
      BootOptions: { "@odata.id": /redfish/v1/Systems/1/BootOptions/ }
    Actions:
      "#ComputerSystem.Reset":
        target: /redfish/v1/Systems/1/Actions/ComputerSystem.Reset/
        ResetType@Redfish.AllowableValues: ["On", ForceOff, ForceRestart, GracefulRestart, PushPowerButton]
    Oem:
      Hpe:
        PostState: FinishedPost
        Actions:
          "#HpeComputerSystemExt.SystemReset": { target: /redfish/v1/Systems/1/Actions/Oem/Hpe/HpeComputerSystemExt.SystemReset/ }
  /redfish/v1/Systems/1/BootOptions: { Members: [{ "@odata.id": /redfish/v1/Systems/1/BootOptions/1/ }, { "@odata.id": /redfish/v1/Systems/1/BootOptions/2/ }] }
  /redfish/v1/Systems/1/BootOptions/1: { BootOptionReference: Boot0001, DisplayName: "Embedded SATA : disk" }
  /redfish/v1/Systems/1/BootOptions/2: { BootOptionReference: Boot0002, DisplayName: "Slot 5 : NVIDIA Adapter - HTTP(S) (IPv4) 9C:63:C0:A1:B2:C3" }
  /redfish/v1/Systems/1/SecureBoot: { SecureBootEnable: false, SecureBootCurrentBoot: Disabled }
  /redfish/v1/Systems/1/Bios:
    Attributes:
      EmbeddedSerialPort: Com1Irq4
      EmsConsole: Disabled
      SerialConsoleBaudRate: BaudRate9600
      SerialConsoleEmulation: Vt100
      SerialConsolePort: Auto
      UefiSerialDebugLevel: Disabled
      VirtualSerialPort: Com2Irq3
      Tpm2Operation: NoAction
      TpmVisibility: Hidden
      IntelProcVtd: Disabled
      Dhcpv4: Disabled
      HttpSupport: Disabled
      UsbBoot: Enabled
    Actions:
      "#Bios.ChangePasswords": { target: /redfish/v1/systems/1/bios/settings/Actions/Bios.ChangePasswords/ }
      "#Bios.ResetBios": { target: /redfish/v1/systems/1/bios/settings/Actions/Bios.ResetBios/ }
  /redfish/v1/Managers/1:
    FirmwareVersion: iLO 6 v1.55
    NetworkProtocol: { "@odata.id": /redfish/v1/Managers/1/NetworkProtocol/ }
    Actions:
      "#Manager.Reset":
        target: /redfish/v1/Managers/1/Actions/Manager.Reset/
        ResetType@Redfish.AllowableValues: [ForceRestart, GracefulRestart]
    Oem:
      Hpe:
        VirtualNICEnabled: true
        RequireHostAuthentication: false   # as on a recorded DL380a Gen11
        Actions:
          "#HpeiLO.ResetToFactoryDefaults": { target: /redfish/v1/Managers/1/Actions/Oem/Hpe/HpeiLO.ResetToFactoryDefaults/ }
  /redfish/v1/Managers/1/NetworkProtocol: { IPMI: { ProtocolEnabled: false }, Oem: { Hpe: { KcsEnabled: true } } }
posts:
  /redfish/v1/Managers/1/Actions/Manager.Reset: {}
  /redfish/v1/Managers/1/Actions/Oem/Hpe/HpeiLO.ResetToFactoryDefaults: { factory: true }
  /redfish/v1/Systems/1/Actions/Oem/Hpe/HpeComputerSystemExt.SystemReset: {}
  /redfish/v1/systems/1/bios/settings/Actions/Bios.ResetBios: {}
