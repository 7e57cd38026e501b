"""The admission webhooks of recorded sequences, shared by the real server and the model."""

from __future__ import annotations

import json
from string import Template
from typing import Any

from attrs import frozen

from wavetank.model.api.json_mapping import freeze
from wavetank.model.apiserver.admission.simulated_webhooks import (
    FixedVerdictWebhook,
    SlowWebhook,
    WebhookVerdict,
)
from wavetank.model.frozen_map import FrozenMap


@frozen
class CallRecordingWebhook:
    """A webhook that appends its ``name`` and the request to an annotation, to show each call."""

    name: str

    def answer(self, review: Any) -> WebhookVerdict:
        """Allow the request, with a patch."""
        metadata = (review.get("object") or {}).get("metadata") or {}
        before = (metadata.get("annotations") or {}).get("signed", "")
        attributes = [
            review.get(key) or "" for key in ("operation", "name", "subResource", "dryRun")
        ]
        attributes += [
            review["kind"]["kind"],
            review["resource"]["resource"],
            not review["oldObject"],
        ]
        signed = {"signed": f"{before[-100:]} {self.name}({' '.join(map(str, attributes))})"}
        patch = [{"op": "add", "path": "/metadata/annotations", "value": signed}]
        return WebhookVerdict(patch=freeze(patch))


@frozen
class ScriptedWebhook:
    """Responds with the verdict in the object's annotation ``verdict``, which has its fields as
    JSON.

    ``$namespace`` in the annotation stands for that field of the review.
    """

    def answer(self, review: Any) -> WebhookVerdict:
        """Return the annotated verdict. Without the annotation, allow the request."""
        metadata = (review["object"] or review["oldObject"])["metadata"]
        verdict = metadata.get("annotations", {}).get("verdict", "{}")
        return WebhookVerdict(**freeze(json.loads(Template(verdict).safe_substitute(review))))


def _patching_webhook(**operation: Any) -> FixedVerdictWebhook:
    return FixedVerdictWebhook(WebhookVerdict(patch=freeze([operation])))


WEBHOOKS = FrozenMap[str, Any](
    {
        "a.example.com": CallRecordingWebhook("a"),
        "b.example.com": CallRecordingWebhook("b"),
        "allows.example.com": FixedVerdictWebhook(),
        "denies.example.com": FixedVerdictWebhook(WebhookVerdict(False, "no", "Forbidden", 403)),
        "obeys.example.com": ScriptedWebhook(),
        "slow.example.com": SlowWebhook(2),
        "sleeps.example.com": SlowWebhook(30),
        "curt.example.com": FixedVerdictWebhook(WebhookVerdict(False)),
        "spoils.example.com": _patching_webhook(op="remove", path="/nothing"),
        "injects.example.com": _patching_webhook(
            op="add", path="/spec/containers/-", value={"name": "side", "image": "side:1"}
        ),
    }
)
"""The webhooks by name. Calls to any other name get no response."""
