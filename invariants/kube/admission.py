"""What must hold of admission: nothing is there that nobody would let in.

Sources: Kubernetes documentation (Dynamic Admission Control), and ``kubernetes_invariants`` names
in brackets. Rules of this file: a webhook's configuration is read anew here; what the API servers
make of it is not asked.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from wavetank.invariants.invariant import transition
from wavetank.model.api.kinds import kind_named
from wavetank.model.api.webhooks import (
    MutatingWebhookConfiguration,
    ValidatingWebhookConfiguration,
)
from wavetank.model.apiserver.requests import Create
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.world import Action

_CONFIGURATIONS = (MutatingWebhookConfiguration.kind, ValidatingWebhookConfiguration.kind)
_OWN = ("IPAddress", "RangeAllocation", *_CONFIGURATIONS)
"""Kinds of which no webhook is asked: the server writes them for itself, or they say who is."""

_SAYS = "webhook.wavetank/"
_SELECTORS = ("namespaceSelector", "objectSelector", "matchConditions")


def _denying(plane: ControlPlane) -> Iterator[tuple[str, Any]]:
    """(name, webhook) of those that deny all they are asked of, as every API server knows."""
    caches = [each.cache.objects for each in plane.servers.values() if each.cache is not None]
    for kind in _CONFIGURATIONS:
        known: list[Mapping[str, Any]] = [cache.get(kind) or {} for cache in caches]
        for key, cached in (known[0] if known else {}).items():
            if any(other.get(key) != cached for other in known):
                continue
            said = cached.obj.metadata.annotations
            for hook in cached.obj.rest.get("webhooks") or ():
                words = said.get(f"{_SAYS}{hook.get('name')}", "").split(":")[0].split()
                if words == ["deny"] and not any(hook.get(each) for each in _SELECTORS):
                    yield hook["name"], hook


def _asks_of(rule: Any, kind: str) -> bool:
    """Whether a rule is about new objects of this kind."""
    row = kind_named(kind)
    told = (
        ("operations", "CREATE"),
        ("apiGroups", row.group),
        ("apiVersions", row.version),
        ("resources", row.plural),
    )
    every = all({word, "*"} & set(rule.get(field) or ()) for field, word in told)
    return every and rule.get("scope") in (None, "*")


def _was_let_in_before(plane: ControlPlane, event: ApiEvent) -> bool:
    """Whether an API server was at work on the request already: admission comes first."""
    at_work = (each for server in plane.servers.values() for each in server.handling.values())
    return any(each.request is event.request for each in at_work)


@transition("kube", source="Dynamic Admission Control [ADM-1]", sees=(ApiEvent,))
def what_a_webhook_denies_is_not_made(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """No object is created while every API server knows of a webhook that denies it."""
    for event in observed:
        if event.verb != "created" or event.kind in _OWN or _was_let_in_before(before, event):
            continue
        for name, hook in _denying(before):
            if any(_asks_of(rule, event.kind) for rule in hook.get("rules") or ()):
                yield f"{event.sentence()}, which webhook {name} denies"


@transition(
    "kube",
    source="Kubernetes documentation: Resource Quotas [QUOTA-1]",
    sees=(ApiEvent,),
    of=("ResourceQuota",),
)
def no_quota_is_overdrawn(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A new pod is charged to a quota as one, and only while that has room for it."""
    for seen in observed:
        is_pod = isinstance(seen.request, Create) and seen.request.obj.kind == "Pod"
        if seen.kind == "ResourceQuota" and is_pod:
            had, has, most = (
                str((each.status.rest.get(part) or {}).get("pods"))
                for each, part in ((seen.before, "used"), (seen.obj, "used"), (seen.obj, "hard"))
            )
            if (had + has + most).isdecimal() and not int(had) + 1 == int(has) <= int(most):
                yield f"{seen.sentence()}: it counted {had} pods of {most}, and now {has}"
