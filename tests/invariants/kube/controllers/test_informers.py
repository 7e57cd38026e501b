"""Event handler notifications are compared with the changes to the informer's cache."""

from __future__ import annotations

from attrs import evolve

from tests.invariants.kube.apiserver.test_watches import BEFORE, PODS
from wavetank.invariants.reference.controllers.informers import (
    informer_notifies_handlers_once_per_change,
)
from wavetank.model.api.meta import key_of
from wavetank.model.assembled.kube import KUBE
from wavetank.model.client.observed import Notified
from wavetank.model.cluster.failures import BreakWatch
from wavetank.model.cluster.process_actions import CatchUp, Receive, Relist
from wavetank.model.cluster.users import DeletePod
from wavetank.model.interface import Action, Transition

POD = key_of(BEFORE.objects("Pod")[0])
"""The first of the pods."""


def said(before: object, action: Action, *told: Notified) -> list[str]:
    """All that is said of a step in which just this was told; of what really was, for nothing."""
    moved: Transition = KUBE.step(before, action)
    seen = told or tuple(each for each in moved.observed if isinstance(each, Notified))
    assert seen
    return list(informer_notifies_handlers_once_per_change(before, action, moved.world, seen))


def told_in(before: object, action: Action) -> Notified:
    """What the handlers are told in this step."""
    (seen,) = (e for e in KUBE.step(before, action).observed if isinstance(e, Notified))
    return seen


def test_a_change_is_told_once() -> None:
    told = told_in(BEFORE, Receive(PODS))
    assert said(BEFORE, Receive(PODS)) == []
    assert said(BEFORE, Receive(PODS), evolve(told, events=())) == [
        f"Pod {POD} changed in the cache of scheduler, but its event handlers were not notified"
    ]
    assert said(BEFORE, Receive(PODS), evolve(told, events=told.events * 2)) == [
        f"the event handlers of scheduler received ADDED for Pod {POD}, but the cache did not "
        "change, or the event is a duplicate"
    ]


def test_what_has_vanished_while_nobody_looked_is_told_once_too() -> None:
    """client-go's DeletedFinalStateUnknown."""
    plane = KUBE.step(BEFORE, CatchUp("scheduler")).world
    plane = KUBE.step(plane, BreakWatch(PODS)).world
    plane = KUBE.step(plane, DeletePod(POD, force=True)).world
    plane = KUBE.step(plane, CatchUp("replicaset-controller")).world
    told = told_in(plane, Relist(PODS))
    gone = [event for event in told.events if event.type == "DELETED"]
    assert [event.key for event in gone] == [POD]
    assert said(plane, Relist(PODS)) == []
    others = tuple(event for event in told.events if event not in gone)
    assert said(plane, Relist(PODS), evolve(told, events=others)) == [
        f"Pod {POD} changed in the cache of scheduler, but its event handlers were not notified"
    ]
