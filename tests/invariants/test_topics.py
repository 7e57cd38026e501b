"""Filters select the observations that an invariant or a ghost variable receives."""

import pytest
from attrs import frozen

from wavetank.invariants.checker import Checker
from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.invariants.topics import Only
from wavetank.model.world import Action, Component, Layer, Observation, Transition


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


LAYER = Layer("toy", int, int, (), (Component("toy", lambda state: state),), lambda state: ())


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
    @ghost("toy", start=lambda state: (), sees=(Observation,), **filters)
    def received(so_far, before, seen, after):
        return (*so_far, seen)

    def check(before, action, after, observed, so_far):
        yield repr((observed, so_far))

    more = {"sees": (Observation,), "ghosts": (received,), **filters}
    checker = Checker.of(LAYER, [Invariant("toy", "toy", Kind.TRANSITION, "", check, "", **more)])
    good, bad, start = cls(**accepted), cls(**rejected), checker.start(0)[0]
    for observed in ((good, bad, Ticked()), (bad, good, Ticked())):
        _, (finding,) = checker.read(start, 0, Action(), Transition(1, observed))
        assert finding.evidence == (repr(((good, Ticked()),) * 2),)
