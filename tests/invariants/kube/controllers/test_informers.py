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


def notification_violations(before: object, action: Action, *expected: Notified) -> list[str]:
    """Return the violations of a step with only these notifications, ignoring the real ones."""
    moved: Transition = KUBE.step(before, action)
    seen = expected or tuple(each for each in moved.observed if isinstance(each, Notified))
    assert seen
    return list(informer_notifies_handlers_once_per_change(before, action, moved.state, seen))


def notification_in(before: object, action: Action) -> Notified:
    """Return the notifications that the handlers receive in this step."""
    (seen,) = (e for e in KUBE.step(before, action).observed if isinstance(e, Notified))
    return seen


def test_handlers_are_notified_once_per_change() -> None:
    reported = notification_in(BEFORE, Receive(PODS))
    assert notification_violations(BEFORE, Receive(PODS)) == []
    assert notification_violations(BEFORE, Receive(PODS), evolve(reported, events=())) == [
        f"Pod {POD} changed in the cache of scheduler, but its event handlers were not notified"
    ]
    assert notification_violations(
        BEFORE, Receive(PODS), evolve(reported, events=reported.events * 2)
    ) == [
        f"the event handlers of scheduler received ADDED for Pod {POD}, but the cache did not "
        "change, or the event is a duplicate"
    ]


def test_deletion_found_by_a_relist_is_notified_once() -> None:
    """client-go's DeletedFinalStateUnknown."""
    plane = KUBE.step(BEFORE, CatchUp("scheduler")).state
    plane = KUBE.step(plane, BreakWatch(PODS)).state
    plane = KUBE.step(plane, DeletePod(POD, force=True)).state
    plane = KUBE.step(plane, CatchUp("replicaset-controller")).state
    reported = notification_in(plane, Relist(PODS))
    gone = [event for event in reported.events if event.type == "DELETED"]
    assert [event.key for event in gone] == [POD]
    assert notification_violations(plane, Relist(PODS)) == []
    others = tuple(event for event in reported.events if event not in gone)
    assert notification_violations(plane, Relist(PODS), evolve(reported, events=others)) == [
        f"Pod {POD} changed in the cache of scheduler, but its event handlers were not notified"
    ]
