"""Evidence in the manifests that a program creates objects, or labels pods, once it runs."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

from wavetank.inventory.container_settings import command_line_of, containers_of, environment_of
from wavetank.inventory.workloads import all_pod_sources
from wavetank.manifests import Manifests
from wavetank.model.same import once

WORKLOAD_RESOURCES = ("pods", "deployments", "statefulsets", "daemonsets")

SERVING_CERT_ANNOTATION = "serving-cert-secret-name"
"""The suffix of the annotations that make OpenShift create a Secret for a Service."""

_CREATED_NAME = re.compile(
    r"(?:secret|configmap)(?:[-_]?name)?[= ]+"
    r"(?:generic |tls |docker-registry )?[\"']?([a-z0-9.-]+)",
    re.IGNORECASE,
)
"""Matches ``--secret-name=x``, ``kubectl create secret generic x`` and ``SECRET_NAME=x``."""


def _rules(manifests: Manifests) -> Iterator[Any]:
    """Yield the rules of the roles in the manifests. A dump's roles say nothing about one app."""
    for role in (*manifests.of_kind("Role"), *manifests.of_kind("ClusterRole")):
        yield from () if role.metadata.uid else role.rest.get("rules") or ()
    for binding in (*manifests.of_kind("RoleBinding"), *manifests.of_kind("ClusterRoleBinding")):
        name = (binding.rest.get("roleRef") or {}).get("name")
        if name in ("cluster-admin", "admin", "edit") and not binding.metadata.uid:
            yield {"verbs": ("*",), "resources": ("*",)}


def grants(manifests: Manifests, verbs: tuple[str, ...], resources: tuple[str, ...]) -> bool:
    """Return whether a role of the manifests allows one of the verbs on one of the resources."""
    return any(
        {*verbs, "*"}.intersection(rule.get("verbs") or ())
        and {*resources, "*"}.intersection(rule.get("resources") or ())
        for rule in _rules(manifests)
    )


def has_operator(manifests: Manifests) -> bool:
    """Return whether pods may appear that no workload of the manifests describes."""
    return manifests.may_make_more_pods or grants(manifests, ("create",), WORKLOAD_RESOURCES)


def is_created_at_runtime(manifests: Manifests, kind: str, name: str) -> bool:
    """Return whether a Job or an operator is configured to create this Secret or ConfigMap.

    Either its creation is requested, or a role allows it and a program's settings name the object.
    """
    if name in _requested_names(manifests):
        return True
    may_create = grants(manifests, ("create",), (f"{kind.lower()}s",))
    return may_create and name in _mentioned_names(manifests)


def _settings(manifests: Manifests) -> Iterator[tuple[str, str]]:
    """Yield (kind of workload, command line and environment) for each container."""
    for workload in all_pod_sources(manifests):
        for _, container in containers_of(workload):
            variables = environment_of(manifests, workload.namespace, container).items()
            yield workload.kind, " ".join((command_line_of(container), *map("=".join, variables)))


@once
def _requested_names(manifests: Manifests) -> set[str]:
    found = set(manifests.promised)
    for kind, text in _settings(manifests):
        found.update(_CREATED_NAME.findall(text) if kind in ("Job", "CronJob") else ())
    for service in manifests.of_kind("Service"):
        annotations = service.metadata.annotations.items()
        found.update(value for key, value in annotations if key.endswith(SERVING_CERT_ANNOTATION))
    for ingress in manifests.of_kind("Ingress"):
        if any(key.startswith("cert-manager.io/") for key in ingress.metadata.annotations):
            found.update(each.get("secretName", "") for each in ingress.spec.rest.get("tls") or ())
    return found


@once
def _mentioned_names(manifests: Manifests) -> set[str]:
    texts = [text for _, text in _settings(manifests)]
    texts += (text for each in manifests.of_kind("ConfigMap") for text in each.data.values())
    found = {word for text in texts for word in re.findall(r"[a-z0-9][a-z0-9.-]*", text)}
    for rule in _rules(manifests):
        if {"update", "patch", "*"}.intersection(rule.get("verbs") or ()):
            found.update(rule.get("resourceNames") or ())
    return found
