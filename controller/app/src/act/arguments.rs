//! Arguments that the table of actions names, with their types. A pack that declares others is refused when it is loaded.

use rules::{
    ArgumentType::{self, Classifications, OneOf, Probe, Source, Text, Texts},
    KnownArgument,
};

type Type = ArgumentType<&'static [&'static str]>;

const fn needed(name: &'static str, kind: Type) -> KnownArgument {
    KnownArgument { name, kind, needed: true }
}

const fn optional(name: &'static str, kind: Type) -> KnownArgument {
    KnownArgument { name, kind, needed: false }
}

pub(super) const IMAGE: &[KnownArgument] = &[needed("image", Text)];
pub(super) const ORDER: &[KnownArgument] = &[optional("order", Texts)];
pub(super) const COMPONENT: &[KnownArgument] = &[needed("component", OneOf(&["bmc", "host"]))];
pub(super) const UPDATE: &[KnownArgument] = &[needed("kind", OneOf(&["host_reprovision", "dpu_reprovision"]))];
pub(super) const REASON: &[KnownArgument] = &[needed("reason", Text)];
pub(super) const SOURCE: &[KnownArgument] = &[needed("source", Source)];
pub(super) const ALERT: &[KnownArgument] = &[
    needed("source", Source),
    needed("probe", Probe),
    optional("target", Text),
    optional("message", Text),
    optional("classifications", Classifications),
];

/// The other requests end with actions of their own.
pub(super) const REQUEST: &[KnownArgument] = &[needed(
    "kind",
    OneOf(&[
        "bom_validation",
        "boot_configuration",
        "machine_validation",
        "maintenance",
        "manual_upgrade_done",
        "reset",
        "retry",
    ]),
)];

#[cfg(test)]
mod tests {
    #[test]
    fn a_pack_declares_the_arguments_that_actions_use() {
        let options =
            rules::LoadOptions { known_actions: Some(crate::act::registry::known_actions()), ..Default::default() };
        for (declared, fault) in [
            (r#""redfish.install_dpu_os", #{ image: "text" }"#, None),
            (r#""redfish.install_dpu_os""#, Some("needs the argument `image` to be a text")),
            (r#""redfish.install_dpu_os", #{ image: "int" }"#, Some("needs the argument `image` to be a text")),
            (r#""redfish.power_off", #{ gently: "bool" }"#, Some("`redfish.power_off` has no argument `gently`")),
            (r#""redfish.reset_for_component", #{ component: ["bmc"] }"#, None),
            (r#""redfish.reset_for_component", #{ component: ["nic"] }"#, Some("to be one of bmc, host")),
            (r#""script.start", #{ channel: "text" }"#, None),
        ] {
            let pack = format!(r#"action({declared}); initial("A"); state("A").terminal().no_sla().wait("nothing");"#);
            let found = rules::load_files([("a.rhai".to_owned(), pack)], &options).err().map(|error| error.to_string());
            match fault {
                Some(fault) => assert!(found.as_ref().is_some_and(|found| found.contains(fault)), "{found:?}"),
                None => assert_eq!(found, None, "{declared}"),
            }
        }
    }
}
