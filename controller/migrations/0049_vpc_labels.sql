-- The labels that tenants give their VPCs.
CREATE TABLE vpc_labels (
    vpc_id TEXT NOT NULL,
    label TEXT NOT NULL,
    value TEXT NOT NULL,
    PRIMARY KEY (vpc_id, label)
);
