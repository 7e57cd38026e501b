"""``by=`` and ``of=`` in users' declarations, and the observation types that they can import."""

import pytest

import wavetank
from wavetank import (
    KUBE,
    ApiEvent,
    Asked,
    BecameLeader,
    Bound,
    Invoked,
    KubeConfig,
    Only,
    PodStarted,
    RbacRole,
    ghost,
    history,
    invariants_for,
    model_named,
    transition,
    trigger,
)
from wavetank.core.models import all_models
from wavetank.core.registration import CUSTOM_CONTROLLER_INVARIANTS
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import declared_invariants
from wavetank.model.apiserver.requests import request_target


def received_observations(decorator, **filters):
    """Return what a reader with these filters receives while the example cluster starts."""
    found = []

    def monitor(memory, seen):
        found.append(seen)
        yield from ()

    def step(before, action, after, observed, *ghosts):
        found.extend(observed if not ghosts else ())
        yield from ()

    def fold(value, before, seen, after):
        found.append(seen)
        return value

    if decorator is history:
        history("kube", **filters)(monitor)
    elif decorator is transition:
        transition("kube", **filters)(step)
    elif decorator is ghost:
        ghosts = (ghost("kube", start=lambda cluster: 0, **filters)(fold),)
        transition("kube", sees=(Bound,), ghosts=ghosts)(step)
    else:
        unless = trigger("kube", **filters)(lambda before, seen, after: found.append(seen))
        transition("kube", sees=(Bound,), ghosts=(unless,))(step)
    own = [inv for inv in declared_invariants() if inv.name in ("monitor", "step")]
    run = Run(KUBE, KubeConfig(), Checker.of(KUBE, own))
    for _ in range(4):
        run.follow(KUBE.recovery(run.state))
    return found


@pytest.mark.parametrize("decorator", [history, transition, ghost, trigger])
def test_by_selects_the_writer_of_an_api_event(decorator):
    events = received_observations(decorator, sees=(ApiEvent,), by=("scheduler",))
    assert {(event.by, event.kind) for event in events} == {("scheduler", "Pod")}


def test_by_and_of_filters_together_can_match_nothing():
    assert (
        received_observations(history, sees=(ApiEvent,), by=("scheduler",), of=("Deployment",))
        == []
    )


def test_of_selects_the_kind_of_a_request():
    requests = received_observations(history, sees=(Asked,), of=("ReplicaSet",))
    assert {request_target(seen.request)[0] for seen in requests} == {"ReplicaSet"}


def test_by_without_sees_matches_observations_naming_the_process():
    found = received_observations(history, by=("scheduler",))
    assert {ApiEvent, Asked, Bound} <= {type(seen) for seen in found}
    assert {getattr(seen, "process", None) or seen.by for seen in found} == {"scheduler"}


def test_only_filter_combines_with_by_and_of():
    only = Only(where=lambda event: event.verb == "created")
    events = received_observations(history, sees=(ApiEvent,), by=("replicaset-",), only=only)
    assert {(event.verb, event.kind) for event in events} == {("created", "Pod")}


@pytest.mark.parametrize(
    ("decorator", "filters", "message"),
    [
        (history, {"sees": (ApiEvent, PodStarted), "by": ("a",)}, "cannot filter PodStarted"),
        (history, {"sees": (BecameLeader,), "of": ("Pod",)}, "which names no kind"),
        (history, {"sees": (Invoked,), "of": ("Pod",)}, "which names no kind"),
        (transition, {"by": ("scheduler",)}, "add sees="),
        (ghost, {"of": ("Pod",)}, "add sees="),
        (trigger, {"sees": (ApiEvent,), "by": "scheduler"}, "must be a tuple"),
    ],
)
def test_a_filter_that_cannot_apply_is_rejected(decorator, filters, message):
    with pytest.raises(TypeError, match=message):
        received_observations(decorator, **filters)


def test_every_observation_that_a_built_in_invariant_sees_is_public():
    for module in CUSTOM_CONTROLLER_INVARIANTS:
        __import__(module)
    for entry in all_models():
        invariants_for(model_named(entry.name))
    readers = [each for inv in declared_invariants() for each in (inv, *inv.all_ghosts)]
    seen = {cls for reader in readers for cls in reader.sees or ()}
    assert Asked in seen
    assert {cls for cls in seen if getattr(wavetank, cls.__name__, None) is not cls} == set()


def test_the_rbac_role_is_public():
    assert RbacRole.kind == "Role"
    assert KUBE.start(KubeConfig()).objects(RbacRole) == ()
