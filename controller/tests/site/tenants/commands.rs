//! `sitectl instance` with a tenant's token, and the stored profile.

use std::fs;

use super::Market;
use crate::access::tokens::sitectl;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_manages_several_instances_by_their_names() {
    let market = Market::start().await;
    for (line, code, words) in [
        ("instance types", 0, "gpu-8"),
        ("instance create train --count 2 --host any --vpc blue", 1, "type: is missing"),
        ("instance create train --count 2 --type gpu-8 --same rack --vpc blue", 0, "INSTANCE"),
        ("instance list train -o name", 0, "train-1\ntrain-2"),
        ("instance update train-2 --label job=7 --protected", 0, "against deletion"),
        ("instance delete train-2", 1, "instance update train-2 --protected false"),
        ("instance show train-2 --details", 0, "job=7"),
        ("instance list -l job=8", 0, "no instances"),
        ("instance reboot train --all --reinstall", 2, "cannot be used with"),
        ("instance delete train", 3, "add --all for the 2"),
        ("instance delete train --all", 1, "train-2 is protected"),
        ("instance update train-2 --protected false", 0, "train-2"),
        ("instance delete train --all", 0, "train-1 is being deleted\ntrain-2 is being deleted"),
    ] {
        let (ended, said) = market.sitectl(&market.acme, line).await;
        assert!(ended == code && said.contains(words), "{line}: {said}");
    }
    market.site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_tenant_may_leave_out_the_role_of_a_token() {
    let market = Market::with(&crate::support::Database::sqlite(), "max_tokens = 9").await;
    let token = market.operator.must("POST tokens", serde_json::json!({ "name": "ada", "role": "operator" })).await;
    let operator = super::Client { token: token["secret"].as_str().unwrap().into(), ..market.acme.clone() };
    for (client, code, words) in [(&market.acme, 0, "is valid until"), (&operator, 2, "give --role")] {
        let (ended, said) = market.sitectl(client, "token create second --for 1h").await;
        assert!(ended == code && said.contains(words), "{said}");
    }
    market.site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_profile_gives_way_to_options_and_lends_its_credentials_to_no_other_address() {
    let market = Market::start().await;
    let home = market.site._dir.path();
    let url = &market.acme.url;
    fs::create_dir(home.join("sitectl")).unwrap();
    fs::write(home.join("sitectl/token"), &market.acme.token).unwrap();
    let profile = format!("site: oslo\ncontroller: {url}\nca: ../ca.pem\ntoken_file: token\n");
    fs::write(home.join("sitectl/default.yaml"), profile).unwrap();
    let run = async |chosen: &str, token: &str, line: &str| {
        let variables =
            [("XDG_CONFIG_HOME", home.to_str().unwrap()), ("SITECTL_PROFILE", chosen), ("SITECTL_TOKEN", token)];
        sitectl(home, &variables, line).await
    };

    let (_, tenants, said) = run("", "", "tenant list -o name").await;
    assert!(tenants == "acme\n" && said.contains(&format!("using site oslo at {url}")), "{tenants}{said}");
    assert_eq!(
        run("default", &market.globex.token, "tenant list -o name").await,
        (0, "globex\n".into(), String::new())
    );
    let (code, _, said) = run("default", "", &format!("tenant list --controller {url} --ca ca.pem")).await;
    assert!(code == 1 && said.contains("--token-file"), "{said}");
    let (code, _, said) = run("bergen", "", "tenant list").await;
    assert!(code == 2 && said.contains("bergen.yaml"), "{said}");
    market.site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_view_has_all_of_an_instance_and_tells_the_installed_system_from_the_stored_one() {
    use serde_json::json;
    let market = Market::start().await;
    let acme = &market.acme;
    for (name, digits) in [("old", "ab"), ("new", "cd")] {
        let image = json!({ "url": "https://acme.example/os", "sha256": digits.repeat(32) });
        acme.must(&format!("PUT images/{name}"), image).await;
    }
    acme.must("PUT security-groups/fw", json!({})).await;
    acme.must("POST servers", json!({ "name": "web", "type": "cpu", "image": "old", "labels": { "job": "7" } })).await;
    let assert_shown = async |lines: &[&str]| {
        let said = market.sitectl(acme, "instance show web").await.1;
        let shown = Vec::from_iter(said.lines().map(|line| Vec::from_iter(line.split_whitespace()).join(" ")));
        assert!(lines.iter().all(|line| shown.iter().any(|own| own.starts_with(line))), "{said}");
    };
    assert_shown(&["vpc blue", "rack r3", "labels job=7", "image old", "security group none"]).await;

    acme.must("PUT vpcs/blue/security-group", json!({ "group": "fw" })).await;
    let changed = acme.must("PATCH servers/web", json!({ "next_system": { "image": "new" } })).await;
    assert_eq!([&changed["image"], &changed["installed"]["image"]], ["new", "old"]);
    assert_shown(&["security group fw, which is that of its VPC", "image new", "still installed image: old"]).await;
    let restored = acme.must("PATCH servers/web", json!({ "next_system": { "image": "old" } })).await;
    assert!(restored["installed"].is_null(), "{restored}");

    let listed = market.sitectl(acme, "instance list").await.1;
    assert!(!listed.contains("HOST") && listed.contains("job=7") && listed.contains("r3"), "{listed}");
    acme.must("DELETE servers/web", serde_json::Value::Null).await;
    acme.must("POST ib-partitions", json!({ "config": { "name": "fast" } })).await;
    assert_eq!(acme.get("ib-partitions").await["partitions"][0]["metadata"]["name"], "fast");
    market.site.daemon.stop().await;
}
