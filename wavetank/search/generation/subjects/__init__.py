"""Subjects: functions that each build a family of clusters around one component.

Features that are drawn independently rarely meet. A subject instead starts from the conjunction
that its component needs, such as a full node and a higher priority, and varies the rest. Every
module here is discovered; it lists its functions in ``SUBJECTS``.
"""

from __future__ import annotations

import pkgutil
from collections.abc import Callable, Mapping
from functools import cache
from importlib import import_module

from wavetank.search.generation.choices import Choices
from wavetank.search.generation.draft import ClusterDraft

type Subject = Callable[[Choices, ClusterDraft], None]

SIMPLEST_SUBJECT = "deployment"
"""The subject that generated clusters shrink to."""


@cache
def all_subjects() -> Mapping[str, Subject]:
    """Return the subjects by their functions' names, the simplest first."""
    modules = (import_module(f"{__name__}.{each.name}") for each in pkgutil.iter_modules(__path__))
    found = {subject.__name__: subject for module in modules for subject in module.SUBJECTS}
    return {SIMPLEST_SUBJECT: found[SIMPLEST_SUBJECT], **found}
