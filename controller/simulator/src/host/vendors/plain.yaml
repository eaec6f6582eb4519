# The least that the controller needs of a BMC: no vendor, no BIOS settings, no firmware updates.
system: /redfish/v1/Systems/1
reset: /redfish/v1/Systems/1/Actions/ComputerSystem.Reset
resets: ["On", ForceOn, ForceOff, ForceRestart, GracefulRestart, GracefulShutdown, PowerCycle]
skips_idle_resets: true
shows_last_reset: true
self_test:
  shows: { PowerState: PoweringOn, BootProgress: { LastState: None } }
shows_when_off: { BootProgress: { LastState: None } }
resources:
  /redfish/v1: { RedfishVersion: 1.15.0 }
  /redfish/v1/Systems: { Members: [{ "@odata.id": /redfish/v1/Systems/1 }] }
  /redfish/v1/Managers: { Members: [{ "@odata.id": /redfish/v1/Managers/1 }] }
  /redfish/v1/Systems/1:
    SystemType: Physical
    Manufacturer: Simulated
    PowerState: "On"
    BootProgress: { LastState: OSRunning }
    Status: { State: Enabled, Health: OK }
    Boot: { BootSourceOverrideEnabled: Disabled, BootSourceOverrideTarget: None }
    Bios: { "@odata.id": /redfish/v1/Systems/1/Bios }
    Actions:
      "#ComputerSystem.Reset":
        target: /redfish/v1/Systems/1/Actions/ComputerSystem.Reset
        ResetType@Redfish.AllowableValues: ["On", ForceOff, ForceRestart, GracefulRestart, GracefulShutdown, PowerCycle]
  /redfish/v1/Systems/1/SecureBoot: { SecureBootEnable: false, SecureBootCurrentBoot: Disabled }
  /redfish/v1/Systems/1/Bios:
    Attributes: {}
    Actions: { "#Bios.ResetBios": { target: /redfish/v1/Systems/1/Bios/Actions/Bios.ResetBios } }
  /redfish/v1/Managers/1:
    ManagerType: BMC
    FirmwareVersion: BF-24.10-17
    Actions:
      "#Manager.Reset": { target: /redfish/v1/Managers/1/Actions/Manager.Reset }
      "#Manager.ResetToDefaults": { target: /redfish/v1/Managers/1/Actions/Manager.ResetToDefaults }
posts:
  /redfish/v1/Systems/1/Bios/Actions/Bios.ResetBios: {}
  /redfish/v1/Managers/1/Actions/Manager.Reset: {}
  /redfish/v1/Managers/1/Actions/Manager.ResetToDefaults: {}
  /redfish/v1/UpdateService/Actions/UpdateService.SimpleUpdate: { job: true }
