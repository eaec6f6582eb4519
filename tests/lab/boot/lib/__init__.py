"""The parts of the walk."""
