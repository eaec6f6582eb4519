//! What is sold, and what can be.

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use app::ops::{OpError, Operations};
use prometheus_client::{
    metrics::{family::Family, gauge::Gauge},
    registry::Registry,
};
use proto::tenants::{InstanceType, ListTenantsRequest, Tenant};

use crate::{api::viewer, priority::run_apart};

/// How long a scrape waits for a count. A large site's takes longer, and is in the next scrape.
const PATIENCE: Duration = Duration::from_millis(500);

/// The last count of a site.
pub(crate) struct Capacity {
    ops: Operations,
    last: Arc<Mutex<(Vec<InstanceType>, Vec<Tenant>)>>,
}

impl Capacity {
    pub(crate) fn of(ops: Operations) -> Self {
        Self { ops, last: Arc::default() }
    }

    pub(super) async fn register(&self, registry: &mut Registry) {
        let (ops, last) = (self.ops.clone(), Arc::clone(&self.last));
        let counting = tokio::spawn(run_apart(Box::pin(async move {
            let types = ops.instance_types_detailed(&viewer(), "").await?;
            let tenants = ops.tenants_detailed(&viewer(), &ListTenantsRequest::default()).await?.tenants;
            *last.lock().unwrap_or_else(PoisonError::into_inner) = (types, tenants);
            Ok::<_, OpError>(())
        })));
        tokio::time::timeout(PATIENCE, counting).await.ok();
        let (types, tenants) = &*self.last.lock().unwrap_or_else(PoisonError::into_inner);
        let [free, together, hosts, quota, gpus] = [(); 5].map(|()| Family::<Vec<(&str, String)>, Gauge>::default());
        let set = |family: &Family<_, Gauge>, labels: &[(&'static str, &String)], value: u32| {
            let labels = labels.iter().map(|(name, value)| (*name, (*value).clone())).collect();
            family.get_or_create_owned(&labels).set(value.into());
        };
        for one in types {
            set(&free, &[("type", &one.name)], one.free);
            set(&together, &[("type", &one.name)], one.largest_in_rack);
        }
        for tenant in tenants {
            set(&gpus, &[("tenant", &tenant.name)], tenant.gpus);
            for (family, counts) in [(&hosts, &tenant.hosts), (&quota, &tenant.quota)] {
                counts
                    .iter()
                    .for_each(|(name, count)| set(family, &[("tenant", &tenant.name), ("type", name)], *count));
            }
        }
        registry.register("hosts_free", "Hosts that a tenant can get now, by type", free);
        registry.register("hosts_free_in_one_rack", "The most of those in one rack", together);
        registry.register("tenant_hosts", "Hosts that a tenant has, by type", hosts);
        registry.register("tenant_quota", "Hosts that a tenant may have, by type", quota);
        registry.register("tenant_gpus", "GPUs in a tenant's hosts", gpus);
    }
}
