"""What ``replay``, ``shrink`` and ``confirm`` ask of a pytest session, and what they get back."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any

from attrs import field, frozen

from wavetank.core.traces.replay import ReplayResult
from wavetank.core.traces.trace import Trace


@frozen
class Replayed:
    """A ``trace`` and the ``result`` of its replay.

    - ``without_defect``: the result without the trace's injected bug, if it has one.
    - ``shrunk``: its shortest form, if the job asks for that and the trace still fails.
    - ``confirmation``: what the job's ``confirm`` has returned.
    """

    trace: Trace
    result: ReplayResult
    without_defect: ReplayResult | None = None
    shrunk: Trace | None = None
    confirmation: Any = None


@frozen(eq=False)
class ReplayJob:
    """A request to replay ``traces`` through their tests, which must be in ``test_files``.

    The command passes it to ``pytest.main`` as a plugin, and the session adds the ``outcomes``.
    A trace gets none if its test turns out to run the machine by other means than a ``TestCase``.
    ``confirm`` is called with each trace, and with the ``machine`` that its test provides.
    """

    traces: tuple[Path, ...]
    test_files: tuple[Path, ...]
    shrinks: bool
    confirm: Callable[..., object] | None = None
    outcomes: dict[Path, Replayed | BaseException] = field(factory=dict)
