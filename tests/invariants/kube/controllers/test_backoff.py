"""A rejected request that is repeated without back-off is reported."""

import pytest

from tests.invariants.kube.controllers.planted_faults import STATEFUL_SET, WEB, cluster
from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import lookup_invariant
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.model.frozen_map import FrozenMap
from wavetank.search.generation.clusters import GeneratedCluster
from wavetank.search.scenarios.player import ScenarioPlayer

REQUEUED = "requeued the key without a rate limit"
NO_RATE_LIMIT = ("client.effects", "try_again", ", is_rate_limited=True", "")
RETRY_LOOP = """yield Create(wanted)
    while created.code >= 500:
        created = yield Create(wanted)"""

FAULTS = {
    "replicaset-controller:Create:Pod": (NO_RATE_LIMIT, 3, REQUEUED),
    "statefulset-controller:Create:Pod": (
        (
            "controllers.stateful_set.controller",
            "_sync_stateful_set",
            "requeue_after_error(failed)",
            "Reconciled(0)",
        ),
        3,
        REQUEUED,
    ),
    "kubelet:UpdateStatus:Pod": (NO_RATE_LIMIT, 1, REQUEUED),
    "scheduler:Bind:Pod": (
        ("scheduler.queue", "remaining_backoff_seconds", "0 if failed is None", "0 if True"),
        1,
        REQUEUED,
    ),
    "deployment-controller:Create:ReplicaSet": (
        (
            "controllers.new_replica_set",
            "create_new_replica_set",
            "yield Create(wanted)",
            RETRY_LOOP,
        ),
        6,
        "rejected 5 times",
    ),
}


def evidence(site, refusals):
    workload = STATEFUL_SET if site.startswith("statefulset") else WEB
    config = cluster(workload, faults=FrozenMap({"refuse write": refusals}))
    invariant = lookup_invariant(KUBE, "controller_retries_rejected_request_with_backoff")
    run = Run(KUBE, config, Checker.of(KUBE, [invariant]))
    player = ScenarioPlayer(run, GeneratedCluster(config, {}))
    for command in (*(f"at {site}", "refuse_write") * refusals, "settle", "wait 1"):
        player.play(command)
    assert run.findings or run.state.faults.is_spent("refuse write")
    return run.findings[0].evidence[0] if run.findings else ""


@pytest.mark.slow
@pytest.mark.parametrize("site", FAULTS)
def test_a_retry_without_backoff_is_reported(site):
    (module, *edit), refusals, expected = FAULTS[site]
    assert evidence(site, refusals) == ""
    with apply_edits([SourceEdit(f"wavetank.model.{module}", *edit)]):
        assert expected in evidence(site, refusals)
