//! Renders OpenSM's file of partitions from numbers only, and proves the result. Pure.

use std::collections::BTreeSet;

use minijinja::{AutoEscape, Environment, UndefinedBehavior, Value, value::Serde};
use serde::Serialize;
use types::infiniband::{DEFAULT_KEY, KeyPool, PKey};

use super::{limits::Limits, settings::OpenSmSettings, wanted::Members};
use crate::parse::{
    ParseFault,
    opensm::{Member, Ports, partitions},
};

pub(super) const BUILT_IN: &str = include_str!("../../../templates/fabric/partitions.conf.j2");
/// Enough for the 49,151 ports that a subnet can have.
const FUEL: u64 = 20_000_000;

/// Why no file is written.
#[derive(Debug, thiserror::Error)]
pub(super) enum RenderFault {
    #[error("`opensm.fixed` has the key {0}, which is in the tenants' pool")]
    FixedInPool(PKey),
    #[error("the template of partitions fails: {0}")]
    Template(#[from] minijinja::Error),
    #[error("the template makes a file that OpenSM may not read: {0}")]
    Syntax(#[from] ParseFault),
    #[error("the template makes other members than are wanted, first in the partition {0:#x}")]
    Members(u16),
    #[error("the template ignores `[partitions]`: end the flags of tenants' partitions with `{{{{ limits }}}}`")]
    Limits,
}

#[derive(Serialize)]
struct Context {
    fixed: Vec<Line>,
    tenants: Vec<Line>,
    limits: String,
}

#[derive(Serialize)]
struct Line {
    name: String,
    key: String,
    ports: String,
    membership: &'static str,
}

impl Line {
    fn of(member: &Member) -> Self {
        Self {
            name: if member.key == DEFAULT_KEY { "Default".to_owned() } else { format!("p{:x}", member.key) },
            key: format!("{:#x}", member.key),
            ports: if let Ports::One(guid) = member.ports { guid.to_string() } else { "ALL".to_owned() },
            membership: if member.is_full { "full" } else { "limited" },
        }
    }
}

/// The site's own members. `ALL` comes first, as a later statement replaces an earlier one.
fn fixed(settings: &OpenSmSettings) -> Vec<Member> {
    let member = |key, ports, is_full| Member { key, ports, is_full, is_first: false };
    let mut all = Vec::from_iter(settings.default_full.iter().map(|guid| member(DEFAULT_KEY, Ports::One(*guid), true)));
    for partition in &settings.fixed {
        let key = partition.pkey.number();
        all.extend(partition.all_limited.then(|| member(key, Ports::All, false)));
        all.extend(partition.limited.iter().map(|guid| member(key, Ports::One(*guid), false)));
        all.extend(partition.full.iter().map(|guid| member(key, Ports::One(*guid), true)));
    }
    all
}

/// The file with exactly these members, the fixed ones, and a limited default partition.
pub(super) fn render(
    template: &str,
    settings: &OpenSmSettings,
    limits: Option<Limits>,
    pool: KeyPool,
    members: &Members,
) -> Result<String, RenderFault> {
    if let Some(partition) = settings.fixed.iter().find(|partition| pool.contains(partition.pkey)) {
        return Err(RenderFault::FixedInPool(partition.pkey));
    }
    let tenants = members.iter().map(|(key, guid)| Member {
        key: key.number(),
        ports: Ports::One(*guid),
        is_full: true,
        is_first: true,
    });
    let (fixed, tenants) = (fixed(settings), Vec::from_iter(tenants));
    let mut engine = Environment::new();
    engine.set_fuel(Some(FUEL));
    engine.set_undefined_behavior(UndefinedBehavior::Strict);
    engine.set_auto_escape_callback(|_| AutoEscape::None);
    let flags = limits.map(Limits::opensm_flags).unwrap_or_default();
    let context = Context {
        fixed: fixed.iter().map(Line::of).collect(),
        tenants: tenants.iter().map(Line::of).collect(),
        limits: flags.clone(),
    };
    let text = format!("{}\n", engine.render_str(template, Value::from(Serde(context)))?.trim_end());
    let default = [(Ports::All, false), (Ports::Manager, true)].map(|(ports, is_full)| Member {
        key: DEFAULT_KEY,
        ports,
        is_full,
        is_first: false,
    });
    let wanted = BTreeSet::from_iter(default.into_iter().chain(fixed).chain(tenants));
    let difference = wanted.symmetric_difference(&partitions(&text)?).next().map(|member| member.key);
    if let Some(key) = difference {
        return Err(RenderFault::Members(key));
    }
    let end_of_flags = format!("{flags} : ");
    let is_of_tenant = |line: &&str| !line.starts_with('#') && line.contains(", indx0");
    if !text.lines().filter(is_of_tenant).all(|line| line.contains(&end_of_flags)) {
        return Err(RenderFault::Limits);
    }
    Ok(text)
}

/// The single ports of a file that the agent has written, with their keys.
pub(super) fn members_in(text: &str) -> Members {
    let one =
        |member: Member| if let Ports::One(guid) = member.ports { Some((PKey::new(member.key)?, guid)) } else { None };
    partitions(text).unwrap_or_default().into_iter().filter_map(one).collect()
}

#[cfg(test)]
mod tests {
    use super::{super::wanted::tests::members, *};

    fn rendered(template: &str, settings: &str, pairs: &[(u16, u64)]) -> Result<String, RenderFault> {
        let pool = KeyPool::new(PKey::new(0x100).unwrap(), PKey::new(0x1ff).unwrap()).unwrap();
        render(template, &toml::from_str(settings).unwrap(), None, pool, &members(pairs))
    }

    #[test]
    fn the_default_partition_is_limited_with_no_member_and_with_two_thousand() {
        assert!(rendered(BUILT_IN, "", &[]).unwrap().ends_with("\nDefault=0x7fff : ALL=limited, SELF=full ;\n"));
        let many = Vec::from_iter((1..=2_000).map(|guid| (0x100, guid)));
        let text = rendered(BUILT_IN, "", &many).unwrap();
        assert!(members_in(&text) == members(&many) && text.lines().all(|line| line.len() < 100));
    }

    #[test]
    fn fixed_members_stay_and_may_not_have_a_tenants_key() {
        let settings = "default_full = ['0x9']\n[[fixed]]\npkey = 0x7000\nfull = ['0x8']\nall_limited = true";
        let text = rendered(BUILT_IN, settings, &[(0x100, 1)]).unwrap();
        let lines = "Default=0x7fff : 0x0000000000000009=full ;\np7000=0x7000, ipoib : ALL=limited ;\n\
                     p7000=0x7000, ipoib : 0x0000000000000008=full ;\np100=0x100, indx0, ipoib : 0x0000000000000001=full ;\n";
        assert!(text.ends_with(lines), "{text}");
        assert!(matches!(
            rendered(BUILT_IN, &settings.replace("0x7000", "0x100"), &[]),
            Err(RenderFault::FixedInPool(_))
        ));
    }

    #[test]
    fn limits_reach_the_file_or_are_missed() {
        let key = PKey::new(0x100).unwrap();
        let pool = KeyPool::new(key, key).unwrap();
        let limits = Some(toml::from_str("rate_gbps = 100").unwrap());
        let with = |template: &str| render(template, &OpenSmSettings::default(), limits, pool, &members(&[(0x100, 1)]));
        assert!(with(BUILT_IN).unwrap().contains("ipoib, mtu=5, rate=16 : "));
        assert!(matches!(with(&BUILT_IN.replace("{{ limits }}", "")), Err(RenderFault::Limits)));
    }

    #[test]
    fn a_template_may_change_flags_and_nothing_else() {
        let edited = |old: &str, new: &str| rendered(&BUILT_IN.replace(old, new), "", &[(0x100, 1), (0x101, 2)]);
        edited("indx0, ipoib", "indx0, ipoib, mtu=5").unwrap();
        for (old, new) in [
            ("ALL=limited", "ALL=full"),
            ("{{ member.key }}, indx0", "0x100, indx0"),
            (", indx0", ""),
            (" ;", ""),
            ("in tenants", "in tenant"),
            ("Default=", "# "),
        ] {
            assert!(edited(old, new).is_err(), "{old} as {new}");
        }
    }
}
