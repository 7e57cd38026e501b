"""Each guarantee about devices accepts a correct state, and catches a hand-made violation."""

import pytest

from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import declared_invariants
from wavetank.invariants.kube.scheduler import device_allocation as devices
from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.kinds import owner_of, store_key_of
from wavetank.model.api.meta import UntypedStruct, key_of
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.observed import ApiEvent, Bound
from wavetank.model.evolve import evolve
from wavetank.search.generation.clusters import build_cluster
from wavetank.search.generation.subjects import all_subjects
from wavetank.search.scenarios.player import ScenarioPlayer
from wavetank.search.scenarios.seed_corpus import seeds_for_real_components, shipped_seeds

RECIPE = {"subject": "device_allocation", "nodes.zones": "ab"}
CONFIG = build_cluster(RECIPE | {"p1.claims": "shared", "p2.claims": "other"}).config
PLANE = KUBE.start(evolve(CONFIG, real_components=("scheduler", "resourceclaim-controller")))
VERSIONS = devices.device_inventory_versions.start(PLANE)
P1, P2 = PLANE.objects("Pod")
BOUND = evolve(P1, spec=evolve(P1.spec, node_name="n1"))
GPU1, GPU2, NIC = "gpu/gpus-n1/d0", "gpu/gpus-n2/d0", "nic/nics/d0"


def claim(name, *given, pod=None):
    results = [
        {"request": "main", "driver": f"{driver}.example.com", "pool": pool, "device": device}
        for driver, pool, device in (each.split("/") for each in given)
    ]
    status = {"allocation": {"devices": {"results": results}}} if given else {}
    if pod:
        user = {"resource": "pods", "name": pod.metadata.name, "uid": pod.metadata.uid}
        status["reservedFor"] = [user]
    return evolve(
        PLANE.object("ResourceClaim", f"default/{name}"), status=UntypedStruct(freeze(status))
    )


def cluster_with(*objects):
    store = PLANE.store
    for each in objects:
        store = store.put(store_key_of(each), each)
    return evolve(PLANE, store=store)


def write_violations(check, new, others, *ghosts):
    before, after, key = cluster_with(*others), cluster_with(*others, new), key_of(new)
    old = before.object(new.kind, key)
    seen = ApiEvent("updated", new.kind, key, new.metadata.uid, 99, "scheduler", new, old, None, 0)
    return " ".join(check(before, None, after, (seen,), *ghosts))


def test_a_device_in_two_claims_is_caught_unless_a_restart_hid_the_first():
    check, first = devices.device_is_allocated_at_most_once, claim("shared", GPU1)
    assert "other and default/shared" in write_violations(check, claim("other", GPU1), [first], ())
    assert not write_violations(check, claim("other", GPU2), [first], ())
    missed = {(first.metadata.uid, "gpu.example.com/gpus-n1/d0")}
    assert not write_violations(check, claim("other", GPU1), [first], missed)


@pytest.mark.parametrize(
    ("given", "words"),
    [((GPU1, GPU2), "wrong number"), ((NIC,), "no published gpu"), (("gpu/x/d0",), "no published")],
)
def test_an_allocation_that_differs_from_its_request_is_caught(given, words):
    check = devices.device_allocation_matches_request
    assert words in write_violations(check, claim("shared", *given), [], VERSIONS)
    assert not write_violations(check, claim("shared", GPU1), [], VERSIONS)


def test_a_binding_without_usable_devices_is_caught():
    def said(stored):
        seen = (Bound(key_of(P1), P1.metadata.uid, "n1", "scheduler"),)
        after = cluster_with(stored, BOUND)
        return " ".join(
            devices.pod_is_bound_only_with_its_devices(PLANE, None, after, seen, VERSIONS)
        )

    assert not said(claim("shared", GPU1, pod=P1))
    assert "is not allocated" in said(claim("shared"))
    assert "is not reserved" in said(claim("shared", GPU1, pod=P2))
    assert "cannot reach" in said(claim("shared", GPU2, pod=P1))


def test_deallocation_under_a_running_pod_is_caught():
    check, used = devices.claim_in_use_stays_allocated, claim("shared", GPU1, pod=P1)
    finished = evolve(BOUND, status=evolve(P1.status, phase="Succeeded"))
    assert "uses it on node n1" in write_violations(check, claim("shared"), [used, BOUND], ())
    assert write_violations(check, claim("shared"), [claim("shared", GPU1), BOUND], ())
    assert not write_violations(check, claim("shared"), [used, finished], ())


def test_a_reservation_for_a_finished_or_replaced_pod_is_caught():
    check, used = devices.claim_reservation_ends_with_its_pod, claim("shared", GPU1, pod=P1)
    assert not list(check(cluster_with(used, BOUND)))
    assert list(check(cluster_with(used, evolve(BOUND, status=evolve(P1.status, phase="Failed")))))
    assert list(check(cluster_with(used, evolve(P1, metadata=evolve(P1.metadata, uid="new")))))


@pytest.mark.parametrize(("verb", "word"), [("updated", "reserved"), ("created", "created")])
def test_claims_that_a_finished_pod_keeps_getting_are_caught(verb, word):
    old, new = claim("shared", GPU1), claim("shared", GPU1, pod=P1)
    if verb == "created":
        owned = evolve(old.metadata, owner_references=(owner_of(P1),))
        old, new = None, evolve(claim("shared"), metadata=owned)
    seen = ApiEvent(verb, new.kind, key_of(new), "uid", 99, "controller", new, old, None, 0)

    def said(phase, times):
        plane, given = cluster_with(evolve(BOUND, status=evolve(P1.status, phase=phase))), ()
        for _ in range(times):
            given = devices.claims_given_to_finished_pods.fold(given, plane, seen, plane)
        return " ".join(
            devices.finished_pod_stops_getting_claims(plane, None, plane, (seen,), given)
        )

    assert f"{word} a claim 3 times" in said("Succeeded", 3)
    assert not said("Succeeded", 2)
    assert not said("Running", 3)


def test_an_allocation_that_no_pod_uses_or_waits_for_is_caught():
    check, unreserved = devices.unused_claim_is_eventually_deallocated, claim("shared", GPU1)
    finished = evolve(BOUND, status=evolve(P1.status, phase="Succeeded"))
    assert not list(check(cluster_with(unreserved)))
    assert "still holds" in next(check(cluster_with(unreserved, finished)))


def test_a_pending_pod_is_caught_only_while_a_device_is_free():
    check = devices.pod_with_free_devices_is_eventually_bound
    (said,) = check(cluster_with(BOUND, claim("shared", GPU1, pod=P1)))
    assert "default/p2 is still Pending, although it fits on node n2" in said
    assert not list(check(cluster_with(BOUND, claim("shared", GPU1, GPU2, pod=P1))))


def test_the_models_scheduler_is_not_expected_to_allocate():
    checked = (devices.pod_is_bound_only_with_its_devices.__name__,)
    invariants = [each for each in declared_invariants() if each.name in checked]
    run = Run(KUBE, CONFIG, Checker.of(KUBE, invariants))
    ScenarioPlayer(run, build_cluster(RECIPE)).play("settle")
    assert all(pod.spec.node_name for pod in run.state.objects("Pod"))
    assert invariants
    assert not run.findings


def test_only_real_hunts_get_the_subject_and_its_seeds():
    assert "device_allocation" not in all_subjects()
    own = seeds_for_real_components()[len(shipped_seeds()) :]
    assert "device_allocation" in {each.recipe.get("subject") for each in own}
    assert "device_allocation" not in {each.recipe.get("subject") for each in shipped_seeds()}
