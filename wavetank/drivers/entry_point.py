"""Tells Hypothesis of our backend when it is imported; nothing is loaded until a test asks."""

BACKEND = "wavetank"


def register() -> None:
    """From now on there is ``settings(backend="wavetank")``."""
    from hypothesis.internal.conjecture.providers import AVAILABLE_PROVIDERS

    AVAILABLE_PROVIDERS[BACKEND] = "wavetank.drivers.backend.TankProvider"
