"""Looks for a run in which a machine's procedure does harm, without the search.

It tries the shortest and longest durations, and each host and pod as the only slow one. Each event
that the machine allows comes before each call and within each wait. A fault also ends early.
"""

from itertools import islice, product
from random import Random

from benchmarks.oracle.sampler import HEAL
from benchmarks.oracle.scripts import KILL, LOST_REPLY, LOST_REQUEST, Event, Script, ScriptedRun
from wavetank.core.algorithms.round_robin import interleave
from wavetank.core.errors import BadInput
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.model.cluster.host_operations import HostOperation
from wavetank.model.cluster.worker_operations import WorkerOperation
from wavetank.search.assumptions.assumptions import LUCKIEST, Assumptions
from wavetank.stateful.context.current_test import running
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.execution.direct_calls import call_without_hypothesis
from wavetank.stateful.execution.script_replay import new_machine_of_class
from wavetank.stateful.execution.scripts import RuleInvocation
from wavetank.stateful.options.definitions import definitions_of

TARGETS = 4
SECONDS_AFTER = 45
"""The time for which the claims are checked after the procedure."""


class HarmFinder:
    """Plays up to ``limit`` scripts of a machine with one procedure. The kinds take turns."""

    def __init__(self, machine, limit):
        self._machine = machine
        self._limit = limit
        self._random = Random(0)
        self._definitions = definitions_of(machine)
        rules = self._definitions.rule_options.items()
        self._procedure, self._options = next(each for each in rules if each[1].is_procedure)

    def find(self):
        """Return what the first harmful run needs and that run, or None."""
        with running(MachineTest(self._machine)) as test:
            usual = self._play(LUCKIEST, ())
            while test.cluster.widen():
                usual = self._play(LUCKIEST, ())
            if usual.violation:
                return "nothing", usual
            kinds = {}
            for need, start, events in (*self._durations(usual), *self._events(usual.calls)):
                kinds.setdefault(need, []).append((need, start, events))
            for scripts in kinds.values():
                self._random.shuffle(scripts)
            for need, start, events in islice(interleave(map(iter, kinds.values())), self._limit):
                if (run := self._play(start, events)).violation:
                    return need, run
        return None

    def _play(self, start, events):
        machine = new_machine_of_class(self._machine, start)
        machine._wavetank.begin_script()
        for name in sorted(self._definitions.initializers):
            call_without_hypothesis(machine, RuleInvocation(name, {}), {})
        script = Script("", "", events=events, restart_after=self._options.restart_after)
        run = ScriptedRun(machine, script)
        run.log = list(start.words())
        try:
            run.play(self._procedure)
            machine.run_for(SECONDS_AFTER)
        except (AssertionError, BadInput) as error:
            if isinstance(error, BadInput) and not events:
                raise
            run.violation = f"{error!r:.200}"
        return run

    def _durations(self, usual):
        execution = usual.machine._wavetank
        varying = execution.setup.assumptions.varying()
        if varying:
            yield "the longest durations", Assumptions(varying), ()
        hosts = {each.host for each in execution.run.actions if isinstance(each, HostOperation)}
        hosts |= {each.node for each in execution.run.actions if isinstance(each, WorkerOperation)}
        pods = control_plane_of(execution.state).pods
        for duration, names in (("boot", sorted(hosts)), ("startup", pods), ("shutdown", pods)):
            for name in names if duration in varying else ():
                yield "unequal durations", Assumptions((duration,), slow_peer=name), ()

    def _events(self, calls):
        moments = [(len(calls) + 1, 0)]
        for number, call in enumerate(calls, 1):
            moments.append((number, 0))
            if call.seconds > 1:
                moments.append((number, self._random.randrange(1, call.seconds)))
            if call.may_fail and self._options.lost_replies:
                for name in (LOST_REQUEST, LOST_REPLY):
                    yield f"a {name}", LUCKIEST, (Event(name, call=number),)
        for moment in moments if self._options.restart_after is not None else ():
            yield "a kill", LUCKIEST, (Event(KILL, 0, *moment),)
        for name, target, moment in product(self._machine.faults, range(TARGETS), moments):
            fault = Event(name, target, *moment)
            repair = Event(HEAL, seconds=self._random.randint(1, 20))
            yield "a fault", LUCKIEST, (fault,)
            yield "an early repair", LUCKIEST, (fault, repair)
