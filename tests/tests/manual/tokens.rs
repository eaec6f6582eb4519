//! Source files as flat lists of tokens, to find the names that they declare.

use std::{fs, path::Path};

use anyhow::{Result, anyhow};
use proc_macro2::{TokenStream, TokenTree};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Token {
    /// An identifier or keyword.
    Word(String),
    /// The value of a string literal.
    Text(String),
    Punct(char),
    /// Any opening bracket.
    Open,
    /// Any closing bracket.
    Close,
}

impl Token {
    pub(crate) fn is_word(&self, word: &str) -> bool {
        matches!(self, Self::Word(found) if found == word)
    }
}

/// The tokens of a file, up to its tests.
pub(crate) fn read(path: &Path) -> Result<Vec<Token>> {
    let text = fs::read_to_string(path)?;
    let code = text.split("\n#[cfg(test)]\nmod tests").next().unwrap_or_default();
    Ok(flatten(code.parse().map_err(|error| anyhow!("{}: {error}", path.display()))?))
}

fn flatten(stream: TokenStream) -> Vec<Token> {
    let mut tokens = Vec::new();
    for tree in stream {
        match tree {
            TokenTree::Group(group) => {
                tokens.push(Token::Open);
                tokens.extend(flatten(group.stream()));
                tokens.push(Token::Close);
            }
            TokenTree::Ident(word) => tokens.push(Token::Word(word.to_string())),
            TokenTree::Punct(mark) => tokens.push(Token::Punct(mark.as_char())),
            TokenTree::Literal(literal) => {
                let text = syn::parse_str::<syn::LitStr>(&literal.to_string());
                tokens.extend(text.ok().map(|text| Token::Text(text.value())));
            }
        }
    }
    tokens
}

/// The tokens before the bracket or semicolon that ends the expression at the start.
pub(crate) fn expression(tokens: &[Token]) -> &[Token] {
    let mut depth = 0;
    let end = tokens.iter().position(|token| {
        depth += i32::from(*token == Token::Open) - i32::from(*token == Token::Close);
        depth < 0 || (depth == 0 && *token == Token::Punct(';'))
    });
    &tokens[..end.unwrap_or(tokens.len())]
}
