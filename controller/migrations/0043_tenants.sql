-- Tenants. Each that has something is added, without limits.
CREATE TABLE tenants (
    name TEXT NOT NULL PRIMARY KEY,
    quota TEXT NOT NULL,
    blocks TEXT NOT NULL,
    version TEXT NOT NULL,
    created_at BIGINT NOT NULL
);
INSERT INTO tenants (name, quota, blocks, version, created_at)
SELECT tenant, '{}', '', 'V1-T0', MIN(created_at) FROM (
    SELECT tenant, created_at FROM vpcs
    UNION ALL SELECT tenant, created_at FROM instances
    UNION ALL SELECT tenant, created_at FROM security_groups
    UNION ALL SELECT tenant, 0 FROM extension_services
    UNION ALL SELECT tenant, 0 FROM ib_partitions
) AS owned GROUP BY tenant;

-- Images and SSH keys by name. Those of the site have an empty tenant.
CREATE TABLE named_items (
    tenant TEXT NOT NULL,
    kind TEXT NOT NULL,
    name TEXT NOT NULL,
    content TEXT NOT NULL,
    PRIMARY KEY (tenant, kind, name)
);

-- The tenant that a token, or the author of a change, is bound to.
ALTER TABLE api_tokens ADD COLUMN tenant TEXT;
ALTER TABLE acts ADD COLUMN tenant TEXT NOT NULL DEFAULT '';
CREATE INDEX acts_by_tenant ON acts (tenant, at);
CREATE INDEX wipe_records_by_tenant ON wipe_records (tenant, number);

-- Instances that are gone, for their usage. Rows are never deleted.
CREATE TABLE ended_instances (
    created_at BIGINT NOT NULL,
    id TEXT NOT NULL,
    name TEXT NOT NULL,
    tenant TEXT NOT NULL,
    instance_type TEXT NOT NULL,
    gpus BIGINT NOT NULL,
    released_at BIGINT NOT NULL,
    PRIMARY KEY (created_at, id)
);
CREATE INDEX ended_instances_by_tenant ON ended_instances (tenant, created_at);
