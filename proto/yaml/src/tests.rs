use serde::Deserialize;

use crate::{from_str, parse};

#[derive(Debug, Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct File {
    open: bool,
    hosts: Vec<Host>,
}

#[derive(Debug, Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Host {
    rack: String,
    port: u16,
}

#[test]
fn an_ordinary_file_reads_as_a_clean_one() {
    let hosts = vec![Host { rack: "07".into(), port: 80 }, Host { rack: "07".into(), port: 443 }];
    let clean = File { open: true, hosts };
    for text in [
        "open: true\nhosts:\n- rack: 07\n  port: 80\n- {rack: '07', port: 443}\n",
        "\u{feff}open: Yes\r\nhosts:\r\n- rack: 07\r\n  port: '80'\r\n- {rack: !!str 07, port: 443}",
        "open:\u{a0}True\u{a0}\nhosts:\u{a0}\n-\u{a0}rack: “07”\n\u{a0}\u{a0}port:\t80\n- {rack: 07,\u{a0}port: 443}\n",
        "open: on\nhosts:\n- &first {rack: 07, port: 80}\n- {port: 443, <<: *first}\n",
        "---\nopen: true\nhosts: [{rack: 07, port: 80}]\n---\nopen: true\nhosts: [{rack: 07, port: 443}]\n---\n",
        "open: true\nhosts: [\n  {\"rack\": \"07\", \"port\": \"80\"},\n  {\"rack\": \"07\", \"port\": \"443\"}\n]\n",
        "{\n\t\"open\": true,\n\t\"hosts\": [{\"rack\":\"07\",\"port\":80}, {\"rack\":\"07\",\"port\":443}]\n}\n",
    ] {
        assert_eq!(from_str::<File>(text).as_ref(), Ok(&clean), "{text}");
    }
    assert_eq!(from_str::<File>("# nothing\n"), Ok(File::default()));
}

#[test]
fn a_password_stays_as_written() {
    for (written, password) in [
        ("012345", "012345"),
        ("“a”", "“a”"),
        ("\u{a0}a\u{a0}b\u{a0}", "\u{a0}a\u{a0}b\u{a0}"),
        ("'a:\u{a0}#b'", "a:\u{a0}#b"),
        ("|-\n  \u{a0}a:\tb", "\u{a0}a:\tb"),
    ] {
        let file = parse(&format!("password: {written}\n")).unwrap();
        assert_eq!(file.get("password").unwrap().as_scalar().unwrap().verbatim(), password);
    }
}

#[test]
fn a_password_that_needs_quotes_is_refused_at_its_line_and_not_shown() {
    for password in ["!Zq9", "!Zq9 Zq9", "&Zq9", "&Zq9 Zq9", "*Zq9", "@Zq9", "%Zq9", "|Zq9", "Zq9: Zq9", "\"Zq9\\q\""] {
        let error = parse(&format!("user: root\npassword: {password}\nvendor: dell\n")).err().unwrap();
        let message = error.message();
        assert!(message.contains("single quotes") && !message.contains(['Z', '@', '%']), "{password}: {message}");
        assert_eq!(error.line(), 2, "{password}");
    }
}

#[test]
fn errors_have_line_field_and_cause() {
    for (text, expected) in [
        ("hosts:\n- rack: a\n  port:\n", "f:3: hosts[0].port: is empty: expected a number"),
        ("\nopen: maybe", "f:2: open: `maybe` is neither true nor false"),
        ("hosts:\n- rack: a\n  prot: 1\n", "f:3: hosts[0]: unknown field `prot`, expected `rack` or `port`"),
        ("open: true\nopen: true", "f:2: key `open` is defined twice"),
        (
            "open: true\n---\nopen: false",
            "f:3: document 2 (see `---`) sets `open` differently from line 1: set it once",
        ),
        ("```yaml\nopen: true\n```", "f:1: the line is a code fence of Markdown: remove it"),
        ("hosts:\n- rack: a\n\tport: 1\n", "f:3: the line is indented with a tab: use spaces"),
        ("hosts:\n- <<: 5", "f:2: `<<` takes a mapping, or a list of mappings"),
        ("hosts: &a [*a]", "f:1: an alias is inside its own anchor"),
        ("open: true\n\0hosts: []", "f:2: has a NUL byte: the file is damaged, or not a text"),
    ] {
        assert_eq!(from_str::<File>(text).unwrap_err().in_file("f").to_string(), expected);
    }
}

#[test]
fn aliases_and_nesting_are_bounded() {
    let chain = |count: usize, width: usize| {
        (1..count).fold("a0: &a0 [x]\n".to_owned(), |text, n| {
            format!("{text}a{n}: &a{n} [{}]\n", format!("*a{}, ", n - 1).repeat(width))
        })
    };
    let long = format!("a: &a {}\nb: [{}]", "x".repeat(100_000), "*a, ".repeat(1_000));
    for (text, expected) in [
        (chain(12, 9), "values with its aliases expanded"),
        (long, "bytes with its aliases expanded"),
        (format!("[{}]", "0,".repeat(400_000)), "too many values"),
        (chain(100, 1), "nested deeper"),
        ("[".repeat(10_000), "nested deeper"),
        ("- ".repeat(10_000), "nested deeper"),
    ] {
        let message = parse(&text).err().unwrap().message();
        assert!(message.contains(expected), "{message}");
    }
    assert!(parse(&"- password: 'a['\n".repeat(100)).is_ok(), "brackets in texts are no levels");
}
