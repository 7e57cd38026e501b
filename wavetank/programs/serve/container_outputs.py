"""Placeholders for the Secrets and ConfigMaps that a container would have created.

No container runs, so a chart whose hook generates a certificate would wait forever. An object
counts as the output of a pod that has run if the pod's command line or environment names it, and
the pod's service account may create such objects.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator
from typing import Any

from wavetank.model.api.meta import names_in_key
from wavetank.model.api.pod import Pod
from wavetank.model.api.rbac import account_user_name
from wavetank.model.api.untyped_fields import items_of, text_of
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.kubelet.references import Reference, in_environment, in_volumes

_RESOURCES = {"Secret": "secrets", "ConfigMap": "configmaps"}
_NAME = re.compile(r"[a-z0-9][-a-z0-9.]*")
ANNOTATION = "wavetank.dev/placeholder-for"


class ContainerOutputs:
    """The objects that pods may have created."""

    def __init__(self) -> None:
        self._creators: dict[tuple[str, str], str] = {}

    def __bool__(self) -> bool:
        return bool(self._creators)

    def add(self, pod: Pod, plane: ControlPlane) -> None:
        """Remember the names that a pod which has just started mentions."""
        namespace = pod.metadata.namespace
        names = set(_NAME.findall(" ".join(_arguments(pod))))
        if not names:
            return
        from wavetank.model.apiserver.authorization import impersonated  # slow to import
        from wavetank.model.apiserver.rbac import Access
        from wavetank.programs.serve.access import policy_of

        account = text_of(pod.spec.rest, "serviceAccountName") or "default"
        user, policy = impersonated(account_user_name(namespace, account), []), policy_of(plane)
        own = {(each.kind, each.key) for each in _references(pod) if not each.optional}
        for kind, resource in _RESOURCES.items():
            if policy.authorize(user, Access("create", "", resource, namespace)).allowed:
                outputs = {(kind, f"{namespace}/{name}") for name in names} - own
                self._creators |= dict.fromkeys(outputs, pod.metadata.name)

    def needed(self, plane: ControlPlane) -> Iterator[tuple[str, dict[str, Any], str]]:
        """Yield the collection path, body and description of each output that a pod waits for."""
        keys: dict[tuple[str, str], set[str]] = defaultdict(set)
        for pod in plane.objects(Pod):
            for each in _references(pod) if pod.status.phase == "Pending" else ():
                if (each.kind, each.key) in self._creators and not each.optional:
                    keys[each.kind, each.key].update(each.entries)
        for (kind, key), entries in keys.items():
            creator, (namespace, name) = self._creators.pop((kind, key)), names_in_key(key)
            if plane.object(kind, key) is None:
                metadata = {"name": name, "annotations": {ANNOTATION: f"Pod {creator}"}}
                yield (
                    f"/api/v1/namespaces/{namespace}/{_RESOURCES[kind]}",
                    {"metadata": metadata, "data": dict.fromkeys(sorted(entries), "")},
                    f"{kind} {key} is an empty placeholder: pod {creator} would create it",
                )


def _arguments(pod: Pod) -> Iterator[str]:
    for container in (*pod.spec.init_containers, *pod.spec.containers):
        yield from (*(container.rest.get("command") or ()), *(container.rest.get("args") or ()))
        yield from (text_of(each, "value") for _, each in items_of(container.rest, "env"))


def _references(pod: Pod) -> Iterator[Reference]:
    yield from in_volumes(pod)
    for container in (*pod.spec.init_containers, *pod.spec.containers):
        yield from in_environment(pod, container)
