"""Keeps ``settings(backend="wavetank")`` valid, as another name for Hypothesis's own backend."""

import sys
from importlib import import_module

BACKEND_NAME = "wavetank"


def register() -> None:
    """Add the name. This runs in every program that imports Hypothesis, so it must not fail."""
    import_module("hypothesis")
    providers = sys.modules.get("hypothesis.internal.conjecture.providers")
    backends = getattr(providers, "AVAILABLE_PROVIDERS", {})
    if "hypothesis" in backends:
        backends[BACKEND_NAME] = backends["hypothesis"]
