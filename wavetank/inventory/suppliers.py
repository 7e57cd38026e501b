"""What may supply an object that the input lacks. Such an object is unknown, and not missing.

Objects are named as in findings: ``Secret shop/db``, ``ClusterRole view``. ``Pod shop/`` stands for
any pod in that namespace.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

from wavetank.inventory.generated_secrets import SECRET_SOURCES, generated_secrets
from wavetank.inventory.runtime_objects import creators_of, is_created_at_runtime
from wavetank.inventory.similar_names import is_typo
from wavetank.inventory.workloads import kind_and_key_of
from wavetank.manifests import Manifests
from wavetank.manifests.releases import releases_of
from wavetank.manifests.resource import Resource
from wavetank.manifests.unmodelled_kinds import is_delivery_kind, may_create_pods
from wavetank.model.same import once

THE_CLUSTER = "the cluster"

_CLUSTER_OBJECT = re.compile(
    r"Service (default/kubernetes|kube-system/(kube-dns|coredns|metrics-server|kubelet))"
    r"|\w+ (openshift|gke|gmp)-[\w-]+/.*"
    r"|ConfigMap (.*/(istio-ca-root-cert|openshift-service-ca\.crt)|kube-system/kube-.*)"
)
_CLASS_KINDS = ("PriorityClass", "RuntimeClass", "StorageClass", "DeviceClass", "PersistentVolume")

_COPY_MARK = re.compile(r"reflect(or|ion)|replicat(or|e)|kubed\.|synator|/sync$")
"""Matches the annotations and labels by which controllers copy an object to other namespaces."""

_SECRET_WRITER = re.compile(
    r"(?<!Push)Secret(?!Store)|Password|Certificate|Binding|Bundle|Policy\..*kyverno"
)
"""Matches the kinds without pods that can write Secrets or ConfigMaps."""


@once
def declared_names(manifests: Manifests) -> frozenset[str]:
    """Return the objects of the input, and the Secrets that its custom resources declare."""
    resources = (each.title for each in manifests.resources)
    objects = map(kind_and_key_of, manifests.objects)
    return frozenset((*objects, *resources, *generated_secrets(manifests)))


def is_declared(manifests: Manifests, title: str) -> bool:
    """Return whether the input has the object, or says by name that something creates it."""
    return title in declared_names(manifests) or is_created_at_runtime(manifests, title)


def find_supplier(manifests: Manifests, title: str) -> str:
    """Return what may supply the object, or "" if nothing evidently does.

    A name that is a misspelling of another in the input has no supplier.
    """
    kind, _, key = title.partition(" ")
    namespace, _, name = key.rpartition("/")
    found = next(_suppliers(manifests, kind, namespace, name), "")
    prefix = title.removesuffix(name)
    beside = (e.removeprefix(prefix) for e in declared_names(manifests) if e.startswith(prefix))
    return "" if found and any(is_typo(name, each) for each in beside) else found


def _suppliers(manifests: Manifests, kind: str, namespace: str, name: str) -> Iterator[str]:
    """Yield the possible suppliers, the most specific first."""
    if _CLUSTER_OBJECT.fullmatch(f"{kind} {namespace}/{name}"):
        yield THE_CLUSTER
    if kind in ("Secret", "ConfigMap"):
        yield from (f"a copy of {each}" for each in _copied_objects(manifests, kind, name))
    for resource, words in _operated_resources(manifests):
        if _may_generate(resource, words, kind, namespace, name):
            yield f"the operator of {resource.title}"
    for each in manifests.unread:  # a release can install outside its own namespace
        if not each.is_invalid and _contains(name, re.split("[ /]", each.title)[-1]):
            yield each.title
    yield from (each.title for each in creators_of(manifests, kind, namespace))
    if unread := manifests.unread_source("" if kind == "Pod" else kind, namespace, name):
        yield unread.title
    if manifests.unread or releases_of(manifests).count > 1:
        is_kept_outside = kind == "Secret" and not any(
            each.startswith(f"Secret {namespace}/") for each in declared_names(manifests)
        )
        if is_kept_outside or (kind in _CLASS_KINDS and not manifests.of_kind("Node")):
            yield THE_CLUSTER


def _contains(name: str, part: str) -> bool:
    return bool(part) and f"-{part}-" in f"-{name}-".replace(".", "-")


def _copied_objects(manifests: Manifests, kind: str, name: str) -> Iterator[str]:
    for obj in manifests.of_kind(kind):
        meta = obj.metadata
        if meta.name == name and any(map(_COPY_MARK.search, (*meta.annotations, *meta.labels))):
            yield kind_and_key_of(obj)
    for title, sources in generated_secrets(manifests).items() if kind == "Secret" else ():
        if sources[0].name == name and any(map(_COPY_MARK.search, _words(sources[0].source.data))):
            yield title


def _words(value: Any) -> Iterator[str]:
    """Yield all keys and strings."""
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict | list):
        for each in (*value, *value.values()) if isinstance(value, dict) else value:
            yield from _words(each)


@once
def _operated_resources(manifests: Manifests) -> list[tuple[Resource, frozenset[str]]]:
    """Return the resources whose operators may create objects, with the strings in their specs."""
    return [
        (each, frozenset(_words(each.data.get("spec"))))
        for each in sorted(manifests.resources, key=lambda each: each.title)
        if (kind := each.qualified_kind) not in SECRET_SOURCES and not is_delivery_kind(kind)
        if may_create_pods(kind) or _SECRET_WRITER.search(kind) or each.kind == "Gateway"
    ]


def _may_generate(
    resource: Resource, words: frozenset[str], kind: str, namespace: str, name: str
) -> bool:
    """Operators name an object as a resource says, or after the resource, its kind or its group."""
    is_named = _contains(name, resource.name)
    if resource.kind == "Gateway":
        return is_named and kind in ("Service", "Deployment", "ServiceAccount")
    if not may_create_pods(resource.qualified_kind):
        is_near = namespace == resource.namespace or resource.kind.startswith(("Cluster", "Bundle"))
        is_given = name == resource.name or name in words
        return is_near and is_given and kind in ("Secret", "ConfigMap")
    is_unscoped = resource.namespace == "default" and not resource.get("metadata.namespace")
    if namespace not in ("", resource.namespace, resource.name, *words) and not is_unscoped:
        return False
    families = resource.qualified_kind.lower().split(".")[:-1]
    return is_named or name in words or any(_contains(name, each) for each in families)
