//! The BMC's messages in error bodies, tasks and jobs: all entries, each with its text, id and arguments.

use serde_json::Value;

/// Maximum length of the text from one response.
const MAX_LENGTH: usize = 2000;

/// All messages of a body, in order and without duplicates; empty if there are none.
pub(crate) fn messages(body: &Value) -> String {
    let error = &body["error"];
    let of_task = body["Messages"].as_array().into_iter().flatten().map(|entry| ("", entry));
    let mut texts: Vec<String> = Vec::new();
    // An iDRAC's job is an entry itself.
    for (property, entry) in extended_info(body).into_iter().chain(of_task).chain([("", body)]) {
        let text = match message(entry) {
            text if property.is_empty() || text.is_empty() => text,
            text => format!("{property}: {text}"),
        };
        if !text.is_empty() && !texts.contains(&text) {
            texts.push(text);
        }
    }
    if texts.is_empty() {
        texts.extend(error["message"].as_str().map(str::to_owned));
    }
    texts.join("; ")
}

/// The entries of every `@Message.ExtendedInfo` in a body, each with the property that it is about; empty for the
/// request as a whole.
fn extended_info(body: &Value) -> Vec<(&str, &Value)> {
    let mut entries = Vec::new();
    for (name, value) in body.as_object().into_iter().flatten() {
        match (name.strip_suffix("@Message.ExtendedInfo"), value) {
            (Some(property), Value::Array(list)) => entries.extend(list.iter().map(|entry| (property, entry))),
            (Some(property), only) => entries.push((property, only)),
            (None, nested) => entries.extend(extended_info(nested)),
        }
    }
    entries
}

/// A BMC's text as it may be shown: without these secrets, also as XML and JSON write them, and only then cut to length.
pub(crate) fn masked(text: &str, secrets: &[&str]) -> String {
    let in_json = |secret: &str| secret.replace('\\', "\\\\").replace('"', "\\\"");
    let mut forms: Vec<String> =
        secrets.iter().flat_map(|secret| [(*secret).to_owned(), in_xml(secret), in_json(secret)]).collect();
    // One can be a part of another.
    forms.sort_by_key(String::len);
    let forms = forms.iter().rev().filter(|form| !form.is_empty());
    let mut letters: Vec<char> = forms.fold(text.to_owned(), |text, form| text.replace(form, "***")).chars().collect();
    // An error has its reason first, a task last.
    if letters.len() > MAX_LENGTH {
        letters.drain(MAX_LENGTH / 2..letters.len() - MAX_LENGTH / 2);
        letters[MAX_LENGTH / 2] = '…';
    }
    letters.into_iter().collect()
}

/// A text as the content of an XML element.
pub(crate) fn in_xml(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

/// An entry as `text [id (arguments)]`, as far as it has them.
fn message(entry: &Value) -> String {
    let [text, id] = ["Message", "MessageId"].map(|name| entry[name].as_str().unwrap_or_default());
    let arguments = entry["MessageArgs"].as_array().into_iter().flatten();
    let arguments: Vec<String> =
        arguments.map(|value| value.as_str().map_or_else(|| value.to_string(), str::to_owned)).collect();
    let code = if arguments.is_empty() { id.to_owned() } else { format!("{id} ({})", arguments.join(", ")) };
    match (text, code.trim_start()) {
        (only, "") | ("", only) => only.to_owned(),
        (text, code) => format!("{text} [{code}]"),
    }
}

/// Whether any message's id ends with this, in any registry.
pub(crate) fn has_message(body: &Value, id: &str) -> bool {
    let ids = extended_info(body).into_iter().filter_map(|(_, entry)| entry["MessageId"].as_str());
    ids.chain(body["error"]["code"].as_str()).any(|known| known.ends_with(id))
}

/// The first path among the arguments of the messages.
pub(crate) fn path_argument(body: &Value) -> Option<String> {
    extended_info(body).into_iter().filter_map(|(_, entry)| entry["MessageArgs"].as_array()).flatten().find_map(link)
}

/// The path that a property links to. AMI writes some links as plain text. A link to a part of a resource is none.
pub(crate) fn link(value: &Value) -> Option<String> {
    let path = value["@odata.id"].as_str().or(value.as_str().filter(|text| text.starts_with(ROOT)))?;
    (!path.contains('#')).then(|| path.trim_end_matches('/').to_owned())
}

pub(crate) const ROOT: &str = "/redfish/v1/";

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn no_part_of_a_secret_is_shown() {
        assert_eq!(masked("a&amp;b, a&b-2", &["a&b", "a&b-2", ""]), "***, ***");
        let long = masked(&format!("{0:996}secret,{0:2000}why", ""), &["secret"]);
        assert_eq!((long.chars().count(), long.replace(' ', "").as_str()), (MAX_LENGTH, "***,…why"));
    }

    #[test]
    fn everything_that_a_bmc_says_is_kept() {
        let entry = |id: &str, args: &[&str]| json!({ "MessageId": id, "MessageArgs": args });
        for (body, text) in [
            (json!({}), ""),
            (json!({ "ResetType@Message.ExtendedInfo": [{ "Message": "Not allowed." }] }), "ResetType: Not allowed."),
            (json!({ "Boot": { "BootOrder@Message.ExtendedInfo": [{ "Message": "Short." }] } }), "BootOrder: Short."),
            (json!({ "error": { "@Message.ExtendedInfo": { "Message": "No list." } } }), "No list."),
            (json!({ "error": { "message": "See ExtendedInfo" } }), "See ExtendedInfo"),
            (
                json!({ "error": { "message": "no", "@Message.ExtendedInfo": [{ "Message": "One." }, { "Message": "Two." }] } }),
                "One.; Two.",
            ),
            (
                json!({ "error": { "@Message.ExtendedInfo": [entry("iLO.2.14.UnauthorizedLoginAttempt", &[]), entry("Base.1.4.PropertyUnknown", &["BootOrder"])] } }),
                "iLO.2.14.UnauthorizedLoginAttempt; Base.1.4.PropertyUnknown (BootOrder)",
            ),
        ] {
            assert_eq!(messages(&body), text);
        }
        let task = json!({ "Messages": [{ "Message": "Started." }, { "Message": "Image is not signed." }, {}] });
        assert_eq!(messages(&task), "Started.; Image is not signed.");
        let job = json!({ "Message": "Too short.", "MessageId": "SYS4", "MessageArgs": ["a\"b", ["a\"b"], 8] });
        assert_eq!(masked(&messages(&job), &["a\"b"]), r#"Too short. [SYS4 (***, ["***"], 8)]"#);
        let closed =
            json!({ "error": { "@Message.ExtendedInfo": [entry("Base.1.8.PasswordChangeRequired", &["/x"])] } });
        assert!(has_message(&closed, "PasswordChangeRequired") && !has_message(&json!({}), "PasswordChangeRequired"));
    }
}
