//! Sign-in with the tokens of a real OIDC issuer.

use data_encoding::BASE64URL_NOPAD;
use serde_json::{Value, json};
use testbed::real::{Part, require};

use super::{Client, Market, each};
use crate::support::{Database, OidcIssuer, eventually};

const AUDIENCE: &str = "urn:rackgate";

impl OidcIssuer {
    /// A client like another, but with a token of this issuer.
    async fn sign_in(&self, like: &Client, name: &str, audience: &str) -> Client {
        let request = like.http.post(format!("http://{}/token", self.address)).basic_auth(name, Some(name));
        let request = request.header("content-type", "application/x-www-form-urlencoded");
        let response = request.body(format!("grant_type=client_credentials&resource={audience}")).send().await.unwrap();
        let answer: Value = serde_json::from_str(&response.text().await.unwrap()).unwrap();
        Client { token: answer["access_token"].as_str().unwrap().to_owned(), ..like.clone() }
    }
}

async fn status(client: &Client) -> u16 {
    client.call("GET caller", Value::Null).await.0
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Node.js and oidc-provider"]
async fn needs_oidc_claims_give_role_and_tenant_through_an_outage_and_new_keys() {
    require(&[Part::Oidc]);
    let address = testbed::reserved_address().unwrap();
    let mut issuer = OidcIssuer::start(address, "rsa", None).await;
    let settings = format!(
        "[oidc]\nissuer = 'http://{address}'\naudience = '{AUDIENCE}'\noperators = ['site-operators']\ntenants = ['customers']"
    );
    let market = Market::with(&Database::sqlite(), &settings).await;
    let Market { acme, operator, .. } = &market;
    let (ada, bob) = (issuer.sign_in(acme, "ada", AUDIENCE).await, issuer.sign_in(acme, "bob", AUDIENCE).await);
    assert_eq!(each(&ada.get("vpcs").await["vpcs"], "tenant_organization_id"), "acme globex");
    assert_eq!(each(&bob.get("vpcs").await["vpcs"], "tenant_organization_id"), "acme");
    assert_eq!(bob.refusal("GET hosts", Value::Null).await, "403 forbidden");
    assert_eq!(market.sitectl(&bob, "server create web --type cpu").await.0, 0);
    assert_eq!(each(&operator.get("audit-events?author=oidc:bob").await["acts"], "call"), "CreateServers");
    assert_eq!(status(&issuer.sign_in(acme, "eve", AUDIENCE).await).await, 403);
    assert_eq!(status(&issuer.sign_in(acme, "ada", "urn:other").await).await, 401);

    // An operator's claims under a tenant's signature, without one, and with the algorithm of a shared secret.
    let ([header, claims, _], signature) =
        (<[&str; 3]>::try_from(Vec::from_iter(ada.token.split('.'))).unwrap(), bob.token.rsplit('.').next().unwrap());
    let with = |algorithm: &str| {
        let mut header: Value = serde_json::from_slice(&BASE64URL_NOPAD.decode(header.as_bytes()).unwrap()).unwrap();
        header["alg"] = json!(algorithm);
        BASE64URL_NOPAD.encode(header.to_string().as_bytes())
    };
    for (header, signature) in [(header.to_owned(), signature), (with("none"), ""), (with("HS256"), signature)] {
        assert_eq!(status(&Client { token: format!("{header}.{claims}.{signature}"), ..acme.clone() }).await, 401);
    }

    // A token of another issuer has the keys read again, which fails.
    let stranger =
        OidcIssuer::start(testbed::reserved_address().unwrap(), "ec", None).await.sign_in(acme, "ada", AUDIENCE).await;
    issuer.process.kill();
    eventually("the driver to fail", async || {
        assert_eq!(status(&stranger).await, 401);
        operator.get("drivers").await.to_string().contains("keys cannot be read")
    })
    .await;
    assert_eq!([status(&bob).await, status(acme).await, status(operator).await], [200; 3]);

    let renewed = OidcIssuer::start(address, "ec", None).await;
    let bob_again = renewed.sign_in(acme, "bob", AUDIENCE).await;
    eventually("the new key to be read", async || status(&bob_again).await == 200).await;
    assert_eq!(status(&bob).await, 401);
    market.site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_site_starts_while_its_issuer_is_away() {
    let address = testbed::reserved_address().unwrap();
    let settings = format!("[oidc]\nissuer = 'http://{address}'\naudience = 'site'\nviewers = ['all']");
    let Market { site, acme, operator, .. } = Market::with(&Database::sqlite(), &settings).await;
    let token = format!("{}.e30.AAAA", BASE64URL_NOPAD.encode(br#"{"alg":"RS256","kid":"1"}"#));
    assert_eq!(
        [status(&Client { token, ..acme.clone() }).await, status(&acme).await, status(&operator).await],
        [503, 200, 200]
    );
    site.daemon.stop().await;
}
