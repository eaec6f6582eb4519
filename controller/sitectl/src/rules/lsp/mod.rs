//! `sitectl rules lsp`: a language server for the files of packs.
//!
//! Errors come from the checker that the controller uses, run on the directory of a file with the editor's unsaved texts.
//! Completion, hover and definitions rest on tokens alone, because they are needed while a file does not parse.

mod documents;
mod names;
mod position;
mod syntax;
mod verbs;

use std::time::Duration;

use lsp_server::{Connection, ErrorCode, Message, Notification, Request, Response};
use serde::Deserialize;
use serde_json::{Value, json};

use self::{
    documents::Documents,
    names::{Name, Sources},
    position::{Position, range},
};
use crate::failure::Failure;

/// Pause in typing after which a pack is checked.
const PAUSE: Duration = Duration::from_millis(200);

/// The parameters of the messages about a document, as far as they are used.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Params {
    text_document: Document,
    #[serde(default)]
    position: Position,
    #[serde(default)]
    content_changes: Vec<Content>,
}

#[derive(Deserialize)]
struct Document {
    uri: String,
    text: Option<String>,
}

#[derive(Deserialize)]
struct Content {
    text: String,
}

/// Serves one editor until it ends the session.
pub(super) fn serve() -> Result<(), Failure> {
    let (connection, threads) = Connection::stdio();
    session(&connection).map_err(|error| Failure::Refused(format!("the session with the editor failed: {error}")))?;
    drop(connection);
    threads.join().map_err(|error| Failure::Refused(format!("the connection to the editor failed: {error}")))
}

fn session(connection: &Connection) -> Result<(), Box<dyn std::error::Error>> {
    connection.initialize(json!({
        // 1: every change brings the whole text.
        "textDocumentSync": { "openClose": true, "change": 1, "save": true },
        "completionProvider": { "triggerCharacters": [".", "\""] },
        "hoverProvider": true,
        "definitionProvider": true,
        "documentFormattingProvider": true,
    }))?;
    let mut documents = Documents::default();
    loop {
        let message = match documents.has_unchecked() {
            false => connection.receiver.recv().ok(),
            true => match connection.receiver.recv_timeout(PAUSE) {
                Err(pause) if pause.is_timeout() => {
                    for params in documents.check() {
                        let method = "textDocument/publishDiagnostics".to_owned();
                        connection.sender.send(Notification::new(method, params).into())?;
                    }
                    continue;
                }
                message => message.ok(),
            },
        };
        match message {
            None => return Ok(()),
            Some(Message::Request(request)) if connection.handle_shutdown(&request)? => return Ok(()),
            Some(Message::Request(request)) => connection.sender.send(respond(&documents, request).into())?,
            Some(Message::Notification(notification)) => note(&mut documents, notification),
            Some(Message::Response(_)) => {}
        }
    }
}

fn note(documents: &mut Documents, Notification { method, params }: Notification) {
    let Ok(mut params) = serde_json::from_value::<Params>(params) else { return };
    let Document { uri, text } = params.text_document;
    match (method.as_str(), params.content_changes.pop().map(|change| change.text).or(text)) {
        ("textDocument/didOpen" | "textDocument/didChange", Some(text)) => documents.edit(uri, text),
        ("textDocument/didSave", _) => documents.touch(&uri),
        ("textDocument/didClose", _) => documents.close(&uri),
        _ => {}
    }
}

fn respond(documents: &Documents, Request { id, method, params }: Request) -> Response {
    let answer: fn(&Documents, &Sources, &str, usize) -> Option<Value> = match method.as_str() {
        "textDocument/completion" => complete,
        "textDocument/hover" => hover,
        "textDocument/definition" => definition,
        "textDocument/formatting" => format,
        _ => return Response::new_err(id, ErrorCode::MethodNotFound as i32, format!("{method} is not supported")),
    };
    let params: Params = match serde_json::from_value(params) {
        Ok(params) => params,
        Err(error) => return Response::new_err(id, ErrorCode::InvalidParams as i32, error.to_string()),
    };
    let result = documents
        .around(&params.text_document.uri)
        .and_then(|(sources, text)| answer(documents, &sources, &text, params.position.offset(&text)));
    Response::new_ok(id, result)
}

fn complete(_: &Documents, sources: &Sources, text: &str, offset: usize) -> Option<Value> {
    let cursor = syntax::cursor(text, offset)?;
    // Editors take `/` and `.` for the end of a word, but names have them.
    let range = range(text, cursor.word.clone());
    let item = |name: Name| {
        json!({
            "label": name.name,
            "kind": name.kind as u8,
            "documentation": { "kind": "markdown", "value": name.about },
            "textEdit": { "range": range, "newText": name.name },
        })
    };
    Some(names::candidates(&cursor.context, sources).into_iter().map(item).collect())
}

/// The name under the cursor, and where it is.
fn named(sources: &Sources, text: &str, offset: usize) -> Option<(Name, Value)> {
    let cursor = syntax::cursor(text, offset)?;
    let word = text.get(cursor.word.clone())?;
    let name = names::candidates(&cursor.context, sources).into_iter().find(|name| name.name == word)?;
    Some((name, range(text, cursor.word)))
}

fn hover(_: &Documents, sources: &Sources, text: &str, offset: usize) -> Option<Value> {
    let (name, range) = named(sources, text, offset)?;
    Some(json!({ "contents": { "kind": "markdown", "value": name.about }, "range": range }))
}

fn definition(documents: &Documents, sources: &Sources, text: &str, offset: usize) -> Option<Value> {
    let (path, span) = named(sources, text, offset)?.0.declared?;
    Some(json!({ "uri": documents.uri(&path)?, "range": range(sources.get(&path)?, span) }))
}

fn format(_: &Documents, _: &Sources, text: &str, _: usize) -> Option<Value> {
    let formatted = rules::format(text);
    let edit = (formatted != text).then(|| json!({ "range": range(text, 0..text.len()), "newText": formatted }));
    Some(edit.into_iter().collect())
}
