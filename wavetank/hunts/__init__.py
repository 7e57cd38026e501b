"""Long runs that look for counterexamples."""

DEFAULT_BUDGET = "30s"
"""How long a hunt takes when nothing is said; here, for who imports nothing else."""

WALK = "walk"
DRIVER_NAMES = (WALK, "explore", "machine", "backend", "binary")
"""Who can choose the steps of a hunt; the first does unless another is named."""
