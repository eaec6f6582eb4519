//! Who may see the page.

use std::fs;

use proto::site::{PageLoginRequest, site_client::SiteClient};
use reqwest::{Certificate, Client, Identity};
use tonic::Code;

use super::{PageReader, client};
use crate::support::{Guarded, Pair, config, eventually, refused};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_open_page_is_for_this_machine_and_only_for_reading() {
    let reader = PageReader::start(1).await;
    for (host, accept, status) in [
        ("localhost:8080", "text/html", 200),
        ("127.0.0.1", "text/html", 200),
        ("[::1]:1081", "text/event-stream", 200),
        ("rebound.example:1081", "text/html", 403),
        ("rebound.example:1081", "text/event-stream", 403),
        ("localhost.rebound.example", "text/html", 403),
        ("127.0.0.1.rebound.example", "text/html", 403),
    ] {
        let request = reader.client.get(format!("{}/hosts", reader.page)).header("host", host).header("accept", accept);
        let response = request.send().await.unwrap();
        assert_eq!(response.status(), status, "{host} {accept}");
        let policy = response.headers()["content-security-policy"].to_str().unwrap();
        assert!(policy.starts_with("default-src 'none'; script-src 'self'; style-src 'self';"), "{policy}");
    }
    assert_eq!(reader.client.post(format!("{}/hosts", reader.page)).send().await.unwrap().status(), 405);
    for (path, text) in [("healthz", "ok\n"), ("readyz", "ready\n")] {
        let response = reader.client.get(format!("{}/{path}", reader.metrics)).send().await.unwrap();
        assert_eq!(response.error_for_status().unwrap().text().await.unwrap(), text);
    }
    reader.desk.controller.stop().await;

    let dir = testbed::test_dir();
    let refusal = refused(config(dir.path(), "ui_listen = '0.0.0.0:0'")).await;
    assert!(refusal.starts_with("ui_listen: 0.0.0.0:0 is not an address of this machine alone"), "{refusal}");
}

fn browser(site: &Guarded, pair: Option<&Pair>) -> Client {
    let mut builder = client().tls_certs_only([Certificate::from_pem(site.ca.pem.as_bytes()).unwrap()]);
    if let Some((cert, key)) = pair {
        builder = builder.identity(Identity::from_pem(format!("{cert}{key}").as_bytes()).unwrap());
    }
    builder.build().unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn operators_get_in_by_certificate_or_login_until_revoked() {
    let dir = testbed::test_dir();
    let (ca, revoked) = (crate::support::Signer::new("site-ca"), dir.path().join("refused"));
    fs::write(&revoked, "").unwrap();
    let tls = crate::support::write_tls(dir.path(), &ca);
    let config = config(dir.path(), &format!("ui_listen = '127.0.0.1:0'\n{tls}[access]\nrefused = 'refused'"));
    let site = Guarded { ca, daemon: crate::support::start(dir.path(), config).await, _dir: dir };
    let (operator, tenant) = (site.ca.unit("operators"), site.ca.unit("tenants"));
    let log_in = async |pair| SiteClient::new(site.channel(Some(pair))).login_to_page(PageLoginRequest {}).await;
    assert_eq!(log_in(&tenant).await.unwrap_err().code(), Code::PermissionDenied);
    let login = log_in(&operator).await.unwrap().into_inner();
    let page = format!("https://{}", login.address.replace("127.0.0.1", "localhost"));
    let get = async |pair, path: &str, cookie: &str| {
        browser(&site, pair).get(format!("{page}/{path}")).header("cookie", cookie).send().await.unwrap()
    };

    let link = format!("login?token={}", login.token);
    let welcome = get(None, &link, "").await;
    assert_eq!((welcome.status().as_u16(), welcome.headers()["location"].to_str().unwrap()), (303, "/"));
    let (session, attributes) = welcome.headers()["set-cookie"].to_str().unwrap().split_once("; ").unwrap();
    assert_eq!(attributes, "Max-Age=43200; Path=/; Secure; HttpOnly; SameSite=Lax");
    let (machine, token_as_session) =
        (site.ca.machine(&crate::support::dpu(1, 0)), format!("__Host-site-session={}", login.token));
    for (pair, path, cookie, status, words) in [
        (Some(&operator), "hosts", "", 200, "host-1"),
        (Some(&operator), "certificates.json", "", 200, r#""setting":"tls.client_ca","subject":"site-ca""#),
        (None, "hosts.json", &format!("other=1; {session}"), 200, "host-1"),
        (None, "hosts", "", 403, "sitectl ui login"),
        (None, "hosts.json", &token_as_session, 403, "needs the certificate of an operator"),
        (None, &link, "", 403, "This link has been used"),
        (Some(&tenant), "hosts", "", 403, "sitectl ui login"),
        (Some(&tenant), "tenants", "", 403, "sitectl ui login"),
        (Some(&tenant), "wipes.json", "", 403, "needs the certificate of an operator"),
        (Some(&machine), "hosts", "", 403, "sitectl ui login"),
    ] {
        let response = get(pair, path, cookie).await;
        assert_eq!(response.status(), status, "{path} {cookie}");
        let text = response.text().await.unwrap();
        assert!(text.contains(words) && text.contains("host-1") == (words == "host-1"), "{path}: {text}");
    }

    let stream = browser(&site, None).get(format!("{page}/hosts")).header("cookie", session);
    let mut stream = stream.header("accept", "text/event-stream").send().await.unwrap();
    let mut receives =
        async |words: &str| String::from_utf8_lossy(&stream.chunk().await.unwrap().unwrap()).contains(words);
    eventually("the first update", async || receives("host-1").await).await;
    fs::write(&revoked, "OU=operators\n").unwrap();
    eventually("the open stream to be refused", async || receives("sitectl ui login").await).await;
    for (pair, cookie) in [(Some(&operator), ""), (None, session)] {
        assert_eq!(get(pair, "hosts", cookie).await.status(), 403);
    }
    site.daemon.stop().await;
}
