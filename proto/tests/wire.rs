//! Holds the messages of this crate against the deployed protocol, which `wire.tsv` lists field by field.

use std::collections::BTreeSet;

use prost::Message;
use prost_types::{DescriptorProto, FieldDescriptorProto, FileDescriptorSet, field_descriptor_proto as field};

const TABLE: &str = include_str!("wire.tsv");
/// Packages that others speak, too. `site` is this product's own.
const DEPLOYED: [&str; 4] = ["forge", "common", "health", "machine_discovery"];
/// What this product adds to them, in the table's notation.
const ADDED: [&str; 28] = [
    "field forge.ManagedHostNetworkStatusRequest 10000 page_size uint32 implicit",
    "field forge.ManagedHostNetworkStatusRequest 10001 page_token string implicit",
    "field forge.ManagedHostNetworkStatusResponse 10000 next_page_token string implicit",
    "field forge.DpuNetworkStatus 10000 installation_id string optional",
    "field forge.DpuNetworkStatus 10001 software forge.RunningSoftware optional",
    "field forge.ManagedHostNetworkConfigResponse 20001 software forge.DpuSoftware optional",
    "field forge.ManagedHostNetworkConfigResponse 20002 safeguards forge.DpuSafeguards optional",
    "field forge.ManagedHostNetworkConfigResponse 20003 servers forge.SiteServers optional",
    "field forge.FlatInterfaceConfig 10001 boot_service_url string implicit",
    "field forge.FlatInterfaceConfig 10002 own_source_only bool implicit",
    "field forge.FlatInterfaceConfig 10003 public_addresses string repeated",
    "field forge.MachineDiscoveryInfo 10000 machine_id common.MachineId message",
    "field machine_discovery.DiscoveryInfo 10000 inventory hardware.Inventory message",
    "field forge.MachineCleanupInfo 10000 wipe hardware.WipeReport message",
    "field forge.ManagedHostNetworkConfigResponse 10000 walls forge.SiteWalls optional",
    "field forge.ManagedHostNetworkConfigResponse 10001 unknown_fields string repeated",
    "field forge.FlatInterfaceConfig 10000 source_check bool implicit",
    "message forge.SiteWalls",
    "field forge.SiteWalls 1 infrastructure string repeated",
    "field forge.SiteWalls 2 services forge.ResolvedNetworkSecurityGroupRule repeated",
    "field forge.SiteWalls 3 around_admin_network bool implicit",
    "field forge.InstanceNetworkStatus 10000 other_interfaces forge.InstanceInterfaceStatus repeated",
    "field forge.InstanceInterfaceStatus 10000 state forge.InterfaceState optional",
    "value forge.InterfaceState 0 INTERFACE_STATE_UNSPECIFIED",
    "value forge.InterfaceState 1 INTERFACE_STATE_PENDING",
    "value forge.InterfaceState 2 INTERFACE_STATE_APPLIED",
    "value forge.InterfaceState 3 INTERFACE_STATE_CHANGING",
    "value forge.InterfaceState 4 INTERFACE_STATE_REMOVING",
];
/// What newer releases of the deployed protocol have added. Names and numbers are known; the types are inferred from the
/// code that uses them.
const NEWER: [&str; 4] = [
    "field forge.ManagedHostNetworkConfigResponse 22 ntp_servers string repeated",
    "field forge.ManagedHostNetworkConfigResponse 23 vpc_peer_vnis_authoritative bool implicit",
    "field forge.ManagedHostNetworkConfigResponse 24 site_fabric_null_routes common.StringList optional",
    "field forge.ManagedHostNetworkConfigResponse 25 dhcpv6_server_preference uint32 optional",
];
/// What this product adds for a controller whose database has lost data.
const HOLDINGS: &[&str] = &[
    "field forge.DpuNetworkStatus 10010 holdings forge.DpuHoldings optional",
    "message forge.DpuHoldings",
    "field forge.DpuHoldings 1 addresses string repeated",
    "field forge.DpuHoldings 2 asn uint32 implicit",
    "field forge.DpuHoldings 3 tenant string implicit",
    "field forge.DpuHoldings 4 vnis uint32 repeated",
    "field forge.DpuHoldings 5 prefixes string repeated",
    "field forge.DpuHoldings 6 peer_vnis uint32 repeated",
    "field forge.DpuHoldings 7 peer_prefixes string repeated",
    "field forge.DpuHoldings 8 unchanged_since string implicit",
    "field forge.DpuHoldings 9 public_addresses string repeated",
    "field forge.DpuHoldings 10 filters forge.DpuFilters optional",
    "field forge.DpuHoldings 11 config bytes implicit",
    "message forge.DpuFilters",
    "field forge.DpuFilters 1 is_quarantined bool implicit",
    "field forge.DpuFilters 2 interfaces forge.FlatInterfaceConfig repeated",
];
/// What this product adds to say more of an instance than NICo's states can.
const ACTUAL_STATUS: &[&str] = &[
    "field forge.InstanceStatus 10002 actual forge.InstanceActualStatus message",
    "message forge.InstanceActualStatus",
    "field forge.InstanceActualStatus 1 state string implicit",
    "field forge.InstanceActualStatus 2 power string implicit",
    "field forge.InstanceActualStatus 3 conditions string repeated",
    "field forge.InstanceActualStatus 4 addresses string repeated",
    "field forge.InstanceActualStatus 5 public_addresses string repeated",
    "field forge.InstanceActualStatus 6 not_installed string repeated",
];
/// What this product adds to make DPUs poll at once.
const NOTIFICATIONS: &[&str] = &[
    "rpc forge.Forge WatchNetworkConfig forge.NetworkConfigWatchRequest stream forge.NetworkConfigNotification",
    "message forge.NetworkConfigWatchRequest",
    "field forge.NetworkConfigWatchRequest 1 dpu_machine_id common.MachineId message",
    "field forge.NetworkConfigWatchRequest 2 config_tag string implicit",
    "message forge.NetworkConfigNotification",
];
/// What this product adds for instances' operating systems.
const ADDED_FOR_SYSTEMS: &[&str] = &[
    "field forge.BuildInfo 10000 reads_os_images bool implicit",
    "field forge.BuildInfo 10001 reads_image_options bool implicit",
    "field forge.ManagedHostNetworkConfigResponse 20000 relay_boot bool implicit",
    "field forge.InstanceOperatingSystemConfig 10000 image forge.DiskImage oneof variant",
    "field forge.InstanceOperatingSystemConfig 10001 ssh_keys common.StringList message",
    "field forge.InstanceStatus 10000 pending_updates string repeated",
    "message forge.DiskImage",
    "field forge.DiskImage 1 url string implicit",
    "field forge.DiskImage 2 sha256 string implicit",
    "field forge.DiskImage 3 sha512 string implicit",
    "field forge.DiskImage 4 ca_pem string implicit",
    "field forge.DiskImage 5 disk string implicit",
    "field forge.InstanceStatus 10001 system_disk hardware.Disk message",
    "field forge.ForgeAgentControlResponse.Reset 10000 order hardware.WipeOrder message",
    "rpc forge.Forge ReportImageStatus forge.ImageStatusRequest forge.ImageStatusResponse",
    "message forge.ImageStatusRequest",
    "field forge.ImageStatusRequest 1 machine_id common.MachineId message",
    "field forge.ImageStatusRequest 2 status hardware.ImageStatus message",
    "message forge.ImageStatusResponse",
    // Measured boot, tests, and the lock of SuperNICs.
    "field forge.AttestBootRequest 1 machine_id common.MachineId message",
    "field forge.AttestBootRequest 2 keys hardware.TpmKeys oneof step",
    "field forge.AttestBootRequest 3 quote hardware.TpmQuote oneof step",
    "field forge.AttestBootRequest 4 fault hardware.TpmFault oneof step",
    "field forge.AttestBootResponse 1 wanted bool implicit",
    "field forge.AttestBootResponse 2 challenge hardware.TpmChallenge message",
    "field forge.ForgeAgentControlResponse 10000 super_nics hardware.SuperNicOrder oneof action",
    "field forge.ForgeAgentControlResponse.MachineValidation 10000 order hardware.ValidationOrder message",
    "field forge.MachineCleanupInfo 10001 tpm hardware.TpmClearing message",
    "field forge.SuperNicReport 1 machine_id common.MachineId message",
    "field forge.SuperNicReport 2 order string implicit",
    "field forge.SuperNicReport 3 cards hardware.SuperNic repeated",
    "field forge.SuperNicReport 4 is_result bool implicit",
    "field forge.TestReport 1 machine_id common.MachineId message",
    "field forge.TestReport 2 validation_id common.MachineValidationId message",
    "field forge.TestReport 3 test string implicit",
    "field forge.TestReport 4 results hardware.TestResult repeated",
    "message forge.AttestBootRequest",
    "message forge.AttestBootResponse",
    "message forge.SuperNicReport",
    "message forge.TestReport",
    "rpc forge.Forge AttestBoot forge.AttestBootRequest forge.AttestBootResponse",
    "rpc forge.Forge ReportSuperNics forge.SuperNicReport hardware.SuperNicOrder",
    "rpc forge.Forge ReportTest forge.TestReport google.protobuf.Empty",
    "rpc forge.Forge RelayBootRequest forge.RelayedBootRequest forge.RelayedBootResponse",
    "message forge.RelayedBootRequest",
    "field forge.RelayedBootRequest 1 dpu_machine_id common.MachineId message",
    "field forge.RelayedBootRequest 2 instance_id common.InstanceId message",
    "field forge.RelayedBootRequest 3 resource forge.RelayedBootRequest.Resource implicit",
    "field forge.RelayedBootRequest 4 content bytes implicit",
    "value forge.RelayedBootRequest.Resource 0 RESOURCE_UNSPECIFIED",
    "value forge.RelayedBootRequest.Resource 1 RESOURCE_SCRIPT",
    "value forge.RelayedBootRequest.Resource 2 RESOURCE_TASK",
    "value forge.RelayedBootRequest.Resource 3 RESOURCE_REPORT",
    "message forge.RelayedBootResponse",
    "field forge.RelayedBootResponse 1 content string implicit",
];
/// Our own messages, for rollouts.
const ROLLOUTS: &[&str] = &[
    "rpc forge.Forge GetAgentBuildPart forge.AgentBuildPartRequest forge.AgentBuildPartResponse",
    "message forge.DpuSoftware",
    "field forge.DpuSoftware 1 number uint32 implicit",
    "field forge.DpuSoftware 2 templates forge.TemplateSet optional",
    "field forge.DpuSoftware 3 templates_sha256 string implicit",
    "field forge.DpuSoftware 4 agent_sha256 string implicit",
    "field forge.DpuSoftware 5 agent_parts uint32 implicit",
    "field forge.DpuSoftware 20 allow_losses bool implicit",
    "message forge.TemplateSet",
    "field forge.TemplateSet 1 files forge.TemplateFile repeated",
    "message forge.TemplateFile",
    "field forge.TemplateFile 1 name string implicit",
    "field forge.TemplateFile 2 text string implicit",
    "message forge.DpuSafeguards",
    "field forge.DpuSafeguards 1 requires_policy bool implicit",
    "field forge.DpuSafeguards 2 password_on_all_dpus bool implicit",
    "field forge.DpuSafeguards 3 max_host_routes uint32 implicit",
    "message forge.AgentBuildPartRequest",
    "field forge.AgentBuildPartRequest 1 sha256 string implicit",
    "field forge.AgentBuildPartRequest 2 part uint32 implicit",
    "message forge.AgentBuildPartResponse",
    "field forge.AgentBuildPartResponse 1 content bytes implicit",
    "message forge.RunningSoftware",
    "field forge.RunningSoftware 1 agent_sha256 string implicit",
    "field forge.RunningSoftware 2 templates_sha256 string implicit",
    "field forge.RunningSoftware 3 takes_agent bool implicit",
    "field forge.RunningSoftware 4 takes_templates bool implicit",
    "field forge.RunningSoftware 5 is_installed bool implicit",
    "field forge.RunningSoftware 6 agent_error string implicit",
    "field forge.RunningSoftware 7 takes_nameservers bool implicit",
    "field forge.RunningSoftware 8 takes_ntp_servers bool implicit",
    "field forge.RunningSoftware 9 takes_controllers bool implicit",
    "field forge.RunningSoftware 10 controller_error string implicit",
    "field forge.RunningSoftware 11 routes_public_bridged bool implicit",
    "field forge.RunningSoftware 12 routes_public_routed bool implicit",
    "field forge.RunningSoftware 13 takes_vpc_nameservers bool implicit",
    "field forge.RunningSoftware 14 has_crashed_on_probation bool implicit",
    "message forge.SiteServers",
    "field forge.SiteServers 1 nameservers string repeated",
    "field forge.SiteServers 2 ntp_servers string repeated",
    "field forge.SiteServers 3 controllers string repeated",
    "field forge.SiteServers 4 vpc_nameservers string repeated",
    "field forge.SiteServers 5 public_pools string repeated",
];
/// A deployed call that the table lacks. Names and numbers are known; the types are inferred.
const POWER: &[&str] = &[
    "rpc forge.Forge InvokeInstancePower forge.InstancePowerRequest forge.InstancePowerResult",
    "message forge.InstancePowerRequest",
    "field forge.InstancePowerRequest 1 machine_id common.MachineId message",
    "field forge.InstancePowerRequest 2 operation forge.InstancePowerRequest.Operation implicit",
    "field forge.InstancePowerRequest 3 boot_with_custom_ipxe bool implicit",
    "field forge.InstancePowerRequest 4 apply_updates_on_reboot bool implicit",
    "field forge.InstancePowerRequest 5 instance_id common.InstanceId message",
    "value forge.InstancePowerRequest.Operation 0 POWER_RESET",
    "message forge.InstancePowerResult",
];
/// Deployed calls and messages for InfiniBand that the table lacks, from the deployed .proto files.
const INFINIBAND: &[&str] = &[
    "rpc forge.Forge CreateIBPartition forge.IBPartitionCreationRequest forge.IBPartition",
    "rpc forge.Forge UpdateIBPartition forge.IBPartitionUpdateRequest forge.IBPartition",
    "rpc forge.Forge DeleteIBPartition forge.IBPartitionDeletionRequest forge.IBPartitionDeletionResult",
    "rpc forge.Forge FindIBPartitionIds forge.IBPartitionSearchFilter forge.IBPartitionIdList",
    "rpc forge.Forge FindIBPartitionsByIds forge.IBPartitionsByIdsRequest forge.IBPartitionList",
    "message common.IBPartitionId",
    "field common.IBPartitionId 1 value string implicit",
    "message forge.InstanceInfinibandStatus",
    "field forge.InstanceInfinibandStatus 1 ib_interfaces forge.InstanceIBInterfaceStatus repeated",
    "field forge.InstanceInfinibandStatus 101 configs_synced forge.SyncState implicit",
    "message forge.InstanceIBInterfaceStatus",
    "field forge.InstanceIBInterfaceStatus 1 pf_guid string optional",
    "field forge.InstanceIBInterfaceStatus 2 guid string optional",
    "field forge.InstanceIBInterfaceStatus 11 lid uint32 implicit",
    "message forge.IBPartition",
    "field forge.IBPartition 1 id common.IBPartitionId message",
    "field forge.IBPartition 2 config forge.IBPartitionConfig message",
    "field forge.IBPartition 3 config_version string implicit",
    "field forge.IBPartition 4 status forge.IBPartitionStatus message",
    "field forge.IBPartition 5 metadata forge.Metadata message",
    "message forge.IBPartitionConfig",
    "field forge.IBPartitionConfig 1 name string implicit",
    "field forge.IBPartitionConfig 2 tenantOrganizationId string implicit",
    "field forge.IBPartitionConfig 3 pkey string optional",
    "message forge.IBPartitionStatus",
    "field forge.IBPartitionStatus 1 state forge.TenantState implicit",
    "field forge.IBPartitionStatus 2 pkey string optional",
    "message forge.IBPartitionCreationRequest",
    "field forge.IBPartitionCreationRequest 1 config forge.IBPartitionConfig message",
    "field forge.IBPartitionCreationRequest 2 id common.IBPartitionId optional",
    "field forge.IBPartitionCreationRequest 3 metadata forge.Metadata message",
    "message forge.IBPartitionUpdateRequest",
    "field forge.IBPartitionUpdateRequest 1 id common.IBPartitionId message",
    "field forge.IBPartitionUpdateRequest 2 config forge.IBPartitionConfig message",
    "field forge.IBPartitionUpdateRequest 3 if_version_match string optional",
    "field forge.IBPartitionUpdateRequest 4 metadata forge.Metadata message",
    "message forge.IBPartitionDeletionRequest",
    "field forge.IBPartitionDeletionRequest 1 id common.IBPartitionId message",
    "message forge.IBPartitionDeletionResult",
    "message forge.IBPartitionSearchFilter",
    "field forge.IBPartitionSearchFilter 1 tenant_org_id string optional",
    "field forge.IBPartitionSearchFilter 2 name string optional",
    "message forge.IBPartitionIdList",
    "field forge.IBPartitionIdList 1 ib_partition_ids common.IBPartitionId repeated",
    "message forge.IBPartitionsByIdsRequest",
    "field forge.IBPartitionsByIdsRequest 1 ib_partition_ids common.IBPartitionId repeated",
    "field forge.IBPartitionsByIdsRequest 2 include_history bool implicit",
    "message forge.IBPartitionList",
    "field forge.IBPartitionList 1 ib_partitions forge.IBPartition repeated",
    "message machine_discovery.InfinibandInterface",
    "field machine_discovery.InfinibandInterface 1 pci_properties machine_discovery.PciDeviceProperties message",
    "field machine_discovery.InfinibandInterface 2 guid string implicit",
    "message machine_discovery.PciDeviceProperties",
    "field machine_discovery.PciDeviceProperties 1 vendor string implicit",
    "field machine_discovery.PciDeviceProperties 2 device string implicit",
    "field machine_discovery.PciDeviceProperties 3 path string implicit",
    "field machine_discovery.PciDeviceProperties 4 numa_node sint32 implicit",
    "field machine_discovery.PciDeviceProperties 5 description string optional",
    "field machine_discovery.PciDeviceProperties 6 slot string optional",
];
/// What this product adds for InfiniBand.
const ADDED_FOR_INFINIBAND: &[&str] = &[
    "rpc forge.Forge GetFabricConfig fabric.FabricConfigRequest fabric.FabricConfig",
    "rpc forge.Forge RecordFabricStatus fabric.FabricStatus google.protobuf.Empty",
    "field forge.InstanceInfinibandConfig 10000 all_ports_partition_id common.IBPartitionId message",
    "field forge.IBPartitionSearchFilter 10000 page_size uint32 implicit",
    "field forge.IBPartitionSearchFilter 10001 page_token string implicit",
    "field forge.IBPartitionIdList 10000 next_page_token string implicit",
    "field machine_discovery.InfinibandInterface 10000 port uint32 implicit",
    "field machine_discovery.InfinibandInterface 10001 is_down bool implicit",
];

#[test]
fn every_field_value_and_rpc_is_the_deployed_one() {
    let ours = lines_of(&FileDescriptorSet::decode(proto::DESCRIPTORS).unwrap());
    let deployed = rows().filter(|row| row[0] != "absent").map(|row| row.join(" "));
    let more =
        [ADDED_FOR_SYSTEMS, ACTUAL_STATUS, POWER, HOLDINGS, NOTIFICATIONS, ROLLOUTS, INFINIBAND, ADDED_FOR_INFINIBAND]
            .concat();
    let deployed = deployed.chain(more.into_iter().map(str::to_owned));
    let spoken: BTreeSet<String> = deployed.chain(ADDED.into_iter().chain(NEWER).map(str::to_owned)).collect();
    let missing: Vec<_> = spoken.difference(&ours).collect();
    let unknown: Vec<_> = ours.difference(&spoken).collect();
    assert!(
        missing.is_empty() && unknown.is_empty(),
        "deployed but not ours: {missing:#?}\nours but not deployed: {unknown:#?}"
    );
}

#[test]
fn fields_left_out_keep_their_numbers_and_names_free() {
    let set = FileDescriptorSet::decode(proto::DESCRIPTORS).unwrap();
    for row in rows().filter(|row| row[0] == "absent") {
        let (message, number, name) = (row[1], row[2].parse::<i32>().unwrap(), row[3]);
        let (_, found) = messages(&set)
            .into_iter()
            .find(|(path, _)| path == message)
            .unwrap_or_else(|| panic!("no message {message}"));
        for field in &found.field {
            assert!(
                field.number() != number && field.name() != name,
                "{message}.{} takes the place of {name}",
                field.name()
            );
        }
    }
}

#[test]
fn added_fields_are_far_from_the_deployed_numbers() {
    let number = |row: Vec<&str>| matches!(row[0], "field" | "absent").then(|| row[2].parse::<u32>().unwrap());
    assert_eq!(rows().filter_map(number).find(|number| *number >= 1000), None);
    let to_deployed = ADDED.into_iter().filter(|line| !line.starts_with("field forge.SiteWalls "));
    assert_eq!(
        to_deployed.map(|line| line.split(' ').collect()).filter_map(number).find(|number| *number < 10_000),
        None
    );
}

fn rows() -> impl Iterator<Item = Vec<&'static str>> {
    TABLE.lines().filter(|line| !line.starts_with('#') && !line.is_empty()).map(|line| line.split('\t').collect())
}

/// All messages with their full names, those within others, too.
fn messages(set: &FileDescriptorSet) -> Vec<(String, &DescriptorProto)> {
    let mut found = Vec::new();
    for file in set.file.iter().filter(|file| DEPLOYED.contains(&file.package())) {
        let mut open: Vec<_> = file.message_type.iter().map(|message| (file.package().to_owned(), message)).collect();
        while let Some((outer, message)) = open.pop() {
            let path = format!("{outer}.{}", message.name());
            open.extend(message.nested_type.iter().map(|nested| (path.clone(), nested)));
            found.push((path, message));
        }
    }
    found
}

/// The descriptors in the table's notation, one line a fact.
fn lines_of(set: &FileDescriptorSet) -> BTreeSet<String> {
    let mut lines = BTreeSet::new();
    for (path, message) in messages(set) {
        for (kind, value) in message.enum_type.iter().flat_map(|kind| kind.value.iter().map(move |value| (kind, value)))
        {
            lines.insert(format!("value {path}.{} {} {}", kind.name(), value.number(), value.name()));
        }
        lines.insert(format!("message {path}"));
        if !message.reserved_range.is_empty() {
            let numbers = message.reserved_range.iter().flat_map(|range| range.start()..range.end());
            lines.insert(format!("reserved {path} {}", numbers.map(|n| n.to_string()).collect::<Vec<_>>().join(" ")));
        }
        for field in &message.field {
            let (kind, label) = (type_name(field), label(message, field));
            lines.insert(format!("field {path} {} {} {kind} {label}", field.number(), field.name()));
        }
    }
    for file in set.file.iter().filter(|file| DEPLOYED.contains(&file.package())) {
        let package = file.package();
        for (kind, value) in file.enum_type.iter().flat_map(|kind| kind.value.iter().map(move |value| (kind, value))) {
            lines.insert(format!("value {package}.{} {} {}", kind.name(), value.number(), value.name()));
        }
        for (service, method) in
            file.service.iter().flat_map(|service| service.method.iter().map(move |m| (service, m)))
        {
            assert!(!method.client_streaming(), "{} takes a stream", method.name());
            let stream = if method.server_streaming() { "stream " } else { "" };
            let (input, output) = (method.input_type(), method.output_type());
            lines.insert(format!(
                "rpc {package}.{} {} {} {stream}{}",
                service.name(),
                method.name(),
                input.trim_start_matches('.'),
                output.trim_start_matches('.')
            ));
        }
    }
    lines
}

fn type_name(field: &FieldDescriptorProto) -> String {
    match field.r#type() {
        field::Type::Message | field::Type::Enum => field.type_name().trim_start_matches('.').to_owned(),
        scalar => scalar.as_str_name().trim_start_matches("TYPE_").to_lowercase(),
    }
}

fn label(message: &DescriptorProto, field: &FieldDescriptorProto) -> String {
    match field.oneof_index {
        _ if field.label() == field::Label::Repeated => "repeated".into(),
        _ if field.proto3_optional() => "optional".into(),
        Some(index) => {
            format!("oneof {}", message.oneof_decl[index as usize].name())
        }
        None if field.r#type() == field::Type::Message => "message".into(),
        None => "implicit".into(),
    }
}
