-- Hosts that a tenant is promised by their number. `usage_id` and `usage_start` are those of its open usage record.
CREATE TABLE reservations (
    name TEXT NOT NULL PRIMARY KEY,
    tenant TEXT NOT NULL,
    instance_type TEXT NOT NULL,
    hosts BIGINT NOT NULL,
    secured BIGINT NOT NULL,
    rack TEXT,
    ends_at BIGINT,
    created_at BIGINT NOT NULL,
    usage_id TEXT NOT NULL,
    usage_start BIGINT NOT NULL
);

-- A row with `reserved_hosts` is the usage of a reservation, and not of an instance.
ALTER TABLE ended_instances ADD COLUMN reserved_hosts BIGINT NOT NULL DEFAULT 0;
ALTER TABLE ended_instances ADD COLUMN first_ready_at BIGINT;
