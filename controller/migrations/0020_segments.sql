-- Segments that were added to a VPC have a name. A deleted one stays until no DPU lets its addresses through.
ALTER TABLE vpc_prefixes ADD COLUMN name TEXT;
ALTER TABLE vpc_prefixes ADD COLUMN deleted BIGINT NOT NULL DEFAULT 0;

-- One of the site file's; NULL for its default.
ALTER TABLE vpcs ADD COLUMN routing_profile TEXT;
