"""Hunts: long random searches for counterexamples."""

DEFAULT_BUDGET = "30s"
"""Default duration of a hunt. Defined here so that using it imports nothing else."""

WALK = "walk"
DRIVER_NAMES = (WALK, "explore", "machine")
"""The drivers that can choose a hunt's steps. The first is the default."""

DRIVER_ALIASES = {
    "random walk": WALK,
    **dict.fromkeys(("rule machine", "backend", "binary"), "machine"),
}
"""Other names of drivers: those that traces record, and those of earlier releases."""
