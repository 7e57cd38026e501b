"""What a run remembers from one call of ``kubectl`` to the next."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from wavetank.core.runs.run import Run, why_not_enabled
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.model.api.meta import KubeObject, key_of
from wavetank.model.apiserver.requests import Response
from wavetank.model.cluster.control_plane_health import is_outage_response
from wavetank.stateful.calls.call_outcomes import KubectlCallStats


class KubectlSession:
    """The calls of ``kubectl`` in one run.

    - ``error``: why the last call has failed, or None.
    - ``stats``: how many were accepted or rejected.
    - ``has_seen_blocked_drain``: whether the user's code has used the result of a blocked drain.
    """

    def __init__(self) -> None:
        self.error: Response | None = None
        self.stats = KubectlCallStats()
        self.has_seen_blocked_drain = False
        self._rejections: list[str] | None = None
        self._former: dict[tuple[str, str], dict[str, KubeObject]] = {}

    def former_objects(
        self, run: Run[Any], kind: str, name: str, namespace: str | None
    ) -> list[KubeObject]:
        """Return the objects that have had this name at some time, in any or one namespace.

        A run keeps no earlier states, so this replays it, unless such an object is known.
        """
        found = self._former.setdefault((kind, name), {})

        def matches() -> list[KubeObject]:
            return [
                e
                for e in found.values()
                if e.metadata.namespace in (namespace or e.metadata.namespace, "")
            ]

        if not matches():
            for state in _states_of(run):
                stored = control_plane_of(state).stored_objects(kind)
                found.update((key_of(each), each) for each in stored if each.metadata.name == name)
        return matches()

    def note_outcome(self, error: Response | None) -> None:
        """Record how a call has ended, if the summary counts it elsewhere or not at all."""
        self.error = error

    def note_blocked(self, reason: str, *, is_seen_drain: bool) -> None:
        """Record that an operation on nodes cannot finish."""
        self.error = Response(0, "Blocked", reason)
        self.has_seen_blocked_drain |= is_seen_drain

    def forget_outage(self) -> None:
        """Forget an error that only said that the control plane was down."""
        if self.error is not None and is_outage_response(self.error):
            self.error = None

    def read_error(self) -> Response | None:
        """Return the last error to the user's code, which thereby shows that it expects some."""
        self.stats.has_read_error = True
        return self.error

    @property
    def expects_rejection(self) -> bool:
        """Whether a block of ``expect_rejection`` is running."""
        return self._rejections is not None

    @contextmanager
    def expecting_rejections(self) -> Iterator[list[str]]:
        """Yield the list that gets the message of each call that fails in the block."""
        outer = self._rejections
        self._rejections = []
        try:
            yield self._rejections
        finally:
            self._rejections = outer

    @contextmanager
    def for_other_client(self) -> Iterator[None]:
        """Keep the caller's last error and expected rejections apart from those of the block."""
        own = self.error, self._rejections
        self.error = None
        self._rejections = None
        try:
            yield
        finally:
            self.error, self._rejections = own

    def fail(self, error: Response, message: str) -> bool:
        """Record that a call has failed. Return whether the user's code has expected that."""
        self.error = error
        if self._rejections is not None:
            self._rejections.append(message)
        return self.expects_rejection


def _states_of(run: Run[Any]) -> Iterator[Any]:
    """Replay a run. A later edit can change a cluster's informers, and so disable an early step."""
    state = Run(run.model, run.config, run.checker).state
    yield state
    for action in run.actions:
        if why_not_enabled(run.model, state, action) is None:
            for _, transition in run.model.transitions(state, action):
                state = transition.state
                yield state
