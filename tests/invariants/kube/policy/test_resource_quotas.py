"""The ResourceQuota invariants report usage charged beyond the hard limit."""

from __future__ import annotations

from tests.checks.whatif.dumps import decode_items, object_json
from tests.invariants.kube.apiserver.test_admission import with_webhook
from tests.invariants.kube.apiserver.test_updates import POD, STEP, event
from wavetank.invariants.kube.policy.resource_quotas import (
    quota_usage_never_raised_above_hard_limit,
)
from wavetank.model.apiserver.requests import Create


def test_quota_usage_above_the_hard_limit_is_reported() -> None:
    one, two, three = decode_items(
        *(
            object_json(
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
            bool(list(quota_usage_never_raised_above_hard_limit(plane, STEP, plane, charged)))
            == wrong
        )
