"""What must hold of requests: who answers them, and that somebody does.

Sources: Kubernetes documentation (Service; DNS for Services and Pods; Ingress). Rules of this file:
it looks at what clients see, and at what the API says of pods; what carries the request is not
asked.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from attrs import frozen

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import always, eventually, sometimes, transition
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.kube.oracle.endpoints import backend_pods, endpoint_conditions
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.service import Service
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.observed import RulesWritten
from wavetank.model.services.outcome import ANSWERED, Requested
from wavetank.model.sorts import Moment
from wavetank.model.world import Action

PodUidsByService = FrozenMap[str, frozenset[str]]
"""By Service, the uids of all pods that it has ever selected."""


def _add_selected_pods(
    members: PodUidsByService, services: Iterable[Service], pods: Sequence[Pod]
) -> PodUidsByService:
    """With these pods, as far as these Services select them."""
    for service in services:
        wanted = dict(service.spec.selector).items()
        its = {
            pod.metadata.uid
            for pod in pods
            if wanted
            and pod.metadata.namespace == service.metadata.namespace
            and wanted <= dict(pod.metadata.labels).items()
        }
        known = members.get(key_of(service), frozenset())
        if not its <= known:
            members = members.set(key_of(service), known | its)
    return members


def _initially_selected_pods(plane: ControlPlane) -> PodUidsByService:
    return _add_selected_pods(FrozenMap(), plane.objects(Service.kind), plane.objects(Pod.kind))


@ghost("network", start=_initially_selected_pods, sees=(ApiEvent,))
def pods_ever_selected(
    members: PodUidsByService, before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> PodUidsByService:
    """By Service, the uids of all pods that it has ever selected."""
    obj = seen.obj
    if seen.verb == "deleted" or seen.kind not in (Pod.kind, Service.kind):
        return members
    if seen.kind == Service.kind:
        return _add_selected_pods(members, (obj,), after.objects(Pod.kind))
    if seen.before is not None and seen.before.metadata.labels == obj.metadata.labels:
        return members
    return _add_selected_pods(members, after.objects(Service.kind), (obj,))


@transition(
    "network",
    source="Kubernetes documentation: Service, Defining a Service",
    sees=(Requested,),
    ghosts=(pods_ever_selected,),
)
def only_pods_of_a_service_are_asked(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[Requested, ...],
    members: PodUidsByService,
) -> Iterator[str]:
    """A request to a Service comes to no pod that the Service has never selected."""
    for seen in observed:
        pod = seen.outcome
        if pod.uid and pod.uid not in members.get(seen.service, ()):
            yield f"{seen.sentence()}: pod {pod.pod} was never one of Service {seen.service}"


@transition(
    "network",
    source="Kubernetes documentation: Service Internal Traffic Policy; externalTrafficPolicy",
    sees=(Requested,),
)
def a_local_policy_keeps_requests_on_the_node(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Requested, ...]
) -> Iterator[str]:
    """Where a Service has always had the policy Local, no request leaves the node it came to."""
    for seen in observed:
        where = seen.outcome.node
        if not seen.entry or not where or where == seen.entry:
            continue
        policy = "internalTrafficPolicy" if seen.client else "externalTrafficPolicy"
        versions = [
            each
            for each in (*after.config.objects, *after.config.edits)
            if isinstance(each, Service) and key_of(each) == seen.service
        ]
        if versions and all(each.spec.rest.get(policy) == "Local" for each in versions):
            yield f"{seen.sentence()} on {where}, though it came to {seen.entry}"


LatestRequests = FrozenMap[str, Requested]
NO_REQUESTS: LatestRequests = FrozenMap()


@ghost("network", start=lambda plane: NO_REQUESTS, sees=(Requested,))
def last_requests(
    latest: LatestRequests, before: ControlPlane, seen: Requested, after: ControlPlane
) -> LatestRequests:
    """What became of the last request for each name and URL, from inside and from outside."""
    return latest.set(f"{seen.to} {'inside' if seen.client else 'outside'}", seen)


@eventually(
    "network",
    source="Kubernetes documentation: Service; Ingress; DNS for Services and Pods",
    within=rounds_to_converge,
    ghosts=(last_requests,),
)
def every_service_with_a_ready_pod_answers(
    plane: ControlPlane, latest: LatestRequests
) -> Iterator[str]:
    """Whoever asks a Service that has a ready pod is answered, by name and through an Ingress."""
    for seen in latest.values():
        service = plane.object(Service.kind, seen.service)
        if (
            service is None
            or seen.outcome.fate == ANSWERED
            or _has_restricted_backends(service, seen)
        ):
            continue
        pods = backend_pods(service, plane.objects(Pod.kind))
        if any(endpoint_conditions(service, pod)[1] for pod in pods):
            yield seen.sentence()


def _has_restricted_backends(service: Service, seen: Requested) -> bool:
    """Whether only pods of some nodes may answer, or one pod was meant."""
    said = service.spec.rest
    policies = (said.get("internalTrafficPolicy"), said.get("externalTrafficPolicy"))
    return "Local" in policies or (bool(seen.client) and seen.to.count(".") > 1)


@frozen
class _AffinityEntry:
    """``pod``: uid of who answered a client last, ``at`` a time."""

    pod: str
    at: Moment


@frozen
class SessionAffinityState:
    """Whom clients have been sent to by Services that keep them.

    ``pods``: by client, node and what was asked for. ``broken``: sentences about those who were
    sent to somebody else.
    """

    pods: FrozenMap[str, _AffinityEntry] = FrozenMap()
    broken: tuple[str, ...] = ()


@ghost("network", start=lambda plane: SessionAffinityState(), sees=(Requested, RulesWritten))
def kept_clients(
    known: SessionAffinityState,
    before: ControlPlane,
    seen: Requested | RulesWritten,
    after: ControlPlane,
) -> SessionAffinityState:
    """To which pod each client was sent last; all are free when the rules of their node change."""
    if isinstance(seen, RulesWritten):
        left = {who: pod for who, pod in known.pods.items() if f" {seen.node} " not in who}
        return known if len(left) == len(known.pods) else evolve(known, pods=FrozenMap(left))
    seconds = _affinity_timeout(after, seen)
    if not seconds or not seen.outcome.uid:
        return known
    who = f"{seen.client} {seen.entry} {seen.to}"
    had = known.pods.get(who)
    broken = known.broken
    if had and had.pod != seen.outcome.uid and after.clock - had.at < seconds:
        broken = (*broken, f"{seen.sentence()}, and not by the pod that it had before")
    return SessionAffinityState(
        known.pods.set(who, _AffinityEntry(seen.outcome.uid, after.clock)), broken
    )


def _affinity_timeout(plane: ControlPlane, seen: Requested) -> int:
    """For how many seconds the Service keeps a client, in all its versions; 0: not."""
    found = []
    for each in (*plane.config.objects, *plane.config.edits):
        if isinstance(each, Service) and key_of(each) == seen.service:
            said: Any = each.spec.rest
            config = said.get("sessionAffinityConfig") or {"clientIP": {"timeoutSeconds": 10800}}
            keeps = said.get("sessionAffinity") == "ClientIP" and bool(seen.entry)
            found.append(config["clientIP"]["timeoutSeconds"] if keeps else 0)
    return min(found, default=0)


@always(
    "network",
    source="Kubernetes documentation: Virtual IPs and Service Proxies, session affinity",
    reads=lambda plane: None,
    ghosts=(kept_clients,),
)
def a_client_keeps_its_pod(nothing: None, clients: SessionAffinityState) -> Iterator[str]:
    """With sessionAffinity ClientIP a client comes to the same pod while the rules stay the
    same."""
    yield from clients.broken


@frozen
class RequestFailures:
    """What became of the last request that failed though a pod of its Service could have answered.

    ``sent_in_vain``: to an address where nobody listened; ``sent_nowhere``: for want of endpoints.
    Sentences, "" for none.
    """

    sent_in_vain: str = ""
    sent_nowhere: str = ""


@ghost("network", start=lambda plane: RequestFailures(), sees=(Requested,))
def last_failures(
    known: RequestFailures, before: ControlPlane, seen: Requested, after: ControlPlane
) -> RequestFailures:
    """The last request that failed though a pod of its Service could have answered."""
    service = after.object(Service.kind, seen.service)
    if seen.outcome.fate == ANSWERED or service is None or _has_restricted_backends(service, seen):
        return known
    serves = next(serving_pod_keys(after, service), None)
    if serves is None:
        return known
    said = f"{seen.sentence()}, while pod {serves} runs and is ready"
    if seen.outcome.address:
        return evolve(known, sent_in_vain=said)
    return evolve(known, sent_nowhere=said) if seen.entry else known


def serving_pod_keys(plane: ControlPlane, service: Service) -> Iterator[str]:
    """The pods of a Service that could answer, whatever anybody thinks of them."""
    for pod in backend_pods(service, plane.objects(Pod.kind)):
        machine = plane.machines.get(pod.spec.node_name)
        runs = None if machine is None else machine.pods.get(pod.metadata.uid)
        if runs is not None and runs.ready and runs.state == "running":
            yield key_of(pod)


@always(
    "network",
    source="kubernetes/kubernetes issues 47597, 85643; KEP-1669 [EP-1]",
    anomaly="N1",
    reads=lambda plane: None,
    ghosts=(last_failures,),
)
def no_request_is_sent_to_a_pod_that_has_ended(
    nothing: None, failures: RequestFailures
) -> Iterator[str]:
    """While a Service has a pod that serves, no request to it is sent to one that does not."""
    if failures.sent_in_vain:
        yield failures.sent_in_vain


@always(
    "network",
    source="kubernetes/kubernetes issue 105617 [SVC-AVAIL]",
    anomaly="H7",
    reads=lambda plane: None,
    ghosts=(last_failures,),
)
def a_service_with_a_serving_pod_has_endpoints(
    nothing: None, failures: RequestFailures
) -> Iterator[str]:
    """While a Service has a pod that serves, no node says that there is nobody."""
    if failures.sent_nowhere:
        yield failures.sent_nowhere


@sometimes("network", source="KEP-1669", reads=lambda plane: None, ghosts=(last_requests,))
def a_request_fails(nothing: None, latest: LatestRequests) -> bool:
    """Somebody was not answered."""
    return any(seen.outcome.fate != ANSWERED for seen in latest.values())
