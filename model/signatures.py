"""Reads the parameters of functions that may be the user's."""

from __future__ import annotations

import inspect
from annotationlib import Format
from collections.abc import Callable
from typing import Any


def signature(function: Callable[..., Any]) -> inspect.Signature:
    """Like ``inspect.signature``, but leave the annotations as text.

    Evaluating one fails if only a type checker imports its name, and starts a lazy import.
    """
    return inspect.signature(function, annotation_format=Format.STRING)
