"""What must hold of autoscalers: they stay within their bounds, and have a reason.

Sources: Kubernetes documentation (Horizontal Pod Autoscaling) and ``kubernetes_invariants`` names
in brackets. Rules of this file: a decision is held against what its maker saw. How much is used is
taken from the load that the target declares, and divided here.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from typing import Any

from attrs import frozen

from wavetank.invariants.invariant import eventually, history
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.model.api.autoscaling import HorizontalPodAutoscaler
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Get, Update
from wavetank.model.client.observed import Answered, Asked, ReconcileBegan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import ProcessName

AUTOSCALERS = ProcessName("horizontal-pod-autoscaler")
DOCS = "Kubernetes documentation: Horizontal Pod Autoscaling"
LOAD, USAGE = "load.wavetank.dev/", "usage.wavetank.dev/"


def _scaled(seen: Asked) -> tuple[HorizontalPodAutoscaler, Any] | None:
    """(the autoscaler, the target as it is to be), None for other asks."""
    if seen.process != AUTOSCALERS or not isinstance(seen.request, Update):
        return None
    scaler = seen.view.get(HorizontalPodAutoscaler, str(seen.key))
    return None if scaler is None else (scaler, seen.request.obj)


@history("kube", source=f"{DOCS} [HPA-1, HPA-3]", sees=(Asked,), by=(AUTOSCALERS,))
def an_autoscaler_keeps_within_its_bounds(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """An autoscaler asks for no fewer and no more pods than it may, and for none without a metric.

    What is outside of its bounds it brings back, metric or not.
    """
    found = _scaled(seen)
    if found is None:
        return
    scaler, target = found
    least, most, wanted = scaler.spec.min_replicas, scaler.spec.max_replicas, target.spec.replicas
    if not least <= wanted <= most:
        yield f"{seen.sentence()}: {wanted} replicas, it may have {least} to {most}"
    pods = seen.view.list(Pod, scaler.metadata.namespace)
    said = [*target.metadata.annotations, *scaler.metadata.annotations]
    said += [name for pod in pods for name in pod.metadata.annotations]
    is_measured = any(name.startswith((LOAD, USAGE)) for name in said)
    if not is_measured and wanted not in (least, most):
        yield f"{seen.sentence()}: {wanted} replicas, though there is no metric to go by"


def cpu_percent(target: Any, pods: list[Pod]) -> int | None:
    """How much of the cpu that they request the ready pods use; None where no load tells it."""
    said = target.metadata.annotations.get(f"{LOAD}cpu", "")
    load = said.removesuffix("m")
    if not load.isdecimal():
        return None
    ready = [pod for pod in pods if pod.status.ready and not is_deleting(pod)]
    requested = sum(c.requests.get("cpu", 0) for pod in ready for c in pod.spec.containers)
    used = int(load) * (1 if said.endswith("m") else 1000)
    return used * 100 // requested if requested else None


def _goal(scaler: HorizontalPodAutoscaler) -> int | None:
    """The share of cpu that an autoscaler aims at, None where it looks at other things as well."""
    metrics = scaler.spec.metrics
    resource = metrics[0].get("resource") if len(metrics) == 1 else None
    if not resource or resource.get("name") != "cpu":
        return None
    percent: int | None = resource["target"].get("averageUtilization")
    return percent


def _own_pods(target: Any, pods: tuple[Pod, ...]) -> list[Pod]:
    wanted = target.spec.selector.match_labels.items()
    return [pod for pod in pods if all(pod.metadata.labels.get(k) == v for k, v in wanted)]


@history(
    "kube",
    source="kubernetes/kubernetes issues 72775 and 84142: pods of a rollout count [HPA-2]",
    anomaly="L1",
    sees=(Asked,),
    by=(AUTOSCALERS,),
)
def little_use_never_adds_pods(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """While its pods use less than they should, an autoscaler asks for no more of them."""
    found = _scaled(seen)
    if found is None:
        return
    scaler, target = found
    had, wanted = scaler.status.current_replicas, target.spec.replicas
    pods = _own_pods(target, seen.view.list(Pod, scaler.metadata.namespace))
    used, goal = cpu_percent(target, pods), _goal(scaler)
    if used is None or goal is None or not had or wanted <= max(had, scaler.spec.min_replicas):
        return
    if used < goal:
        yield (
            f"{seen.sentence()}: {wanted} replicas instead of {had}, though its pods use {used} % "
            f"of their cpu and may use {goal} %"
        )


@eventually("kube", source=f"{DOCS} [HPA-1, OSC-1]", within=rounds_to_rest)
def autoscaled_pods_bear_their_load(plane: ControlPlane) -> Iterator[str]:
    """In the end pods use no more than they should, or there are as many as there may be.

    Nor are there more than it takes. While one is not ready, that of a rollout say, it is taken to
    use nothing, and nothing changes.
    """
    if AUTOSCALERS not in plane.processes:
        return
    pods = plane.objects(Pod.kind)
    for scaler in plane.objects(HorizontalPodAutoscaler.kind):
        reference = scaler.spec.scale_target_ref
        if reference.kind not in ("Deployment", "ReplicaSet"):
            continue
        key = f"{scaler.metadata.namespace}/{reference.name}"
        target, goal = plane.object(reference.kind, key), _goal(scaler)
        if target is None or goal is None or not target.spec.replicas:
            continue
        own = _own_pods(target, pods)
        used = cpu_percent(target, own)
        is_there = all(pod.status.ready for pod in own) and len(own) == target.spec.replicas
        if used is None or not is_there:
            continue
        has, spec = target.spec.replicas, scaler.spec
        too_few = used * 10 > goal * 11 + 10 and has < spec.max_replicas
        fewer_would_do = (used + 2) * has < goal * min(has - 1, 0.9 * has)
        if too_few or (fewer_would_do and has > spec.min_replicas and spec.behavior is None):
            what = f"{reference.kind} {key} uses {used} % of its cpu"
            yield f"{what}, {key_of(scaler)} wants {goal} %"


DOWN_WINDOW = 300
"""Seconds for which a recommendation keeps an autoscaler from going below it."""


@frozen
class Looks:
    """``current``: the replicas that the autoscaler has just read. ``raised``: by autoscaler, to
    how many it has last gone up, and when. ``memory``: with which it has begun this look."""

    current: int = 0
    raised: FrozenMap[str, tuple[int, int]] = FrozenMap()
    memory: FrozenMap[str, Any] = FrozenMap()


def _shares(scaler: HorizontalPodAutoscaler, pods: list[Pod]) -> list[float | None]:
    """What each pod declares of its target, None for nothing; empty but for one metric of pods."""
    of = scaler.spec.metrics[0].get("pods") if len(scaler.spec.metrics) == 1 else None
    goal = str(of["target"].get("averageValue")) if of else ""
    if not of or not goal.isdecimal():
        return []
    said = (pod.metadata.annotations.get(USAGE + of["metric"]["name"], "") for pod in pods)
    return [int(each) / int(goal) if each.isdecimal() else None for each in said]


@history(
    "kube",
    source=f"{DOCS}, algorithm details [HPA-2, HPA-4, HPA-5]",
    start=Looks(),
    sees=(ReconcileBegan, Asked, Answered),
    by=(AUTOSCALERS,),
)
def an_autoscaler_is_cautious(
    looks: Looks, seen: ReconcileBegan | Asked | Answered
) -> Generator[str, None, Looks]:
    """It does not take back within five minutes what it has added, nor add pods on a guess.

    Nor for a use within a tenth of the target, nor more than as many again at once. Of autoscalers
    without a ``behavior`` of their own.
    """
    if isinstance(seen, ReconcileBegan):
        return evolve(looks, memory=seen.memory) if seen.memory else Looks()
    if isinstance(seen, Answered):
        if isinstance(seen.request, Get) and seen.response.ok:
            return evolve(looks, current=getattr(seen.response.obj.spec, "replicas", 0))
        return Looks() if isinstance(seen.request, Update) and not seen.response.ok else looks
    found = _scaled(seen)
    if found is None or found[0].spec.behavior is not None:
        return looks
    (scaler, target), had, now = found, looks.current, seen.view.now
    uid, wanted, spec = scaler.metadata.uid, target.spec.replicas, scaler.spec
    said = f"{seen.sentence()}: {wanted} replicas instead of {had}"
    if not had and spec.min_replicas:
        yield f"{said}, though somebody has switched it off"
    if not spec.min_replicas <= had <= spec.max_replicas:
        return looks
    if wanted <= had:
        raised, at = looks.raised.get(uid, (0, now))
        if wanted < raised and now - at < DOWN_WINDOW:
            yield f"{said}, {now - at} s after it has found that it takes {raised}"
        return looks
    if wanted > max(2 * had, 4):
        yield f"{said}, at once"
    pods = _own_pods(target, seen.view.list(Pod, scaler.metadata.namespace))
    shares = _shares(
        scaler, [p for p in pods if p.status.phase == "Running" and not is_deleting(p)]
    )
    known = [each for each in shares if each is not None]
    earlier = looks.memory[uid].recommended if uid in looks.memory else ()
    is_new = all(count < wanted for count, _ in earlier)
    if known and is_new and max(known) < 1.1 and (None in shares or min(known) > 0.9):
        yield f"{said}, though no pod is known to use more than {max(known):.0%} of its target"
    return evolve(looks, raised=looks.raised.set(uid, (wanted, now))) if is_new else looks
