"""What has to hold where an object becomes another one, beyond what never changes.

Models ``ValidateUpdate`` of the strategies of apps/v1 and batch/v1 (pkg/registry) and
``ValidateServiceClusterIPsRelatedFields``. Rules of this file: the real server validates the spec
of some kinds as that of a new object and again as that of a changed one, and tells each cause
twice; so does this one, for clients count them.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.api import batch_validation, service_validation
from wavetank.model.api.affinity import Affinity
from wavetank.model.api.batch import Job
from wavetank.model.api.causes import FORBIDDEN, INVALID, REQUIRED, Cause
from wavetank.model.api.codec import decode, encode
from wavetank.model.api.job_selector import own_selector_is_good
from wavetank.model.api.node import Node
from wavetank.model.api.placement_validation import toleration_is_good
from wavetank.model.api.pod import Container, Pod, PodSpec
from wavetank.model.api.selectors import Toleration, matches
from wavetank.model.api.service import Service
from wavetank.model.api.wire import Rest, camel
from wavetank.model.evolve import evolve


def node_change(old: Node, new: Node) -> Iterator[Cause]:
    """A node is given its networks and its machine once."""
    for key in ("podCIDRs", "providerID"):
        if old.spec.rest.get(key) and old.spec.rest[key] != new.spec.rest.get(key):
            yield Cause(f"spec.{key}", FORBIDDEN, "may not change once it is set")


def job_change(old: Job, new: Job) -> Iterator[Cause]:
    """A Job that changes: by now it has a selector, and selects its pods."""
    yield from own_selector_is_good(new, old)
    yield from _selects(new)
    yield from batch_validation.job(new)
    yield from _selects(new)
    yield from batch_validation.job_spec_change(old, new)


def _selects(job: Job) -> Iterator[Cause]:
    spec = job.spec
    if spec.selector is None:
        yield Cause("spec.selector", REQUIRED, "the field is missing")
    if not matches(spec.selector, spec.template.labels):
        what = "`selector` does not match template `labels`"
        yield Cause("spec.template.metadata.labels", INVALID, what)


def service_change(old: Service, new: Service) -> Iterator[Cause]:
    """A Service that changes: its addresses are said together, and the first stays."""
    yield from service_validation.service_change(old, new)
    spec = new.spec
    if "clusterIPs" in old.spec.rest and spec.cluster_ip and not spec.rest.get("clusterIPs"):
        yield Cause("spec.clusterIPs", REQUIRED, "is to be given together with clusterIP")


def pod_change(old: Pod, new: Pod) -> Iterator[Cause]:
    """Of a pod's spec only a few fields change, and most of those in one way.

    Images change, a grace below 0 is mended, a deadline comes nearer; tolerations are added and
    gates taken away, and a pod that waits behind gates may ask for more labels of its node.
    """
    was, spec = old.spec, new.spec
    for field in ("containers", "init_containers"):
        if len(getattr(was, field)) != len(getattr(spec, field)):
            what = "pod updates may not add or remove containers"
            yield Cause(f"spec.{camel(field)}", FORBIDDEN, what)
            return
    yield from _deadline(was.rest.get(_DEADLINE), spec.rest.get(_DEADLINE))
    if not all(any(_still(each, now) for now in spec.tolerations) for each in was.tolerations):
        what = "existing toleration can not be modified except its tolerationSeconds"
        yield Cause("spec.tolerations", FORBIDDEN, what)

    elif spec.tolerations != was.tolerations:
        for number, each in enumerate(spec.tolerations):
            yield from toleration_is_good(each, f"spec.tolerations[{number}]")
    gates = was.rest.get(_GATES) or ()
    for number, gate in enumerate(spec.rest.get(_GATES) or ()):
        if gate not in gates:
            what = "only deletion is allowed, but found new scheduling gates"
            yield Cause(f"spec.{_GATES}[{number}].name", FORBIDDEN, what)
    grace = was.termination_grace_period_seconds
    if grace < 0 and spec.termination_grace_period_seconds == 1:
        grace = 1
    may_be = evolve(
        was,
        containers=_with_images(was.containers, spec.containers),
        init_containers=_with_images(was.init_containers, spec.init_containers),
        tolerations=spec.tolerations,
        termination_grace_period_seconds=grace,
        rest=_but(was.rest),
    )
    if gates:
        yield from _narrowed(was, spec)
        may_be = evolve(may_be, node_selector=spec.node_selector)
        before, after = (
            evolve(each.affinity or Affinity(), node_affinity=None) for each in (was, spec)
        )
        if before == after:
            may_be = evolve(may_be, affinity=spec.affinity)
    if may_be != evolve(spec, rest=_but(spec.rest)):
        what = "pod updates may not change fields other than images, and may add tolerations"
        yield Cause("spec", FORBIDDEN, what)


_DEADLINE, _GATES = "activeDeadlineSeconds", "schedulingGates"


def _narrowed(was: PodSpec, now: PodSpec) -> Iterator[Cause]:
    """A pod behind gates may ask more of its node, and nothing less."""
    if not was.node_selector.items() <= now.node_selector.items():
        yield Cause("spec.nodeSelector", INVALID, "labels may only be added")
    before, after = ((each.affinity or Affinity()).node or () for each in (was, now))
    required = "requiredDuringSchedulingIgnoredDuringExecution"
    at = f"spec.affinity.nodeAffinity.{required}.nodeSelectorTerms"
    if before and len(before) != len(after):
        yield Cause(at, INVALID, "terms may be neither added nor taken away")
        return
    for number, (old, new) in enumerate(zip(before, after, strict=False)):
        pairs = (old.match_expressions, new.match_expressions), (old.match_fields, new.match_fields)
        if any(longer[: len(first)] != first for first, longer in pairs):
            yield Cause(f"{at}[{number}]", INVALID, "requirements may only be added")


def _but(rest: Rest) -> Rest:
    """What a pod's spec carries without the fields that may change."""
    if _DEADLINE in rest or _GATES in rest:
        return rest.discard(_DEADLINE).discard(_GATES)
    return rest


def _deadline(was: int | None, now: int | None) -> Iterator[Cause]:
    if was is not None and (now is None or now > was):
        what = "must be less than or equal to previous value" if now else "must not be taken away"
        yield Cause(f"spec.{_DEADLINE}", INVALID, what)


def _still(old: Toleration, new: Toleration) -> bool:
    """Whether it is the same toleration, but for how long."""
    return evolve(old, toleration_seconds=new.toleration_seconds, rest=new.rest) == new


def _with_images(old: tuple[Container, ...], new: tuple[Container, ...]) -> tuple[Container, ...]:
    """The old containers with the new images, and with the pull policy that the old ones gave."""
    return tuple(
        decode(Container, encode(each) | {"image": now.image})
        if now.rest != each.rest
        else evolve(each, image=now.image)
        for each, now in zip(old, new, strict=True)
    )


def pod_status_change(old: Pod, new: Pod) -> Iterator[Cause]:
    """A container that has ended for good does not run again; the pod's QoS class stays.

    Models ``ValidatePodStatusUpdate`` and ``ValidateContainerStateTransition``.
    The phase itself may go anywhere: that a pod at its end stays there is up to its kubelet.
    """
    was, said = old.status.rest.get("qosClass"), new.status.rest.get("qosClass")
    if was and said and was != said:
        yield Cause("status.qosClass", INVALID, "field is immutable")
    policy = old.spec.restart_policy
    if policy == "Always":
        return
    now = {each.name: each.state.terminated for each in new.status.container_statuses}
    for number, each in enumerate(old.status.container_statuses):
        ended = each.state.terminated
        if ended is None or now.get(each.name, ended) is not None:
            continue
        if policy == "Never" or ended.exit_code == 0:
            what = "may not be transitioned to non-terminated state"
            yield Cause(f"status.containerStatuses[{number}].state", FORBIDDEN, what)
