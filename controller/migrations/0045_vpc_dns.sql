-- The name servers and the domain of each VPC that has its own.
CREATE TABLE vpc_dns (
    vpc_id TEXT NOT NULL PRIMARY KEY,
    nameservers TEXT NOT NULL,
    domain TEXT
);

-- The routing profile of a tenant's new routed VPCs.
ALTER TABLE tenants ADD COLUMN routing_profile TEXT;
