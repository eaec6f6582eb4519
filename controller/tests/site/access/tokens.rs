//! API tokens: their roles, their end, and what is stored of them.

use std::{fs, path::Path, process::Command};

use proto::{
    forge::{self, forge_client::ForgeClient},
    site::{self, site_client::SiteClient},
};
use tonic::{Code, Request, Status, transport::Channel};

use super::revocation::end_of;
use crate::support::{Daemon, Database, Guarded, Pair, Signer, config, config_of, dpu, eventually, start, write_tls};

on_each_database! {
    tokens_and_their_last_use_outlast_a_restart_but_not_a_restore,
}

/// A site of two hosts with a page, whose clients need credentials. It has no issuer.
pub(super) async fn site_with(more: &str) -> Guarded {
    let (dir, ca) = (testbed::test_dir(), Signer::new("site-ca"));
    let settings = format!("ui_listen = '127.0.0.1:0'\n{}{more}", write_tls(dir.path(), &ca));
    Guarded { ca, daemon: start(dir.path(), config_of(dir.path(), 2, &settings)).await, _dir: dir }
}

pub(crate) fn authorized<T>(secret: &str, message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.metadata_mut().insert("authorization", format!("Bearer {secret}").parse().unwrap());
    request
}

fn wanted(name: &str, role: &str, valid_seconds: u64) -> site::CreateApiTokenRequest {
    site::CreateApiTokenRequest { name: name.into(), role: role.into(), valid_seconds, ..Default::default() }
}

fn operator(site: &Guarded) -> SiteClient<Channel> {
    SiteClient::new(site.channel(Some(&site.ca.unit("operators"))))
}

/// The secret of a new token.
pub(super) async fn create(site: &Guarded, name: &str, role: &str) -> String {
    operator(site).create_api_token(wanted(name, role, 0)).await.unwrap().into_inner().secret
}

async fn revoke(site: &Guarded, name: &str) -> Vec<String> {
    operator(site)
        .revoke_api_token(site::ApiTokenRef { name: name.into(), force: false })
        .await
        .unwrap()
        .into_inner()
        .names
}

fn code<T>(answer: Result<T, Status>) -> Code {
    answer.map_or_else(|status| status.code(), |_| Code::Ok)
}

async fn lists_hosts(channel: Channel, secret: &str) -> Code {
    code(SiteClient::new(channel).list_hosts(authorized(secret, site::ListHostsRequest::default())).await)
}

pub(crate) fn browser(site: &Guarded, pair: Option<&Pair>) -> reqwest::Client {
    testbed::install_crypto_provider();
    let ca = reqwest::Certificate::from_pem(site.ca.pem.as_bytes()).unwrap();
    let mut builder =
        reqwest::Client::builder().no_proxy().redirect(reqwest::redirect::Policy::none()).tls_certs_only([ca]);
    if let Some((cert, key)) = pair {
        builder = builder.identity(reqwest::Identity::from_pem(format!("{cert}{key}").as_bytes()).unwrap());
    }
    builder.build().unwrap()
}

fn https(address: &str) -> String {
    format!("https://{}", address.replace("127.0.0.1", "localhost"))
}

/// Logs in to the page with a token. Returns the page's URL and the cookie.
pub(super) async fn page_session(site: &Guarded, secret: &str) -> (String, String) {
    let mut client = SiteClient::new(site.channel(None));
    let login = client.login_to_page(authorized(secret, site::PageLoginRequest {})).await.unwrap().into_inner();
    let page = https(&login.address);
    let welcome = browser(site, None).get(format!("{page}/login?token={}", login.token)).send().await.unwrap();
    let cookie = welcome.headers()["set-cookie"].to_str().unwrap().split(';').next().unwrap().to_owned();
    (page, cookie)
}

/// Exit code, standard output and standard error of `sitectl` in a directory.
pub(crate) async fn sitectl(dir: &Path, variables: &[(&str, &str)], line: &str) -> (i32, String, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_sitectl"));
    command.env_remove("SITECTL_CONTROLLER");
    command.current_dir(dir).args(line.split(' ')).envs(variables.iter().copied());
    let done = tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap();
    (done.status.code().unwrap(), String::from_utf8(done.stdout).unwrap(), String::from_utf8(done.stderr).unwrap())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_token_has_its_role_and_its_name_is_audited() {
    let site = site_with("").await;
    let (mut client, mut forge) = (SiteClient::new(site.channel(None)), ForgeClient::new(site.channel(None)));
    let label =
        site::LabelHostRequest { host: "host-1".into(), set: [("a".into(), "b".into())].into(), remove: vec![] };
    for (role, may) in [
        ("operator", [true, true, true, true, true]),
        ("viewer", [false, true, true, true, true]),
        ("tenant", [false, false, true, false, false]),
        ("observer", [false, false, false, true, false]),
        ("service", [false, false, false, false, true]),
    ] {
        let actions = Vec::from_iter((role == "service").then(|| "dpf.*".to_owned()));
        let request = site::CreateApiTokenRequest { actions, ..wanted(&format!("{role}-1"), role, 0) };
        let secret = operator(&site).create_api_token(request).await.unwrap().into_inner().secret;
        let codes = [
            code(client.label_host(authorized(&secret, label.clone())).await),
            lists_hosts(site.channel(None), &secret).await,
            code(forge.find_instance_ids(authorized(&secret, forge::InstanceSearchFilter::default())).await),
            code(
                client.list_rack_reports(authorized(&secret, site::ListRackReportsRequest { rack: "r1".into() })).await,
            ),
            code(client.list_work(authorized(&secret, site::ListWorkRequest::default())).await),
        ];
        assert_eq!(codes, may.map(|may| if may { Code::Ok } else { Code::PermissionDenied }), "{role}");
    }
    let of_host = site::ListActsRequest { host: "host-1".into(), ..Default::default() };
    let events = operator(&site).list_acts(of_host).await.unwrap().into_inner().acts;
    assert_eq!((events[0].author.as_str(), events[0].call.as_str()), ("token:operator-1", "LabelHost"));

    let with_actions =
        |role, action: &str| site::CreateApiTokenRequest { actions: vec![action.into()], ..wanted("x", role, 0) };
    for (request, code, words) in [
        (wanted("viewer-1", "operator", 0), Code::AlreadyExists, "`viewer-1`"),
        (wanted("", "viewer", 0), Code::InvalidArgument, "name: "),
        (wanted("a/b", "viewer", 0), Code::InvalidArgument, "name: "),
        (wanted("x", "machine", 0), Code::InvalidArgument, "role: must be one of viewer, "),
        (wanted("x", "viewer", 366 * 86_400), Code::InvalidArgument, "365 days"),
        (wanted("x", "service", 0), Code::InvalidArgument, "actions: a service needs"),
        (with_actions("service", "dpf.registr"), Code::InvalidArgument, "did you mean `dpf.register`"),
        (with_actions("viewer", "dpf.*"), Code::InvalidArgument, "only for the role `service`"),
    ] {
        let refusal = operator(&site).create_api_token(request).await.unwrap_err();
        assert!(refusal.code() == code && refusal.message().contains(words), "{refusal}");
    }
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_token_decides_alone_except_for_machines() {
    let site = site_with("").await;
    let (strong, weak) = (create(&site, "strong", "operator").await, create(&site, "weak", "tenant").await);
    let (ada, machine) = (site.ca.unit("operators"), site.ca.machine(&dpu(1, 0)));
    for (pair, secret, expected) in [
        (None, "rackgate_0", Code::Unauthenticated),
        (None, "", Code::Unauthenticated),
        (Some(&ada), "rackgate_0", Code::Unauthenticated),
        (Some(&ada), weak.as_str(), Code::PermissionDenied),
        (Some(&machine), strong.as_str(), Code::PermissionDenied),
    ] {
        assert_eq!(lists_hosts(site.channel(pair), secret).await, expected);
    }
    let poll = forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&dpu(1, 0)).into()) };
    let mut agent = ForgeClient::new(site.channel(Some(&machine)));
    agent.get_managed_host_network_config(authorized("of.another.system", poll)).await.unwrap();
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_revocation_ends_calls_streams_logins_and_the_tokens_made_with_it() {
    let site = site_with("").await;
    let (parent, other) = (create(&site, "parent", "operator").await, create(&site, "other", "viewer").await);
    let mut client = SiteClient::new(site.channel(None));
    let longer = client.create_api_token(authorized(&parent, wanted("child", "operator", 31 * 86_400))).await;
    assert!(longer.unwrap_err().message().contains("would outlive"));
    let child =
        client.create_api_token(authorized(&parent, wanted("child", "operator", 0))).await.unwrap().into_inner();
    let last = client.create_api_token(authorized(&child.secret, wanted("grandchild", "viewer", 0))).await.unwrap();
    let last = last.into_inner().secret;
    let tokens = client
        .list_api_tokens(authorized(&last, site::ListApiTokensRequest::default()))
        .await
        .unwrap()
        .into_inner()
        .tokens;
    assert_eq!((tokens[0].name.as_str(), tokens[0].created_by.as_str()), ("child", "token:parent"));
    assert_eq!(tokens[0].expires_at, tokens[3].expires_at, "that of its parent");

    let hosts = client.watch_hosts(authorized(&parent, site::ListHostsRequest::default())).await.unwrap();
    let work = client.follow_work(authorized(&last, site::ListWorkRequest::default())).await.unwrap();
    let (page, cookie) = page_session(&site, &parent).await;
    let (browser, api) = (browser(&site, None), format!("{}/api/v1/hosts", https(&site.daemon.address)));
    let statuses = async || {
        let requests = [
            browser.get(format!("{page}/hosts")).header("cookie", &cookie),
            browser.get(&api).bearer_auth(&parent),
            // The page's cookie is no credential of the API, and its secret no token.
            browser.get(&api).header("cookie", &cookie),
            browser.get(&api).bearer_auth(cookie.split_once('=').unwrap().1),
        ];
        let mut statuses = Vec::new();
        for request in requests {
            statuses.push(request.send().await.unwrap().status().as_u16());
        }
        statuses
    };
    assert_eq!(statuses().await, [200, 200, 401, 401]);

    assert_eq!(revoke(&site, "parent").await, ["parent", "child", "grandchild"]);
    // The name does not revive the secret.
    create(&site, "parent", "operator").await;
    for secret in [&parent, &child.secret, &last] {
        assert_eq!(lists_hosts(site.channel(None), secret).await, Code::Unauthenticated);
    }
    assert_eq!(statuses().await, [403, 401, 401, 401]);
    let ends = [end_of(&mut hosts.into_inner()).await, end_of(&mut work.into_inner()).await];
    assert_eq!(ends, [Code::Unauthenticated; 2]);
    assert_eq!(lists_hosts(site.channel(None), &other).await, Code::Ok);
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_expired_token_is_refused_and_listed_and_frees_its_name() {
    let site = site_with("").await;
    let secret = operator(&site).create_api_token(wanted("brief", "viewer", 1)).await.unwrap().into_inner().secret;
    eventually("its expiry", async || lists_hosts(site.channel(None), &secret).await == Code::Unauthenticated).await;
    assert!(
        operator(&site).list_api_tokens(site::ListApiTokensRequest::default()).await.unwrap().get_ref().tokens[0]
            .expired
    );
    assert_eq!(lists_hosts(site.channel(None), &create(&site, "brief", "viewer").await).await, Code::Ok);
    site.daemon.stop().await;
}

async fn tokens_and_their_last_use_outlast_a_restart_but_not_a_restore(database: &Database) {
    let dir = testbed::test_dir();
    let settings = |new_site| controller::Config { database: database.url.clone(), new_site, ..config(dir.path(), "") };
    let listed = async |daemon: &Daemon| {
        daemon
            .operators()
            .await
            .list_api_tokens(site::ListApiTokensRequest::default())
            .await
            .unwrap()
            .into_inner()
            .tokens
    };
    let daemon = start(dir.path(), settings(true)).await;
    let secret = daemon.operators().await.create_api_token(wanted("a", "viewer", 0)).await.unwrap().into_inner().secret;
    assert_eq!(listed(&daemon).await[0].last_used_at, "");
    assert_eq!(lists_hosts(daemon.channel().await, &secret).await, Code::Ok);
    let before = listed(&daemon).await;
    assert_ne!(before[0].last_used_at, "");
    daemon.stop().await;

    let daemon = start(dir.path(), settings(false)).await;
    assert_eq!(listed(&daemon).await, before);
    assert_eq!(lists_hosts(daemon.channel().await, &secret).await, Code::Ok);
    daemon.stop().await;

    store::restore_external(&settings(false), None, "ada", "a drill").await.unwrap();
    let daemon = start(dir.path(), settings(false)).await;
    assert_eq!(lists_hosts(daemon.channel().await, &secret).await, Code::Unauthenticated);
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sitectl_manages_and_uses_tokens_and_a_backup_revives_none() {
    let dir = testbed::test_dir();
    let (path, daemon) = (dir.path(), start(dir.path(), config(dir.path(), "")).await);
    let url = daemon.url();
    let run = async |token: &str, line: &str| {
        sitectl(path, &[("SITECTL_CONTROLLER", url.as_str()), ("SITECTL_TOKEN", token)], line).await
    };
    let (_, printed, said) = run("", "token create inventory --role viewer --for 90d").await;
    let secret = printed.trim();
    assert!(secret.starts_with("rackgate_") && said.contains("not shown again"), "{said}");
    fs::write(path.join("token"), &printed).unwrap();
    fs::write(path.join("empty"), "\n").unwrap();
    for (token, line, code, words) in [
        ("", "token list", 0, "never"),
        (secret, "host list", 0, "host-1"),
        ("wrong", "host list --token-file token", 0, "host-1"),
        ("", "token list", 0, " ago"),
        // The site needs no certificates.
        (
            secret,
            "host label host-1 a=b",
            1,
            "a viewer may not call /site.Site/LabelHost: it only reads, so ask an operator\n",
        ),
        ("wrong", "host list", 1, "the token is not valid"),
        ("", "host list --token-file empty", 2, "must hold a token"),
        ("", "host list --token-file missing", 2, "cannot read the file of --token-file"),
        (secret, "--help", 0, "SITECTL_TOKEN"),
        ("", "backup saved --config config.toml", 0, ""),
        ("", "token revoke inventory", 0, "token inventory is revoked"),
        ("", "token revoke inventory", 3, "there is no token"),
        (secret, "host list", 1, "the token is not valid"),
        ("", "events", 0, "created API token inventory with the role viewer"),
    ] {
        let (exit, out, error) = run(token, line).await;
        let text = [out, error].concat();
        assert!(exit == code && text.contains(words) && !text.contains(secret), "{line}: {exit} {text}");
    }
    daemon.stop().await;
    let saved = String::from_utf8_lossy(&fs::read(path.join("saved/site.db")).unwrap()).into_owned();
    assert!(saved.contains(&store::TokenSecret::sent(secret).hash()) && !saved.contains(secret));

    assert_eq!(run("", "restore saved --config config.toml").await.0, 0);
    let daemon = start(path, config(path, "")).await;
    assert_eq!(lists_hosts(daemon.channel().await, secret).await, Code::Unauthenticated);
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_tokens_of_an_older_copy_wait_for_an_operator_with_a_certificate() {
    let restarted = async |site: Guarded, progress: &str| {
        let Guarded { ca, daemon, _dir: dir } = site;
        daemon.stop().await;
        fs::write(dir.path().join("site.db.progress"), progress).unwrap();
        let mut settings = config_of(dir.path(), 2, write_tls(dir.path(), &ca));
        settings.tenants.max_tokens = 2;
        Guarded { ca, daemon: start(dir.path(), settings).await, _dir: dir }
    };
    let naming = |name: &str| site::ConfirmApiTokensRequest { names: vec![name.into()], all: false };
    let site = site_with("").await;
    let kept = create(&site, "kept", "operator").await;
    let leaked = create(&site, "leaked", "operator").await;
    let tenant = proto::tenants::CreateTenantRequest { name: "globex".into(), ..Default::default() };
    operator(&site).create_tenant(tenant).await.unwrap();
    let of_tenant = site::CreateApiTokenRequest { tenant: "globex".into(), ..wanted("globex", "tenant", 0) };
    operator(&site).create_api_token(of_tenant).await.unwrap();

    let site = restarted(site, &i64::MAX.to_string()).await;
    assert_eq!(lists_hosts(site.channel(None), &kept).await, Code::Unauthenticated);
    assert_eq!(code(operator(&site).confirm_api_tokens(naming("other")).await), Code::NotFound);
    operator(&site).confirm_api_tokens(naming("kept")).await.unwrap();
    let by_token = SiteClient::new(site.channel(None)).confirm_api_tokens(authorized(&kept, naming("leaked"))).await;
    assert_eq!(code(by_token), Code::PermissionDenied);
    operator(&site).resume_site(site::ResumeSiteRequest { force: true, dry_run: false }).await.unwrap();

    let site = restarted(site, "").await;
    assert_eq!(lists_hosts(site.channel(None), &kept).await, Code::Ok);
    assert_eq!(lists_hosts(site.channel(None), &leaked).await, Code::Unauthenticated);

    // Only its tenant knows whether it has revoked a token.
    let all = site::ConfirmApiTokensRequest { names: Vec::new(), all: true };
    assert_eq!(operator(&site).confirm_api_tokens(all).await.unwrap().get_ref().names, ["leaked"]);
    assert_eq!(operator(&site).confirm_api_tokens(naming("globex")).await.unwrap().get_ref().names, ["globex"]);
    site.daemon.stop().await;
}
