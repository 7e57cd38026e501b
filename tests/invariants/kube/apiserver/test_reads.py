"""The invariants of reads and watch caches, each on a state that violates it."""

from typing import Any

import pytest
from attrs import evolve

from tests.invariants.kube.test_convergence import PLANE
from wavetank.core.extensions import invariants_for
from wavetank.invariants.checker import Checker
from wavetank.invariants.reference.apiserver.watch_cache import watch_cache_matches_etcd_history
from wavetank.model.api.kinds import store_key
from wavetank.model.api.meta import key_of
from wavetank.model.apiserver.api_server import advance_watch_cache, start_api_server
from wavetank.model.apiserver.requests import Get, List, Response
from wavetank.model.assembled.kube import KUBE
from wavetank.model.client.observed import Answered, Asked
from wavetank.model.client.view import View
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.interface import Transition
from wavetank.model.semantic_types import ProcessName

POD = PLANE.objects("Pod")[0]
KEY = store_key("Pod", key_of(POD))
ME = ProcessName("reader")
LATER = evolve(PLANE, store=PLANE.store.put(KEY, POD))
"""The same with the pod written once more."""

NOW, BEFORE = LATER.store.revision, PLANE.store.revision
PODS = PLANE.store.range("/registry/pods/")


def violations_for(request: Any, response: Response) -> dict[str, tuple[str, ...]]:
    """What is broken when a process has asked this after the last write, and is answered so."""
    checker = Checker.of(KUBE, invariants_for(KUBE))
    readings, _ = checker.start(LATER)
    asked = Transition(LATER, (Asked(ME, "pods", request, True, View(), None),))
    readings, found = checker.read(readings, LATER, PassTime(1), asked)
    assert not found
    answered = Transition(LATER, (Answered(ME, request, response),))
    _, found = checker.read(readings, LATER, PassTime(1), answered)
    return {finding.invariant.name: finding.evidence for finding in found}


def test_stale_get_is_reported() -> None:
    get = Get("Pod", key_of(POD))
    assert violations_for(get, Response(obj=POD, resource_version=NOW)) == {}
    assert "get_without_resource_version_is_fresh" in violations_for(
        get, Response(obj=POD, resource_version=BEFORE - 1)
    )
    assert "get_without_resource_version_is_fresh" in violations_for(get, Response(404, "NotFound"))


@pytest.mark.parametrize(
    ("version", "exact", "is_kept"),
    [(None, False, False), (0, False, True), (NOW, False, False), (BEFORE, True, True)],
)
def test_stale_list_is_reported_unless_requested(
    version: int | None, exact: bool, is_kept: bool
) -> None:
    asked = List("Pod", resource_version=version, exact=exact)
    broken = violations_for(asked, Response(obj=PODS, resource_version=BEFORE))
    assert list(broken) == ([] if is_kept else ["list_honours_requested_resource_version"])


def test_inconsistent_list_snapshot_is_reported() -> None:
    asked = List("Pod", resource_version=0)
    broken = violations_for(asked, Response(obj=PODS[1:], resource_version=BEFORE))
    (evidence,) = broken["list_returns_consistent_snapshot"]
    assert evidence.startswith(
        f"a LIST of Pod by reader at resourceVersion {BEFORE} returned {KEY} as absent, but in "
        "etcd it was present at resourceVersion "
    )
    assert "list_returns_consistent_snapshot" in violations_for(
        asked, Response(obj=PODS, resource_version=NOW)
    )


def watch_cache_violations(plane: ControlPlane, server: Any) -> list[str]:
    """What is said of the cache of an API server after a step."""
    after = evolve(plane, servers=plane.servers.set(server.name, server))
    return list(watch_cache_matches_etcd_history(plane, PassTime(1), after))


def test_watch_cache_that_missed_an_event_is_reported() -> None:
    fresh = start_api_server(PLANE.servers["api-1"], PLANE.store)
    plane = evolve(LATER, servers=PLANE.servers.set("api-1", fresh))
    assert watch_cache_violations(plane, advance_watch_cache(fresh, LATER.store, 48)) == []
    ahead = evolve(fresh, cache=evolve(fresh.cache, revision=NOW))
    assert watch_cache_violations(plane, ahead) == [
        f"the watch cache of api-1 is at resourceVersion {NOW}, but its entry for {KEY} is wrong; "
        f"expected it to be at resourceVersion {NOW}"
    ]


def test_watch_cache_with_a_wrong_initial_list_is_reported() -> None:
    down = evolve(PLANE.servers["api-1"], cache=None)
    plane = evolve(LATER, servers=PLANE.servers.set("api-1", down))
    assert watch_cache_violations(plane, start_api_server(down, LATER.store)) == []
    (missing,) = watch_cache_violations(plane, start_api_server(down, PLANE.store.delete(KEY)))
    assert missing == (
        f"the watch cache of api-1 is at resourceVersion {NOW}, but its entry for {KEY} is wrong; "
        f"expected it to be at resourceVersion {NOW}"
    )
