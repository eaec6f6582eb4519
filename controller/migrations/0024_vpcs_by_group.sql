-- A changed security group finds its VPCs without reading all.
CREATE INDEX vpcs_by_security_group ON vpcs (security_group);
