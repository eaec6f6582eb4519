//! Finds which files of a crate import from which. Re-exports are followed to the file that defines an item.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use petgraph::{algo::tarjan_scc, graph::DiGraph};
use proc_macro2::{TokenStream, TokenTree};
use syn::{Item, UseTree, Visibility};

/// A path such as `a::b::C`, or that of a module from its crate's root.
type Segments = Vec<String>;

/// The modules of a crate, without those of its tests.
pub(crate) struct Crate(BTreeMap<Segments, Module>);

#[derive(Default)]
struct Module {
    /// What its `use` items name, by the name that they bind.
    aliases: BTreeMap<String, Segments>,
    /// The paths in its code and in its private `use` items.
    paths: Vec<Segments>,
}

impl Crate {
    /// Reads a crate from its root file on.
    pub(crate) fn read(root: &Path, read: impl Fn(&Path) -> Option<String>) -> Self {
        let (mut modules, mut unread) = (BTreeMap::new(), vec![Segments::new()]);
        while let Some(name) = unread.pop() {
            let base = root.with_file_name(name.join("/"));
            let files =
                if name.is_empty() { vec![root.into()] } else { vec![base.with_extension("rs"), base.join("mod.rs")] };
            let text =
                files.iter().find_map(|file| read(file)).unwrap_or_else(|| panic!("no file for {}", base.display()));
            let code =
                text.split("#[cfg(test)] mod ").next().unwrap().split("#[cfg(test)]\nmod tests {").next().unwrap();
            let mut module = Module::default();
            for item in syn::parse_file(code).unwrap().items {
                match item {
                    Item::Mod(child) if child.content.is_none() && !child.attrs.iter().any(is_condition) => {
                        unread.push([name.clone(), vec![child.ident.to_string()]].concat());
                    }
                    Item::Use(item) => {
                        for (alias, path) in leaves(&item.tree, &[]) {
                            module.paths.extend(matches!(item.vis, Visibility::Inherited).then(|| path.clone()));
                            module.aliases.insert(alias, path);
                        }
                    }
                    _ => {}
                }
            }
            collect_paths(code.parse().unwrap(), true, &mut module.paths);
            modules.insert(name, module);
        }
        Self(modules)
    }

    /// Each importing file, with a file that it imports from.
    pub(crate) fn imports(&self) -> BTreeSet<(Segments, Segments)> {
        let all = self.0.iter().flat_map(|(name, module)| module.paths.iter().map(move |path| (name, path)));
        let all = all.filter_map(|(name, path)| Some((name.clone(), self.definer(name.clone(), path)?)));
        all.filter(|(from, to)| from != to).collect()
    }

    /// All identifiers in its code.
    pub(crate) fn names(&self) -> BTreeSet<String> {
        self.0.values().flat_map(|module| module.paths.iter().flatten().cloned()).collect()
    }

    /// The module that defines what a path names; `None` for a module. A path of another crate ends where it was written.
    fn definer(&self, mut at: Segments, path: &[String]) -> Option<Segments> {
        let (first, rest) = path.split_first()?;
        let child = [at.clone(), vec![first.clone()]].concat();
        let alias =
            self.0.get(&at)?.aliases.get(first).filter(|target| target[0] != *first || self.0.contains_key(&child));
        match (first.as_str(), alias) {
            ("crate", _) => at.clear(),
            ("super", _) => drop(at.pop()?),
            ("self", _) => {}
            _ if self.0.contains_key(&child) && !rest.is_empty() => at = child,
            (_, Some(target)) => return self.definer(at, &[target, rest].concat()),
            _ if self.0.contains_key(&child) => return None,
            _ => return Some(at),
        }
        self.definer(at, rest)
    }
}

/// Returns all paths in a file as they are written, including those of its tests.
pub(crate) fn written_paths(code: &str) -> Vec<Segments> {
    let code: TokenStream = code.parse().unwrap();
    let mut paths = Vec::new();
    collect_paths(code.clone(), false, &mut paths);
    collect_uses(code, &mut paths);
    paths
}

/// Adds the paths of `use` items at any depth, and those in quotes, as attributes of serde have them.
fn collect_uses(code: TokenStream, paths: &mut Vec<Segments>) {
    let mut tokens = code.into_iter();
    while let Some(token) = tokens.next() {
        match token {
            TokenTree::Ident(word) if word == "use" => {
                let item = tokens.clone().take_while(|token| token.to_string() != ";");
                // The keyword also begins bounds such as `use<'a>`, which are no trees.
                if let Ok(tree) = syn::parse2::<UseTree>(item.collect()) {
                    paths.extend(leaves(&tree, &[]).into_iter().map(|(_, path)| path));
                }
            }
            TokenTree::Literal(text) => {
                paths.push(text.to_string().trim_matches('"').split("::").map(str::to_owned).collect());
            }
            TokenTree::Group(group) => collect_uses(group.stream(), paths),
            _ => {}
        }
    }
}

fn is_condition(attribute: &syn::Attribute) -> bool {
    attribute.path().is_ident("cfg")
}

/// The names that a `use` item binds, with their paths.
fn leaves(tree: &UseTree, before: &[String]) -> Vec<(String, Segments)> {
    let with = |name: &syn::Ident| {
        if name == "self" && !before.is_empty() { before.to_vec() } else { [before, &[name.to_string()]].concat() }
    };
    match tree {
        UseTree::Path(path) => leaves(&path.tree, &with(&path.ident)),
        UseTree::Name(name) => vec![(with(&name.ident).pop().unwrap(), with(&name.ident))],
        UseTree::Rename(renamed) => vec![(renamed.rename.to_string(), with(&renamed.ident))],
        UseTree::Glob(_) => vec![("*".to_owned(), [before, &["*".to_owned()]].concat())],
        UseTree::Group(group) => group.items.iter().flat_map(|tree| leaves(tree, before)).collect(),
    }
}

/// Adds the paths in code, also within macros. At the top of a file, `use` and `mod` items are left out.
fn collect_paths(code: TokenStream, is_top: bool, paths: &mut Vec<Segments>) {
    let (mut colons, mut is_skipped, mut is_member) = (0, false, false);
    for token in code {
        match &token {
            TokenTree::Punct(mark) if mark.as_char() == ';' => is_skipped = false,
            // `pub(in path)` imports nothing.
            TokenTree::Group(_) if is_skipped || paths.last().is_some_and(|path| *path == ["pub"]) => {}
            TokenTree::Ident(_) if is_skipped => {}
            TokenTree::Ident(word) if is_top && word == "use" => is_skipped = true,
            TokenTree::Ident(word) => match paths.last_mut() {
                Some(path) if colons == 2 => path.push(word.to_string()),
                // A field or method is not an import: the dot is a name that no module has.
                _ if is_member => paths.push(vec![".".to_owned(), word.to_string()]),
                _ => paths.push(vec![word.to_string()]),
            },
            TokenTree::Group(group) => collect_paths(group.stream(), false, paths),
            _ => {}
        }
        let is = |wanted| matches!(&token, TokenTree::Punct(mark) if mark.as_char() == wanted);
        (colons, is_member) = (if is(':') { colons + 1 } else { 0 }, is('.'));
    }
}

/// The circles among the files and subfolders of each folder, as lists of their paths.
pub(crate) fn circles(imports: &BTreeSet<(Segments, Segments)>) -> Vec<String> {
    let siblings = imports.iter().map(|(from, to)| {
        let common = from.iter().zip(to).take_while(|(one, other)| one == other).count();
        let name = |path: &Segments| {
            [&path[..common], &[path.get(common).map_or("mod", String::as_str).to_owned()]].concat().join("/")
        };
        (name(from), name(to))
    });
    let (mut graph, mut nodes) = (DiGraph::<String, ()>::new(), BTreeMap::new());
    for (from, to) in siblings {
        let [from, to] = [from, to].map(|name| *nodes.entry(name.clone()).or_insert_with(|| graph.add_node(name)));
        graph.add_edge(from, to, ());
    }
    let circles = tarjan_scc(&graph).into_iter().filter(|circle| circle.len() > 1);
    let names = circles.map(|circle| BTreeSet::from_iter(circle.into_iter().map(|node| graph[node].as_str())));
    names.map(|names| Vec::from_iter(names).join(", ")).collect()
}
