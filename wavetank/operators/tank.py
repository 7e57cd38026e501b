"""The cluster around an operator: what it is told, when everybody works, what users do.

Rules of this file: the modelled cluster is a session like that of ``wavetank serve``, so all that
happens is a trace. Here is only the order of things and their time: it is that of the agenda, and
:class:`Fate` says what goes otherwise.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import Any

from attrs import evolve

from wavetank.invariants.asking import Finding
from wavetank.invariants.served.operators import PASSING, Made, made_with, present
from wavetank.model.api.rows import Kind
from wavetank.model.apiserver.rendering import HttpResponse
from wavetank.model.cluster.clients import Call
from wavetank.model.cluster.clock import PassTime, due_in
from wavetank.model.cluster.failures import HealNode
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.cluster.operators import OPERATOR, USER, LeaveAlone
from wavetank.model.cluster.servers import RestartServer
from wavetank.model.cluster.work import Restart
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.world import Observation
from wavetank.model.worlds.served import BEGINS
from wavetank.operators.agenda import Agenda
from wavetank.operators.errands import MERGE, Errand
from wavetank.operators.talk import Line, Talk
from wavetank.operators.words import said_of
from wavetank.serve.cluster import with_faults
from wavetank.serve.discovery import rows_with
from wavetank.serve.fate import CONTROLLERS, READS, WATCH, WRITES, Fate, Oddity
from wavetank.serve.fate import USER as USERS
from wavetank.serve.faults import altered, disturb, senseless, server_behind, shape_of
from wavetank.serve.handler import Answer, Incoming, Stream, handle, refuse, told
from wavetank.serve.session import LAGS, Session
from wavetank.traces.record import trace_of
from wavetank.traces.trace import Trace

TRAVELS_S = 0.001
"""Seconds that a message is under way."""
TURNS_S = 0.02
"""Seconds after a write until the controllers work."""
GAP_S = 75.0
"""Seconds between two steps of a user's: enough for an operator that tries again each minute."""
IDLE_AFTER_S = 30.0
HEARTBEATS_S = 30.0
"""When nobody has written for a while, only heartbeats are due, which may be this late."""
AGAIN_S = 5.0
TRIES_MOST = 60
"""A user tries again after so many seconds, so often."""
QUIET_S = 150.0
"""Seconds without a write after which an operator is at rest."""
PATIENCE_S = 600.0
"""Seconds that it has for that, once nothing goes wrong any more."""


OURS = "wavetank.invariants."
"""Where the modules are whose invariants come with wavetank."""


class Tank:
    """A run of the cluster.

    ``session``: the cluster; ``log``: each request with its answer, and each delivery; ``story``:
    what is worth telling, with its time. ``made``: what the operator has created. ``is_up``:
    whether the operator lives; ``down``: else for how many seconds more. ``is_over``: the run has
    come to its end.
    """

    def __init__(self, config: Any, errands: Sequence[Errand], fate: Fate) -> None:
        self.agenda, self.fate, self.errands = Agenda(), fate, errands
        self.session = Session(with_faults(config, spare=len(LAGS)))
        self.session.alter = self._altered
        self.log: list[str] = []
        self.story: list[tuple[float, str]] = []
        self.made: Made = FrozenMap()
        self.is_up = self.is_over = False
        self.down = 0.0
        self.writes: list[float] = []
        self.stop: Callable[[], None] = lambda: None
        self._asked: list[tuple[Talk, Incoming]] = []
        self._stirred = 0.0
        self._known: tuple[Any, tuple[Kind, ...]] | None = None
        self._watches: dict[str, tuple[Talk, Stream, str]] = {}
        self._is_told: set[str] = set()
        self._has_turn = False
        self._looks = 0
        self._odd: Oddity | None = None
        self._server = ""
        self.session.settle()
        self._look_ahead()

    # -- Time -------------------------------------------------------------------------------------

    def _sync(self) -> None:
        """The model's clocks say what the time is."""
        passed = BEGINS + int(self.agenda.now) - self.session.now
        if passed > 0:
            self.session.act(PassTime(passed))

    def _look_ahead(self) -> None:
        """Work again when the next thing is due in the model."""
        self._looks += 1
        look, waits = self._looks, due_in(self.session.plane)
        if waits:
            when = self.session.now - BEGINS + waits[0] - self.agenda.now
            idle = self.agenda.now - self._stirred > IDLE_AFTER_S
            self.agenda.after(
                max(when, HEARTBEATS_S if idle else 0),
                lambda: self._turn() if look == self._looks else None,
            )

    def _stir(self) -> None:
        """Something was written: the controllers work soon."""
        self._stirred = self.agenda.now
        if self._has_turn:
            return
        self._has_turn, after = True, TURNS_S
        odd = self.fate.of(CONTROLLERS, "")
        if odd is not None:
            self.tell(f"  ! {odd.sentence()}")
        if odd is not None and odd.what == "late":
            after = odd.seconds
        elif odd is not None:
            disturb(self.session, odd.what)
        self.agenda.after(after, self._take_turn)

    def _take_turn(self) -> None:
        self._has_turn = False
        self._turn()

    def _turn(self) -> None:
        if self._has_turn:
            return  # the controllers are late, for all that there is to do
        self._sync()
        self.session.settle()
        self._spread()
        self._look_ahead()

    # -- The operator's requests ------------------------------------------------------------------

    def connect(self, loop: asyncio.AbstractEventLoop, protocol: asyncio.BaseProtocol) -> Line:
        """A connection of an operator that lives."""
        if not self.is_up:
            raise ConnectionRefusedError("the operator is dead")
        return Line(loop, protocol, self.ask)

    def ask(self, talk: Talk, request: Incoming) -> None:
        """A request is on its way."""
        if not self.is_up:
            return
        if not self._asked:
            self.agenda.after(TRAVELS_S, self._handle_all)
        self._asked.append((talk, request))

    def _handle_all(self) -> None:
        """Requests sent at one moment: their order must not follow from addresses in memory."""
        asked, self._asked = self._asked, []
        for talk, request in sorted(asked, key=_what_is_asked):
            self._handle(talk, request)

    def _handle(self, talk: Talk, request: Incoming) -> None:
        if talk.is_closed or not self.is_up:
            return
        self._sync()
        path = request.target.partition("?")[0]
        is_read = request.method in ("GET", "HEAD")
        is_of_objects = path.count("/") > (2 if path.startswith("/api/") else 3)
        asked = is_of_objects and "selfsubject" not in path
        sort = READS if is_read else WRITES
        request = evolve(request, headers={**request.headers, "user-agent": OPERATOR})
        shape = shape_of(request.method, request.target)
        odd = self.fate.of(sort, shape, tuple(senseless(shape))) if asked else None
        what = "" if odd is None else odd.what
        self._odd = odd
        answer = self._answered(request)
        self._note(request, answer, odd)
        if isinstance(answer, Stream):
            self._watches[answer.watch] = talk, answer, path
            talk.begin()
            self.agenda.after(0, self._spread)
            if answer.seconds:
                self.agenda.after(answer.seconds, lambda: self._end(answer.watch, talk))
        elif what == "killed" and odd is not None:
            self.kill(odd.seconds)
        elif what == "elsewhere" and odd is not None:
            self._server = server_behind(odd.seconds)
            self.kill(1)
        else:
            late = odd.seconds if odd is not None and what == "slow" else 0.0
            self.agenda.after(TRAVELS_S + late, lambda: talk.answer(answer))

    def _altered(self, call: Call) -> Call:
        """A request as it reaches the API server: with what happens to the operator's."""
        if call.client != OPERATOR:
            return call
        return altered(evolve(call, server=self._server), self._odd)

    def _answered(self, request: Incoming) -> Answer | Stream:
        self.session.seen = ()
        try:
            answer = handle(self.session, request)
        except Exception as error:
            return refuse(500, f"the model has failed: {type(error).__name__}: {error}")
        self._count(self.session.seen)
        if request.method != "GET":
            self._stir()
        return answer

    def _count(self, observed: Iterable[Observation]) -> None:
        """Note what the operator has changed."""
        for seen in observed:
            if isinstance(seen, ApiEvent) and seen.by == OPERATOR:
                self.made = made_with(self.made, seen)
                if seen.kind not in PASSING:
                    self.writes.append(self.agenda.now)

    def _rows(self) -> tuple[Kind, ...]:
        definitions = self.session.definitions()
        if self._known is None or self._known[0] != definitions:
            self._known = definitions, rows_with(definitions)
        return self._known[1]

    def tell(self, words: str) -> None:
        """Something is worth telling."""
        self.story.append((self.agenda.now, words))

    def _note(self, request: Incoming, answer: Answer | Stream, odd: Oddity | None) -> None:
        body = request.body.decode("utf-8", "replace")
        code = answer.code if isinstance(answer, Answer) else "watch"
        self.log.append(f"{self.agenda.now:.3f} {request.method} {request.target} {body} -> {code}")
        rows = {row.plural: row for row in self._rows()}
        words = said_of(request, code, rows) if isinstance(code, int) else None
        if words is not None:
            self.tell(f"the operator {words}")
        if odd is not None:
            self.tell(f"  ! {odd.sentence() if words is None else f'it {odd.said}'}")

    # -- Watches ----------------------------------------------------------------------------------

    def _spread(self) -> None:
        """Events are on their way to all who watch."""
        for name, (talk, _, path) in tuple(self._watches.items()):
            if talk.is_closed or self.session.is_over(name):
                self._end(name, talk)
            elif name not in self._is_told and self.session.has_events(name):
                self._is_told.add(name)
                odd = self.fate.of(WATCH, path)
                if odd is not None:
                    self.tell(f"  ! {odd.sentence()}")
                late = odd.seconds if odd is not None and odd.what == "late" else 0.0
                how = "" if odd is None else odd.what
                self.agenda.after(TRAVELS_S + late, partial(self._deliver, name, talk, how))

    def _deliver(self, name: str, talk: Talk, how: str) -> None:
        found = self._watches.get(name)
        if found is None or found[0] is not talk:
            return
        self._is_told.discard(name)
        self._sync()
        events = self.session.deliver(name, twice=how == "doubled")
        if events:
            self.log.append(f"{self.agenda.now:.3f} {len(events)} events of {found[2]}")
            talk.tell(told(self.session, found[1], events, True))
        if how == "dropped" or self.session.is_over(name):
            self._end(name, talk)

    def _end(self, name: str, talk: Talk) -> None:
        found = self._watches.get(name)
        if found is not None and found[0] is talk:
            del self._watches[name]
            self._is_told.discard(name)
            self.session.hang_up(name)
            talk.finish()

    # -- The operator's life ----------------------------------------------------------------------

    def kill(self, seconds: float) -> None:
        """The operator dies at once, and is started again after so many seconds."""
        if not self.is_up:
            return
        self.is_up, self.down = False, seconds
        self.log.append(f"{self.agenda.now:.3f} the operator is down for {seconds:g} s")
        for name, (talk, _, _) in tuple(self._watches.items()):
            talk.is_closed = True
            self._end(name, talk)
        self.stop()

    # -- Users ------------------------------------------------------------------------------------

    def begin(self) -> None:
        """Users come, one step after the other."""
        self._errand(0)

    def _errand(self, number: int) -> None:
        if number == len(self.errands):
            self.agenda.after(GAP_S, self._calm)
            return
        odd = self.fate.of(USERS, "")
        is_soon = odd is not None and odd.what == "soon"
        gap = odd.seconds if odd is not None and is_soon else GAP_S

        def carry_out() -> None:
            if odd is not None and odd.what == "away":
                self.tell(f"the operator is down, for {odd.seconds:g} s")
                self.kill(odd.seconds)
            self.tell(f"a user {self.errands[number].words}")
            self._insist(number, TRIES_MOST)

        self.agenda.after(gap, carry_out)

    def _insist(self, number: int, tries: int) -> None:
        """The user's request, again while what is to be created is still being deleted."""
        errand = self.errands[number]
        self._sync()
        kind = MERGE if errand.method == "PATCH" else "application/json"
        answer = self.session.call(
            Call(USER, errand.method, errand.path, content_type=kind, body=errand.body)
        )
        self.log.append(f"{self.agenda.now:.3f} the user {errand.words}")
        self._stir()
        if isinstance(answer, HttpResponse) and answer.code == 409 and tries > 1:
            self.agenda.after(AGAIN_S, lambda: self._insist(number, tries - 1))
        else:
            self._errand(number + 1)

    # -- The end ----------------------------------------------------------------------------------

    def _calm(self) -> None:
        """Nothing goes wrong any more; what is broken is mended."""
        self.fate.is_over, self.session.lags = True, False
        plane = self.session.plane
        for action in (
            *map(HealNode, plane.cut),
            *map(RestartServer, plane.servers),
            *map(Restart, plane.names),
        ):
            self.session.take(action)
        self._stir()
        self._rest(self.agenda.now)

    def _rest(self, since: float) -> None:
        now = self.agenda.now
        last = max((since, *self.writes[-1:]))
        if now - last >= QUIET_S or now - since >= PATIENCE_S:
            self.is_over = True
            self.stop()
        else:
            self.agenda.after(15, lambda: self._rest(since))

    def judge(self, undisturbed: str) -> None:
        """Hold the cluster, left alone, against what there is when nothing goes wrong.

        What must come true eventually by the user's own invariants must have come true by now.
        """
        writes = sum(when > self.agenda.now - QUIET_S for when in self.writes)
        self._sync()
        run = self.session.run
        if not run.step(LeaveAlone(int(QUIET_S), writes, undisturbed)):
            run.findings = tuple(
                Finding(each.invariant, each.missing)
                for each in run.checker.reached(run.world, run.readings)
                if each.missing and not each.invariant.check.__module__.startswith(OURS)
            )

    @property
    def broken(self) -> tuple[str, ...]:
        """The names of the invariants that the run has broken, on its way or at its end."""
        ended = (each.invariant.name for each in self.session.run.findings)
        return (*(each.trace.invariant for each in self.session.broken), *ended)

    def evidence(self, invariant: str) -> tuple[str, ...]:
        """How the run has broken this invariant."""
        for each in self.session.broken:
            if each.trace.invariant == invariant:
                return each.trace.evidence
        found = self.session.run.findings
        return next(each.evidence for each in found if each.invariant.name == invariant)

    def trace(self, invariant: str) -> Trace:
        """The run up to where it breaks this invariant."""
        for each in self.session.broken:
            if each.trace.invariant == invariant:
                return each.trace
        run = self.session.run
        run.findings = tuple(each for each in run.findings if each.invariant.name == invariant)
        return trace_of(run, None, "operator", None)

    def present(self) -> dict[str, Any]:
        """What there is of the operator's."""
        return present(self.session.plane, self.made)


def _what_is_asked(each: tuple[Talk, Incoming]) -> tuple[str, str, bytes]:
    return each[1].method, each[1].target, each[1].body
