"""The requests of ``wavetank replay`` and ``shrink`` to a pytest session, and their results."""

from __future__ import annotations

from pathlib import Path

from attrs import field, frozen

from wavetank.core.traces.replay import ReplayResult
from wavetank.core.traces.trace import Trace


@frozen
class Replayed:
    """A ``trace`` and the ``result`` of its replay.

    - ``without_defect``: the result without the trace's injected bug, if it has one.
    - ``shrunk``: its shortest form, if the job asks for that and the trace still fails.
    """

    trace: Trace
    result: ReplayResult
    without_defect: ReplayResult | None = None
    shrunk: Trace | None = None


@frozen(eq=False)
class ReplayJob:
    """A request to replay ``traces`` through their tests, which must be in ``test_files``."""

    traces: tuple[Path, ...]
    test_files: tuple[Path, ...]
    shrinks: bool
    outcomes: dict[Path, Replayed | BaseException] = field(factory=dict)
