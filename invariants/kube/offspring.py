"""What controllers make is as its owner says: whose it is, of which template, under which name.

Sources: the documentation of workloads (pod templates, labels and selectors, stable identities,
completion indexes), and ``kubernetes_invariants`` names in brackets. Rules of this file: what is
asked for is held against the owner as its maker saw it.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from typing import Any

from wavetank.invariants.invariant import history
from wavetank.invariants.kube.job_policies import numbers
from wavetank.invariants.kube.statuses import is_kept, own_of
from wavetank.invariants.selection import selects
from wavetank.model.api.batch import CronJob, Job
from wavetank.model.api.daemon_set import DaemonSet
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import Pod
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.api.workloads import Deployment, ReplicaSet
from wavetank.model.apiserver.requests import Create, Update
from wavetank.model.client.observed import Asked
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve

MAKERS: dict[str, tuple[Any, Any]] = {
    "deployment-controller": (Deployment, ReplicaSet),
    "replicaset-controller": (ReplicaSet, Pod),
    "statefulset-controller": (StatefulSet, Pod),
    "daemonset-controller": (DaemonSet, Pod),
    "job-controller": (Job, Pod),
    "cronjob-controller": (CronJob, Job),
}
"""By process: whom it looks after, and what it makes for them."""

INDEX = "batch.kubernetes.io/job-completion-index"
TRACKING = "batch.kubernetes.io/job-tracking"
POD_NAME = "statefulset.kubernetes.io/pod-name"
VERSION = "controller-revision-hash"

_ENDED = ("Succeeded", "Failed")


def _made(seen: Asked) -> tuple[Any, Any] | None:
    """(the owner, what is made for it), None for other requests."""
    kinds = MAKERS.get(str(seen.process).partition("#")[0])
    if kinds is None or not isinstance(seen.request, Create):
        return None
    of, made = kinds
    obj: Any = seen.request.obj
    owner = seen.view.get(of, str(seen.key)) if isinstance(obj, made) else None
    return None if owner is None else (owner, obj)


def _unnumbered(container: Any) -> Any:
    """Without the variable that a Job adds."""
    own = [v for v in container.rest.get("env") or () if v.get("name") != "JOB_COMPLETION_INDEX"]
    return evolve(container, rest=container.rest.set("env", tuple(own)))


@history(
    "kube",
    source="Kubernetes documentation: Workload Management, pod templates; Owners and Dependents "
    "[OWN-1, RS-LIVE]",
    sees=(Asked,),
    by=tuple(MAKERS),
)
def what_is_made_is_as_its_owner_says(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """What a controller makes is its owner's, is found by its selector, and has its template."""
    found = _made(seen)
    if found is None:
        return
    owner, obj = found
    about, said = obj.metadata, seen.sentence()
    references = [(each.uid, each.controller) for each in about.owner_references]
    if references != [(owner.metadata.uid, True)]:
        yield f"{said}: it is not managed by {owner.kind} {seen.key}"
    elif not about.owner_references[0].block_owner_deletion:
        yield f"{said}: {owner.kind} {seen.key} can go before it"
    if about.namespace != owner.metadata.namespace:
        yield f"{said}: it is not in the namespace of {owner.kind} {seen.key}"
    template: Any
    if isinstance(owner, CronJob):
        template, same = owner.spec.job_template, obj.spec == owner.spec.job_template.spec
    elif isinstance(owner, Deployment):
        template = owner.spec.template
        same = obj.spec.template.spec == template.spec
        same &= obj.spec.min_ready_seconds == owner.spec.min_ready_seconds
    else:
        template = owner.spec.template
        same = isinstance(owner, StatefulSet) or list(
            map(_unnumbered, obj.spec.containers)
        ) == list(map(_unnumbered, template.spec.containers))
    if not same:
        yield f"{said}: it is not of the template of {owner.kind} {seen.key}"
    labels = template.metadata.labels.items()
    if not labels <= about.labels.items():
        yield f"{said}: it lacks labels of its template"
    if not isinstance(owner, CronJob) and not selects(owner.spec.selector, about.labels):
        yield f"{said}: {owner.kind} {seen.key} does not select it"


@history(
    "kube",
    source="StatefulSet documentation: pod identity, stable storage, partitions [STS-3, STS-4]",
    sees=(Asked,),
    by=("statefulset-controller",),
)
def a_stateful_pod_has_its_identity(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """A StatefulSet's pod is called by its number, and so are its host and its claims.

    Numbers below the partition are made of the version before an update, the others of the new one.
    """
    found = _made(seen)
    if found is None or not isinstance(found[0], StatefulSet):
        return
    owner, pod = found
    name, spec, said = pod.metadata.name, owner.spec, seen.sentence()
    wanted = [f"{owner.metadata.name}-{spec.start + nth}" for nth in range(spec.replicas)]
    if name not in wanted:
        yield f"{said}: it is none of {', '.join(wanted) or 'no pods'}"
        return
    rest = pod.spec.rest
    if pod.metadata.labels.get(POD_NAME) != name or rest.get("hostname") != name:
        yield f"{said}: its label or its host is not called {name}"
    if rest.get("subdomain", "") != owner.spec.service_name:
        yield f"{said}: its host is not in the domain of Service {owner.spec.service_name}"
    claims = {
        each["name"]: each["persistentVolumeClaim"]["claimName"]
        for each in rest.get("volumes") or ()
        if "persistentVolumeClaim" in each
    }
    for each in owner.spec.volume_claim_templates:
        template = each["metadata"]["name"]
        claim = f"{template}-{name}"
        if claims.get(template) != claim:
            yield f"{said}: its volume {template} is not claim {claim}"
        there = seen.view.get(PersistentVolumeClaim, f"{owner.metadata.namespace}/{claim}")
        if there is not None and is_deleting(there):
            yield f"{said}, though its claim {claim} is being deleted"
    yield from _of_the_wrong_version(seen.view, owner, pod, said)


def _of_the_wrong_version(view: View, owner: StatefulSet, pod: Pod, said: str) -> Iterator[str]:
    update, status = owner.spec.update_strategy.rolling_update, owner.status
    same = status.observed_generation == owner.metadata.generation
    if update is None or not status.current_revision or not same:
        return
    number = int(pod.metadata.name.rpartition("-")[2])
    is_below = number < owner.spec.start + update.partition
    wanted = status.current_revision if is_below else status.update_revision
    is_new = pod.metadata.labels.get(VERSION) == status.update_revision
    if is_new and not is_kept(view, owner, wanted):
        return  # the version before is lost
    if pod.metadata.labels.get(VERSION) != wanted:
        yield f"{said} of version {pod.metadata.labels.get(VERSION)}, not {wanted}"


@history(
    "kube",
    source="Kubernetes documentation: Jobs, completion mode, tracking with finalizers [JOB-1]",
    sees=(Asked,),
    by=("job-controller",),
)
def a_job_pod_has_work_of_its_own(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """A Job's pod can be counted, and has a number that is not done and that no other works on."""
    found = _made(seen)
    if found is None or not isinstance(found[0], Job):
        return
    job, pod = found
    said, spec = seen.sentence(), job.spec
    if TRACKING not in pod.metadata.finalizers:
        yield f"{said}: nobody waits until it is counted"
    if spec.suspend or is_deleting(job):
        yield f"{said}, though the Job is suspended or being deleted"
    number = pod.metadata.annotations.get(INDEX, "")
    if not spec.is_indexed:
        if number:
            yield f"{said}: it has number {number}, and the Job counts no numbers"
        return
    if not number.isdecimal() or int(number) >= (spec.completions or 0):
        yield f"{said}: {number or 'none'} is no number of its"
        return
    if pod.metadata.generate_name != f"{job.metadata.name}-{number}-":
        yield f"{said}: it is not called by its number, {number}"
    is_done = int(number) in numbers(job.status.completed_indexes)
    for other in own_of(seen.view, job, Pod):
        if other.metadata.annotations.get(INDEX) != number:
            continue
        phase = other.status.phase
        was_given_up = TRACKING not in other.metadata.finalizers and not is_done
        if (phase == "Succeeded" and not was_given_up) or (
            phase not in _ENDED and not is_deleting(other)
        ):
            yield f"{said}: {other.metadata.name} has number {number}, and is {phase}"


@history(
    "kube",
    source="DaemonSet documentation: how daemon pods are scheduled, taints and tolerations",
    sees=(Asked,),
    by=("daemonset-controller",),
)
def a_daemon_is_made_for_a_node(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """A DaemonSet's pod can go to one node alone, and stands what befalls nodes."""
    found = _made(seen)
    if found is None or not isinstance(found[0], DaemonSet):
        return
    owner, pod = found
    terms = None if pod.spec.affinity is None else pod.spec.affinity.node
    named = {field.values for term in terms or () for field in term.match_fields}
    if len(named) != 1 or len(next(iter(named))) != 1:
        yield f"{seen.sentence()}: it is not for one node"
    stood = {(each.key, each.effect) for each in pod.spec.tolerations}
    for key, effect in (("not-ready", "NoExecute"), ("unreachable", "NoExecute")):
        if (f"node.kubernetes.io/{key}", effect) not in stood:
            yield f"{seen.sentence()}: it does not stand a node that is {key}"
    hashed = pod.metadata.labels.get(VERSION)
    for other in seen.view.managed_by(Pod, owner.metadata.uid):
        there = other.spec.affinity
        fields = [f.values for t in (there and there.node) or () for f in t.match_fields]
        stays = not is_deleting(other) and other.status.phase not in _ENDED
        if stays and fields[:1] == [*named][:1] and other.metadata.labels.get(VERSION) == hashed:
            yield f"{seen.sentence()}, though {other.metadata.name} is there for the same node"


@history(
    "kube",
    source="StatefulSet documentation: PersistentVolumeClaim retention [STS-4]",
    sees=(Asked,),
    by=("statefulset-controller",),
)
def a_claim_goes_with_whom_its_policy_names(
    nothing: None, seen: Asked
) -> Generator[str, None, None]:
    """A claim is given to a pod that is one too many, or to the StatefulSet, where that is said."""
    request = seen.request
    if not isinstance(request, Update) or not isinstance(request.obj, PersistentVolumeClaim):
        return
    owner, claim = seen.view.get(StatefulSet, str(seen.key)), request.obj
    if owner is None:
        return
    policy, spec = owner.spec.persistent_volume_claim_retention_policy, owner.spec
    number = claim.metadata.name.rpartition("-")[2]
    is_wanted = number.isdecimal() and 0 <= int(number) - spec.start < spec.replicas
    wanted = [StatefulSet.kind] if policy.when_deleted == "Delete" else []
    if policy.when_scaled == "Delete" and not is_wanted:
        wanted = [Pod.kind]
    owners = [each.kind for each in claim.metadata.owner_references]
    if [kind for kind in owners if kind in (Pod.kind, StatefulSet.kind)] != wanted:
        yield f"{seen.sentence()}: it is given to {owners}, its policy says {wanted}"
