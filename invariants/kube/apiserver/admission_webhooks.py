"""Admission webhooks: an object that a webhook denies is not created.

Source: Kubernetes documentation (Dynamic Admission Control). Webhook configurations are read
directly, not through the model's admission chain.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.oracle.public_facts import is_in_flight, watch_cache_contents
from wavetank.invariants.topics import Only
from wavetank.model.api.kinds import kind_by_name
from wavetank.model.api.webhooks import MutatingWebhookConfiguration, ValidatingWebhookConfiguration
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action

_WEBHOOK_CONFIG_KINDS = (MutatingWebhookConfiguration.kind, ValidatingWebhookConfiguration.kind)

_EXEMPT_KINDS = ("IPAddress", "RangeAllocation", *_WEBHOOK_CONFIG_KINDS)
"""Kinds that bypass webhooks: the API server's internal objects and webhook configurations."""

_BEHAVIOUR_ANNOTATION_PREFIX = "webhook.wavetank/"
"""Prefix of the annotation that scripts a simulated webhook. Its name follows."""

_WEBHOOK_SELECTOR_FIELDS = ("namespaceSelector", "objectSelector", "matchConditions")


def _always_denying_webhooks(plane: ControlPlane) -> Iterator[tuple[str, Any]]:
    """Yield (name, webhook) for each webhook that denies everything and is in all watch caches."""
    for kind in _WEBHOOK_CONFIG_KINDS:
        caches = list(watch_cache_contents(plane, kind).values())
        for key, cached in (caches[0] if caches else {}).items():
            if any(other.get(key) != cached for other in caches):
                continue
            annotations = cached.obj.metadata.annotations
            for hook in cached.obj.rest.get("webhooks") or ():
                behaviour = (
                    annotations.get(f"{_BEHAVIOUR_ANNOTATION_PREFIX}{hook.get('name')}", "")
                    .split(":")[0]
                    .split()
                )
                # Only an unconditional denial counts, from a webhook without selectors.
                if behaviour == ["deny"] and not any(
                    hook.get(each) for each in _WEBHOOK_SELECTOR_FIELDS
                ):
                    yield hook["name"], hook


def _rule_matches_create(rule: Any, kind: str) -> bool:
    """Return whether a webhook rule matches the creation of an object of this kind."""
    kind_info = kind_by_name(kind)
    attributes = (
        ("operations", "CREATE"),
        ("apiGroups", kind_info.group),
        ("apiVersions", kind_info.version),
        ("resources", kind_info.plural),
    )
    matches = all({value, "*"} & set(rule.get(field) or ()) for field, value in attributes)
    return matches and rule.get("scope") in (None, "*")


@transition(
    "kube",
    source="Kubernetes documentation: Dynamic Admission Control",
    sees=(ApiEvent,),
    only=Only(verbs=("created",)),
)
def webhook_denial_prevents_creation(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """No object is created while every API server knows of an admission webhook that denies it."""
    for event in observed:
        if (
            event.verb != "created"
            or event.kind in _EXEMPT_KINDS
            or is_in_flight(before, event.request)  # it may have been admitted earlier
        ):
            continue
        for name, hook in _always_denying_webhooks(before):
            if any(_rule_matches_create(rule, event.kind) for rule in hook.get("rules") or ()):
                yield f"{event.sentence()}, although admission webhook {name} denies the request"
