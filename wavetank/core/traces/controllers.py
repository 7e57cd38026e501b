"""Keeps custom controllers out of the replay of a trace that was saved without them.

A controller is part of the model's state, so loading one for another trace would change the run.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from wavetank.core.extensions import loaded_extensions
from wavetank.core.models import controller_locations, model_named, without_controllers
from wavetank.core.traces.drift import DriftDetector
from wavetank.core.traces.trace import Trace
from wavetank.core.traces.trace_file import needed_extensions


@contextmanager
def only_needed_controllers(trace: Trace) -> Iterator[None]:
    """Hide the controllers that a trace does not name, unless its initial state has them."""
    unrelated = _unrelated_controllers(trace)
    if unrelated and trace.digests:
        start = model_named(trace.model).start(trace.config)
        unrelated = unrelated if DriftDetector(trace).differs(0, start) else set()
    with without_controllers(unrelated):
        yield


def _unrelated_controllers(trace: Trace) -> set[str]:
    """Return the controllers that neither act in a trace nor come from one of its files.

    A controller from a module that is not an extension may have been imported by one of its files.
    """
    locations = controller_locations()
    if not locations:
        return set()
    needed = [*needed_extensions(trace.made_by)]
    needed += [(trace.machine.file, "")] if trace.machine else []
    unneeded = {
        each.path.name if each.path else f"{each.given.rpartition('.')[2]}.py"
        for each in loaded_extensions()
        if not any(each.is_meant_by(*wanted) for wanted in needed)
    }
    acting = {getattr(action, "process", None) for action in (*trace.actions, *trace.loop)}
    needs_none = not needed and bool(trace.digests)
    return {
        name
        for name, location in locations.items()
        if name not in acting and (needs_none or Path(location.rpartition(":")[0]).name in unneeded)
    }
