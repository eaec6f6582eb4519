-- `hosts.quarantine` keeps only an operator's quarantine. The controller's own is derived: it holds for a host with DPUs on
-- the admin network whose finding `interlock.tenant_system` is not false.

-- A host whose disks are wiped has booted the site's image since its tenant, even if no rule has restarted it. Such a host
-- has been in service without a quarantine, and stays so.
UPDATE findings SET value = 'false'
WHERE name = 'interlock.tenant_system' AND value = 'true'
    AND machine_id IN (SELECT id FROM hosts WHERE use_admin_network = 1 AND quarantine IS NULL)
    AND machine_id NOT IN (SELECT machine_id FROM findings WHERE name = 'host.cleaning_due' AND value <> 'false')
    AND machine_id NOT IN (SELECT host_id FROM instances WHERE deletion_requested_at IS NOT NULL)
    AND machine_id NOT IN (
        SELECT host_id FROM instances JOIN findings AS tenancies ON tenancies.machine_id = host_id
        WHERE tenancies.name = 'interlock.tenancy' AND tenancies.at >= instances.created_at
    );

-- The DPUs of a host that is quarantined from now on get another configuration, so its version rises. A version is `V`, a
-- number, `-T`, and 16 digits of microseconds.
UPDATE hosts
SET network_version = 'V'
    || CAST(CAST(SUBSTR(network_version, 2, LENGTH(network_version) - 19) AS BIGINT) + 1 AS TEXT)
    || SUBSTR(network_version, LENGTH(network_version) - 17)
WHERE network_version LIKE 'V%-T________________' AND quarantine IS NULL
    AND use_admin_network = 1
    AND id IN (SELECT host_id FROM dpus)
    AND id IN (SELECT machine_id FROM findings WHERE name = 'interlock.tenant_system' AND value <> 'false');

-- The controller's own quarantine was stored with this reason. Where it would not be derived, an operator may have typed
-- these words, so it stays as an operator's.
UPDATE hosts SET quarantine = NULL
WHERE quarantine = '{"reason":"a tenant''s system may run on the admin network; this ends with the host''s restart"}'
    AND use_admin_network = 1
    AND id IN (SELECT machine_id FROM findings WHERE name = 'interlock.tenant_system' AND value <> 'false');
