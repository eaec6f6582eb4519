//! What can be told of a file of rules from its tokens: what it declares, and what kind of name belongs at a place.

use std::ops::Range;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum TokenKind {
    Word,
    /// In quotes; its span is without them.
    Text,
    Comment,
    Mark,
}

#[derive(Debug, Clone)]
struct Token<'t> {
    kind: TokenKind,
    text: &'t str,
    span: Range<usize>,
}

impl Token<'_> {
    fn is(&self, mark: &str) -> bool {
        self.kind == TokenKind::Mark && self.text == mark
    }
}

/// A text without its closing quote ends with its line.
fn tokens(text: &str) -> Vec<Token<'_>> {
    let is_word = |letter: char| letter.is_alphanumeric() || letter == '_';
    let (mut tokens, mut at) = (Vec::new(), 0);
    while let Some((rest, first)) = text.get(at..).and_then(|rest| Some((rest, rest.chars().next()?))) {
        let (kind, length) = match first {
            '/' if rest.starts_with("//") => (TokenKind::Comment, rest.find('\n').unwrap_or(rest.len())),
            '/' if rest.starts_with("/*") => (TokenKind::Comment, rest.find("*/").map_or(rest.len(), |end| end + 2)),
            '"' | '`' => {
                let mut is_escaped = false;
                let end = rest.char_indices().skip(1).find(|(_, letter)| {
                    let ends = *letter == '\n' || (*letter == first && !is_escaped);
                    is_escaped = *letter == '\\' && !is_escaped;
                    ends
                });
                (TokenKind::Text, end.map_or(rest.len(), |(end, _)| end))
            }
            _ if is_word(first) => (TokenKind::Word, rest.find(|letter| !is_word(letter)).unwrap_or(rest.len())),
            _ => (TokenKind::Mark, first.len_utf8()),
        };
        let quote = usize::from(kind == TokenKind::Text);
        let span = at + quote..at + length;
        at += length + quote;
        if !first.is_whitespace() {
            tokens.push(Token { kind, text: text.get(span.clone()).unwrap_or_default(), span });
        }
    }
    tokens
}

/// A statement such as `gate("name", …)…;`, or a function.
#[derive(Debug)]
pub(super) struct Declaration<'t> {
    /// The word that it begins with.
    pub(super) verb: &'t str,
    pub(super) name: &'t str,
    /// Where the name is.
    pub(super) span: Range<usize>,
    /// Its source, with the comment before it.
    pub(super) source: &'t str,
    /// The other texts in it, such as the values of a note.
    pub(super) texts: Vec<&'t str>,
}

/// A statement begins in the first column or after the end of another, so that a missing bracket hides nothing.
pub(super) fn declarations(text: &str) -> Vec<Declaration<'_>> {
    let tokens = tokens(text);
    let is_leftmost = |token: &Token<'_>| {
        text.get(..token.span.start).is_some_and(|before| before.is_empty() || before.ends_with('\n'))
    };
    let (mut depth, mut has_ended) = (0_usize, true);
    let mut statements: Vec<Vec<&Token<'_>>> = Vec::new();
    for token in &tokens {
        let is_commented = statements.last().is_some_and(|last| last.iter().all(|it| it.kind == TokenKind::Comment));
        let begins = has_ended || (token.kind == TokenKind::Word && is_leftmost(token) && !is_commented);
        // A comment belongs to what follows it directly.
        let last = if is_commented { statements.last().and_then(|last| last.last()) } else { None };
        let gap = last.and_then(|last| text.get(last.span.end..token.span.start)).unwrap_or_default();
        if begins || gap.matches('\n').count() > 1 || last.is_some_and(|last| !is_leftmost(last)) {
            statements.push(Vec::new());
            depth = 0;
        }
        statements.last_mut().into_iter().for_each(|statement| statement.push(token));
        depth = (depth + usize::from(token.is("(") || token.is("{")))
            .saturating_sub(usize::from(token.is(")") || token.is("}")));
        has_ended = depth == 0 && (token.is(";") || token.is("}"));
    }
    let declarations = statements.iter().filter_map(|statement| {
        let code: Vec<_> = statement.iter().filter(|token| token.kind != TokenKind::Comment).collect();
        let (verb, name, rest) = match code.as_slice() {
            [verb, name, rest @ ..] if verb.text == "fn" => (verb, name, rest),
            [verb, open, name, rest @ ..] if open.is("(") && name.kind == TokenKind::Text => (verb, name, rest),
            _ => return None,
        };
        let source = text.get(statement.first()?.span.start..code.last()?.span.end)?;
        let texts = rest.iter().filter(|token| token.kind == TokenKind::Text).map(|token| token.text).collect();
        Some(Declaration { verb: verb.text, name: name.text, span: name.span.clone(), source, texts })
    });
    declarations.collect()
}

/// What a name is part of.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Context<'t> {
    /// A text in the parentheses of `verb`: its number among the arguments, the first text there, and the key of a map
    /// that it is the value of.
    Argument { verb: &'t str, number: usize, first: &'t str, key: &'t str },
    /// A text that is compared with the fact at the end of this path.
    Compared(Vec<&'t str>),
    /// The word after these, with dots between them; none after a call.
    Member(Vec<&'t str>),
    /// A word by itself.
    Alone,
}

/// The name at a place, which is empty if it is yet to be written.
#[derive(Debug)]
pub(super) struct Cursor<'t> {
    pub(super) word: Range<usize>,
    pub(super) context: Context<'t>,
}

/// `None` in comments.
pub(super) fn cursor(text: &str, offset: usize) -> Option<Cursor<'_>> {
    let mut before = tokens(text);
    before.retain(|token| token.span.start < offset || (token.span.start == offset && token.kind != TokenKind::Mark));
    let own = before.pop_if(|token| token.kind != TokenKind::Mark && offset <= token.span.end);
    before.retain(|token| token.kind != TokenKind::Comment);
    let context = match (own.as_ref().map(|own| own.kind), before.as_slice()) {
        (Some(TokenKind::Comment), _) => return None,
        (Some(TokenKind::Text), [rest @ .., one, other]) if (one.is("=") || one.is("!")) && other.is("=") => {
            Context::Compared(path(rest))
        }
        (Some(TokenKind::Text), _) => argument(&before, own.as_ref()?.text)?,
        (_, [rest @ .., dot]) if dot.is(".") => Context::Member(path(rest)),
        _ => Context::Alone,
    };
    Some(Cursor { word: own.map_or(offset..offset, |own| own.span), context })
}

/// The words with dots between them that these tokens end with.
fn path<'t>(mut tokens: &[Token<'t>]) -> Vec<&'t str> {
    let mut words = Vec::new();
    while let [rest @ .., word] = tokens
        && word.kind == TokenKind::Word
    {
        words.insert(0, word.text);
        let Some((_, rest)) = rest.split_last().filter(|(dot, _)| dot.is(".")) else { break };
        tokens = rest;
    }
    words
}

/// The context of a text after these tokens.
fn argument<'t>(before: &[Token<'t>], own: &'t str) -> Option<Context<'t>> {
    let (mut depth, mut number, mut key) = (0_usize, 0, "");
    for (place, token) in before.iter().enumerate().rev().filter(|(_, token)| token.kind == TokenKind::Mark) {
        let word = || before.get(place.checked_sub(1)?).map(|word| word.text);
        match (token.text, depth) {
            (")" | "]" | "}", _) => depth += 1,
            ("(" | "[" | "{", 1..) => depth -= 1,
            (",", 0) => number += 1,
            (":", 0) if key.is_empty() => key = word()?,
            ("[", 0) if word() == Some("in") => return Some(Context::Compared(path(before.get(..place - 1)?))),
            // The commas so far were those of a list or a map.
            ("[" | "{", 0) => number = 0,
            ("(", 0) => {
                let first = before.get(place + 1).map_or(own, |first| first.text);
                return Some(Context::Argument { verb: word()?, number, first, key });
            }
            _ => {}
        }
    }
    None
}

/// What to underline for an error at an offset: the name that its message quotes if that follows in the line, else the
/// token there.
pub(super) fn culprit(text: &str, offset: usize, message: &str) -> Range<usize> {
    let line = text.get(offset..).and_then(|rest| rest.lines().next()).unwrap_or_default();
    let (tokens, quoted) = (tokens(line), message.split('`').nth(1));
    let token = tokens.iter().find(|token| Some(token.text) == quoted).or(tokens.first());
    token.map_or(offset..offset, |token| offset + token.span.start..offset + token.span.end)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn declarations_are_found_after_a_broken_one() {
        let text = "// A file.\n\n// Its gate.\ngate(\"a\", |h| f(timeout(\"t\")).waits(\"x\");\nprobe(\"P\"); probe(\"Q\"); // Q.\n\
                    fn f(h) {\n    limit(\"l\") > 1\n}\n";
        let found: Vec<_> =
            declarations(text).iter().map(|it| (it.verb, it.name, it.source.lines().next().unwrap())).collect();
        let expected = [
            ("gate", "a", "// Its gate."),
            ("probe", "P", "probe(\"P\");"),
            ("probe", "Q", "probe(\"Q\");"),
            ("fn", "f", "fn f(h) {"),
        ];
        assert_eq!(found, expected);
    }

    #[test]
    fn no_place_in_any_text_is_out_of_bounds() {
        let whole = "/* é */ fn f(h) { `a\\`` } x.go(\"é\\\"\", [\"\", #{ a: \"😀\" }]) in [\"\n\" // ü\r\n/*";
        for (end, _) in whole.char_indices() {
            let text = &whole[..end];
            declarations(text);
            for (offset, _) in text.char_indices().chain([(end, ' ')]) {
                assert!(text.get(culprit(text, offset, "`é`")).is_some(), "{text}");
                assert!(cursor(text, offset).is_none_or(|cursor| text.get(cursor.word).is_some()), "{text}");
            }
        }
    }
}
