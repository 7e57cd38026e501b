"""The converged cluster from which the routine operations start."""

import pytest
from attrs import evolve

from tests.checks.small_inputs import as_text, job, workload
from wavetank.core.models import model_named
from wavetank.core.runs.run import initial_state
from wavetank.core.variants.building_blocks import web_pdb, with_metadata, with_pod_template
from wavetank.engine.operations.runs import OperationPlayer, build_operations_checker
from wavetank.manifests.inventory.configuration import build_kube_config
from wavetank.manifests.read import read_manifests_text
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.namespace import Namespace
from wavetank.model.assembled import warm_start
from wavetank.model.cluster.config import KubeConfig, web_deployment
from wavetank.model.digest import make_caching_digest
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.container import EXIT_CODES_ANNOTATION, NEVER_EXITS


@pytest.mark.slow
def test_the_budget_of_another_namespace_stays():
    stuck = with_pod_template(web_deployment(), node_selector=FrozenMap({"pool": "none"}))
    own = web_pdb(min_available=1)
    others = (
        Namespace(ObjectMeta("other", "")),
        *(with_metadata(each, namespace="other") for each in (web_deployment(), own)),
    )
    config = evolve(KubeConfig(), objects=(stuck, own, *others))
    player = OperationPlayer(lambda run: {"Deployment default/web"})
    checker = build_operations_checker(model_named("operations"))
    assert player.converge(config, checker, lambda run: None).objects == others


def hanging_job():
    obj = job()
    obj["spec"]["template"]["metadata"] = {"annotations": {EXIT_CODES_ANNOTATION: NEVER_EXITS}}
    return obj


@pytest.mark.slow
@pytest.mark.parametrize(
    ("obj", "is_reused"),
    [
        (workload(), True),
        (workload(pod={"nodeSelector": {"pool": "none"}}), True),
        (hanging_job(), False),
    ],
    ids=["ready", "stuck", "other rounds"],
)
def test_the_rounds_to_converge_are_reused_as_the_warm_up(obj, is_reused, monkeypatch):
    model = model_named("operations")
    cold, _ = build_kube_config(read_manifests_text([("app.yaml", as_text([obj]))]))
    player = OperationPlayer(lambda run: ())
    config = player.converge(cold, build_operations_checker(model), lambda run: None)
    expected = model.start(config)
    if is_reused:
        monkeypatch.delattr(warm_start, "run_fair_round")
    state = initial_state(model, config)
    digest = make_caching_digest()
    assert state == expected
    assert digest(state) == digest(expected)
