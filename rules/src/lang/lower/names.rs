//! Symbol tables: declared names and functions of the pack. Filled by `resolve` and `load`, read by lowering.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::Arc,
};

use rhai::{AST, ASTNode, Module, ScriptFuncDef, Stmt};

use super::literals::CaseLiterals;
use crate::ir::site::SHIPPED_DIR;

/// Declared names.
#[derive(Debug, Default)]
pub(crate) struct Names {
    pub(crate) states: BTreeMap<Arc<str>, usize>,
    pub(crate) gates: BTreeMap<Arc<str>, usize>,
    pub(crate) probes: BTreeMap<Arc<str>, usize>,
    pub(crate) classifications: BTreeMap<Arc<str>, usize>,
    /// Sources of health reports; a trailing `*` stands for any ending.
    pub(crate) sources: BTreeMap<Arc<str>, usize>,
    pub(crate) causes: BTreeMap<Arc<str>, usize>,
    pub(crate) actions: BTreeMap<Arc<str>, usize>,
    pub(crate) counters: BTreeMap<Arc<str>, usize>,
    /// Notes with the values they can have.
    pub(crate) notes: BTreeMap<Arc<str>, Vec<Arc<str>>>,
    /// Named times in seconds.
    pub(crate) timeouts: BTreeMap<Arc<str>, i64>,
    pub(crate) limits: BTreeMap<Arc<str>, i64>,
    /// Reports: their number, and whether they are of a DPU.
    pub(crate) reports: BTreeMap<Arc<str>, (usize, bool)>,
    /// What [`Self::note_read`] has noted.
    pub(crate) read: RefCell<BTreeSet<Arc<str>>>,
}

impl Names {
    /// Notes that a guard reads a timeout or a limit, or calls a function that sites can replace.
    pub(crate) fn note_read(&self, name: &str) {
        self.read.borrow_mut().insert(name.into());
    }

    pub(crate) fn was_read(&self, name: &str) -> bool {
        self.read.borrow().contains(name)
    }
}

/// Whose file a function is in. A site's directory has names of its own, so no release can collide with them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Layer {
    /// A whole pack, or the shipped files below a site's directory.
    Pack,
    Site,
}

/// The script functions of a pack: closures by their generated name, and named functions.
#[derive(Default)]
pub(crate) struct Functions {
    pub(crate) cases: CaseLiterals,
    /// The pack consists of a site's directory and the shipped files.
    pub(crate) is_layered: bool,
    /// The pack's functions that a site's directory can call.
    pub(crate) callable: BTreeSet<Arc<str>>,
    /// The pack's functions that a site's directory can call or replace.
    pub(crate) replaceable: BTreeSet<Arc<str>>,
    by_name: HashMap<(Layer, String, usize), Function>,
}

/// One function: its parameters and the statements of its body.
#[derive(Clone)]
pub(crate) struct Function {
    pub(crate) params: Arc<[String]>,
    pub(crate) body: Arc<[Stmt]>,
    pub(crate) file: Arc<str>,
}

impl Functions {
    pub(crate) fn layer_of(&self, file: &str) -> Layer {
        if self.is_layered && !file.starts_with(SHIPPED_DIR) { Layer::Site } else { Layer::Pack }
    }

    /// Adds a file's functions; returns names that another file of its layer declares as well.
    pub(crate) fn add(&mut self, file: &Arc<str>, ast: &AST) -> Vec<String> {
        let mut twice = Vec::new();
        for definition in ast.iter_fn_def() {
            let key = (self.layer_of(file), definition.name.to_string(), definition.params.len());
            let own = !is_closure(&definition.name);
            let function = Function {
                params: definition.params.iter().map(ToString::to_string).collect(),
                body: body(definition),
                file: file.clone(),
            };
            if self.by_name.insert(key, function).is_some() && own {
                twice.push(definition.name.to_string());
            }
        }
        twice
    }

    pub(crate) fn of_layer(&self, layer: Layer, name: &str, parameters: usize) -> Option<&Function> {
        self.by_name.get(&(layer, name.to_owned(), parameters))
    }

    /// Returns the function that a call in this file means.
    pub(crate) fn find(&self, file: &str, name: &str, parameters: usize) -> Option<&Function> {
        let of = |layer| self.of_layer(layer, name, parameters);
        match self.layer_of(file) {
            _ if self.replaceable.contains(name) => of(Layer::Site).or_else(|| of(Layer::Pack)),
            Layer::Site if self.callable.contains(name) => of(Layer::Site).or_else(|| of(Layer::Pack)),
            layer => of(layer),
        }
    }

    /// Returns the closure behind a function pointer in this file. One of the other layer can be passed in as an argument.
    pub(crate) fn closure(&self, file: &str, name: &str) -> Option<&Function> {
        let of = |layer| (0..=8).find_map(|parameters| self.of_layer(layer, name, parameters));
        of(self.layer_of(file)).or_else(|| of(Layer::Site)).or_else(|| of(Layer::Pack))
    }

    /// Returns the names of the functions that this file can call.
    pub(crate) fn named(&self, file: &str) -> impl Iterator<Item = &str> {
        let callable = self.of_pack().filter(move |(name, one)| self.find(file, name, one.params.len()).is_some());
        callable.map(|(name, _)| name)
    }

    /// Returns the site's functions that take the place of the pack's.
    pub(crate) fn replacements(&self) -> impl Iterator<Item = (&str, &Function)> {
        self.of_pack().filter(|(name, function)| {
            self.layer_of(&function.file) == Layer::Site
                && self.replaceable.contains(*name)
                && self.of_layer(Layer::Pack, name, function.params.len()).is_some()
        })
    }

    /// Named functions.
    pub(crate) fn of_pack(&self) -> impl Iterator<Item = (&str, &Function)> {
        self.all().filter(|(name, _)| !is_closure(name))
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = (&str, &Function)> {
        self.by_name.iter().map(|((_, name, _), function)| (name.as_str(), function))
    }
}

/// The statements of a function. The type of a body is private in rhai, so this walks a tree with only this function.
fn body(definition: &Arc<ScriptFuncDef>) -> Arc<[Stmt]> {
    let mut alone = Module::new();
    alone.set_script_fn(definition.clone());
    let mut statements = Vec::new();
    AST::new_from_module(alone).walk(&mut |path| {
        if let [ASTNode::Stmt(statement)] = path {
            statements.push((*statement).clone());
        }
        true
    });
    statements.into()
}

/// Whether rhai made up the name of a function, because it is a closure.
pub(crate) fn is_closure(name: &str) -> bool {
    name.starts_with("anon$")
}
