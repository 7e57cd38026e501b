"""What goes wrong for the clients of a session, done to the modelled cluster.

Rules of this file: what happens is :class:`Fate`'s to say; here is how. All of it is an action of
the session, so that a replay has it too: a request with its fault or with the API server that it
reaches, a crash, a restart. Seconds are modelled ones.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator

from attrs import define, evolve, field, frozen

from wavetank.model.apiserver.options import flag_in, query_of
from wavetank.model.cluster.clients import FAULTS, SLOW, UNSTREAMED, Call, watches_of
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.failures import Crash, CrashNode
from wavetank.model.cluster.servers import CrashServer, RestartServer
from wavetank.model.cluster.work import Restart
from wavetank.model.controllers.garbage_collector import GARBAGE_COLLECTOR
from wavetank.model.kubelet.kubelet import kubelet_of
from wavetank.model.world import Action
from wavetank.serve.fate import CONTROLLERS, LEADER, READS, WATCH, WAYS, WRITES, Fate, Oddity, Way
from wavetank.serve.session import LAGS, Session
from wavetank.support.errors import BadInput, nearest, shortened

OF_OPERATORS = ("killed", "elsewhere")
"""What can happen to those alone whose life is in our hands."""

_LIKELY = {READS: 8, WRITES: 8, WATCH: 8, CONTROLLERS: 32}
_MENDED_S = 120
"""Seconds after which what was lost is there again."""


def shape_of(method: str, target: str) -> str:
    """What a request is, without what differs from one to the next: ``GET /api/v1/pods?watch``."""
    path, _, text = target.partition("?")
    query = query_of(text) if method == "GET" else {}
    version = query.get("resourceVersion", "")
    said = ["watch"] if flag_in(query, "watch") else []
    said += [f"resourceVersion={'0' if version == '0' else 'N'}"] if version else []
    return f"{method} {path}{'?' if said else ''}{'&'.join(said)}"


def senseless(shape: str) -> Iterator[str]:
    """The ways in which requests of this shape cannot go otherwise."""
    if not shape.startswith(("PUT", "PATCH")):
        yield "conflict"
    if "?watch" not in shape:
        yield UNSTREAMED
    if "resourceVersion=" not in shape:
        yield "expired"
    if not shape.endswith("?resourceVersion=0"):
        yield "stale"  # all others are answered with what etcd has, whoever is asked


def altered(call: Call, odd: Oddity | None) -> Call:
    """The request as it is when this happens to it."""
    if odd is None:
        return call
    if odd.what == "stale":
        return evolve(call, server=server_behind(odd.seconds))
    return evolve(call, fault=odd.what) if odd.what in (*FAULTS, SLOW, UNSTREAMED) else call


def server_behind(seconds: float) -> str:
    """The API server that receives everything so late."""
    return f"api-{2 + LAGS.index(int(seconds))}"


def disturb(session: Session, what: str) -> tuple[Action, ...]:
    """Something is lost behind the API: a node, a controller. Says what brings it back."""
    plane = session.plane
    steps: dict[str, tuple[tuple[Action, ...], tuple[Action, ...]]] = {
        "node": (
            tuple(CrashNode(node) for node in plane.nodes[:1]),
            tuple(Restart(kubelet_of(node)) for node in plane.nodes[:1]),
        ),
        "collector": ((Crash(GARBAGE_COLLECTOR.name),), (Restart(GARBAGE_COLLECTOR.name),)),
        "server": (tuple(_restarts(plane)), ()),
    }
    lost, back = steps[what]
    if what == "server":
        for watch in watches_of(plane):
            session.hang_up(watch)
    for action in lost:
        session.take(action)
    return back


def _restarts(plane: ControlPlane) -> Iterator[Action]:
    """The API server that everybody is connected to ends, and starts again."""
    name = next(iter(plane.servers))
    yield CrashServer(name)
    yield RestartServer(name)


@define
class Faults:
    """The faults of a served session.

    ``session``; ``fate``: what happens when. ``late``: for how long the client waits for the answer
    to the last request. ``mends``: what is to be brought back, and when.
    """

    session: Session
    fate: Fate
    late: float = 0
    mends: list[tuple[int, Action]] = field(factory=list)
    _held: dict[str, float] = field(factory=dict)
    _next: dict[str, Oddity | None] = field(factory=dict)

    def alter(self, call: Call) -> Call:
        """A request of a client's, as it reaches the API server."""
        sort = READS if call.method == "GET" else WRITES
        shape = shape_of(call.method, call.path)
        odd = self.fate.of(sort, f"{call.client} {shape}", tuple(senseless(shape)))
        self.late = odd.seconds if odd is not None and odd.what == SLOW else 0
        self.session.loses_leader = odd is not None and odd.what == LEADER.what
        return altered(call, odd)

    def turn(self) -> None:
        """The controllers are about to work."""
        odd = self.fate.of(CONTROLLERS, "", ("late",))
        if odd is not None:
            until = self.session.now + _MENDED_S
            self.mends += [(until, action) for action in disturb(self.session, odd.what)]

    def mend(self) -> None:
        """Time has passed: what is due comes back."""
        due = [action for when, action in self.mends if when <= self.session.now]
        self.mends = [each for each in self.mends if each[0] > self.session.now]
        for action in due:
            self.session.take(action)

    def of_events(self, watch: str) -> str | None:
        """How events that are there are told: "" as usual, ``doubled``, ``dropped``; None: late."""
        if watch not in self._next:
            path = watches_of(self.session.plane)[watch].request.path
            odd = self._next[watch] = self.fate.of(WATCH, f"{watch} {path}")
            if odd is not None and odd.what == "late":
                self._held[watch] = self.session.now + odd.seconds
        if self._held.get(watch, 0) > self.session.now:
            return None
        self._held.pop(watch, None)
        odd = self._next.pop(watch)
        return "" if odd is None or odd.what == "late" else odd.what

    @property
    def waits(self) -> bool:
        """Whether something is still to come."""
        return bool(self.mends or self._held)


@frozen
class Chosen:
    """The faults that a user has asked for.

    ``seed``: from which they are drawn, None for none; ``given``: or exactly these; ``without``:
    names of those that are never drawn.
    """

    seed: int | None = None
    given: tuple[Oddity, ...] = ()
    without: Collection[str] = ()

    def fate(self, *, is_replicated: bool = False) -> Fate | None:
        """What it comes to, None where nothing goes wrong.

        ``is_replicated``: whether etcd has a leader to lose. Raises ``BadInput`` if one is to be
        lost that there is not.
        """
        if self.seed is None and not self.given:
            return None
        without = (*OF_OPERATORS, *self.without)
        if not is_replicated:
            if any(each.what == LEADER.what for each in self.given):
                raise BadInput(
                    "--fault leader: etcd is one store here, and has none; add --world full"
                )
            without = (*without, LEADER.what)
        return Fate(
            self.seed or 0,
            None if self.seed is not None and not self.given else self.given,
            without=without,
            one_in=_LIKELY,
            most=float("inf"),
        )


def _ways(*sorts: str) -> dict[str, tuple[str, Way]]:
    """What can go wrong here, by name; where there are two of a name, in the first of the sorts."""
    return {
        way.what: (sort, way)
        for sort in reversed(sorts)
        for way in WAYS[sort]
        if way.what not in OF_OPERATORS and (sort, way.what) != (CONTROLLERS, "late")
    }


def checked_names(names: Iterable[str]) -> tuple[str, ...]:
    """Names of faults. Raises ``BadInput`` for one that there is not."""
    known = _ways(WRITES, READS, WATCH, CONTROLLERS)
    for name in names:
        if name not in known:
            raise BadInput(_unknown("--without", name, known))
    return tuple(names)


def _unknown(option: str, name: str, known: Iterable[str]) -> str:
    name = shortened(name)
    there = ", ".join(sorted(known))
    return f"{option} {name}: unknown fault{nearest(name, known)}; there are: {there}"


def parse_fault(text: str) -> Oddity:
    """``lost@2:POST */pods``: the second such request. Raises ``BadInput``."""
    head, _, shape = text.partition(":")
    name, _, number = head.partition("@")
    sorts = (READS, WRITES) if "GET" in shape else (WRITES, READS)
    ways = _ways(*sorts, WATCH, CONTROLLERS)
    if name not in ways:
        raise BadInput(_unknown("--fault", name, ways))
    if number and not (number.isdecimal() and 0 < int(number) < 10**9):
        raise BadInput(f"--fault {shortened(text)}: expected a number from 1 on after the @")
    sort, way = ways[name]
    return Oddity(sort, f"*{shape}*" if shape else "*", int(number or 1), name, way.seconds[0])
