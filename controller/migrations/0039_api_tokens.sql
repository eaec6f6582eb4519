-- API tokens of people and scripts. A revoked one is deleted.
CREATE TABLE api_tokens (
    name TEXT NOT NULL PRIMARY KEY,
    -- SHA-256, in hexadecimal.
    hash TEXT NOT NULL UNIQUE,
    role TEXT NOT NULL,
    -- For a service: the patterns of its actions, with blanks between them.
    actions TEXT NOT NULL,
    created_by TEXT NOT NULL,
    -- The hash of the token that it was created with, if any.
    parent TEXT,
    created_at BIGINT NOT NULL,
    expires_at BIGINT NOT NULL,
    last_used_at BIGINT
);
