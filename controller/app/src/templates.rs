//! Reads, parses and renders the controller's templates, built-in or a site's, within limits.

use std::{collections::BTreeMap, fmt::Display, fs, path::Path};

use minijinja::{Environment, UndefinedBehavior, Value, syntax::SyntaxConfig};

/// Limit for the depth of includes and macros.
const MAX_RECURSION: usize = 100;

/// A template that cannot be read, parsed or rendered.
#[derive(Debug, thiserror::Error)]
#[error("template {file}: {cause}")]
pub struct TemplateError {
    pub(crate) file: String,
    pub(crate) cause: String,
}

impl TemplateError {
    pub(crate) fn new(file: impl Display, cause: impl Display) -> Self {
        Self { file: file.to_string(), cause: cause.to_string() }
    }
}

/// The texts of a set of templates.
pub(crate) struct Sources {
    pub(crate) texts: BTreeMap<&'static str, String>,
    /// The files of the site's directory that replace no template. Hidden files and directories are not listed.
    pub(crate) ignored: Vec<TemplateError>,
}

impl Sources {
    /// The built-in templates, each replaced by the file of its name in `directory`.
    pub(crate) fn read(
        built_in: &[(&'static str, &str)],
        directory: Option<&Path>,
        max_bytes: u64,
    ) -> Result<Self, TemplateError> {
        let mut texts: BTreeMap<_, _> = built_in.iter().map(|(name, text)| (*name, (*text).to_owned())).collect();
        let mut ignored = Vec::new();
        let Some(directory) = directory else { return Ok(Self { texts, ignored }) };
        let known: Vec<&str> = texts.keys().copied().collect();
        let unreadable = |error| TemplateError::new(format_args!("directory {}", directory.display()), error);
        for entry in fs::read_dir(directory).map_err(unreadable)? {
            let entry = entry.map_err(unreadable)?;
            let (name, path) = (entry.file_name().to_string_lossy().into_owned(), entry.path());
            match texts.get_mut(name.as_str()) {
                Some(_) if !path.exists() => ignored.push(TemplateError::new(name, "it is a link to nothing")),
                Some(text) => {
                    *text = types::read_document(&path, max_bytes).map_err(|error| TemplateError::new(name, error))?;
                }
                None if name.starts_with('.') || path.is_dir() => {}
                None => {
                    let hint = types::did_you_mean(&name, &known);
                    ignored.push(TemplateError::new(name, format_args!("no template has this name{hint}")));
                }
            }
        }
        ignored.sort_by(|one, other| one.file.cmp(&other.file));
        Ok(Self { texts, ignored })
    }
}

/// What differs between kinds of templates.
pub(crate) struct Dialect {
    /// Limit for the steps of one rendering.
    pub(crate) fuel: u64,
    /// Whether the indentation before a block tag and the line end after it are dropped.
    pub(crate) trims_blocks: bool,
    pub(crate) keeps_trailing_newline: bool,
    /// Adds filters, or a format for values.
    pub(crate) extend: fn(&mut Environment<'static>),
}

/// Parsed templates. An undefined name in them is an error.
#[derive(Debug)]
pub(crate) struct Templates(Environment<'static>);

impl Templates {
    pub(crate) fn parse(
        dialect: &Dialect,
        texts: impl IntoIterator<Item = (&'static str, String)>,
    ) -> Result<Self, TemplateError> {
        let mut engine = Environment::new();
        engine.set_fuel(Some(dialect.fuel));
        engine.set_recursion_limit(MAX_RECURSION);
        engine.set_undefined_behavior(UndefinedBehavior::Strict);
        // Errors then say which name is undefined. They also hold the values, tokens included, so only their message
        // leaves this file.
        engine.set_debug(true);
        let syntax = SyntaxConfig::builder()
            .trim_blocks(dialect.trims_blocks)
            .lstrip_blocks(dialect.trims_blocks)
            .keep_trailing_newline(dialect.keeps_trailing_newline)
            .build();
        engine.set_syntax(syntax.map_err(|error| TemplateError::new("syntax", error))?);
        (dialect.extend)(&mut engine);
        for (name, text) in texts {
            engine.add_template_owned(name, text).map_err(|error| TemplateError::new(name, error))?;
        }
        Ok(Self(engine))
    }

    pub(crate) fn render(&self, name: &str, values: Value) -> Result<String, TemplateError> {
        let text = self.0.get_template(name).and_then(|template| template.render(values));
        text.map_err(|error| TemplateError::new(name, error))
    }
}
