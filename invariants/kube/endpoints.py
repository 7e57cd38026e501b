"""What must hold of the endpoints of Services: who is in the slices, and who is sent requests.

Sources: Kubernetes documentation (Service; EndpointSlices), and ``kubernetes_invariants`` names in
brackets. Rules of this file: what an endpoint is told here anew; the controller is not asked.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Generator, Iterable, Iterator

from wavetank.invariants.invariant import eventually, history
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.invariants.kube.pods import has_ended, is_ready
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.service import Endpoint, EndpointSlice, Service
from wavetank.model.client.observed import Asked
from wavetank.model.cluster.cluster import ControlPlane

CONTROLLER = "endpointslice-controller"

Conditions = tuple[bool, bool, bool]
"""Whether an endpoint is ready, serving, terminating."""

Told = Counter[tuple[str, str, Conditions]]
"""Of each endpoint the uid of its pod, its address, and its conditions."""


def conditions_of(service: Service, pod: Pod) -> Conditions:
    """The conditions of the pod's endpoint.

    Who is on the way out is sent nothing new, unless the Service wants all pods whatever they are.
    """
    goes = is_deleting(pod)
    may = is_ready(pod) and not goes
    return may or service.spec.publish_not_ready_addresses, is_ready(pod), goes


def pods_behind(service: Service, pods: Iterable[Pod]) -> list[Pod]:
    """The pods that the Service leads to: selected, in its namespace, with an address, alive."""
    wanted = dict(service.spec.selector)
    return [
        pod
        for pod in pods
        if wanted
        and pod.metadata.namespace == service.metadata.namespace
        and wanted.items() <= dict(pod.metadata.labels).items()
        and pod.status.pod_ip
        and not has_ended(pod)
    ]


def _told(endpoints: Iterable[Endpoint]) -> Told:
    return Counter(
        (
            "" if each.target_ref is None else each.target_ref.uid,
            ", ".join(each.addresses),
            (each.conditions.ready, each.conditions.serving, each.conditions.terminating),
        )
        for each in endpoints
    )


@eventually("kube", source="EndpointSlice documentation [EP-2, EP-3]", within=rounds_to_rest)
def endpoints_converge(plane: ControlPlane) -> Iterator[str]:
    """The endpoints of every Service are exactly its pods, each once, ready where they are ready.

    Whichever slices they are in; none of these is of an earlier Service of its name.
    """
    pods, slices = plane.objects(Pod.kind), plane.objects(EndpointSlice.kind)
    for service in plane.objects(Service.kind):
        if is_deleting(service) or not service.spec.selector:
            continue
        if service.spec.type == "ExternalName":
            continue
        owned = [each for each in slices if _is_of(each, service)]
        wanted = Counter(
            (pod.metadata.uid, pod.status.pod_ip, conditions_of(service, pod))
            for pod in pods_behind(service, pods)
        )
        has = _told(endpoint for each in owned for endpoint in each.endpoints)
        if has != wanted:
            yield (
                f"Service {key_of(service)} has the endpoints {_words(owned)}, "
                f"its pods are {_pods(service, pods)}"
            )
        elif not owned:
            yield f"Service {key_of(service)} has no EndpointSlice, not even an empty one"
        elif len(owned) > 1 and not all(each.endpoints for each in owned):
            yield f"Service {key_of(service)} keeps an empty EndpointSlice beside others"


def _is_of(each: EndpointSlice, service: Service) -> bool:
    owner = controller_of(each)
    return owner is not None and owner.uid == service.metadata.uid


def _words(slices: Iterable[EndpointSlice]) -> str:
    found = (f"{e.pod}{'' if e.ready else ' (not ready)'}" for s in slices for e in s.endpoints)
    return ", ".join(sorted(found)) or "none"


def _pods(service: Service, pods: Iterable[Pod]) -> str:
    found = (
        f"{pod.metadata.name}{'' if conditions_of(service, pod)[0] else ' (not ready)'}"
        for pod in pods_behind(service, pods)
    )
    return ", ".join(sorted(found)) or "none"


@history(
    "kube",
    source="staging/src/k8s.io/endpointslice: podToEndpoint; --max-endpoints-per-slice [EP-2]",
    sees=(Asked,),
    by=(CONTROLLER,),
)
def an_endpoint_is_what_its_pod_is(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """What is written into a slice is what the controller's cache shows of the pods.

    No slice has more endpoints than ``--max-endpoints-per-slice``.
    """
    each = getattr(seen.request, "obj", None)
    if not isinstance(each, EndpointSlice) or not seen.process.startswith(CONTROLLER):
        return
    most = seen.view.flags.get("max-endpoints-per-slice", 100)
    if len(each.endpoints) > most:
        yield f"{seen.sentence()} with {len(each.endpoints)} endpoints, {most} are allowed"
    service = seen.view.get(Service, str(seen.key))
    if service is None:
        yield f"{seen.sentence()}, for a Service that it does not know"
        return
    if not _is_of(each, service):
        yield f"{seen.sentence()}, which is of an earlier Service of that name"
    pods = pods_behind(service, seen.view.list(Pod, service.metadata.namespace))
    yield from (f"{seen.sentence()}: {why}" for why in _wrong_ways(service, each, pods))
    shown: dict[tuple[str, str], Conditions] = {
        (pod.metadata.uid, pod.status.pod_ip): conditions_of(service, pod) for pod in pods
    }
    for uid, address, conditions in _told(each.endpoints):
        if shown.get((uid, address)) != conditions:
            yield f"{seen.sentence()} with {address}, which its cache does not show like that"


def _wrong_ways(service: Service, each: EndpointSlice, pods: Iterable[Pod]) -> Iterator[str]:
    """Where a slice leads elsewhere than to the ports, node and name that its pods have."""
    told = {endpoint.pod: endpoint for endpoint in each.endpoints}
    for pod in (pod for pod in pods if pod.metadata.name in told):
        sidecars = [one for one in pod.spec.init_containers if one.restart_policy]
        listed = [port for one in reversed((*pod.spec.containers, *sidecars)) for port in one.ports]
        numbers = {(port.name, port.protocol): port.container_port for port in listed}
        ports = {
            port.name: to if isinstance(to, int) else numbers[to, port.protocol]
            for port in service.spec.ports
            if isinstance(to := port.target_port or port.port, int)
            or (to, port.protocol) in numbers
        }
        if ports != {port.name: port.port for port in each.ports}:
            yield f"{pod.metadata.name} has other ports, {ports}"
        said, endpoint = pod.spec.rest, told[pod.metadata.name]
        name = said.get("hostname") if said.get("subdomain") == service.metadata.name else None
        if (endpoint.node_name, endpoint.rest.get("hostname")) != (pod.spec.node_name, name):
            yield f"{pod.metadata.name} has another node or hostname"
