"""Reads Hypothesis's decorators from a test function, which Hypothesis itself does not run."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from hypothesis import seed, settings
from hypothesis.strategies import SearchStrategy

_INHERITED_SETTINGS = ("database", "derandomize", "max_examples", "phases", "verbosity")


def inner_test(function: Any) -> Callable[..., Any]:
    """Return the function inside ``@given``, or else the function itself."""
    handle = getattr(function, "hypothesis", None)
    inner: Callable[..., Any] = getattr(handle, "inner_test", function)
    return inner


def given_strategies(function: Any) -> dict[str, SearchStrategy[Any]]:
    """Return the strategies of ``@given``, by the names of their arguments."""
    return dict(function.hypothesis._given_kwargs) if hasattr(function, "hypothesis") else {}


def explicit_examples(function: Any) -> list[dict[str, Any]]:
    """Return the arguments of each ``@example``, except those that are expected to fail."""
    names = list(given_strategies(function))
    examples = reversed(getattr(function, "hypothesis_explicit_examples", ()))
    return [
        dict(zip(names, each.args, strict=False)) | each.kwargs
        for each in examples
        if not each.raises
    ]


def apply_decorators(function: Any, machine: Any) -> None:
    """Give a machine the ``@seed`` of a function, and what its ``@settings`` have changed."""
    if (number := getattr(function, "_hypothesis_internal_use_seed", None)) is not None:
        seed(number)(machine)
    if (own := getattr(function, "_hypothesis_internal_use_settings", None)) is not None:
        values = {name: getattr(own, name) for name in _INHERITED_SETTINGS}
        changed = {k: v for k, v in values.items() if v != getattr(settings.default, k)}
        machine.TestCase.settings = settings(machine.TestCase.settings, **changed)
