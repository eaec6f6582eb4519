//! The layout of `--help`: long lists of commands have headings, and the global options are shown only once.

use std::ffi::OsString;

use clap::{
    Arg, Command,
    error::{ContextKind, ContextValue, ErrorKind},
};

/// Every noun that has one of these verbs spells it so, and its help lists them first.
pub(crate) const STANDARD_VERBS: [&str; 5] = ["list", "show", "create", "update", "delete"];

/// Other tools spell `show` in these ways.
const ALIASES_OF_SHOW: [&str; 2] = ["get", "describe"];

const GLOBAL_OPTIONS_NOTE: &str =
    "See `sitectl --help` for the global options, such as --output, --reason and --controller.";

/// Commands that the help lists under one heading.
struct Group {
    /// It completes the words "Commands for".
    heading: &'static str,
    /// The names, separated by spaces.
    commands: &'static str,
}

const GROUPS: &[Group] = &[
    Group { heading: "tenants", commands: "instance image ssh-key vpc segment security-group public-address ib" },
    Group { heading: "operators of hosts", commands: "top host dpu bmc health firmware interlock work event ui" },
    Group { heading: "operators of the network", commands: "rollout extension-service address pool claim lease" },
    Group { heading: "authors of rules", commands: "rules" },
    Group {
        heading: "administrators of the site",
        commands: "init tenant reservation capacity token pki backup restore resume retention driver",
    },
    Group { heading: "your shell", commands: "completions man" },
];

const HOST_GROUPS: &[Group] = &[
    Group {
        heading: "the inventory",
        commands: "list show create update delete label discover expected entry decommission restore",
    },
    Group {
        heading: "troubleshooting",
        commands: "explain history console sensors log image-log retry pass-step reset reset-counter event",
    },
    Group {
        heading: "work on a host",
        commands: "cordon uncordon power reboot reinstall reinstall-dpus update-firmware confirm-firmware \
                   configure-boot",
    },
    Group {
        heading: "checks of the hardware",
        commands: "validate validations waive-test waive-fault sku verify-sku accept-parts attestation bundle \
                   accept-tpm wipes forget-disk",
    },
];

/// Changes what the help of `sitectl` and of its commands shows. They also accept the aliases of `show`.
pub(crate) fn lay_out(root: Command) -> Command {
    let globals = root.get_arguments().filter(|arg| arg.is_global_set());
    let hidden: Vec<Arg> = globals.map(|arg| arg.clone().hide(true)).collect();
    let root = root.mut_subcommands(|command| lay_out_command(with_globals(command, &hidden)));
    let root = root.mut_subcommand("host", |host| grouped(host, HOST_GROUPS, "Options"));
    grouped(root, GROUPS, "Options of all commands")
}

/// Gives a command its own copies of the global options. clap then hands those down in place of the root's.
fn with_globals(mut command: Command, globals: &[Arg]) -> Command {
    for global in globals {
        if command.get_arguments().all(|own| own.get_id() != global.get_id()) {
            command = command.arg(global);
        }
    }
    command
}

fn lay_out_command(command: Command) -> Command {
    let epilogue = match command.get_after_help() {
        Some(examples) => format!("{examples}\n\n{GLOBAL_OPTIONS_NOTE}"),
        None => GLOBAL_OPTIONS_NOTE.to_owned(),
    };
    let standard_place = STANDARD_VERBS.iter().position(|verb| *verb == command.get_name());
    let place = standard_place.unwrap_or(STANDARD_VERBS.len() + command.get_display_order());
    let command = if command.get_name() == "show" { command.aliases(ALIASES_OF_SHOW) } else { command };
    command.after_help(epilogue).display_order(place).mut_subcommands(lay_out_command)
}

/// Writes the list of commands into the template, because clap has only one heading for them.
fn grouped(command: Command, groups: &[Group], options_heading: &str) -> Command {
    let width = command.get_subcommands().map(|inner| inner.get_name().len()).max().unwrap_or_default();
    let mut lines = vec!["{about-with-newline}\n{usage-heading} {usage}".to_owned()];
    for group in groups {
        lines.push(format!("\nCommands for {}:", group.heading));
        for name in group.commands.split(' ') {
            let about = command.find_subcommand(name).and_then(Command::get_about);
            lines.push(format!("  {name:width$}  {}", about.map(ToString::to_string).unwrap_or_default()));
        }
    }
    lines.push(format!("\n{options_heading}:\n{{options}}{{after-help}}"));
    command.help_template(lines.join("\n"))
}

/// Returns the subcommands that the help shows, without clap's own `help`.
pub(crate) fn visible(command: &Command) -> impl Iterator<Item = &Command> {
    command.get_subcommands().filter(|inner| !inner.is_hide_set() && inner.get_name() != "help")
}

/// Adds to the error for an unknown noun or verb what could have stood there. It suggests no hidden spelling.
pub(crate) fn with_choices(mut error: clap::Error, root: &Command, arguments: &[OsString]) -> clap::Error {
    if error.kind() != ErrorKind::InvalidSubcommand {
        return error;
    }
    let Some(ContextValue::String(unknown)) = error.get(ContextKind::InvalidSubcommand) else { return error };
    let mut command = root;
    for word in arguments.iter().take_while(|word| *word != unknown.as_str()) {
        command = command.find_subcommand(word).unwrap_or(command);
    }
    let names: Vec<&str> = visible(command).map(Command::get_name).collect();
    // The most similar verb would be `event`, which reports one.
    if unknown == "events" && names.contains(&"history") {
        error.insert(ContextKind::SuggestedSubcommand, ContextValue::Strings(vec!["history".to_owned()]));
    }
    if let Some(ContextValue::Strings(mut similar)) = error.remove(ContextKind::SuggestedSubcommand) {
        similar.retain(|name| names.contains(&name.as_str()));
        if !similar.is_empty() {
            error.insert(ContextKind::SuggestedSubcommand, ContextValue::Strings(similar));
        }
    }
    let mut choices: Vec<&str> = STANDARD_VERBS.into_iter().filter(|verb| names.contains(verb)).collect();
    choices.extend(names.into_iter().filter(|name| !STANDARD_VERBS.contains(name)));
    if !choices.is_empty() {
        let tip = format!("'{}' takes: {}", command.get_name(), choices.join(", "));
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
    error
}
