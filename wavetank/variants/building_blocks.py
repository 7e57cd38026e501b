"""Small ``kube`` worlds for one bug each, and what they are made of."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from attrs import evolve

from wavetank.model.api.autoscaling import (
    HorizontalPodAutoscaler,
    HorizontalPodAutoscalerSpec,
    ScaleTarget,
)
from wavetank.model.api.meta import ObjectMeta, OwnerReference
from wavetank.model.api.policy import PodDisruptionBudget, PodDisruptionBudgetSpec
from wavetank.model.api.wire import freeze
from wavetank.model.api.workloads import ReplicaSet, ReplicaSetSpec
from wavetank.model.cluster.config import KubeConfig, web_deployment
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import Uid

ROLLING = ("deployment-controller", "replicaset-controller", "scheduler")
"""Who it takes to run a Deployment."""


def quiet(
    *objects: Any, nodes: int = 2, faults: Mapping[str, int] = FrozenMap(), **said: Any
) -> KubeConfig:
    """These objects at rest on so many nodes, one a zone; one wish, and no fault but those named.

    ``said``: further fields of the configuration.
    """
    usual = KubeConfig(
        nodes=KubeConfig().nodes[:nodes],
        objects=objects,
        images=(),
        scales=(),
        wishes=1,
        faults=FrozenMap(faults),
        warm_up=4,
    )
    return evolve(usual, **said)


def with_spec(obj: Any, **said: Any) -> Any:
    """The object with these fields of its spec."""
    return evolve(obj, spec=evolve(obj.spec, **said))


def with_metadata(obj: Any, **said: Any) -> Any:
    """The object with these fields of its metadata."""
    return evolve(obj, metadata=evolve(obj.metadata, **said))


def with_template(owner: Any, notes: Mapping[str, str] = FrozenMap(), **said: Any) -> Any:
    """The workload, its pods with these annotations and these fields of their spec."""
    template = with_metadata(owner.spec.template, annotations=FrozenMap(notes))
    return with_spec(owner, template=with_spec(template, **said))


def web_replica_set(replicas: int, name: str = "web") -> ReplicaSet:
    """A ReplicaSet of the pods of ``web``, without a Deployment."""
    web = web_deployment().spec
    return ReplicaSet(ObjectMeta(name), ReplicaSetSpec(replicas, web.selector, web.template))


def web_budget(**bound: Any) -> PodDisruptionBudget:
    """A budget over the pods of ``web``."""
    spec = PodDisruptionBudgetSpec(web_deployment().spec.selector, **bound)
    return PodDisruptionBudget(ObjectMeta("web"), spec)


def web_autoscaler(**said: Any) -> HorizontalPodAutoscaler:
    """An autoscaler that gives ``web`` one to five pods."""
    spec = HorizontalPodAutoscalerSpec(ScaleTarget("Deployment", "web"), 1, 5, **said)
    return HorizontalPodAutoscaler(ObjectMeta("web"), spec)


def per_pod(metric: str, target: int) -> Any:
    """The metric of an autoscaler that wants so much of it for each pod."""
    goal = {"type": "AverageValue", "averageValue": str(target)}
    return freeze({"type": "Pods", "pods": {"metric": {"name": metric}, "target": goal}})


def owned(obj: Any, **owners: int) -> Any:
    """The object as a dependent of ReplicaSets: by name, the number in the uid of each."""
    references = tuple(
        OwnerReference("ReplicaSet", name, Uid(f"uid-{nth:04}"), False, api_version="apps/v1")
        for name, nth in owners.items()
    )
    return with_metadata(obj, owner_references=references)
