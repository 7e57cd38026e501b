"""Injects faults inside the rules that no timeline has opened, by repeating a random run.

That covers the models without timelines, such as ``raft``. Nothing is drawn from Hypothesis: the
injections follow from the run's script. A run that fails here therefore fails again when Hypothesis
repeats it.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Sequence
from itertools import chain, islice, zip_longest
from math import ceil
from random import Random
from typing import TYPE_CHECKING, Any

from attrs import evolve

from wavetank.core.algorithms.round_robin import interleave
from wavetank.core.traces.places import Injection, Interruption, When
from wavetank.core.variants.restrictions import fault_limits
from wavetank.model.interface import Action
from wavetank.search.timelines.inside_rules import FAULT, InjectionGroup, kind_of
from wavetank.stateful.calls.rule_places import event_name
from wavetank.stateful.execution.last_call import list_places
from wavetank.stateful.execution.script_replay import rerun_script
from wavetank.stateful.execution.scripts import MachineFailure, MachineScript, RuleInvocation
from wavetank.stateful.execution.step_runners import UncachedStepRunner
from wavetank.stateful.options.definitions import MachineKind
from wavetank.stateful.passes.statistics import count_timeline, totals_of_run
from wavetank.stateful.searches.repeated_calls import require_repeated_call

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine

SAMPLES_PER_RUN = 3
"""The injections with which one random run is repeated."""

SAMPLES_PER_CLUSTER_RUN = 1
"""That number for a cluster, whose faults take minutes to play out."""

MAX_FROM_START = 300
"""Most injections in a rule that is called in the initial state."""

LIBRARY_WORK_FROM_START = 100_000
"""There are fewer once client libraries have done this much work in them."""

MAX_ARGUMENTS_FROM_START = 4
"""Most combinations of arguments with which a rule is called there."""

PAIRS_FROM_START = 8
"""The runs with two faults that the procedures of a test share there."""

SINGLES_PER_FURTHER_PAIR = 10
"""A call gets one more of those runs for this many runs with a single injection."""

LIBRARY_WORK_IN_PAIRS = 3_000
"""A call gets fewer once client libraries have done this much work in them."""

_FIRST_KINDS = (FAULT, Interruption.KILL.value, Interruption.LOST_REPLY.value)
"""These are sampled by themselves. The many injections of other kinds would crowd them out."""


def inject_inside_rules(machine: ModelMachine[Any]) -> MachineFailure | None:
    """Repeat a run that has passed, with an injection in one of its calls. Return a failure."""
    execution = machine._wavetank
    if not (calls := _calls_to_open(machine)):
        return None
    entries = tuple(span.entry for span in execution.spans)
    script = MachineScript(entries, True, execution.start, execution.fair_time)
    samples = SAMPLES_PER_CLUSTER_RUN
    if execution.definitions.kind is not MachineKind.CLUSTER:
        samples = SAMPLES_PER_RUN
        for index in calls:
            if (failure := _inject_from_start(machine, script, index)) is not None:
                return failure
    random = Random(str([getattr(each, "rule", each) for each in entries]))
    as_drawn = evolve(script, entries=entries[: random.choice(calls) + 1])
    call = as_drawn.entries[-1]
    totals = totals_of_run(execution)
    assert isinstance(call, RuleInvocation)
    script = _with_room_for_a_fault(machine, as_drawn)
    places = list_places(machine, script)
    if places is None:  # the call may need the fault that was left out
        script = as_drawn
        places = list_places(machine, script)
    if places is None:
        _require_repeated(machine, as_drawn, call)
        return None
    injections = [each for place in places.injections() for each in place]
    for each in _sample(random, injections, samples):
        if (failure := _play(machine, script, each)) is not None:
            return failure
        totals.inside.add_sample(call.rule, each)
    return None


def _sample(random: Random, injections: list[Injection], count: int) -> Iterator[Injection]:
    """Yield up to ``count`` injections of each group of kinds."""
    for is_first in (True, False):
        group = [each for each in injections if (kind_of(each) in _FIRST_KINDS) == is_first]
        yield from random.sample(group, min(count, len(group)))


def _calls_to_open(machine: ModelMachine[Any]) -> list[int]:
    """Return the positions in the run's script of the calls that may get an injection."""
    execution = machine._wavetank
    if not execution.calls.rules or isinstance(execution.start, UncachedStepRunner):
        return []
    has_events = execution.setup.faults or execution.definitions.has_procedure
    opened = totals_of_run(execution).inside.rules
    return [
        index
        for index, span in enumerate(execution.spans)
        if isinstance(span.entry, RuleInvocation) and span.entry.rule not in opened
        if span.log is not None and span.log.calls and (has_events or span.log.may_lag)
    ]


def _inject_from_start(
    machine: ModelMachine[Any], script: MachineScript, index: int
) -> MachineFailure | None:
    """Once for a rule and its arguments, try all its places, after only the calls it needs."""
    execution = machine._wavetank
    call = script.entries[index]
    assert isinstance(call, RuleInvocation)
    inside = totals_of_run(execution).inside
    arguments = repr(call.arguments)
    if not inside.begin_from_start(call.rule, arguments, MAX_ARGUMENTS_FROM_START):
        return None
    as_drawn = evolve(script, entries=script.entries[: index + 1])
    script = evolve(script, entries=_with_needed_calls(machine, script.entries[:index], call))
    places = list_places(machine, script)
    if places is None:
        _require_repeated(machine, as_drawn, call)
    groups = [] if places is None else places.groups(call.rule)
    inside.counts.expect(groups)
    injections = [(group, number) for group in groups for number in range(len(group.events))]
    injections.sort(key=lambda each: InjectionGroup.priority(*each))
    log = execution.spans[index].log
    work = max(log.library_work if log else 0, 1)
    most = min(MAX_FROM_START, ceil(LIBRARY_WORK_FROM_START / work))
    played = []
    counts = totals_of_run(execution).counts
    steps_before = counts.steps
    for group, number in injections[:most]:
        each = group.injection(number)
        if (failure := _play(machine, script, each)) is not None:
            return failure
        inside.add_from_start(call.rule, group, each)
        played.append(each)
    mean_steps = (counts.steps - steps_before) / max(len(played), 1)
    late_writes = list(interleave(_late_writes(machine, script, each) for each in played))
    for lost, arrival in late_writes[:most]:
        if (failure := _play(machine, script, lost, arrival)) is not None:
            return failure
        inside.add_late_write(call.rule, arrival)
    for each in places.delays() if places else ():
        if (failure := _play(machine, script, each)) is not None:
            return failure
        inside.add_kind(call.rule, each)
    if (failure := _inject_pairs(machine, script, played, mean_steps, work)) is not None:
        return failure
    left = len(injections[most:])
    inside.end_from_start(call.rule, arguments, left, is_sample=bool(call.arguments))
    return None


def _late_writes(
    machine: ModelMachine[Any], script: MachineScript, lost: Injection
) -> Iterator[tuple[Injection, Injection]]:
    """If an injection loses a write, yield it with each arrival of that write."""
    if lost.event is Interruption.LOST_REQUEST and lost.place.second:
        places = list_places(machine, script.with_injections(len(script.entries) - 1, (lost,)))
        if places is not None:
            yield from ((lost, each) for each in places.late_writes())


class _CallsWithPairs(set[Hashable]):
    """The calls that have passed their pairs. The runs with a fixed seed do not repeat those."""


def _inject_pairs(
    machine: ModelMachine[Any],
    script: MachineScript,
    singles: Sequence[Injection],
    mean_steps: float,
    library_work: int,
) -> MachineFailure | None:
    """Add a second fault to some ``singles``, with which the script's last call has passed.

    Without a quorum, each retry waits for its timeout. Such a run therefore counts as several, by
    the ``mean_steps`` of the singles. ``library_work`` is that of one call.
    """
    execution = machine._wavetank
    call = script.entries[-1]
    assert isinstance(call, RuleInvocation)
    rules = execution.definitions.rule_options
    procedures = [name for name, options in rules.items() if options.is_procedure]
    if call.rule not in procedures or not _allows_two_faults(machine):
        return None
    passed = execution.test.state_of(_CallsWithPairs)
    key = call.rule, repr(call.arguments), execution.setup.start.config
    if key in passed:
        return None
    calls = len(procedures) * (MAX_ARGUMENTS_FROM_START if call.arguments else 1)
    share = ceil(PAIRS_FROM_START / calls) + len(singles) // SINGLES_PER_FURTHER_PAIR
    most = min(share, ceil(LIBRARY_WORK_IN_PAIRS / library_work))
    totals = totals_of_run(execution)
    step_limit = totals.counts.steps + most * mean_steps
    turns = interleave(_pairs(machine, script, each) for each in _distinct_faults(singles)[:most])
    for pair in islice(chain.from_iterable(turns), most):
        if (failure := _play(machine, script, *pair)) is not None:
            return failure
        totals.inside.add_pair()
        if totals.counts.steps >= step_limit:
            break
    passed.add(key)
    return None


def _allows_two_faults(machine: ModelMachine[Any]) -> bool:
    execution = machine._wavetank
    if execution.time.raft_schedule is None:  # any other model may have any configuration
        return False
    return sum(fault_limits(execution.setup.start.config).values()) >= 2


def _pairs(
    machine: ModelMachine[Any], script: MachineScript, first: Injection
) -> Iterator[list[tuple[Injection, Injection]]]:
    """In each turn, yield a fault with a second one at its place, and with a later one.

    The second hits the next member, so that few pairs cover all ways to lose a quorum of three.
    """
    places = list_places(machine, script.with_injections(len(script.entries) - 1, (first,)))
    if places is None:
        return
    member = _member_of(first)
    injections = sorted(
        chain.from_iterable(places.injections()),
        key=lambda each: (each.place.when is When.DURING, _member_of(each) < member),
    )
    seconds = [e for e in _distinct_faults(injections) if not member or _member_of(e) != member]
    at_once = (each for each in seconds if each.place == first.place)
    later = (each for each in seconds if each.place != first.place)
    for turn in zip_longest(at_once, later):
        yield [(first, second) for second in turn if second is not None]


def _distinct_faults(injections: Iterable[Injection]) -> list[Injection]:
    """Return one fault for each place, kind and target. Those of a whole member come first."""
    faults: dict[Hashable, Injection] = {}
    for each in injections:
        if kind_of(each) == FAULT:
            target = _member_of(each) or each.event
            faults.setdefault((each.place, event_name(each.event), target), each)
    return sorted(faults.values(), key=lambda each: not _member_of(each))


def _member_of(injection: Injection) -> str:
    """Return the member that a fault hits, or "" if it hits something else, such as a link."""
    return str(getattr(injection.event, "member", ""))


def _require_repeated(
    machine: ModelMachine[Any], as_drawn: MachineScript, call: RuleInvocation
) -> None:
    """End the test as undecided if no call of a rule has recurred, and this one does not either."""
    if call.rule not in totals_of_run(machine._wavetank).inside.sampled_rules:
        require_repeated_call(machine, as_drawn, "faults inside rules")


def _with_needed_calls(
    machine: ModelMachine[Any], earlier: Sequence[Action | RuleInvocation], call: RuleInvocation
) -> tuple[RuleInvocation, ...]:
    """Return a call after the initializers, and after the calls that fill its Bundles."""
    initializers = machine._wavetank.definitions.initializers
    needed = [call]
    for entry in reversed(earlier):
        if isinstance(entry, RuleInvocation) and (
            entry.rule in initializers or any(each.takes_result_of(entry) for each in needed)
        ):
            needed.append(entry)
    return tuple(reversed(needed))


def _with_room_for_a_fault(machine: ModelMachine[Any], script: MachineScript) -> MachineScript:
    """Return a script that ends with a call, without its last fault."""
    model = machine._wavetank.run.model
    entries = list(script.entries)
    for position in reversed(range(len(entries))):
        entry = entries[position]
        if isinstance(entry, Action) and getattr(model.rule_of(entry), "fault", None):
            del entries[position]
            break
    return evolve(script, entries=tuple(entries))


def _play(
    machine: ModelMachine[Any], script: MachineScript, *injections: Injection
) -> MachineFailure | None:
    instances: list[ModelMachine[Any]] = []
    injected = script.with_injections(len(script.entries) - 1, injections)
    failure = rerun_script(machine, injected, on_start=instances.append, plays_out=True)
    count_timeline(instances[0])
    return failure
