"""Argo Rollouts: a Rollout is simulated as a Deployment.

Follows ``pkg/apis/rollouts/validation`` of argoproj/argo-rollouts. A canary without traffic routing
replaces pods within ``maxSurge`` and ``maxUnavailable``, as a Deployment does. Blue-green, and a
canary with traffic routing, start a whole second set first. Pauses, analyses and weights are not
simulated: every step is assumed to be promoted.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.manifests.adapters import SURGE_PODS, Adapted, Inputs, Replace, adapter
from wavetank.manifests.resource import Problem, Resource
from wavetank.support.errors import did_you_mean

INVALID, MISSING = "argo-rollout-invalid", "argo-rollout-reference-missing"
CANARY, BLUE_GREEN = "spec.strategy.canary", "spec.strategy.blueGreen"
HASH_LABEL = "rollouts-pod-template-hash"

_SERVICES = {
    f"{CANARY}.stableService": f"{CANARY}.stableMetadata.labels",
    f"{CANARY}.canaryService": f"{CANARY}.canaryMetadata.labels",
    f"{BLUE_GREEN}.activeService": f"{BLUE_GREEN}.activeMetadata.labels",
    f"{BLUE_GREEN}.previewService": f"{BLUE_GREEN}.previewMetadata.labels",
}
"""The fields that name a Service, each with the labels that its pods get in addition."""

_ROUTERS_WITH_SERVICES = ("nginx", "smi", "apisix", "ambassador", "appMesh", "traefik")
_COPIED = ("replicas", "minReadySeconds", "revisionHistoryLimit", "progressDeadlineSeconds")

TERMS = {
    "use strategy Recreate": "use strategy.canary with maxSurge: 0 and maxUnavailable: 1",
    "kubectl rollout resume": "kubectl argo rollouts promote",
}


@adapter("Rollout.argoproj.io", terms=TERMS)
def rollout(resource: Resource, inputs: Inputs) -> Adapted:
    """Yield the Deployment for a Rollout, and the reasons why its controller would reject it."""
    problems = list(_check_strategy(resource))
    yield from problems
    yield from _check_analyses(resource, inputs)
    yield from _check_ingress(resource, inputs)
    yield from _check_wrong_target_kind(resource, inputs)
    source = resource
    if resource.get("spec.workloadRef", {}):
        kind = resource.get("spec.workloadRef.kind", "Deployment")
        name = resource.get("spec.workloadRef.name", "")
        found = inputs.get(kind, resource.namespace, name)
        if resource.get("spec.template.spec.containers", []):
            yield _invalid("spec.template", "has both a template and a workloadRef", "remove one")
        if found is None:
            yield from _missing(resource, inputs, "spec.workloadRef.name", kind)
            return
        source = found
        scales_down = resource.get("spec.workloadRef.scaleDown", "never") != "never"
        if scales_down or not found.get("spec.replicas", 1):
            yield Replace(found)
            yield from _check_autoscalers(resource, inputs, found)
    template = source.get("spec.template", {})
    if not template:
        yield _invalid("spec", "has no pod template", "set spec.template or spec.workloadRef")
        return
    labels = dict(source.get("spec.template.metadata.labels", {}))
    yield from _check_services(resource, inputs, labels)
    labels |= resource.get(f"{CANARY}.stableMetadata.labels", {})
    labels |= resource.get(f"{BLUE_GREEN}.activeMetadata.labels", {})
    spec = {name: value for name in _COPIED if (value := resource.get(f"spec.{name}")) is not None}
    spec["selector"] = resource.get("spec.selector", {}) or source.get("spec.selector", {})
    metadata = {**source.get("spec.template.metadata", {}), "labels": labels}
    spec["template"] = {**template, "metadata": metadata}
    limits, surge = ({}, 0) if problems else _rolling_update(resource)
    spec["strategy"] = {"type": "RollingUpdate", "rollingUpdate": limits}
    annotations = resource.get("metadata.annotations", {}) | (
        {SURGE_PODS: str(surge)} if surge else {}
    )
    yield {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"annotations": annotations},
        "spec": spec,
    }


def _rolling_update(resource: Resource) -> tuple[dict[str, Any], int]:
    """Return the equivalent limits, and the extra pods that must all run at once."""
    replicas = resource.get("spec.replicas", 1)
    if resource.get(BLUE_GREEN) is not None:
        return {"maxSurge": "100%", "maxUnavailable": 0}, replicas
    if resource.get(f"{CANARY}.trafficRouting") is not None:
        is_dynamic = resource.get(f"{CANARY}.dynamicStableScale", False)
        return {"maxSurge": "100%", "maxUnavailable": 0}, 0 if is_dynamic else replicas
    canary = resource.get(CANARY, {})
    return {name: canary[name] for name in ("maxSurge", "maxUnavailable") if name in canary}, 0


def _invalid(path: str, why: str, fix: str) -> Problem:
    return Problem(
        INVALID, path, f"{why}, so it is Degraded (InvalidSpec) and creates no pods", fix
    )


def _check_strategy(resource: Resource) -> Iterator[Problem]:
    is_canary, is_blue_green = (resource.get(each) is not None for each in (CANARY, BLUE_GREEN))
    if is_canary == is_blue_green:
        why = "has two strategies" if is_canary else "has no strategy"
        yield _invalid("spec.strategy", why, "set either strategy.canary or strategy.blueGreen")
        return
    stable, canary, active, preview = (resource.get(path, "") for path in _SERVICES)
    if is_blue_green and not active:
        yield _invalid(BLUE_GREEN, "has no activeService", "set strategy.blueGreen.activeService")
    for path, one, other in ((CANARY, stable, canary), (BLUE_GREEN, active, preview)):
        if one and one == other:
            yield _invalid(path, f"uses Service {one} for both versions", "use two Services")
    if all(resource.get(f"{CANARY}.{n}") in (0, "0%") for n in ("maxSurge", "maxUnavailable")):
        why = "has both maxSurge and maxUnavailable set to 0"
        yield _invalid(f"{CANARY}.maxSurge", why, "set strategy.canary.maxSurge: 1")
    routing = resource.get(f"{CANARY}.trafficRouting", {})
    yield from _check_scale_down(resource)
    has_subsets = resource.get(f"{CANARY}.trafficRouting.istio.destinationRule")
    needs_services = any(name in routing for name in _ROUTERS_WITH_SERVICES) or (
        ("alb" in routing or ("istio" in routing and not has_subsets))
        and not resource.get(f"{CANARY}.pingPong")
    )
    if needs_services and not (stable and canary):
        yield _invalid(
            f"{CANARY}.trafficRouting",
            "routes traffic without both a stableService and a canaryService",
            "set strategy.canary.stableService and canaryService",
        )
    most = routing.get("maxTrafficWeight", 100)
    for step in resource.items(f"{CANARY}.steps"):
        if not 0 <= (weight := resource.get(f"{step}.setWeight", 0)) <= most:
            yield _invalid(f"{step}.setWeight", f"has setWeight {weight}", f"use 0 to {most}")
        for name in ("setCanaryScale", "setHeaderRoute", "setMirrorRoute"):
            if resource.get(f"{step}.{name}") is not None and not routing:
                why = f"uses {name} without traffic routing"
                yield _invalid(step, why, "set strategy.canary.trafficRouting, or remove the step")


def _check_scale_down(resource: Resource) -> Iterator[Problem]:
    has_delay = resource.get(f"{CANARY}.scaleDownDelaySeconds") is not None
    is_dynamic = resource.get(f"{CANARY}.dynamicStableScale", False)
    name = "dynamicStableScale" if is_dynamic else "scaleDownDelaySeconds"
    if (has_delay or is_dynamic) and resource.get(f"{CANARY}.trafficRouting") is None:
        yield _invalid(f"{CANARY}.{name}", f"sets {name} without traffic routing", f"remove {name}")
    elif has_delay and is_dynamic:
        yield _invalid(f"{CANARY}.{name}", f"sets {name} and scaleDownDelaySeconds", "remove one")


def _check_services(
    resource: Resource, inputs: Inputs, labels: dict[str, str]
) -> Iterator[Problem | Replace]:
    for path, extra_path in _SERVICES.items():
        if not (name := resource.get(path, "")):
            continue
        service = inputs.get("Service", resource.namespace, name)
        if service is None:
            yield from _missing(resource, inputs, path, "Service")
            continue
        selector, extra = service.get("spec.selector", {}), resource.get(extra_path, {})
        own = {k: v for k, v in selector.items() if k != HASH_LABEL and extra.get(k) != v}
        if wrong := [f"{key}={value}" for key, value in own.items() if labels.get(key) != value]:
            why = f"names Service {name}, which selects {wrong[0]}, a label that its pods lack"
            yield _invalid(path, why, "make the Service's selector match the pod template")
        elif added := [k for k, v in selector.items() if k != HASH_LABEL and labels.get(k) != v]:
            source = extra_path.split(".")[-2]
            why = (
                f"names Service {name}, which selects {added[0]}={selector[added[0]]}, a label "
                f"that is in {source} but not in the pod template"
            )
            fix = f"remove {added[0]} from the Service's selector; Argo selects the version itself"
            yield _invalid(path, why, fix)
        if own != selector:  # the controller moves these labels from one version to the next
            spec = {**service.get("spec", {}), "selector": own or labels}
            yield Replace(service, {**service.data, "spec": spec})


def _check_analyses(resource: Resource, inputs: Inputs) -> Iterator[Problem]:
    analyses = (
        *(f"{step}.analysis" for step in resource.items(f"{CANARY}.steps")),
        f"{CANARY}.analysis",
        *(f"{BLUE_GREEN}.{when}PromotionAnalysis" for when in ("pre", "post")),
    )
    kind = "AnalysisTemplate.argoproj.io"
    for path in (path for each in analyses for path in resource.items(f"{each}.templates")):
        is_known = inputs.get(kind, resource.namespace, resource.get(f"{path}.templateName", ""))
        if not is_known and not resource.get(f"{path}.clusterScope", False):
            yield from _missing(resource, inputs, f"{path}.templateName", kind)


def _check_ingress(resource: Resource, inputs: Inputs) -> Iterator[Problem]:
    path = f"{CANARY}.trafficRouting.nginx.stableIngress"
    name, stable = resource.get(path, ""), resource.get(f"{CANARY}.stableService", "")
    if not (name and stable):
        return
    ingress = inputs.get("Ingress", resource.namespace, name)
    if ingress is None:
        yield from _missing(resource, inputs, path, "Ingress")
        return
    paths = (p for rule in ingress.items("spec.rules") for p in ingress.items(f"{rule}.http.paths"))
    if all(ingress.get(f"{each}.backend.service.name") != stable for each in paths):
        why = f"names Ingress {name}, which has no rule for its stableService {stable}"
        yield _invalid(path, why, f"point a rule of the Ingress at Service {stable}")


def _check_autoscalers(
    resource: Resource, inputs: Inputs, source: Resource
) -> Iterator[Problem | Replace]:
    """Report autoscalers that still target the workload which only lends its template."""
    for each in inputs.all("HorizontalPodAutoscaler", resource.namespace):
        target = each.get("spec.scaleTargetRef.kind"), each.get("spec.scaleTargetRef.name")
        if target == (source.kind, source.name):
            yield Replace(each)
            yield Problem(
                "hpa-target-missing",
                "spec.workloadRef",
                f"is never scaled: {each.title} targets its workloadRef, which has no pods",
                "set scaleTargetRef to the Rollout, with apiVersion: argoproj.io/v1alpha1",
            )


def _check_wrong_target_kind(resource: Resource, inputs: Inputs) -> Iterator[Problem]:
    """Report autoscalers that still target a Deployment which the Rollout has replaced."""
    if inputs.get("Deployment", resource.namespace, resource.name) is not None:
        return
    if resource.get("spec.workloadRef.name", "") == resource.name:
        return
    for kind in ("HorizontalPodAutoscaler", "ScaledObject.keda.sh"):
        for each in inputs.all(kind, resource.namespace):
            target = each.get("spec.scaleTargetRef.kind", ""), each.get("spec.scaleTargetRef.name")
            if target in (("", resource.name), ("Deployment", resource.name)):
                yield Problem(
                    "hpa-target-missing",
                    "metadata.name",
                    f"is never scaled: {each.title} targets a Deployment of that name, which is "
                    "not in the manifests",
                    "set kind: Rollout and apiVersion: argoproj.io/v1alpha1 in scaleTargetRef",
                )


def _missing(resource: Resource, inputs: Inputs, path: str, kind: str) -> Iterator[Problem]:
    """Report a missing object. It is a warning unless the input has others of its kind."""
    if resource.get("status.availableReplicas", 0):
        return
    name = resource.get(path, "")
    others = [each.name for each in inputs.all(kind, resource.namespace)]
    kind = kind.partition(".")[0]
    taken = {resource.get(each, "") for each in _SERVICES} if kind == "Service" else set()
    yield Problem(
        MISSING,
        path,
        f"is Degraded (InvalidSpec) without {kind} {name}, which is not in the manifests"
        + did_you_mean(name, set(others) - taken),
        f"add the {kind}, or correct {path.removeprefix('spec.')}",
        "error" if others else "warning",
    )
