ALTER TABLE tenants ADD COLUMN public_address_quota BIGINT NOT NULL DEFAULT 0;

-- The public addresses that tenants have taken.
CREATE TABLE public_addresses (
    address TEXT NOT NULL PRIMARY KEY,
    tenant TEXT NOT NULL,
    name TEXT NOT NULL,
    instance_id TEXT,
    created_at BIGINT NOT NULL
);
CREATE UNIQUE INDEX public_addresses_by_name ON public_addresses (tenant, name);
CREATE INDEX public_addresses_by_instance ON public_addresses (instance_id);

-- DPUs that have yet to confirm the end of a public address. A row outlives the address, the tenant and the DPU.
CREATE TABLE former_routes (
    dpu_id TEXT NOT NULL,
    address TEXT NOT NULL,
    tenant TEXT NOT NULL,
    PRIMARY KEY (dpu_id, address)
);
