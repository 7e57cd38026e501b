"""Fault schedule: decides which requests, watch events and controller runs fail or are delayed.

The decision depends on the seed, the identity of the event and how often that event has occurred
before. It never depends on the clock, so a client that repeats its behaviour meets the same faults.
Injected faults are recorded, and a run can take such a list instead of a seed. A run is shrunk by
shortening the list, even if its clients then behave differently.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from fnmatch import fnmatchcase
from hashlib import blake2b
from itertools import islice

from attrs import define, field, frozen

from wavetank.core.algorithms.round_robin import interleave

READ_CATEGORY = "GET"
WRITE_CATEGORY = "write"
WATCH_CATEGORY = "watch"
CONTROLLER_CATEGORY = "controllers"
USER_CATEGORY = "user"
HISTORY_CATEGORY = "history"
TERMINATION_CATEGORY = "termination"


@frozen
class FaultType:
    """A type of fault.

    - ``what``: its name.
    - ``words``: its description in reports, with a ``{seconds}`` placeholder.
    - ``seconds``: its possible durations, simplest first.
    - ``is_drawn``: whether it is chosen at random, or only when requested by name.
    """

    what: str
    words: str
    seconds: tuple[float, ...] = (0,)
    is_drawn: bool = True


LEADER_LOSS = FaultType("leader", "is interrupted by the loss of the etcd leader")
"""Loss of the etcd leader. Applies only when etcd is replicated."""

FAILOVER = FaultType("failover", "comes after the leader has lost its Lease", is_drawn=False)
"""A second replica takes over. Applies only to an operator process with leader election."""

_REJECTION_FAULTS = (
    FaultType("unavailable", "is rejected: the API server is unavailable"),
    FaultType("throttled", "is rejected: too many requests"),
)
FAULT_TYPES: Mapping[str, tuple[FaultType, ...]] = {
    READ_CATEGORY: (
        *_REJECTION_FAULTS,
        FaultType("slow", "gets its response {seconds:g} s late", (2, 20)),
        FaultType("stale", "reaches an API server whose cache is {seconds:g} s stale", (120, 600)),
        FaultType("expired", "is rejected: its resourceVersion is too old"),
        FaultType("unstreamed", "is served with sendInitialEvents ignored", is_drawn=False),
        LEADER_LOSS,
    ),
    WRITE_CATEGORY: (
        FaultType(
            "killed",
            "takes effect, but the operator is killed before the response and restarts after "
            "{seconds:g} s",
            (1, 10, 60),
        ),
        FaultType(
            "elsewhere",
            "takes effect, but the operator is killed and reconnects after 1 s to an API server "
            "whose cache is {seconds:g} s stale",
            (120, 600),
        ),
        *_REJECTION_FAULTS,
        FaultType("conflict", "comes just after another client has modified the object"),
        FaultType("lost", "takes effect, but the client gets a timeout"),
        FaultType("slow", "takes effect, but the response is delayed by {seconds:g} s", (2, 20)),
        LEADER_LOSS,
    ),
    WATCH_CATEGORY: (
        FaultType("late", "are delayed by {seconds:g} s", (2, 20, 60)),
        FaultType("dropped", "are delivered, then the watch disconnects"),
        FaultType("doubled", "are delivered twice"),
    ),
    CONTROLLER_CATEGORY: (
        FaultType("late", "is delayed by {seconds:g} s", (5, 30)),
        FaultType("node", "runs while a node loses power"),
        FaultType("collector", "runs while the garbage collector crashes"),
        FaultType("server", "runs while the API server restarts and all watches disconnect"),
    ),
    USER_CATEGORY: (
        FaultType("away", "happens while the operator is down for {seconds:g} s", (10, 90)),
        FaultType("soon", "follows after only {seconds:g} s", (5, 1, 0.05)),
        FAILOVER,
    ),
    HISTORY_CATEGORY: (
        FaultType("elsewhere", "the operator restarts against the stale API server"),
        FaultType("stale", "the operator's cached reads reach the stale API server"),
    ),
    TERMINATION_CATEGORY: (
        FaultType("away", "terminates while the operator is down for {seconds:g} s", (10,)),
    ),
}
"""The fault types for reads, writes, watch events, controller runs and user operations.

Those of ``HISTORY_CATEGORY`` stop an API server's cache just before a creation, deletion or user
operation. An operator meets that server after the last user operation. That of
``TERMINATION_CATEGORY`` stops an operator just before it could see that a pod is terminating.
"""

FAULT_ODDS_BY_CATEGORY: Mapping[str, int] = {
    READ_CATEGORY: 16,
    WRITE_CATEGORY: 8,
    WATCH_CATEGORY: 8,
    CONTROLLER_CATEGORY: 16,
    USER_CATEGORY: 3,
    HISTORY_CATEGORY: 32,
    TERMINATION_CATEGORY: 16,
}
"""Fault rate per category: on average, one event in this many gets a fault."""

MAX_FAULTS_PER_RUN = 6
"""Maximum number of faults in one run."""


_SUBJECT_BY_CATEGORY = {
    READ_CATEGORY: "{where}{occurrence}",
    WRITE_CATEGORY: "{where}{occurrence}",
    WATCH_CATEGORY: "watch events for {where}{occurrence}",
    CONTROLLER_CATEGORY: "round {number} of the built-in controllers",
    USER_CATEGORY: "user operation {number}",
    TERMINATION_CATEGORY: "a pod{occurrence}",
    HISTORY_CATEGORY: "an API server's cache stops just before {where}{occurrence}; later,",
}
"""How the description of a fault begins. The words of its type follow."""


@frozen
class InjectedFault:
    """One injected fault.

    - ``sort``: its category, a key of :data:`FAULT_TYPES`.
    - ``where``: the event that it hits (``PATCH /apis/...``). ``*`` matches any text.
    - ``number``: the occurrence of that event, counted from 1.
    - ``what``: the name of the fault type.
    - ``seconds``: its duration.
    """

    sort: str
    where: str
    number: int
    what: str
    seconds: float = 0

    @property
    def said(self) -> str:
        """A description of the fault without its target."""
        template = next(
            fault_type.words
            for fault_type in FAULT_TYPES[self.sort]
            if fault_type.what == self.what
        )
        return template.format(seconds=self.seconds)

    def sentence(self) -> str:
        """Describe the fault and its target in one clause."""
        occurrence = "" if self.number == 1 else f" (occurrence {self.number})"
        subject = _SUBJECT_BY_CATEGORY[self.sort].format(
            where=self.where, number=self.number, occurrence=occurrence
        )
        return f"{subject} {self.said}"


SINGLE_FAULT_ORDER = (
    (WRITE_CATEGORY, "unavailable"),
    (WRITE_CATEGORY, "killed"),
    (WRITE_CATEGORY, "lost"),
    (WRITE_CATEGORY, "slow"),
    (WRITE_CATEGORY, "conflict"),
    (WRITE_CATEGORY, "throttled"),
    (USER_CATEGORY, "away"),
    (USER_CATEGORY, "soon"),
    (TERMINATION_CATEGORY, "away"),
    (WATCH_CATEGORY, "late"),
    (WATCH_CATEGORY, "dropped"),
    (READ_CATEGORY, "unavailable"),
    (CONTROLLER_CATEGORY, "late"),
    (CONTROLLER_CATEGORY, "server"),
)
"""Fault types that are tried one at a time, most revealing first within each category.

Stale reads are aimed instead (``HISTORY_CATEGORY``); only random runs use their fixed lags.
"""

INITIAL_FAULTS_PER_CREATE = 3
"""Number of fault types that every distinct creation gets before anything else is tried."""

MAX_FAULTED_OCCURRENCES = 8
"""Number of occurrences of one event that get single faults. A polling client has hundreds."""

EventCounts = Mapping[tuple[str, str], int]
"""How often each event occurred in a run, by category and event."""


def enumerate_single_faults(
    counts: EventCounts, after: EventCounts | None = None
) -> Iterator[InjectedFault]:
    """Yield the single faults of a run whose event counts are ``counts``.

    Creations come first. The order then rotates through the distinct events and the fault types,
    so that one frequent request cannot use up a budget. The occurrences in ``after`` are skipped.
    """

    def faults_of(category: str, event: str, rotation: int) -> Iterator[InjectedFault]:
        names = [name for kind, name in SINGLE_FAULT_ORDER if kind == category]
        if category in (READ_CATEGORY, WRITE_CATEGORY):
            names = [name for name in names if name not in set(inapplicable_faults(event))]
        if not event.startswith("POST"):
            names = names[rotation % len(names) :] + names[: rotation % len(names)]
        first = (after or {}).get((category, event), 0) + 1
        numbers = range(first, counts[category, event] + 1)[:MAX_FAULTED_OCCURRENCES]
        seconds = {fault_type.what: fault_type.seconds[-1] for fault_type in FAULT_TYPES[category]}
        for shift in range(len(names)):
            for position, number in enumerate(numbers):
                name = names[(shift + position) % len(names)]
                yield InjectedFault(category, event, number, name, seconds[name])

    creations: list[Iterator[InjectedFault]] = []
    writes: list[Iterator[InjectedFault]] = []
    others: dict[str, list[Iterator[InjectedFault]]] = {}
    for category, event in counts:
        if category == HISTORY_CATEGORY:
            continue
        if category != WRITE_CATEGORY:
            group = others.setdefault(category, [])
        elif event.endswith("/events"):
            continue
        else:
            group = creations if event.startswith("POST") else writes
        group.append(faults_of(category, event, len(group)))
    yield from interleave(islice(each, INITIAL_FAULTS_PER_CREATE) for each in creations)
    rest = interleave(map(interleave, others.values()))
    yield from interleave((interleave(writes), interleave(creations), rest))


def inapplicable_faults(shape: str) -> Iterator[str]:
    """Yield the fault types that cannot apply to requests of this shape."""
    if "://" in shape:  # a call to a mock
        yield from ("conflict", "elsewhere")
    elif not shape.startswith(("PUT", "PATCH")):
        yield "conflict"
    if "?watch" not in shape:
        yield "unstreamed"
    if "resourceVersion=" not in shape:
        yield "expired"
    if not shape.endswith("?resourceVersion=0"):
        yield "stale"  # other reads return etcd's state, whichever API server handles them


@define
class FaultSchedule:
    """The fault schedule of one run.

    - ``seed``: the seed from which faults are drawn.
    - ``given``: if not None, inject exactly these faults instead.
    - ``struck``: the faults injected so far.
    - ``is_over``: whether injection has stopped.
    - ``without``: the names of fault types that are never drawn.
    - ``one_in``: per category, one event in this many gets a fault, on average.
    - ``most``: the maximum number of faults drawn in the run.
    - ``is_brief``: whether every drawn fault has its shortest duration.
    """

    seed: int = 0
    given: tuple[InjectedFault, ...] | None = None
    struck: list[InjectedFault] = field(factory=list)
    is_over: bool = False
    counts: Counter[tuple[str, str]] = field(factory=Counter)
    without: tuple[str, ...] = (LEADER_LOSS.what,)
    one_in: Mapping[str, int] = FAULT_ODDS_BY_CATEGORY
    most: float = MAX_FAULTS_PER_RUN
    is_brief: bool = field(default=False, kw_only=True)
    _met: Counter[InjectedFault] = field(factory=Counter)

    def of(self, sort: str, where: str, without: Collection[str] = ()) -> InjectedFault | None:
        """Count one occurrence of an event and return the fault to inject into it, or None.

        ``sort`` is the event's category, and ``where`` identifies the event. ``without`` names the
        fault types that do not apply to it.
        """
        self.counts[sort, where] += 1
        number = self.counts[sort, where]
        if self.is_over:
            return None
        fault = None
        if self.given is None:
            fault = self._draw_fault(sort, where, number, {*self.without, *without})
        for each in self.given or ():
            applies = each.sort == sort and each.what not in without
            if applies and fnmatchcase(where, each.where):
                self._met[each] += 1
                fault = each if self._met[each] == each.number else fault
        if fault is not None:
            self.struck.append(fault)
        return fault

    def _draw_fault(
        self, sort: str, where: str, number: int, without: set[str]
    ) -> InjectedFault | None:
        if len(self.struck) >= self.most:
            return None
        text = f"{self.seed} {sort} {where} {number}"
        drawn = int.from_bytes(blake2b(text.encode(), digest_size=8).digest(), "big")
        # One hash decides in sequence whether there is a fault, its type and its duration.
        drawn, remainder = divmod(drawn, self.one_in[sort])
        if remainder:
            return None
        fault_types = [
            fault_type
            for fault_type in FAULT_TYPES[sort]
            if fault_type.is_drawn and fault_type.what not in without
        ]
        if not fault_types:
            return None
        drawn, choice = divmod(drawn, len(fault_types))
        fault_type = fault_types[choice]
        return InjectedFault(
            sort,
            where,
            number,
            fault_type.what,
            fault_type.seconds[0 if self.is_brief else drawn % len(fault_type.seconds)],
        )
