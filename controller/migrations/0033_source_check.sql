-- Whether hosts of a VPC may send only from its prefixes. VPCs that exist keep sending from any address.
ALTER TABLE vpcs ADD COLUMN source_check BIGINT NOT NULL DEFAULT 0;
