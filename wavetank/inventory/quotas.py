"""What ResourceQuotas say to further pods, and to those that replace others."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from wavetank.inventory.pod_index import Facts
from wavetank.model.api.carried import within
from wavetank.model.api.kinds import kind_named
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.quantity import format_amount
from wavetank.model.apiserver.admission import usage


def _quotas(facts: Facts, space: str) -> Iterator[tuple[Any, Mapping[str, int], Counter[str]]]:
    """(quota, its limits, what all pods use) of the namespace."""
    for quota in facts.objects["ResourceQuota"]:
        if quota.metadata.namespace == space:
            keys = (k for o, own in facts.members.items() if o.namespace == space for k in own)
            hard = usage.amounts_in_quota(within(quota.spec.rest, "hard"))
            yield quota, hard, _used(quota, (facts.pods[key] for key in keys))


def _used(quota: Any, pods: Iterable[Pod]) -> Counter[str]:
    """Pods that share their containers are of one template, and are asked about once."""
    alike: dict[int, list[Pod]] = {}
    for pod in pods:
        if pod.metadata.namespace == quota.metadata.namespace:
            alike.setdefault(id(pod.spec.containers), []).append(pod)
    used: Counter[str] = Counter()
    for same in alike.values():
        if usage.is_about(quota, same[0]):
            each = usage.usage_of(same[0], kind_named(Pod.kind))
            used.update({name: amount * len(same) for name, amount in each.items()})
    return used


def over_quota(facts: Facts, new: Sequence[Pod]) -> Iterator[tuple[Any, int, str]]:
    """(quota, how many of these equal pods it lets in, why no more) of those that refuse some."""
    for quota, hard, with_new in _quotas(facts, new[0].metadata.namespace):
        used, each = with_new - _used(quota, new), _used(quota, new[:1])
        room = [(max(0, hard[n] - used[n]) // each[n], n) for n in hard if each[n]]
        if room and min(room)[0] < len(new):
            fit, name = min(room)
            amounts = (format_amount(usage.resource_of(name), e[name]) for e in (hard, used, each))
            why = "{} is limited to {}; {} is used, a pod takes {}".format(name, *amounts)
            yield quota, fit, why


def overdrawn(facts: Facts, space: str) -> list[tuple[Any, str, int]]:
    """(quota, resource, amount) where the pods use more than a quota lets in: it came later."""
    if space not in facts.excess:
        facts.excess[space] = [
            (quota, name, used[name] - most)
            for quota, hard, used in _quotas(facts, space)
            for name, most in hard.items()
            if used[name] > most
        ]
    return facts.excess[space]


def not_made_anew(facts: Facts, pod: Pod, gone: Iterable[Pod]) -> str:
    """Why the pod is not replaced while these others are ``gone`` too; "" if it is."""
    for quota, name, excess in overdrawn(facts, pod.metadata.namespace):
        gone = list(gone)
        if _used(quota, [pod])[name] and _used(quota, gone)[name] < excess:
            return f"it cannot be created: exceeded quota {key_of(quota)} ({name})"
    return ""
