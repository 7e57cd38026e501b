"""Notices clients that spin without waiting, and clients that would never finish."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Mapping, Sequence
from math import inf
from types import FrameType

from attrs import Factory, define

from wavetank.stateful.calls.call_records import CallRecord
from wavetank.stateful.calls.concurrency.tasks import Task, TaskKind
from wavetank.stateful.calls.endless_loops import (
    MAX_DISTINCT_CALLS,
    MAX_REPEATS,
    MAX_REPEATS_AFTER_SECONDS,
    is_in_while_loop,
)
from wavetank.stateful.runtime.callers import NotSimulated

FREE_EQUAL_CALLS = 8
FREE_CALLS = 50
"""A line takes no time until it has had this many equal results, or any, without a wait.

After a wait it may have the larger number of equal results, since a loop that sleeps between its
bursts of requests does not spin.
"""

FIRST_SPIN_SECONDS = 2**-10
"""The seconds that the line then takes. They double up to one second."""

MAX_IDLE_CALLS = 200
"""Most calls without a new result, in ``while`` loops that neither count nor see the clock."""

MIN_STALL_SECONDS = 130
"""Clients that may be waiting for a deadline of their own get at least this time."""

MAX_FAST_REPEATS = 20_000
"""Most repetitions of a line within that time."""

MIN_REPEATS = 15
"""A client that has made each call less often may be about to leave its loop."""


FREE_POLLS = 200
"""A task that does not wait, as in ``asyncio.sleep(0)``, lets the others run after so many."""

MAX_QUIET_SECONDS = 600
MIN_QUIET_TURNS = 100
"""Tasks that block, and make no new call for this time and this many turns, never finish."""

MAX_FAST_TURNS = 5_000
"""Most turns without a new call once ``MIN_STALL_SECONDS`` have passed."""


def clients_among(tasks: Iterable[Task]) -> list[Task]:
    """Return the clients that have not finished, or the procedure while it waits."""
    return sorted((each for each in tasks if not each.is_background), key=lambda e: e.client)


def deadlock_error(tasks: Sequence[Task], stale_variables: Sequence[object]) -> Exception:
    """Return the error for clients that block forever. The variables hold others' threads."""
    clients = clients_among(tasks)
    returned = [each.client for each in clients if each.has_ended]
    threads = [each for each in tasks if each.kind is TaskKind.THREAD and each.client in returned]
    blocked = (each for each in (*clients, *threads) if each.wait)
    lines = (f"{e.name} blocks forever at {e.suspended_line().position()}" for e in blocked)
    waits = ", and ".join(lines)
    if stale_variables:
        return NotSimulated(
            f"the test is undecided: {waits}; the likely cause is state in a module: "
            f"{stale_variables[0]} holds a thread of another process; let each client create its "
            "own"
        )
    if any(each.wait and each.wait.deadline < inf for each in tasks):
        waits += "; if it is meant to, pass stop_after= to concurrently, or else set within="
    return AssertionError(f"it never finishes: {waits}")


@define
class _Spin:
    """What a task has repeated since it last waited. Time up to ``until`` is no wait of its own."""

    until: float
    free_equal_calls: int = FREE_EQUAL_CALLS
    counts: Counter[Hashable] = Factory(Counter)

    def slow_down(self, excess: int, now: float) -> float:
        """Return the seconds that the task loses for that many repetitions beyond the free ones."""
        seconds = min(FIRST_SPIN_SECONDS * 2.0 ** min(excess - 1, 10), 1) if excess > 0 else 0
        self.until = max(self.until, now + seconds)
        return seconds


class SpinDetector:
    """A real client that polls without sleeping stops neither the others nor the clock.

    A task has waited, in whichever way, if more time has passed than it was slowed down by.
    """

    def __init__(self, now: float) -> None:
        self._began = now
        self._spins: dict[Task, _Spin] = {}

    def note_wait(self, task: Task) -> None:
        """Record that a task lets time pass by itself, even while a call of its is slowed down."""
        if task in self._spins:
            self._spins[task].counts.clear()

    def note_pause(self, client: int, now: float) -> None:
        """Record that the time up to now is no wait of a client's tasks, since it was held up."""
        for task, spin in self._spins.items():
            if task.client == client:
                spin.until = max(spin.until, now)

    def seconds_for(self, task: Task, call: CallRecord, now: float) -> float:
        """Count a call that has returned, and return the time that it has taken."""
        spin = self._spin_of(task, now)
        counts = spin.counts
        outcome = call.stack, str(call), call.result
        counts.update((outcome, call.stack))
        excess = max(counts[outcome] - spin.free_equal_calls, counts[call.stack] // FREE_CALLS - 1)
        return spin.slow_down(excess, now)

    def seconds_for_poll(self, task: Task, now: float) -> float:
        """Count a wait that could end at once, and return the time that it takes."""
        spin = self._spin_of(task, now)
        spin.counts["polls"] += 1
        batches, rest = divmod(spin.counts["polls"], FREE_POLLS)
        return 0 if rest else spin.slow_down(batches, now)

    def _spin_of(self, task: Task, now: float) -> _Spin:
        spin = self._spins.get(task) or _Spin(self._began)
        self._spins[task] = _Spin(now, FREE_CALLS) if now > spin.until else spin
        return self._spins[task]


class StallDetector:
    """Counts what the clients have repeated since one of them last made a new call.

    Background functions do not count, since they are meant to go on.
    """

    def __init__(self, now: float) -> None:
        self._known: set[Hashable] = set()
        self._lines: set[Hashable] = set()
        self._results: set[Hashable] = set()
        self.note_progress(now)

    def note_progress(self, now: float) -> None:
        """Begin to count again."""
        self._repeats: defaultdict[Task, Counter[Hashable]] = defaultdict(Counter)
        self._turns: Counter[Task] = Counter()
        self._progress_at = now
        self.note_news(now)

    def note_news(self, now: float) -> None:
        """Record that a client has got a new result, or has seen the clock."""
        self._idle_calls = 0
        self._news_at = now

    def note_call(self, task: Task, call: CallRecord, counters: Hashable, now: float) -> None:
        """Count a call that has returned. ``counters`` are the task's numbers."""
        self._lines.add((task, call.stack))
        if task.kind is TaskKind.BACKGROUND:
            return
        targets = task, call.stack, tuple(each for each in call.values if isinstance(each, str))
        if targets not in self._known and len(self._known) < MAX_DISTINCT_CALLS:
            self._known.add(targets)
            self.note_progress(now)
        if task.is_background:
            return
        self._repeats[task][call.stack] += 1
        self._idle_calls += 1
        if (result := (task, call.stack, call.result, counters)) not in self._results:
            self._results.add(result)
            self.note_news(now)

    def quiet_seconds(self, now: float) -> float:
        """Return the time since the last new call."""
        return now - self._progress_at

    def note_turn(self, task: Task) -> None:
        """Count a turn."""
        self._turns[task] += 1

    def is_blocked_forever(self, clients: Iterable[Task], now: float) -> bool:
        """Return whether clients that all block, as on a queue or in an event loop, never finish.

        One that is in a single long wait with a timeout goes on after that.
        """
        seconds = now - self._progress_at
        limit = MAX_FAST_TURNS if seconds > MIN_STALL_SECONDS else inf
        if self._turns.total() <= (MIN_QUIET_TURNS if seconds > MAX_QUIET_SECONDS else limit):
            return False
        waits = {each: each.wait for each in clients if not each.has_ended}
        is_blocked = not waits or any(each and each.is_local for each in waits.values())
        return is_blocked and all(
            self._turns[task] >= MIN_REPEATS or (wait and wait.deadline == inf)
            for task, wait in waits.items()
        )

    def are_stuck(
        self,
        tasks: Sequence[Task],
        calls: Mapping[Task, CallRecord],
        caller: FrameType,
        now: float,
        longest_lease: int,
    ) -> bool:
        """Return whether the clients among these tasks only repeat their ``calls``."""
        functions = [e for e in tasks if e.kind not in (TaskKind.THREAD, TaskKind.CONNECTION)]
        are_repeating = all(e in calls and (e, calls[e].stack) in self._lines for e in functions)
        if not are_repeating:
            return False
        clients = clients_among(tasks)
        return self._is_endless(clients, now) or (
            all(each.kind is not TaskKind.THREAD for each in tasks)
            and self._is_idle(clients, now, longest_lease)
            and all(is_in_while_loop(each.present_frames(caller)) for each in functions)
        )

    def _is_idle(self, clients: Iterable[Task], now: float, longest_lease: int) -> bool:
        """Return whether all clients keep getting the same results, for longer than any lease."""
        is_long = self._idle_calls >= MAX_IDLE_CALLS and now - self._news_at > 2 * longest_lease
        return is_long and min(map(self._most_repeats, clients)) >= MIN_REPEATS

    def _is_endless(self, clients: Iterable[Task], now: float) -> bool:
        """Return whether all clients have repeated their calls more often than a procedure may."""
        seconds = now - self._progress_at
        limits = [count for after, count in MAX_REPEATS_AFTER_SECONDS.items() if seconds > after]
        limits.append(MAX_REPEATS if seconds > MIN_STALL_SECONDS else MAX_FAST_REPEATS)
        repeats = list(map(self._most_repeats, clients))
        return max(repeats) > min(limits) and min(repeats) >= MIN_REPEATS

    def _most_repeats(self, task: Task) -> int:
        return max(self._repeats[task].values(), default=0)
