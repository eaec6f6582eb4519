//! The search box.

use serde_json::json;

use super::PageReader;

#[tokio::test(flavor = "multi_thread")]
async fn the_search_box_opens_one_host_and_lists_several() {
    let reader = PageReader::eventful().await;
    for (query, host) in [("+HOST-2-DPU1+", "host-2"), ("10.20.0.2%2F24", "host-1"), ("Web", "host-1")] {
        let response = reader.client.get(format!("{}/search?query={query}", reader.page)).send().await.unwrap();
        assert_eq!(response.status().as_u16(), 303, "{query}");
        assert_eq!(response.headers()["location"].to_str().unwrap(), format!("/hosts/{host}"), "{query}");
    }
    for (page, status, words) in [
        ("fleet", 200, "<form action=\"/search\" role=\"search\"><input name=\"query\""),
        ("search?query=ost-", 200, "part of name host-4"),
        ("search?query=%22%3E%3Cb%3E", 200, "value=\"&quot;&gt;&lt;b&gt;\""),
        ("search?query=nothing", 200, "No host matches."),
        ("search?query=+", 200, "Name, MAC, address, serial or instance"),
        ("hosts/10.20.0.2", 200, "<h1>host-1"),
        ("hosts/ost-3", 404, "There is no host `ost-3`."),
    ] {
        let (seen, text) = reader.get(page).await;
        assert!(seen == status && text.contains(words), "{page}: {seen} without {words}: {text}");
    }
    let found = reader.json("search?query=10.20.0.2").await;
    assert_eq!((&found["host"], &found["matches"][0]["vpc"]), (&json!("host-1"), &json!("blue")));
    reader.desk.controller.stop().await;
}
