"""Filters select the observations that an invariant or a ghost variable receives."""

import pytest
from attrs import frozen

from wavetank.invariants.checker import Checker
from wavetank.invariants.ghosts import Ghost, ghost
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.invariants.topics import Only
from wavetank.model.interface import Action, Component, Model, Observation, Transition


@frozen
class Wrote(Observation):
    process: str = "a"
    kind: str = "Pod"
    verb: str = "created"
    by: str = "a"
    stream: str = "Pod"
    request: object = 1


@frozen(slots=False)
class WroteWithoutSlots(Wrote):
    pass


@frozen
class Ticked(Observation):
    pass


MODEL = Model("toy", int, int, (), (Component("toy", lambda state: state),), lambda state: ())


@pytest.mark.parametrize("cls", [Wrote, WroteWithoutSlots])
@pytest.mark.parametrize(
    ("filters", "accepted", "rejected"),
    [
        ({"by": ("a",)}, {"process": "a-2"}, {"process": "b"}),
        ({"of": ("Pod",)}, {}, {"kind": "PodTemplate"}),
        ({"only": Only(verbs=("created",))}, {}, {"verb": "deleted"}),
        ({"only": Only(writers=("a",))}, {"by": "a-2"}, {"by": "b"}),
        ({"only": Only(streams=("Pod",))}, {"stream": "Pod@n1"}, {"stream": "Node"}),
        ({"only": Only(requests=(int,))}, {"request": True}, {"request": "1"}),
    ],
)
def test_filters_apply_to_ghosts_and_invariants(cls, filters, accepted, rejected):
    def append(so_far, before, seen, after):
        return (*so_far, seen)

    # Made like a built-in one: a user's filter also drops observations that lack its attribute.
    received = Ghost("received", "toy", "", lambda state: (), append, (Observation,), **filters)

    def check(before, action, after, observed, so_far):
        yield repr((observed, so_far))

    more = {"sees": (Observation,), "ghosts": (received,), **filters}
    checker = Checker.of(MODEL, [Invariant("toy", "toy", Kind.TRANSITION, "", check, "", **more)])
    good, bad, start = cls(**accepted), cls(**rejected), checker.start(0)[0]
    for observed in ((good, bad, Ticked()), (bad, good, Ticked())):
        _, (finding,) = checker.read(start, 0, Action(), Transition(1, observed))
        assert finding.evidence == (repr(((good, Ticked()),) * 2),)


def test_a_predicate_separates_observations_of_one_type():
    def check(before, action, after, observed):
        yield repr([each.request for each in observed])

    more = {"sees": (Wrote,), "only": Only(where=lambda seen: seen.request > 1)}
    checker = Checker.of(MODEL, [Invariant("toy", "toy", Kind.TRANSITION, "", check, "", **more)])
    start = checker.start(0)[0]
    for requests, expected in (((1, 2), "[2]"), ((3, 1), "[3]"), ((2, 3), "[2, 3]")):
        step = Transition(1, tuple(Wrote(request=each) for each in requests))
        assert checker.read(start, 0, Action(), step)[1][0].evidence == (expected,)


def test_a_transition_invariant_can_be_limited_to_action_types():
    class Tick(Action):
        pass

    def check(before, action, after):
        yield "called"

    invariant = Invariant("toy", "toy", Kind.TRANSITION, "", check, "", actions=(Tick,))
    checker = Checker.of(MODEL, [invariant])
    start = checker.start(0)[0]
    results = [checker.read(start, 0, each, Transition(1))[1] for each in (Action(), Tick())]
    assert [len(each) for each in results] == [0, 1]


def test_one_checker_follows_the_needs_of_each_run():
    def is_large(state):
        return state >= 100

    @ghost("toy", start=lambda state: 0, sees=(Ticked,), needs=is_large)
    def ticks(count, before, seen, after):
        return count + 1

    def check(*_):
        yield "called"

    invariants = [
        Invariant("state", "toy", Kind.ALWAYS, "", check, "", needs=is_large, ghosts=(ticks,)),
        Invariant("step", "toy", Kind.TRANSITION, "", check, "", needs=is_large, sees=(Ticked,)),
        Invariant("monitor", "toy", Kind.HISTORY, "", check, "", needs=is_large),
    ]
    checker = Checker.of(MODEL, invariants)
    for state in (0, 100, 0):
        start, initial = checker.start(state)
        after, found = checker.read(start, state, Action(), Transition(state + 1, (Ticked(),)))
        counts = len(initial), len(found), after.ghosts["ticks"]
        assert counts == ((1, 3, 1) if state else (0, 0, 0))


def test_predicates_are_independent_and_follow_the_other_filters():
    asked = []

    def is_even(seen):
        asked.append(seen)
        return seen.request % 2 == 0

    def invariant(name, **filters):
        def check(before, action, after, observed):
            yield name

        return Invariant(name, "toy", Kind.TRANSITION, "", check, "", sees=(Wrote,), **filters)

    even = invariant("even", by=("a",), only=Only(where=is_even))
    large = invariant("large", only=Only(where=lambda seen: seen.request > 1))
    checker = Checker.of(MODEL, [even, large])

    def reported(**fields):
        step = Transition(1, (Wrote(**fields),))
        return [each.invariant for each in checker.read(checker.start(0)[0], 0, Action(), step)[1]]

    assert [reported(request=n) for n in (0, 1, 2, 3, 0)] == [
        [even],
        [],
        [even, large],
        [large],
        [even],
    ]
    asked.clear()
    assert reported(process="b", request=2) == [large]
    assert not asked
