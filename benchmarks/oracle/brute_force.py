"""Plays many scripts of a control plane, and measures the outages in each.

1. Single events: from each placement, before each call of the procedure, at random seconds of its
   waits, and before and after it. They hit etcd's leader, the holder of the Leases, and others.
2. Pairs, if the limits allow two events, with a random delay and sometimes a repair between them.
3. The worst script of each measure again: from each placement, and with each event at other times.

The product of all these choices is too large, so the placements take turns in the first two stages.
"""

from dataclasses import dataclass, replace
from itertools import cycle, groupby, islice, pairwise, product
from operator import itemgetter
from pathlib import Path
from random import Random

from attrs import evolve
from hypothesis.stateful import invariant

from benchmarks.oracle.claims import load_test, longest_below
from benchmarks.oracle.sampler import HEAL
from benchmarks.oracle.scripts import HOLDER, LEADER, LONGEST, SHORTEST, Event, Script, ScriptedRun
from wavetank.model.cluster.control_plane_health import why_controllers_stall, why_writes_fail
from wavetank.stateful.context.current_test import running
from wavetank.stateful.context.machine_test import MachineTest

WRITES = "writes"
CONTROLLERS = "controllers"
REQUESTS = "requests"
LOST_WRITE = "lost write"

OBSTACLES = {
    WRITES: lambda state: why_writes_fail(state.plane),
    CONTROLLERS: lambda state: why_controllers_stall(state.plane),
    REQUESTS: lambda state: state.failing_requests("app"),
}

DURABILITY_CLAIM = "    claim = no_acknowledged_write_is_lost()"

QUIET_SECONDS = 40
"""A run ends when nothing has failed for this long, which exceeds a Lease's duration."""

HORIZON_SECONDS = 200
"""An outage that lasts this long after the last event or repair is taken never to end."""

MAX_PLACEMENTS = 10
DELAYS = (0, 3, 8, 20, 45, 90)
"""The upper limits of a random delay, each as likely as the others."""


@dataclass(frozen=True)
class Outcome:
    """The longest outage of each measure in a run, and those that had not ended with it."""

    longest: dict
    unending: frozenset
    has_lost_write: bool
    calls: list


class Player:
    """Plays scripts under a claim. Runs with the same start share its warm-up and equal steps."""

    def __init__(self, plane, claim_source):
        self._plane = plane
        self._module = load_test(replace(plane, declaration="method"), claim_source)
        self._tests = {}
        self.measures = [WRITES, CONTROLLERS]
        if plane.disturbs_pods:
            self.measures.append(REQUESTS)

    def play(self, script):
        """Return the run and its outcome. The run's ``violation`` is that of the claim, or None."""
        test = self._test(script.leader, script.holder, script.is_slow)
        with running(test):
            machine = test.machine()
            machine.meter = meter = _Meter(self.measures, machine.state)
            run = ScriptedRun(machine, script)
            try:
                run.play()
                self._play_out(run, meter)
            except AssertionError as error:
                if machine._wavetank.running != "claim":
                    raise
                run.violation = " ".join(str(error).split())[:200]
        longest = {name: meter.longest(name) for name in self.measures}
        unending = frozenset(() if run.violation else meter.failing)
        return run, Outcome(longest, unending, bool(run.violation), run.calls)

    def _test(self, leader, holder, is_slow):
        key = leader, holder, is_slow
        if key not in self._tests:
            durations = LONGEST if is_slow else SHORTEST

            class Measured(self._module.Generated):
                manifests = str(Path(self._module.__file__).with_name("app.yaml"))
                control_plane = evolve(self._plane.config, etcd_leader=leader, lease_holder=holder)

                @invariant()
                def measure(self):
                    self.meter.observe(self.state)

            Measured.durations = durations
            self._tests[key] = self.new_test(Measured)
        return self._tests[key]

    def new_test(self, machine):
        return MachineTest(machine)

    def _play_out(self, run, meter):
        repaired = run.clock + max(self._plane.options.get("fault_seconds", {}).values(), default=0)
        while run.clock < repaired + HORIZON_SECONDS:
            run.machine.run_for(QUIET_SECONDS)
            if run.clock >= repaired and meter.last_failure <= run.clock - QUIET_SECONDS:
                return


class _Meter:
    """Records when each measure fails. Only the states in which time passes count."""

    def __init__(self, measures, state):
        self._changes = {name: [(state.clock, 1)] for name in measures}
        self._state = state
        self.last_failure = 0

    @property
    def failing(self):
        return [name for name, changes in self._changes.items() if not changes[-1][1]]

    def observe(self, state):
        before = self._state
        self._state = state
        if state.clock == before.clock:
            return
        for name, changes in self._changes.items():
            changes.append((before.clock, int(not OBSTACLES[name](before))))
        if self.failing:
            self.last_failure = state.clock

    def outages(self, name):
        """Return the seconds of each outage that has ended."""
        turns = [next(same) for _, same in groupby(self._changes[name], key=itemgetter(1))]
        return [end - start for (start, works), (end, _) in pairwise(turns) if not works]

    def longest(self, name):
        changes = self._changes[name]
        return longest_below([*changes, (self._state.clock, changes[-1][1])], 1) or 0


def usual_script(plane):
    """Return the run of a plain test without any event. Every claim must hold in it."""
    return Script(plane.config.member_hosts[0].name, plane.config.hosts[0].name)


def placements(plane):
    """Return pairs of a leader and a holder. Each host has each role that it can have."""
    leaders = [each.name for each in plane.config.member_hosts]
    holders = [each.name for each in plane.config.hosts]
    if len(leaders) * len(holders) <= MAX_PLACEMENTS:
        return list(product(leaders, holders))
    turns = range(max(len(leaders), len(holders)))
    return [
        (leaders[turn % len(leaders)], holders[(turn + offset) % len(holders)])
        for offset in (0, 1)
        for turn in turns
    ]


class BruteForce:
    """``outcomes`` has the outcome of each script that :meth:`run` has played."""

    def __init__(self, plane, pairs):
        self._plane = plane
        self._pairs = pairs
        self._random = Random(f"brute force {plane.seed}")
        self._player = Player(plane, DURABILITY_CLAIM if plane.calls("snapshot_restore") else "")
        self.measures = self._player.measures
        self.outcomes = {}

    def _starts(self):
        usual = usual_script(self._plane)
        starts = [replace(usual, leader=a, holder=b) for a, b in placements(self._plane)]
        self._random.shuffle(starts)
        if self._plane.disturbs_pods or self._plane.calls("wait_until"):
            starts = [replace(each, is_slow=self._random.random() < 0.6) for each in starts]
        return starts

    def sample(self, count):
        """Return some scripts from one random start, half of them pairs if the limits allow it."""
        singles = list(self._singles(self._starts()[:1]))
        scripts = self._random.sample(singles, min(count, len(singles)))
        if len(self._plane.disturbance_names) > 1:
            scripts[::2] = map(self._with_second_event, scripts[::2])
        return scripts

    def run(self):
        starts = self._starts()
        self._play(usual_script(self._plane))
        singles = list(self._singles(starts))
        for script in singles:
            self._play(script)
        if len(self._plane.disturbance_names) > 1:
            for _ in range(self._pairs):
                self._play(self._with_second_event(self._random.choice(singles)))
        for measure in self.measures:
            for vary in (self._from_other_starts, self._at_other_times):
                worst = self.worst(measure)
                outcome = self.outcomes[worst]
                if outcome.longest[measure] and measure not in outcome.unending:
                    for script in vary(worst, starts):
                        self._play(script)

    def worst(self, measure):
        """Return the script with the longest outage, and among those with the fewest events."""

        def rank(script):
            outcome = self.outcomes[script]
            return measure in outcome.unending, outcome.longest[measure], -len(script.events)

        return max(self.outcomes, key=rank)

    def _play(self, script):
        if script not in self.outcomes:
            self.outcomes[script] = self._player.play(script)[1]
        return self.outcomes[script]

    def _delay(self):
        return self._random.randint(0, self._random.choice(DELAYS))

    def _moments(self, start):
        """Return the lead, the call and the seconds of each moment for a first event."""
        if not self._plane.runbook:
            return [(0, 0, self._random.choice((0, self._random.randint(1, 9))))]
        moments = [(self._random.randint(1, 10), 0, 0), (self._random.randint(11, 40), 0, 0)]
        calls = self._play(start).calls
        for number, call in enumerate(calls, 1):
            moments.append((0, number, 0))
            if call.seconds > 1:
                seconds = self._random.sample(range(1, call.seconds), min(2, call.seconds - 1))
                moments += [(0, number, each) for each in seconds]
        return [*moments, (0, len(calls) + 1, self._random.randint(0, 20))]

    def _singles(self, starts):
        """Yield scripts with one event, until each start and each moment has had a turn."""
        moments = [self._moments(each) for each in starts]
        names = sorted(set(self._plane.disturbance_names))
        turns = max(len(starts), *map(len, moments))
        for turn, (start, own) in enumerate(
            islice(cycle(zip(starts, moments, strict=True)), turns)
        ):
            lead, call, seconds = own[turn % len(own)]
            for target in (LEADER, HOLDER, self._random.randrange(5040)):
                event = Event(self._random.choice(names), target, call, seconds)
                yield replace(start, lead=lead, events=(event,))

    def _with_second_event(self, script):
        random = self._random
        names = self._plane.disturbance_names
        names.remove(script.events[0].name)
        target = random.choice((LEADER, HOLDER, random.randrange(5040)))
        events = [Event(names[0], target, seconds=self._delay())]
        if random.random() < 0.15:
            events.insert(0, Event(HEAL, seconds=self._delay()))
        return replace(script, events=(*script.events, *events))

    def _from_other_starts(self, script, starts):
        return [replace(each, lead=script.lead, events=script.events) for each in starts]

    def _at_other_times(self, script, _starts):
        for index, event in enumerate(script.events):
            for shift in (-1, 1, self._delay()):
                moved = replace(event, seconds=max(0, event.seconds + shift))
                events = (*script.events[:index], moved, *script.events[index + 1 :])
                yield replace(script, events=events)
