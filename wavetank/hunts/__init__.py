"""Hunts: long random searches for counterexamples."""

DEFAULT_BUDGET = "30s"
"""Default duration of a hunt. Defined here so that using it imports nothing else."""

WALK = "walk"
DRIVER_NAMES = (WALK, "explore", "machine", "backend", "binary")
"""The drivers that can choose a hunt's steps. The first is the default."""

DRIVER_ALIASES = {"random walk": WALK, "rule machine": "machine"}
"""The names under which traces record drivers, where they differ."""
