"""Plays one scripted run of a control plane, as a plain test.

The procedure is a plain method here. Its ``self`` is a stand-in, which injects the script's events
before its calls, and splits its waits around them. So the run uses neither the search nor the
machine's own places inside rules. The machine enforces its limits, and the faults' durations.
"""

from dataclasses import dataclass
from functools import partial
from inspect import isfunction, signature, unwrap
from math import inf
from typing import NamedTuple

from attrs import astuple

from benchmarks.oracle.sampler import HEAL
from wavetank.core.variants.restrictions import USER_OPERATIONS
from wavetank.stateful.clients.etcdctl import DEADLINE_EXCEEDED, EtcdAnswer
from wavetank.stateful.clients.hosts import HostAnswer
from wavetank.stateful.clients.worker_nodes import WorkerAnswer

LEADER = "leader"
HOLDER = "holder"

KILL = "kill"
LOST_REQUEST = "lost request"
LOST_REPLY = "lost reply"

SHORTEST = {"startup": 0, "shutdown": 0, "endpoints": 0, "boot": 30}
LONGEST = {"startup": 30, "shutdown": 30, "endpoints": 2, "boot": 180}
"""The ends of the default ranges of durations."""

_TOOLS = ("etcdctl", "hosts", "kubectl", "workers")

_RULE_NAMES = {"crash": "raft.crash", "crash_process": "crash", "crash_api_server": "crash_server"}


@dataclass(frozen=True)
class Event:
    """A fault, a user operation, a repair of all faults, a kill, or the failure of a call.

    It comes ``seconds`` after the last event, or after the procedure reaches its ``call``-th call
    if that is later. Call 0 is the wait before the procedure. ``target`` is the host that has the
    role ``LEADER`` or ``HOLDER`` by then, or a number that chooses among all targets.
    """

    name: str
    target: str | int = 0
    call: int = 0
    seconds: int = 0


@dataclass(frozen=True)
class Script:
    """All choices of one run.

    - ``leader``, ``holder``: the hosts that begin as etcd's leader and with the Leases.
    - ``is_slow``: whether all durations are longest, and not shortest.
    - ``lead``: the seconds before the procedure begins.
    - ``restart_after``: the seconds between a kill and the second run.
    """

    leader: str
    holder: str
    is_slow: bool = False
    lead: int = 0
    events: tuple = ()
    restart_after: int = 0

    @classmethod
    def from_json(cls, fields):
        return cls(**fields | {"events": tuple(Event(**each) for each in fields["events"])})


class Call(NamedTuple):
    """A call that the procedure has made, the seconds that it took, and whether it can fail."""

    text: str
    seconds: int
    may_fail: bool


class _Killed(BaseException):
    """Ends the procedure's first run."""


class ScriptedRun:
    """Plays a script on a ``machine`` that is already in its placement.

    ``log`` describes the run. ``calls`` are those of the procedure, from call 1. Whoever catches
    a violation of the claim stores it in ``violation``.
    """

    def __init__(self, machine, script):
        self.machine = machine
        self.script = script
        speed = "longest" if script.is_slow else "shortest"
        self.log = [
            f"{script.leader} leads etcd, {script.holder} has the Leases; {speed} durations"
        ]
        self.calls = []
        self.violation = None
        self._began = machine.state.clock
        self._pending = list(script.events)
        self._call = 0
        self._place = ""
        self._due = None
        self._failure = None

    @property
    def clock(self):
        return self.machine.state.clock

    def play(self, procedure="runbook"):
        """Run until the procedure has returned, and the last event has happened."""
        self.machine.check_invariants()
        self._wait(self._run_for, self.script.lead)
        if runbook := getattr(type(self.machine), procedure, None):
            self._note("the procedure begins")
            self._run_to_end(unwrap(runbook))
            self._note("the procedure returns")
        self._call = inf
        self._place = ""
        self._play_due_events()
        while self._pending:
            self._wait(self._run_for, self._due - self.clock)
            self._play_due_events()

    def _run_to_end(self, runbook):
        try:
            runbook(_StandIn(self, self.machine))
            self._call += 1
            self._place = "after the last call"
            self._play_due_events()
        except _Killed:
            self._wait(self._run_for, self.script.restart_after)
            self._run_to_end(runbook)

    def make_call(self, method, *args, **kwargs):
        """Make a call of the procedure, with the events that come before it and while it waits."""
        name = method.__name__
        text = f"{name}({', '.join(str(each) for each in args if isinstance(each, int | str))})"
        began = self.clock
        self._call += 1
        self._place = f"before call {self._call}, {text}"
        self._play_due_events()
        self._place = f"during call {self._call}, {text}"
        failure, self._failure = self._failure, None
        timeout = _timeout_of(method, args)
        if failure and timeout is not None:
            if failure == LOST_REPLY:
                method(*args, **kwargs)
            if isinstance(timeout, EtcdAnswer):
                self._wait(self._run_for, 5)
            result = timeout
        elif name == "run_for":
            result = self._wait(self._run_for, *args)
        elif name.startswith(("wait_until", "run_until")):
            bound = signature(method).bind(*args, **kwargs)
            bound.apply_defaults()
            within = bound.arguments.pop("within")
            result = self._wait(partial(method, **bound.arguments), within)
        else:
            result = method(*args, **kwargs)
        self.calls.append(Call(text, self.clock - began, timeout is not None))
        return result

    def _run_for(self, within):
        self.machine.run_for(within)

    def _wait(self, wait, seconds):
        """Call ``wait`` until each event, and then until the end. A true result ends it early."""
        end = self.clock + seconds
        while True:
            self._play_due_events()
            until = end if self._due is None else min(end, self._due)
            result = wait(within=until - self.clock)
            if result or self.clock >= end:
                return result

    def _play_due_events(self):
        while self._pending and self._pending[0].call <= self._call:
            if self._due is None:
                self._due = self.clock + self._pending[0].seconds
            if self._due > self.clock:
                return
            self._due = None
            self._play_event(self._pending.pop(0))

    def _play_event(self, event):
        if event.name == HEAL:
            self._note("all faults heal", self._place)
            self.machine.heal()
        elif event.name == KILL:
            self._note("the procedure is killed", self._place)
            raise _Killed
        elif event.name in (LOST_REQUEST, LOST_REPLY):
            self._note(event.name, self._place)
            self._failure = event.name
        elif action := self._action(event):
            self._note(action.sentence(), self._place)
            self.machine.take(action)

    def _note(self, text, place=""):
        when = ", ".join(filter(None, (f"at {self.clock - self._began} s", place)))
        self.log.append(f"{when}: {text}")

    def _action(self, event):
        """Return the event's action, or None if the machine's limits allow none now."""
        setup = self.machine._wavetank.setup
        state = self.machine.state
        wanted = _RULE_NAMES.get(event.name) or USER_OPERATIONS.get(event.name, event.name)
        rules = dict.fromkeys((*setup.faults, *setup.user_operations))
        rules = [rule for rule in rules if rule.name in (wanted, f"raft.{wanted}")]
        assert rules, f"the machine does not allow {event.name}"
        actions = [each for each in rules[0].enabled(state) if not _hits_spare(state, each)]
        if isinstance(event.target, int):
            return actions[event.target % len(actions)] if actions else None
        part = state.leader() if event.target == LEADER else state.controller_leader("scheduler")
        host = part and state.host_of(part)
        aimed = [each for each in actions if host and _hits_host(state, each, host)]
        return (aimed or actions or [None])[-1]


def _timeout_of(method, args):
    """Return the result of a call that has timed out, or None if it cannot."""
    result = signature(method).return_annotation
    if result == "EtcdAnswer":
        return EtcdAnswer(DEADLINE_EXCEEDED)
    answer = {"HostAnswer": HostAnswer, "WorkerAnswer": WorkerAnswer}.get(result)
    if answer and not method.__name__.startswith("wait_until"):
        return answer(args[0] if args else "", "the request timed out")
    return False if method.__qualname__.startswith("Kubectl.") else None


def _hits_spare(state, action):
    member = getattr(action, "member", None)
    return member is not None and not state.host_of(member)


def _hits_host(state, action, host):
    if hasattr(action, "zone"):
        return action.zone == state.host(host).zone
    if hasattr(action, "host"):
        return action.host == host
    is_part = any(hasattr(action, field) for field in ("member", "server", "process"))
    return is_part and state.host_of(astuple(action)[0]) == host


class _StandIn:
    """Stands for a machine, or a tool such as its ``kubectl``, and reports each call."""

    def __init__(self, run, real):
        self._run = run
        self._real = real

    def __getattr__(self, name):
        value = getattr(self._real, name)
        function = getattr(type(self._real), name, None)
        if isfunction(function) and not function.__module__.startswith("wavetank."):
            return partial(function, self)
        if callable(value):
            return partial(self._run.make_call, value)
        return _StandIn(self._run, value) if name in _TOOLS else value
