//! The permission that each gRPC method needs, so that the gatekeeper refuses a call before its message is read.

use app::ops::Permission;

/// The only stream of machines.
pub(crate) const WATCH_CONFIG: &str = "/forge.Forge/WatchNetworkConfig";

const REFLECTION: &str = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo";

/// The permission that the method at a path declares in its .proto file. An unknown path is for operators only.
pub(crate) fn permission_for(path: &str) -> Permission {
    proto::permission_of!(path, Permission).unwrap_or(if path == REFLECTION {
        Permission::Read
    } else {
        Permission::Operate
    })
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

/// Returns true if a method for people changes nothing.
pub(super) fn only_reads(path: &str) -> bool {
    matches!(
        permission_for(path),
        Permission::Read
            | Permission::ReadHealth
            | Permission::ReadInstances
            | Permission::ReadBelongings
            | Permission::ReadRecords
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
