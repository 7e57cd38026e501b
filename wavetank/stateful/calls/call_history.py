"""What a run remembers about the user's rules and the calls that they make."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from wavetank.model.interface import Action
from wavetank.stateful.calls.call_outcomes import Refusal
from wavetank.stateful.calls.rule_log import RuleLog

if TYPE_CHECKING:
    from wavetank.stateful.clients.etcd_client import EtcdWatch


class CallHistory:
    """The calls of the user's code in one run.

    - ``rules``: the names of the rules that have been called.
    - ``procedures``: the name and the log of each call of a procedure, also by a plain test.
      In Raft and etcd, ``teardown`` is among them.
    - ``refusal``: the last call of ``take``, ``inject`` or ``kubectl`` that returned False.
    - ``failed_waits``: how often each method that waits has timed out.
    - ``first_skipped``: why a script first went on without one of its calls, or "".
    - ``lists_places``: whether the log of each call lists its injection points.
    - ``healed_fault``: a fault that a procedure's first call after it repairs, or None.
    - ``watches``: the watches of etcd that the user's code has opened.
    - ``has_untried_silence``: whether a library has had a watch, without ``silent_watches``.
    - ``allowed_addresses``: the real servers that the code has named in ``allow_connections``.
    """

    def __init__(self) -> None:
        self.rules: set[str] = set()
        self.procedures: list[tuple[str, RuleLog]] = []
        self.refusal: Refusal | None = None
        self.failed_waits: Counter[str] = Counter()
        self.first_skipped = ""
        self.lists_places = False
        self.healed_fault: Action | None = None
        self.watches: list[EtcdWatch] = []
        self.has_untried_silence = False
        self.allowed_addresses: set[str] = set()
        self._watch_timeouts: dict[str, int] = {}
        self._on_last_injection: Callable[[], None] = lambda: None

    def note_rule(self, name: str) -> None:
        """Record that a rule is being called."""
        self.rules.add(name)

    def note_skipped(self, reason: str) -> None:
        """Record why a script goes on without a call of a rule."""
        self.first_skipped = self.first_skipped or reason

    def note_procedure(self, name: str, log: RuleLog) -> None:
        """Record that a procedure has begun, and will write to this log."""
        self.procedures.append((name, log))

    def note_refusal(self, reason: str, steps: int, *, is_ignored: bool) -> None:
        """Record why a call has returned False, in a run of that many steps."""
        self.refusal = Refusal(reason, steps, is_ignored)

    def note_failed_wait(self, method: str) -> None:
        """Record that a wait has timed out."""
        self.failed_waits[method] += 1

    def note_watch(self, watch: EtcdWatch) -> None:
        """Record that the user's code has opened a watch."""
        self.watches.append(watch)

    def allow_address(self, address: str) -> None:
        """Let the run's code connect to a real server."""
        self.allowed_addresses.add(address)

    def note_untried_silence(self) -> None:
        """Record that a library has opened a watch which the search may not silence."""
        self.has_untried_silence = True

    @contextmanager
    def timing_watch(self, name: str, seconds: int) -> Iterator[None]:
        """Record for the block that the API server will end a watch after that many seconds."""
        self._watch_timeouts[name] = seconds
        try:
            yield
        finally:
            del self._watch_timeouts[name]

    @property
    def longest_watch(self) -> int:
        """The longest timeout of a watch that is open, or -1."""
        return max(self._watch_timeouts.values(), default=-1)

    def heal_at_once(self, fault: Action) -> None:
        """Let procedures repair this fault as soon as they can."""
        self.healed_fault = fault

    def watch(self, on_last_injection: Callable[[], None] = lambda: None) -> None:
        """List the injection points of later calls, and call back before the last injection."""
        self.lists_places = True
        self._on_last_injection = on_last_injection

    @contextmanager
    def last_watched_call(self) -> Iterator[None]:
        """List no more injection points once the block has ended."""
        try:
            yield
        finally:
            self.lists_places = False

    def note_last_injection(self) -> None:
        """Record that a call is about to get the last injection that was planned for it."""
        self._on_last_injection()
