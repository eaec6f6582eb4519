//! The HTTP API with clients that others wrote, and that know nothing but its OpenAPI document.
#![allow(clippy::unwrap_used, reason = "helpers of tests, which end by panicking")]

use std::{
    path::{Path, PathBuf},
    process::Command,
};

use serde_json::Value;
use testbed::{
    Binaries, Process,
    real::{Lab, Part, api_client_program, require},
    until,
};

const NODE: &str = "site";
const URL: &str = "http://127.0.0.1:1079";
const START_SECS: f64 = 150.0;

/// A development site in a network namespace of its own: no address in a generated request leads anywhere else.
struct IsolatedSite {
    process: Process,
    lab: Lab,
}

impl IsolatedSite {
    async fn start() -> Self {
        require(&[Part::Namespaces, Part::ApiClients]);
        let lab = Lab::new(&[NODE]);
        let mut command = lab.command(NODE, Binaries::ready(false).unwrap().path("site-controller"));
        command.args(["dev", "--hosts", "8"]).env("TMPDIR", lab.subdirectory("tmp"));
        let mut process = lab.start(NODE, "dev", command);
        let has_started = async || Ok((process.log().contains("README.txt") || !process.is_running()).then_some(()));
        until("the development site", START_SECS, has_started).await.unwrap();
        assert!(process.is_running(), "{}", process.log());
        Self { process, lab }
    }

    /// A program of the clients' virtual environment, beside the site.
    fn client(&self, program: &str) -> Command {
        let mut command = self.lab.command(NODE, api_client_program(program));
        command.current_dir(self.lab.path()).env("NO_PROXY", "*").env("no_proxy", "*");
        command
    }

    fn get(&self, path: &str) -> Value {
        let url = format!("{URL}/api/v1/{path}");
        serde_json::from_str(&self.lab.run(NODE, "curl", ["-sS", "--fail", "--noproxy", "*", &url])).unwrap()
    }

    /// Gives a tenant things with the name that `schemathesis.toml` puts into paths.
    fn furnish(&self, token: &str) {
        let authorization = format!("Authorization: Bearer {token}");
        for (method, path, body) in [
            ("POST", "vpcs", r#"{"name": "blue"}"#),
            ("PUT", "security-groups/blue", "{}"),
            ("POST", "public-addresses", r#"{"name": "blue"}"#),
            ("POST", "servers", r#"{"name": "blue", "type": "gpu-8", "security_group": "blue", "protected": true}"#),
        ] {
            let url = format!("{URL}/api/v1/{path}");
            self.lab.run(
                NODE,
                "curl",
                ["-sS", "--fail", "--noproxy", "*", "-H", &authorization, "-X", method, "--json", body, &url],
            );
        }
    }

    /// Creates the tenant globex, and returns a token that is bound to it.
    fn tenant_token(&self) -> String {
        let post = |path: &str, body: &str| {
            let url = format!("{URL}/api/v1/{path}");
            self.lab.run(NODE, "curl", ["-sS", "--fail", "--noproxy", "*", "--json", body, &url])
        };
        post(
            "tenants",
            r#"{"name": "globex", "quota": {"gpu-8": 2}, "public_address_quota": 2, "blocks": ["10.22.0.0/20"]}"#,
        );
        let token: Value =
            serde_json::from_str(&post("tokens", r#"{"name": "globex", "role": "tenant", "tenant": "globex"}"#))
                .unwrap();
        token["secret"].as_str().unwrap().to_owned()
    }
}

fn beside(file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/api_clients").join(file)
}

/// The output of a command that has to succeed.
fn must(command: &mut Command) -> String {
    let output = command.output().unwrap();
    let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(output.status.success(), "{printed}");
    printed
}

#[tokio::test]
#[ignore = "needs root, iproute2 and openapi-python-client"]
async fn needs_api_clients_a_generated_client_allocates_and_releases() {
    let site = IsolatedSite::start().await;
    let mut generate = site.client("openapi-python-client");
    generate.args(["generate", "--url", &format!("{URL}/api/v1/openapi.json"), "--meta", "none"]);
    must(generate.args(["--output-path", "rackgate", "--fail-on-warning", "--config"]).arg(beside("generator.yaml")));
    let printed = must(site.client("python").arg(beside("allocate.py")).arg(URL).env("PYTHONPATH", site.lab.path()));

    // The audit events show that the site has done it.
    let (host, instance) = printed.trim().split_once(' ').unwrap();
    let events = site.get(&format!("audit-events?host={host}&author=generated-client"));
    let calls: Vec<_> = events["acts"].as_array().unwrap().iter().map(|event| &event["call"]).collect();
    assert_eq!(calls, ["ReleaseInstance", "AllocateInstance"], "{events}");
    assert!(!site.get("instances").to_string().contains(instance));

    let mut as_tenant = site.client("python");
    as_tenant.arg(beside("servers.py")).arg(URL).env("PYTHONPATH", site.lab.path()).env("TOKEN", site.tenant_token());
    let placed = must(&mut as_tenant);
    assert!(["r1", "r2"].iter().any(|rack| placed == format!("train-1 {rack}\ntrain-2 {rack}\n")), "{placed}");
    assert_eq!(site.get("usage?tenant=globex")["records"].as_array().unwrap().len(), 2);
}

#[tokio::test]
#[ignore = "needs root, iproute2 and schemathesis"]
async fn needs_api_clients_schemathesis_finds_no_server_error_and_no_response_outside_the_schema() {
    let mut site = IsolatedSite::start().await;
    let (token, acme) = (site.tenant_token(), site.get("vpcs?tenant=acme"));
    site.furnish(&token);
    schemathesis(&site, &["--header", &format!("Authorization: Bearer {token}")]);
    assert_eq!(site.get("vpcs?tenant=acme"), acme);
    assert_eq!(site.get("hosts/host-1")["summary"]["state"], "Assigned/Ready");
    schemathesis(&site, &[]);
    assert!(site.process.is_running(), "{}", site.process.log());
}

fn schemathesis(site: &IsolatedSite, options: &[&str]) {
    let mut run = site.client("schemathesis");
    run.arg("--config-file").arg(beside("schemathesis.toml")).args(["run", &format!("{URL}/api/v1/openapi.json")]);
    // Paths name resources that exist, so that requests get beyond 404.
    let host = site.get("hosts/host-1")["summary"].clone();
    run.env("MACHINE", host["machine_id"].as_str().unwrap()).env("INSTANCE", host["instance_id"].as_str().unwrap());
    let (document, mut tested) = (site.get("openapi.json"), 0);
    for operation in document["paths"].as_object().unwrap().values().flat_map(|path| path.as_object().unwrap().values())
    {
        // It would wait for the end of a stream.
        if operation["responses"]["200"]["content"]["text/event-stream"].is_object() {
            run.args(["--exclude-operation-id", operation["operationId"].as_str().unwrap()]);
        } else {
            tested += 1;
        }
    }
    let printed = must(run.args(options));
    assert!(tested > 80 && printed.contains(&format!("Tested: {tested}\n")), "{printed}");
}
