//! `sitectl host list --output ansible`: an inventory for Ansible's `yaml` plugin.

use std::{
    collections::{BTreeMap, HashMap},
    net::IpAddr,
};

use proto::{
    common::InstanceId,
    forge::{Instance, InstancesByIdsRequest},
    site::HostSummary,
};

use crate::{connect::Controller, failure::Failure};

/// Instances that are read with one call.
const BATCH_SIZE: usize = 200;

/// The inventory of these hosts.
pub(super) async fn inventory(controller: &mut Controller, hosts: &[HostSummary]) -> Result<String, Failure> {
    let (failure, mut instances) = (controller.failure(), HashMap::new());
    let ids = hosts.iter().filter(|host| !host.instance_id.is_empty());
    let ids: Vec<_> = ids.map(|host| InstanceId { value: host.instance_id.clone() }).collect();
    for batch in ids.chunks(BATCH_SIZE) {
        let request = InstancesByIdsRequest { instance_ids: batch.to_vec() };
        let found = controller.forge.find_instances_by_ids(request).await.map_err(&failure)?.into_inner().instances;
        instances.extend(found.into_iter().filter_map(InstanceFacts::of));
    }
    Ok(render(hosts, &instances))
}

/// What an inventory says about an instance.
#[derive(Default)]
struct InstanceFacts {
    name: String,
    /// The first IPv4 address of its interfaces, or else the first IPv6 address.
    address: Option<IpAddr>,
}

impl InstanceFacts {
    /// With the instance's id.
    fn of(instance: Instance) -> Option<(String, Self)> {
        let interfaces = instance.status.and_then(|status| status.network).unwrap_or_default().interfaces;
        let addresses = interfaces.iter().flat_map(|interface| &interface.addresses);
        let address = addresses.filter_map(|text| text.parse::<IpAddr>().ok()).min_by_key(IpAddr::is_ipv6);
        Some((instance.id?.value, Self { name: instance.metadata.unwrap_or_default().name, address }))
    }
}

fn render(hosts: &[HostSummary], instances: &HashMap<String, InstanceFacts>) -> String {
    let mut lines = vec!["all:".to_owned(), format!("  hosts:{}", if hosts.is_empty() { " {}" } else { "" })];
    let mut groups: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for host in hosts {
        lines.push(format!("    {}:", quoted(&host.name)));
        let variables = variables(host, instances.get(&host.instance_id).unwrap_or(&InstanceFacts::default()));
        lines.extend(variables.iter().map(|line| format!("      {line}")));
        for group in groups_of(host) {
            groups.entry(group).or_default().push(&host.name);
        }
    }
    if !groups.is_empty() {
        lines.push("  children:".to_owned());
    }
    for (group, members) in groups {
        lines.extend([format!("    {group}:"), "      hosts:".to_owned()]);
        lines.extend(members.into_iter().map(|name| format!("        {}: {{}}", quoted(name))));
    }
    lines.join("\n")
}

/// The lines with a host's variables. They have a prefix, because Ansible reserves names such as `serial`.
fn variables(host: &HostSummary, instance: &InstanceFacts) -> Vec<String> {
    let mut lines = Vec::from_iter(instance.address.map(|address| format!("ansible_host: \"{address}\"")));
    for (name, text) in [
        ("machine_id", &host.machine_id),
        ("state", &host.state),
        ("serial", &host.serial),
        ("rack", &host.rack),
        ("instance_type", &host.instance_type),
        ("tenant", &host.tenant),
        ("instance_id", &host.instance_id),
        ("instance_name", &instance.name),
    ] {
        lines.push(format!("rackgate_{name}: {}", value(text)));
    }
    let labels = BTreeMap::from_iter(&host.labels).into_iter();
    let labels: Vec<_> = labels.map(|(key, text)| format!("{}: {}", quoted(key), value(text))).collect();
    lines.push(format!("rackgate_labels: {{{}}}", labels.join(", ")));
    lines.push(format!("rackgate_quarantined: {}", host.quarantined));
    lines
}

fn groups_of(host: &HostSummary) -> Vec<String> {
    let named = [("rack", &host.rack), ("tenant", &host.tenant)].into_iter().filter(|(_, name)| !name.is_empty());
    let named = named.map(|(kind, name)| group_name(kind, name, is_plain(name)));
    let labelled = host
        .labels
        .iter()
        .map(|(key, value)| group_name("label", &format!("{key}={value}"), is_word(key) && is_plain(value)));
    named.chain(labelled).collect()
}

/// A group's name, which may have only letters, digits and `_`. Unless the text is plain, the bytes that became `_`
/// follow after `__`, in hexadecimal. So no two texts share a name, and a name does not depend on other hosts.
fn group_name(kind: &str, text: &str, is_plain: bool) -> String {
    let name: String =
        text.bytes().map(|byte| if byte.is_ascii_alphanumeric() { char::from(byte) } else { '_' }).collect();
    if is_plain {
        return format!("{kind}_{name}");
    }
    let replaced = text.bytes().filter(|byte| !byte.is_ascii_alphanumeric());
    format!("{kind}_{name}__{}", replaced.map(|byte| format!("{byte:02x}")).collect::<String>())
}

fn is_word(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric())
}

/// Words with single hyphens between them.
fn is_plain(text: &str) -> bool {
    text.split('-').all(is_word)
}

/// A variable's value, tagged if Ansible could take it for a Jinja template.
fn value(text: &str) -> String {
    let tag = if text.contains(['{', '#']) { "!unsafe " } else { "" };
    format!("{tag}{}", quoted(text))
}

/// A YAML string in ASCII, which no parser reads as a number, a truth value or several lines.
fn quoted(text: &str) -> String {
    let escaped = text.chars().map(|letter| match letter {
        '"' | '\\' => format!("\\{letter}"),
        ' '..='~' => letter.to_string(),
        _ => format!("\\U{:08x}", u32::from(letter)),
    });
    format!("\"{}\"", escaped.collect::<String>())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn labelled(key: &str, value: &str) -> HostSummary {
        HostSummary { labels: [(key.to_owned(), value.to_owned())].into(), ..Default::default() }
    }

    #[test]
    fn group_names_are_valid_and_never_shared() {
        let host = HostSummary { rack: "row-7".into(), tenant: "acme.io".into(), ..labelled("pool", "canary") };
        assert_eq!(groups_of(&host), ["rack_row_7", "tenant_acme_io__2e", "label_pool_canary"]);

        let parts = ["", "a", "-", "_", ".", "2e", "é"];
        let texts = parts.iter().flat_map(|a| parts.iter().flat_map(move |b| parts.map(|c| format!("{a}{b}{c}"))));
        let texts: BTreeSet<_> = texts.filter(|text| !text.is_empty()).collect();
        let mut names = BTreeSet::new();
        for text in &texts {
            let of_labels = ["", "a", "a-a", "_"].map(|value| labelled(text, value));
            let named = HostSummary { rack: text.clone(), tenant: text.clone(), ..Default::default() };
            for name in of_labels.iter().chain([&named]).flat_map(groups_of) {
                assert!(name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_'), "{name}");
                assert!(names.insert(name.clone()), "{name} is taken");
            }
        }
        assert_eq!(names.len(), texts.len() * 6);
    }

    #[test]
    fn text_stays_text() {
        assert_eq!(value("{{ 6 * 7 }}"), "!unsafe \"{{ 6 * 7 }}\"");
        for text in ["no", "0123", "a\"b\\c", "one\ntwo: x", "\u{85}\u{202e}é😀"] {
            assert_eq!(serde_yaml::from_str::<serde_yaml::Value>(&value(text)).unwrap().as_str(), Some(text));
        }
        assert_eq!(render(&[], &HashMap::new()), "all:\n  hosts: {}");
    }
}
