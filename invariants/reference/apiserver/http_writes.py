"""HTTP writes: which are accepted, what they store, and what the response says.

These are reference checks, because they know only the defaults and the validation rules that the
generated sessions meet (``KubeConfig.requests``).
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from ipaddress import ip_network
from typing import Any

from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.oracle.api_defaults import add_default_tolerations
from wavetank.invariants.kube.oracle.api_objects import (
    describe_field_differences,
    field_schema_of,
    openapi_type_of,
    value_at_path,
)
from wavetank.invariants.kube.oracle.api_patches import (
    apply_merge_patch,
    owned_paths,
    value_at_owned_path,
)
from wavetank.invariants.kube.oracle.api_validation import object_errors
from wavetank.invariants.kube.oracle.api_warnings import fields_with_warnings
from wavetank.invariants.kube.oracle.api_writes import (
    LAST_APPLIED_ANNOTATION,
    HttpExchange,
    http_exchange_of,
    node_ports,
)
from wavetank.invariants.kube.oracle.state import has_http_requests
from wavetank.model.api.json_mapping import thaw
from wavetank.model.api.json_text import parse_json
from wavetank.model.api.object_codec import encode_object
from wavetank.model.api.schema.openapi import FieldSchema, struct_fields
from wavetank.model.apiserver.range_allocator import IP_RANGE_NAMES, SERVICE_CIDRS
from wavetank.model.cluster.api_requests import Exchanged
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.interface import Action

API_CONCEPTS_DOCS = "Kubernetes API concepts"
ObservedExchanges = tuple[Exchanged, ...]

_DROP_SERVER_FIELDS_PATCH = {
    "metadata": {
        **dict.fromkeys(("uid", "namespace", "resourceVersion", "generation", "managedFields")),
        **dict.fromkeys(("creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds")),
        "annotations": dict.fromkeys(
            (
                "deprecated.daemonset.template.generation",
                "kubernetes.io/limit-ranger",
                LAST_APPLIED_ANNOTATION,
                "wavetank.dev/ephemeral-claims",
            )
        ),
    }
}
_ALLOCATION_KINDS = ("RangeAllocation", "IPAddress")


def _comparable_managed_fields(obj: Any) -> list[str]:
    return sorted(
        str(each | {"time": ""}) for each in value_at_path(obj, "metadata.managedFields", ())
    )


def _content_differences(expected: Any, found: Any) -> Iterator[str]:
    one, other = (apply_merge_patch(each, _DROP_SERVER_FIELDS_PATCH) for each in (expected, found))
    return describe_field_differences(one, other, FieldSchema(openapi_type_of(expected)))


@transition(
    "kube",
    source=f"{API_CONCEPTS_DOCS}: field validation; Admission Control",
    sees=(Exchanged,),
    needs=has_http_requests,
)
def apiserver_rejects_exactly_invalid_requests(
    before: ControlPlane, action: Action, after: ControlPlane, observed: ObservedExchanges
) -> Iterator[str]:
    """A request fails if and only if a precondition, validation or admission forbids it."""
    it = http_exchange_of(observed[0], before)
    if not it.is_predictable:
        is_object = it.is_accepted and it.sends_object and not it.sent.subresource
        reasons = [(422, why) for why in object_errors(it.response)] if is_object else []
        if it.sent.is_arbitrary and it.seen.code >= 500:
            yield f"{it.seen.sentence()}, a server error: {it.response.get('message')}"
    else:
        reasons = [*it.option_rejections(), *(it.rejections() if it.sent.name else ())]
        if it.sent.name and not it.is_accepted and not reasons:
            yield f"{it.seen.sentence()}, although it is valid: {it.response.get('message')}"
    if reasons and it.seen.code not in dict(reasons):
        yield f"{it.seen.sentence()}; expected {reasons[0][0]}, because {reasons[0][1]}"


@transition(
    "kube",
    source=f"{API_CONCEPTS_DOCS}: updates to existing resources; API reference",
    sees=(Exchanged,),
    needs=has_http_requests,
)
def write_stores_requested_fields_and_defaults(
    before: ControlPlane, action: Action, after: ControlPlane, observed: ObservedExchanges
) -> Iterator[str]:
    """A write stores what it asks for in its subresource, the defaults, and nothing else."""
    it = http_exchange_of(observed[0], before)
    if not it.is_accepted or not it.is_predictable:
        return
    part, errors = it.sent.subresource, list[str]()
    if part == "binding" and not it.is_dry_run:
        pod = thaw(it.seen.new)
        changes = {
            "metadata": it.body["metadata"],
            "spec": {"nodeName": it.body["target"]["name"]},
            "status": {
                "nominatedNodeName": None,
                "conditions": value_at_path(pod, "status.conditions"),
            },
        }
        errors += _content_differences(apply_merge_patch(it.old, changes), pod)
        if not any(
            (c["type"], c["status"]) == ("PodScheduled", "True")
            for c in value_at_path(pod, "status.conditions", ())
        ):
            errors.append("the pod lacks the condition PodScheduled=True")
    elif part == "scale":
        for path in ("spec.replicas", "status.replicas"):
            errors += describe_field_differences(
                value_at_path(it.expected, path, 0),
                value_at_path(it.response, path, 0),
                FieldSchema(""),
                f".{path}",
            )
        errors += () if it.is_dry_run else _content_differences(it.expected, thaw(it.seen.new))
    elif it.sends_object and it.requested is not None:
        expected, found = (
            _without_derived_conditions(each, it) for each in (it.expected, it.response)
        )
        errors += (*_content_differences(expected, found), *_metadata_errors(it))
    if (
        it.sent.type == "merge" and list(it.body) == ["metadata"] and openapi_type_of(it.old)
    ):  # in any version of the kind
        for event in after.store.events_after(before.store.revision):
            if event.previous and event.current.value.kind == it.old["kind"]:
                was, now = (encode_object(each.value) for each in (event.previous, event.current))
                if was["kind"] == "Pod" and not part:
                    add_default_tolerations(was["spec"])
                errors += _content_differences(was | {"metadata": now["metadata"]}, now)
    yield from (f"{it.seen.sentence()}, but {each}" for each in errors)


def _without_derived_conditions(obj: Any, it: HttpExchange) -> Any:
    """Drop the conditions that follow the phase, if the request changes that of a started pod.

    The model derives them on every read. In Kubernetes, they stay until the kubelet's next write.
    """
    is_started = obj["kind"] == "Pod" and value_at_path(it.old, "status.startTime")
    if not is_started or value_at_path(it.old, "status.phase") == value_at_path(
        it.expected, "status.phase"
    ):
        return obj
    derived = ("PodReadyToStartContainers", "Initialized", "ContainersReady")
    kept = [
        each for each in value_at_path(obj, "status.conditions", ()) if each["type"] not in derived
    ]
    return apply_merge_patch(obj, {"status": {"conditions": kept}})


def _update_ownership_errors(it: HttpExchange) -> Iterator[str]:
    """A manager takes over the top-level fields that its merge patch changes, and no others."""
    part = it.sent.subresource or "spec"
    if (
        it.sent.type != "merge"
        or part not in ("spec", "status")
        or not value_at_path(it.old, "metadata.managedFields")
    ):
        return
    manager = (it.query.get("fieldManager", "kubectl"), "Update", it.sent.subresource)
    own, foreign = owned_paths(it.response, manager)
    for key, value in value_at_path(it.body, part, {}).items():
        path = (f"f:{part}", f"f:{key}")
        is_changed = (
            value == value_at_owned_path(it.response, path) != value_at_owned_path(it.old, path)
        )
        if value and is_changed and isinstance(value, str | int) and path not in own - foreign:
            yield f"the manager is not the only owner of {part}.{key}, which it changed"
    ignored = "f:spec" if part == "status" else "f:status"
    if openapi_type_of(it.old) and any(each[0] == ignored for each in own):
        yield f"the manager owns fields of {ignored[2:]}, which it cannot write"


def _metadata_errors(it: HttpExchange) -> Iterator[str]:
    metadata = it.response["metadata"]
    for key in ("uid", "deletionTimestamp") if it.is_create else ():
        if key in metadata and metadata[key] == it.body["metadata"].get(key):
            yield f"metadata.{key} is the client's value"
    if (
        it.is_create
        and it.response["apiVersion"] in ("apps/v1", "batch/v1", "policy/v1")
        and "spec" in it.response
    ):
        yield from describe_field_differences(
            1, metadata.get("generation"), FieldSchema(""), ".metadata.generation"
        )
    if (
        it.old
        and not it.is_create
        and (was := value_at_path(it.old, "metadata.generation"))
        and "spec" in it.old
    ):
        parts = ["spec", "metadata.annotations"][
            : 1 + (it.old["kind"] == "Deployment" and not it.sent.subresource)
        ]
        if openapi_type_of(it.old):
            is_new = any(
                value_at_path(it.old, each) != value_at_path(it.response, each) for each in parts
            )
            yield from describe_field_differences(
                was + is_new, metadata.get("generation"), FieldSchema(""), ".metadata.generation"
            )
    if value_at_path(it.body, "metadata.managedFields") == [{}] and metadata.get("managedFields"):
        yield "managedFields is not reset"
    if it.sent.type != "apply":
        yield from _update_ownership_errors(it)
        return
    last = value_at_path(metadata, "annotations", {}).get(LAST_APPLIED_ANNOTATION)
    if last and it.manager[0] == "kubectl" and parse_json(last) != it.body:
        yield "the last applied configuration is out of date"
    own = owned_paths(it.response, it.manager)[0]
    for path in sorted(own):
        is_reset = (path[0] == "f:status") != bool(it.sent.subresource)
        if is_reset or value_at_owned_path(it.body, path) is None:
            yield f"the manager owns {'.'.join(e[2:] for e in path)}, which it did not apply"
    for key in value_at_path(it.body, "metadata.labels", ()):
        if ("f:metadata", "f:labels", f"f:{key}") not in own:
            yield f"the manager does not own the label {key}"


@transition(
    "kube", source=f"{API_CONCEPTS_DOCS}: dry-run", sees=(Exchanged,), needs=has_http_requests
)
def dry_run_rejected_and_noop_requests_store_nothing(
    before: ControlPlane, action: Action, after: ControlPlane, observed: ObservedExchanges
) -> Iterator[str]:
    """A dry run, a rejected request and an update that changes nothing leave etcd as it is.

    A quota stays charged for an object whose name turns out to be taken.
    """
    it = http_exchange_of(observed[0], before)
    kept = (*_ALLOCATION_KINDS, *["ResourceQuota"] * (it.is_create and it.seen.code == 409))
    changed = [
        each.key
        for each in after.store.events_after(before.store.revision)
        if it.is_accepted or each.current.value.kind not in kept
    ]
    if not changed:
        return
    if it.is_dry_run or not it.is_accepted:
        yield f"{it.seen.sentence()}, which must have no effect, but it wrote {changed[0]}"
    elif it.sent.method == "DELETE" and it.sent.name and it.old and it.seen.new:
        first, last = (e["metadata"] | {"resourceVersion": ""} for e in (it.old, thaw(it.seen.new)))
        if first == last:
            yield f"{it.seen.sentence()} and changed no metadata, but it wrote {changed[0]}"
    elif (
        it.sends_object
        and it.old
        and it.seen.new
        and not any(_content_differences(it.old, thaw(it.seen.new)))
    ):
        was, now = (_comparable_managed_fields(each) for each in (it.old, thaw(it.seen.new)))
        job = before.object("Job", f"{it.namespace}/{it.sent.name}")
        stores_labels = job and not job.metadata.labels  # which it had only by defaulting on read
        if (was == now or not it.sent.body) and not (stores_labels and it.old["kind"] == "Job"):
            yield f"{it.seen.sentence()} and changed no field, but it wrote {changed[0]}"


def _existence_errors(it: HttpExchange) -> Iterator[str]:
    """A written object exists, unless it is terminating with no finalizer or grace period left."""
    obj = it.seen.new or (it.requested if it.is_predictable else it.response)
    is_finalized = value_at_path(it.old, "metadata.deletionTimestamp") and not (
        value_at_path(it.old, "metadata.deletionGracePeriodSeconds")
        or value_at_path(obj, "metadata.finalizers")
        or value_at_path(it.old, "spec.finalizers")
    )
    if it.seen.new is None and not is_finalized:
        yield "the object is not stored"
    elif it.seen.new is not None and is_finalized:
        yield "the object remains after its last finalizer is removed"


@transition(
    "kube",
    source=f"{API_CONCEPTS_DOCS}: resource versions",
    sees=(Exchanged,),
    needs=has_http_requests,
)
def http_response_matches_stored_object(
    before: ControlPlane, action: Action, after: ControlPlane, observed: ObservedExchanges
) -> Iterator[str]:
    """A response is what a GET then returns, or has the resourceVersion of the deletion."""
    it = http_exchange_of(observed[0], before)
    seen, kind = it.seen, value_at_path(it.seen.new or it.old, "kind")
    if it.is_dry_run or not it.sent.name:
        return
    if it.is_accepted and it.sends_object and it.sent.subresource != "scale":
        yield from (f"{seen.sentence()}, but {each}" for each in _existence_errors(it))
    if it.response["kind"] != kind:
        return
    if kind == "CustomResourceDefinition":  # its controllers write within the request
        return
    if seen.new is None and it.sent.method == "DELETE":
        events = after.store.events_after(before.store.revision)
        deleted = [
            str(e.revision) for e in events if e.kind == "delete" and e.current.value.kind == kind
        ]
        if [version := value_at_path(seen.body, "metadata.resourceVersion")] != deleted:
            yield f"{seen.sentence()} with resourceVersion {version}; etcd deleted it at {deleted}"
    elif seen.new not in (None, seen.body):
        for each in describe_field_differences(
            thaw(seen.new), it.response, FieldSchema(openapi_type_of(it.response))
        ):
            yield f"{seen.sentence()}, but in the response {each}"


@transition(
    "kube",
    source="Kubernetes documentation: Service ClusterIP allocation",
    sees=(Exchanged,),
    needs=has_http_requests,
)
def service_allocations_match_services(
    before: ControlPlane, action: Action, after: ControlPlane, observed: ObservedExchanges
) -> Iterator[str]:
    """After each request, exactly the cluster IPs and node ports of the Services are allocated."""
    if not observed[0].sent.collection.endswith("/services"):
        return
    services = [encode_object(each) for each in after.objects("Service")]
    addresses = [
        ip for each in services for ip in value_at_path(each, "spec.clusterIPs", ()) if ip != "None"
    ]
    used = Counter([*addresses, *(str(port) for each in services for port in node_ports(each))])
    first = {IP_RANGE_NAMES[family]: ip_network(cidr)[0] for family, cidr in SERVICE_CIDRS.items()}
    allocated = Counter(
        str(first.get(each.metadata.name, 0) + offset)
        for each in after.stored_objects("RangeAllocation")
        for offset in each.given
    )
    for each in sorted(used - allocated):
        yield f"after {observed[0].sentence()}, a Service uses {each} without its own allocation"
    for each in sorted(allocated - used):
        yield f"after {observed[0].sentence()}, {each} is allocated, but no Service uses it"


@transition("kube", source="pkg/api/pod/warnings.go", sees=(Exchanged,), needs=has_http_requests)
def warnings_name_questionable_fields(
    before: ControlPlane, action: Action, after: ControlPlane, observed: ObservedExchanges
) -> Iterator[str]:
    """A write warns about unknown fields, and about exactly the questionable ones of a pod spec."""
    it = http_exchange_of(observed[0], before)
    if not it.is_accepted or not it.is_predictable or not it.sends_object or it.sent.subresource:
        return
    warnings, obj = it.seen.warnings, it.response
    if (type := field_schema_of(openapi_type_of(obj), "spec").type) and isinstance(it.body, dict):
        for key in sorted(value_at_path(it.body, "spec", {}).keys() - struct_fields(type).keys()):
            if (f"spec.{key}" in warnings) == (it.query.get("fieldValidation") == "Ignore"):
                yield f"{it.seen.sentence()} with the warnings [{warnings}]; spec.{key} is unknown"
    is_new = value_at_path(it.old, "metadata.generation") != value_at_path(
        obj, "metadata.generation"
    )
    if type and is_new and (obj["kind"] != "Pod" or not it.old):
        found = set(re.findall(r'299 - "(spec\.[^ ]+): ', warnings))
        for path in sorted(found ^ set(fields_with_warnings(obj))):
            which = "an unexpected" if path in found else "no"
            yield f"{it.seen.sentence()} with {which} warning about {path}"
