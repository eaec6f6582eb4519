//! Headless Chromium, controlled over WebDriver.

use std::{fs, process::Command};

use serde_json::{Value, json};
use testbed::Process;

use crate::support::{PATIENCE, eventually};

pub(super) struct Browser {
    client: reqwest::Client,
    session: String,
    _driver: Process,
    _profile: tempfile::TempDir,
}

impl Browser {
    pub(super) async fn start() -> Self {
        let (profile, client) = (tempfile::tempdir().unwrap(), super::client().build().unwrap());
        let port = testbed::reserved_address().unwrap().port();
        let mut command = Command::new("chromedriver");
        command.arg(format!("--port={port}")).env("TMPDIR", profile.path()).env("HOME", profile.path());
        let mut driver = Process::new("chromedriver", command, profile.path().join("log"));
        driver.start().unwrap();
        let url = format!("http://127.0.0.1:{port}");
        eventually("chromedriver", async || client.get(format!("{url}/status")).send().await.is_ok()).await;
        let mut browser = Self { client, session: format!("{url}/session"), _driver: driver, _profile: profile };
        // With a pipe, the browser ends with its driver, also after a panic. As root, it cannot use its sandbox.
        let args = [
            "--headless",
            "--remote-debugging-pipe",
            "--no-sandbox",
            "--disable-gpu",
            "--disable-dev-shm-usage",
            "--no-proxy-server",
            "--window-size=1440,1000",
        ];
        let wanted = json!({
            // The tests' servers have certificates of their own CA.
            "acceptInsecureCerts": true,
            "goog:chromeOptions": {"args": args},
            "goog:loggingPrefs": {"browser": "WARNING"},
            // A click can return before the next page is there.
            "timeouts": {"implicit": 30_000},
        });
        let session = browser.call("", json!({"capabilities": {"alwaysMatch": wanted}})).await;
        browser.session += &format!("/{}", session["sessionId"].as_str().unwrap());
        browser
    }

    async fn call(&self, path: &str, body: Value) -> Value {
        self.try_call(path, body).await.unwrap()
    }

    async fn try_call(&self, path: &str, body: Value) -> anyhow::Result<Value> {
        let response = self.client.post(format!("{}{path}", self.session)).body(body.to_string()).send().await.unwrap();
        let (status, text) = (response.status(), response.text().await.unwrap());
        anyhow::ensure!(status.is_success(), "{path} {body}: {text}");
        Ok(serde_json::from_str::<Value>(&text)?["value"].take())
    }

    /// A command of the DevTools protocol.
    pub(super) async fn devtools(&self, command: &str, params: Value) -> Value {
        self.call("/goog/cdp/execute", json!({"cmd": command, "params": params})).await
    }

    /// Returns when the page is loaded.
    pub(super) async fn open(&self, url: &str) {
        self.call("/url", json!({ "url": url })).await;
    }

    /// What the body of a function returns.
    pub(super) async fn run(&self, script: &str) -> Value {
        self.call("/execute/sync", json!({"script": script, "args": []})).await
    }

    /// Clicks an element, or types into it.
    pub(super) async fn operate(&self, selector: &str, keys: Option<&str>) {
        let found = self.call("/element", json!({"using": "css selector", "value": selector})).await;
        let id = found.as_object().unwrap().values().next().unwrap().as_str().unwrap();
        self.call(
            &format!("/element/{id}/{}", if keys.is_some() { "value" } else { "click" }),
            json!({ "text": keys }),
        )
        .await;
    }

    /// Waits until an element has these words.
    pub(super) async fn shows(&self, selector: &str, words: &str) {
        let script = format!("return document.querySelector({selector:?})?.textContent ?? ''");
        // A script fails in a page that is being left.
        let look = async || {
            let text = self.try_call("/execute/sync", json!({"script": script, "args": []})).await?;
            Ok(text.as_str().unwrap().contains(words).then_some(()))
        };
        testbed::until(&format!("`{words}` in {selector}"), PATIENCE, look).await.unwrap();
    }

    /// Errors and warnings since the last call: of scripts, of the security policy, and of files that did not load.
    pub(super) async fn complaints(&self) -> Value {
        self.call("/se/log", json!({"type": "browser"})).await
    }

    /// Saves the page, up to three screens of it, in `target/screenshots`.
    pub(super) async fn screenshot(&self, name: &str) {
        let area =
            "{x: 0, y: 0, width: innerWidth, height: Math.min(document.documentElement.scrollHeight, 2600), scale: 1}";
        let clip = self.run(&format!("return {area}")).await;
        let wanted = json!({"clip": clip, "captureBeyondViewport": true, "optimizeForSpeed": true});
        let shot = self.devtools("Page.captureScreenshot", wanted).await;
        let image = data_encoding::BASE64.decode(shot["data"].as_str().unwrap().as_bytes()).unwrap();
        let directory = testbed::workspace().join("target/screenshots");
        fs::create_dir_all(&directory).unwrap();
        fs::write(directory.join(name.replace(['/', '?', '=', '.'], "-") + ".png"), image).unwrap();
    }

    pub(super) async fn end(self) {
        self.client.delete(&self.session).send().await.unwrap();
    }
}
