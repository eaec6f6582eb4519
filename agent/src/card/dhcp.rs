//! Lets the DHCP server check the samples' files. No host is answered, and the server's own files stay as they are.

use std::{fs::Permissions, os::unix::fs::PermissionsExt as _, path::Path};

use super::{
    report::{CardRow, RowOutcome},
    samples::Sample,
};
use crate::{
    Settings,
    apply::{DhcpFault, DhcpService, copy_own_program},
    config::under,
    desired::Target,
    hbn::run,
    render::{Dhcp, DhcpServer},
    state::{remove, write_public},
};

const BUILTIN: &str = "built-in DHCP server";
const IPV4: &str = "DHCP server's files";
const IPV6: &str = "DHCPv6 server's file";

/// Returns no row if the agent manages no server, or has no command that checks its files.
pub(super) async fn rows(settings: &Settings, targets: &[(Sample, Target)]) -> Vec<CardRow> {
    if settings.dhcp.server == DhcpServer::Builtin {
        return vec![builtin(settings, targets).await];
    }
    if settings.dhcp.server == DhcpServer::None || settings.dhcp.check.is_empty() {
        return Vec::new();
    }
    let directory = settings.dhcp.config_file.parent().unwrap_or(Path::new("/"));
    let new_directories: Vec<&Path> = directory.ancestors().take_while(|path| !path.exists()).collect();
    let mut rows = vec![ipv4(settings, targets).await];
    rows.extend(ipv6(settings, targets).await);
    for directory in new_directories {
        // This fails only if the directory was never made, or if somebody else uses it now.
        let _ = std::fs::remove_dir(directory);
    }
    rows
}

/// Starts a copy of this program in HBN, as far as it goes before it answers anybody.
async fn builtin(settings: &Settings, targets: &[(Sample, Target)]) -> CardRow {
    let hbn = &settings.hbn;
    if let Err(missing) = super::workplace::has_directory(&hbn.dhcp_service_file_here()) {
        return CardRow::missing(BUILTIN, &missing.to_string(), true);
    }
    let directory = hbn.nvue_file.with_file_name("dpu-agent-check");
    let [program, file] = ["dhcp-server", DhcpServer::Builtin.file_name()].map(|name| directory.join(name));
    let mut command = hbn.command(&[], "dhcp-server");
    let Some(last) = command.last_mut() else {
        return CardRow::not_checked(BUILTIN, "`hbn.nv` does not show how to run a program in HBN");
    };
    *last = program.display().to_string();
    let sample = targets.iter().find(|(sample, _)| *sample == Sample::Ipv6);
    let text = sample.and_then(|(_, target)| target.files.dhcp.files()).map_or("", |files| &files.config);

    let here = |path: &Path| under(&hbn.root_dir, path);
    let placed = copy_own_program(&here(&program))
        .and_then(|()| write_public(&here(&file), text.as_bytes()))
        .and_then(|()| std::fs::set_permissions(here(&file), Permissions::from_mode(0o644)));
    let row = match placed {
        Ok(()) => {
            match run(&command, &["dhcp-server", "--check", &file.to_string_lossy()], hbn.command_timeout).await {
                Ok(output) if output.success() => CardRow::new(BUILTIN, RowOutcome::Accepted, ""),
                Ok(output) => CardRow::new(BUILTIN, RowOutcome::Refused, &output.ending()),
                Err(fault) => CardRow::new(BUILTIN, RowOutcome::Refused, &fault.to_string()),
            }
        }
        Err(error) => CardRow::not_checked(BUILTIN, &format!("cannot write {}: {error}", here(&directory).display())),
    };
    // A directory that stays does no harm, because nothing else reads it.
    let _ = std::fs::remove_dir_all(here(&directory));
    row
}

async fn ipv4(settings: &Settings, targets: &[(Sample, Target)]) -> CardRow {
    let mut checked: Vec<&str> = Vec::new();
    for (sample, target) in targets {
        let Dhcp::Serve(files) = &target.files.dhcp else { continue };
        if checked.contains(&files.config.as_str()) {
            continue;
        }
        checked.push(&files.config);
        match DhcpService::new(settings).check(&target.files.dhcp).await {
            Ok(()) => (),
            Err(fault @ DhcpFault::File { .. }) => return CardRow::not_checked(IPV4, &fault.to_string()),
            Err(fault @ DhcpFault::Missing { .. }) => return CardRow::missing(IPV4, &fault.to_string(), true),
            Err(fault) => return CardRow::new(IPV4, RowOutcome::Refused, &format!("{}: {fault}", sample.name())),
        }
    }
    CardRow::new(IPV4, RowOutcome::Accepted, "")
}

/// No setting says how this file is checked, so that is done only for a dhcpd that runs where `nv` does.
async fn ipv6(settings: &Settings, targets: &[(Sample, Target)]) -> Option<CardRow> {
    let hbn = &settings.hbn;
    let dhcpd = hbn.command(&[], "dhcpd");
    let (_, way) = dhcpd.split_last()?;
    if settings.dhcp.server != DhcpServer::Dhcpd || !settings.dhcp.ipv6 || !settings.dhcp.check.starts_with(way) {
        return None;
    }
    let (_, target) = targets.iter().find(|(sample, _)| *sample == Sample::Ipv6)?;
    let file = target.files.dhcp.files()?.beside.first()?;
    let name = "dpu-agent-check.dhcpd6.conf";
    let here = hbn.nvue_file_here().with_file_name(name);
    if let Err(error) = write_public(&here, file.text.as_bytes()) {
        return Some(CardRow::not_checked(IPV6, &format!("cannot write {}: {error}", here.display())));
    }
    let in_hbn = hbn.nvue_file.with_file_name(name);
    let checked = run(&dhcpd, &["-6", "-t", "-cf", &in_hbn.to_string_lossy()], hbn.command_timeout).await;
    // A file that stays does no harm, because nothing else reads it.
    let _ = remove(&here);
    Some(match checked {
        Ok(output) if output.success() => CardRow::new(IPV6, RowOutcome::Accepted, ""),
        Ok(output) => CardRow::new(IPV6, RowOutcome::Refused, &output.ending()),
        Err(fault) => CardRow::not_checked(IPV6, &fault.to_string()),
    })
}
