-- Tenants' InfiniBand partitions. A deleted one stays until no port has its key.
CREATE TABLE ib_partitions (
    id TEXT NOT NULL PRIMARY KEY,
    tenant TEXT NOT NULL,
    pkey TEXT NOT NULL UNIQUE,
    metadata TEXT NOT NULL,
    version TEXT NOT NULL,
    terminating BIGINT NOT NULL
);

-- The host that has each port GUID.
CREATE TABLE ib_guids (
    guid TEXT NOT NULL PRIMARY KEY,
    host_id TEXT NOT NULL
);
CREATE INDEX ib_guids_by_host ON ib_guids (host_id);
