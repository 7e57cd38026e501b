"""``kubectl``: how a call resolves names, acts, waits and warns."""
