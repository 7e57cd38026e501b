"""Load-time validation of user extensions against the model's contracts."""
