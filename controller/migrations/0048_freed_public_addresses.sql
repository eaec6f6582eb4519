-- The public addresses that tenants have given back, and that nobody has taken since. They are given out last.
CREATE TABLE freed_public_addresses (
    address TEXT NOT NULL PRIMARY KEY,
    freed_at BIGINT NOT NULL
);
