"""A workload that never becomes ready is removed with its own budgets, and with no others."""

import pytest
from attrs import evolve

from wavetank.core.models import model_named
from wavetank.core.variants.building_blocks import web_pdb, with_metadata, with_pod_template
from wavetank.engine.operations.runs import OperationPlayer, build_operations_checker
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.namespace import Namespace
from wavetank.model.cluster.config import KubeConfig, web_deployment
from wavetank.model.frozen_map import FrozenMap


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
