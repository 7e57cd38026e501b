"""What pods need before they start, and the manifests do not have: ConfigMaps, keys, accounts.

Rules of this file: what another team may have put into the cluster is a warning, and in all other
runs the pods find it; what the same manifests contradict is wrong. What a Job or an operator is
told to make is not missing.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Any

from attrs import evolve

from wavetank.checks.applied import HOOK
from wavetank.checks.causes import Cause, Weight, about
from wavetank.checks.claims import ANY_CLASS
from wavetank.checks.experiment import Experiment, rounds
from wavetank.checks.workloads import Workload, pod_of, with_pods
from wavetank.invariants.operations.purposes import pods_are_let_in, what_is_asked_for_runs
from wavetank.manifests import Manifests
from wavetank.model.api.account import ServiceAccount
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Pod
from wavetank.model.api.quota import PriorityClass
from wavetank.model.api.runtime_class import RuntimeClass
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.kubelet.references import Reference, in_environment, in_volumes
from wavetank.model.kubelet.reporting import gates_of
from wavetank.support.errors import nearest

NOT_THERE = "a pod needs what is not there"
NO_KEY = "a pod needs a key that is not there"

CLASSES = {"priorityClassName": PriorityClass.kind, "runtimeClassName": RuntimeClass.kind}
"""Fields of a pod that name an object of the whole cluster, and its kind."""


def granted(objects: Sequence[Any]) -> tuple[str, ...]:
    """ConfigMaps and Secrets that pods need and that are not among the objects; and readiness
    gates, which a controller of their cluster opens.

    As ``KubeConfig.granted`` has them: in a run pods find them.
    """
    pods = [pod for pod in map(pod_of, objects) if pod is not None]
    needed = {each.name for pod in pods for each in configuration_of(pod)}
    needed |= {f"ReadinessGate {each}" for pod in pods for each in gates_of(pod)}
    return tuple(sorted(needed - set(map(about, objects))))


def made_up_pod_classes(manifests: Manifests) -> tuple[Any, ...]:
    """The PriorityClasses and RuntimeClasses that pods name, and that their cluster will have."""
    pods = (pod for pod in map(pod_of, manifests.objects) if pod is not None)
    there = set(map(about, manifests.objects))
    return tuple(
        PriorityClass(ObjectMeta(each.key, ""))
        if each.kind == PriorityClass.kind
        else RuntimeClass(ObjectMeta(each.key, ""), "made-up")
        for each in dict.fromkeys(each for pod in pods for each in _classes(pod))
        if each.name not in there
    )


def configuration_of(pod: Pod) -> Iterator[Reference]:
    """The ConfigMaps and Secrets that a pod is given."""
    yield from in_volumes(pod)
    for container in (*pod.spec.init_containers, *pod.spec.containers):
        yield from in_environment(pod, container)


def _classes(pod: Pod) -> Iterator[Reference]:
    for name, kind in CLASSES.items():
        named = pod.spec.rest.get(name)
        if named and not named.startswith("system-"):
            yield Reference(kind, named)


def _needed(workload: Workload) -> Iterator[Reference]:
    space = workload.namespace
    pod = Pod(ObjectMeta(workload.name, space), workload.spec)
    yield from (each for each in configuration_of(pod) if not each.optional)
    yield from _classes(pod)
    account = pod.spec.rest.get("serviceAccountName") or "default"
    if account != "default":
        yield Reference(ServiceAccount.kind, f"{space}/{account}")
    templates = getattr(workload.template_of.spec, "volume_claim_templates", ())
    its_own = {(each.get("metadata") or {}).get("name") for each in templates}
    for volume in pod.spec.rest.get("volumes") or ():
        claim = volume.get("persistentVolumeClaim")
        if claim and volume.get("name") not in its_own:
            yield Reference(PersistentVolumeClaim.kind, f"{space}/{claim['claimName']}")


def need_causes(manifests: Manifests) -> Iterator[Cause]:
    """Pods that do not start with these manifests alone."""
    there = {about(obj): obj for obj in manifests.objects}
    made = _told_to_make(manifests)
    for workload in with_pods(manifests):
        status, is_dumped = workload.template_of.status, bool(workload.template_of.metadata.uid)
        if any(getattr(status, name, 0) for name in ("ready_replicas", "number_ready", "ready")):
            continue  # of a dump, which seldom has everything: they have started
        told = set()
        is_awaited = workload.kind in ("Job", "Pod") and _comes_first(workload.template_of)
        for each in dict.fromkeys(_needed(workload)):
            is_made = each.kind in ("Secret", "ConfigMap") and each.key.partition("/")[2] in made
            if is_made or each.name in told or (is_dumped and not manifests.of_kind(each.kind)):
                continue
            if each.name not in there:
                told.add(each.name)
                yield _not_there(workload, each)
            elif is_awaited and not _comes_first(there[each.name]):
                told.add(each.name)
                yield _not_there_yet(workload, each)
            elif each.entries:
                yield from _without_keys(workload, each, there[each.name])


def _told_to_make(manifests: Manifests) -> set[str]:
    """Names that Jobs have in their commands, and that operators are told as those of Secrets."""
    found = set(manifests.promised)
    for workload in with_pods(manifests):
        both = (*workload.spec.init_containers, *workload.spec.containers)
        for container in both if workload.kind in ("Job", "CronJob") else ():
            said = container.rest
            words = [*(said.get("command") or ()), *(said.get("args") or ())]
            words += [f"{each['name']}={each.get('value', '')}" for each in said.get("env") or ()]
            found.update(_NAMED_AS_MADE.findall(" ".join(words)))
    return found


_NAMED_AS_MADE = re.compile(
    r"(?:secret|configmap)(?:[-_]?name)?[= ]+"
    r"(?:generic |tls |docker-registry )?[\"']?([a-z0-9.-]+)",
    re.IGNORECASE,
)
"""``--secret-name=x``, ``kubectl create secret generic x``, ``SECRET_NAME=x``."""


def _not_there(workload: Workload, needed: Reference) -> Cause:
    kind, name, owner = needed.kind, needed.key.rpartition("/")[2], workload.template_of
    pod = Pod(ObjectMeta(workload.name, workload.namespace), workload.spec)
    is_data = kind in ("ConfigMap", "Secret")
    if is_data:
        experiment = Experiment(what_is_asked_for_runs, (owner,), says=name, without=needed.name)
    elif kind == PersistentVolumeClaim.kind:
        experiment = Experiment(what_is_asked_for_runs, (ANY_CLASS, owner), says=name)
    else:
        usual = ServiceAccount(ObjectMeta("default", workload.namespace))
        own = workload.spec.rest.get("serviceAccountName") or "default"
        accounts = dict.fromkeys((usual, ServiceAccount(ObjectMeta(own, workload.namespace))))
        experiment = Experiment(
            pods_are_let_in, (*accounts, owner), rounds(2), name, {"warm_up": 0}, needed.name
        )
    return Cause(
        NOT_THERE,
        (
            f"the pods of {workload.title} need {kind} {name}, which is not among the "
            "manifests: without it they do not start",
        ),
        f"add the {kind}" + (", or mark the reference optional" if is_data else ""),
        Weight.WARNING,
        about=about(owner),
        blames=("env",) if is_data and needed not in in_volumes(pod) else (kind,),
        experiment=experiment,
    )


def _comes_first(obj: Any) -> bool:
    """Whether Helm makes it before the rest of its chart; of a dump that is over."""
    return "pre-install" in obj.metadata.annotations.get(HOOK, "") and not obj.metadata.uid


def _not_there_yet(workload: Workload, needed: Reference) -> Cause:
    return evolve(
        _not_there(workload, needed),
        name="an installation waits for its own hook",
        story=(
            f"{workload.title} is a pre-install hook and needs {needed.name}, which Helm makes "
            "only when the hook is through",
        ),
        suggestion=f"make the {needed.kind} a pre-install hook too, with a lower hook-weight",
        weight=Weight.WRONG,
    )


def _without_keys(workload: Workload, needed: Reference, obj: Any) -> Iterator[Cause]:
    """An object without any key is there to be filled, by a controller or by hand."""
    keys = [*obj.data, *(obj.rest.get("binaryData") or ()), *(obj.rest.get("stringData") or ())]
    for key in needed.entries:
        if key not in keys:
            yield Cause(
                NO_KEY,
                (
                    f"the pods of {workload.title} do not start without the key {key!r} of "
                    f"{obj.kind} {obj.metadata.name}, which has no such key{nearest(key, keys)}",
                ),
                "add the key, name one that is there, or mark the reference optional",
                Weight.WRONG if keys else Weight.WARNING,
                about=about(workload.template_of),
                experiment=Experiment(
                    what_is_asked_for_runs, (obj, workload.template_of), says="find key"
                ),
            )
