//! `sitectl top` on a pseudo-terminal.

use std::{
    io::{Read as _, Write as _},
    process::{Child, Command, Stdio},
    sync::{Arc, Mutex},
};

use super::Desk;
use crate::support::eventually;

/// Says the terminal's modes before and after `top`, its device, and the process id and exit code of `top`.
const SESSION: &str = r#"stty cols 100 rows 24; echo "modes=$(stty -g) tty=$(tty) "
    sh -c 'echo "pid=$$ "; exec "$SITECTL" top'; echo "code=$? after=$(stty -g) ended""#;

struct Terminal {
    script: Child,
    output: Arc<Mutex<Vec<u8>>>,
}

impl Terminal {
    async fn with_top(url: &str) -> Self {
        let mut command = Command::new("script");
        command.args(["-qec", SESSION, "/dev/null"]).stdin(Stdio::piped()).stdout(Stdio::piped());
        command.env("SITECTL", env!("CARGO_BIN_EXE_sitectl")).env("SITECTL_CONTROLLER", url);
        command.env("SHELL", "/bin/sh").env("TERM", "xterm").env("NO_COLOR", "1");
        let mut terminal = Self { script: command.spawn().unwrap(), output: Arc::default() };
        let (mut pipe, output) = (terminal.script.stdout.take().unwrap(), Arc::clone(&terminal.output));
        std::thread::spawn(move || {
            let mut bytes = [0; 4096];
            while let Ok(count @ 1..) = pipe.read(&mut bytes) {
                output.lock().unwrap().extend_from_slice(&bytes[..count]);
            }
        });
        terminal.shows("q quit").await;
        terminal
    }

    fn text(&self) -> String {
        String::from_utf8_lossy(&self.output.lock().unwrap()).into_owned()
    }

    /// The last screen that was drawn whole.
    fn screen(&self) -> String {
        let text = self.text();
        text.rsplit("\u{1b}[H").find(|screen| screen.contains("\u{1b}[J")).unwrap_or_default().to_owned()
    }

    fn value(&self, name: &str) -> String {
        self.text().split_once(&format!("{name}=")).unwrap().1.split(' ').next().unwrap().to_owned()
    }

    fn press(&mut self, keys: &str) {
        self.script.stdin.as_mut().unwrap().write_all(keys.as_bytes()).unwrap();
    }

    async fn shows(&self, words: &str) {
        eventually(&format!("the screen to show `{words}`"), async || self.screen().contains(words)).await;
    }

    async fn is_restored_after_exit(&self, code: &str) {
        eventually("top to end", async || self.text().contains(" ended")).await;
        let text = self.text();
        assert_eq!((self.value("code").as_str(), self.value("after")), (code, self.value("modes")), "{text}");
        assert!(text.rsplit("\u{1b}[H").next().unwrap().contains("\u{1b}[?25h\u{1b}[?1049l"), "{text}");
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        let _ = self.script.kill();
        let _ = self.script.wait();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn top_opens_a_host_by_keys_and_follows_the_size_of_the_terminal() {
    let site = Desk::start().await;
    let mut top = Terminal::with_top(&site.url).await;
    for (keys, words) in [("\r", "> host-1"), ("\u{1b}[B", "> host-2"), ("\r", "host-2-dpu1")] {
        top.press(keys);
        top.shows(words).await;
    }
    site.json("host label host-2 pool=seen-live").await;
    top.shows("pool=seen-live").await;
    for (keys, words) in [("\u{1b}", "> host-2"), ("k", "> host-1"), ("\u{7f}", "Latest state changes")] {
        top.press(keys);
        top.shows(words).await;
    }
    assert_eq!(top.screen().lines().count(), 24);
    assert!(Command::new("stty").args(["-F", &top.value("tty"), "rows", "15"]).status().unwrap().success());
    eventually("the screen to shrink", async || top.screen().lines().count() == 15).await;
    top.press("q");
    top.is_restored_after_exit("0").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn top_restores_the_terminal_however_it_ends() {
    let site = Desk::start().await;
    for key in ["\u{1b}", "\u{3}"] {
        let mut top = Terminal::with_top(&site.url).await;
        top.press(key);
        top.is_restored_after_exit("0").await;
    }
    let top = Terminal::with_top(&site.url).await;
    assert!(Command::new("sh").args(["-c", &format!("kill {}", top.value("pid"))]).status().unwrap().success());
    top.is_restored_after_exit("0").await;
    let top = Terminal::with_top(&site.url).await;
    site.controller.stop().await;
    top.is_restored_after_exit("4").await;
}
