"""Single runs of a model: taking steps, checking invariants, shrinking and replaying."""
