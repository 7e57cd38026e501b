"""One-line summaries of API objects."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.invariants.plurals import format_count
from wavetank.model.api.meta import key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.policy import PodDisruptionBudget
from wavetank.model.api.service import EndpointSlice
from wavetank.model.api.workloads import Deployment, ReplicaSet
from wavetank.views.scene import Fact


def object_name(obj: Any) -> str:
    """Return the object's kind and key: ``Pod default/web-1``."""
    return f"{obj.kind} {key_of(obj)}"


def brief_name(obj: Any) -> str:
    """Return the object's kind and key without the ``default`` namespace: ``Pod web-1``."""
    return object_name(obj).replace(" default/", " ", 1)


def object_fact(obj: Any) -> Fact:
    """Return the object's summary as one line of a card."""
    words = [word for word in _summarize_object(obj) if word]
    if obj.metadata.deletion_timestamp is not None:
        words.append(f"deleting at {obj.metadata.deletion_timestamp} s")
    brief = ", ".join(words[:3])
    return Fact(
        label=object_name(obj),
        text="; ".join([*words, obj.metadata.uid]),
        about=key_of(obj),
        brief_label=brief_name(obj),
        brief=brief or "there",
    )


def _summarize_object(obj: Any) -> Iterator[str]:
    match obj:
        case Pod():
            yield f"on {obj.spec.node_name or 'no node'}"
            yield obj.status.phase
            yield "ready" if obj.status.ready else "not ready"
            yield ", ".join(container.image for container in obj.spec.containers)
        case Deployment():
            yield f"{format_count(obj.spec.replicas, 'replica')}"
            yield ", ".join(c.image for c in obj.spec.template.spec.containers)
            yield f"{obj.status.available_replicas} available"
        case ReplicaSet():
            yield f"{format_count(obj.spec.replicas, 'replica')}"
            yield f"{obj.status.replicas} counted"
            yield f"{obj.status.available_replicas} available"
        case Node():
            yield "ready" if obj.status.ready == "True" else f"Ready {obj.status.ready}"
            yield from (f"taint {taint.key}:{taint.effect}" for taint in obj.spec.taints)
            yield "cordoned" if obj.spec.unschedulable else ""
        case EndpointSlice():
            yield ", ".join(e.pod for e in obj.endpoints if e.ready) or "nobody ready"
        case PodDisruptionBudget():
            yield f"{format_count(obj.status.disruptions_allowed, 'disruption')} allowed"
