//! `sitectl rules lsp` as an editor uses it: the real program, over its standard input and output.

use std::{
    fs,
    io::BufReader,
    process::{Child, ChildStdout, Command, Stdio},
};

use lsp_server::{Message, Notification, Request};
use serde_json::{Value, json};

const NAMES: &str = r#"initial("A");
classification("Slow");
report("health").with("host_merge");
action("redfish.power_on");
note("mode", ["fast", "slow"]).kept_in("A");

// Open with a tenant.
gate("present", |h| has_tenant(h)).waits("Waiting for a tenant");
fn has_tenant(h) { h.instance.present }
state("Done/End").terminal().no_sla().wait("End");
"#;

const STATES: &str = r#"state("A").no_sla().pass("present").go("Done/End");"#;

struct Editor {
    server: Child,
    answers: BufReader<ChildStdout>,
    dir: testbed::TestDir,
}

impl Editor {
    /// With `states.rhai` open, in a directory whose name needs escapes in a URI.
    fn start() -> Self {
        let dir = testbed::test_dir();
        fs::create_dir(dir.path().join("my rules")).unwrap();
        fs::write(dir.path().join("my rules/names.rhai"), NAMES).unwrap();
        fs::write(dir.path().join("my rules/states.rhai"), STATES).unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_sitectl"));
        let mut server = command.args(["rules", "lsp"]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let mut editor = Self { answers: BufReader::new(server.stdout.take().unwrap()), server, dir };
        assert_eq!(
            editor.ask("initialize", json!({ "capabilities": {} })).unwrap()["capabilities"]["hoverProvider"],
            true
        );
        editor.tell("initialized", json!({}));
        editor.tell("textDocument/didOpen", json!({ "textDocument": { "uri": editor.uri("states"), "text": STATES } }));
        editor
    }

    fn uri(&self, file: &str) -> String {
        format!("file://{}/my%20rules/{file}.rhai", self.dir.path().display())
    }

    fn send(&mut self, message: impl Into<Message>) {
        message.into().write(self.server.stdin.as_mut().unwrap()).unwrap();
    }

    fn tell(&mut self, method: &str, params: Value) {
        self.send(Notification::new(method.to_owned(), params));
    }

    fn ask(&mut self, method: &str, params: Value) -> Result<Value, i32> {
        self.send(Request::new(1.into(), method.to_owned(), params));
        loop {
            if let Message::Response(response) = Message::read(&mut self.answers).unwrap().unwrap() {
                return response.response_result.map_err(|error| error.code);
            }
        }
    }

    fn edit(&mut self, text: &str) {
        let params = json!({ "textDocument": { "uri": self.uri("states") }, "contentChanges": [{ "text": text }] });
        self.tell("textDocument/didChange", params);
    }

    /// The answer for the place `¶` in a text of one line.
    fn at(&mut self, method: &str, text: &str) -> Value {
        self.edit(&text.replace('¶', ""));
        let position = json!({ "line": 0, "character": text.split('¶').next().unwrap().encode_utf16().count() });
        let params = json!({ "textDocument": { "uri": self.uri("states") }, "position": position });
        self.ask(&format!("textDocument/{method}"), params).unwrap()
    }

    /// The next errors that are published for a file.
    fn errors(&mut self, file: &str) -> Value {
        loop {
            match Message::read(&mut self.answers).unwrap().unwrap() {
                Message::Notification(mut told) if told.params["uri"] == self.uri(file) => {
                    return told.params["diagnostics"].take();
                }
                _ => {}
            }
        }
    }

    fn stop(mut self) {
        self.ask("shutdown", Value::Null).unwrap();
        self.tell("exit", Value::Null);
        assert!(self.server.wait().unwrap().success());
    }
}

fn range(line: usize, from: usize, to: usize) -> Value {
    json!({ "start": { "line": line, "character": from }, "end": { "line": line, "character": to } })
}

#[test]
fn errors_follow_the_unsaved_text_in_all_files() {
    let mut editor = Editor::start();
    assert_eq!(editor.errors("states"), json!([]));
    editor.edit(&format!("\n/* 😀 */ {}", STATES.replace("present", "presnt")));
    let message = "unknown gate `presnt`\ndid you mean `present`?";
    assert_eq!(
        editor.errors("states"),
        json!([{ "range": range(1, 35, 41), "severity": 1, "source": "sitectl", "code": "unknown-gate", "message": message }])
    );
    editor.edit(&STATES.replace(r#".pass("present")"#, ""));
    let errors = editor.errors("names");
    assert_eq!((&errors[0]["code"], &errors[0]["range"]), (&json!("unused-gate"), &range(7, 6, 13)));
    assert_eq!(editor.errors("states"), json!([]));
    // The saved text counts again.
    editor.tell("textDocument/didClose", json!({ "textDocument": { "uri": editor.uri("states") } }));
    assert_eq!(editor.errors("names"), json!([]));
    assert_eq!(editor.ask("textDocument/rename", json!({})), Err(-32601));
    assert_eq!(editor.ask("textDocument/hover", json!({})), Err(-32602));
    editor.stop();
}

#[test]
fn names_are_completed_explained_and_found_in_broken_text() {
    let mut editor = Editor::start();
    for (text, offered, not_offered) in [
        (r#"state("A").go("Done/¶"#, "Done/End", "present"),
        (r#"purpose("¶"#, "in_use", "Done/End"),
        (r#"purpose("free", ["A", "¶"#, "Done/End", "Slow"),
        (r#"purpose("no_paging", "¶"#, "Slow", "Done/End"),
        (r#"state("A").pass("¶")"#, "present", "Done/End"),
        (r#"state("A").no_sla().¶"#, "go", "state"),
        (r#"state("A").wait("x").does("¶"#, "redfish.power_on", "redfish.power_off"),
        (r#"action("redfish.¶"#, "redfish.power_off", "present"),
        (r#"state("A").go("A").note("mode", "¶"#, "fast", "A"),
        (r#"gate("g", |h| h.¶"#, "health", "present"),
        (r#"gate("g", |h| h.instance.pre¶"#, "present", "power"),
        (r#"gate("g", |h| h.dpus.all(|d| d.¶"#, "primary", "instance"),
        (r#"gate("g", |h| h.bmc.power == "¶"#, "off", "dell"),
        (r#"gate("g", |h| h.bmc.vendor in ["hpe", "¶"#, "dell", "off"),
        (r#"gate("g", |h| h.bmc.power.¶"#, "known", "any"),
        (r#"gate("g", |h| h.health.¶"#, "has_class", "known"),
        (r#"gate("g", |h| h.health.has_alert("P", "¶"#, "Slow", "present"),
        (r#"gate("g", |h| has¶"#, "has_tenant", "go"),
    ] {
        let items = editor.at("completion", text);
        let labels: Vec<&str> = items.as_array().unwrap().iter().map(|item| item["label"].as_str().unwrap()).collect();
        assert!(labels.contains(&offered) && !labels.contains(&not_offered), "{text}: {labels:?}");
    }
    assert_eq!(
        editor.at("completion", r#"x.go("Done/¶")"#)[0]["textEdit"],
        json!({ "range": range(0, 6, 11), "newText": "Done/End" })
    );
    assert_eq!(editor.at("completion", "// h.¶"), Value::Null);
    for (text, said) in [
        (r#"x.pass("pre¶sent")"#, "// Open with a tenant.\ngate(\"present\""),
        ("h.bmc.¶lockdown", "Supplied by the BMC."),
        (r#"x.does("redfish.power_on¶")"#, "Done by a BMC"),
        ("x().bar¶rier()", "No DPU leaves before all are here"),
    ] {
        let hover = editor.at("hover", text);
        assert!(hover["contents"]["value"].as_str().is_some_and(|value| value.contains(said)), "{text}: {hover}");
    }
    let names = editor.uri("names");
    for (text, expected) in [
        (r#"x.wait("😀").go("Do¶ne/End")"#, json!({ "uri": names, "range": range(9, 7, 15) })),
        ("x.when(|h| has_¶tenant(h))", json!({ "uri": names, "range": range(8, 3, 13) })),
        (r#"x.wait("pre¶sent")"#, Value::Null),
    ] {
        assert_eq!(editor.at("definition", text), expected, "{text}");
    }
    assert_eq!(
        editor.at("formatting", "¶probe(\"P\");  "),
        json!([{ "range": range(0, 0, 13), "newText": "probe(\"P\");\n" }])
    );
    editor.stop();
}
