"""The admission webhook invariant reports an object that was created although denied."""

from attrs import evolve

from tests.invariants.kube.apiserver.test_updates import POD, STEP, event
from wavetank.core.defects.kube.j8_webhook_guards_itself import WEBHOOK_CONFIGURATION, WEBHOOK_NAME
from wavetank.invariants.kube.apiserver.admission_webhooks import (
    webhook_denial_prevents_creation as check,
)
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.apiserver.requests import Create
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.frozen_map import FrozenMap


def with_webhook(says: str) -> ControlPlane:
    metadata = ObjectMeta(
        "guard", "", annotations=FrozenMap({f"webhook.wavetank/{WEBHOOK_NAME}": says})
    )
    return KUBE.start(KubeConfig(objects=(evolve(WEBHOOK_CONFIGURATION, metadata=metadata),)))


def test_pod_created_despite_webhook_denial_is_reported() -> None:
    made = (event("created", None, POD, Create(POD)),)
    for says, wrong in (("deny: no", True), ("allow", False)):
        plane = with_webhook(says)
        assert bool(list(check(plane, STEP, plane, made))) == wrong
