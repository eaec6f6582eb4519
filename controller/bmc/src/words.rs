//! The BMC's messages in error bodies, tasks and jobs: all entries, with id and arguments if there is no text.

use serde_json::Value;

use crate::transport::link;

/// Maximum length of the text from one response.
const MAX_LENGTH: usize = 2000;

/// All messages of a body, in order and without duplicates; empty if there are none.
pub(crate) fn messages(body: &Value) -> String {
    let error = &body["error"];
    let lists = [&error["@Message.ExtendedInfo"], &body["@Message.ExtendedInfo"], &body["Messages"]];
    let mut texts: Vec<String> = Vec::new();
    for entry in lists.into_iter().filter_map(Value::as_array).flatten() {
        let text = message(entry);
        if !text.is_empty() && !texts.contains(&text) {
            texts.push(text);
        }
    }
    if texts.is_empty() {
        texts.extend(error["message"].as_str().map(str::to_owned));
    }
    texts.join("; ")
}

/// The last message, which is the reason if a task has failed.
pub(crate) fn last_message(resource: &Value) -> String {
    let last = resource["Messages"].as_array().into_iter().flatten().map(message).rfind(|text| !text.is_empty());
    last.unwrap_or_default()
}

/// A BMC's text as it may be shown: without these secrets, also as XML writes them, and only then cut to length.
pub(crate) fn masked(text: &str, secrets: &[&str]) -> String {
    let mut forms: Vec<String> = secrets.iter().flat_map(|secret| [(*secret).to_owned(), in_xml(secret)]).collect();
    // One can be a part of another.
    forms.sort_by_key(String::len);
    let forms = forms.iter().rev().filter(|form| !form.is_empty());
    forms.fold(text.to_owned(), |text, form| text.replace(form, "***")).chars().take(MAX_LENGTH).collect()
}

/// A text as the content of an XML element.
pub(crate) fn in_xml(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

/// The text of an entry, or else its id with its arguments.
fn message(entry: &Value) -> String {
    if let Some(text) = entry["Message"].as_str().filter(|text| !text.is_empty()) {
        return text.to_owned();
    }
    let Some(id) = entry["MessageId"].as_str() else { return String::new() };
    let arguments = entry["MessageArgs"].as_array().into_iter().flatten();
    let arguments: Vec<String> =
        arguments.map(|value| value.as_str().map_or_else(|| value.to_string(), str::to_owned)).collect();
    if arguments.is_empty() { id.to_owned() } else { format!("{id} ({})", arguments.join(", ")) }
}

/// Whether any message's id ends with this, in any registry.
pub(crate) fn has_message(body: &Value, id: &str) -> bool {
    let lists = [&body["error"]["@Message.ExtendedInfo"], &body["@Message.ExtendedInfo"]];
    let ids = lists.into_iter().filter_map(Value::as_array).flatten().filter_map(|entry| entry["MessageId"].as_str());
    ids.chain(body["error"]["code"].as_str()).any(|known| known.ends_with(id))
}

/// The first path among the arguments of the messages.
pub(crate) fn path_argument(body: &Value) -> Option<String> {
    let lists = [&body["error"]["@Message.ExtendedInfo"], &body["@Message.ExtendedInfo"]];
    let entries = lists.into_iter().filter_map(Value::as_array).flatten();
    entries.filter_map(|entry| entry["MessageArgs"].as_array()).flatten().find_map(link)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn no_part_of_a_secret_is_shown() {
        assert_eq!(masked("a&amp;b, a&b-2", &["a&b", "a&b-2", ""]), "***, ***");
        assert_eq!(masked(&format!("{:1996}secret, more", ""), &["secret"]).trim(), "***,");
    }

    #[test]
    fn everything_that_a_bmc_says_is_kept() {
        let entry = |id: &str, args: &[&str]| json!({ "MessageId": id, "MessageArgs": args });
        for (body, text) in [
            (json!({}), ""),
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
        assert_eq!(last_message(&task), "Image is not signed.");
        let closed =
            json!({ "error": { "@Message.ExtendedInfo": [entry("Base.1.8.PasswordChangeRequired", &["/x"])] } });
        assert!(has_message(&closed, "PasswordChangeRequired") && !has_message(&json!({}), "PasswordChangeRequired"));
    }
}
