//! On drawn sites, the check of a request and the request agree, and no tenant gets a host that another is promised.
//!
//! The test has a model of its own, which tries every way to share the free hosts among the reservations.

use fastrand::Rng;
use serde_json::{Value, json};

use super::{Client, HOSTS, Market};
use crate::support::Database;

const RACKS: [&str; 3] = ["r1", "r2", "r3"];
const TENANTS: [&str; 2] = ["acme", "globex"];

struct Promise {
    tenant: &'static str,
    count: usize,
    /// It is empty for any rack.
    rack: &'static str,
}

/// The hosts of the type `gpu-8`, each with its rack and the tenant that rents it.
struct Model(Vec<(&'static str, Option<&'static str>)>);

impl Model {
    /// Returns how many more hosts each promise can get at best, the oldest first.
    fn covers(&self, promises: &[Promise]) -> Vec<usize> {
        let fits = |promise: &Promise, rack: &str| promise.rack.is_empty() || promise.rack == rack;
        let rented = |promise: &Promise| {
            self.0.iter().filter(|(rack, tenant)| *tenant == Some(promise.tenant) && fits(promise, rack)).count()
        };
        let mut ways = vec![vec![0; promises.len()]];
        for (rack, _) in self.0.iter().filter(|(_, tenant)| tenant.is_none()) {
            for way in ways.clone() {
                for (place, promise) in promises.iter().enumerate() {
                    if fits(promise, rack) && rented(promise) + way[place] < promise.count {
                        let mut more = way.clone();
                        more[place] += 1;
                        ways.push(more);
                    }
                }
            }
        }
        ways.into_iter().max().unwrap()
    }

    /// Returns false if the rack has no free host.
    fn rent(&mut self, tenant: &'static str, rack: &str) -> bool {
        let free = self.0.iter_mut().find(|(own, tenant)| *own == rack && tenant.is_none());
        free.map(|host| host.1 = Some(tenant)).is_some()
    }

    /// Returns true if no promise of another tenant can get fewer hosts than in an earlier state.
    fn spares_others(&self, before: &Self, promises: &[Promise], tenant: &str) -> bool {
        let changes = before.covers(promises).into_iter().zip(self.covers(promises));
        promises.iter().zip(changes).all(|(promise, (before, after))| promise.tenant == tenant || after >= before)
    }
}

fn draw_request(random: &mut Rng, number: usize) -> Value {
    let mut request = json!({ "name": format!("s{number}"), "type": "gpu-8", "count": random.usize(1..=2) });
    request["vpc"] = json!(if random.f64() < 0.3 { "tiny" } else { "blue" });
    match random.usize(0..6) {
        0 => request["same"] = json!("rack"),
        1 => request["same"] = json!(format!("rack={}", random.choice(RACKS).unwrap())),
        2 => {
            request["placement_group"] = json!(random.choice(["x", "y"]));
            request["placement_group_size"] = json!(random.usize(0..4));
        }
        3 if number > 0 => request["name"] = json!(format!("s{}", number - 1)),
        _ => {}
    }
    request
}

fn outcome((status, answer): &(u16, Value)) -> String {
    if *status < 300 { "accepted".to_owned() } else { format!("{} {}", answer["reason"], answer["field"]) }
}

/// Returns how many requests were accepted, and how many were refused.
async fn try_site(seed: u64) -> [usize; 2] {
    let random = &mut Rng::with_seed(seed);
    let Market { site, acme, globex, operator, .. } =
        Market::with(&Database::sqlite(), "calls_per_second = 10000").await;
    let clients: [&Client; 2] = [&acme, &globex];
    for (client, prefix) in clients.into_iter().zip(["10.64.1.0/30", "10.65.1.0/30"]) {
        client.must("POST vpcs", json!({ "name": "tiny", "prefixes": [prefix] })).await;
    }
    operator.must("PATCH tenants/acme", json!({ "quota": { "gpu-8": random.usize(2..7) } })).await;
    let mut model = Model(HOSTS.iter().filter(|(_, kind)| *kind == "gpu-8").map(|(rack, _)| (*rack, None)).collect());
    let mut promises = Vec::<Promise>::new();
    let mut counts = [0, 0];
    for number in 0..14 {
        let who = random.usize(0..2);
        let tenant = TENANTS[who];
        if random.f64() < 0.4 && promises.iter().all(|promise| promise.tenant != tenant) {
            let rack = random.choice(["", "", "r1", "r2"]).unwrap();
            let count = random.usize(1..5);
            let request = json!({ "name": tenant, "tenant": tenant, "type": "gpu-8", "count": count, "rack": rack });
            operator.must("POST reservations", request).await;
            promises.push(Promise { tenant, count, rack });
        }
        let request = draw_request(random, number);
        let checked = clients[who].call("POST request-checks", json!({ "servers": { "request": request } })).await;
        let known = clients[who].get("servers").await["servers"].as_array().unwrap().clone();
        let answer = clients[who].call("POST servers", request.clone()).await;
        let context = format!("seed {seed}, {tenant}, {request}: {}", answer.1);
        assert_eq!(outcome(&checked), outcome(&answer), "{context}");
        counts[usize::from(answer.0 >= 300)] += 1;

        let before = Model(model.0.clone());
        for server in answer.1["servers"].as_array().into_iter().flatten() {
            let is_new = known.iter().all(|other| other["id"] != server["id"]);
            assert!(!is_new || model.rent(tenant, server["rack"].as_str().unwrap()), "{context}");
        }
        assert!(model.spares_others(&before, &promises, tenant), "{context}");
        // A single server in any rack is refused only if every free host is needed.
        let is_plain = request["count"] == 1 && request["same"].is_null() && request["placement_group"].is_null();
        if is_plain && answer.1["reason"] == "no_capacity" {
            for rack in RACKS {
                let mut after = Model(model.0.clone());
                assert!(!after.rent(tenant, rack) || !after.spares_others(&model, &promises, tenant), "{context}");
            }
        }
    }
    site.daemon.stop().await;
    counts
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_check_and_the_request_agree_and_spare_the_reservations_of_others() {
    let first: u64 = std::env::var("PROPTEST_RNG_SEED").map_or(1, |seed| seed.parse().unwrap());
    let mut counts = Vec::new();
    for seed in first..first + 8 {
        counts.push(Box::pin(try_site(seed)).await);
    }
    assert!(counts.iter().all(|[accepted, refused]| *accepted > 0 && *refused > 0), "{counts:?}");
}
