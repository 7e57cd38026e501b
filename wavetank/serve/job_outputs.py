"""Placeholders for the Secrets and ConfigMaps that a Job's container would have created.

No container runs, so a chart whose hook generates a certificate would wait forever. An object
counts as a Job's output if its pod succeeded, its command line or environment names the object, and
its service account may create such objects.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator
from typing import Any

from wavetank.model.api.access import account_user_name
from wavetank.model.api.carried import items_of, text_of
from wavetank.model.api.meta import controller_of, names_in_key
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.kubelet.references import Reference, in_environment, in_volumes

_RESOURCES = {"Secret": "secrets", "ConfigMap": "configmaps"}
_NAME = re.compile(r"[a-z0-9][-a-z0-9.]*")
ANNOTATION = "wavetank.dev/placeholder-for"


class JobOutputs:
    """The objects that completed Jobs may have created."""

    def __init__(self) -> None:
        self._jobs: dict[tuple[str, str], str] = {}

    def __bool__(self) -> bool:
        return bool(self._jobs)

    def add(self, pod: Pod, plane: ControlPlane) -> None:
        """Remember the names that a pod which has just succeeded mentions."""
        job, namespace = controller_of(pod), pod.metadata.namespace
        names = set(_NAME.findall(" ".join(_arguments(pod))))
        if job is None or job.kind != "Job" or not names:
            return
        from wavetank.model.apiserver.authorization import impersonated  # slow to import
        from wavetank.model.apiserver.rbac import Access
        from wavetank.serve.access import policy_of

        account = text_of(pod.spec.rest, "serviceAccountName") or "default"
        user, policy = impersonated(account_user_name(namespace, account), []), policy_of(plane)
        own = {(each.kind, each.key) for each in _references(pod)}
        for kind, resource in _RESOURCES.items():
            if policy.authorize(user, Access("create", "", resource, namespace)).allowed:
                outputs = {(kind, f"{namespace}/{name}") for name in names} - own
                self._jobs |= dict.fromkeys(outputs, job.name)

    def needed(self, plane: ControlPlane) -> Iterator[tuple[str, dict[str, Any], str]]:
        """Yield the collection path, body and description of each output that a pod waits for."""
        keys: dict[tuple[str, str], set[str]] = defaultdict(set)
        for pod in plane.objects(Pod):
            for each in _references(pod) if pod.status.phase == "Pending" else ():
                if (each.kind, each.key) in self._jobs and not each.optional:
                    keys[each.kind, each.key].update(each.entries)
        for (kind, key), entries in keys.items():
            job, (namespace, name) = self._jobs.pop((kind, key)), names_in_key(key)
            if plane.object(kind, key) is None:
                metadata = {"name": name, "annotations": {ANNOTATION: f"Job {job}"}}
                yield (
                    f"/api/v1/namespaces/{namespace}/{_RESOURCES[kind]}",
                    {"metadata": metadata, "data": dict.fromkeys(sorted(entries), "")},
                    f"{kind} {key} is an empty placeholder: Job {job} would have created it",
                )


def _arguments(pod: Pod) -> Iterator[str]:
    for container in (*pod.spec.init_containers, *pod.spec.containers):
        yield from (*(container.rest.get("command") or ()), *(container.rest.get("args") or ()))
        yield from (text_of(each, "value") for _, each in items_of(container.rest, "env"))


def _references(pod: Pod) -> Iterator[Reference]:
    yield from in_volumes(pod)
    for container in (*pod.spec.init_containers, *pod.spec.containers):
        yield from in_environment(pod, container)
