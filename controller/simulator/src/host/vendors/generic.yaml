# Standard Redfish without a known vendor: its BIOS has settings, but it is unknown which of them a host needs.
system: /redfish/v1/Systems/437XR1138R2
reset: /redfish/v1/Systems/437XR1138R2/Actions/ComputerSystem.Reset
resets: ["On", ForceOff, ForceRestart, GracefulRestart, GracefulShutdown]
updates:
  push: /redfish/v1/UpdateService/update
  bmc: BMC
resources:
  /redfish/v1/UpdateService:
    HttpPushUri: /redfish/v1/UpdateService/update
  /redfish/v1/UpdateService/FirmwareInventory: { Members: [{ "@odata.id": /redfish/v1/UpdateService/FirmwareInventory/BMC }, { "@odata.id": /redfish/v1/UpdateService/FirmwareInventory/BIOS }] }
  /redfish/v1/UpdateService/FirmwareInventory/BMC: { Version: "1.45.455b66-rev4" }
  /redfish/v1/UpdateService/FirmwareInventory/BIOS: { Version: "P79 v1.45" }
  /redfish/v1: { RedfishVersion: 1.6.0, Vendor: Contoso }
  /redfish/v1/Systems: { Members: [{ "@odata.id": /redfish/v1/Systems/437XR1138R2 }] }
  /redfish/v1/Managers: { Members: [{ "@odata.id": /redfish/v1/Managers/BMC }] }
  /redfish/v1/Systems/437XR1138R2:
    Model: 3500RX
    Links: { ManagedBy: [{ "@odata.id": /redfish/v1/Managers/BMC }] }
    PowerState: "On"
    Bios: { "@odata.id": /redfish/v1/Systems/437XR1138R2/Bios }
    Actions:
      "#ComputerSystem.Reset":
        target: /redfish/v1/Systems/437XR1138R2/Actions/ComputerSystem.Reset
        ResetType@Redfish.AllowableValues: ["On", ForceOff, ForceRestart, GracefulRestart, GracefulShutdown]
  /redfish/v1/Systems/437XR1138R2/SecureBoot: { SecureBootEnable: false, SecureBootCurrentBoot: Disabled }
  /redfish/v1/Systems/437XR1138R2/Bios:
    Attributes: { BootMode: Uefi, EmbeddedSata: Raid }
    Actions: { "#Bios.ResetBios": { target: /redfish/v1/Systems/437XR1138R2/Bios/Actions/Bios.ResetBios } }
  /redfish/v1/Managers/BMC:
    FirmwareVersion: 1.45.455b66-rev4
    Actions:
      "#Manager.Reset": { target: /redfish/v1/Managers/BMC/Actions/Manager.Reset }
      "#Manager.ResetToDefaults": { target: /redfish/v1/Managers/BMC/Actions/Manager.ResetToDefaults }
posts:
  /redfish/v1/Systems/437XR1138R2/Bios/Actions/Bios.ResetBios: {}
  /redfish/v1/Managers/BMC/Actions/Manager.Reset: {}
  /redfish/v1/Managers/BMC/Actions/Manager.ResetToDefaults: { factory: true }
