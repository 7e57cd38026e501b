"""Gateway API: reports routes that no listener accepts, and references that do not resolve.

The rules are in ``model/services/gateway.py``. A Gateway that the input lacks is assumed to exist
in the cluster and to accept its routes.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from wavetank.manifests.adapters import Adapted, Inputs, adapter
from wavetank.manifests.resource import Problem, Resource
from wavetank.model.api.codec import Undecodable, decode
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.services.gateway import (
    GROUP,
    NO_MATCHING_HOSTNAME,
    NO_MATCHING_PARENT,
    Attachment,
    Grant,
    Listener,
    allows_kind,
    is_permitted,
    why_not_accepted,
)
from wavetank.support.errors import did_you_mean

NOT_ACCEPTED, NO_BACKEND = "route-not-accepted", "route-backend-missing"
NO_GRANT, BAD_LISTENER = "reference-grant-missing", "gateway-listener-invalid"

GATEWAY, REFERENCE_GRANT = f"Gateway.{GROUP}", f"ReferenceGrant.{GROUP}"
ROUTES = tuple(f"{each}Route.{GROUP}" for each in ("HTTP", "GRPC", "TCP", "TLS", "UDP"))
NAME_LABEL = "kubernetes.io/metadata.name"


@adapter(REFERENCE_GRANT, f"GatewayClass.{GROUP}")
def setting(resource: Resource, inputs: Inputs) -> None:
    """These kinds matter only through the Gateways and routes that use them."""


@adapter(GATEWAY)
def gateway(resource: Resource, inputs: Inputs) -> Adapted:
    """Yield the problems of a Gateway's listeners."""
    seen: list[Listener] = []
    for path, listener in zip(resource.items("spec.listeners"), _listeners(resource), strict=True):
        if other := next((each for each in seen if _conflict(each, listener)), None):
            yield Problem(
                BAD_LISTENER,
                path,
                f"has listeners {other.name} and {listener.name} that conflict on port "
                f"{listener.port}, so they serve no traffic",
                "give each listener its own name, and its own port or hostname",
            )
        seen.append(listener)
        for reference in resource.items(f"{path}.tls.certificateRefs"):
            if _is_core(resource, reference, "Secret"):
                effect = f"listener {listener.name} serves no traffic"
                yield from _check_grant(resource, inputs, reference, "Secret", effect)


def _conflict(one: Listener, other: Listener) -> bool:
    """Return whether a connection or a name cannot tell two listeners apart."""
    if one.name == other.name:
        return True
    protocols = {one.protocol, other.protocol}
    if one.port != other.port or (len(protocols) > 1 and "UDP" in protocols):
        return False
    if len(protocols) > 1 and protocols != {"HTTPS", "TLS"}:
        return protocols <= {"HTTP", "HTTPS", "TLS", "TCP"}
    return one.hostname == other.hostname


@adapter(*ROUTES)
def route(resource: Resource, inputs: Inputs) -> Adapted:
    """Yield the problems of a route's parents and backends."""
    for path in resource.items("spec.parentRefs"):
        parent = resource.get(f"{path}.kind", "Gateway"), resource.get(f"{path}.group", GROUP)
        if parent == ("Gateway", GROUP):
            yield from _check_parent(resource, inputs, path)
    is_mesh = any(resource.get(f"{p}.kind") == "Service" for p in resource.items("spec.parentRefs"))
    for path in service_backends(resource):
        problems = list(_check_backend(resource, inputs, path))
        if not problems and not is_mesh:  # a mesh route needs no grant
            problems += _check_grant(resource, inputs, path, "Service", _failure(resource))
        yield from problems


def service_backends(resource: Resource) -> list[str]:
    """Return the paths of a route's backends that are Services and get requests."""
    return [
        path
        for rule in resource.items("spec.rules")
        for path in resource.items(f"{rule}.backendRefs")
        if _is_core(resource, path, "Service") and resource.get(f"{path}.weight", 1)
    ]


def referent(resource: Resource, path: str) -> tuple[str, str]:
    """Return the namespace and name in a reference."""
    namespace = resource.get(f"{path}.namespace", "") or resource.namespace
    return namespace, resource.get(f"{path}.name", "")


def _is_core(resource: Resource, path: str, kind: str) -> bool:
    return resource.get(f"{path}.kind", kind) == kind and not resource.get(f"{path}.group", "")


def _failure(resource: Resource) -> str:
    failures = {"HTTPRoute": "requests get HTTP 500", "GRPCRoute": "calls fail with UNAVAILABLE"}
    return failures.get(resource.kind, "connections are rejected")


def _listeners(resource: Resource) -> Iterator[Listener]:
    for path in resource.items("spec.listeners"):
        allowed = f"{path}.allowedRoutes"
        try:
            selector = decode(LabelSelector, resource.get(f"{allowed}.namespaces.selector", {}))
        except Undecodable as error:
            raise resource.error(f"{allowed}.namespaces.selector", error.message) from None
        yield Listener(
            resource.namespace,
            resource.get(f"{path}.name", ""),
            resource.get(f"{path}.port", 0),
            resource.get(f"{path}.protocol", ""),
            resource.get(f"{path}.hostname", ""),
            resource.get(f"{allowed}.namespaces.from", "Same"),
            selector,
            tuple(resource.get(f"{each}.kind", "") for each in resource.items(f"{allowed}.kinds")),
        )


def _namespace_labels(
    inputs: Inputs, namespace: str, listeners: Sequence[Listener]
) -> Mapping[str, str] | None:
    """Return the namespace's labels, or None if a selector needs some that the input lacks."""
    found = inputs.get("Namespace", "", namespace)
    if found is not None:
        return {**found.get("metadata.labels", {}), NAME_LABEL: namespace}
    selectors = [each.selector for each in listeners if each.selector is not None]
    keys = {k for e in selectors for k in (*e.match_labels, *(r.key for r in e.match_expressions))}
    return {NAME_LABEL: namespace} if keys <= {NAME_LABEL} else None


def _check_parent(resource: Resource, inputs: Inputs, path: str) -> Iterator[Problem]:
    namespace, name = referent(resource, path)
    parent = inputs.get(GATEWAY, namespace, name)
    if parent is None:
        yield from _check_missing_parent(resource, inputs, path)
        return
    listeners = list(_listeners(parent))
    hostnames = tuple(resource.get(each, "") for each in resource.items("spec.hostnames"))
    section, port = resource.get(f"{path}.sectionName", ""), resource.get(f"{path}.port", 0)
    reason, concerned = why_not_accepted(
        Attachment(resource.kind, resource.namespace, hostnames, section, port),
        listeners,
        _namespace_labels(inputs, resource.namespace, listeners),
    )
    if not reason:
        return
    of_kind = [each for each in concerned if allows_kind(each, resource.kind)]
    if reason == NO_MATCHING_PARENT:
        known = ", ".join(f"{each.name} (port {each.port})" for each in concerned) or "none"
        wanted = " ".join(filter(None, (section, f"on port {port}" if port else "")))
        why = f"it has no listener {wanted}; its listeners are {known}"
        fix = "set sectionName and port in parentRefs to those of a listener"
    elif reason == NO_MATCHING_HOSTNAME:
        known = ", ".join(dict.fromkeys(each.hostname for each in concerned))
        why = f"the hostnames {', '.join(hostnames)} do not match the listener hostname {known}"
        fix, path = "use a hostname that a listener serves, or add a listener", "spec.hostnames"
    elif of_kind:
        first = of_kind[0]
        why = (
            f"listener {first.name} allows no routes from namespace {resource.namespace} "
            f"(allowedRoutes.namespaces.from: {first.namespaces})"
        )
        fix = "set the listener's allowedRoutes.namespaces to All, or to a Selector that matches"
    else:
        first = concerned[0]
        why = f"listener {first.name} ({first.protocol}) does not allow the kind {resource.kind}"
        fix = "attach to a listener whose protocol and allowedRoutes.kinds suit the route"
    message = f"gets no traffic from {parent.title} ({reason}): {why}"
    yield Problem(NOT_ACCEPTED, path, message, fix)


def _check_missing_parent(resource: Resource, inputs: Inputs, path: str) -> Iterator[Problem]:
    """Report a missing Gateway only if the input has one that was probably meant."""
    namespace, name = referent(resource, path)
    elsewhere = [each.namespace for each in inputs.all(GATEWAY) if each.name == name]
    beside = [each.name for each in inputs.all(GATEWAY, namespace)]
    message = f"gets no traffic without Gateway {namespace}/{name}, which is not in the manifests"
    if elsewhere:
        fix = f"set namespace: {elsewhere[0]} in parentRefs"
        yield Problem(NOT_ACCEPTED, path, f"{message}; there is one in {elsewhere[0]}", fix)
    elif beside:
        message += did_you_mean(name, beside)
        yield Problem(NOT_ACCEPTED, path, message, "correct the name in parentRefs", "warning")


def _check_backend(resource: Resource, inputs: Inputs, path: str) -> Iterator[Problem]:
    namespace, name = referent(resource, path)
    service, port = inputs.get("Service", namespace, name), resource.get(f"{path}.port", 0)
    lead = f"sends traffic to Service {namespace}/{name}"
    if service is None:
        elsewhere = [each.namespace for each in inputs.all("Service") if each.name == name]
        hint = did_you_mean(name, (each.name for each in inputs.all("Service", namespace)))
        hint = f"; there is one in {elsewhere[0]}" if elsewhere else hint
        if hint or not resource.get("metadata.uid"):  # a dump is rarely complete
            yield Problem(
                NO_BACKEND,
                f"{path}.name",
                f"{lead}, which is not in the manifests: {_failure(resource)}{hint}",
                "set name and namespace in backendRefs to those of an existing Service",
                "error" if hint else "warning",
            )
        return
    ports = [service.get(f"{each}.port") for each in service.items("spec.ports")]
    if port not in ports and (not port or service.get("spec.type") != "ExternalName"):
        why = f", which has no port {port}" if port else " without a port"
        yield Problem(
            NO_BACKEND,
            f"{path}.port",
            f"{lead}{why}: {_failure(resource)}",
            f"set port in backendRefs to a port of the Service ({', '.join(map(str, ports))}), "
            "not to its targetPort",
        )


def _grants(inputs: Inputs, namespace: str) -> Iterator[Grant]:
    for each in inputs.all(REFERENCE_GRANT, namespace):
        for source in each.items("spec.from"):
            for to in each.items("spec.to"):
                yield Grant(
                    from_group=each.get(f"{source}.group", ""),
                    from_kind=each.get(f"{source}.kind", ""),
                    from_namespace=each.get(f"{source}.namespace", ""),
                    to_group=each.get(f"{to}.group", ""),
                    to_kind=each.get(f"{to}.kind", ""),
                    to_namespace=namespace,
                    to_name=each.get(f"{to}.name", ""),
                )


def _check_grant(
    resource: Resource, inputs: Inputs, path: str, kind: str, effect: str
) -> Iterator[Problem]:
    """Report a missing grant. It is a warning if the input has nothing of that namespace."""
    namespace, name = referent(resource, path)
    grants = list(_grants(inputs, namespace))
    if is_permitted(grants, (resource.kind, resource.namespace), (kind, namespace, name)):
        return
    is_certain = (
        grants or inputs.get(kind, namespace, name) or inputs.get("Namespace", "", namespace)
    )
    if kinds := sorted({e.from_kind for e in grants if e.from_namespace == resource.namespace}):
        effect += f"; the existing grant is for {', '.join(kinds)}" * (resource.kind not in kinds)
    yield Problem(
        NO_GRANT,
        path,
        f"refers to {kind} {namespace}/{name}, but no ReferenceGrant in namespace {namespace} "
        f"permits that (RefNotPermitted): {effect}",
        f"add a ReferenceGrant to namespace {namespace}, with from: [{{group: {GROUP}, kind: "
        f"{resource.kind}, namespace: {resource.namespace}}}] and to: "
        f"[{{group: '', kind: {kind}}}]",
        "error" if is_certain else "warning",
    )
