//! Finds the literals of the cases of a `switch`: rhai's syntax tree only keeps their hashes.

use std::collections::{BTreeMap, HashMap};

use rhai::{Dynamic, Engine, Stmt, Token};

/// A literal that can be a case.
#[derive(Debug, Clone)]
pub(super) enum CaseLiteral {
    Value(Dynamic),
    /// A range, which the syntax tree keeps.
    Range,
}

/// The literals of a pack's `switch` cases, by their hashes in the syntax tree.
#[derive(Debug, Default)]
pub(crate) struct CaseLiterals(pub(super) HashMap<u64, CaseLiteral>);

impl CaseLiterals {
    /// Adds the literals among the tokens of a file: each before `=>`, `|` or `if` can be a case. To get the hash of a
    /// literal, rhai parses a `switch` that has only this case.
    pub(crate) fn add(&mut self, engine: &Engine, tokens: &[Token]) {
        let ends = |at: &usize| matches!(tokens[*at], Token::DoubleArrow | Token::Pipe | Token::If);
        let literals: BTreeMap<String, CaseLiteral> =
            (0..tokens.len()).filter(ends).filter_map(|at| literal(&tokens[..at])).collect();
        for (text, literal) in literals {
            let tree = engine.compile(format!("switch 0 {{ {text} => 0 }}"));
            if let Ok(tree) = &tree
                && let [Stmt::Switch(switch, _)] = tree.statements()
            {
                self.0.extend(switch.1.cases.keys().map(|hash| (*hash, literal.clone())));
            }
        }
    }
}

/// The literal at the end of some tokens, with its text.
pub(super) fn literal(tokens: &[Token]) -> Option<(String, CaseLiteral)> {
    let value = |value: Dynamic, text: String| Some((text, CaseLiteral::Value(value)));
    if let Some((number, before)) = number(tokens) {
        let (operator, before) = match before.split_last() {
            Some((Token::ExclusiveRange, before)) => ("..", before),
            Some((Token::InclusiveRange, before)) => ("..=", before),
            _ => return value(number.into(), number.to_string()),
        };
        let (from, _) = self::number(before)?;
        return Some((format!("{from}{operator}{number}"), CaseLiteral::Range));
    }
    match tokens.last()? {
        Token::True => value(true.into(), "true".to_owned()),
        Token::False => value(false.into(), "false".to_owned()),
        Token::StringConstant(text) => {
            // A raw string ends with as many `#` as it begins with.
            let hashes = "#".repeat(text.split(|c| c != '#').map(str::len).max().unwrap_or(0) + 1);
            value(text.as_str().into(), format!("{hashes}\"{text}\"{hashes}"))
        }
        _ => None,
    }
}

/// The whole number at the end of some tokens, and the tokens before it.
fn number(tokens: &[Token]) -> Option<(i64, &[Token])> {
    let (Token::IntegerConstant(number), before) = tokens.split_last()? else { return None };
    match before.split_last() {
        Some((Token::UnaryMinus, before)) => Some((number.checked_neg()?, before)),
        _ => Some((*number, before)),
    }
}
