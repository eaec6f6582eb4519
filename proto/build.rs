//! Compiles the .proto files with a compiler written in Rust, so that no protoc has to be installed.
use std::{env, error::Error, fmt::Write as _, fs, path::PathBuf};

use heck::{ToSnakeCase as _, ToUpperCamelCase as _};
use protox::prost_reflect::MessageDescriptor;

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=.");
    let enabled = |feature: &str| env::var_os(format!("CARGO_FEATURE_{feature}")).is_some();
    if !enabled("MESSAGES") {
        return Ok(());
    }
    let mut compiler = protox::Compiler::new(["."])?;
    compiler.include_source_info(true).include_imports(true).open_files(["forge.proto", "site.proto"])?;
    let out = PathBuf::from(env::var("OUT_DIR")?);
    // Unlike `file_descriptor_set`, this keeps the HTTP bindings, which are extensions.
    fs::write(out.join("descriptors.bin"), compiler.encode_file_descriptor_set())?;
    fs::write(out.join("permissions.rs"), permissions(&compiler)?)?;
    fs::write(out.join("calls.rs"), calls(&compiler)?)?;
    tonic_prost_build::configure()
        .build_client(enabled("CLIENT"))
        .build_server(enabled("SERVER"))
        .build_transport(false)
        // Test servers do not have to implement every call.
        .generate_default_stubs(true)
        .skip_debug([
            "forge.DiskImage",
            "forge.MachineCertificate",
            "hardware.SuperNicKeys",
            "hardware.TpmQuote",
            "site.BmcLogin",
            "site.CreatedApiToken",
            "site.CreatedToken",
            "site.RolloutRequest",
            "tenants.InstallOptions",
        ])
        .field_attribute("forge.InstancePhoneHomeLastContactResponse.timestamp", "#[serde(skip)]")
        .compile_well_known_types(false)
        // JSON with the names of the .proto files, for support files and fixtures.
        .message_attribute(".", "#[derive(serde::Serialize, serde::Deserialize)] #[serde(default)]")
        // Releases have these traits, which prost no longer derives once a message has a list of messages.
        .message_attribute(".hardware.WipeOrder", "#[derive(Eq, Hash)]")
        .message_attribute(".forge.ForgeAgentControlResponse.Reset", "#[derive(Eq, Hash)]")
        .enum_attribute(".", "#[derive(serde::Serialize, serde::Deserialize)] #[serde(rename_all = \"snake_case\")]")
        .field_attribute("forge.NetworkSecurityGroupRuleAttributes.source_net", "#[serde(flatten)]")
        .field_attribute("forge.NetworkSecurityGroupRuleAttributes.destination_net", "#[serde(flatten)]")
        .field_attribute("forge.InstanceInterfaceConfig.network_details", "#[serde(flatten)]")
        .field_attribute("forge.InstanceOperatingSystemConfig.variant", "#[serde(flatten)]")
        .field_attribute("forge.DpuNetworkStatus.observed_at", "#[serde(skip)]")
        .field_attribute("next_page_token", "#[serde(skip_serializing_if = \"String::is_empty\")]")
        .field_attribute("other_interfaces", "#[serde(skip_serializing_if = \"Vec::is_empty\")]")
        .field_attribute("forge.InstanceInterfaceStatus.state", "#[serde(skip_serializing_if = \"Option::is_none\")]")
        .field_attribute("site.Explanation.boots", "#[serde(skip_serializing_if = \"Option::is_none\")]")
        .field_attribute("relay_boot", "#[serde(skip_serializing_if = \"std::ops::Not::not\")]")
        .field_attribute("software", "#[serde(skip_serializing_if = \"Option::is_none\")]")
        .field_attribute(
            "forge.ManagedHostNetworkConfigResponse.servers",
            "#[serde(skip_serializing_if = \"Option::is_none\")]",
        )
        .field_attribute("safeguards", "#[serde(skip_serializing_if = \"Option::is_none\")]")
        .field_attribute(
            "forge.InstanceOperatingSystemConfig.ssh_keys",
            "#[serde(skip_serializing_if = \"Option::is_none\")]",
        )
        .field_attribute("awaited_proofs", "#[serde(skip_serializing_if = \"Vec::is_empty\")]")
        .field_attribute("pending_updates", "#[serde(skip_serializing_if = \"Vec::is_empty\")]")
        .field_attribute("site.HostDetail.hardware", "#[serde(skip_serializing_if = \"Option::is_none\")]")
        .field_attribute("forge.DiskImage.sha512", "#[serde(skip_serializing_if = \"String::is_empty\")]")
        .field_attribute("forge.DiskImage.ca_pem", "#[serde(skip_serializing_if = \"String::is_empty\")]")
        .field_attribute("forge.DiskImage.disk", "#[serde(skip_serializing_if = \"String::is_empty\")]")
        .field_attribute("system_disk", "#[serde(skip_serializing_if = \"Option::is_none\")]")
        .field_attribute("forge.InstanceStatus.infiniband", "#[serde(skip_serializing_if = \"Option::is_none\")]")
        .field_attribute("forge.InstanceStatus.actual", "#[serde(skip_serializing_if = \"Option::is_none\")]")
        .field_attribute("all_ports_partition_id", "#[serde(skip_serializing_if = \"Option::is_none\")]")
        .field_attribute("infiniband_interfaces", "#[serde(skip_serializing_if = \"Vec::is_empty\")]")
        .field_attribute("site.Fabric.adapter_serials", "#[serde(skip_serializing_if = \"Vec::is_empty\")]")
        .field_attribute("quarantine_leaves_open", "#[serde(skip_serializing_if = \"String::is_empty\")]")
        .field_attribute("quarantine_waits_for", "#[serde(skip_serializing_if = \"String::is_empty\")]")
        .field_attribute("forge.DpuNetworkStatus.holdings", "#[serde(skip_serializing_if = \"Option::is_none\")]")
        .field_attribute("site.ApiToken.suspended", "#[serde(skip_serializing_if = \"std::ops::Not::not\")]")
        .field_attribute("site.ApiToken.tenant", "#[serde(skip_serializing_if = \"String::is_empty\")]")
        .field_attribute("site.HostSummary.instance_name", "#[serde(skip_serializing_if = \"String::is_empty\")]")
        .field_attribute("site.HostSummary.purposes", "#[serde(skip_serializing_if = \"Vec::is_empty\")]")
        .field_attribute("unallocated_bytes", "#[serde(skip_serializing_if = \"crate::convert::is_zero\")]")
        .field_attribute("site.Wipe.boot", "#[serde(skip_serializing_if = \"String::is_empty\")]")
        .field_attribute("site.Wipe.tpm", "#[serde(skip_serializing_if = \"String::is_empty\")]")
        .field_attribute(
            "forge.FlatInterfaceConfig.public_addresses",
            "#[serde(skip_serializing_if = \"Vec::is_empty\")]",
        )
        .field_attribute("outside_openings", "#[serde(skip_serializing_if = \"Vec::is_empty\")]")
        .field_attribute("outside_losses", "#[serde(skip_serializing_if = \"Vec::is_empty\")]")
        .field_attribute("accept_effects", "#[serde(skip_serializing_if = \"Vec::is_empty\")]")
        .field_attribute("forge.DpuHoldings.filters", "#[serde(skip_serializing_if = \"Option::is_none\")]")
        .field_attribute("forge.DpuHoldings.config", "#[serde(skip)]")
        .field_attribute("has_crashed_on_probation", "#[serde(skip_serializing_if = \"std::ops::Not::not\")]")
        .field_attribute("tenants.Server.installed", "#[serde(skip_serializing_if = \"Option::is_none\")]")
        .field_attribute("not_installed", "#[serde(skip_serializing_if = \"Vec::is_empty\")]")
        .field_attribute("unknown_fields", "#[serde(skip)]")
        .field_attribute("site.WorkArgument.value", "#[serde(flatten)]")
        .field_attribute("site.WorkReport.report", "#[serde(flatten)]")
        .field_attribute("health.HealthReport.observed_at", "#[serde(skip)]")
        .field_attribute("health.HealthProbeAlert.in_alert_since", "#[serde(skip)]")
        .compile_fds(compiler.file_descriptor_set())?;
    Ok(())
}

/// A macro that gives the permission of each rpc, so that the controller needs no descriptors to admit a call.
fn permissions(compiler: &protox::Compiler) -> Result<String, Box<dyn Error>> {
    let pool = compiler.descriptor_pool();
    let option = pool.get_extension_by_name("options.permission").ok_or("options.permission is not defined")?;
    let mut arms = String::new();
    for service in pool.services() {
        for rpc in service.methods() {
            let options = rpc.options();
            let declared = options.get_extension(&option);
            let name = declared.as_str().filter(|name| !name.is_empty());
            let name = name.ok_or_else(|| format!("{} needs `option (options.permission)`", rpc.full_name()))?;
            writeln!(arms, "\"/{}/{}\" => Some($permission::{name}),", service.full_name(), rpc.name())?;
        }
    }
    Ok(format!(
        "/// The variant of the enum `$permission` that the rpc at a path declares, if there is such an rpc.\n\
         #[macro_export]\nmacro_rules! permission_of {{ ($path:expr, $permission:ident) => {{ match $path {{\n{arms}_ => None }} }} }}"
    ))
}

/// Returns a macro for each service that lists its calls, so that a server can implement all of them in one way.
fn calls(compiler: &protox::Compiler) -> Result<String, Box<dyn Error>> {
    let mut code = String::new();
    for service in compiler.descriptor_pool().services() {
        writeln!(
            code,
            "/// Expands `$each!($server, method, Request, Response)` for each call of `{}`.",
            service.name()
        )?;
        writeln!(code, "#[doc(hidden)]\n#[macro_export]")?;
        writeln!(
            code,
            "macro_rules! for_each_{}_call {{ ($each:ident, $server:ty) => {{",
            service.name().to_snake_case()
        )?;
        for rpc in service.methods() {
            let method = rpc.name().to_snake_case();
            let request = rust_type(&rpc.input());
            let mut response = rust_type(&rpc.output());
            if rpc.is_server_streaming() {
                response = format!("::tonic::codegen::BoxStream<{response}>");
            }
            writeln!(code, "$each!($server, {method}, {request}, {response});")?;
        }
        writeln!(code, "}} }}")?;
    }
    Ok(code)
}

/// Returns the path, within a macro, of the type that prost generates for a top-level message.
fn rust_type(message: &MessageDescriptor) -> String {
    if message.full_name() == "google.protobuf.Empty" {
        return "()".to_owned();
    }
    format!("$crate::{}::{}", message.package_name(), message.name().to_upper_camel_case())
}
