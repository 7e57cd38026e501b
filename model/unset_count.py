"""The default of a count, which is distinct from the same number when a test states it."""


class UnsetCount(int):
    """A default that the manifests may replace. It compares, hashes and prints as its number."""

    __slots__ = ()


def unless_stated(default: int) -> int:
    """Return the default of a count that the manifests may replace."""
    return UnsetCount(default)
