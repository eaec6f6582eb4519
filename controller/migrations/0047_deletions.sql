-- VPCs, by id, and security groups, by name, whose deletion was accepted while a DPU could still use them.
CREATE TABLE deletions (
    name TEXT NOT NULL,
    kind TEXT NOT NULL,
    PRIMARY KEY (name, kind)
);
