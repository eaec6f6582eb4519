-- The DHCP leases of BMCs and DPUs, so that their addresses stay theirs if the DHCP server loses its own file.
CREATE TABLE management_leases (
    address TEXT NOT NULL PRIMARY KEY,
    mac TEXT NOT NULL,
    -- What the client's vendor class says it is.
    kind TEXT NOT NULL,
    renewed_at BIGINT NOT NULL,
    expires_at BIGINT NOT NULL
);
