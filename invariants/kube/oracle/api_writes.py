"""What an HTTP write should store, and the reasons for which it should be rejected.

Sources: Kubernetes API Concepts, Server-Side Apply, and Admission Control in Kubernetes.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cached_property
from typing import Any
from urllib.parse import parse_qsl

from wavetank.invariants.kube.oracle.api_custom import (
    custom_schema,
    pruned_and_defaulted,
    schema_errors,
)
from wavetank.invariants.kube.oracle.api_defaults import (
    add_default_tolerations,
    container_limits,
    containers_in,
    defaulted,
    priority_class,
)
from wavetank.invariants.kube.oracle.api_objects import (
    amount,
    applied,
    at,
    json_patched,
    merge_patched,
    owned_paths,
    owned_value,
    structs_in,
    type_of,
)
from wavetank.invariants.kube.oracle.api_validation import object_errors, update_errors
from wavetank.invariants.kube.oracle.pod_security import is_rejected_in
from wavetank.invariants.selection import selector_matches
from wavetank.model.api.codec import decode
from wavetank.model.api.json_text import json_value
from wavetank.model.api.objects import encode_object
from wavetank.model.api.pod import PodSpec
from wavetank.model.api.schema.openapi import struct
from wavetank.model.api.wire import thaw
from wavetank.model.cluster.api_requests import Exchanged
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.same import once

_BUILT_IN_NAMESPACES = ("", "default", "kube-system")
_CREATED_BY_PUT = ("Service", "Endpoints", "Event", "Lease", "LimitRange")

Rejections = Iterator[tuple[int, str]]


class Exchange:
    """A request, its response and the state before it, with objects as plain JSON."""

    def __init__(self, seen: Exchanged, plane: ControlPlane) -> None:
        self.seen, self.sent, self.plane = seen, seen.sent, plane
        self.query = dict(parse_qsl(self.sent.query))
        self.old, self.response = thaw(seen.old), thaw(seen.body)
        self.body: Any = json_value(self.sent.body) if self.sent.body else None
        self.is_accepted = seen.code < 400
        self.options = self.body if self.sent.method == "DELETE" else at(self.body, "deleteOptions")
        self.is_dry_run = "dryRun" in self.query or bool(at(self.options, "dryRun"))
        self.namespace = self.sent.collection.partition("/namespaces/")[2].partition("/")[0]
        self.is_create = self.sent.method == "POST" and not self.sent.subresource
        self.sends_object = self.is_create or self.sent.method in ("PUT", "PATCH")
        self.manager = (self.query.get("fieldManager", ""), "Apply", self.sent.subresource)

    @cached_property
    def is_predictable(self) -> bool:
        """Whether the restated rules decide the outcome.

        They do not if the request needs an object that is missing: a PUT of what was read, or an
        apply of only some fields.
        """
        if self.sent.is_arbitrary or self.old is not None:
            return not self.sent.is_arbitrary
        if self.sent.type == "apply" and not self.sent.subresource:
            return self.body["kind"] == "ConfigMap" or "spec" in self.body
        return self.sent.method != "PUT" or self.body is not None

    def listed(self, kind: str) -> dict[str, Any]:
        """Return the objects of a kind by name, except those of other namespaces."""
        objects = (
            e for e in self.plane.objects(kind) if e.metadata.namespace in ("", self.namespace)
        )
        return {each.metadata.name: encode_object(each) for each in objects}

    @cached_property
    def requested(self) -> Any:
        """The object that the client asks for, or None if its patch does not apply."""
        type, old, body = self.sent.type, self.old, self.body
        if not type:
            return body or old
        if type == "apply":
            return applied(old, body, self.manager)
        if type == "json":
            return json_patched(old, body)
        return merge_patched(old, body, type_of(old) if type == "strategic" else "")

    @cached_property
    def expected(self) -> Any:
        """The object that is stored if the request is accepted."""
        obj, old, part = self.requested, None if self.is_create else self.old, self.sent.subresource
        is_custom = not type_of(obj)
        if part == "status":
            obj = self.old | {key: obj.get(key) for key in ("status", "metadata")[: 2 - is_custom]}
        elif part:
            key = "replicas" if part == "scale" else "ephemeralContainers"
            obj = merge_patched(old, {"spec": {key: obj["spec"].get(key)}})
        elif old or obj["kind"] != "Node":
            obj = obj | {"status": at(old, "status")}
        if is_custom:
            return pruned_and_defaulted(obj, custom_schema(obj, self.listed))
        obj = defaulted(obj, old, self.listed)
        if old and obj["kind"] == "Pod" and not part:
            add_default_tolerations(obj["spec"])
        return obj

    def rejections(self) -> Rejections:
        """Yield (status code, reason) for each reason to reject a request for one object."""
        sent, old = self.sent, self.old
        is_upsert = sent.type == "apply" or (
            sent.method == "PUT" and at(self.body, "kind") in _CREATED_BY_PUT
        )
        if old is None and not self.is_create and (sent.subresource or not is_upsert):
            yield 404, "the object does not exist"
            return
        preconditions = at(self.options, "preconditions") or at(self.body, "metadata", {})
        for key in ("uid", "resourceVersion") if old and not self.is_create else ():
            if preconditions.get(key) not in (None, old["metadata"][key]):
                yield 409, f"the object has another {key}"
        if sent.subresource == "binding":
            for path in ("spec.nodeName", "spec.schedulingGates", "metadata.deletionTimestamp"):
                if at(old, path):
                    yield 409, f"the pod has {path}"
        elif sent.subresource == "eviction":
            yield from self._budget_rejections()
        elif self.sends_object:
            yield from self._object_rejections()

    def _budget_rejections(self) -> Rejections:
        pod = self.old
        if pod["status"]["phase"] == "Running" and not at(pod, "metadata.deletionTimestamp"):
            for budget in self.plane.objects("PodDisruptionBudget"):
                is_covered = selector_matches(budget.spec.selector, at(pod, "metadata.labels", {}))
                if is_covered and not budget.status.disruptions_allowed:
                    yield 429, "the pod's budget allows no disruption"

    def _object_rejections(self) -> Rejections:
        if self.requested is None:
            yield 422, "the patch does not apply"
            return
        if not type_of(self.requested):
            schema = custom_schema(self.requested, self.listed)
            if schema is None:
                yield 404, "the kind is not defined"
                return
            stored = None if self.is_create else self.old
            yield from ((422, why) for why in schema_errors(self.expected, schema, old=stored))
        if self.query.get("fieldValidation") == "Strict":
            for name, prefix, part in structs_in(self.requested):
                for key in sorted(part.keys() - struct(name).keys()):
                    yield 422 if self.sent.type else 400, f"{prefix}{key} is unknown"
        obj, old = self.expected, self.old
        yield from ((422, why) for why in object_errors(obj))
        if self.is_create or old is None:
            yield from self._creation_rejections(obj)
            return
        yield from ((422, why) for why in update_errors(old, obj, self.sent.subresource))
        size = "spec.resources.requests.storage"
        if amount(at(obj, size, 0)) > amount(at(old, size, 0)):
            storage_class = self.listed("StorageClass").get(at(old, "spec.storageClassName"))
            if not at(storage_class, "allowVolumeExpansion"):
                yield 403, "the claim's class allows no expansion"
        is_careful = self.sent.type == "apply" and "force" not in self.query
        for path in sorted(owned_paths(old, self.manager)[1]) if is_careful else ():
            value = owned_value(self.body, path)
            is_written = path[-1] != "." and (path[0] == "f:status") == bool(self.sent.subresource)
            if is_written and value not in (None, owned_value(old, path)):
                yield 409, f"another manager owns {'.'.join(each[2:] for each in path)}"

    def _creation_rejections(self, obj: Any) -> Rejections:
        if self.old:
            yield 409, "the object exists"
        if self.namespace not in _BUILT_IN_NAMESPACES:
            namespace = self.listed("Namespace").get(self.namespace)
            if namespace is None:
                yield 404, "the namespace does not exist"
            elif at(namespace, "metadata.deletionTimestamp"):
                yield 403, "the namespace is terminating"
        if obj["kind"] == "Pod":
            yield from ((403, why) for why in self._pod_denials(obj["spec"]))
        elif obj["kind"] == "Service":
            if any(node_ports(obj) & node_ports(e) for e in self.listed("Service").values()):
                yield 422, "the node port is allocated"
        elif obj.get("globalDefault") and priority_class({}, self.listed).get("globalDefault"):
            yield 403, "another PriorityClass is the default"

    def _pod_denials(self, spec: Any) -> Iterator[str]:
        if at(priority_class(spec, self.listed), "value", "") != spec.get("priority"):
            yield "the priority is not that of an existing PriorityClass"
        if name := spec.get("runtimeClassName"):
            runtime = self.listed("RuntimeClass").get(name)
            if (
                not runtime
                or at(runtime, "scheduling.nodeSelector", {}).items() - spec["nodeSelector"].items()
            ):
                yield "the RuntimeClass is missing, or conflicts with the node selector"
        for item in container_limits(self.listed):
            for resources in (each["resources"] for each in containers_in(spec)):
                for name, value in (*resources["requests"].items(), *resources["limits"].items()):
                    low, high = (
                        amount(at(item, key, {}).get(name, value)) for key in ("min", "max")
                    )
                    if not low <= amount(value) <= high:
                        yield f"{name} is outside a LimitRange"
        if self.namespace not in _BUILT_IN_NAMESPACES and is_rejected_in(
            self.plane, decode(PodSpec, {"securityContext": {}} | spec), self.namespace
        ):
            yield "the pod violates the namespace's Pod Security level"


def node_ports(service: Any) -> set[int]:
    """Return the node ports that a Service uses."""
    numbers = (each.get("nodePort") for each in at(service, "spec.ports", ()))
    return {each for each in (*numbers, at(service, "spec.healthCheckNodePort")) if each}


@once
def exchange_of(seen: Exchanged, plane: ControlPlane) -> Exchange:
    """Return the exchange for an observation, which all invariants share."""
    return Exchange(seen, plane)
