-- The kind of machine that tenants can ask for.
ALTER TABLE hosts ADD COLUMN instance_type TEXT;
