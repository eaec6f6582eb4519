//! The permission that each gRPC method needs, so that the gatekeeper refuses a call before its message is read.

use app::ops::Permission;

use super::refusal::UPGRADE_CHECK;

/// The only stream of machines.
pub(crate) const WATCH_CONFIG: &str = "/forge.Forge/WatchNetworkConfig";

/// The permission for a method, given by its path. One that is not listed is for operators only.
pub(crate) fn permission_for(path: &str) -> Permission {
    match path {
        "/forge.Forge/GetManagedHostNetworkConfig"
        | "/forge.Forge/RecordDpuNetworkStatus"
        | "/forge.Forge/UpdateInstancePhoneHomeLastContact"
        | "/forge.Forge/RelayBootRequest"
        | "/forge.Forge/GetAgentBuildPart"
        | WATCH_CONFIG
        | UPGRADE_CHECK
        | "/forge.Forge/FindInterfaces"
        | "/forge.Forge/FindInstanceByMachineID"
        | "/forge.Forge/SignMachineIdentity"
        | "/forge.Forge/UpdateAgentReportedInventory"
        | "/forge.Forge/GetNextRemediationForMachine"
        | "/forge.Forge/RemediationApplied" => Permission::RunDpuAgent,
        "/forge.Forge/GetFabricConfig" | "/forge.Forge/RecordFabricStatus" => Permission::RunFabricAgent,
        "/forge.Forge/Version" => Permission::ReadVersion,
        "/forge.Forge/RenewMachineCertificate" => Permission::GetCertificate,
        "/forge.Forge/DiscoverMachine" => Permission::DescribeMachine,
        "/forge.Forge/ForgeAgentControl"
        | "/forge.Forge/DiscoveryCompleted"
        | "/forge.Forge/RebootCompleted"
        | "/forge.Forge/ReportForgeScoutError" => Permission::RunDiscovery,
        "/forge.Forge/CleanupMachineCompleted"
        | "/forge.Forge/MachineValidationCompleted"
        | "/forge.Forge/ReportImageStatus" => Permission::ReportHostResults,
        "/forge.Forge/AllocateInstance"
        | "/forge.Forge/AllocateInstances"
        | "/forge.Forge/ReleaseInstance"
        | "/forge.Forge/UpdateInstanceConfig"
        | "/site.Site/OpenInstanceConsole"
        | "/site.Site/ReadInstanceConsoleLog"
        | "/site.Site/WriteConsole"
        | "/forge.Forge/InvokeInstancePower" => Permission::ManageInstances,
        "/forge.Forge/FindInstanceIds" | "/forge.Forge/FindInstancesByIds" | "/site.Site/ListInstances" => {
            Permission::ReadInstances
        }
        "/site.Site/GetServer" | "/site.Site/ListServers" => Permission::ReadInstances,
        "/site.Site/CreateServers" | "/site.Site/DeleteServer" | "/site.Site/UpdateServer" => {
            Permission::ManageInstances
        }
        "/forge.Forge/FindIBPartitionIds"
        | "/forge.Forge/FindIBPartitionsByIds"
        | "/site.Site/GetCaller"
        | "/site.Site/GetInstanceHistory"
        | "/site.Site/GetSecurityGroup"
        | "/site.Site/GetVpc"
        | "/site.Site/ListSecurityGroups"
        | "/site.Site/ListVpcs"
        | "/site.Site/GetTenant"
        | "/site.Site/ListImages"
        | "/site.Site/ListInstanceTypes"
        | "/site.Site/ListSshKeys"
        | "/site.Site/ListTenants"
        | "/site.Site/ListUsage" => Permission::ReadBelongings,
        "/forge.Forge/CreateIBPartition"
        | "/forge.Forge/DeleteIBPartition"
        | "/forge.Forge/UpdateIBPartition"
        | "/site.Site/AttachSecurityGroup"
        | "/site.Site/CreateVpc"
        | "/site.Site/DeleteImage"
        | "/site.Site/DeleteSecurityGroup"
        | "/site.Site/DeleteSshKey"
        | "/site.Site/DeleteVpc"
        | "/site.Site/PeerVpcs"
        | "/site.Site/PutImage"
        | "/site.Site/PutSecurityGroup"
        | "/site.Site/PutSshKey" => Permission::ManageBelongings,
        "/site.Site/ListActs" | "/site.Site/ListWipes" => Permission::ReadRecords,
        "/site.Site/ReportHostEvent" => Permission::ReportEvents,
        "/forge.Forge/ListMachineHealthReports" | "/site.Site/ListRackReports" => Permission::ReadHealth,
        "/forge.Forge/InsertMachineHealthReport"
        | "/forge.Forge/RemoveMachineHealthReport"
        | "/site.Site/InsertRackReport"
        | "/site.Site/RemoveRackReport" => Permission::ReportHealth,
        "/site.Site/ListWork" | "/site.Site/GetWork" => Permission::ReadWork,
        "/site.Site/TakeWork" | "/site.Site/ReportWork" => Permission::DoWork,
        "/site.Site/FollowWork" => Permission::FollowWork,
        "/forge.Forge/GetAllManagedHostNetworkStatus"
        | "/forge.Forge/GetManagedHostQuarantineState"
        | "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo"
        | "/site.Site/ExplainHost"
        | "/site.Site/ExplainReach"
        | "/site.Site/GetCanary"
        | "/site.Site/GetDpu"
        | "/site.Site/GetExtensionService"
        | "/site.Site/GetFabric"
        | "/site.Site/GetHost"
        | "/site.Site/GetHostBmcLog"
        | "/site.Site/GetHostBmcs"
        | "/site.Site/GetHostConsoleLog"
        | "/site.Site/GetHostSensors"
        | "/site.Site/GetRollout"
        | "/site.Site/GetHostHistory"
        | "/site.Site/GetHostSnapshot"
        | "/site.Site/GetImageLog"
        | "/site.Site/GetRulePack"
        | "/site.Site/ListAddressPage"
        | "/site.Site/ListAddresses"
        | "/site.Site/ListApiTokens"
        | "/site.Site/ListBmcKeys"
        | "/site.Site/ListCanaries"
        | "/site.Site/ListDeletedHostPage"
        | "/site.Site/ListDeletedHosts"
        | "/site.Site/ListDpus"
        | "/site.Site/ListExpectedHosts"
        | "/site.Site/ListDrivers"
        | "/site.Site/ListFirmware"
        | "/site.Site/ListInterlocks"
        | "/site.Site/ListExtensionServices"
        | "/site.Site/ListFacts"
        | "/site.Site/ListHosts"
        | "/site.Site/ListLeases"
        | "/site.Site/ListPools"
        | "/site.Site/ListReportExpiries"
        | "/site.Site/ListRulePackActivations"
        | "/site.Site/ListRulePacks"
        | "/site.Site/LoginToPage"
        | "/site.Site/SearchHosts"
        | "/site.Site/WatchHosts" => Permission::Read,
        _ => Permission::Operate,
    }
}

/// Whether a method is one that machines call, and people do not.
pub(super) fn is_for_machines(path: &str) -> bool {
    matches!(
        permission_for(path),
        Permission::GetCertificate
            | Permission::DescribeMachine
            | Permission::RunDpuAgent
            | Permission::RunFabricAgent
            | Permission::RunDiscovery
            | Permission::ReportHostResults
    )
}

#[cfg(test)]
mod tests {
    use app::ops::{Role, WorkScope};

    use super::*;

    #[test]
    fn each_caller_has_calls_of_its_own() {
        let machine = |letter: char| Role::Machine(format!("fm100{letter}s{:0>52}", 1).parse().unwrap());
        let (dpu, host) = (machine('d'), machine('h'));
        let service = Role::Service(WorkScope { actions: ["script.start"].into(), observes: false });
        for (path, may) in [
            ("/forge.Forge/Version", [true, true, true, true, true, false, true]),
            ("/forge.Forge/GetManagedHostNetworkConfig", [true, false, false, false, true, false, false]),
            ("/forge.Forge/RecordDpuNetworkStatus", [true, false, false, false, true, false, false]),
            ("/forge.Forge/AllocateInstance", [false, false, true, false, true, false, false]),
            ("/forge.Forge/InvokeInstancePower", [false, false, true, false, true, false, false]),
            (WATCH_CONFIG, [true, false, false, false, true, false, false]),
            ("/forge.Forge/RelayBootRequest", [true, false, false, false, true, false, false]),
            ("/forge.Forge/AllocateInstances", [false, false, true, false, true, false, false]),
            ("/forge.Forge/GetAllManagedHostNetworkStatus", [false, false, false, false, true, false, false]),
            ("/forge.Forge/SetManagedHostQuarantineState", [false, false, false, false, true, false, false]),
            ("/forge.Forge/InsertMachineHealthReport", [false, false, false, true, true, false, false]),
            ("/forge.Forge/RenewMachineCertificate", [true, false, false, false, true, true, false]),
            ("/forge.Forge/DiscoverMachine", [true, true, false, false, true, true, false]),
            ("/forge.Forge/FindInterfaces", [true, false, false, false, true, false, false]),
            ("/site.Site/ReportHostEvent", [false, true, false, true, true, false, false]),
            ("/forge.Forge/CleanupMachineCompleted", [false, true, false, false, true, false, false]),
            ("/site.Site/InsertRackReport", [false, false, false, true, true, false, false]),
            ("/site.Site/PutExtensionService", [false, false, false, false, true, false, false]),
            ("/site.Site/LoginToPage", [false, false, false, false, true, false, false]),
            ("/site.Site/ForgetDpu", [false, false, false, false, true, false, false]),
            ("/site.Site/ApplyRules", [false, false, false, false, true, false, false]),
            (
                "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
                [false, false, false, false, true, false, false],
            ),
            ("/site.Site/TakeWork", [false, true, false, false, true, false, true]),
        ] {
            let callers = [&dpu, &host, &Role::Tenant, &Role::Observer, &Role::Operator, &Role::Nobody, &service];
            assert_eq!(callers.map(|caller| caller.has(permission_for(path))), may, "{path}");
            assert_eq!(Role::FabricAgent.has(permission_for(path)), path.ends_with("/Version"), "{path}");
        }
        let of_fabric = permission_for("/forge.Forge/RecordFabricStatus");
        assert!(
            Role::FabricAgent.has(of_fabric)
                && ![dpu, host, service, Role::Tenant].iter().any(|one| one.has(of_fabric))
        );
    }
}
