"""The functions that a pickle of 0.8.0 names, if it holds a test's state or a queried object."""

from typing import Any


def equated_with(_stored: Any, shown: Any) -> Any:
    """Return the object as the query had shown it."""
    return shown


def _unpickle(plane: Any) -> Any:
    return plane
