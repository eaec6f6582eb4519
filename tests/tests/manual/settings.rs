//! Generates the configuration references from the types that read the files: keys and meanings from their source,
//! defaults from their values.

use std::{collections::BTreeMap, fmt::Write as _, fs};

use anyhow::{Context as _, Result};
use syn::{Attribute, Expr, ExprLit, Field, GenericArgument, Item, Lit, LitStr, PathArguments, Type};

use crate::generated::is_current;

/// The structs and enums of a configuration, and a value that has the defaults.
struct Source {
    items: BTreeMap<String, Item>,
    /// As `Debug` prints it.
    defaults: String,
}

impl Source {
    fn read(directory: &str, defaults: String) -> Result<Self> {
        let mut items = BTreeMap::new();
        for file in fs::read_dir(testbed::workspace().join(directory))? {
            for item in syn::parse_file(&fs::read_to_string(file?.path())?)?.items {
                match &item {
                    Item::Struct(it) => items.insert(it.ident.to_string(), item),
                    Item::Enum(it) => items.insert(it.ident.to_string(), item),
                    _ => None,
                };
            }
        }
        Ok(Self { items, defaults })
    }

    /// Writes the table of a struct, and then those of the structs in it.
    fn table(&self, page: &mut String, name: &str, path: &str) -> Result<()> {
        let Some(Item::Struct(table)) = self.items.get(name) else { anyhow::bail!("no struct {name}") };
        let mut inner = Vec::new();
        writeln!(page, "\n| Key | Value | Default | Meaning |\n|---|---|---|---|")?;
        for field in table.fields.iter().filter(|field| serde(&field.attrs, "skip").is_none()) {
            let ident = field.ident.as_ref().context("a field without a name")?.to_string();
            let key = serde(&field.attrs, "rename").unwrap_or_else(|| ident.clone());
            let (outer, content) = parts(&field.ty);
            let plain = content.filter(|_| outer == "Option").map_or(outer.clone(), |content| parts(content).0);
            if self.is_table(&plain) {
                inner.push((plain, format!("{path}{key}"), field));
                continue;
            }
            let has_default =
                outer == "Option" || [&table.attrs, &field.attrs].iter().any(|it| serde(it, "default").is_some());
            let default = if has_default { self.default(name, &ident, field) } else { "required".to_owned() };
            writeln!(page, "| `{key}` | {} | {default} | {} |", self.kind(&field.ty), meaning(&field.attrs))?;
            let element = content.map(|content| parts(content).0).unwrap_or_default();
            if outer == "Vec" && self.is_table(&element) {
                inner.push((element, format!("{path}{key}"), field));
            }
        }
        for (name, path, field) in inner {
            let Some(Item::Struct(table)) = self.items.get(&name) else { continue };
            // The type says what the table is; the field says what its absence means.
            let about = if parts(&field.ty).0 == "Option" { &field.attrs } else { &table.attrs };
            let header = if parts(&field.ty).0 == "Vec" { format!("[[{path}]]") } else { format!("[{path}]") };
            writeln!(page, "\n## `{header}`\n\n{}", meaning(about))?;
            self.table(page, &name, &format!("{path}."))?;
        }
        Ok(())
    }

    /// A struct that is parsed from a text is no table.
    fn is_table(&self, name: &str) -> bool {
        let Some(Item::Struct(it)) = self.items.get(name) else { return false };
        matches!(it.fields, syn::Fields::Named(_)) && serde(&it.attrs, "try_from").as_deref() != Some("String")
    }

    fn kind(&self, of: &Type) -> String {
        let (name, content) = parts(of);
        let content = || content.map(|content| self.kind(content)).unwrap_or_default();
        if let Some(Item::Enum(words)) = self.items.get(&name) {
            let word = |it: &syn::Variant| serde(&it.attrs, "rename").unwrap_or_else(|| snake(&it.ident.to_string()));
            return words.variants.iter().map(|it| format!("`{}`", word(it))).collect::<Vec<_>>().join(", ");
        }
        match name.as_str() {
            "Option" => content(),
            "Vec" | "BTreeSet" => format!("list: {}", content()),
            "BTreeMap" | "Site" => "table".to_owned(),
            "CommandPrefix" => "command, as a list".to_owned(),
            "PathBuf" => "path".to_owned(),
            "bool" => "boolean".to_owned(),
            "Duration" | "f64" => "number".to_owned(),
            "u8" | "u16" | "u32" | "u64" | "i64" | "usize" | "VirtualFunctions" => "integer".to_owned(),
            _ if name.starts_with("NonZero") => "integer".to_owned(),
            _ if self.is_table(&name) => "table".to_owned(),
            "SocketAddr" | "SocketAddrV4" => "address:port".to_owned(),
            "Ipv4Addr" => "IPv4 address".to_owned(),
            "Ipv6Addr" => "IPv6 address".to_owned(),
            "IpNet" | "Ipv4Net" => "prefix".to_owned(),
            _ => "text".to_owned(),
        }
    }

    fn default(&self, table: &str, name: &str, field: &Field) -> String {
        let body = self.defaults.split_once(&format!("{table} {{ ")).map_or("", |(_, body)| body);
        let mut depth = 0;
        let mut entries = body.split(|letter| {
            depth += i32::from("([{".contains(letter)) - i32::from(")]}".contains(letter));
            depth < 0 || (depth == 0 && letter == ',')
        });
        let value = entries.find_map(|entry| entry.trim().strip_prefix(name)?.strip_prefix(": ")).unwrap_or("None");
        match (parts(&field.ty).0.as_str(), value) {
            ("Site", _) | (_, "None" | "[]" | "{}" | "\"\"") => String::new(),
            ("Duration", seconds) => format!("`{}`", seconds.trim_end_matches('s')),
            ("SocketAddr", address) => format!("`\"{address}\"`"),
            (_, word) if word.starts_with(char::is_uppercase) => format!("`\"{}\"`", snake(word)),
            _ => format!("`{value}`"),
        }
    }
}

/// The name of a type, and its last argument.
fn parts(of: &Type) -> (String, Option<&Type>) {
    let Some(last) = (if let Type::Path(it) = of { it.path.segments.last() } else { None }) else {
        return (String::new(), None);
    };
    let content = match &last.arguments {
        PathArguments::AngleBracketed(list) => list.args.last(),
        _ => None,
    };
    (last.ident.to_string(), content.and_then(|it| if let GenericArgument::Type(it) = it { Some(it) } else { None }))
}

/// The value of an option of serde; empty if it takes none.
fn serde(attributes: &[Attribute], option: &str) -> Option<String> {
    let mut found = None;
    for attribute in attributes.iter().filter(|it| it.path().is_ident("serde")) {
        let read = attribute.parse_nested_meta(|meta| {
            let value = meta.value().and_then(|value| value.parse::<LitStr>()).map(|text| text.value());
            if meta.path.is_ident(option) {
                found = Some(value.unwrap_or_default());
            }
            Ok(())
        });
        read.ok()?;
    }
    found
}

fn meaning(attributes: &[Attribute]) -> String {
    let line = |attribute: &Attribute| match &attribute.meta.require_name_value().ok()?.value {
        Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) => Some(text.value().trim().replace('|', "\\|")),
        _ => None,
    };
    attributes.iter().filter_map(line).collect::<Vec<_>>().join(" ")
}

fn snake(name: &str) -> String {
    let letters = name.chars().flat_map(|it| it.is_uppercase().then_some('_').into_iter().chain(it.to_lowercase()));
    letters.skip(1).collect()
}

fn reference_is_current(name: &str, head: &str, directory: &str, defaults: String, root: &str) -> Result<()> {
    let mut page = head.to_owned();
    Source::read(directory, defaults)?.table(&mut page, root, "")?;
    is_current(name, directory, &page)
}

#[test]
fn the_reference_of_the_controllers_settings_is_current() -> Result<()> {
    let mut least = controller::Config::parse(
        "",
        "[boot]\nurl = 'http://boot'\ndirectory = ''\nexternal_dpu_install = true\n[access]\n[issuer]\ncert = ''\nkey = ''",
    )?;
    // This default depends on the machine, so the reference has that of two cores.
    least.notifications.per_second = 500;
    let head = "# Controller settings\n\n\
        A TOML file, such as `controller/site-controller.example.toml`. Relative paths start from its\n\
        directory, and unknown keys are refused. `site-controller --config FILE check-config` checks it.\n";
    let dhcp = least.management_dhcp.clone().unwrap_or_default();
    // `[boot]` needs `external_dpu_install` or `[dpu_install]`.
    let defaults = format!("{least:?} {dhcp:?}").replace("external_dpu_install: true", "external_dpu_install: false");
    reference_is_current("controller-settings.md", head, "controller/fleet/src/config", defaults, "Config")
}

#[test]
fn the_reference_of_the_agents_settings_is_current() -> Result<()> {
    let least = format!("controller = 'http://c'\nmachine_id = '{}'", testbed::dpu_id(1, 0));
    let least = agent::Settings::parse(&least).map_err(anyhow::Error::msg)?;
    let head = "# Agent settings\n\n\
        A TOML file, by default `/etc/dpu-agent/config.toml`, such as `agent/config.example.toml`.\n\
        Unknown keys are refused. `dpu-agent check` checks it, and the files and programs that it names.\n";
    reference_is_current("agent-settings.md", head, "agent/src/config", format!("{least:?}"), "Settings")
}
