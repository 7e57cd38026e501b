"""An invariant detects a faulty request even if the race that makes it harmful does not occur."""

from random import Random

import pytest

from wavetank.core.extensions import lookup_invariant
from wavetank.core.runs.run import Run
from wavetank.core.variants.kube_swarm import random_config
from wavetank.core.variants.kubelet import build_object
from wavetank.invariants.checker import Checker
from wavetank.model.api.selectors import Taint
from wavetank.model.apiserver.requests import Delete
from wavetank.model.assembled.kube import KUBE
from wavetank.model.assembled.network import NETWORK
from wavetank.model.client.effects import Reconciled
from wavetank.model.cluster.failures import BreakWatch, RefuseWrite
from wavetank.model.cluster.process_actions import CatchUp, Receive, Reconcile
from wavetank.model.cluster.rare_user_operations import DeleteWith, TaintNode
from wavetank.model.cluster.users import Apply, DeletePod, Drain
from wavetank.model.evolve import evolve
from wavetank.model.kubelet.references import ResolvedReferences
from wavetank.search.walks.paced_walk import PacedWalk
from wavetank.search.walks.pool import RunPool
from wavetank.search.walks.request_failures import RequestFailureInjector

COLLECTOR, BUDGETS = "garbage-collector", "disruption-controller"


def warmed_up_config(subject: str, **said):
    return evolve(random_config(Random(0), subject), **{"warm_up": 2, **said})


def start_run(model, config, name: str) -> Run:
    return Run(model, config, Checker.of(model, (lookup_invariant(model, name),)))


MISTAKES = {
    "kubelet_and_ttl_deletes_use_uid_precondition": (
        warmed_up_config("evictions"),
        "kubelet.termination.Delete",
        lambda kind, key, uid, **how: Delete(kind, key, **how),
        [DeletePod("default/a")],
    ),
    "gc_keeps_orphan_finalizer_until_dependents_updated": (
        warmed_up_config("replacements"),
        "controllers.garbage_collector.is_error_except_not_found",
        lambda answer: False,
        [
            DeleteWith("Deployment default/web", "Orphan"),
            CatchUp("scheduler"),
            Receive(f"{COLLECTOR}/Deployment"),
            Reconcile(COLLECTOR),
            RefuseWrite(COLLECTOR),
        ],
    ),
    "deployment_propagates_min_ready_seconds": (
        warmed_up_config("replacements"),
        "controllers.deployment._scale_replica_sets",
        lambda *_: [],
        [Apply("Deployment default/web#2")],
    ),
    "daemonset_keeps_up_to_date_pod": (
        warmed_up_config("daemons", taints=(Taint("maintenance", "", "NoSchedule"),)),
        "controllers.daemon_set.planning.node_should_run_daemon_pod",
        lambda owner, node: (not node.spec.taints,) * 2,
        [TaintNode("n1"), DeletePod("default/web-2")],
    ),
    "pdb_resyncs_when_disrupted_pod_entry_expires": (
        warmed_up_config("evictions"),
        "controllers.disruption.Reconciled",
        lambda **_: Reconciled(),
        [BreakWatch(f"{BUDGETS}/Pod"), Drain("n1"), CatchUp("kubectl"), CatchUp(BUDGETS)],
    ),
    "kube_proxy_syncs_on_every_event": (
        NETWORK.config(warm_up=0),
        "services.proxy.slice_service_key",
        lambda each: "",
        [CatchUp("kube-proxy-n1")],
    ),
}
"""By invariant: the variant, a name in the model, its replacement, and the actions."""


@pytest.mark.slow
@pytest.mark.parametrize("name", MISTAKES)
def test_faulty_request_is_detected(name: str, monkeypatch) -> None:
    config, place, wrong, actions = MISTAKES[name]
    start = start_run(NETWORK if isinstance(config, NETWORK.config) else KUBE, config, name)

    def broken() -> bool:
        run = Run.resume(start)
        rounds = (run.follow(run.model.recovery(run.state)) for _ in range(3))
        if run.follow(actions) or any(rounds):
            assert [each.invariant.name for each in run.findings] == [name]
        return bool(run.findings)

    assert not broken()
    monkeypatch.setattr(f"wavetank.model.{place}", wrong)
    assert broken()


def test_failure_is_injected_into_a_one_time_read(monkeypatch) -> None:
    container = {
        "name": "c",
        "image": "c",
        "envFrom": [{"secretRef": {"name": "s", "optional": True}}],
    }
    pod = build_object("Pod", "a", spec={"nodeName": "n1", "containers": [container]})
    name = "container_waits_on_config_read_error"
    start = start_run(KUBE, warmed_up_config("references", objects=(pod,), warm_up=0), name)
    monkeypatch.setattr("wavetank.search.walks.request_failures.INJECTION_BUDGET_SHARE", 100)

    def broken() -> set[str]:
        random = Random(0)
        pool, failures = RunPool(random), RequestFailureInjector(("refuse write",), random)
        undisturbed = next(failures.noting(iter(PacedWalk(start, pool, random)), pool))
        assert not undisturbed.findings
        return {each.invariant.name for run in failures.due() for each in run.findings}

    assert broken() == set()
    monkeypatch.setattr(
        "wavetank.model.kubelet.references.ResolvedReferences",
        lambda read, *why, **data: ResolvedReferences(read, **data),
    )
    assert broken() == {name}
