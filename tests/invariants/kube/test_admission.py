"""Objects that a webhook denies, and how it would look if one were made all the same."""

from attrs import evolve

from tests.invariants.kube.test_single_writes import POD, STEP, event
from tests.whatif.dumps import decoded, thing
from wavetank.defects.kube.j8_webhook_guards_itself import GUARD, NAME
from wavetank.invariants.kube.apiserver.admission_webhooks import (
    what_a_webhook_denies_is_not_made as check,
)
from wavetank.invariants.kube.policy.resource_quotas import no_quota_is_charged_beyond_its_limit
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.apiserver.requests import Create
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.worlds.kube import KUBE


def with_webhook(says: str) -> ControlPlane:
    metadata = ObjectMeta("guard", "", annotations=FrozenMap({f"webhook.wavetank/{NAME}": says}))
    return KUBE.start(KubeConfig(objects=(evolve(GUARD, metadata=metadata),)))


def test_a_pod_that_is_denied_is_told() -> None:
    made = (event("created", None, POD, Create(POD)),)
    for says, wrong in (("deny: no", True), ("allow", False)):
        plane = with_webhook(says)
        assert bool(list(check(plane, STEP, plane, made))) == wrong


def test_a_quota_that_is_overdrawn_is_told() -> None:
    one, two, three = decoded(
        *(
            thing(
                "ResourceQuota",
                "team",
                status={"hard": {"memory": "2Gi"}, "used": {"memory": f"{n}Gi"}},
            )
            for n in (1, 2, 3)
        )
    )
    plane = with_webhook("allow")
    for was, now, wrong in ((one, two, False), (two, three, True)):
        charged = (event("updated", was, now, Create(POD)),)
        assert (
            bool(list(no_quota_is_charged_beyond_its_limit(plane, STEP, plane, charged))) == wrong
        )
