"""Namespaces that are allowed less than their workloads ask for."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from wavetank.checks.causes import Cause
from wavetank.checks.experiment import WHOLE_MOST, Experiment, doing, rounds
from wavetank.invariants.feasibility.problem import named, requests_of
from wavetank.invariants.operations.purposes import manifests_are_let_in, pods_are_let_in
from wavetank.inventory.installation import as_created
from wavetank.inventory.workloads import Workload, about, workloads
from wavetank.manifests import Manifests
from wavetank.model.api.kinds import kind_named
from wavetank.model.api.pod import Container
from wavetank.model.api.quantity import NotAQuantity, format_amount, parse_amount
from wavetank.model.apiserver.admission.usage import amounts_in_quota, usage_of
from wavetank.model.cluster.cluster import KUBECTL
from wavetank.model.cluster.users import Apply
from wavetank.model.cluster.work import CatchUp


def quota_causes(manifests: Manifests) -> Iterator[Cause]:
    """Quotas that refuse pods of the same manifests."""
    limits = manifests.of_kind("LimitRange")
    for quota in manifests.of_kind("ResourceQuota"):
        meta = quota.metadata
        spec = quota.spec.rest
        if spec.get("scopes") or spec.get("scopeSelector"):
            continue
        yield from _too_many(manifests, quota)
        inside = [each for each in workloads(manifests) if each.namespace == meta.namespace]
        if not any(each.metadata.namespace == meta.namespace for each in limits):
            yield from _unsaid(quota, inside)
        for name, hard in sorted(spec.get("hard", {}).items()):
            resource = name.removeprefix("requests.")
            if resource not in ("pods", "cpu", "memory", "ephemeral-storage"):
                continue
            asked = sum(_asked(each, resource) for each in inside)
            allowed = _amount(resource, hard)
            if allowed is not None and asked > allowed:
                asking = [each.title for each in inside if _asked(each, resource)]
                want = "wants" if len(asking) == 1 else "together want"
                yield Cause(
                    "a quota refuses pods",
                    (
                        f"{named('ResourceQuota', meta.namespace, meta.name)} allows {name} "
                        f"{format_amount(resource, allowed)}, and {' and '.join(asking)} {want} "
                        f"{format_amount(resource, asked)}: some of their pods are never created",
                    ),
                    "raise the quota, or want less",
                    about=about(quota),
                    experiment=_within(quota, *inside),
                )


def _too_many(manifests: Manifests, quota: Any) -> Iterator[Cause]:
    """More Services, claims and the like than it allows; what a cluster has was let in."""
    new = (obj for obj in manifests.objects if not obj.metadata.uid and obj.kind != "Pod")
    inside = [obj for obj in new if obj.metadata.namespace == quota.metadata.namespace]
    uses = [(obj, usage_of(obj, kind_named(obj.kind))) for obj in inside]
    for name, most in amounts_in_quota(quota.spec.rest.get("hard", {})).items():
        if sum(use.get(name, 0) for _, use in uses) > most:
            edits = tuple(as_created(obj) for obj, use in uses if use.get(name))
            steps = [doing(Apply(about(obj)), CatchUp(KUBECTL)) for obj in edits]
            yield Cause(
                "a quota refuses manifests",
                (f"{about(quota)} allows {name} {quota.spec.rest['hard'][name]}: too few",),
                "raise the quota, or want less",
                about=about(quota),
                experiment=Experiment(
                    manifests_are_let_in, (quota,), tuple(steps), "quota", {"edits": edits}
                ),
            )


def _unsaid(quota: Any, inside: Sequence[Workload]) -> Iterator[Cause]:
    """What is bounded has to be said by every container; a LimitRange may say it for them."""
    for workload in inside:
        missing = [
            name
            for name in sorted(quota.spec.rest.get("hard", {}))
            if name.rpartition(".")[2] in ("cpu", "memory")
            and name.rpartition(".")[0] in ("", "requests", "limits")
            and not all(_says(each, name) for each in workload.spec.containers)
        ]
        if missing and workload.replicas:
            meta = quota.metadata
            yield Cause(
                "a quota refuses pods",
                (
                    f"{named('ResourceQuota', meta.namespace, meta.name)} bounds "
                    f"{' and '.join(missing)}, and not every container of {workload.title} says "
                    "how much it wants: its pods are never created",
                ),
                "let each container say it, or add a LimitRange with defaults",
                about=about(workload.template_of),
                blames=tuple(name if "." in name else f"requests.{name}" for name in missing),
                experiment=_within(quota, workload),
            )


def _within(quota: Any, *some: Workload) -> Experiment:
    """The workloads are created where the quota is in force."""
    owners = tuple(each.as_scaled for each in some)
    steps = (doing(*(Apply(about(each)) for each in owners)), *rounds(8))
    small = sum(each.replicas for each in some) <= WHOLE_MOST
    return Experiment(pods_are_let_in, (quota,), steps * small, "quota", {"edits": owners})


def _says(container: Container, name: str) -> bool:
    """Whether it says what the quota bounds; who is limited requests as much."""
    resource = name.rpartition(".")[2]
    is_limited = resource in container.limits
    return is_limited or (not name.startswith("limits.") and resource in container.requests)


def _asked(workload: Workload, resource: str) -> int:
    return workload.replicas * requests_of(workload.spec).get(resource, 0)


def _amount(resource: str, hard: object) -> int | None:
    try:
        return parse_amount(resource, str(hard))
    except NotAQuantity:
        return None
