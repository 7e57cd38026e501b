"""Gateway API: reports routes that no listener accepts, and references that do not resolve.

The rules are in ``model/services/gateway.py``. A Gateway or ListenerSet that the input lacks is
assumed to exist in the cluster and to accept its routes.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.core.errors import did_you_mean
from wavetank.manifests.adapters import AdapterOutput, Inputs, adapter
from wavetank.manifests.adapters.gateway_listeners import (
    GATEWAY,
    LISTENER_SET,
    check_listener_set,
    check_listeners,
    listeners_of,
    namespace_labels,
    ref_namespace_and_name,
)
from wavetank.manifests.resource import Problem, Resource, is_placeholder
from wavetank.model.services.gateway import (
    GATEWAY_API_GROUP,
    NO_MATCHING_HOSTNAME,
    NO_MATCHING_PARENT,
    ROUTE_KINDS,
    ReferenceGrantEntry,
    RouteParentRef,
    allows_kind,
    is_reference_permitted,
    why_not_accepted,
)

NOT_ACCEPTED = "route-not-accepted"
NO_BACKEND = "route-backend-missing"
NO_GRANT = "reference-grant-missing"
NO_CERTIFICATE = "gateway-certificate-missing"

REFERENCE_GRANT = f"ReferenceGrant.{GATEWAY_API_GROUP}"
_ISSUER_ANNOTATIONS = ("cert-manager.io/issuer", "cert-manager.io/cluster-issuer")
"""With one of these, cert-manager creates the Secrets that the listeners name."""


@adapter(REFERENCE_GRANT, f"GatewayClass.{GATEWAY_API_GROUP}")
def setting(resource: Resource, inputs: Inputs) -> None:
    """Ignore a resource that matters only through the Gateways and routes that use it."""


@adapter(GATEWAY, LISTENER_SET)
def gateway(resource: Resource, inputs: Inputs) -> AdapterOutput:
    """Yield the problems of the listeners of a Gateway or ListenerSet."""
    yield from check_listeners(resource)
    if resource.qualified_kind == LISTENER_SET:
        yield from check_listener_set(resource, inputs)
    for path in resource.items("spec.listeners"):
        effect = f"listener {resource.get(f'{path}.name', '')} serves no traffic"
        for reference in resource.items(f"{path}.tls.certificateRefs"):
            yield from _check_reference_kind(resource, reference, "Secret", NO_CERTIFICATE, effect)
            if _is_core_kind_reference(resource, reference, "Secret"):
                problems = list(
                    _check_reference_grant(resource, inputs, reference, "Secret", effect)
                )
                yield from problems or _check_certificate(resource, inputs, reference, effect)


def _check_certificate(
    resource: Resource, inputs: Inputs, path: str, effect: str
) -> Iterator[Problem]:
    """Report a missing Secret only if the input has one that was probably meant.

    Certificates are rarely kept beside the manifests.
    """
    namespace, name = ref_namespace_and_name(resource, path)
    prefix = f"refers to Secret {namespace}/{name}"
    if (secret := inputs.get("Secret", namespace, name)) is not None:
        keys = {*secret.get("data", {}), *secret.get("stringData", {})}
        if keys and (absent := {"tls.crt", "tls.key"} - keys):
            message = f"{prefix}, which lacks {min(absent)} (InvalidCertificateRef): {effect}"
            yield Problem(NO_CERTIFICATE, path, message, "use a Secret of type kubernetes.io/tls")
        return
    if any(each in resource.get("metadata.annotations", {}) for each in _ISSUER_ANNOTATIONS):
        return
    names = [
        *(e.name for e in inputs.all("Secret", namespace) if e.get("type") == "kubernetes.io/tls"),
        *(
            e.get("spec.secretName", "")
            for e in inputs.all("Certificate.cert-manager.io", namespace)
        ),
    ]
    used = {
        ref_namespace_and_name(owner, reference)[1]
        for owner in (*inputs.all(GATEWAY), *inputs.all(LISTENER_SET))
        for listener in owner.items("spec.listeners")
        for reference in owner.items(f"{listener}.tls.certificateRefs")
    }
    if name not in names and (hint := did_you_mean(name, set(names) - used)):
        yield Problem(
            NO_CERTIFICATE,
            f"{path}.name",
            f"{prefix}, which is not in the manifests (InvalidCertificateRef): {effect}{hint}",
            "correct the name in certificateRefs, or add the Secret",
            missing=f"Secret {namespace}/{name}",
        )


def _check_reference_kind(
    resource: Resource, path: str, kind: str, problem_id: str, effect: str
) -> Iterator[Problem]:
    """Report a reference that no implementation resolves. One may support any custom kind."""
    actual_kind = resource.get(f"{path}.kind", kind)
    group = resource.get(f"{path}.group", "")
    if actual_kind != kind and not group:
        why = f"refers to the kind {actual_kind!r} (InvalidKind): {effect}"
        fix = f"set kind: {kind}, or set the group of {actual_kind}"
        yield Problem(problem_id, f"{path}.kind", why, fix)
    elif group in ("v1", "apps", GATEWAY_API_GROUP) and actual_kind == kind:
        why = f"refers to a {kind} of the group {group!r} (InvalidKind): {effect}"
        yield Problem(problem_id, f"{path}.group", why, "remove the group")


@adapter(*ROUTE_KINDS)
def route(resource: Resource, inputs: Inputs) -> AdapterOutput:
    """Yield the problems of a route's parents and backends."""
    for path in resource.items("spec.parentRefs"):
        group = resource.get(f"{path}.group", GATEWAY_API_GROUP)
        kind = f"{resource.get(f'{path}.kind', 'Gateway')}.{group}"
        if kind in (GATEWAY, LISTENER_SET):
            yield from _check_parent_ref(resource, inputs, path, kind)
    for path in _backend_ref_paths(resource):
        yield from _check_reference_kind(
            resource, path, "Service", NO_BACKEND, _describe_route_failure(resource)
        )
    is_mesh = any(resource.get(f"{p}.kind") == "Service" for p in resource.items("spec.parentRefs"))
    for path in service_backend_paths(resource):
        problems = list(_check_backend(resource, inputs, path))
        if not problems and not is_mesh:  # a mesh route needs no grant
            problems += _check_reference_grant(
                resource, inputs, path, "Service", _describe_route_failure(resource)
            )
        yield from problems


def _backend_ref_paths(resource: Resource) -> list[str]:
    return [
        path
        for rule in resource.items("spec.rules")
        for path in resource.items(f"{rule}.backendRefs")
        if resource.get(f"{path}.weight", 1)
    ]


def service_backend_paths(resource: Resource) -> list[str]:
    """Return the paths of a route's backends that are Services and get requests."""
    return [
        path
        for path in _backend_ref_paths(resource)
        if _is_core_kind_reference(resource, path, "Service")
    ]


def _is_core_kind_reference(resource: Resource, path: str, kind: str) -> bool:
    return resource.get(f"{path}.kind", kind) == kind and not resource.get(f"{path}.group", "")


def _describe_route_failure(resource: Resource) -> str:
    failures = {"HTTPRoute": "requests get HTTP 500", "GRPCRoute": "calls fail with UNAVAILABLE"}
    return failures.get(resource.kind, "connections are rejected")


def _check_parent_ref(
    resource: Resource, inputs: Inputs, path: str, kind: str
) -> Iterator[Problem]:
    parent = inputs.get(kind, *ref_namespace_and_name(resource, path))
    if parent is None:
        yield from _check_missing_parent(resource, inputs, path, kind)
        return
    listeners = list(listeners_of(parent))
    hostnames = tuple(resource.get(each, "") for each in resource.items("spec.hostnames"))
    section = resource.get(f"{path}.sectionName", "")
    port = resource.get(f"{path}.port", 0)
    reason, candidates = why_not_accepted(
        RouteParentRef(resource.kind, resource.namespace, hostnames, section, port),
        listeners,
        namespace_labels(inputs, resource.namespace, (each.selector for each in listeners)),
    )
    is_unknown = any(map(is_placeholder, (*hostnames, *(each.hostname for each in candidates))))
    if not reason or (reason == NO_MATCHING_HOSTNAME and is_unknown):
        return
    allowing_kind = [each for each in candidates if allows_kind(each, resource.kind)]
    if reason == NO_MATCHING_PARENT:
        known = ", ".join(f"{each.name} (port {each.port})" for each in candidates) or "none"
        wanted = " ".join(filter(None, (section, f"on port {port}" if port else "")))
        why = f"it has no listener {wanted}; its listeners are {known}"
        fix = "set sectionName and port in parentRefs to those of a listener"
    elif reason == NO_MATCHING_HOSTNAME:
        known = ", ".join(dict.fromkeys(each.hostname for each in candidates))
        why = f"the hostnames {', '.join(hostnames)} do not match the listener hostname {known}"
        fix = "use a hostname that a listener serves, or add a listener"
        path = "spec.hostnames"
    elif allowing_kind:
        first = allowing_kind[0]
        why = (
            f"listener {first.name} allows no routes from namespace {resource.namespace} "
            f"(allowedRoutes.namespaces.from: {first.namespaces})"
        )
        fix = "set the listener's allowedRoutes.namespaces to All, or to a Selector that matches"
    else:
        first = candidates[0]
        why = f"listener {first.name} ({first.protocol}) does not allow the kind {resource.kind}"
        fix = "attach to a listener whose protocol and allowedRoutes.kinds suit the route"
    message = f"gets no traffic from {parent.title} ({reason}): {why}"
    yield Problem(NOT_ACCEPTED, path, message, fix)


def _check_missing_parent(
    resource: Resource, inputs: Inputs, path: str, kind: str
) -> Iterator[Problem]:
    """Report a missing parent only if the input has one that was probably meant."""
    namespace, name = ref_namespace_and_name(resource, path)
    elsewhere = [each.namespace for each in inputs.all(kind) if each.name == name]
    same_namespace = [each.name for each in inputs.all(kind, namespace)]
    title = f"{kind.partition('.')[0]} {namespace}/{name}"
    message = f"gets no traffic without {title}, which is not in the manifests"
    if elsewhere:
        message += f"; there is one in {elsewhere[0]}"
        fix = f"set namespace: {elsewhere[0]} in parentRefs"
        yield Problem(NOT_ACCEPTED, path, message, fix, missing=title)
    elif same_namespace:
        message += did_you_mean(name, same_namespace)
        yield Problem(
            NOT_ACCEPTED, path, message, "correct the name in parentRefs", "warning", title
        )


def _check_backend(resource: Resource, inputs: Inputs, path: str) -> Iterator[Problem]:
    namespace, name = ref_namespace_and_name(resource, path)
    service = inputs.get("Service", namespace, name)
    port = resource.get(f"{path}.port", 0)
    prefix = f"sends traffic to Service {namespace}/{name}"
    if service is None:
        elsewhere = [each.namespace for each in inputs.all("Service") if each.name == name]
        hint = did_you_mean(name, (each.name for each in inputs.all("Service", namespace)))
        hint = f"; there is one in {elsewhere[0]}" if elsewhere else hint
        if hint or not resource.get("metadata.uid"):  # a dump is rarely complete
            yield Problem(
                NO_BACKEND,
                f"{path}.name",
                (
                    f"{prefix}, which is not in the manifests: "
                    f"{_describe_route_failure(resource)}{hint}"
                ),
                "set name and namespace in backendRefs to those of an existing Service",
                "error" if hint else "warning",
                f"Service {namespace}/{name}",
            )
        return
    ports = [service.get(f"{each}.port") for each in service.items("spec.ports")]
    if port not in ports and (not port or service.get("spec.type") != "ExternalName"):
        why = f", which has no port {port}" if port else " without a port"
        yield Problem(
            NO_BACKEND,
            f"{path}.port",
            f"{prefix}{why}: {_describe_route_failure(resource)}",
            f"set port in backendRefs to a port of the Service ({', '.join(map(str, ports))}), "
            "not to its targetPort",
        )


def _reference_grants(inputs: Inputs, namespace: str) -> Iterator[ReferenceGrantEntry]:
    for each in inputs.all(REFERENCE_GRANT, namespace):
        for source in each.items("spec.from"):
            for target in each.items("spec.to"):
                yield ReferenceGrantEntry(
                    from_group=each.get(f"{source}.group", ""),
                    from_kind=each.get(f"{source}.kind", ""),
                    from_namespace=each.get(f"{source}.namespace", ""),
                    to_group=each.get(f"{target}.group", ""),
                    to_kind=each.get(f"{target}.kind", ""),
                    to_namespace=namespace,
                    to_name=each.get(f"{target}.name", ""),
                )


def _check_reference_grant(
    resource: Resource, inputs: Inputs, path: str, kind: str, effect: str
) -> Iterator[Problem]:
    """Report a missing grant. It is a warning if the input has nothing of that namespace."""
    namespace, name = ref_namespace_and_name(resource, path)
    grants = list(_reference_grants(inputs, namespace))
    if is_reference_permitted(grants, (resource.kind, resource.namespace), (kind, namespace, name)):
        return
    is_certain = (
        grants or inputs.get(kind, namespace, name) or inputs.get("Namespace", "", namespace)
    )
    kinds = sorted({e.from_kind for e in grants if e.from_namespace == resource.namespace})
    if kinds and resource.kind not in kinds:
        effect += f"; the existing grant is for {', '.join(kinds)}"
    yield Problem(
        NO_GRANT,
        path,
        f"refers to {kind} {namespace}/{name}, but no ReferenceGrant in namespace {namespace} "
        f"permits that (RefNotPermitted): {effect}",
        f"add a ReferenceGrant to namespace {namespace}, "
        f"with from: [{{group: {GATEWAY_API_GROUP}, kind: "
        f"{resource.kind}, namespace: {resource.namespace}}}] and to: "
        f"[{{group: '', kind: {kind}}}]",
        "error" if is_certain else "warning",
        "" if grants or inputs.get(kind, namespace, name) else f"ReferenceGrant {namespace}/",
    )
