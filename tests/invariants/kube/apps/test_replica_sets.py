"""The ReplicaSet invariants report a pod created for a terminating ReplicaSet."""

from __future__ import annotations

from tests.invariants.kube.running_pod import POD
from tests.model.controllers.conftest import ControllerDriver
from wavetank.invariants.reference.apps.replica_sets import (
    replicaset_creates_no_pods_while_terminating,
)
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.workloads import ReplicaSet, ReplicaSetSpec
from wavetank.model.apiserver.requests import Create
from wavetank.model.client.observed import Asked
from wavetank.model.controllers.replica_set import REPLICA_SET_CONTROLLER


def test_pod_created_for_a_terminating_replica_set_is_reported() -> None:
    controller = ControllerDriver(REPLICA_SET_CONTROLLER)
    metadata = ObjectMeta("web", uid="rs", deletion_timestamp=9)
    controller.sees(ReplicaSet(metadata, ReplicaSetSpec(1)))
    view = controller.around.view
    asked = Asked(REPLICA_SET_CONTROLLER.name, "default/web", Create(POD), True, view, None)
    (said,) = replicaset_creates_no_pods_while_terminating(None, asked)
    assert said.endswith("although ReplicaSet default/web is being deleted")
