"""The invariants of watches report a gap in the events and a stale relist."""

from __future__ import annotations

from attrs import evolve

from wavetank.invariants.reference.apiserver.watches import watch_delivers_each_change_once_in_order
from wavetank.invariants.reference.controllers.informers import (
    informer_relist_is_never_older_than_cache,
)
from wavetank.model.api.kinds import store_key
from wavetank.model.api.meta import key_of
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.cluster import ControlPlane, Informer
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.failures import BreakWatch
from wavetank.model.cluster.process_actions import CatchUp, Receive, Relist
from wavetank.model.cluster.servers import ServerReceives

PODS = "scheduler/Pod"


def state_with_undelivered_pods() -> ControlPlane:
    """Three pods, of which the scheduler has not been notified."""
    plane = KUBE.start(KubeConfig())
    for name in ("deployment-controller", "replicaset-controller"):
        plane = KUBE.step(plane, CatchUp(name)).state
    while KUBE.why_not(plane, ServerReceives("api-1")) is None:
        plane = KUBE.step(plane, ServerReceives("api-1")).state
    return plane


BEFORE = state_with_undelivered_pods()


def with_watch_position(plane: ControlPlane, position: int) -> ControlPlane:
    """The state in which the scheduler has come as far with its pods."""
    informer = evolve(plane.informers["Pod"]["scheduler"], position=position)
    watching = plane.informers["Pod"].set("scheduler", informer)
    return evolve(plane, informers=plane.informers.set("Pod", watching))


def test_skipped_watch_event_is_reported() -> None:
    after = KUBE.step(BEFORE, Receive(PODS)).state
    assert list(watch_delivers_each_change_once_in_order(BEFORE, Receive(PODS), after)) == []
    first = after.informers["Pod"]["scheduler"].position
    (said,) = watch_delivers_each_change_once_in_order(
        BEFORE, Receive(PODS), with_watch_position(after, first + 1)
    )
    pod = after.objects("Pod")[0].metadata.name
    assert said.endswith(f"and skipped the change of Pod default/{pod} at resourceVersion {first}")


def test_skipped_event_is_found_among_many_of_another_kind() -> None:
    store, node, pod = BEFORE.store, BEFORE.objects("Node")[0], BEFORE.objects("Pod")[0]
    for each in (*[node] * 400, pod, *[node] * 400):
        store = store.put(store_key(each.kind, key_of(each)), each)
    before = with_watch_position(evolve(BEFORE, store=store), BEFORE.store.revision)
    after = with_watch_position(before, store.revision)
    (said,) = watch_delivers_each_change_once_in_order(before, Receive(PODS), after)
    assert said.endswith(f"at resourceVersion {BEFORE.store.revision + 401}")


def test_repeated_watch_event_is_reported() -> None:
    same = list(watch_delivers_each_change_once_in_order(BEFORE, Receive(PODS), BEFORE))
    assert len(same) == 1


def test_stale_relist_is_reported() -> None:
    broken = KUBE.step(BEFORE, BreakWatch(PODS)).state
    after = KUBE.step(broken, Relist(PODS)).state
    assert list(informer_relist_is_never_older_than_cache(broken, Relist(PODS), after)) == []
    assert Informer().position < broken.informers["Pod"]["scheduler"].position
    assert (
        len(
            list(
                informer_relist_is_never_older_than_cache(
                    broken, Relist(PODS), with_watch_position(after, 1)
                )
            )
        )
        == 1
    )
