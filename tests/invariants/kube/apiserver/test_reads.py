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
from wavetank.model.apiserver.api_server import follow, start_api_server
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


def said(request: Any, response: Response) -> dict[str, tuple[str, ...]]:
    """What is broken when a process has asked this after the last write, and is answered so."""
    checker = Checker.of(KUBE, invariants_for(KUBE))
    readings, _ = checker.start(LATER)
    asked = Transition(LATER, (Asked(ME, "pods", request, True, View(), None),))
    readings, found = checker.read(readings, LATER, PassTime(1), asked)
    assert not found
    answered = Transition(LATER, (Answered(ME, request, response),))
    _, found = checker.read(readings, LATER, PassTime(1), answered)
    return {finding.invariant.name: finding.evidence for finding in found}


def test_a_get_that_shows_the_past() -> None:
    get = Get("Pod", key_of(POD))
    assert said(get, Response(obj=POD, resource_version=NOW)) == {}
    assert "get_without_resource_version_is_fresh" in said(
        get, Response(obj=POD, resource_version=BEFORE - 1)
    )
    assert "get_without_resource_version_is_fresh" in said(get, Response(404, "NotFound"))


@pytest.mark.parametrize(
    ("version", "exact", "is_kept"),
    [(None, False, False), (0, False, True), (NOW, False, False), (BEFORE, True, True)],
)
def test_a_list_of_the_past(version: int | None, exact: bool, is_kept: bool) -> None:
    asked = List("Pod", resource_version=version, exact=exact)
    broken = said(asked, Response(obj=PODS, resource_version=BEFORE))
    assert list(broken) == ([] if is_kept else ["list_honours_requested_resource_version"])


def test_a_list_that_was_never_the_state() -> None:
    asked = List("Pod", resource_version=0)
    broken = said(asked, Response(obj=PODS[1:], resource_version=BEFORE))
    (evidence,) = broken["list_returns_consistent_snapshot"]
    assert evidence.startswith(
        f"a LIST of Pod by reader at resourceVersion {BEFORE} returned {KEY} as absent, but in "
        "etcd it was present at resourceVersion "
    )
    assert "list_returns_consistent_snapshot" in said(
        asked, Response(obj=PODS, resource_version=NOW)
    )


def with_server(plane: ControlPlane, server: Any) -> list[str]:
    """What is said of the cache of an API server after a step."""
    after = evolve(plane, servers=plane.servers.set(server.name, server))
    return list(watch_cache_matches_etcd_history(plane, PassTime(1), after))


def test_a_watch_cache_that_has_missed_an_event() -> None:
    fresh = start_api_server(PLANE.servers["api-1"], PLANE.store)
    plane = evolve(LATER, servers=PLANE.servers.set("api-1", fresh))
    assert with_server(plane, follow(fresh, LATER.store, 48)) == []
    ahead = evolve(fresh, cache=evolve(fresh.cache, revision=NOW))
    assert with_server(plane, ahead) == [
        f"the watch cache of api-1 is at resourceVersion {NOW}, but its entry for {KEY} is wrong; "
        f"expected it to be at resourceVersion {NOW}"
    ]


def test_a_watch_cache_that_begins_with_a_wrong_list() -> None:
    down = evolve(PLANE.servers["api-1"], cache=None)
    plane = evolve(LATER, servers=PLANE.servers.set("api-1", down))
    assert with_server(plane, start_api_server(down, LATER.store)) == []
    (missing,) = with_server(plane, start_api_server(down, PLANE.store.delete(KEY)))
    assert missing == (
        f"the watch cache of api-1 is at resourceVersion {NOW}, but its entry for {KEY} is wrong; "
        f"expected it to be at resourceVersion {NOW}"
    )
