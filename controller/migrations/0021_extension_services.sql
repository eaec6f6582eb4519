-- Pods that tenants can have on their DPUs. A version never changes.
CREATE TABLE extension_services (
    name TEXT NOT NULL,
    version TEXT NOT NULL,
    id TEXT NOT NULL,
    tenant TEXT NOT NULL,
    data TEXT NOT NULL,
    PRIMARY KEY (name, version)
);
CREATE INDEX extension_services_by_id ON extension_services (id);

-- Copies of those that an instance has, as JSON; NULL if it never had any.
ALTER TABLE instances ADD COLUMN extension_services TEXT;
