"""The model shows defects of real workload controllers, which only their own hunts report."""

import pytest

from wavetank.defects.bank import defect_named
from wavetank.extensions import invariants_for
from wavetank.generation.clusters import Cluster
from wavetank.invariants.checker import Checker
from wavetank.invariants.kube.oracle.revisions import holds_template
from wavetank.model.api.codec import encode
from wavetank.model.api.controller_revision import ControllerRevision
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.wire import freeze
from wavetank.model.cluster.config import web_deployment
from wavetank.model.worlds.kube import KUBE
from wavetank.runs.run import Run
from wavetank.scenarios.player import Player

BREAK = "hold job-controller/Job; break_watch job-controller/Job"
RECREATE = "delete_object Job; settle; apply Job; settle; release; settle"
SCRIPTS = {
    "B20": "roll_out web:2; at deployment-controller:Update:ReplicaSet; scale web 1; settle",
    "T20": f"{BREAK}; {RECREATE}",
}
CONTROLS = {
    "B20": "roll_out web:2; settle; scale web 1; settle",
    "T20": f"hold job-controller/Job; {RECREATE}",
}


def played(anomaly, script, hunt):
    config = defect_named(anomaly).config
    run = Run(KUBE, config, Checker.of(KUBE, invariants_for(KUBE, hunt)))
    player = Player(run, Cluster(config, {}))
    for command in script.split("; "):
        player.play(command)
    if not run.findings:
        run.settle()
    return run


@pytest.mark.slow
@pytest.mark.parametrize("anomaly", SCRIPTS)
def test_anomaly_needs_its_cause_and_is_excused_in_other_hunts(anomaly):
    (finding,) = played(anomaly, SCRIPTS[anomaly], anomaly).findings
    assert finding.invariant.name in defect_named(anomaly).breaks
    assert not played(anomaly, SCRIPTS[anomaly], "").findings
    assert not played(anomaly, CONTROLS[anomaly], anomaly).findings


def test_revision_holds_a_template_however_zero_values_are_encoded():
    owner = web_deployment()
    template = encode(owner.spec.template) | {"$patch": "replace"}

    def holds(**metadata):
        data = {"spec": {"template": template | {"metadata": {**template["metadata"], **metadata}}}}
        return holds_template(ControllerRevision(ObjectMeta("web-1"), data=freeze(data)), owner)

    assert holds(creationTimestamp=None, annotations={})
    assert not holds(annotations={"restartedAt": "now"})
