-- What an instance was given for its config, with blanks between them.
ALTER TABLE instance_history ADD COLUMN addresses TEXT NOT NULL DEFAULT '';
