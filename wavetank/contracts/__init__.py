"""Load-time checks that extensions keep the contracts of the model."""
