-- `KEY=VALUE` with commas between them. Those of operators are apart, so that the site file does not replace them.
ALTER TABLE hosts ADD COLUMN labels TEXT NOT NULL DEFAULT '';
ALTER TABLE hosts ADD COLUMN operator_labels TEXT NOT NULL DEFAULT '';
