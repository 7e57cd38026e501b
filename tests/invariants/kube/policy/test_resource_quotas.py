"""The ResourceQuota invariants report usage charged beyond the hard limit."""

from __future__ import annotations

from tests.checks.whatif.dumps import decoded, thing
from tests.invariants.kube.apiserver.test_admission import with_webhook
from tests.invariants.kube.apiserver.test_updates import POD, STEP, event
from wavetank.invariants.kube.policy.resource_quotas import (
    quota_usage_never_raised_above_hard_limit,
)
from wavetank.model.apiserver.requests import Create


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
            bool(list(quota_usage_never_raised_above_hard_limit(plane, STEP, plane, charged)))
            == wrong
        )
